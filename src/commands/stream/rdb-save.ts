/**
 * Streams as values of RDB files and DUMP payloads, of one of five types:
 *
 *   count of blocks; of each the ID of its first entry, 16 bytes with the highest first, and a
 *   listpack: entries that are not deleted, those that are, then what the block has (see block.ts)
 *   length, last ID
 *   first ID, greatest deleted ID, entries ever added                              from 19
 *   count of groups, and of each
 *     name, last ID
 *     entries read, 2^64 - 1: unknown                                              from 19
 *     count of pending entries; of each ID (16 bytes), i64 time, deliveries
 *     count of consumers, and of each
 *       name, i64 time when it last asked
 *       i64 time when it last got something, -1: never                             from 21
 *       count of its pending entries; of each ID (16 bytes)
 *     count of pending entries without a consumer; of each ID (16 bytes)           from 27
 *   two limits of idempotent XADD, count of producers, and of each                 from 26
 *     name, count of its tokens; of each the token and an ID
 *   two counters of idempotent XADD                                                from 26
 *
 * We write the oldest type from 19 on that holds the stream, so that most servers can read it.
 * `rdb-write-version` 10 replaces 21 by 19, and a higher one 19 by 21. Numbers use RDB's length
 * encoding, and an ID is two numbers unless noted.
 */

import { copyLong } from "../../base/bytes.ts";
import { fromNumber, int64 } from "../../base/int64.ts";
import { type Database, type Defer, SAVED } from "../../keyspace/database.ts";
import { readEntry } from "../../keyspace/values/big-entry.ts";
import { bigStart } from "../../keyspace/values/big-string.ts";
import { V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { isDisputedEntry } from "../../rdb/back-lengths.ts";
import { type ListpackPart, lendListpack } from "../../rdb/lent-listpack.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import {
  EntryText,
  entryEnd,
  integerEntryBytes,
  isReference,
  longEntryBytes,
  REFERENCE_BYTES,
  referenceLength,
  referencePointer,
  writeIntegerEntry,
  writeText,
} from "../../structures/entry.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { B_DELETED, B_LIVE, blockEnd, blockStart, blockWord } from "./block.ts";
import {
  activeAt,
  consumerTree,
  countNamed,
  eachNamed,
  entriesRead,
  releasedOwner,
  seenAt,
  UNKNOWN,
  V_DELIVERED,
  V_RELEASED,
} from "./groups.ts";
import { DELIVERIES_MAX, deliveredAt, deliveriesOf } from "./pending-entries.ts";
import {
  ADDED,
  DUPLICATES,
  DURATION,
  eachProducer,
  eachToken,
  figureOf,
  MAX_SIZE,
  readTokenId,
  stateOf,
} from "./producers.ts";
import {
  blockAt,
  countBlocks,
  entriesAdded,
  readId,
  streamLength,
  V_FIRST_ID,
  V_LAST_ID,
  V_MAX_DELETED,
} from "./value.ts";

export const RDB_STREAM = 15;
export const RDB_STREAM_COUNTED = 19;
export const RDB_STREAM_ACTIVE = 21;
export const RDB_STREAM_PRODUCERS = 26;
export const RDB_STREAM_RELEASED = 27;

/** The first RDB version with RDB_STREAM_ACTIVE. */
const ACTIVE_VERSION = 11;
/**
 * Groups, consumers and pending entries written per step. A block counts as BLOCK_WEIGHT of them.
 */
const STEP_PARTS = 512;
const BLOCK_WEIGHT = 32;
/** Fewer pending entries are copied: deferring takes 600 bytes that cannot be spilled. */
const DEFERRED_PENDING_MIN = 128;
export const ID_BYTES = 16;

const text = new EntryText();
const id = new StreamId();
const idBytes = new Uint8Array(ID_BYTES);
const idView = new DataView(idBytes.buffer);

export function streamRdbType(db: Database, p: number): number {
  const { elements, heap, rdbFormat } = db.store;
  const head = db.blockOf(p);
  let hasConsumers = false;
  let hasReleased = false;
  eachNamed(db, head, (element) => {
    const group = elements.pointerOf(element);
    hasConsumers ||= countNamed(db, group) > 0;
    hasReleased ||= valueWord(heap, group, V_RELEASED) !== 0;
  });
  if (hasReleased) return RDB_STREAM_RELEASED;
  if (stateOf(db, head) !== 0) return RDB_STREAM_PRODUCERS;
  if (hasConsumers && rdbFormat.keepsActiveTimes) return RDB_STREAM_ACTIVE;
  return rdbFormat.version < ACTIVE_VERSION ? RDB_STREAM_COUNTED : RDB_STREAM_ACTIVE;
}

/** The forms of a stream's ordered structures. Their owners are named beside them. */
const BLOCKS = 0; // the stream's head
const DELIVERIES = 1; // a group
const CONSUMED = 2; // a consumer
const RELEASED = 3; // `releasedOwner` of a group

/** Selects and writes the range of a stream's parts that belongs to one step. */
class Step {
  /** Parts that the next step passes over. */
  next: number;
  private skip: number;
  private left: number = STEP_PARTS;
  private readonly db: Database;
  private readonly to: RdbWriter;
  private readonly defer: Defer | undefined;

  constructor(db: Database, to: RdbWriter, from: number, defer: Defer | undefined) {
    this.db = db;
    this.to = to;
    this.next = from;
    this.skip = from;
    this.defer = defer;
  }

  /** Advances over one part. True if this step must write it. */
  take(): boolean {
    if (this.pass(1) === 1 || this.isOver) return false;
    this.next++;
    this.left--;
    return true;
  }

  /** Advances over the `count` positions of an ordered structure, and writes this step's. */
  range(owner: number, form: number, count: number): void {
    const first = this.pass(count);
    if (first === count || this.isOver) return;
    if (this.defer !== undefined && (form === BLOCKS || count - first >= DEFERRED_PENDING_MIN)) {
      this.defer(owner, form, first, count);
      this.next += count - first;
      return;
    }
    const weight = form === BLOCKS ? BLOCK_WEIGHT : 1;
    const most = Math.min(first + Math.ceil(this.left / weight), count);
    let end = first;
    const stop = this.to.length + STEP_BYTES;
    while (end < most && this.to.length < stop)
      end = saveStreamRange(this.db, owner, form, end, most, this.to);
    this.next += end - first;
    this.left = end < count ? 0 : Math.max(this.left - (end - first) * weight, 0);
  }

  /** How many of the next `parts` earlier steps have written. */
  private pass(parts: number): number {
    const passed = Math.min(this.skip, parts);
    this.skip -= passed;
    return passed;
  }

  /** Resuming scans the table, so each step writes proportionally more to keep the save linear. */
  walks(elements: number): void {
    if (!this.isOver) this.left += elements;
  }

  get isOver(): boolean {
    return this.left === 0;
  }
}

/** See `ValueAsRdb.save`. `from` is the number of parts that were written. */
export function saveStream(
  db: Database,
  p: number,
  to: RdbWriter,
  from: number,
  defer?: Defer,
): number {
  const head = db.blockOf(p);
  const type = streamRdbType(db, p);
  const step = new Step(db, to, from, defer);
  step.walks(countNamed(db, head));
  const blocks = countBlocks(db, head);
  if (from === 0) to.count(blocks);
  step.range(head, BLOCKS, blocks);
  if (step.take()) saveCounters(db, head, to);
  eachNamed(db, head, (element) => {
    if (!step.isOver) saveGroup(db, element, type, step, to);
  });
  if (type >= RDB_STREAM_PRODUCERS) saveProducers(db, head, step, to);
  return step.isOver ? step.next : SAVED;
}

/** See `ValueAsRdb.saveRange`. */
export function saveStreamRange(
  db: Database,
  owner: number,
  form: number,
  first: number,
  end: number,
  to: RdbWriter,
): number {
  const { heap } = db.store;
  if (form === BLOCKS) {
    saveBlock(heap, blockAt(db, db.store.ordered.savedItems, owner, first), to);
    return first + 1;
  }
  const last = Math.min(first + STEP_PARTS, end);
  savePending(db, pendingTree(db, owner, form), first, last, form === DELIVERIES, to);
  return last;
}

function pendingTree(db: Database, owner: number, form: number): number {
  const { heap } = db.store;
  if (form === CONSUMED) return consumerTree(db, owner);
  if (form === DELIVERIES) return valueWord(heap, owner, V_TREE);
  return valueWord(heap, owner - releasedOwner(0), V_RELEASED);
}

/** Puts `id` into `idBytes`. */
function encodeId(): void {
  idView.setInt32(0, id.msHi);
  idView.setInt32(4, id.msLo);
  idView.setInt32(8, id.seqHi);
  idView.setInt32(12, id.seqLo);
}

function saveId(heap: Heap, head: number, word: number, to: RdbWriter): void {
  readId(heap, head, word, id);
  to.uint64(id.msHi, id.msLo);
  to.uint64(id.seqHi, id.seqLo);
}

export function saveTime(unixMs: number, to: RdbWriter): void {
  fromNumber(unixMs);
  to.int64(int64.hi, int64.lo);
}

function saveBlock(heap: Heap, block: number, to: RdbWriter): void {
  const live = blockWord(heap, block, B_LIVE);
  const deleted = blockWord(heap, block, B_DELETED);
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  const start = blockStart(block);
  const end = blockEnd(heap, block);
  let count = 2;
  let bytes = integerEntryBytes(0, live) + integerEntryBytes(0, deleted) + end - start;
  for (let at = start; at < end; at = entryEnd(u8, at)) {
    count++;
    if (isReference(u8, at)) bytes += longEntryBytes(referenceLength(u8, at)) - REFERENCE_BYTES;
  }
  id.readItem(heap, block);
  encodeId();
  to.string(idBytes, 0, ID_BYTES);
  if (to.lends(bytes)) {
    const counters = new Uint8Array(integerEntryBytes(0, live) + integerEntryBytes(0, deleted));
    writeIntegerEntry(counters, writeIntegerEntry(counters, 0, 0, live), 0, deleted);
    lendListpack(to, count, [counters, ...partsOf(heap, block)]);
    return;
  }
  to.listpackOf(bytes, count, (pack, from) => {
    const at = writeIntegerEntry(pack, from, 0, live);
    copyElements(heap, u8, start, end, pack, writeIntegerEntry(pack, at, 0, deleted));
  });
}

/** The entries of a block, without a copy. */
function partsOf(heap: Heap, block: number): ListpackPart[] {
  const [u8, view] = [heap.u8[block >>> CHUNK_SHIFT]!, heap.view[block >>> CHUNK_SHIFT]!];
  const parts: ListpackPart[] = [];
  const end = blockEnd(heap, block);
  let first = blockStart(block);
  for (let at = first; at < end; at = entryEnd(u8, at)) {
    if (!isReference(u8, at) && !isDisputedEntry(u8, at)) continue;
    readEntry(heap, u8, view, at, text);
    parts.push(u8.subarray(first, at), { source: text.source, start: text.start, end: text.end });
    first = entryEnd(u8, at);
  }
  return [...parts, u8.subarray(first, end)];
}

/** Copies a block's elements, inlining out-of-line strings. */
function copyElements(
  heap: Heap,
  u8: Uint8Array,
  start: number,
  end: number,
  to: Uint8Array,
  at: number,
): void {
  let copied = start;
  let target = at;
  for (let next = start; next < end; next = entryEnd(u8, next)) {
    if (!isReference(u8, next)) continue;
    copyLong(to, target, u8, copied, next - copied);
    target += next - copied;
    copied = next + REFERENCE_BYTES;
    const block = referencePointer(u8, next);
    const chunk = block >>> CHUNK_SHIFT;
    const view = new DataView(to.buffer);
    const length = referenceLength(u8, next);
    const [source, from] = [heap.u8[chunk]!, heap.view[chunk]!];
    target = writeText(to, view, target, source, from, bigStart(block), length);
  }
  copyLong(to, target, u8, copied, end - copied);
}

function saveCounters(db: Database, head: number, to: RdbWriter): void {
  const { heap } = db.store;
  to.count(streamLength(heap, head));
  saveId(heap, head, V_LAST_ID, to);
  saveId(heap, head, V_FIRST_ID, to);
  saveId(heap, head, V_MAX_DELETED, to);
  to.count(entriesAdded(heap, head));
  to.count(countNamed(db, head));
}

function saveGroup(db: Database, element: number, type: number, step: Step, to: RdbWriter): void {
  const { elements, heap } = db.store;
  const { idTree } = db.store.ordered;
  const group = elements.pointerOf(element);
  const count = idTree.total(valueWord(heap, group, V_TREE));
  if (step.take()) {
    saveName(db, element, to);
    saveId(heap, group, V_DELIVERED, to);
    const read = entriesRead(heap, group);
    if (read === UNKNOWN) to.uint64(-1, -1);
    else to.count(read);
    to.count(count);
  }
  step.range(group, DELIVERIES, count);
  if (step.take()) to.count(countNamed(db, group));
  if (step.isOver) return;
  step.walks(countNamed(db, group));
  eachNamed(db, group, (consumer) => {
    const ownCount = idTree.total(consumerTree(db, consumer));
    if (step.take()) {
      saveName(db, consumer, to);
      saveTime(seenAt(db, consumer), to);
      if (type >= RDB_STREAM_ACTIVE) saveTime(activeAt(db, consumer), to);
      to.count(ownCount);
    }
    step.range(consumer, CONSUMED, ownCount);
  });
  if (type < RDB_STREAM_RELEASED) return;
  const released = idTree.total(valueWord(heap, group, V_RELEASED));
  if (step.take()) to.count(released);
  step.range(releasedOwner(group), RELEASED, released);
}

function saveProducers(db: Database, head: number, step: Step, to: RdbWriter): void {
  const state = stateOf(db, head);
  if (step.take()) {
    to.count(figureOf(db, head, DURATION));
    to.count(figureOf(db, head, MAX_SIZE));
    to.count(state === 0 ? 0 : countNamed(db, state));
  }
  if (step.isOver) return;
  if (state !== 0) step.walks(countNamed(db, state));
  eachProducer(db, head, (producer) => {
    if (!step.take()) return;
    saveName(db, producer, to);
    to.count(countNamed(db, db.store.elements.pointerOf(producer)));
    eachToken(db, producer, (token) => {
      saveName(db, token, to);
      readTokenId(db, token, id);
      to.uint64(id.msHi, id.msLo);
      to.uint64(id.seqHi, id.seqLo);
    });
  });
  if (!step.take()) return;
  to.count(figureOf(db, head, ADDED));
  to.count(figureOf(db, head, DUPLICATES));
}

function saveName(db: Database, element: number, to: RdbWriter): void {
  const { elements } = db.store;
  const start = elements.nameAt(element);
  to.string(elements.bytesOf(element), start, start + elements.nameLength(element));
}

/** Writes the pending entries at some positions of a tree. */
function savePending(
  db: Database,
  root: number,
  first: number,
  end: number,
  hasDelivery: boolean,
  to: RdbWriter,
): void {
  const { heap } = db.store;
  const tree = db.store.ordered.savedItems;
  tree.seek(root, first);
  let pending = tree.item();
  for (let n = first; n < end; n++) {
    id.readItem(heap, pending);
    encodeId();
    to.raw(idBytes, 0, ID_BYTES);
    if (hasDelivery) {
      saveTime(deliveredAt(heap, pending), to);
      const deliveries = deliveriesOf(heap, pending);
      if (deliveries >= DELIVERIES_MAX) to.uint64(0x7fffffff, -1);
      else to.count(deliveries);
    }
    pending = tree.next();
  }
}
