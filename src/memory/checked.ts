/**
 * Checked mode (ZEROHOP_CHECK=1). One bit per unit marks the start of a block. Freed blocks are
 * poisoned, and the heap checks the poison before it reuses them. In JavaScript a stray pointer
 * silently reads zeros; in this mode it throws.
 *
 * Each chunk has a shared buffer for its bits, so all threads see the same bits. The mode costs an
 * atomic operation per allocation, and is off in production.
 */
import { assert } from "../base/assert.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "./layout.ts";

const POISON: number = 0x5eadbeef | 0;
/** Units at the start of a freed block that are poisoned. */
const POISONED_UNITS = 1024;

/** The heap whose blocks are checked. */
export type CheckedHeap = {
  /** By chunk. */
  readonly i32: readonly Int32Array[];
  readonly pool: { readonly bits: Int32Array[] };
  /** Units of the block at `p`, at class size. */
  blockUnits(p: number): number;
};

export class BlockMap {
  private readonly heap: CheckedHeap;
  /** The bitmap of block starts for each chunk. The pool creates and shares it with the chunk. */
  private readonly bits: Int32Array[];

  constructor(heap: CheckedHeap) {
    this.heap = heap;
    this.bits = heap.pool.bits;
  }

  allocated(p: number): void {
    const bits = this.bits[p >>> CHUNK_SHIFT]!;
    const unit = p & UNIT_MASK;
    const before = Atomics.or(bits, unit >>> 5, 1 << (unit & 31));
    assert((before & (1 << (unit & 31))) === 0, "alloc: block is in use already");
  }

  freed(p: number): void {
    const bits = this.bits[p >>> CHUNK_SHIFT]!;
    const unit = p & UNIT_MASK;
    const before = Atomics.and(bits, unit >>> 5, ~(1 << (unit & 31)));
    assert((before & (1 << (unit & 31))) !== 0, "free: no block starts here");
    const m = this.heap.i32[p >>> CHUNK_SHIFT]!;
    const units = Math.min(this.heap.blockUnits(p), POISONED_UNITS);
    m.fill(POISON, unit << 1, (unit + units) << 1);
  }

  /** Throws if a freed block was written to. Skips the first word, which links free blocks. */
  checkPoison(p: number): void {
    const m = this.heap.i32[p >>> CHUNK_SHIFT]!;
    const unit = p & UNIT_MASK;
    const end = (unit + Math.min(this.heap.blockUnits(p), POISONED_UNITS)) << 1;
    for (let word = (unit << 1) + 1; word < end; word++) {
      assert(m[word] === POISON, "a freed block was written to");
    }
  }

  /** Throws unless a block starts at `p`. */
  check(p: number): void {
    const bits = this.bits[p >>> CHUNK_SHIFT]!;
    const unit = p & UNIT_MASK;
    assert((Atomics.load(bits, unit >>> 5) & (1 << (unit & 31))) !== 0, "no block starts here");
  }
}
