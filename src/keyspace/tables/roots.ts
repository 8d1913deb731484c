/**
 * The roots of one database: a block of the heap that is created with its first key, and released
 * as a whole by a flush.
 *
 *   u32 root[16384]      the root of each slot's table
 *   u32 units[16384]     the size of each slot's records, including the blocks they point to
 *   bit mark[16384]      set when a slot gets a key; cleared only when its whole shard is empty
 *   bit expiring[16384]  set when a key of the slot gets an expiry; cleared by eviction, which
 *                        would otherwise read the table of every slot to find such keys
 *   then, for each shard:
 *     u32 number of keys
 *     u32 number of keys with an expiry
 *     u64 average TTL in ms (low word first), measured by the expiry walk
 *     u32 whether any value has expiring elements: NONE_EXPIRE, NONE_MET or SOME_EXPIRE
 *     u32 size of the shard's records, in units
 *
 * A flushed block stays in the garbage list until its tables are freed, slot by slot. The list
 * reuses the two words of shard 0's average TTL. The low word points to the next block. The high
 * word holds the first slot that may still have keys. A thread that works on the block also marks
 * its claim in the high word (see flush.ts).
 */
import { SLOTS, SPAN_BYTES, UNIT_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import {
  CHUNK_SHIFT,
  H_EVENT_UNITS,
  H_KEPT_UNITS,
  H_RETAINED_UNITS,
  H_ROOT_UNITS,
  UNIT_MASK,
} from "../../memory/layout.ts";

export const ROOT_UNITS_AT: number = SLOTS;
export const ROOT_MARKS_AT: number = 2 * SLOTS;
export const ROOT_EXPIRING_AT: number = ROOT_MARKS_AT + SLOTS / 32;
export const ROOT_COUNTERS_AT: number = ROOT_EXPIRING_AT + SLOTS / 32;
export const COUNTER_WORDS = 6;
export const C_KEYS = 0;
export const C_EXPIRES = 1;
export const C_TTL_LOW = 2;
export const C_TTL_HIGH = 3;
export const C_ELEMENTS = 4;
export const C_UNITS = 5;
/**
 * States of C_ELEMENTS. NONE_EXPIRE: no element has an expiry. SOME_EXPIRE: some elements may have
 * one. NONE_MET: the expiry walk has found none so far in its current round.
 */
export const NONE_EXPIRE = 0;
export const NONE_MET = 1;
export const SOME_EXPIRE = 2;
export const C_NEXT_GARBAGE = 2;
export const C_GARBAGE_SLOT = 3;

/**
 * The first marked slot from `first` to `last`, or `last + 1` if there is none. The roots begin at
 * `base`.
 */
export function nextMarked(cells: Int32Array, base: number, first: number, last: number): number {
  return nextBit(cells, base + ROOT_MARKS_AT, first, last);
}

/** Like `nextMarked`, for the bits that begin at the word `marks`. */
export function nextBit(cells: Int32Array, marks: number, first: number, last: number): number {
  let mask = -1 << (first & 31);
  for (let word = first >> 5; word <= last >> 5; word++, mask = -1) {
    const bits = cells[marks + word]! & mask;
    if (bits !== 0) return Math.min((word << 5) + 31 - Math.clz32(bits & -bits), last + 1);
  }
  return last + 1;
}

/** A block of empty roots, 0 when memory is out. */
export function makeRoots(heap: Heap, shards: number): number {
  const words = ROOT_COUNTERS_AT + shards * COUNTER_WORDS;
  // Round up to whole spans. Otherwise the block would be allocated in a group (large-blocks.ts),
  // and the rest of the group would stay empty, since most servers use one database.
  const block = heap.allocLarge((Math.ceil((words * 4) / SPAN_BYTES) * SPAN_BYTES) / UNIT_BYTES);
  if (block === 0) return 0;
  Atomics.add(heap.control, H_ROOT_UNITS, heap.blockUnits(block));
  const at = (block & UNIT_MASK) << 1;
  heap.i32[block >>> CHUNK_SHIFT]!.fill(0, at, at + words);
  return block;
}

/**
 * The bytes that `maxmemory` bounds: all blocks of the heap, except the databases' roots, values
 * kept for a snapshot, and events on their way to another thread.
 */
export function usedBytes(heap: Heap): number {
  const { control } = heap;
  const roots = Atomics.load(control, H_ROOT_UNITS) >>> 0;
  const kept =
    (Atomics.load(control, H_KEPT_UNITS) + Atomics.load(control, H_RETAINED_UNITS)) >>> 0;
  return Math.max(0, heap.usedUnits() - roots - kept - control[H_EVENT_UNITS]!) * UNIT_BYTES;
}

export function freeRoots(heap: Heap, block: number): void {
  Atomics.sub(heap.control, H_ROOT_UNITS, heap.blockUnits(block));
  heap.freeLarge(block);
}
