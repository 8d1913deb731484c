/**
 * State for idempotent XADD: each producer's latest idempotent IDs (tokens), and the entries that
 * they added. A stream has this state only once it has used the feature. It is a header with a
 * table of producers, and these doubles:
 *
 *    6  seconds that a token lasts            10  tokens ever added      14  cursor of the sweep
 *    8  most tokens of a producer             12  duplicates found
 *
 * A producer is an element that points to a header with a table of tokens; words 6 and 7 of that
 * header are the oldest and the newest token. A token is an element whose value is the next newer
 * token and the entry's ID, five unaligned words.
 *
 * A token's age is that of the entry's ID. Expired ones count as absent, and XADD frees them.
 *
 * An operation that runs out of memory returns 0 or false. Callers tell `Database.settle`.
 */
import type { ViewedRange } from "../../base/byte-range.ts";
import type { Database } from "../../keyspace/database.ts";
import {
  addElement,
  eachElementBlock,
  freeElements,
  removeElement,
} from "../../keyspace/values/elements.ts";
import {
  makeValue,
  setValueWord,
  V_OWN,
  V_OWN_2,
  V_TABLE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import { CONSUMER, GROUP, POINTER_BYTES } from "../../structures/record.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { HASH_END, scanTable } from "../../structures/table-walks.ts";
import { countNamed, eachNamed, seekName } from "./groups.ts";
import { addParts, doubleAt, setDoubleAt, V_PRODUCERS } from "./value.ts";

export const DURATION = 6;
export const MAX_SIZE = 8;
export const ADDED = 10;
export const DUPLICATES = 12;
const CURSOR = 14;
const STATE_UNITS = 8;
const FIGURES = [DURATION, MAX_SIZE, ADDED, DUPLICATES] as const;
export type Figure = 6 | 8 | 10 | 12;

const OLDEST = V_OWN;
const NEWEST = V_OWN_2;
const TOKEN_BYTES = 20;
/**
 * A Redis replica frees expired tokens only once a second. Reusing a token before then would make
 * it drop the new entry as a duplicate.
 */
const GRACE_MS = 1000;
/** Producers that one XADD looks at. */
const SWEPT = 2;

const known = new StreamId();

export function stateOf(db: Database, head: number): number {
  return valueWord(db.store.heap, head, V_PRODUCERS);
}

/** A stream without producer state uses the configured limits. */
export function figureOf(db: Database, head: number, figure: Figure): number {
  const { heap, thresholds } = db.store;
  const state = stateOf(db, head);
  if (state !== 0) return doubleAt(heap, state, figure);
  if (figure === DURATION) return thresholds.streamTokenSeconds;
  return figure === MAX_SIZE ? thresholds.streamTokens : 0;
}

/** The stream must have producer state. */
export function setFigure(db: Database, head: number, figure: Figure, value: number): void {
  setDoubleAt(db.store.heap, stateOf(db, head), figure, value);
}

/** Creates the stream's producer state if it is missing. */
export function needState(db: Database, shard: number, head: number): boolean {
  if (stateOf(db, head) !== 0) return true;
  const { heap } = db.store;
  const state = makeValue(heap, shard, GROUP, STATE_UNITS);
  if (state === 0) return false;
  for (const figure of FIGURES) setDoubleAt(heap, state, figure, figureOf(db, head, figure));
  setValueWord(heap, head, V_PRODUCERS, state);
  return true;
}

function findIn(db: Database, head: number, { source, view, start, end }: ViewedRange): number {
  const { elements, heap } = db.store;
  return elements.find(valueWord(heap, head, V_TABLE), source, view, start, end);
}

/** The element of a producer, 0 if there is none. The stream must have the state. */
export function findProducer(db: Database, head: number, name: ViewedRange): number {
  return findIn(db, stateOf(db, head), name);
}

/** Adds the producer last looked up, which must be absent. Returns its element. */
export function addProducer(db: Database, shard: number, head: number): number {
  const { elements, heap } = db.store;
  const tokens = makeValue(heap, shard, GROUP);
  if (tokens === 0) return 0;
  const producer = addElement(db.store, shard, stateOf(db, head), GROUP, POINTER_BYTES);
  if (producer === 0) {
    heap.free(shard, tokens);
    return 0;
  }
  elements.setPointer(producer, tokens);
  addParts(heap, head, 1);
  return producer;
}

/** The token of a producer, expired or not; 0 if there is none. */
export function findToken(db: Database, producer: number, name: ViewedRange): number {
  return findIn(db, db.store.elements.pointerOf(producer), name);
}

/** Adds the token last looked up, which must be absent, as the newest. Returns it. */
export function addToken(
  db: Database,
  shard: number,
  head: number,
  producer: number,
  id: StreamId,
): number {
  const { elements, heap } = db.store;
  const tokens = elements.pointerOf(producer);
  const token = addElement(db.store, shard, tokens, CONSUMER, TOKEN_BYTES);
  if (token === 0) return 0;
  setTokenId(db, token, id);
  linkNewest(db, tokens, token);
  addParts(heap, head, 1);
  return token;
}

function linkNewest(db: Database, tokens: number, token: number): void {
  const { elements, heap } = db.store;
  const newest = valueWord(heap, tokens, NEWEST);
  elements.setPointer(token, 0);
  if (newest === 0) setValueWord(heap, tokens, OLDEST, token);
  else elements.setPointer(newest, token);
  setValueWord(heap, tokens, NEWEST, token);
}

function unlink(db: Database, tokens: number, token: number): void {
  const { elements, heap } = db.store;
  let before = 0;
  for (let p = valueWord(heap, tokens, OLDEST); p !== token; p = elements.pointerOf(p)) before = p;
  const next = elements.pointerOf(token);
  if (before === 0) setValueWord(heap, tokens, OLDEST, next);
  else elements.setPointer(before, next);
  if (next === 0) setValueWord(heap, tokens, NEWEST, before);
}

export function readTokenId(db: Database, token: number, id: StreamId): void {
  const view = db.store.elements.viewOf(token);
  const at = db.store.elements.valueAt(token);
  id.set(
    view.getInt32(at + 4),
    view.getInt32(at + 8),
    view.getInt32(at + 12),
    view.getInt32(at + 16),
  );
}

function setTokenId(db: Database, token: number, id: StreamId): void {
  const view = db.store.elements.viewOf(token);
  const at = db.store.elements.valueAt(token);
  view.setInt32(at + 4, id.msHi);
  view.setInt32(at + 8, id.msLo);
  view.setInt32(at + 12, id.seqHi);
  view.setInt32(at + 16, id.seqLo);
}

function isLive(db: Database, head: number, token: number): boolean {
  readTokenId(db, token, known);
  const madeMs = (known.msHi >>> 0) * 2 ** 32 + (known.msLo >>> 0);
  return db.store.stampMs < madeMs + 1000 * figureOf(db, head, DURATION) + GRACE_MS;
}

export type TokenName = { readonly producer: ViewedRange; readonly token: ViewedRange };

/** Reads the ID of the entry added with a token; false if the token is unknown or expired. */
export function recall(db: Database, head: number, name: TokenName, id: StreamId): boolean {
  const producer = stateOf(db, head) === 0 ? 0 : findProducer(db, head, name.producer);
  const token = producer === 0 ? 0 : findToken(db, producer, name.token);
  if (token === 0 || !isLive(db, head, token)) return false;
  readTokenId(db, token, id);
  return true;
}

/**
 * Allocates all that `remember` needs, so that it cannot fail after the entry was added. Returns
 * the token; a new one counts as expired until `remember`.
 */
export function reserve(db: Database, shard: number, head: number, name: TokenName): number {
  if (!needState(db, shard, head)) return 0;
  const producer = findProducer(db, head, name.producer) || addProducer(db, shard, head);
  if (producer === 0) return 0;
  known.toFirst();
  return findToken(db, producer, name.token) || addToken(db, shard, head, producer, known);
}

/** Makes a reserved token the newest of its producer, for the entry `id`. */
export function remember(
  db: Database,
  shard: number,
  head: number,
  name: TokenName,
  id: StreamId,
): void {
  const { elements, heap } = db.store;
  const producer = findProducer(db, head, name.producer);
  const token = findToken(db, producer, name.token);
  const tokens = elements.pointerOf(producer);
  if (valueWord(heap, tokens, NEWEST) !== token) {
    unlink(db, tokens, token);
    linkNewest(db, tokens, token);
  }
  setTokenId(db, token, id);
  setFigure(db, head, ADDED, figureOf(db, head, ADDED) + 1);
  while (countNamed(db, tokens) > figureOf(db, head, MAX_SIZE)) dropOldest(db, shard, head, tokens);
}

function dropOldest(db: Database, shard: number, head: number, tokens: number): void {
  const { elements, heap } = db.store;
  const token = valueWord(heap, tokens, OLDEST);
  unlink(db, tokens, token);
  elements.findAgain(valueWord(heap, tokens, V_TABLE), token);
  removeElement(db.store, shard, tokens, token);
  addParts(heap, head, -1);
}

const swept: number[] = [];
const noteSwept = (producer: number): void => void swept.push(producer);

/** Frees the expired tokens of the next few producers, and any producer left without tokens. */
export function sweep(db: Database, shard: number, head: number): void {
  const { elements, heap } = db.store;
  const state = stateOf(db, head);
  if (state === 0 || countNamed(db, state) === 0) return;
  const cursor = doubleAt(heap, state, CURSOR);
  const next = scanTable(elements.table, valueWord(heap, state, V_TABLE), cursor, SWEPT, noteSwept);
  setDoubleAt(heap, state, CURSOR, next >= HASH_END ? 0 : next);
  for (let producer = swept.pop(); producer !== undefined; producer = swept.pop()) {
    const tokens = elements.pointerOf(producer);
    while (countNamed(db, tokens) > 0 && !isLive(db, head, valueWord(heap, tokens, OLDEST))) {
      dropOldest(db, shard, head, tokens);
    }
    if (countNamed(db, tokens) > 0) continue;
    freeElements(db.store, shard, tokens, 1);
    heap.free(shard, tokens);
    elements.findAgain(valueWord(heap, state, V_TABLE), producer);
    removeElement(db.store, shard, state, producer);
    addParts(heap, head, -1);
  }
}

/** Calls `visit` with the tokens of a producer, the oldest first. */
export function eachToken(db: Database, producer: number, visit: (token: number) => void): void {
  const { elements, heap } = db.store;
  const oldest = valueWord(heap, elements.pointerOf(producer), OLDEST);
  for (let token = oldest; token !== 0; token = elements.pointerOf(token)) visit(token);
}

export function eachProducer(db: Database, head: number, visit: (producer: number) => void): void {
  if (stateOf(db, head) !== 0) eachNamed(db, stateOf(db, head), visit);
}

/** How many tokens have not expired, and how many producers have such tokens. */
export function countLive(db: Database, head: number): { producers: number; tokens: number } {
  const counts = { producers: 0, tokens: 0 };
  eachProducer(db, head, (producer) => {
    const before = counts.tokens;
    eachToken(db, producer, (token) => {
      if (isLive(db, head, token)) counts.tokens++;
    });
    if (counts.tokens > before) counts.producers++;
  });
  return counts;
}

/** Frees up to `limit` tokens and producers. Returns how many; fewer when none is left. */
export function forgetProducers(db: Database, shard: number, head: number, limit: number): number {
  const { elements, heap } = db.store;
  let done = 0;
  eachProducer(db, head, (producer) => {
    if (done < limit)
      done += freeElements(db.store, shard, elements.pointerOf(producer), limit - done);
  });
  const state = stateOf(db, head);
  if (done < limit && state !== 0) {
    const free = (producer: number): void => heap.free(shard, elements.pointerOf(producer));
    done += freeElements(db.store, shard, state, limit - done, free);
  }
  return done;
}

/** Like `ValueType.free`, for the whole state. */
export function freeProducers(db: Database, shard: number, head: number, limit: number): number {
  const done = forgetProducers(db, shard, head, limit);
  if (done < limit && stateOf(db, head) !== 0) {
    db.store.heap.free(shard, stateOf(db, head));
    setValueWord(db.store.heap, head, V_PRODUCERS, 0);
  }
  return done;
}

export function eachProducerBlock(
  db: Database,
  head: number,
  visit: (block: number) => void,
): void {
  const visitTable = (table: number): void => {
    visit(table);
    eachElementBlock(db.store, table, visit);
  };
  if (stateOf(db, head) !== 0) visitTable(stateOf(db, head));
  eachProducer(db, head, (producer) => visitTable(db.store.elements.pointerOf(producer)));
}

/** Copies producer state to a stream that has none. */
export function copyProducers(db: Database, from: number, shard: number, to: number): boolean {
  if (stateOf(db, from) === 0) return true;
  if (!needState(db, shard, to)) return false;
  for (const figure of FIGURES) setFigure(db, to, figure, figureOf(db, from, figure));
  let isDone = true;
  eachProducer(db, from, (old) => {
    seekName(db, old);
    const producer = isDone ? addProducer(db, shard, to) : 0;
    isDone = producer !== 0;
    eachToken(db, old, (token) => {
      readTokenId(db, token, known);
      seekName(db, token);
      isDone &&= addToken(db, shard, to, producer, known) !== 0;
    });
  });
  return isDone;
}
