/**
 * Blocks of stream entries. Ten words:
 *
 *   0  entries that are not deleted             4  ID of the first entry, four words
 *   1  entries that are deleted                 8  bytes of texts in blocks of their own
 *   2  bytes from the block to the end          9  bytes of the block
 *   3  bytes from the block to its entries
 *
 * Then elements as in Redis's listpacks (see structures/entry.ts): a stream node without its two
 * leading counters. First the names of the first entry's fields:
 *
 *   number of names, names, 0
 *
 * and then each entry. Its ID is stored as a delta from the block's, modulo 2^64:
 *
 *   flags, milliseconds, sequence number, number of fields, name and value by turns, elements
 *   flags, milliseconds, sequence number, values, elements              with SAME_NAMES
 *
 * `elements` counts those before it, so that a walk can go back.
 *
 * A text over 64 KiB is in a block of its own. Its entry is alone then, since such a block is full.
 */

import { copyBytes } from "../../base/bytes.ts";
import { copyReference, unlinkBlock } from "../../keyspace/values/big-entry.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { blockSize } from "../../memory/size-classes.ts";
import { entryEnd, isReference, referencePointer, writeReference } from "../../structures/entry.ts";
import { ITEM_ID, type StreamId } from "../../structures/stream-id.ts";

export const B_LIVE = 0;
export const B_DELETED = 1;
export const B_END = 2;
export const B_ENTRIES = 3;
export const B_LONG = 8;
export const B_SIZE = 9;
export const HEADER_BYTES = 40;

export function blockWord(heap: Heap, block: number, word: number): number {
  return heap.i32[block >>> CHUNK_SHIFT]![((block & UNIT_MASK) << 1) + word]!;
}

export function setBlockWord(heap: Heap, block: number, word: number, value: number): void {
  heap.i32[block >>> CHUNK_SHIFT]![((block & UNIT_MASK) << 1) + word] = value;
}

export function addToBlockWord(heap: Heap, block: number, word: number, change: number): void {
  heap.i32[block >>> CHUNK_SHIFT]![((block & UNIT_MASK) << 1) + word]! += change;
}

/** Position of the elements of a block, which begin with the names. */
export function blockStart(block: number): number {
  return ((block & UNIT_MASK) << 3) + HEADER_BYTES;
}

/** Position of the first entry. */
export function entriesStart(heap: Heap, block: number): number {
  return ((block & UNIT_MASK) << 3) + blockWord(heap, block, B_ENTRIES);
}

export function blockEnd(heap: Heap, block: number): number {
  return ((block & UNIT_MASK) << 3) + blockWord(heap, block, B_END);
}

/** Allocates an empty block of at least `bytes`, with base ID `id`; 0 if out of memory. */
export function newBlock(heap: Heap, shard: number, id: StreamId, bytes: number): number {
  const block = heap.alloc(shard, (bytes + 7) >>> 3);
  if (block === 0) return 0;
  const m = heap.i32[block >>> CHUNK_SHIFT]!;
  const at = (block & UNIT_MASK) << 1;
  m.fill(0, at, at + (HEADER_BYTES >> 2));
  m[at + B_END] = HEADER_BYTES;
  m[at + B_SIZE] = heap.blockUnits(block) << 3;
  id.write(m, at + ITEM_ID);
  return block;
}

/** Moves a block to one of at least this many bytes. Returns it; 0 if out of memory. */
export function resize(heap: Heap, shard: number, block: number, bytes: number): number {
  const to = heap.alloc(shard, (bytes + 7) >>> 3);
  if (to === 0) return 0;
  copyBlockBytes(heap, to, block);
  heap.free(shard, block);
  return to;
}

function copyBlockBytes(heap: Heap, to: number, block: number): void {
  const a = to >>> CHUNK_SHIFT;
  const b = block >>> CHUNK_SHIFT;
  const end = blockWord(heap, block, B_END);
  const start = (block & UNIT_MASK) << 3;
  heap.work.copied(end);
  copyBytes(
    heap.u8[a]!,
    heap.view[a]!,
    (to & UNIT_MASK) << 3,
    heap.u8[b]!,
    heap.view[b]!,
    start,
    end,
  );
  setBlockWord(heap, to, B_SIZE, heap.blockUnits(to) << 3);
}

/** Shrinks a block to fit, if that saves at least an eighth. */
export function cutToSize(heap: Heap, shard: number, block: number): number {
  const size = blockWord(heap, block, B_SIZE);
  const end = blockWord(heap, block, B_END);
  if (blockSize((end + 7) >>> 3) << 3 > size - (size >>> 3)) return block;
  const smaller = resize(heap, shard, block, end);
  return smaller === 0 ? block : smaller;
}

export function setEnd(heap: Heap, block: number, at: number): void {
  setBlockWord(heap, block, B_END, at - ((block & UNIT_MASK) << 3));
}

/** Calls `visit` with the positions of long texts. */
function eachLongText(
  heap: Heap,
  block: number,
  visit: (u8: Uint8Array, at: number) => void,
): void {
  if (blockWord(heap, block, B_LONG) === 0) return;
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  const end = blockEnd(heap, block);
  for (let at = blockStart(block); at < end; at = entryEnd(u8, at)) {
    if (isReference(u8, at)) visit(u8, at);
  }
}

/** Calls `visit` with the blocks of long texts. */
export function eachTextBlock(heap: Heap, block: number, visit: (block: number) => void): void {
  eachLongText(heap, block, (u8, at) => visit(referencePointer(u8, at)));
}

export function freeBlock(heap: Heap, shard: number, block: number): void {
  eachTextBlock(heap, block, (text) => unlinkBlock(heap, text));
  heap.free(shard, block);
}

/** A block for `shard` with the same entries; 0 if out of memory. */
export function duplicateBlock(heap: Heap, shard: number, block: number): number {
  const copy = heap.alloc(shard, (blockWord(heap, block, B_END) + 7) >>> 3);
  if (copy === 0) return 0;
  copyBlockBytes(heap, copy, block);
  let isDone = true;
  eachLongText(heap, copy, (u8, at) => {
    // Clear references that were not copied, so that freeing the copy spares the originals.
    if (isDone) isDone = copyReference(heap, u8, at);
    if (!isDone) writeReference(u8, at, 0, 0);
  });
  if (isDone) return copy;
  freeBlock(heap, shard, copy);
  return 0;
}
