/**
 * A working copy of a sparse HyperLogLog. Updates produce exactly the bytes that Redis would, so
 * that both kinds of replica agree.
 */

import type { ByteRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { REGISTERS } from "./hash.ts";
import { HEADER_BYTES, runsOf, SPARSE_VALUE_MAX } from "./sketch.ts";

export const UNCHANGED = 0;
export const CHANGED = 1;
/** The value or the size exceeds the limits of the sparse encoding. */
export const TOO_LARGE = 2;
export const DAMAGED = 3;

/** Runs checked for merging after a change, starting with the preceding run. */
const MERGED_RUNS = 5;
const VALUES_MAX = 4;
/** A search begins near its register: at the bookmark of its group of 2^8. */
const GROUP_BITS = 8;
const GROUPS: number = REGISTERS >> GROUP_BITS;

function isValue(byte: number): boolean {
  return (byte & 0x80) !== 0;
}

function isLongZeros(byte: number): boolean {
  return (byte & 0xc0) === 0x40;
}

export class Runs {
  bytes: Uint8Array = new Uint8Array(4096);
  length = 0;
  /** For the first `bookmarks` groups: the run before the group, and that run's first register. */
  private readonly bookmarkAt: Int32Array = new Int32Array(GROUPS);
  private readonly bookmarkFirst: Int32Array = new Int32Array(GROUPS);
  private bookmarks = 0;

  load({ end, source, start }: ByteRange): void {
    this.bookmarks = 0;
    this.length = end - start;
    // Room for what one change adds.
    if (this.bytes.length < this.length + 8) this.bytes = new Uint8Array(2 * this.length + 8);
    copyLong(this.bytes, 0, source, start, this.length);
  }

  /** Raises a register to `value`. `limit` is the sketch's size limit. */
  raise(register: number, value: number, limit: number): number {
    if (value > SPARSE_VALUE_MAX) return TOO_LARGE;
    const { bookmarkAt, bookmarkFirst, bytes, length } = this;
    let { bookmarks } = this;
    const group = Math.min(register >> GROUP_BITS, bookmarks - 1);
    let first = group < 0 ? 0 : bookmarkFirst[group]!;
    let at = group < 0 ? HEADER_BYTES : bookmarkAt[group]!;
    let count = 0;
    let before = at;
    for (let beforeFirst = first; at < length; at += isLongZeros(bytes[at]!) ? 2 : 1) {
      count = this.countAt(at);
      for (; bookmarks << GROUP_BITS < first + count && bookmarks < GROUPS; bookmarks++) {
        bookmarkAt[bookmarks] = before;
        bookmarkFirst[bookmarks] = beforeFirst;
      }
      if (register < first + count) break;
      before = at;
      beforeFirst = first;
      first += count;
    }
    this.bookmarks = bookmarks;
    if (at >= this.length) return DAMAGED;
    const old = isValue(bytes[at]!) ? ((bytes[at]! >> 2) & 31) + 1 : 0;
    if (old >= value) return UNCHANGED;
    const more = [
      ...runsOf(old, register - first),
      ...runsOf(value, 1),
      ...runsOf(old, first + count - 1 - register),
    ];
    if (!this.replace(at, isLongZeros(bytes[at]!) ? 2 : 1, more, limit)) return TOO_LARGE;
    this.merge(before);
    while (this.bookmarks > 0 && bookmarkAt[this.bookmarks - 1]! >= before) this.bookmarks--;
    return CHANGED;
  }

  /** Number of registers in the run at `at`. */
  private countAt(at: number): number {
    const byte = this.bytes[at]!;
    if (isValue(byte)) return (byte & 3) + 1;
    return isLongZeros(byte) ? ((byte & 63) << 8) + this.bytes[at + 1]! + 1 : (byte & 63) + 1;
  }

  private replace(at: number, size: number, more: readonly number[], limit: number): boolean {
    const grown = more.length - size;
    if (grown > 0 && this.length + grown > limit) return false;
    if (this.length + grown > this.bytes.length) {
      const larger = new Uint8Array(2 * this.bytes.length);
      larger.set(this.bytes);
      this.bytes = larger;
    }
    this.bytes.copyWithin(at + more.length, at + size, this.length);
    this.bytes.set(more, at);
    this.length += grown;
    return true;
  }

  /** Joins neighbours that have the same value, where they fit into one run. */
  private merge(from: number): void {
    const { bytes } = this;
    let at = from;
    for (let n = 0; n < MERGED_RUNS && at < this.length; n++) {
      const byte = bytes[at]!;
      if (!isValue(byte)) {
        at += isLongZeros(byte) ? 2 : 1;
        continue;
      }
      const next = at + 1 < this.length ? bytes[at + 1]! : 0;
      const count = (byte & 3) + (next & 3) + 2;
      if (isValue(next) && byte >> 2 === next >> 2 && count <= VALUES_MAX) {
        bytes[at + 1] = (next & ~3) | (count - 1);
        bytes.copyWithin(at, at + 1, this.length);
        this.length--;
      } else {
        at++;
      }
    }
  }
}
