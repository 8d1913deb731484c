/**
 * Writes long strings from the heap in steps, for a snapshot that has no room to copy them. Holds
 * the strings' blocks meanwhile, and buffers the bytes that follow each string.
 */
import { assert } from "../../base/assert.ts";
import { UNIT_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";

export class BorrowedStrings {
  private readonly heap: Heap;
  /** The unwritten bytes, last first. */
  private readonly pieces: Uint8Array[] = [];
  private readonly blocks: number[] = [];

  constructor(heap: Heap) {
    this.heap = heap;
  }

  get isEmpty(): boolean {
    return this.pieces.length === 0;
  }

  /** Runs `write`. Its output from the first long string onward is deferred until `step`. */
  collect<T>(to: RdbWriter, write: () => T): T {
    assert(this.isEmpty, "a snapshot writes in the middle of a string");
    const strings: { readonly at: number; readonly bytes: Uint8Array }[] = [];
    to.borrower = (source, start, end) => {
      if (this.hold(source, start))
        strings.push({ at: to.length, bytes: source.subarray(start, end) });
      else to.raw(source, start, end);
    };
    const result = write();
    to.borrower = null;
    for (const { at, bytes } of strings.reverse()) {
      if (at < to.length) this.pieces.push(to.bytes.slice(at, to.length));
      this.pieces.push(bytes);
      to.length = at;
    }
    return result;
  }

  /**
   * Holds the block that contains the byte. Returns false if that is not a large block of the heap.
   */
  private hold(source: Uint8Array, at: number): boolean {
    const { blocks, heap } = this;
    const last = blocks.at(-1);
    if (last !== undefined && source === heap.u8[last >>> CHUNK_SHIFT]) {
      const unit = at / UNIT_BYTES - (last & UNIT_MASK);
      if (unit >= 0 && unit < heap.blockUnits(last)) return true;
    }
    const block = heap.held.blockAt(source, at);
    if (block === 0) return false;
    heap.held.hold(block);
    blocks.push(block);
    return true;
  }

  /** Writes up to STEP_BYTES of the deferred output. Needs no lock. */
  step(to: RdbWriter): void {
    const next = this.pieces.pop()!;
    to.raw(next, 0, Math.min(next.length, STEP_BYTES));
    if (next.length > STEP_BYTES) this.pieces.push(next.subarray(STEP_BYTES));
    if (this.isEmpty && !this.release()) to.isFull = true;
  }

  /**
   * Releases the blocks. Returns false if a writer ran out of memory and changed a string in place.
   */
  release(): boolean {
    this.pieces.length = 0;
    let isIntact = true;
    for (const block of this.blocks.splice(0)) if (!this.heap.held.release(block)) isIntact = false;
    return isIntact;
  }
}
