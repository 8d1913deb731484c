/**
 * The blocks of big strings. The first word counts pins: replies and journal entries that are still
 * being written after the lock was released. Removing the block from its record marks the block as
 * an orphan, and the thread that then finds no pins frees the block.
 */
import { SPAN_BYTES, UNIT_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { BIG_HEADER_BYTES } from "../../structures/record.ts";

/**
 * The index of a block's second word. While the block is *loose* (in no record), this word names
 * the owning thread; otherwise it is 0. Used by the heap check, and to free a dead thread's blocks.
 */
export const BIG_BLOCK_LOOSE = 1;
/**
 * Marks a block without a record. It fills the upper half of the BIG_BLOCK_LOOSE word, and the
 * thread fills the lower half. No pointer or count has this value.
 */
const LOOSE = 0x4c5b0000;

/** The smallest block: just over one span, since a smaller allocation would need a shard's lock. */
const UNITS_MIN = SPAN_BYTES / UNIT_BYTES + 1;

export const BIG_BLOCK_ORPHAN: number = 1 << 30;
export const BIG_BLOCK_PINS: number = BIG_BLOCK_ORPHAN - 1;

/**
 * Allocates a block for a string, without pins or a record; 0 when memory runs out. Needs no lock.
 */
export function makeBigBlock(heap: Heap, bytes: number, owner: number = heap.thread): number {
  // Divide instead of shifting, so that a length beyond 2^32 does not wrap and get accepted.
  const units = Math.ceil((bytes + BIG_HEADER_BYTES) / UNIT_BYTES);
  return heap.allocLarge(Math.max(units, UNITS_MIN), looseBy(owner));
}

function looseBy(thread: number): number {
  return LOOSE | (thread & 0xffff);
}

/** True if a large block's first words mark it as a string without a record. */
export function isLoose(m: Int32Array, at: number): boolean {
  return m[at] === 0 && (m[at + BIG_BLOCK_LOOSE]! & 0xffff0000) === LOOSE;
}

/** Frees the loose blocks of a thread that has ended. Returns how many. */
export function freeLooseOf(heap: Heap, thread: number): number {
  const loose: number[] = [];
  heap.pool.frozen(() => {
    heap.large.each((block) => {
      const m = heap.i32[block >>> CHUNK_SHIFT]!;
      const at = (block & UNIT_MASK) << 1;
      if (m[at] === 0 && m[at + BIG_BLOCK_LOOSE] === looseBy(thread)) loose.push(block);
    });
  });
  for (const block of loose) heap.freeLarge(block);
  return loose.length;
}

/** Bytes that a block can hold. */
export function bigCapacity(heap: Heap, block: number): number {
  return heap.blockUnits(block) * 8 - BIG_HEADER_BYTES;
}

export function bigStart(block: number): number {
  return ((block & UNIT_MASK) << 3) + BIG_HEADER_BYTES;
}

/**
 * Keeps the block alive and unchanged until `unpin`. Its record's shard is locked. Where threads
 * can be terminated, the pin is also recorded in `heap.pinned`, if there is room.
 */
export function pin(heap: Heap, block: number): void {
  const { pinned } = heap;
  if (pinned !== null) {
    const at = pinned.indexOf(0);
    if (at >= 0) pinned[at] = block;
  }
  Atomics.add(heap.i32[block >>> CHUNK_SHIFT]!, (block & UNIT_MASK) << 1, 1);
}

export function isPinned(heap: Heap, block: number): boolean {
  const m = heap.i32[block >>> CHUNK_SHIFT]!;
  return (Atomics.load(m, (block & UNIT_MASK) << 1) & BIG_BLOCK_PINS) !== 0;
}

/** True if no record owns the block any more. The block stays alive for as long as it is pinned. */
export function isOrphan(heap: Heap, block: number): boolean {
  const m = heap.i32[block >>> CHUNK_SHIFT]!;
  return (Atomics.load(m, (block & UNIT_MASK) << 1) & BIG_BLOCK_ORPHAN) !== 0;
}

/** Frees the block of a removed record or entry. A pinned one stays until its last unpin. */
export function releaseBig(heap: Heap, block: number): void {
  const m = heap.i32[block >>> CHUNK_SHIFT]!;
  const before = Atomics.or(m, (block & UNIT_MASK) << 1, BIG_BLOCK_ORPHAN);
  if ((before & BIG_BLOCK_PINS) === 0) heap.freeLarge(block);
}

/** Undoes one `pin` of this thread; needs no lock. */
export function unpin(heap: Heap, block: number): void {
  const { pinned } = heap;
  unpinNoted(heap, block, pinned, pinned === null ? -1 : pinned.indexOf(block));
}

/** Undoes the recorded pins of a thread that has ended. */
export function unpinAllOf(heap: Heap, pinned: Int32Array): void {
  heap.pool.sync();
  for (let note = 0; note < pinned.length; note++) {
    const block = Atomics.load(pinned, note);
    if (block !== 0) unpinNoted(heap, block, pinned, note);
  }
}

/**
 * Undoes a pin, and clears its entry `note` in `pinned`. V8 can terminate a thread at any loop or
 * function entry, including the functions of Atomics. So after the subtraction, only plain stores
 * are used to clear the entry and to mark an orphan as loose.
 */
function unpinNoted(heap: Heap, block: number, pinned: Int32Array | null, note: number): void {
  const m = heap.i32[block >>> CHUNK_SHIFT]!;
  const at = (block & UNIT_MASK) << 1;
  const loose = looseBy(heap.thread);
  const before = Atomics.sub(m, at, 1);
  if (pinned !== null && note >= 0) pinned[note] = 0;
  if (before !== (BIG_BLOCK_ORPHAN | 1)) return;
  m[at + BIG_BLOCK_LOOSE] = loose;
  m[at] = 0;
  heap.freeLarge(block);
}
