/**
 * A snapshot holds a large block while it writes the block's bytes without a lock. Freeing a held
 * block takes effect at its release. The holds are in the page table, so a block needs no header.
 */

import { LARGE_PAGE_STEP } from "./large-blocks.ts";
import {
  CHUNK_SHIFT,
  H_HELD_BLOCKS,
  H_KEPT_UNITS,
  KIND_LARGE,
  P_HOLDS,
  P_KIND,
  P_USED,
  PAGE_BYTES,
  PAGE_UNIT_SHIFT,
  PAGES_PER_SPAN,
  pageRow,
} from "./layout.ts";
import type { ChunkPool } from "./pool.ts";
import { GROUPED_PAGES } from "./size-classes.ts";

/** Flags in the high bits of P_HOLDS. The low bits count the holds. */
const FREED = 1 << 30;
const CHANGED = 1 << 29;
const COUNT = CHANGED - 1;

type HeldHeap = {
  readonly control: Int32Array;
  readonly pool: ChunkPool;
  blockUnits(p: number): number;
  freeLarge(p: number): void;
};

export class HeldBlocks {
  private readonly heap: HeldHeap;

  constructor(heap: HeldHeap) {
    this.heap = heap;
  }

  /** The large block that contains the byte at `at`, or 0. The byte must be in use. */
  blockAt(source: Uint8Array, at: number): number {
    const { i32, u8 } = this.heap.pool;
    const chunk = u8.indexOf(source);
    const last = Math.floor(at / PAGE_BYTES);
    for (let page = last - (last % LARGE_PAGE_STEP); chunk >= 0 && page > 0;) {
      const row = pageRow(page);
      if (i32[chunk]![row + P_KIND] === KIND_LARGE) {
        const contains = page + i32[chunk]![row + P_USED]! > last;
        return contains ? (chunk << CHUNK_SHIFT) | (page << PAGE_UNIT_SHIFT) : 0;
      }
      // Only a block in a group can begin within a span. So once the search has gone back further
      // than the largest such block, it steps by whole spans.
      const isFar = last - page > GROUPED_PAGES.at(-1)! && page % PAGES_PER_SPAN === 0;
      page -= isFar ? PAGES_PER_SPAN : LARGE_PAGE_STEP;
    }
    return 0;
  }

  /** True if the block is held. Accepts a block of any size. */
  has(block: number): boolean {
    const words = this.heap.pool.i32[block >>> CHUNK_SHIFT]!;
    const row = pageRow(block >>> PAGE_UNIT_SHIFT);
    return words[row + P_KIND] === KIND_LARGE && Atomics.load(words, row + P_HOLDS) !== 0;
  }

  /** Adds a hold. The block must be pinned, or its value's shard must be locked. */
  hold(block: number): void {
    Atomics.add(this.heap.control, H_HELD_BLOCKS, 1);
    this.update(block, (holds) => holds + 1);
  }

  /** Undoes one `hold`. False if the block's bytes have changed meanwhile. */
  release(block: number): boolean {
    const { heap } = this;
    const before = this.update(block, (holds) => ((holds & COUNT) === 1 ? 0 : holds - 1));
    Atomics.sub(heap.control, H_HELD_BLOCKS, 1);
    if ((before & ~CHANGED) === (FREED | 1)) {
      const units = heap.blockUnits(block);
      heap.freeLarge(block);
      Atomics.sub(heap.control, H_KEPT_UNITS, units);
    }
    return (before & CHANGED) === 0;
  }

  /**
   * If the block is held, defers freeing it until its release, and returns true. The block then
   * counts as one of the snapshot's old values.
   */
  defersFree(block: number): boolean {
    if (!this.has(block)) return false;
    const { heap } = this;
    const before = this.update(block, (holds) => {
      if (holds !== 0) Atomics.add(heap.control, H_KEPT_UNITS, heap.blockUnits(block));
      return holds && holds | FREED;
    });
    return before !== 0;
  }

  /** Call before a block is changed in place. If the block is held, its snapshot fails. */
  willChange(block: number): void {
    if (this.has(block)) this.update(block, (holds) => holds && holds | CHANGED);
  }

  /** Applies `change` to the block's P_HOLDS under the pool's lock. Returns the old value. */
  private update(block: number, change: (holds: number) => number): number {
    const { pool } = this.heap;
    const at = pageRow(block >>> PAGE_UNIT_SHIFT) + P_HOLDS;
    let before = 0;
    pool.frozen(() => {
      const words = pool.i32[block >>> CHUNK_SHIFT]!;
      before = words[at]!;
      Atomics.store(words, at, change(before));
    });
    return before;
  }
}
