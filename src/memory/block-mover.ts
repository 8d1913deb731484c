/**
 * Moves blocks out of sparse spans, so that the spans can return to the pool. Blocks have no type,
 * so their owners offer them one by one, and update the pointers.
 *
 * A block goes to a gap in a dense span, or to a new span. New spans are limited, because they take
 * memory at once, while a sparse span is freed only after its last block has left. When no new span
 * is allowed, a sparse span is filled instead. The first span of a wide slab stands for all of its
 * spans.
 */
import { SPAN_BYTES, UNIT_BYTES } from "../limits.ts";
import type { Heap } from "./heap.ts";
import {
  CHUNK_SHIFT,
  KIND_SLAB,
  P_KIND,
  P_USED,
  PAGE_UNIT_SHIFT,
  PAGE_UNITS,
  PAGES_PER_SPAN,
  pageRow,
  S_SPANS,
  SPAN_UNIT_SHIFT,
  shardRow,
  UNIT_MASK,
  USED_MASK,
} from "./layout.ts";
import { pagesOfSlab } from "./pages.ts";
import { CLASS_OF_UNITS, CLASS_UNITS, SLAB_BLOCK_MAX, SLAB_UNITS } from "./size-classes.ts";

/** Limits per step: units copied, and blocks visited. */
const STEP_UNITS: number = (64 << 10) / UNIT_BYTES;
const STEP_VISITS = 2048;

/** The cursor at the end of a walk. */
export const ALL_MOVED = -1;

/** Calls `visit` with the P_KIND, used blocks and pages of each slab that starts in a span. */
function eachSlab(
  heap: Heap,
  span: number,
  visit: (kind: number, used: number, pages: number) => void,
): void {
  const words = heap.i32[span >>> (CHUNK_SHIFT - SPAN_UNIT_SHIFT)]!;
  for (let n = 0; n < PAGES_PER_SPAN; n++) {
    const page = span * PAGES_PER_SPAN + n;
    const row = pageRow(page);
    // The read gives undefined if the chunk was dropped, since its view is then empty.
    const kind = words[row + P_KIND] ?? 0;
    if ((kind & 0xff) !== KIND_SLAB) continue;
    visit(kind, words[row + P_USED]! & USED_MASK, pagesOfSlab(words, page, (kind >>> 8) & 0xff));
  }
}

/**
 * The shard that has slabs in a span, or -1. Unless that shard is locked, the result is only a
 * hint.
 */
export function ownerOfSpan(heap: Heap, span: number): number {
  let owner = -1;
  eachSlab(heap, span, (kind) => (owner = kind >>> 16));
  return owner;
}

/** Bytes of the free blocks and pages in a span with slabs. */
export function gapsOfSpan(heap: Heap, span: number): number {
  let units = PAGES_PER_SPAN * PAGE_UNITS;
  eachSlab(heap, span, (kind, used, pages) => {
    const size = CLASS_UNITS[(kind >>> 8) & 0xff]!;
    if (pages > PAGES_PER_SPAN) units = pages * PAGE_UNITS;
    units -= used * size + ((pages * PAGE_UNITS) % size);
  });
  return units * UNIT_BYTES;
}

/**
 * Computes an upper bound on the bytes that compaction could free. Each shard needs a slab for
 * every size in use, so a small heap with many sizes has gaps that no move can close.
 */
export class ClosableGaps {
  /** Used blocks, by the P_KIND of their slabs, which names the shard and the size class. */
  private readonly blocks = new Map<number, number>();
  private spans = 0;

  /** Adds a span to the estimate. The span must have slabs. */
  add(heap: Heap, span: number): void {
    const { blocks } = this;
    this.spans++;
    eachSlab(heap, span, (kind, used, pages) => {
      blocks.set(kind, (blocks.get(kind) ?? 0) + used);
      if (pages > PAGES_PER_SPAN) this.spans += pages / PAGES_PER_SPAN - 1;
    });
  }

  get bytes(): number {
    const unitsByShard: number[] = [];
    for (const [kind, used] of this.blocks) {
      const cls = (kind >>> 8) & 0xff;
      const slabs = Math.ceil(used / Math.floor(SLAB_UNITS[cls]! / CLASS_UNITS[cls]!));
      unitsByShard[kind >>> 16] = (unitsByShard[kind >>> 16] ?? 0) + slabs * SLAB_UNITS[cls]!;
    }
    const spansOf = (units: number): number => Math.ceil((units * UNIT_BYTES) / SPAN_BYTES);
    return unitsByShard.reduce((left, units) => left - spansOf(units), this.spans) * SPAN_BYTES;
  }
}

/** Moves the blocks of one shard, whose lock must be held during each step. */
export class BlockMover {
  readonly heap: Heap;
  readonly shard: number;
  /** The numbers of the spans to vacate. */
  private readonly sparse: Set<number>;
  /** The shard takes no new span once it has this many. */
  private readonly spansMax: number;
  /** The span being filled: the last one taken from the pool, or removed from `sparse`. */
  private target = 0;
  private copiedUnits = 0;
  /** Blocks that the current step has seen, and moved. */
  visits = 0;
  moves = 0;
  private readonly isSparse = (page: number): boolean =>
    this.sparse.has(page >>> (SPAN_UNIT_SHIFT - PAGE_UNIT_SHIFT));

  constructor(heap: Heap, shard: number, sparse: Set<number>, newSpans: number) {
    this.heap = heap;
    this.shard = shard;
    this.sparse = sparse;
    this.spansMax = this.spans + newSpans;
  }

  private get spans(): number {
    return this.heap.control[shardRow(this.shard) + S_SPANS]!;
  }

  beginStep(): void {
    this.copiedUnits = 0;
    this.visits = 0;
    this.moves = 0;
  }

  get hasCopiedEnough(): boolean {
    return this.copiedUnits >= STEP_UNITS;
  }

  get isStepOver(): boolean {
    return this.hasCopiedEnough || this.visits >= STEP_VISITS;
  }

  /** Returns the block's new or unchanged pointer. `relink` runs while both copies exist. */
  move(p: number, relink?: (from: number, to: number) => void): number {
    const { heap } = this;
    this.visits++;
    if (p === 0 || !this.isSparse(heap.firstPage(p))) return p;
    const units = heap.blockUnits(p);
    const q = units > SLAB_BLOCK_MAX ? 0 : this.allocate(units);
    if (q === 0) return p;
    const at = (p & UNIT_MASK) << 1;
    const words = heap.i32[p >>> CHUNK_SHIFT]!.subarray(at, at + 2 * units);
    heap.i32[q >>> CHUNK_SHIFT]!.set(words, (q & UNIT_MASK) << 1);
    this.copiedUnits += units;
    this.moves++;
    relink?.(p, q);
    heap.free(this.shard, p);
    return q;
  }

  /** Like `move`, for the pointer in word `word` of `block`. Stores and returns the result. */
  moveAt(block: number, word: number): number {
    const words = this.heap.i32[block >>> CHUNK_SHIFT]!;
    const at = ((block & UNIT_MASK) << 1) + word;
    words[at] = this.move(words[at]!);
    return words[at];
  }

  private allocate(units: number): number {
    const { heap, shard } = this;
    const cls = CLASS_OF_UNITS[units]!;
    if (!heap.ageSlabs(shard, cls, this.isSparse) && !this.addsSlabToTarget(cls)) {
      const takesSpan = this.spans < this.spansMax && !heap.pages.needsWideSlab(shard, cls);
      const page = takesSpan ? heap.pages.takeSpan(shard) : 0;
      if (page !== 0) {
        this.target = page / PAGES_PER_SPAN;
        heap.addSlabIn(shard, cls, page);
      }
    }
    const q = heap.alloc(shard, units);
    if (q === 0) return 0;
    const span = Math.floor(heap.firstPage(q) / PAGES_PER_SPAN);
    if (this.sparse.delete(span)) {
      this.target = span;
      heap.renewSpan(shard, span * PAGES_PER_SPAN);
    }
    return q;
  }

  private addsSlabToTarget(cls: number): boolean {
    const { heap, shard, target } = this;
    const isOwn = ownerOfSpan(heap, target) === shard;
    return isOwn && heap.addSlabIn(shard, cls, target * PAGES_PER_SPAN);
  }
}
