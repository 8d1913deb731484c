/**
 * Small work on byte ranges. A range is always (buf, start, end), end excluded; whoever writes
 * takes (buf, at) and returns the offset after what it wrote. Text is binary: one character per
 * byte (latin1), so that any bytes survive a round trip through a string.
 *
 * Ranges may lie in shared memory. Nothing here allocates, except what returns a string or an
 * array.
 */

const MINUS = 45;
const ZERO = 48;
/** Longer ranges are compared by `memcmp`. */
const BYTE_COMPARE_MAX = 256;

/** Maps A-Z to a-z and every other byte to itself. */
export const LOWER: Uint8Array = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte >= 65 && byte <= 90 ? byte + 32 : byte,
);

export function equalBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): boolean {
  if (aEnd - aStart !== bEnd - bStart) return false;
  if (aEnd - aStart > BYTE_COMPARE_MAX) {
    return Buffer.compare(a.subarray(aStart, aEnd), b.subarray(bStart, bEnd)) === 0;
  }
  for (let i = aStart, j = bStart; i < aEnd; i++, j++) if (a[i] !== b[j]) return false;
  return true;
}

/** Order of bytes, then of lengths, as `memcmp`: negative, 0 or positive. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const difference = aEnd - aStart - (bEnd - bStart);
  const end = difference < 0 ? aEnd : aStart + (bEnd - bStart);
  for (let i = aStart, j = bStart; i < end; i++, j++) {
    const order = a[i]! - b[j]!;
    if (order !== 0) return order;
  }
  return difference;
}

const UPPER = Uint8Array.from({ length: 256 }, (_, byte) =>
  byte >= 97 && byte <= 122 ? byte - 32 : byte,
);
const NOT_ASCII = /[^\0-\x7f]/;

/** ASCII letters to lower case; unlike `toLowerCase`, no other character changes. */
export function lowerText(text: string): string {
  return NOT_ASCII.test(text) ? translate(text, LOWER) : text.toLowerCase();
}

export function upperText(text: string): string {
  return NOT_ASCII.test(text) ? translate(text, UPPER) : text.toUpperCase();
}

/** Replaces each byte with its entry in `table`. */
export function translate(text: string, table: Uint8Array): string {
  const bytes = latin1Bytes(text);
  for (let i = 0; i < bytes.length; i++) bytes[i] = table[bytes[i]!]!;
  return latin1(bytes, 0, bytes.length);
}

/** What C prints of a text: up to the first zero byte. */
export function cString(text: string): string {
  const end = text.indexOf("\0");
  return end < 0 ? text : text.slice(0, end);
}

/**
 * Copies `from[start, end)` to `to[at...]` byte by byte and returns the end of the copy. Up to some
 * 24 bytes it beats `set(subarray)`, which allocates a view. The ranges must not overlap, unless
 * the copy moves to a lower offset.
 */
export function copyShort(
  to: Uint8Array,
  at: number,
  from: Uint8Array,
  start: number,
  end: number,
): number {
  let target = at;
  for (let i = start; i < end; i++) to[target++] = from[i]!;
  return target;
}

/**
 * Copies `length` bytes by words. Up to some 256 bytes it beats `set`, unless both ends happen to
 * be aligned alike, and leaves no garbage. The ranges must not overlap, unless the copy moves to a
 * lower offset.
 */
export function copyWords(
  to: DataView,
  at: number,
  from: DataView,
  start: number,
  length: number,
): void {
  if (length < 4) {
    for (let i = 0; i < length; i++) to.setUint8(at + i, from.getUint8(start + i));
    return;
  }
  // The last word may overlap the others, which saves a loop over the last bytes.
  const last = from.getInt32(start + length - 4, true);
  let i = 0;
  // Doubles are the widest loads there are. Only a NaN may lose bits on its way.
  for (const pairs = length - 15; i < pairs; i += 16) {
    const first = from.getFloat64(start + i, true);
    const second = from.getFloat64(start + i + 8, true);
    // Maglev would box each double for Number.isNaN.
    if (!(first < second || first >= second)) break;
    to.setFloat64(at + i, first, true);
    to.setFloat64(at + i + 8, second, true);
  }
  for (const words = length - 4; i < words; i += 4) {
    to.setInt32(at + i, from.getInt32(start + i, true), true);
  }
  to.setInt32(at + length - 4, last, true);
}

/** Up to this length a copy by words beats a call into Node. */
const WORD_COPY_MAX = 256;
/** The same for a copy byte by byte. */
const BYTE_COPY_MAX = 80;

const bufferMethods = Buffer.prototype as unknown as {
  copy(this: Uint8Array, to: Uint8Array, at: number, start: number, end: number): void;
};

/**
 * Copies `length` bytes; the ranges must not overlap. In shared memory `set` copies byte by byte
 * unless both ends are aligned alike.
 */
export function copyLong(
  to: Uint8Array,
  at: number,
  from: Uint8Array,
  start: number,
  length: number,
): void {
  if (length <= BYTE_COPY_MAX) copyShort(to, at, from, start, start + length);
  else bufferMethods.copy.call(from, to, at, start, start + length);
}

/** Copies `length` bytes in the fastest way for so many. The ranges must not overlap. */
export function copyBytes(
  to: Uint8Array,
  toView: DataView,
  at: number,
  from: Uint8Array,
  fromView: DataView,
  start: number,
  length: number,
): void {
  if (length <= WORD_COPY_MAX) copyWords(toView, at, fromView, start, length);
  else copyLong(to, at, from, start, length);
}

/** Longer moves go through `stage`. */
const MOVED_BY_WORDS_MAX = 640;
const stage = new Uint8Array(65536);

/**
 * Moves up to 64 KiB within one buffer; the ranges may overlap. In shared memory `copyWithin` takes
 * more than twice as long.
 */
export function moveBytes(
  u8: Uint8Array,
  view: DataView,
  to: number,
  from: number,
  length: number,
): void {
  if (length > MOVED_BY_WORDS_MAX) {
    copyLong(stage, 0, u8, from, length);
    copyLong(u8, to, stage, 0, length);
  } else if (to < from) {
    copyWords(view, to, view, from, length);
  } else if (to > from) {
    let i = length;
    for (; i >= 4; i -= 4) view.setInt32(to + i - 4, view.getInt32(from + i - 4, true), true);
    while (i-- > 0) u8[to + i] = u8[from + i]!;
  }
}

/** Whole numbers up to 2^53 - 1 in size, as ASCII. */
export function writeDecimal(buf: Uint8Array, at: number, n: number): number {
  let start = at;
  let rest = n;
  if (rest < 0) {
    buf[start++] = MINUS;
    rest = -rest;
  }
  if (rest < 10) {
    buf[start] = ZERO + rest;
    return start + 1;
  }
  const end = start + decimalDigits(rest);
  if (rest < 1e9) {
    writeDigits(buf, start, end, rest);
    return end;
  }
  const high = Math.floor(rest / 1e9);
  writeDigits(buf, start, end - 9, high);
  writeDigits(buf, end - 9, end, rest - high * 1e9);
  return end;
}

/** Fills `buf[start, end)` with the last decimal digits of `n`, which is below 2^31. */
export function writeDigits(buf: Uint8Array, start: number, end: number, n: number): void {
  let rest = n | 0;
  for (let i = end - 1; i >= start; i--) {
    const tenth = (rest / 10) | 0;
    buf[i] = ZERO + rest - tenth * 10;
    rest = tenth;
  }
}

/** How many decimal digits a whole number from 0 to 2^53 - 1 has. */
export function decimalDigits(n: number): number {
  if (n < 1e5) {
    if (n < 100) return n < 10 ? 1 : 2;
    if (n < 1e4) return n < 1e3 ? 3 : 4;
    return 5;
  }
  let digits = 5;
  for (let limit = 1e5; n >= limit; limit *= 10) digits++;
  return digits;
}

interface TextAccess {
  utf8Write(this: Uint8Array, text: string, at: number, length: number): number;
  latin1Slice(this: Uint8Array, start: number, end: number): string;
  latin1Write(this: Uint8Array, text: string, at: number, length: number): number;
}
// Node gives these to Buffer, but they work on any Uint8Array without making a view first.
const { latin1Slice, latin1Write, utf8Write } = Buffer.prototype as unknown as TextAccess;

/** The bytes of a range as text. */
export function latin1(buf: Uint8Array, start: number, end: number): string {
  const length = end - start;
  if (length > 12) return latin1Slice.call(buf, start, end);
  if (length <= 6) return shortLatin1(buf, start, length);
  return shortLatin1(buf, start, 6) + shortLatin1(buf, start + 6, length - 6);
}

/** Up to six bytes, without a call into Node and without intermediate strings. */
function shortLatin1(b: Uint8Array, at: number, length: number): string {
  switch (length) {
    case 1:
      return String.fromCharCode(b[at]!);
    case 2:
      return String.fromCharCode(b[at]!, b[at + 1]!);
    case 3:
      return String.fromCharCode(b[at]!, b[at + 1]!, b[at + 2]!);
    case 4:
      return String.fromCharCode(b[at]!, b[at + 1]!, b[at + 2]!, b[at + 3]!);
    case 5:
      return String.fromCharCode(b[at]!, b[at + 1]!, b[at + 2]!, b[at + 3]!, b[at + 4]!);
    case 6:
      return String.fromCharCode(
        b[at]!,
        b[at + 1]!,
        b[at + 2]!,
        b[at + 3]!,
        b[at + 4]!,
        b[at + 5]!,
      );
    default:
      return "";
  }
}

/** Writes each character's low byte. */
export function writeLatin1(buf: Uint8Array, at: number, text: string): number {
  if (text.length > 24) return at + latin1Write.call(buf, text, at, text.length);
  for (let i = 0; i < text.length; i++) buf[at + i] = text.charCodeAt(i);
  return at + text.length;
}

/** Like `writeLatin1`, for a short text. False if it is not ASCII. */
export function writeAscii(buf: Uint8Array, at: number, text: string): boolean {
  let all = 0;
  for (let i = 0; i < text.length; i++) all |= buf[at + i] = text.charCodeAt(i);
  return all < 128;
}

/** Returns the number of bytes, unlike the others. */
export function writeUtf8(buf: Uint8Array, at: number, text: string): number {
  return utf8Write.call(buf, text, at, buf.length - at);
}

export function latin1Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  writeLatin1(bytes, 0, text);
  return bytes;
}

/** A binary string of these bytes, or of this text in UTF-8. */
export function toBinary(text: string | Uint8Array): string {
  return Buffer.from(text).toString("latin1");
}

/** The text that a binary string holds in UTF-8. */
export function fromBinary(binary: string): string {
  return Buffer.from(binary, "latin1").toString();
}

/** Lower-case hexadecimal, two characters a byte. */
export function toHex(buf: Uint8Array, start: number, end: number): string {
  return Buffer.from(buf.subarray(start, end)).toString("hex");
}

/** The value of a hexadecimal digit's character code, or -1. */
export function hexDigit(code: number): number {
  if (code >= 48 && code <= 57) return code - 48;
  if (code >= 97 && code <= 102) return code - 87;
  if (code >= 65 && code <= 70) return code - 55;
  return -1;
}
