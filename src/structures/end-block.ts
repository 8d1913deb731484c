/**
 * Blocks of lists: entries (see entry.ts) in a row with room at both ends, so that a list grows and
 * shrinks at either end without moving what it has. Four words, then bytes:
 *
 *   u32 start       first byte of the entries, counted from that of the block
 *   u32 end         after the last one
 *   u32 count       of the entries
 *   u32 capacity    bytes of the block; 0 if it is closed
 *   room, entries, room
 *
 * A block starts at 512 bytes and is reallocated when full, up to 2 KiB. It doubles if it grows at
 * an end. A longer entry gets a block sized to fit. A block shrinks only when less than a quarter
 * is used.
 *
 * A reference to an out-of-line string is alone in a closed block, which accepts no other entry.
 * So is a text that must not be saved in a listpack: see `rdb/back-lengths.ts`.
 *
 * Positions of entries are indices into the chunk's bytes, as in entry.ts.
 */
import { assert } from "../base/assert.ts";
import { copyBytes, moveBytes } from "../base/bytes.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import { blockSize } from "../memory/size-classes.ts";

/**
 * Returned by `splice` for a full block. Never a valid block: it points into a chunk's page table.
 */
export const FULL = 1;

const START = 0;
const END = 1;
const COUNT = 2;
const CAPACITY = 3;
const HEADER_BYTES = 16;

const SMALLEST_BYTES = 512;
const LARGEST_BYTES = 2048;
/** A longer entry gets its own block instead of enlarging an existing one. */
const SHARED_ENTRY_MAX = 512;

export class EndBlocks {
  /** Offset of the gap that `splice` opened. */
  gap = 0;
  private readonly heap: Heap;
  private readonly i32: Int32Array[];
  private readonly u8: Uint8Array[];
  private readonly view: DataView[];

  constructor(heap: Heap) {
    this.heap = heap;
    this.i32 = heap.i32;
    this.u8 = heap.u8;
    this.view = heap.view;
  }

  private word(block: number, word: number): number {
    return this.i32[block >>> CHUNK_SHIFT]![((block & UNIT_MASK) << 1) + word]!;
  }

  count(block: number): number {
    return this.word(block, COUNT);
  }

  /** Position of the first entry. */
  start(block: number): number {
    return ((block & UNIT_MASK) << 3) + this.word(block, START);
  }

  /** Position after the last entry. */
  end(block: number): number {
    return ((block & UNIT_MASK) << 3) + this.word(block, END);
  }

  /** Closes a block to further entries. It must have one entry, with no room before it. */
  close(block: number): void {
    assert(this.word(block, START) === HEADER_BYTES, "close: there is room in front");
    this.i32[block >>> CHUNK_SHIFT]![((block & UNIT_MASK) << 1) + CAPACITY] = 0;
  }

  /**
   * An empty block with room for at least `bytes`, all of it in front if `growsLeft`; 0 if out of
   * memory.
   */
  make(shard: number, bytes: number, growsLeft: boolean): number {
    const units = (Math.max(HEADER_BYTES + bytes, SMALLEST_BYTES) + 7) >>> 3;
    const block = this.heap.alloc(shard, units);
    if (block === 0) return 0;
    const capacity = blockSize(units) << 3;
    const start = growsLeft ? capacity : HEADER_BYTES;
    this.write(block, start, start, 0, capacity);
    return block;
  }

  private write(block: number, start: number, end: number, count: number, capacity: number): void {
    const m = this.i32[block >>> CHUNK_SHIFT]!;
    const w = (block & UNIT_MASK) << 1;
    m[w + START] = start;
    m[w + END] = end;
    m[w + COUNT] = count;
    m[w + CAPACITY] = capacity;
  }

  /** Makes room for one more entry at an end, and sets `gap`. False if there is none. */
  extend(block: number, bytes: number, growsLeft: boolean): boolean {
    const m = this.i32[block >>> CHUNK_SHIFT]!;
    const w = (block & UNIT_MASK) << 1;
    if (growsLeft) {
      const start = m[w + START]! - bytes;
      if (start < HEADER_BYTES) return false;
      m[w + START] = start;
      this.gap = (w << 2) + start;
    } else {
      const end = m[w + END]!;
      if (end + bytes > m[w + CAPACITY]!) return false;
      m[w + END] = end + bytes;
      this.gap = (w << 2) + end;
    }
    m[w + COUNT]!++;
    return true;
  }

  /**
   * Replaces `removed` bytes at `at` with a gap of `inserted` bytes, sets `gap`, and adds `change`
   * to the count. Returns the block, which may have moved. Returns FULL if it cannot grow, or 0 if
   * out of memory, with nothing changed. An edit that does not grow always succeeds in place.
   */
  splice(
    shard: number,
    block: number,
    at: number,
    removed: number,
    inserted: number,
    change: number,
  ): number {
    const chunk = block >>> CHUNK_SHIFT;
    const m = this.i32[chunk]!;
    const w = (block & UNIT_MASK) << 1;
    const start = m[w + START]!;
    const end = m[w + END]!;
    const front = at - (w << 2) - start;
    const tail = end - start - front - removed;
    const growth = inserted - removed;
    const fitsAfter = end + growth <= m[w + CAPACITY]!;
    // Move the shorter side, so that an edit at either end moves nothing.
    const movesFront = front < tail || (front === tail && !fitsAfter);
    if (movesFront ? start - growth < HEADER_BYTES : !fitsAfter) {
      return this.enlarge(shard, block, front, removed, inserted, change, movesFront);
    }
    if (movesFront) {
      if (front > 0)
        moveBytes(this.u8[chunk]!, this.view[chunk]!, at - front - growth, at - front, front);
      m[w + START] = start - growth;
      this.gap = at - growth;
    } else {
      if (tail > 0)
        moveBytes(this.u8[chunk]!, this.view[chunk]!, at + inserted, at + removed, tail);
      m[w + END] = end + growth;
      this.gap = at;
    }
    m[w + COUNT] = m[w + COUNT]! + change;
    return block;
  }

  private enlarge(
    shard: number,
    block: number,
    front: number,
    removed: number,
    inserted: number,
    change: number,
    growsLeft: boolean,
  ): number {
    const rest = this.word(block, END) - this.word(block, START) - removed;
    const bytes = HEADER_BYTES + rest + inserted;
    if (rest === 0) return this.layOut(shard, block, bytes, 0, removed, inserted, change, false);
    // Growth at an end usually continues; growth in the middle does not.
    const isEnd = front === 0 || front === rest;
    const size = isEnd
      ? roomySize(bytes)
      : Math.max(bytes, Math.min(looseSize(bytes), LARGEST_BYTES));
    const isClosed = this.word(block, CAPACITY) === 0;
    if (isClosed || size > LARGEST_BYTES || inserted > SHARED_ENTRY_MAX) return FULL;
    return this.layOut(shard, block, size, front, removed, inserted, change, growsLeft);
  }

  /** Shrinks a mostly empty block. Returns the block, which may have moved. */
  shrink(shard: number, block: number): number {
    const capacity = this.word(block, CAPACITY);
    const bytes = HEADER_BYTES + this.word(block, END) - this.word(block, START);
    if (capacity <= SMALLEST_BYTES || bytes > capacity >>> 2) return block;
    const smaller = this.layOut(shard, block, roomySize(bytes), 0, 0, 0, 0, false);
    return smaller === 0 ? block : smaller;
  }

  /** Releases nearly all spare room after a split. Returns the block, which may have moved. */
  fit(shard: number, block: number): number {
    const bytes = HEADER_BYTES + this.word(block, END) - this.word(block, START);
    const size = looseSize(bytes);
    if (Math.max(size, SMALLEST_BYTES) >= this.word(block, CAPACITY)) return block;
    const smaller = this.layOut(shard, block, size, 0, 0, 0, 0, false);
    return smaller === 0 ? block : smaller;
  }

  /**
   * Copies the entries to a new block of at least `size` bytes, with a gap after the first `front`
   * bytes. At least half of the room is on the side that grows.
   */
  private layOut(
    shard: number,
    block: number,
    size: number,
    front: number,
    removed: number,
    inserted: number,
    change: number,
    growsLeft: boolean,
  ): number {
    const units = (Math.max(size, SMALLEST_BYTES) + 7) >>> 3;
    const to = this.heap.alloc(shard, units);
    if (to === 0) return 0;
    const capacity = blockSize(units) << 3;
    const start = this.word(block, START);
    const end = this.word(block, END);
    const tail = end - start - front - removed;
    const bytes = front + inserted + tail;
    const half = (capacity - HEADER_BYTES - bytes) >>> 1;
    const after = this.word(block, CAPACITY) - end;
    const first = growsLeft
      ? capacity - bytes - Math.min(after, half)
      : HEADER_BYTES + Math.min(start - HEADER_BYTES, half);
    this.write(to, first, first + bytes, this.count(block) + change, capacity);
    const from = this.start(block);
    const target = this.start(to);
    this.copy(to, target, block, from, front);
    this.copy(to, target + front + inserted, block, from + front + removed, tail);
    this.gap = target + front;
    this.heap.free(shard, block);
    return to;
  }

  private copy(to: number, at: number, block: number, from: number, length: number): void {
    const a = to >>> CHUNK_SHIFT;
    const b = block >>> CHUNK_SHIFT;
    this.heap.work.copied(length);
    copyBytes(this.u8[a]!, this.view[a]!, at, this.u8[b]!, this.view[b]!, from, length);
  }

  /**
   * Moves the entries from `at` on to a new block, leaving the first `kept`. Returns the new block,
   * or 0 if out of memory, with nothing changed.
   */
  split(shard: number, block: number, at: number, kept: number): number {
    const end = this.end(block);
    const right = this.make(shard, end - at, false);
    if (right === 0) return 0;
    const from = this.start(right);
    this.copy(right, from, block, at, end - at);
    const moved = this.count(block) - kept;
    assert(kept > 0 && moved > 0, "split: nothing on one side");
    const m = this.i32[right >>> CHUNK_SHIFT]!;
    const w = (right & UNIT_MASK) << 1;
    m[w + END] = HEADER_BYTES + end - at;
    m[w + COUNT] = moved;
    this.cut(block, at, kept);
    return right;
  }

  /** Truncates the block at `end`, or undoes a truncation: the bytes stay in place. */
  cut(block: number, end: number, count: number): void {
    const m = this.i32[block >>> CHUNK_SHIFT]!;
    const w = (block & UNIT_MASK) << 1;
    m[w + END] = end - (w << 2);
    m[w + COUNT] = count;
  }

  /** A block for `shard` with the same bytes; 0 if out of memory. */
  duplicate(shard: number, block: number): number {
    const from = this.start(block);
    const length = this.end(block) - from;
    const copy = this.make(shard, length, false);
    if (copy === 0) return 0;
    this.copy(copy, this.start(copy), block, from, length);
    this.cut(copy, this.start(copy) + length, this.count(block));
    if (this.word(block, CAPACITY) === 0) this.close(copy);
    return copy;
  }
}

/** Block size with an eighth to spare. */
function looseSize(bytes: number): number {
  return bytes + (bytes >>> 3);
}

/** Block size that leaves at least a quarter free. */
function roomySize(bytes: number): number {
  let size = SMALLEST_BYTES;
  while (bytes > size - (size >>> 2)) size *= 2;
  return size;
}
