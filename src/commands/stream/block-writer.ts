/** Writes entries into blocks of a stream; see block.ts. */
import type { Args } from "../../base/args.ts";
import { int64 } from "../../base/int64.ts";
import { linkEntry, takeArgument } from "../../keyspace/values/big-entry.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { SAME_NAMES } from "../../rdb/stream-flags.ts";
import {
  ENTRY_EXTRA_BYTES,
  Entry,
  entryEnd,
  entryInteger,
  integerEntryBytes,
  REFERENCE_BYTES,
  writeEntry,
  writeIntegerEntry,
} from "../../structures/entry.ts";
import { ITEM_ID, type StreamId } from "../../structures/stream-id.ts";
import {
  addToBlockWord,
  B_DELETED,
  B_END,
  B_ENTRIES,
  B_LIVE,
  B_LONG,
  B_SIZE,
  blockEnd,
  blockStart,
  blockWord,
  freeBlock,
  HEADER_BYTES,
  newBlock,
  resize,
  setBlockWord,
  setEnd,
} from "./block.ts";

/** Number of elements that hold an entry's flags and ID. */
const FIXED_ELEMENTS = 3;
/** Maximum size of an entry's non-string elements. */
const FIXED_BYTES = 40;
/** A listpack's overhead beyond its elements. */
const LISTPACK_BYTES = 7;
/** Elements up to this length have two bytes of overhead. */
const SHORT_TEXT = 63;
const name = new Entry();
const long = new Entry();

/** Total length of the arguments from `from` on. */
function textBytes(args: Args, from: number): number {
  let bytes = 0;
  for (let i = from; i < args.count; i++) bytes += args.length(i);
  return bytes;
}

/** Upper bound on the encoded size of these arguments. */
function elementBytes(args: Args, from: number): number {
  let bytes = 0;
  for (let i = from; i < args.count; i++) {
    const length = args.length(i);
    if (length <= SHORT_TEXT) bytes += length + 2;
    else bytes += length > BIG_STRING_BYTES ? REFERENCE_BYTES : length + ENTRY_EXTRA_BYTES;
  }
  return bytes;
}

/** Maximum bytes of a block, as Redis counts them. */
function bytesMax(setting: number): number {
  return setting === 0 || setting > BIG_STRING_BYTES ? BIG_STRING_BYTES : setting;
}

/**
 * True if the entry in these arguments needs a new block, because Redis's node would be full. A
 * setting of 0 means no limit.
 */
export function isFull(
  heap: Heap,
  block: number,
  args: Args,
  from: number,
  maxBytes: number,
  maxEntries: number,
): boolean {
  const live = blockWord(heap, block, B_LIVE);
  const deleted = blockWord(heap, block, B_DELETED);
  if (maxEntries > 0 && live + deleted >= maxEntries) return true;
  const counters = integerEntryBytes(0, live) + integerEntryBytes(0, deleted);
  const elements = blockWord(heap, block, B_END) - HEADER_BYTES + blockWord(heap, block, B_LONG);
  return LISTPACK_BYTES + counters + elements + textBytes(args, from) >= bytesMax(maxBytes);
}

/**
 * Adds an entry to a block that is not full. Returns the block, which may have moved; 0 if out of
 * memory, with nothing changed.
 */
export function appendTo(
  heap: Heap,
  shard: number,
  block: number,
  id: StreamId,
  args: Args,
  from: number,
  maxBytes: number,
): number {
  const needed = blockWord(heap, block, B_END) + elementBytes(args, from) + FIXED_BYTES;
  const size = blockWord(heap, block, B_SIZE);
  let to = block;
  if (needed > size) {
    const full = HEADER_BYTES + bytesMax(maxBytes) + FIXED_BYTES;
    to = resize(heap, shard, block, Math.max(needed, Math.min(2 * size, full)));
    if (to === 0) return 0;
  }
  const isSame = hasNames(heap, to, args, from);
  writeFields(heap, to, id, args, from, isSame);
  return to;
}

/** True if the new entry has the same field names as the block's first entry. */
function hasNames(heap: Heap, block: number, args: Args, from: number): boolean {
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  const view = heap.view[block >>> CHUNK_SHIFT]!;
  let at = blockStart(block);
  entryInteger(u8, at);
  if (int64.lo !== (args.count - from) >>> 1) return false;
  for (let i = from; i < args.count; i += 2) {
    at = entryEnd(u8, at);
    name.encode(args.source(i), args.viewOf(i), args.start[i]!, args.end[i]!);
    if (!name.equals(u8, view, at)) return false;
  }
  return true;
}

/**
 * A block of at least `least` bytes that begins with an entry. Returns it; 0 if out of memory, with
 * nothing changed.
 */
export function makeBlock(
  heap: Heap,
  shard: number,
  id: StreamId,
  args: Args,
  from: number,
  least: number,
): number {
  const bytes = HEADER_BYTES + FIXED_BYTES + elementBytes(args, from);
  const block = newBlock(heap, shard, id, Math.max(bytes, least));
  if (block === 0) return 0;
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  setEnd(heap, block, writeIntegerEntry(u8, blockStart(block), 0, (args.count - from) >>> 1));
  if (writeTexts(heap, block, args, from, 2)) {
    setEnd(heap, block, writeIntegerEntry(u8, blockEnd(heap, block), 0, 0));
    setBlockWord(heap, block, B_ENTRIES, blockWord(heap, block, B_END));
    if (writeFields(heap, block, id, args, from, true)) return block;
  }
  freeBlock(heap, shard, block);
  return 0;
}

/**
 * Appends every `step`-th argument to a block that has room. False if a long one cannot be
 * allocated; the block then owns those already written.
 */
function writeTexts(heap: Heap, block: number, args: Args, from: number, step: number): boolean {
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  const view = heap.view[block >>> CHUNK_SHIFT]!;
  let at = blockEnd(heap, block);
  let isDone = true;
  for (let i = from; i < args.count && isDone; i += step) {
    const length = args.length(i);
    if (length <= BIG_STRING_BYTES) {
      const start = args.start[i]!;
      at = writeEntry(u8, view, at, args.source(i), args.viewOf(i), start, start + length);
      continue;
    }
    isDone = takeArgument(heap, args, i, long);
    if (!isDone) break;
    const next = long.write(u8, view, at);
    linkEntry(heap, u8, at);
    addToBlockWord(heap, block, B_LONG, length);
    at = next;
  }
  setEnd(heap, block, at);
  return isDone;
}

/** Appends an entry to a block that has room. Fails like `writeTexts`. */
function writeFields(
  heap: Heap,
  block: number,
  id: StreamId,
  args: Args,
  from: number,
  isSame: boolean,
): boolean {
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  const m = heap.i32[block >>> CHUNK_SHIFT]!;
  const w = (block & UNIT_MASK) << 1;
  const fields = (args.count - from) >>> 1;
  let at = writeIntegerEntry(u8, blockEnd(heap, block), 0, isSame ? SAME_NAMES : 0);
  at = writeDifference(u8, at, id.msHi, id.msLo, m[w + ITEM_ID + 1]!, m[w + ITEM_ID]!);
  at = writeDifference(u8, at, id.seqHi, id.seqLo, m[w + ITEM_ID + 3]!, m[w + ITEM_ID + 2]!);
  if (!isSame) at = writeIntegerEntry(u8, at, 0, fields);
  setEnd(heap, block, at);
  const isDone = writeTexts(heap, block, args, isSame ? from + 1 : from, isSame ? 2 : 1);
  const elements = FIXED_ELEMENTS + (isSame ? fields : 2 * fields + 1);
  setEnd(heap, block, writeIntegerEntry(u8, blockEnd(heap, block), 0, elements));
  m[w + B_LIVE]!++;
  return isDone;
}

/** Writes a - b. Returns the position after it. */
function writeDifference(
  u8: Uint8Array,
  at: number,
  aHi: number,
  aLo: number,
  bHi: number,
  bLo: number,
): number {
  const lo = (aLo >>> 0) - (bLo >>> 0);
  return writeIntegerEntry(u8, at, (aHi - bHi - (lo < 0 ? 1 : 0)) | 0, lo >>> 0);
}
