/**
 * Copies a big string without holding a lock, so that no client waits for a shard while a command
 * copies or clears megabytes.
 *
 *   1  Under the locks, the handler finds that it needs a copy. `want` pins the block, and the
 *      handler returns PUT_OFF without a change or a reply.
 *   2  The dispatcher releases the locks, except in a script or transaction, and calls `make`.
 *   3  It takes the locks and runs the command again. The handler finds the same block under its
 *      key, unchanged because it is pinned, and uses the copy (`take`).
 *
 * If the key holds something else by then, the command runs as if it had arrived later, and may
 * want another copy. A pinned block is never freed, so a new block cannot be mistaken for it. After
 * VAIN_MAX wasted copies, the command copies under its locks, which guarantees progress.
 *
 * A thread has at most one copy. If its session must wait for a lock again, the copy is kept for a
 * while, for the next command that needs that block.
 */
import { assert } from "../../base/assert.ts";
import { copyLong } from "../../base/bytes.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { bigCapacity, bigStart, isOrphan, makeBigBlock, pin, unpin } from "./big-string.ts";

/** The results of a handler that may need a copy. */
export const WRITTEN = 0;
/** Nothing was changed: run the command again once the copy is made. */
export const PUT_OFF = 1;
export const NO_MEMORY = 2;

/** Wasted copies in a row before a command copies under its locks. */
const VAIN_MAX = 4;
/** Bytes copied between checks that the source block still belongs to a key. */
const SLICE_BYTES = 1 << 20;

export class BlockCopy {
  /** True if the dispatcher must make a requested copy, or clean up after one was used. */
  isDue = false;
  /** A command was put off, and its copy is not made yet. */
  isWanted = false;
  /** The caller cannot run a command again, so handlers make their own copies. */
  isOff = false;
  private readonly heap: Heap;
  private isMade = false;
  /** The pinned source block; 0 if the new string is only zeros. */
  private from = 0;
  /** The copy; 0 if there is no memory for it. */
  private to = 0;
  /** The bytes to copy, and the length of the new string. The rest is zeros. */
  private length = 0;
  private total = 0;
  /** The capacity to allocate, if memory allows. */
  private limit = 0;
  private vain = 0;
  private isOld = false;

  constructor(heap: Heap) {
    this.heap = heap;
  }

  /**
   * True if a copy of block `from` (0 for none) exists, padded with zeros up to `filledTo` and with
   * room for `total` bytes. Also true if its allocation failed; `block` is then 0.
   */
  fits(from: number, filledTo: number, total: number): boolean {
    if (!this.isMade || this.from !== from) return false;
    if (this.to === 0) return true;
    return this.total >= filledTo && bigCapacity(this.heap, this.to) >= total;
  }

  /** The copy's block, valid once `fits` returns true. This object owns it until `take`. */
  get block(): number {
    return this.to;
  }

  /** Transfers ownership of the copy to the caller, which stores it in a record. */
  take(): void {
    this.to = 0;
    this.vain = 0;
    this.isDue = true;
  }

  /**
   * Requests a copy of the first `length` bytes of block `from`, whose shard is locked. It is
   * padded with zeros up to `total`, and has room for `limit` bytes if memory allows. True if the
   * command is put off until then; false if it must make the copy itself.
   */
  want(from: number, length: number, total: number, limit: number): boolean {
    if (this.isOff) return false;
    assert(!this.isWanted, "a command wants two copies");
    if (this.isMade) {
      this.drop();
      this.vain++;
    }
    if (this.vain >= VAIN_MAX) {
      this.vain = 0;
      return false;
    }
    this.from = from;
    if (from !== 0) pin(this.heap, from);
    this.length = length;
    this.total = total;
    this.limit = limit;
    this.isWanted = true;
    this.isDue = true;
    return true;
  }

  /** The minimum size of the requested copy. */
  get wantedBytes(): number {
    return this.total;
  }

  /** Makes the copy that was wanted. Needs no lock. */
  make(): void {
    const { heap, from, length, total } = this;
    this.isWanted = false;
    this.isDue = false;
    this.isMade = true;
    this.isOld = false;
    let to = makeBigBlock(heap, this.limit);
    if (to === 0 && total < this.limit) to = makeBigBlock(heap, total);
    this.to = to;
    if (to === 0) return;
    const target = heap.u8[to >>> CHUNK_SHIFT]!;
    const start = bigStart(to);
    if (from !== 0) {
      const source = heap.u8[from >>> CHUNK_SHIFT]!;
      const first = bigStart(from);
      for (let at = 0; at < length; at += SLICE_BYTES) {
        if (isOrphan(heap, from)) {
          // The key has changed meanwhile, so the copy is useless.
          this.drop();
          this.vain++;
          return;
        }
        const bytes = Math.min(SLICE_BYTES, length - at);
        copyLong(target, start + at, source, first + at, bytes);
      }
    }
    // Also fills the part that will be overwritten, so that its page faults happen without a lock.
    if (total > length) target.fill(0, start + length, start + total);
  }

  /** Call after the command that requested a copy has run. */
  finish(): void {
    this.drop();
    this.vain = 0;
  }

  /** Releases the copy and its source. Needs no lock. */
  drop(): void {
    const { heap, from, to } = this;
    this.isDue = false;
    this.isWanted = false;
    this.isMade = false;
    this.from = 0;
    this.to = 0;
    if (to !== 0) heap.freeLarge(to);
    if (from !== 0) unpin(heap, from);
  }

  /** Called many times a second. Drops a copy that stayed unused for two calls. */
  tick(): void {
    if (!this.isMade) return;
    if (this.isOld) this.drop();
    else this.isOld = true;
  }
}
