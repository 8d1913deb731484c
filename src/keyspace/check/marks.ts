/**
 * The shared state of the heap checker's walks: the blocks reached, and the problems found. One bit
 * per unit marks the start of a reached block, so a check needs a 64th of the heap's size and
 * allocates nothing per block.
 */
import type { Heap } from "../../memory/heap.ts";
import {
  CHUNK_SHIFT,
  KIND_LARGE,
  KIND_SLAB,
  KIND_SLAB_BODY,
  P_BUMP,
  P_KIND,
  P_USED,
  PAGE_UNIT_SHIFT,
  pageRow,
  UNIT_MASK,
} from "../../memory/layout.ts";
import { CLASS_COUNT, CLASS_UNITS } from "../../memory/size-classes.ts";

/** The most problems that are listed. Further ones are only counted. */
const LINES_MAX = 100;

export class Findings {
  readonly lines: string[] = [];
  count = 0;

  add(text: string): void {
    this.count++;
    if (this.lines.length < LINES_MAX) this.lines.push(text);
  }
}

export class Marks {
  readonly #chunks: (Uint8Array | null)[];
  readonly #heap: Heap;

  constructor(heap: Heap) {
    this.#heap = heap;
    this.#chunks = heap.u8.map(() => null);
  }

  /** Returns false if the block was already marked. */
  mark(p: number): boolean {
    const chunk = p >>> CHUNK_SHIFT;
    const unit = p & UNIT_MASK;
    const bytes = this.#heap.u8[chunk]?.length ?? 0;
    const bits = this.#chunks[chunk] ?? new Uint8Array(bytes / 64);
    this.#chunks[chunk] = bits;
    const before = bits[unit >>> 3]!;
    bits[unit >>> 3] = before | (1 << (unit & 7));
    return (before & (1 << (unit & 7))) === 0;
  }

  has(p: number): boolean {
    const bits = this.#chunks[p >>> CHUNK_SHIFT];
    const unit = p & UNIT_MASK;
    return bits != null && (bits[unit >>> 3]! & (1 << (unit & 7))) !== 0;
  }
}

/** The state of one store's check. */
export type HeapCheck = {
  readonly heap: Heap;
  readonly findings: Findings;
  /** Blocks that something points to. */
  readonly reached: Marks;
  /** Blocks that are freed but not yet back in their slabs: remote frees, and the quarantine. */
  readonly freed: Marks;
  /** Units of the blocks reached. */
  reachedUnits: number;
};

export function newHeapCheck(heap: Heap): HeapCheck {
  return {
    heap,
    findings: new Findings(),
    reached: new Marks(heap),
    freed: new Marks(heap),
    reachedUnits: 0,
  };
}

export function hex(p: number): string {
  return `0x${(p >>> 0).toString(16)}`;
}

/** Units of the block that starts at `p`, 0 if none does. */
export function unitsAt(heap: Heap, p: number): number {
  const m = heap.i32[p >>> CHUNK_SHIFT]!;
  if ((p & UNIT_MASK) << 1 >= m.length) return 0;
  let page = p >>> PAGE_UNIT_SHIFT;
  let kind = m[pageRow(page) + P_KIND]!;
  if ((kind & 0xff) === KIND_SLAB_BODY) {
    page -= (kind >>> 8) & 0xff;
    kind = m[pageRow(page) + P_KIND]!;
  }
  const row = pageRow(page);
  const detail = (kind >>> 8) & 0xff;
  const unit = p - (page << PAGE_UNIT_SHIFT);
  switch (kind & 0xff) {
    case KIND_SLAB: {
      if (detail >= CLASS_COUNT) return 0;
      const units = CLASS_UNITS[detail]!;
      return unit % units === 0 && unit < m[row + P_BUMP]! ? units : 0;
    }
    case KIND_LARGE:
      return unit === 0 ? m[row + P_USED]! << PAGE_UNIT_SHIFT : 0;
    default:
      return 0;
  }
}

/**
 * Records that `what` points to the block at `p`. Returns the block's units, or 0 if no block
 * starts there or the block was reached before. The caller must not follow the pointer in that
 * case.
 */
export function reach(check: HeapCheck, p: number, what: string): number {
  const units = p === 0 ? 0 : unitsAt(check.heap, p);
  if (units === 0) {
    check.findings.add(`${what} points to ${hex(p)}, where no block starts`);
    return 0;
  }
  if (!check.reached.mark(p)) {
    check.findings.add(`${what} points to ${hex(p)}, which something else points to`);
    return 0;
  }
  check.reachedUnits += units;
  return units;
}
