/**
 * Blocks larger than a span. They belong to no shard, and the pool's lock guards them.
 *
 * A block just larger than a span would waste up to half of its spans, so the sizes in
 * `GROUPED_PAGES` are allocated in groups: two or four blocks that fill a few spans together.
 * Groups with a free block are in a list for each size. If the pool has no run for a new group, the
 * block gets spans of its own.
 */
import { assert } from "../base/assert.ts";
import { CHUNKS_MAX } from "../limits.ts";
import {
  BITMAP_WORDS,
  BITMAPS_AT,
  CHUNK_FIRST_SPAN,
  CHUNK_ROW_WORDS,
  CHUNK_ROWS_AT,
  CHUNK_SHIFT,
  CHUNK_SPANS,
  CHUNK_STATE,
  H_GROUP_LISTS,
  H_LARGE_UNITS,
  KIND_FREE,
  KIND_GROUP,
  KIND_LARGE,
  P_GROUP,
  P_HOLDS,
  P_KIND,
  P_USED,
  PAGE_UNIT_SHIFT,
  PAGES_PER_SPAN,
  pageRow,
  UNIT_MASK,
} from "./layout.ts";
import { PAGE_CHUNK_SHIFT, type Pages } from "./pages.ts";
import type { ChunkPool } from "./pool.ts";
import { blockSize, GROUPED_PAGES, groupBlocks, SLAB_BLOCK_MAX } from "./size-classes.ts";

/** A large block begins at an even page. */
export const LARGE_PAGE_STEP = 2;

function spansOf(pages: number): number {
  return Math.ceil(pages / PAGES_PER_SPAN);
}

function pagesOf(units: number): number {
  return blockSize(Math.max(units, SLAB_BLOCK_MAX)) >>> PAGE_UNIT_SHIFT;
}

export class LargeBlocks {
  private readonly control: Int32Array;
  private readonly pool: ChunkPool;
  private readonly pages: Pages;

  constructor(control: Int32Array, pool: ChunkPool, pages: Pages) {
    this.control = control;
    this.pool = pool;
    this.pages = pages;
  }

  private wordsOf(page: number): Int32Array {
    return this.pool.i32[page >>> PAGE_CHUNK_SHIFT]!;
  }

  /**
   * Implements `Heap.allocLarge`. Writes `mark` before it releases the pool's lock, so that the
   * block can be found and freed if this thread is terminated.
   */
  take(units: number, mark: number): number {
    const { control, pool } = this;
    const pages = pagesOf(units);
    const cls = GROUPED_PAGES.indexOf(pages);
    const hasGroup = cls >= 0 && control[H_GROUP_LISTS + cls] !== 0;
    if (!hasGroup && !pool.claims(spansOf(pages))) return 0;
    let p = 0;
    pool.frozen(() => {
      const group = cls < 0 ? 0 : control[H_GROUP_LISTS + cls]! || this.newGroup(cls);
      p = group === 0 ? pool.takeLocked(spansOf(pages)) : this.takeFromGroup(group, cls);
      if (p === 0) return;
      const m = pool.i32[p >>> CHUNK_SHIFT]!;
      const row = pageRow(p >>> PAGE_UNIT_SHIFT);
      m[row + P_KIND] = KIND_LARGE;
      m[row + P_GROUP] = group;
      m[row + P_USED] = pages;
      m[row + P_HOLDS] = 0;
      // Write the words even without a mark, since an earlier block may have left its mark there.
      const at = (p & UNIT_MASK) << 1;
      m[at] = 0;
      m[at + 1] = mark;
      this.count(pages);
    });
    return p;
  }

  /** Allocates a group. Returns its second page, which identifies it, or 0 without memory. */
  private newGroup(cls: number): number {
    const pages = GROUPED_PAGES[cls]!;
    const spans = spansOf(groupBlocks(pages) * pages);
    const p = this.pool.takeLocked(spans);
    if (p === 0) return 0;
    const group = (p >>> PAGE_UNIT_SHIFT) + 1;
    this.wordsOf(group)[pageRow(group) + P_KIND] = KIND_GROUP | (cls << 8);
    this.wordsOf(group)[pageRow(group) + P_USED] = (1 << groupBlocks(pages)) - 1;
    this.pages.linkSlab(H_GROUP_LISTS + cls, group);
    return group;
  }

  private takeFromGroup(group: number, cls: number): number {
    const m = this.wordsOf(group);
    const free = m[pageRow(group) + P_USED]!;
    const first = free & -free;
    m[pageRow(group) + P_USED] = free ^ first;
    if (free === first) this.pages.unlinkSlab(H_GROUP_LISTS + cls, group);
    return (group - 1 + (31 - Math.clz32(first)) * GROUPED_PAGES[cls]!) << PAGE_UNIT_SHIFT;
  }

  give(p: number): void {
    this.pool.frozen(() => {
      const page = p >>> PAGE_UNIT_SHIFT;
      const m = this.wordsOf(page);
      const pages = m[pageRow(page) + P_USED]!;
      const group = m[pageRow(page) + P_GROUP]!;
      m[pageRow(page) + P_KIND] = KIND_FREE;
      this.count(-pages);
      if (group === 0) this.pool.give(p, spansOf(pages));
      else this.giveToGroup(group, page, pages);
    });
  }

  private giveToGroup(group: number, page: number, pages: number): void {
    const m = this.wordsOf(group);
    const row = pageRow(group);
    const list = H_GROUP_LISTS + GROUPED_PAGES.indexOf(pages);
    if (m[row + P_USED] === 0) this.pages.linkSlab(list, group);
    m[row + P_USED]! |= 1 << ((page - (group - 1)) / pages);
    if (m[row + P_USED] !== (1 << groupBlocks(pages)) - 1) return;
    this.pages.unlinkSlab(list, group);
    m[row + P_KIND] = KIND_FREE;
    this.pool.give((group - 1) << PAGE_UNIT_SHIFT, spansOf(groupBlocks(pages) * pages));
  }

  /** Frees the spans that a block does not need for `units`. A block in a group stays unchanged. */
  shrink(p: number, units: number): void {
    this.pool.frozen(() => {
      const m = this.pool.i32[p >>> CHUNK_SHIFT]!;
      const row = pageRow(p >>> PAGE_UNIT_SHIFT);
      const [before, pages] = [m[row + P_USED]!, pagesOf(units)];
      assert(units > SLAB_BLOCK_MAX && pages <= before, "shrink: not a smaller large block");
      if (m[row + P_GROUP] !== 0) return;
      m[row + P_USED] = pages;
      this.count(pages - before);
      const freed = spansOf(before) - spansOf(pages);
      const end = p + ((spansOf(pages) * PAGES_PER_SPAN) << PAGE_UNIT_SHIFT);
      if (freed > 0) this.pool.give(end, freed);
    });
  }

  /** Adds to the count of units in large blocks, which is an int32 that wraps. */
  private count(pages: number): void {
    this.control[H_LARGE_UNITS] = (this.control[H_LARGE_UNITS]! + (pages << PAGE_UNIT_SHIFT)) | 0;
  }

  /** Calls `visit` with every large block. Only for use within `pool.frozen`. */
  each(visit: (p: number) => void): void {
    const { control } = this;
    for (let chunk = 0; chunk < CHUNKS_MAX; chunk++) {
      const row = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS;
      if (control[row + CHUNK_STATE] === 0) continue;
      const m = this.pool.i32[chunk]!;
      const bits = BITMAPS_AT + chunk * BITMAP_WORDS;
      let page = control[row + CHUNK_FIRST_SPAN]! * PAGES_PER_SPAN;
      for (const end = page + control[row + CHUNK_SPANS]! * PAGES_PER_SPAN; page < end;) {
        const span = Math.floor(page / PAGES_PER_SPAN);
        const isFree = (control[bits + (span >>> 5)]! & (1 << (span & 31))) !== 0;
        const isLarge = !isFree && m[pageRow(page) + P_KIND] === KIND_LARGE;
        if (isLarge) visit((chunk << CHUNK_SHIFT) | (page << PAGE_UNIT_SHIFT));
        page += isLarge ? m[pageRow(page) + P_USED]! : isFree ? PAGES_PER_SPAN : LARGE_PAGE_STEP;
      }
    }
  }
}
