/**
 * Inserts list elements. An operation that runs out of memory reports it and changes no element.
 */
import type { Args } from "../../base/args.ts";
import { copyBytes, moveBytes } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY, NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { dropEntry, linkEntry, takeArgument } from "../../keyspace/values/big-entry.ts";
import {
  hasDelta,
  makeValue,
  settleValue,
  V_COUNT,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { isDisputedEntry, isDisputedText } from "../../rdb/back-lengths.ts";
import { FULL } from "../../structures/end-block.ts";
import { entryEnd, entryTextLength, isReference, writeEntry } from "../../structures/entry.ts";
import { LIST, LIST_PACK } from "../../structures/record.ts";
import { addBlock, keepOpen, openAt, openGap, positionInRun, run, spliceOpen } from "./blocks.ts";
import { addEntryBytes, exceedsListpack, growEncoding } from "./encoding.ts";
import { passTaken, removeElement, removeEnd } from "./remove.ts";
import { COUNT_BYTES, entry, listLength, openRun, seek, writeToPack } from "./value.ts";

/** Maximum bytes of entries in a small list. */
export const PACK_BYTES_MAX = 512;

/** Index of a new element that comes after all others. */
export const AFTER_ALL = 0xffffffff;
/** Passed instead of an argument index, to add the element in `entry`. */
export const TAKEN = 0;

/**
 * Inserts arguments `from` to `to` (exclusive) into key `i`'s list, each before the element then at
 * `index`. Several are allowed only at 0 or AFTER_ALL. `p` is the latest result of `find`; 0
 * creates the list. Returns its length, or 0 if out of memory.
 */
export function addElements(
  db: Database,
  args: Args,
  i: number,
  p: number,
  index: number,
  from: number,
  to: number,
): number {
  let bytes = from === TAKEN ? entryTextLength(entry.bytes, 0) : 0;
  if (from !== TAKEN) for (let j = from; j < to; j++) bytes += args.length(j);
  if (p !== 0 && db.kindOf(p) === LIST) return addToLarge(db, args, i, p, index, from, to, bytes);
  if (staysSmall(db, p, bytes, to - from)) {
    if (from !== TAKEN) encodeAll(args, from, to, index === 0);
    return addToPack(db, args, i, p, index, to - from);
  }
  const q = makeLarge(db, args, i, p);
  if (q === 0) return 0;
  const length = addToLarge(db, args, i, q, index, from, to, bytes);
  if (length === 0 && p === 0) db.remove(args, i, q);
  return length;
}

/**
 * True if a small or missing list is still small after adding `count` elements totalling `bytes`.
 */
function staysSmall(db: Database, p: number, bytes: number, count: number): boolean {
  const length = p === 0 ? 0 : listLength(db, p);
  const all = p === 0 ? bytes : db.valueLength(p) - COUNT_BYTES + bytes;
  return all + 2 * count <= PACK_BYTES_MAX && !exceedsListpack(db, all, length + count);
}

/** Puts the entries of all these arguments into `entry`, the last one first if `isReversed`. */
function encodeAll(args: Args, from: number, to: number, isReversed: boolean): void {
  const { bytes, view } = entry;
  let at = 0;
  for (let n = 0; n < to - from; n++) {
    const j = isReversed ? to - 1 - n : from + n;
    at = writeEntry(bytes, view, at, args.source(j), args.viewOf(j), args.start[j]!, args.end[j]!);
  }
  entry.length = at;
}

/** Adds the elements in `entry` to a small list, or makes one. Returns its length, or 0. */
function addToPack(
  db: Database,
  args: Args,
  i: number,
  p: number,
  index: number,
  count: number,
): number {
  let at = COUNT_BYTES;
  let length = count;
  let q = 0;
  if (p === 0) {
    q = db.writer.write(args, i, 0, LIST_PACK, COUNT_BYTES + entry.length, NO_EXPIRY_MS);
  } else {
    openRun(db, p, 0);
    at = positionInRun(Math.min(index, run.count)) - db.valueAt(p);
    length += run.count;
    q = db.writer.splice(args, i, p, at, 0, entry.length);
  }
  if (q === 0) return 0;
  writeToPack(db, q, at, length);
  return length;
}

/** Adds to a large list. Returns its length, or 0 if out of memory, with nothing changed. */
function addToLarge(
  db: Database,
  args: Args,
  i: number,
  p: number,
  index: number,
  from: number,
  to: number,
  bytes: number,
): number {
  const { heap } = db.store;
  const slot = args.slot[i]!;
  const shard = db.store.shardOf(slot);
  const head = db.blockOf(p);
  growEncoding(db, head, bytes, to - from);
  const before = heap.balance;
  let added = 0;
  for (let j = from; j < to; j++, added++) {
    const isDone =
      from === TAKEN
        ? insertEntry(db, shard, head, index)
        : addArgument(db, args, j, shard, head, index);
    if (!isDone) break;
  }
  db.writer.settle(slot, head, before);
  if (added === to - from) return valueWord(heap, head, V_COUNT);
  removeEnd(db, args, i, p, index === 0, added);
  return 0;
}

/** Converts a small list to a large one, or creates one. Returns the record, or 0. */
function makeLarge(db: Database, args: Args, i: number, p: number): number {
  const { heap } = db.store;
  const shard = db.store.shardOf(args.slot[i]!);
  const head = makeValue(heap, shard, LIST);
  if (head === 0) return 0;
  const before = heap.balance;
  const isFilled = p === 0 || copyPack(db, shard, head, p);
  settleValue(heap, head, before);
  const expiry = p === 0 ? NO_EXPIRY_MS : KEEP_EXPIRY;
  const q = isFilled ? db.writer.writeValue(args, i, p, head, expiry) : 0;
  if (q === 0) db.dropUnlinked(shard, head);
  return q;
}

function copyPack(db: Database, shard: number, head: number, p: number): boolean {
  openRun(db, p, 0);
  const { count, end, source, start, view } = run;
  return fillFirst(db, shard, head, source, view, start, end, count);
}

/** Makes the first block of a large list, with `count` entries. False if out of memory. */
export function fillFirst(
  db: Database,
  shard: number,
  head: number,
  source: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  count: number,
): boolean {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  const bytes = end - start;
  const block = addBlock(db, shard, head, 0, bytes, count, false);
  if (block === 0) return false;
  const chunk = block >>> CHUNK_SHIFT;
  copyBytes(heap.u8[chunk]!, heap.view[chunk]!, endBlocks.gap, source, view, start, bytes);
  addEntryBytes(heap, head, bytes);
  return true;
}

function addArgument(
  db: Database,
  args: Args,
  j: number,
  shard: number,
  head: number,
  index: number,
): boolean {
  const { heap } = db.store;
  if (!takeArgument(heap, args, j, entry)) return false;
  if (insertEntry(db, shard, head, index)) return true;
  dropEntry(heap, entry);
  return false;
}

/** Puts `entry` into a large list, before the element with this index. */
export function insertEntry(db: Database, shard: number, head: number, index: number): boolean {
  const { heap, kept } = db.store;
  const length = valueWord(heap, head, V_COUNT);
  const at = Math.min(index, length);
  if (hasDelta(heap, head)) keepNeighbors(db, head, at, length);
  const isAlone = isReference(entry.bytes, 0) || isDisputedEntry(entry.bytes, 0);
  const block = openGap(db, shard, head, at, entry.length, isAlone);
  if (block === 0) return false;
  writeToGap(db, head, block);
  if (hasDelta(heap, head)) kept.deltas.inserted(head, head, at);
  return true;
}

/** Keeps the blocks that an insertion at `index` may change, which one with a reference is not. */
function keepNeighbors(db: Database, head: number, index: number, length: number): void {
  for (let n = Math.max(index - 1, 0); n <= Math.min(index, length - 1); n++) {
    openAt(db, head, n);
    if (!isReference(run.source, run.start)) keepOpen(db);
  }
}

function writeToGap(db: Database, head: number, block: number): void {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  entry.write(u8, heap.view[block >>> CHUNK_SHIFT]!, endBlocks.gap);
  addEntryBytes(heap, head, entry.length);
  if (!isReference(entry.bytes, 0)) return;
  linkEntry(heap, u8, endBlocks.gap);
  addEntryBytes(heap, head, BIG_STRING_BYTES);
}

/** Replaces the existing element at `index` with argument `j`. False if out of memory. */
export function replaceElement(
  db: Database,
  args: Args,
  i: number,
  p: number,
  index: number,
  j: number,
): boolean {
  const bytes = args.length(j);
  const at = seek(db, p, index);
  const removed = entryEnd(run.source, at) - at;
  const { head } = run;
  if (head !== 0) growEncoding(db, head, bytes, 1);
  const hasRoom = head === 0 ? staysSmall(db, p, bytes, 1) : bytes <= BIG_STRING_BYTES;
  const isAlone =
    isReference(run.source, at) || isDisputedEntry(run.source, at) || isDisputedText(bytes);
  if (hasRoom && !isAlone) {
    entry.encode(args.source(j), args.viewOf(j), args.start[j]!, args.end[j]!);
    if (head === 0) return replaceInPack(db, args, i, p, at, removed);
    const block = replaceInBlock(db, args, i, head, at, removed);
    if (block !== FULL) return block !== 0;
  }
  // Insert first, since removing the old element cannot run out of memory.
  if (addElements(db, args, i, p, index, j, j + 1) === 0) return false;
  const q = db.find(args, i);
  removeElement(db, args, i, q, seek(db, q, index + 1));
  return true;
}

function replaceInPack(
  db: Database,
  args: Args,
  i: number,
  p: number,
  at: number,
  removed: number,
): boolean {
  const offset = at - db.valueAt(p);
  const q = db.writer.splice(args, i, p, offset, removed, entry.length);
  if (q === 0) return false;
  writeToPack(db, q, offset, listLength(db, q));
  return true;
}

/** Returns the block, FULL, or 0 if out of memory. */
function replaceInBlock(
  db: Database,
  args: Args,
  i: number,
  head: number,
  at: number,
  removed: number,
): number {
  const { heap } = db.store;
  const slot = args.slot[i]!;
  keepOpen(db);
  const before = heap.balance;
  const block = spliceOpen(db, db.store.shardOf(slot), head, at, removed, entry.length, 0);
  if (block === 0 || block === FULL) return block;
  writeToGap(db, head, block);
  addEntryBytes(heap, head, -removed);
  db.writer.settle(slot, head, before);
  return block;
}

/** Moves the element in `entry` from one end of its list to the other. */
export function rotate(db: Database, args: Args, i: number, p: number, fromLeft: boolean): boolean {
  openRun(db, p, 0);
  const { end, head, source, start, view } = run;
  if (head !== 0) {
    const { heap } = db.store;
    const slot = args.slot[i]!;
    const before = heap.balance;
    const isDone = insertEntry(db, db.store.shardOf(slot), head, fromLeft ? AFTER_ALL : 0);
    db.writer.settle(slot, head, before);
    if (!isDone) return false;
    passTaken(db, args, i, p, fromLeft);
    removeEnd(db, args, i, p, fromLeft, 1);
    return true;
  }
  const { length } = entry;
  const rest = end - start - length;
  if (fromLeft) moveBytes(source, view, start, start + length, rest);
  else moveBytes(source, view, start + length, start, rest);
  entry.write(source, view, fromLeft ? end - length : start);
  return true;
}
