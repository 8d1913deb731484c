import type { ByteRange } from "../base/byte-range.ts";
import { copyLong, writeLatin1 } from "../base/bytes.ts";
import { JSON_BYTES_MAX } from "../limits.ts";
import { refuse } from "./refuse.ts";

export function tooLong(most: number = JSON_BYTES_MAX): string {
  return `ERR the JSON text would be longer than ${most} bytes`;
}

/** JSON text that is being written. It refuses to grow beyond `most` bytes. */
export class TextBuffer implements ByteRange {
  source: Uint8Array;
  readonly start = 0;
  end = 0;
  readonly #most: number;

  constructor(expected: number, most: number = JSON_BYTES_MAX) {
    this.source = Buffer.allocUnsafe(Math.min(expected, most));
    this.#most = most;
  }

  add(text: string): void {
    this.#reserve(text.length);
    this.end = writeLatin1(this.source, this.end, text);
  }

  copy(source: Uint8Array, start: number, end: number): void {
    this.#reserve(end - start);
    copyLong(this.source, this.end, source, start, end - start);
    this.end += end - start;
  }

  #reserve(bytes: number): void {
    const needed = this.end + bytes;
    if (needed <= this.source.length) return;
    if (needed > this.#most) refuse(tooLong(this.#most));
    const larger = Buffer.allocUnsafe(Math.min(2 * needed, this.#most));
    copyLong(larger, 0, this.source, 0, this.end);
    this.source = larger;
  }
}
