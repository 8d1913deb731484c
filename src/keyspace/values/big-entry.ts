/**
 * An entry longer than 64 KiB points to a block of its own (see structures/entry.ts). Ownership of
 * the block passes from the request to the entry (`takeArgument`), and then to a value
 * (`linkEntry`). Allocating and freeing such a block do not update `heap.balance`, so `linkEntry`
 * and `unlinkBlock` do.
 */
import type { Args } from "../../base/args.ts";
import { assert } from "../../base/assert.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import {
  type Entry,
  EntryText,
  isReference,
  REFERENCE_BYTES,
  referenceLength,
  referencePointer,
  writeIntegerEntry,
  writeReference,
} from "../../structures/entry.ts";
import { BIG_HEADER_BYTES } from "../../structures/record.ts";
import { BIG_BLOCK_LOOSE, bigStart, makeBigBlock, releaseBig } from "./big-string.ts";

/**
 * Fills `entry` from argument `i`, and takes over the argument's block if it has one. False when
 * memory runs out. The caller must link or drop the entry.
 */
export function takeArgument(heap: Heap, args: Args, i: number, entry: Entry): boolean {
  const source = args.source(i);
  const start = args.start[i]!;
  const length = args.end[i]! - start;
  if (length <= BIG_STRING_BYTES) {
    entry.encode(source, args.viewOf(i), start, start + length);
    return true;
  }
  const big = args.bigs === null ? null : (args.bigs[i] ?? null);
  let block = 0;
  if (big !== null && big.block !== 0) {
    block = big.block;
    assert(start === bigStart(block), "a long argument does not begin with its block");
    big.block = 0;
  } else {
    block = copyToBlock(heap, source, start, length);
  }
  entry.encodeReference(block, length);
  return block !== 0;
}

/** Like `takeArgument`, for a text of any length. */
export function takeText(heap: Heap, from: ViewedRange, entry: Entry): boolean {
  const { source, view, start, end } = from;
  if (end - start <= BIG_STRING_BYTES) {
    entry.encode(source, view, start, end);
    return true;
  }
  const block =
    heap.staged.take(from, BIG_HEADER_BYTES, BIG_HEADER_BYTES + end - start) ||
    copyToBlock(heap, source, start, end - start);
  entry.encodeReference(block, end - start);
  return block !== 0;
}

function copyToBlock(heap: Heap, source: Uint8Array, start: number, length: number): number {
  const block = makeBigBlock(heap, length);
  if (block === 0) return 0;
  heap.work.copied(length);
  copyLong(heap.u8[block >>> CHUNK_SHIFT]!, bigStart(block), source, start, length);
  return block;
}

/** Reads the text of the entry at `at`, wherever it is. */
export function readEntry(
  heap: Heap,
  u8: Uint8Array,
  view: DataView,
  at: number,
  into: EntryText,
): void {
  if (!isReference(u8, at)) {
    into.read(u8, view, at);
    return;
  }
  const block = referencePointer(u8, at);
  into.source = heap.u8[block >>> CHUNK_SHIFT]!;
  into.view = heap.view[block >>> CHUNK_SHIFT]!;
  into.start = bigStart(block);
  into.end = into.start + referenceLength(u8, at);
}

const text = new EntryText();

/** A copy of the text of the entry at `at`. For cold paths: it allocates. */
export function entryCopy(heap: Heap, u8: Uint8Array, view: DataView, at: number): Uint8Array {
  readEntry(heap, u8, view, at, text);
  return text.source.slice(text.start, text.end);
}

/** Frees the block of an entry that was never linked. */
export function dropEntry(heap: Heap, entry: Entry): void {
  if (!isReference(entry.bytes, 0)) return;
  const block = referencePointer(entry.bytes, 0);
  if (block !== 0) heap.freeLarge(block);
}

/** Records that a value now owns the entry at `at`. */
export function linkEntry(heap: Heap, u8: Uint8Array, at: number): void {
  if (!isReference(u8, at)) return;
  const block = referencePointer(u8, at);
  heap.i32[block >>> CHUNK_SHIFT]![((block & UNIT_MASK) << 1) + BIG_BLOCK_LOOSE] = 0;
  heap.balance = (heap.balance + heap.blockUnits(block)) | 0;
}

/** Block of the entry at `at`, 0 if it has none. */
export function entryBlock(u8: Uint8Array, at: number): number {
  return isReference(u8, at) ? referencePointer(u8, at) : 0;
}

/** Releases the block (0 for none) of a removed entry. It is freed once no reply needs it. */
export function unlinkBlock(heap: Heap, block: number): void {
  if (block === 0) return;
  heap.balance = (heap.balance - heap.blockUnits(block)) | 0;
  releaseBig(heap, block);
}

/**
 * Detaches the block of the entry at `at` without freeing it, since another value has taken it
 * over. Overwrites the entry with an integer of the same size, as a placeholder until its removal.
 */
export function passEntry(heap: Heap, u8: Uint8Array, at: number): void {
  const block = referencePointer(u8, at);
  heap.balance = (heap.balance - heap.blockUnits(block)) | 0;
  const end = writeIntegerEntry(u8, at, 1, 0);
  assert(end === at + REFERENCE_BYTES, "a number is not as long as a reference");
}

/**
 * Copies and links the block of the entry at `at`, which was itself copied from another value.
 * Returns false when memory runs out.
 */
export function copyReference(heap: Heap, u8: Uint8Array, at: number): boolean {
  if (!isReference(u8, at)) return true;
  const from = referencePointer(u8, at);
  const length = referenceLength(u8, at);
  const block = copyToBlock(heap, heap.u8[from >>> CHUNK_SHIFT]!, bigStart(from), length);
  if (block === 0) return false;
  writeReference(u8, at, block, length);
  linkEntry(heap, u8, at);
  return true;
}
