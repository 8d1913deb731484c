/**
 * An indexed buffer of the strings that SORT compares, returns and stores. It holds up to 1 GiB and
 * TEXTS_MAX strings.
 */
import { tryBytes } from "../../base/allocate.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { compareBytes, copyLong, copyShort } from "../../base/bytes.ts";
import { tryClaim } from "../../base/working-memory.ts";
import type { Reply } from "../../protocol/reply.ts";

/** Two indexes below this can be packed into one double. */
export const TEXTS_MAX: number = 2 ** 26;
/** Bytes of a text that `beginningOf` looks at. */
const BEGINNING_BYTES = 6;
const PADDINGS: readonly number[] = Array.from({ length: BEGINNING_BYTES + 1 }, (_, n) => 256 ** n);
const INITIAL_BYTES = 4096;
const INITIAL_TEXTS = 256;
const END_BYTES = 4;
const BYTES_MAX: number = 2 ** 30;
/** Copies up to this long go byte by byte. */
const SHORT_BYTES = 24;

export class Texts implements ViewedRange {
  count = 0;
  /** The string selected by `open`. */
  source: Uint8Array = new Uint8Array(INITIAL_BYTES);
  view: DataView = new DataView(this.source.buffer);
  start = 0;
  end = 0;
  /** A string could not be added for lack of memory. */
  isFull = false;
  private ends: Int32Array = new Int32Array(INITIAL_TEXTS);

  add(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    const at = this.startOf(this.count);
    this.isFull ||= !tryClaim(length + END_BYTES);
    if (!this.isFull && at + length > this.source.length) this.growBytes(at + length);
    if (this.count === TEXTS_MAX) this.isFull = true;
    if (this.count === this.ends.length) this.isFull ||= !tryClaim(this.ends.byteLength);
    if (this.isFull) return;
    copyText(this.source, at, source, start, end);
    if (this.count === this.ends.length) {
      const ends = new Int32Array(2 * this.count);
      ends.set(this.ends);
      this.ends = ends;
    }
    this.ends[this.count++] = at + length;
  }

  clear(): void {
    this.count = 0;
  }

  /** True if the buffer has not grown, and so is small enough to reuse. */
  get isSmall(): boolean {
    const { ends, isFull, source } = this;
    return source.length === INITIAL_BYTES && ends.length === INITIAL_TEXTS && !isFull;
  }

  private growBytes(least: number): void {
    const more =
      least > BYTES_MAX || !tryClaim(least) ? null : tryBytes(Math.min(2 * least, BYTES_MAX));
    if (more === null) {
      this.isFull = true;
      return;
    }
    more.set(this.source);
    this.source = more;
    this.view = new DataView(more.buffer);
  }

  private startOf(i: number): number {
    return i === 0 ? 0 : this.ends[i - 1]!;
  }

  /** Points `start` and `end` at a text. */
  open(i: number): void {
    this.start = this.startOf(i);
    this.end = this.ends[i]!;
  }

  /** A numeric sort key from a string's prefix. Longer strings may tie. */
  beginningOf(i: number): number {
    const { source } = this;
    const start = this.startOf(i);
    const end = Math.min(this.ends[i]!, start + BEGINNING_BYTES);
    let value = 0;
    for (let at = start; at < end; at++) value = value * 256 + source[at]!;
    return value * PADDINGS[start + BEGINNING_BYTES - end]!;
  }

  /** Order of two texts by their bytes: negative, 0 or positive. */
  compare(i: number, j: number): number {
    const { ends, source } = this;
    return compareBytes(source, this.startOf(i), ends[i]!, source, this.startOf(j), ends[j]!);
  }
}

/** Copies `from[start, end)` to `to[at...]`. Returns the position after it. */
export function copyText(
  to: Uint8Array,
  at: number,
  from: Uint8Array,
  start: number,
  end: number,
): number {
  if (end - start <= SHORT_BYTES) return copyShort(to, at, from, start, end);
  copyLong(to, at, from, start, end - start);
  return at + end - start;
}

/** Replies with the text that is open. */
export function replyText({ source, view, start, end }: Texts, reply: Reply): void {
  reply.bulkFrom(source, view, start, end - start);
}
