/**
 * The RDB bytes of an old value, as a list of blocks of at most a span. Such blocks fit into a
 * fragmented heap, and can be copied and freed in steps. A block is one of:
 *
 *   i32 next block | i32 length | bytes
 *   i32 next block | i32 negated length | i32 position of the bytes in the spill file
 *
 * The blocks count toward H_KEPT_UNITS, and leave `heap.balance` as it is.
 */

import { copyLong } from "../../base/bytes.ts";
import type { MemoryBudget } from "../../base/memory-budget.ts";
import { SPAN_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, H_KEPT_UNITS, UNIT_MASK } from "../../memory/layout.ts";
import { RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { setValueWord, valueWord } from "../values/large-value.ts";
import { shouldSpill } from "./kept-limit.ts";
import { NOT_SPILLED, type SpillFile } from "./spill-file.ts";

const NEXT = 0;
const LENGTH = 1;
const POSITION = 2;
const HEADER_BYTES = 8;
const BYTES_MAX: number = SPAN_BYTES - HEADER_BYTES;
/** Shorter pieces are not worth a system call, so they spill only if the heap refuses them. */
const SPILLED_BYTES_MIN = 256;

/** The words in which another block holds a list that can be appended to. */
export const LIST_FIRST = 0;
export const LIST_LAST = 1;

let readBuffer: Uint8Array | null = null;

function startOf(block: number): number {
  return ((block & UNIT_MASK) << 3) + HEADER_BYTES;
}

/** Builds lists, one at a time, under the lock of their shard. */
export class KeptBlocks {
  private first = 0;
  private last = 0;
  private bytes = 0;
  /** Memory ran out, so the list is incomplete. */
  private isFull = false;
  private shard = 0;
  private spillFile: SpillFile | null = null;
  private writer: RdbWriter | null = null;
  private readonly heap: Heap;
  private readonly budget: MemoryBudget;

  constructor(heap: Heap, budget: MemoryBudget) {
    this.budget = budget;
    this.heap = heap;
  }

  /** Returns the writer of the next list. Without a `spillFile`, all bytes stay in the heap. */
  begin(shard: number, spillFile: SpillFile | null): RdbWriter {
    this.shard = shard;
    this.spillFile = spillFile;
    this.bytes = 0;
    this.isFull = false;
    this.heap.pool.mayOverdraw = true;
    this.writer ??= Object.assign(new RdbWriter(), {
      isCompressing: false,
      budget: this.budget,
      borrower: (source: Uint8Array, start: number, end: number): void => {
        this.flush();
        this.append(source, start, end);
      },
    });
    return this.writer;
  }

  /** Makes the next list continue one that begins with `first`, which may be 0. */
  extend(first: number): void {
    this.first = first;
    eachKeptBlock(this.heap, first, (block) => {
      this.last = block;
    });
  }

  /** Moves the writer's bytes into blocks. */
  flush(): void {
    const writer = this.writer!;
    this.append(writer.bytes, 0, writer.length);
    writer.skip();
  }

  /** Returns the first block of what was written so far, or 0. The caller owns that list. */
  take(): number {
    this.flush();
    const { first } = this;
    this.first = 0;
    this.last = 0;
    return first;
  }

  /** Appends what was written so far to the list in `holder`. */
  moveTo(holder: number): void {
    this.flush();
    const { last } = this;
    appendKeptBlocks(this.heap, holder, this.take(), last);
  }

  /** Call after the last `take` or `moveTo`. False if bytes are missing, since memory ran out. */
  end(): boolean {
    const writer = this.writer!;
    this.heap.pool.mayOverdraw = false;
    if (writer.isFull || writer.bytes.length > 4 * STEP_BYTES) this.writer = null;
    return !writer.isFull && !this.isFull;
  }

  private append(source: Uint8Array, start: number, end: number): void {
    for (let at = start; at < end && !this.isFull; at += BYTES_MAX) {
      const length = Math.min(end - at, BYTES_MAX);
      const prefersFile = length >= SPILLED_BYTES_MIN && shouldSpill(this.heap.control);
      if (prefersFile && this.appendToFile(source, at, length)) continue;
      this.isFull =
        !this.appendToHeap(source, at, length) && !this.appendToFile(source, at, length);
    }
  }

  private appendToHeap(source: Uint8Array, at: number, length: number): boolean {
    if (!this.budget.mayFill(this.bytes, Number.POSITIVE_INFINITY, length)) return false;
    const block = this.addBlock(length, length);
    if (block === 0) return false;
    copyLong(this.heap.u8[block >>> CHUNK_SHIFT]!, startOf(block), source, at, length);
    this.bytes += length;
    return true;
  }

  private appendToFile(source: Uint8Array, at: number, length: number): boolean {
    if (this.spillFile === null) return false;
    const position = this.spillFile.append(source.subarray(at, at + length));
    const block = position === NOT_SPILLED ? 0 : this.addBlock(4, -length);
    if (block === 0) this.spillFile = null;
    else setValueWord(this.heap, block, POSITION, position);
    return block !== 0;
  }

  private addBlock(bytes: number, length: number): number {
    const { heap } = this;
    const before = heap.balance;
    const block = heap.alloc(this.shard, (HEADER_BYTES + bytes + 7) >>> 3);
    if (block === 0) return 0;
    countAsKept(heap, before);
    setValueWord(heap, block, NEXT, 0);
    setValueWord(heap, block, LENGTH, length);
    if (this.last === 0) this.first = block;
    else setValueWord(heap, this.last, NEXT, block);
    this.last = block;
    return block;
  }
}

/** Moves the change of `heap.balance` since it was `before` to H_KEPT_UNITS. */
export function countAsKept(heap: Heap, before: number): void {
  Atomics.add(heap.control, H_KEPT_UNITS, heap.balance - before);
  heap.balance = before;
}

/** Appends a list, which may be empty, to the one in `holder`. */
export function appendKeptBlocks(heap: Heap, holder: number, first: number, last: number): void {
  if (first === 0) return;
  if (valueWord(heap, holder, LIST_FIRST) === 0) setValueWord(heap, holder, LIST_FIRST, first);
  else setValueWord(heap, valueWord(heap, holder, LIST_LAST), NEXT, first);
  setValueWord(heap, holder, LIST_LAST, last);
}

/** For checks. */
export function eachKeptBlock(heap: Heap, first: number, visit: (block: number) => void): void {
  for (let block = first; block !== 0; block = valueWord(heap, block, NEXT)) visit(block);
}

export function writeKeptBlock(
  heap: Heap,
  block: number,
  spillFile: SpillFile | null,
  to: RdbWriter,
): void {
  const length = valueWord(heap, block, LENGTH);
  if (length > 0) {
    to.raw(heap.u8[block >>> CHUNK_SHIFT]!, startOf(block), startOf(block) + length);
    return;
  }
  readBuffer ??= new Uint8Array(BYTES_MAX);
  const bytes = readBuffer.subarray(0, -length);
  // If the read fails, mark the writer as full, which fails the snapshot.
  to.isFull ||= !spillFile!.read(valueWord(heap, block, POSITION), bytes);
  to.raw(bytes, 0, bytes.length);
}

/** Frees the first block of a list, and returns the next. */
export function freeKeptBlock(heap: Heap, shard: number, block: number): number {
  const next = valueWord(heap, block, NEXT);
  const before = heap.balance;
  heap.free(shard, block);
  countAsKept(heap, before);
  return next;
}
