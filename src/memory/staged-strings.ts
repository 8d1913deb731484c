/**
 * Long strings that a load has decoded into large blocks, before their element is complete. The
 * value then takes over the block instead of copying the string. One instance per thread.
 */

import type { ByteRange } from "../base/byte-range.ts";
import { UNIT_BYTES } from "../limits.ts";
import type { LargeBlocks } from "./large-blocks.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "./layout.ts";
import type { ChunkPool } from "./pool.ts";

/** A decoded string and its block. `block` is 0 once the string is taken or freed. */
export type StagedString = ByteRange & { block: number };

type StagedHeap = {
  readonly pool: ChunkPool;
  readonly large: LargeBlocks;
  balance: number;
  blockUnits(p: number): number;
  freeLarge(p: number): void;
};

export class StagedStrings {
  private readonly heap: StagedHeap;
  private strings: StagedString[] = [];

  constructor(heap: StagedHeap) {
    this.heap = heap;
  }

  add(string: StagedString): void {
    this.strings.push(string);
  }

  /** The staged string that contains a range. */
  around({ source, start, end }: ByteRange): StagedString | undefined {
    for (const string of this.strings)
      if (string.source === source && string.start <= start && end <= string.end) return string;
    return undefined;
  }

  /** Trims a string to `start..end`, and shrinks its block to match the new end. */
  narrow(string: StagedString, start: number, end: number): void {
    Object.assign(string, { start, end });
    this.shrink(string.block, end - (string.block & UNIT_MASK) * UNIT_BYTES);
  }

  /**
   * Turns a staged string into a block of `bytes` that has the text at offset `at`. Returns 0 if
   * the text is not a whole staged string, or its block is too small.
   */
  take(text: ByteRange, at: number, bytes: number): number {
    const string = this.around(text);
    if (string?.start !== text.start || string.end !== text.end) return 0;
    const { block, start, end } = string;
    if (bytes > this.heap.blockUnits(block) * UNIT_BYTES) return 0;
    const to = (block & UNIT_MASK) * UNIT_BYTES + at;
    if (to !== start) this.heap.pool.u8[block >>> CHUNK_SHIFT]!.copyWithin(to, start, end);
    this.shrink(block, bytes);
    this.remove(string);
    return block;
  }

  /**
   * Like `take`, but the block counts toward the heap's balance, like a block from `Heap.alloc`.
   */
  takeCounted(text: ByteRange, at: number, bytes: number): number {
    const { heap } = this;
    const block = this.take(text, at, bytes);
    if (block !== 0) heap.balance = (heap.balance + heap.blockUnits(block)) | 0;
    return block;
  }

  /** Forgets a string and frees its block, unless a value has taken the block over. */
  free(string: StagedString): void {
    if (string.block !== 0) this.heap.freeLarge(string.block);
    this.remove(string);
  }

  private shrink(block: number, bytes: number): void {
    this.heap.large.shrink(block, Math.ceil(bytes / UNIT_BYTES));
  }

  private remove(string: StagedString): void {
    string.block = 0;
    this.strings = this.strings.filter((other) => other !== string);
  }
}
