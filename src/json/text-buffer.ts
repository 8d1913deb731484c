import type { ByteRange } from "../base/byte-range.ts";
import { copyLong, writeLatin1 } from "../base/bytes.ts";
import { refuse } from "../base/refuse.ts";
import { claim } from "../base/working-memory.ts";
import { JSON_BYTES_MAX } from "../limits.ts";

export function tooLong(limit: number = JSON_BYTES_MAX): string {
  return `ERR the JSON text would be longer than ${limit} bytes`;
}

/** JSON text that is being written. It refuses to grow beyond `limit` bytes. */
export class TextBuffer implements ByteRange {
  source: Uint8Array;
  readonly start = 0;
  end = 0;
  readonly #limit: number;

  constructor(expected: number, limit: number = JSON_BYTES_MAX) {
    this.source = Buffer.allocUnsafe(Math.min(expected, limit));
    this.#limit = limit;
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
    if (needed <= this.source.length) {
      claim(bytes);
      return;
    }
    if (needed > this.#limit) refuse(tooLong(this.#limit));
    claim(needed);
    const larger = Buffer.allocUnsafe(Math.min(2 * needed, this.#limit));
    copyLong(larger, 0, this.source, 0, this.end);
    this.source = larger;
  }
}

/** A range or a binary string. */
export type Part = ByteRange | string;

export function partBytes(parts: readonly Part[]): number {
  let bytes = 0;
  for (const part of parts) bytes += typeof part === "string" ? part.length : part.end - part.start;
  return bytes;
}

export function joined(parts: readonly Part[]): ByteRange {
  const output = new TextBuffer(partBytes(parts));
  for (const part of parts) {
    if (typeof part === "string") output.add(part);
    else output.copy(part.source, part.start, part.end);
  }
  return output;
}

/** A copy of `value` with `parts` in place of the bytes `from..to`. */
export function spliced(
  { source, start, end }: ByteRange,
  from: number,
  to: number,
  ...parts: Part[]
): ByteRange {
  return joined([{ source, start, end: from }, ...parts, { source, start: to, end }]);
}
