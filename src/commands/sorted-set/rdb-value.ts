/**
 * Sorted sets as values of RDB files and DUMP payloads:
 *
 *    3  count, then member and score by turns, the score as text
 *    5  the same, the score as a double
 *   12  a ziplist of members and scores
 *   17  a listpack of them
 *
 * We write type 5 for large sets and 17 for small ones. We read all types, with members in any
 * order. A sorted set loads as a small one and gets its final encoding at the end, unless it
 * outgrows that first.
 */
import { scratchViewedRange, type ViewedRange } from "../../base/byte-range.ts";
import { parseDouble } from "../../base/double.ts";
import { type Database, type Defer, SAVED } from "../../keyspace/database.ts";
import { STEP_ELEMENTS } from "../../keyspace/snapshot/save-table.ts";
import { V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import {
  LOAD_BAD,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import { SMALL_BYTES_MAX, SMALL_ELEMENTS_MAX } from "../../keyspace/values/thresholds.ts";
import { OldElements } from "../../rdb/old-encodings.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { Entry, entryEnd } from "../../structures/entry.ts";
import { countEntries, hasDuplicate } from "../../structures/entry-check.ts";
import { ZSET, ZSET_PACK } from "../../structures/record.ts";
import { LoadedMembers } from "../set/loaded-members.ts";
import { Member } from "../set/member.ts";
import { loadEntry } from "../set/members.ts";
import { mayHave } from "./encoding.ts";
import { addTo } from "./large-sorted-set.ts";
import { FIRST_PLACE, packedCount } from "./packed-sorted-set.ts";
import { compareNames, encodeScore, readScore, SCORE_ENTRY_MAX } from "./score.ts";
import { sortedSetSize } from "./value.ts";

const TYPE_TEXT_SCORES = 3;
const TYPE_SCORES = 5;
const TYPE_ZIPLIST = 12;
const TYPE_LISTPACK = 17;
export const SORTED_SET_RDB_TYPES: readonly number[] = [
  TYPE_TEXT_SCORES,
  TYPE_SCORES,
  TYPE_ZIPLIST,
  TYPE_LISTPACK,
];

const member = new Member();
/** Holds an earlier member while `member` is in use. */
const early = new Member();
const scoreText = new Member();
const entry = new Entry();
const large = new LoadedMembers(ZSET, addTo);
const old = new OldElements();
const stepMembers = new Int32Array(STEP_ELEMENTS);
const stepScores = new Float64Array(STEP_ELEMENTS);
const savedName = scratchViewedRange();

export function sortedSetRdbType(db: Database, p: number): number {
  return db.kindOf(p) === ZSET ? TYPE_SCORES : TYPE_LISTPACK;
}

/**
 * For a large set, `from` counts the members already written. As in Redis, they are written in
 * reverse, so that loading always inserts at the front.
 */
export function saveSortedSet(
  db: Database,
  p: number,
  to: RdbWriter,
  from: number,
  defer?: Defer,
): number {
  if (db.kindOf(p) === ZSET_PACK) {
    const start = db.valueAt(p);
    const end = start + db.valueLength(p);
    to.listpack(db.bytesOf(p), start + FIRST_PLACE, end, 2 * packedCount(db, p));
    return SAVED;
  }
  const size = sortedSetSize(db, p);
  if (from === 0) to.count(size);
  const head = db.blockOf(p);
  if (defer !== undefined) {
    defer(head, 0, from, size);
    return SAVED;
  }
  const next = saveMembers(db, head, 0, from, size, to);
  return next === size ? SAVED : next;
}

/** See `ValueAsRdb.saveRange`. Positions count from the last member. */
export function saveMembers(
  db: Database,
  head: number,
  _form: number,
  first: number,
  end: number,
  to: RdbWriter,
): number {
  const { elements, heap, table } = db.store;
  const tree = db.store.ordered.savedItems;
  const root = valueWord(heap, head, V_TREE);
  const count = Math.min(STEP_ELEMENTS, end - first);
  const stop = to.length + STEP_BYTES;
  tree.seek(root, tree.total(root) - 1 - first);
  for (let n = 0, p = tree.item(); n < count; n++, p = tree.previous()) {
    stepMembers[n] = p;
    stepScores[n] = tree.key();
  }
  // Neighbors in the order of scores are far apart in the heap.
  table.segments.warm(stepMembers, count);
  let saved = 0;
  for (; saved < count && to.length < stop; saved++) {
    elements.readName(stepMembers[saved]!, savedName);
    saveMember(savedName, stepScores[saved]!, to);
  }
  return first + saved;
}

function saveMember(name: ViewedRange, score: number, to: RdbWriter): void {
  if (to.readySink?.takeScored(name, score)) return;
  to.string(name.source, name.start, name.end, name.view);
  to.double(score);
}

/** See `ValueAsRdb.load`. */
export function loadSortedSet(
  db: Database,
  shard: number,
  type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  if (into.kind === 0) {
    into.kind = ZSET_PACK;
    into.length = FIRST_PLACE;
    into.view.setUint16(0, 0, true);
  }
  let outcome = LOADED;
  if (type === TYPE_LISTPACK) outcome = loadListpack(db, shard, from, into);
  else if (type === TYPE_ZIPLIST) outcome = loadZiplist(db, shard, from, into);
  else outcome = loadPairs(db, shard, type, from, into);
  return outcome === LOADED ? finish(db, shard, into) : outcome;
}

function loadPairs(
  db: Database,
  shard: number,
  type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  if (into.left < 0) {
    const count = from.count();
    if (count < 0) return loadFailure(from);
    into.left = count;
    into.next = from.at;
  }
  for (; into.left > 0; into.left--) {
    if (!from.element()) return loadFailure(from);
    member.takeText(from.source, from.view, from.start, from.end);
    const score = type === TYPE_SCORES ? from.double() : from.textDouble();
    if (Number.isNaN(score)) return loadFailure(from);
    const outcome = add(db, shard, into, score);
    if (outcome !== LOADED) return outcome;
    into.next = from.at;
  }
  return LOADED;
}

function loadListpack(db: Database, shard: number, from: RdbReader, into: LoadedValue): number {
  if (!from.listpack()) return loadFailure(from);
  const { source, view, start, end, elements } = from;
  const count = countEntries(source, start, end);
  if (count < 0 || count % 2 !== 0 || (elements >= 0 && elements !== count)) return LOAD_BAD;
  let outcome = LOADED;
  for (let at = start; at < end && outcome === LOADED; at = entryEnd(source, at)) {
    loadEntry(source, view, at, member);
    at = entryEnd(source, at);
    loadEntry(source, view, at, scoreText);
    scoreText.toText();
    outcome = add(db, shard, into, scoreOf(scoreText));
  }
  into.next = from.at;
  return outcome;
}

function loadZiplist(db: Database, shard: number, from: RdbReader, into: LoadedValue): number {
  if (!from.string()) return loadFailure(from);
  if (!old.open("ziplist", from) || old.count % 2 !== 0) return LOAD_BAD;
  let outcome = LOADED;
  while (outcome === LOADED && old.next()) {
    member.takeText(old.source, old.view, old.start, old.end);
    // Keep the integer's value, since the next element overwrites its digits.
    if (member.toInteger()) member.takeInteger(member.hi, member.lo);
    old.next();
    outcome = add(db, shard, into, scoreOf(old));
  }
  into.next = from.at;
  return outcome;
}

/** Parses a score; NaN if it is invalid. */
function scoreOf({ source, start, end }: ViewedRange): number {
  return parseDouble(source, start, end) ?? Number.NaN;
}

/** Adds `member`. Only a large set detects duplicates here: see `finish`. */
function add(db: Database, shard: number, into: LoadedValue, score: number): number {
  if (Number.isNaN(score)) return LOAD_BAD;
  if (into.kind === ZSET_PACK) {
    const count = into.view.getUint16(0, true);
    // Only the large encoding preserves -0.
    const fits = count < SMALL_ELEMENTS_MAX && !Object.is(score, -0) && member.encode(entry);
    if (fits && into.length + entry.length + SCORE_ENTRY_MAX <= SMALL_BYTES_MAX) {
      const at = entry.write(into.small, into.view, into.length);
      encodeScore(score, entry);
      into.length = entry.write(into.small, into.view, at);
      into.view.setUint16(0, count + 1, true);
      return LOADED;
    }
    const outcome = enlarge(db, shard, into);
    if (outcome !== LOADED) return outcome;
  }
  return large.add(db.store, shard, into, member, score);
}

/** Converts the partly loaded sorted set to the large encoding. */
function enlarge(db: Database, shard: number, into: LoadedValue): number {
  const { small, view, length } = into;
  let outcome = large.begin(db.store, shard, into);
  for (let at = FIRST_PLACE; at < length && outcome === LOADED; at = entryEnd(small, at)) {
    loadEntry(small, view, at, early);
    at = entryEnd(small, at);
    outcome = large.add(db.store, shard, into, early, readScore(small, at));
  }
  return outcome;
}

/** Sorts a set that loaded as a small one, and chooses its final encoding. */
function finish(db: Database, shard: number, into: LoadedValue): number {
  if (into.kind === ZSET) return LOADED;
  const { thresholds } = db.store;
  const { small, view, length } = into;
  const count = view.getUint16(0, true);
  if (count === 0) return LOAD_BAD;
  if (!mayHave(thresholds, count)) return enlarge(db, shard, into);
  let isSorted = true;
  for (let at = FIRST_PLACE, before = -1; at < length; at = placeAfter(small, at)) {
    loadEntry(small, view, at, member);
    if (member.length > thresholds.zsetValue) return enlarge(db, shard, into);
    isSorted &&= before < 0 || comparePlaces(into, before, at) < 0;
    before = at;
  }
  if (hasDuplicate(small, FIRST_PLACE, count, 2)) return LOAD_BAD;
  if (!isSorted) sort(into);
  return LOADED;
}

function placeAfter(small: Uint8Array, at: number): number {
  return entryEnd(small, entryEnd(small, at));
}

/** Order of the members at two offsets. */
function comparePlaces({ small, view }: LoadedValue, a: number, b: number): number {
  const score = readScore(small, entryEnd(small, a));
  const otherScore = readScore(small, entryEnd(small, b));
  if (score !== otherScore) return score < otherScore ? -1 : 1;
  loadEntry(small, view, a, member);
  loadEntry(small, view, b, early);
  return compareNames(member, early);
}

function sort(into: LoadedValue): void {
  const { small, length } = into;
  const places: number[] = [];
  for (let at = FIRST_PLACE; at < length; at = placeAfter(small, at)) places.push(at);
  places.sort((a, b) => comparePlaces(into, a, b));
  const copy = small.slice(0, length);
  let to = FIRST_PLACE;
  for (const at of places) {
    const end = placeAfter(copy, at);
    small.set(copy.subarray(at, end), to);
    to += end - at;
  }
}
