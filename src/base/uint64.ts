/**
 * Unsigned 64-bit integers as text. Their bits are a pair as in int64.ts, and functions that have
 * one as result leave it in the same scratch object.
 */
import { writeDecimal } from "./bytes.ts";
import { formatInt64, int64 } from "./int64.ts";

/** The longest text: "18446744073709551615". */
export const UINT64_CHARS_MAX = 20;

const PLUS = 43;
const ZERO = 48;
const TWO_32 = 4294967296;
/** A double holds all numbers of so many digits. */
const EXACT_DIGITS = 15;

/**
 * Reads `buf[start, end)` as C's strtoull does where nothing else may follow: digits, with zeros in
 * front if there are some, and an optional plus. False when that is not so or 64 bits are too few.
 */
export function parseUint64(buf: Uint8Array, start: number, end: number): boolean {
  let at = end - start > 1 && buf[start] === PLUS ? start + 1 : start;
  if (at === end) return false;
  let value = 0;
  for (const stop = Math.min(end, at + EXACT_DIGITS); at < stop; at++) {
    const digit = buf[at]! - ZERO;
    if (digit < 0 || digit > 9) return false;
    value = value * 10 + digit;
  }
  let hi = Math.floor(value / TWO_32);
  let lo = value - hi * TWO_32;
  for (; at < end; at++) {
    const digit = buf[at]! - ZERO;
    if (digit < 0 || digit > 9) return false;
    lo = lo * 10 + digit;
    const carry = Math.floor(lo / TWO_32);
    lo -= carry * TWO_32;
    hi = hi * 10 + carry;
    if (hi >= TWO_32) return false;
  }
  int64.hi = hi | 0;
  int64.lo = lo;
  return true;
}

/** Writes the decimal text and returns the offset after it: at most UINT64_CHARS_MAX bytes. */
export function formatUint64(hi: number, lo: number, buf: Uint8Array, at: number): number {
  const upper = hi >>> 0;
  if (upper < 0x200000) return writeDecimal(buf, at, upper * TWO_32 + (lo >>> 0));
  if (hi >= 0) return formatInt64(hi, lo, buf, at);
  // No int64: a tenth of it is one.
  const tenth = Math.floor(upper / 10);
  const rest = (upper - tenth * 10) * TWO_32 + (lo >>> 0);
  const lower = Math.floor(rest / 10);
  const end = formatInt64(tenth, lower, buf, at);
  buf[end] = ZERO + rest - lower * 10;
  return end + 1;
}

/** The high 32 bits of the product of two unsigned 32-bit numbers, as an int32. */
export function multiplyHigh(x: number, y: number): number {
  const xHigh = x >>> 16;
  const xLow = x & 0xffff;
  const middle = (Math.imul(xHigh, y & 0xffff) + (Math.imul(xLow, y & 0xffff) >>> 16)) | 0;
  const other = (Math.imul(xLow, y >>> 16) + (middle & 0xffff)) | 0;
  return (Math.imul(xHigh, y >>> 16) + (middle >>> 16) + (other >>> 16)) | 0;
}
