/**
 * The RDB bytes of an old value, as a list of blocks of at most a span. Such blocks fit into a
 * fragmented heap, and can be copied and freed in steps. A block is one of:
 *
 *   i32 next block | i32 length | bytes
 *   i32 next block | i32 negated length | i32 position of the bytes in the spill file
 */

import { copyLong } from "../../base/bytes.ts";
import type { MemoryBudget } from "../../base/memory-budget.ts";
import { SPAN_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, H_KEPT_UNITS, UNIT_MASK } from "../../memory/layout.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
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

let readBuffer: Uint8Array | null = null;

function startOf(block: number): number {
  return ((block & UNIT_MASK) << 3) + HEADER_BYTES;
}

/** Builds one list, under the lock of its shard. */
export class KeptBlocks {
  first = 0;
  /** Memory ran out, so the list is incomplete. */
  isFull = false;
  private last = 0;
  private bytes = 0;
  private readonly heap: Heap;
  private readonly shard: number;
  private readonly budget: MemoryBudget;
  private spillFile: SpillFile | null;

  /** Without a `spillFile`, all bytes stay in the heap. */
  constructor(heap: Heap, budget: MemoryBudget, shard: number, spillFile: SpillFile | null) {
    this.budget = budget;
    this.heap = heap;
    this.shard = shard;
    this.spillFile = spillFile;
  }

  append(source: Uint8Array, start: number, end: number): void {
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
    const block = heap.alloc(this.shard, (HEADER_BYTES + bytes + 7) >>> 3);
    if (block === 0) return 0;
    Atomics.add(heap.control, H_KEPT_UNITS, heap.blockUnits(block));
    setValueWord(heap, block, NEXT, 0);
    setValueWord(heap, block, LENGTH, length);
    if (this.last === 0) this.first = block;
    else setValueWord(heap, this.last, NEXT, block);
    this.last = block;
    return block;
  }
}

export function nextKeptBlock(heap: Heap, block: number): number {
  return valueWord(heap, block, NEXT);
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
  const next = nextKeptBlock(heap, block);
  const units = heap.blockUnits(block);
  heap.free(shard, block);
  Atomics.sub(heap.control, H_KEPT_UNITS, units);
  return next;
}
