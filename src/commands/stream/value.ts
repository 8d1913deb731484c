/**
 * The value of a stream: a header (see keyspace/values/large-value.ts) with its entries in blocks
 * (block.ts) and its groups (groups.ts). Own words of the header:
 *
 *    6  last block, 0 in an empty stream      16  ID of the first entry, four words
 *    7  entries                               20  entries ever added, a double
 *    8  last ID, four words                   22  producers (producers.ts), 0 for none
 *   12  greatest ID that was deleted, four words
 *
 * The last block is in the header only; those before it are in the tree, by their IDs. So adding an
 * entry touches the header and one block, and a stream of one block has no tree.
 */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import {
  hasDelta,
  headAt,
  makeValue,
  setValueWord,
  V_COUNT,
  V_OWN,
  V_OWN_2,
  V_TREE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { type OrderTree, PROBE } from "../../structures/order-tree.ts";
import { STREAM } from "../../structures/record.ts";
import { compareToItem, itemKey, type StreamId } from "../../structures/stream-id.ts";
import { B_SIZE, blockWord, cutToSize, freeBlock } from "./block.ts";
import { appendTo, isFull, makeBlock } from "./block-writer.ts";

export const V_LAST: number = V_OWN;
const V_LENGTH = V_OWN_2;
export const V_LAST_ID = 8;
export const V_MAX_DELETED = 12;
/** 0-0 in an empty stream. Call `renewFirstId` after removing entries. */
export const V_FIRST_ID = 16;
const V_ADDED = 20;
export const V_PRODUCERS = 22;
const STREAM_UNITS = 12;

/** True for a stream or a missing key. Otherwise replies WRONGTYPE. */
export function isStreamOrReply(db: Database, p: number, reply: Reply): boolean {
  if (p === 0 || db.kindOf(p) === STREAM) return true;
  reply.error(WRONGTYPE);
  return false;
}

export function streamLength(heap: Heap, head: number): number {
  return valueWord(heap, head, V_LENGTH) >>> 0;
}

/** Counts entries that were added or, with a negative number, removed. */
export function addLength(heap: Heap, head: number, entries: number): void {
  setValueWord(heap, head, V_LENGTH, valueWord(heap, head, V_LENGTH) + entries);
}

/**
 * Adjusts a stream's count of blocks, groups, consumers and pending entries. A deleted stream with
 * few of these is freed at once.
 */
export function addParts(heap: Heap, head: number, parts: number): void {
  setValueWord(heap, head, V_COUNT, valueWord(heap, head, V_COUNT) + parts);
}

/** A double that begins at a word of a block. */
export function doubleAt(heap: Heap, p: number, word: number): number {
  return heap.view[p >>> CHUNK_SHIFT]!.getFloat64(((p & UNIT_MASK) << 3) + 4 * word, true);
}

export function setDoubleAt(heap: Heap, p: number, word: number, value: number): void {
  heap.view[p >>> CHUNK_SHIFT]!.setFloat64(((p & UNIT_MASK) << 3) + 4 * word, value, true);
}

/** Entries ever added. */
export function entriesAdded(heap: Heap, head: number): number {
  return doubleAt(heap, head, V_ADDED);
}

export function setEntriesAdded(heap: Heap, head: number, entries: number): void {
  setDoubleAt(heap, head, V_ADDED, entries);
}

/** Reads the ID at V_LAST_ID or another such word. */
export function readId(heap: Heap, head: number, word: number, id: StreamId): void {
  id.read(heap.i32[head >>> CHUNK_SHIFT]!, headAt(head) + word);
}

export function writeId(heap: Heap, head: number, word: number, id: StreamId): void {
  id.write(heap.i32[head >>> CHUNK_SHIFT]!, headAt(head) + word);
}

/**
 * Allocates an empty stream, not yet attached to a record. Returns its header, or 0 if out of
 * memory.
 */
export function makeStream(heap: Heap, shard: number): number {
  return makeValue(heap, shard, STREAM, STREAM_UNITS);
}

/** Creates an empty stream at the new key `i`. Returns the record, or 0 if out of memory. */
export function createStream(db: Database, args: Args, i: number): number {
  const shard = db.store.shardOf(args.slot[i]!);
  const head = makeStream(db.store.heap, shard);
  if (head === 0) return 0;
  const p = db.writer.writeValue(args, i, 0, head, NO_EXPIRY_MS);
  if (p === 0) db.dropUnlinked(shard, head);
  return p;
}

/**
 * Appends an entry whose fields start at argument `from`. False if out of memory, with nothing
 * changed.
 */
export function appendEntry(
  db: Database,
  shard: number,
  head: number,
  id: StreamId,
  args: Args,
  from: number,
): boolean {
  const { heap, thresholds } = db.store;
  const { streamBytes, streamEntries } = thresholds;
  const last = valueWord(heap, head, V_LAST);
  if (last === 0 || isFull(heap, last, args, from, streamBytes, streamEntries)) {
    const least = last === 0 ? 0 : blockWord(heap, last, B_SIZE);
    const block = makeBlock(heap, shard, id, args, from, least);
    if (block === 0) return false;
    if (!linkLast(db, shard, head, block)) {
      freeBlock(heap, shard, block);
      return false;
    }
  } else {
    keepBlock(db, head, last);
    const block = appendTo(heap, shard, last, id, args, from, streamBytes);
    if (block === 0) return false;
    setValueWord(heap, head, V_LAST, block);
  }
  if (streamLength(heap, head) === 0) writeId(heap, head, V_FIRST_ID, id);
  addLength(heap, head, 1);
  writeId(heap, head, V_LAST_ID, id);
  setEntriesAdded(heap, head, entriesAdded(heap, head) + 1);
  return true;
}

/** Puts a block after all others. False if out of memory, with nothing changed. */
export function linkLast(db: Database, shard: number, head: number, block: number): boolean {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const last = valueWord(heap, head, V_LAST);
  if (last !== 0) {
    const before = cutToSize(heap, shard, last);
    setValueWord(heap, head, V_LAST, before);
    const root = valueWord(heap, head, V_TREE);
    const tree = idTree.insert(shard, root, itemKey(heap, before), before);
    if (tree === 0) return false;
    setValueWord(heap, head, V_TREE, tree);
  }
  setValueWord(heap, head, V_LAST, block);
  addParts(heap, head, 1);
  return true;
}

/** Keeps a block for the snapshot before it changes or goes. Returns its position, or -1. */
export function keepBlock(db: Database, head: number, block: number): number {
  if (!hasDelta(db.store.heap, head)) return -1;
  const position = blockPosition(db, head, block);
  db.store.kept.deltas.keepRange(head, head, position, 1);
  return position;
}

export function blockPosition(db: Database, head: number, block: number): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const root = valueWord(heap, head, V_TREE);
  if (block === lastBlock(heap, head)) return idTree.total(root);
  idTree.find(root, itemKey(heap, block), block);
  return idTree.rank();
}

/** Takes a block out of its stream and frees it. */
export function removeBlock(db: Database, shard: number, head: number, block: number): void {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const root = valueWord(heap, head, V_TREE);
  const position = keepBlock(db, head, block);
  if (position >= 0) db.store.kept.deltas.removed(head, head, position, 1);
  const isLast = block === valueWord(heap, head, V_LAST);
  // When the last block is removed, its predecessor moves from the tree to the header.
  const leaving = isLast ? idTree.last(root) : idTree.find(root, itemKey(heap, block), block);
  if (isLast) setValueWord(heap, head, V_LAST, leaving);
  if (leaving !== 0) setValueWord(heap, head, V_TREE, idTree.remove(shard, root));
  freeBlock(heap, shard, block);
  addParts(heap, head, -1);
}

/** The first block, 0 in an empty stream. */
export function firstBlock(db: Database, head: number): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const first = idTree.first(valueWord(heap, head, V_TREE));
  return first === 0 ? valueWord(heap, head, V_LAST) : first;
}

/** Detaches the last block of a stream being freed. Its tree must be empty. */
export function takeLastBlock(heap: Heap, head: number): number {
  const block = valueWord(heap, head, V_LAST);
  setValueWord(heap, head, V_LAST, 0);
  return block;
}

/** Gives a stream the IDs and counters of another one. */
export function copyCounters(heap: Heap, from: number, to: number): void {
  addLength(heap, to, streamLength(heap, from) - streamLength(heap, to));
  const m = heap.i32[from >>> CHUNK_SHIFT]!;
  const n = heap.i32[to >>> CHUNK_SHIFT]!;
  for (let word = V_LAST_ID; word < V_ADDED + 2; word++) {
    n[headAt(to) + word] = m[headAt(from) + word]!;
  }
}

export function countBlocks(db: Database, head: number): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const before = idTree.total(valueWord(heap, head, V_TREE));
  return valueWord(heap, head, V_LAST) === 0 ? before : before + 1;
}

export function blockAt(db: Database, cursor: OrderTree, head: number, index: number): number {
  const { heap } = db.store;
  const root = valueWord(heap, head, V_TREE);
  if (index === cursor.total(root)) return valueWord(heap, head, V_LAST);
  cursor.seek(root, index);
  return cursor.item();
}

export function lastBlock(heap: Heap, head: number): number {
  return valueWord(heap, head, V_LAST);
}

/** The block where the entry with an ID is or would be; 0 if all are after it. */
export function blockWith(db: Database, head: number, id: StreamId): number {
  const { heap } = db.store;
  const { idTree, soughtId } = db.store.ordered;
  const last = valueWord(heap, head, V_LAST);
  if (last !== 0 && compareToItem(heap, id, last) >= 0) return last;
  soughtId.copy(id);
  return idTree.find(valueWord(heap, head, V_TREE), id.key, PROBE);
}

/** The block after another one, 0 if that is the last. */
export function blockAfter(db: Database, head: number, block: number): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const last = valueWord(heap, head, V_LAST);
  if (block === last) return 0;
  idTree.find(valueWord(heap, head, V_TREE), itemKey(heap, block), block);
  const next = idTree.next();
  return next === 0 ? last : next;
}

/** The block before another one, 0 if that is the first. */
export function blockBefore(db: Database, head: number, block: number): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const root = valueWord(heap, head, V_TREE);
  if (block === valueWord(heap, head, V_LAST)) return idTree.last(root);
  idTree.find(root, itemKey(heap, block), block);
  return idTree.previous();
}
