/**
 * The pages that slabs are made of. A shard keeps its spans in lists by their longest run of free
 * pages, and its slabs in lists by class; both change only under that shard's lock.
 */
import { assert } from "../base/assert.ts";
import {
  CHUNK_SHIFT,
  KIND_FREE,
  KIND_SLAB_BODY,
  P_KIND,
  P_NEXT,
  P_PREVIOUS,
  P_SPAN_MASK,
  P_SPAN_OWNER,
  PAGE_UNIT_SHIFT,
  PAGES_PER_SPAN,
  pageRow,
  S_SPAN_LISTS,
  S_SPANS,
  shardRow,
} from "./layout.ts";
import type { ChunkPool } from "./pool.ts";
import { SLAB_PAGES, WIDE_SLAB_PAGES } from "./size-classes.ts";

export const PAGE_CHUNK_SHIFT: number = CHUNK_SHIFT - PAGE_UNIT_SHIFT;
const ALL_PAGES = 0xff;

/** Longest run of set bits in a byte. */
const LONGEST_RUN = new Uint8Array(256);
for (let mask = 0; mask < 256; mask++) {
  let run = 0;
  for (let bit = 0; bit < 8; bit++) {
    run = mask & (1 << bit) ? run + 1 : 0;
    if (run > LONGEST_RUN[mask]!) LONGEST_RUN[mask] = run;
  }
}

/**
 * The number of pages in a slab. A slab is wide if it starts at a span boundary and also owns the
 * page just past a normal slab's end.
 */
export function pagesOfSlab(m: Int32Array, slab: number, cls: number): number {
  const pages = SLAB_PAGES[cls]!;
  if (WIDE_SLAB_PAGES[cls] === 0 || slab % PAGES_PER_SPAN !== 0) return pages;
  const isWide = (m[pageRow(slab + pages) + P_KIND]! & 0xffff) === (KIND_SLAB_BODY | (pages << 8));
  return isWide ? WIDE_SLAB_PAGES[cls]! : pages;
}

export class Pages {
  private readonly control: Int32Array;
  private readonly pool: ChunkPool;
  private readonly i32: Int32Array[];

  constructor(control: Int32Array, pool: ChunkPool) {
    this.control = control;
    this.pool = pool;
    this.i32 = pool.i32;
  }

  /** Takes `pages` adjacent pages from the span at page `first`, and returns the first of them. */
  takeFromSpan(row: number, first: number, pages: number): number {
    const m = this.i32[first >>> PAGE_CHUNK_SHIFT]!;
    const mask = m[pageRow(first) + P_SPAN_MASK]!;
    const wanted = (1 << pages) - 1;
    let offset = 0;
    while ((mask & (wanted << offset)) !== wanted << offset) {
      assert(++offset < PAGES_PER_SPAN, "takePages: a span on the wrong list");
    }
    this.setSpanMask(row, first, mask & ~(wanted << offset));
    return first + offset;
  }

  hasRun(first: number, pages: number): boolean {
    return (
      LONGEST_RUN[this.i32[first >>> PAGE_CHUNK_SHIFT]![pageRow(first) + P_SPAN_MASK]!]! >= pages
    );
  }

  /** The shard's span with the shortest free run of at least `pages`; 0 if there is none. */
  spanWith(row: number, pages: number): number {
    let first = 0;
    for (let run = pages; run <= PAGES_PER_SPAN && first === 0; run++) {
      first = this.control[row + S_SPAN_LISTS + run - 1]!;
    }
    return first;
  }

  /**
   * True if the shard's spans waste at least half a wide slab in leftover pages, which this class's
   * normal slabs cannot use.
   */
  needsWideSlab(shard: number, cls: number): boolean {
    if (WIDE_SLAB_PAGES[cls] === 0) return false;
    const remainder = PAGES_PER_SPAN % SLAB_PAGES[cls]!;
    let first = this.control[shardRow(shard) + S_SPAN_LISTS + remainder - 1]!;
    for (let unused = remainder; first !== 0; unused += remainder) {
      if (2 * unused >= WIDE_SLAB_PAGES[cls]!) return true;
      first = this.i32[first >>> PAGE_CHUNK_SHIFT]![pageRow(first + 1) + P_SPAN_MASK]!;
    }
    return false;
  }

  /** Takes the adjacent spans of a wide slab. Returns the first page, or 0. */
  takeWide(shard: number, pages: number): number {
    const first = this.pool.take(pages / PAGES_PER_SPAN) >>> PAGE_UNIT_SHIFT;
    for (let n = 0; first !== 0 && n < pages; n += PAGES_PER_SPAN)
      this.addSpan(shard, first + n, 0);
    return first;
  }

  takeSpan(shard: number): number {
    const first = this.pool.take(1) >>> PAGE_UNIT_SHIFT;
    if (first !== 0) this.addSpan(shard, first, ALL_PAGES);
    return first;
  }

  private addSpan(shard: number, first: number, freeMask: number): void {
    const row = shardRow(shard);
    const m = this.i32[first >>> PAGE_CHUNK_SHIFT]!;
    for (let i = 0; i < PAGES_PER_SPAN; i++) m[pageRow(first + i) + P_KIND] = KIND_FREE;
    m[pageRow(first) + P_SPAN_OWNER] = shard;
    m[pageRow(first) + P_SPAN_MASK] = 0;
    this.control[row + S_SPANS] = this.control[row + S_SPANS]! + 1;
    this.setSpanMask(row, first, freeMask);
  }

  givePages(shard: number, page: number, pages: number): void {
    for (let n = 0; n < pages; n += PAGES_PER_SPAN)
      this.giveInSpan(shard, page + n, Math.min(pages, PAGES_PER_SPAN));
  }

  private giveInSpan(shard: number, page: number, pages: number): void {
    const first = page & ~(PAGES_PER_SPAN - 1);
    const m = this.i32[first >>> PAGE_CHUNK_SHIFT]!;
    for (let i = 0; i < pages; i++) m[pageRow(page + i) + P_KIND] = KIND_FREE;
    const mask = m[pageRow(first) + P_SPAN_MASK]!;
    const given = ((1 << pages) - 1) << (page - first);
    const row = shardRow(shard);
    this.setSpanMask(row, first, mask | given);
    if ((mask | given) !== ALL_PAGES) return;
    this.setSpanMask(row, first, 0);
    this.control[row + S_SPANS] = this.control[row + S_SPANS]! - 1;
    this.pool.give(first << PAGE_UNIT_SHIFT, 1);
  }

  /** Sets a span's mask of free pages and moves it to the list of its longest run. */
  private setSpanMask(row: number, first: number, mask: number): void {
    const m = this.i32[first >>> PAGE_CHUNK_SHIFT]!;
    const at = pageRow(first);
    const links = pageRow(first + 1);
    const control = this.control;
    const before = LONGEST_RUN[m[at + P_SPAN_MASK]!]!;
    const after = LONGEST_RUN[mask]!;
    m[at + P_SPAN_MASK] = mask;
    if (before === after) return;
    if (before !== 0) {
      const next = m[links + P_SPAN_MASK]!;
      const previous = m[links + P_SPAN_OWNER]!;
      if (previous === 0) control[row + S_SPAN_LISTS + before - 1] = next;
      else this.setSpanLink(previous, P_SPAN_MASK, next);
      if (next !== 0) this.setSpanLink(next, P_SPAN_OWNER, previous);
    }
    if (after !== 0) {
      const head = control[row + S_SPAN_LISTS + after - 1]!;
      m[links + P_SPAN_MASK] = head;
      m[links + P_SPAN_OWNER] = 0;
      if (head !== 0) this.setSpanLink(head, P_SPAN_OWNER, first);
      control[row + S_SPAN_LISTS + after - 1] = first;
    }
  }

  private setSpanLink(first: number, word: number, value: number): void {
    const m = this.i32[first >>> PAGE_CHUNK_SHIFT]!;
    m[pageRow(first + 1) + word] = value;
  }

  /** Puts a slab at the front of the list whose head is the control word `list`. */
  linkSlab(list: number, slab: number): void {
    const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
    const at = pageRow(slab);
    const head = this.control[list]!;
    m[at + P_NEXT] = head;
    m[at + P_PREVIOUS] = 0;
    if (head !== 0) {
      this.i32[head >>> PAGE_CHUNK_SHIFT]![pageRow(head) + P_PREVIOUS] = slab;
    }
    this.control[list] = slab;
  }

  unlinkSlab(list: number, slab: number): void {
    const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
    const at = pageRow(slab);
    const next = m[at + P_NEXT]!;
    const previous = m[at + P_PREVIOUS]!;
    if (previous === 0) this.control[list] = next;
    else this.i32[previous >>> PAGE_CHUNK_SHIFT]![pageRow(previous) + P_NEXT] = next;
    if (next !== 0) {
      this.i32[next >>> PAGE_CHUNK_SHIFT]![pageRow(next) + P_PREVIOUS] = previous;
    }
    m[at + P_NEXT] = 0;
    m[at + P_PREVIOUS] = 0;
  }
}
