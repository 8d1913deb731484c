/**
 * Turns a whole reply into JavaScript values, for the store and the client alike. No value shares
 * memory with the reply.
 *
 *   simple and bulk strings, verbatim text   string, or Buffer where bytes are asked for
 *   integers     number while safe, else bigint      big numbers   bigint      doubles   number
 *   null         null                                booleans      boolean
 *   arrays, sets Array                               maps          Map
 *   errors       what `errorOf` makes of their text, as a value
 *   text that is longer than a string can be      throws a StoreError, code TOOLONG
 */
import { latin1 } from "../base/bytes.ts";
import {
  ATTRIBUTES,
  BIG_NUMBER,
  BOOLEAN,
  BULK,
  BULK_ERROR,
  DOUBLE,
  ElementReader,
  ERROR,
  FORMAT_BYTES,
  INTEGER,
  MAP,
  NULL,
  STATUS,
  VERBATIM,
} from "../base/element-reader.ts";
import { SHORT_TEXT_MAX, textOf } from "./text.ts";

const CR = 13;
const MINUS = 45;
const LOWER_T = 116;
const POINT = 46;
const ZERO = 48;
/** An integer with at most this many digits is always a safe number. */
const SAFE_DIGITS = 15;
const LOOP_BYTES_MAX = 32;
const NAME_BYTES_MAX = 32;
const CHECKED_BYTES_MIN = 1024;
const CHECKED_BYTES_MAX: number = 1 << 20;
/** V8 makes a dictionary of a new array that is far longer. */
const PRESIZED_ITEMS_MAX: number = 1 << 20;

/** Recent names of records' fields, by a hash of their bytes. */
const names: string[] = new Array<string>(512).fill("");

/** Decodes a whole reply that is no error, from the decoder's place. */
export type Reading = (decoder: ReplyDecoder) => unknown;

export const AS_TEXT: Reading = (decoder) => decoder.value(false);
export const AS_BUFFERS: Reading = (decoder) => decoder.value(true);

export class ReplyDecoder extends ElementReader {
  /** Where the reply ends, while it is unchecked and that is known; else 0. */
  private uncheckedEnd = 0;
  private isAscii = false;
  private readonly errorOf: (text: string) => Error;
  private readonly checkAscii: (bytes: Uint8Array) => boolean;

  constructor(errorOf: (text: string) => Error, checkAscii = (_: Uint8Array): boolean => false) {
    super();
    this.checkAscii = checkAscii;
    this.errorOf = errorOf;
  }

  /** Tells where the next reply ends. One check for ASCII then serves all strings of an array. */
  expect(end: number): void {
    this.uncheckedEnd = end;
    this.isAscii = false;
  }

  /** The next value, with Buffers for strings if `asBuffers`. */
  value(asBuffers: boolean): unknown {
    const mark = this.bytes[this.at];
    if (mark === INTEGER || mark === DOUBLE) return this.number();
    if (mark === BOOLEAN && this.bytes[this.at + 2] === CR) {
      this.at += 4;
      return this.bytes[this.at - 3] === LOWER_T;
    }
    this.readLine();
    return this.mark === BULK ? this.bulk(0, asBuffers) : this.other(asBuffers);
  }

  /**
   * Like `value`, for an integer or a double, in one pass. A short decimal is the quotient of two
   * exact numbers, which rounds as parsing it does.
   */
  private number(): unknown {
    const { bytes } = this;
    const isNegative = bytes[this.at + 1] === MINUS;
    const first = this.at + (isNegative ? 2 : 1);
    let at = first;
    let digits = 0;
    let divisor = 0;
    for (; ; at++) {
      const digit = bytes[at]! - ZERO;
      if (digit >= 0 && digit <= 9) {
        digits = 10 * digits + digit;
        divisor *= 10;
      } else if (digit === POINT - ZERO && divisor === 0) divisor = 1;
      else break;
    }
    if (bytes[at] !== CR || at - first > SAFE_DIGITS) {
      this.readLine();
      return this.other(false);
    }
    this.at = at + 2;
    const value = divisor === 0 ? digits : digits / divisor;
    return isNegative ? -value : value;
  }

  /** The next map, or list of names and values in turn, as an object without a prototype. */
  record(): Record<string, string> {
    this.readValue();
    const record: Record<string, string> = Object.create(null);
    for (let left = this.children; left > 0; left -= 2) {
      const name = this.name();
      record[name] = this.value(false) as string;
    }
    return record;
  }

  /** Like `value`. A name that was a key before is a faster key than an equal new string. */
  private name(): string {
    const { at, bytes } = this;
    this.readLine();
    if (this.mark !== BULK || this.isNil || this.count > NAME_BYTES_MAX)
      return this.open(bytes, at).value(false) as string;
    let hash = 0;
    for (let i = 0; i < this.count; i++)
      hash = (31 * hash + bytes[this.at + i]!) & (names.length - 1);
    const name = names[hash]!;
    let same = 0;
    while (same < name.length && name.charCodeAt(same) === (bytes[this.at + same]! << 24) >> 24)
      same++;
    if (same !== this.count || same !== name.length)
      return (names[hash] = this.bulk(0, false) as string);
    this.at += same + 2;
    return name;
  }

  private other(asBuffers: boolean): unknown {
    const { bytes, end, start } = this;
    switch (this.mark) {
      case INTEGER:
        return integerOf(bytes, start, end);
      case STATUS:
        return stringOf(bytes, start, end, asBuffers);
      case NULL:
        return null;
      case DOUBLE:
        return Number(textOf(bytes, start, end).replace("inf", "Infinity"));
      case ERROR:
        return this.errorOf(textOf(bytes, start, end));
      case BOOLEAN:
        return bytes[start] === LOWER_T;
      case BIG_NUMBER:
        return BigInt(textOf(bytes, start, end));
      case VERBATIM:
        return this.bulk(FORMAT_BYTES, asBuffers);
      case BULK_ERROR:
        return this.errorOf(this.bulk(0, false) as string);
      case ATTRIBUTES:
        this.skip(this.children);
        return this.value(asBuffers);
      default:
        return this.aggregate(asBuffers);
    }
  }

  private aggregate(asBuffers: boolean): unknown {
    const { count, mark } = this;
    if (count < 0) return null;
    const bytes = this.uncheckedEnd - this.at;
    this.uncheckedEnd = 0;
    if (!asBuffers && bytes >= CHECKED_BYTES_MIN && bytes <= CHECKED_BYTES_MAX)
      this.isAscii = this.checkAscii(this.bytes.subarray(this.at, this.at + bytes));
    if (mark !== MAP) {
      const list = new Array<unknown>(Math.min(count, PRESIZED_ITEMS_MAX));
      for (let i = 0; i < count; i++) list[i] = this.value(asBuffers);
      return list;
    }
    const map = new Map<unknown, unknown>();
    for (let left = count; left > 0; left--) {
      const key = this.value(asBuffers);
      map.set(key, this.value(asBuffers));
    }
    return map;
  }

  /** The body of the bulk string whose line was just read, without its first `skipped` bytes. */
  protected bulk(skipped: number, asBuffers: boolean): string | Buffer | null {
    const { at, count } = this;
    if (count < 0) return null;
    this.at = at + count + 2;
    if (this.isAscii && !asBuffers && count > SHORT_TEXT_MAX)
      return latin1(this.bytes, at + skipped, at + count);
    return stringOf(this.bytes, at + skipped, at + count, asBuffers);
  }
}

export function stringOf(
  source: Uint8Array,
  start: number,
  end: number,
  asBuffer: boolean,
): string | Buffer {
  if (!asBuffer) return textOf(source, start, end);
  const n = end - start;
  // A Buffer from Node's pool would keep the whole pool alive.
  const bytes = Buffer.allocUnsafeSlow(n);
  // For a few bytes, a loop is cheaper than creating a view.
  if (n > LOOP_BYTES_MAX) bytes.set(source.subarray(start, end));
  else for (let i = 0; i < n; i++) bytes[i] = source[start + i]!;
  return bytes;
}

export function integerOf(bytes: Uint8Array, start: number, end: number): number | bigint {
  const first = bytes[start] === MINUS ? start + 1 : start;
  if (end - first > SAFE_DIGITS || bytes[first]! < ZERO) {
    const text = textOf(bytes, start, end);
    return Number.isSafeInteger(Number(text)) ? Number(text) : BigInt(text);
  }
  let n = 0;
  for (let at = first; at < end; at++) n = 10 * n + bytes[at]! - ZERO;
  return first === start ? n : -n;
}
