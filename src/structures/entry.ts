/**
 * Entries: the elements of small collections, lists and streams, byte for byte as Redis has them in
 * its listpacks. An entry is one of
 *
 *   0vvvvvvv                        integer from 0 to 127
 *   10nnnnnn, text                  text of up to 63 bytes
 *   110vvvvv vvvvvvvv               integer of 13 bits, high bits first
 *   1110nnnn nnnnnnnn, text         text of up to 4,095 bytes
 *   0xf0, u32 n, text               longer text
 *   0xf1 ... 0xf4, value            integer of 2, 3, 4 or 8 bytes
 *   0xf5, u32 pointer, u32 length   text over 64 KiB in a block of its own; Redis has no such code
 *
 * followed by its size (the back-length), for walking backwards: 7 bits a byte, high bits first,
 * and the top bit set in all bytes except the first.
 *
 * The decimal text of an int64 is always stored as an integer, in the shortest form. So two
 * elements are equal if and only if the bytes of their entries are, except for texts in blocks of
 * their own.
 *
 * Positions are indices into the buffer, `view` always has the same indices as the bytes beside it.
 * Nothing here knows where a row of entries ends: callers do.
 */
import { assert } from "../base/assert.ts";
import { keepScratch, type ViewedRange } from "../base/byte-range.ts";
import { copyBytes, copyWords } from "../base/bytes.ts";
import { formatInt64, INT64_CHARS_MAX, int64, isInt32, parseInt64 } from "../base/int64.ts";
import { BIG_STRING_BYTES } from "../limits.ts";

const TEXT_6 = 0x80;
const INTEGER_13 = 0xc0;
const TEXT_12 = 0xe0;
const TEXT_32 = 0xf0;
const INTEGER_16 = 0xf1;
const INTEGER_24 = 0xf2;
const INTEGER_32 = 0xf3;
const INTEGER_64 = 0xf4;
const REFERENCE = 0xf5;

/** Maximum overhead of an entry beyond its text. */
export const ENTRY_EXTRA_BYTES = 8;
/** Size of an entry that refers to an out-of-line string. */
export const REFERENCE_BYTES = 10;

const digits = new Uint8Array(INT64_CHARS_MAX);

/** Entry size, indexed by first byte; 0 if the length takes more bytes. */
const SIZE = new Uint8Array(256);
for (let first = 0; first < 256; first++) {
  if (first < TEXT_6) SIZE[first] = 2;
  else if (first < INTEGER_13) SIZE[first] = (first & 63) + 2;
  else if (first < TEXT_12) SIZE[first] = 3;
}
SIZE[INTEGER_16] = 4;
SIZE[INTEGER_24] = 5;
SIZE[INTEGER_32] = 6;
SIZE[INTEGER_64] = 10;
SIZE[REFERENCE] = REFERENCE_BYTES;

/** Position after the entry at `at`. */
export function entryEnd(u8: Uint8Array, at: number): number {
  const size = SIZE[u8[at]!]!;
  return at + (size !== 0 ? size : longSize(u8, at));
}

function longSize(u8: Uint8Array, at: number): number {
  const size = textStart(u8, at) - at + textLength(u8, at);
  return size + sizeBytes(size);
}

/** Position of the entry that ends at `end`. */
export function entryBefore(u8: Uint8Array, end: number): number {
  let at = end - 1;
  let byte = u8[at]!;
  let size = byte & 127;
  for (let shift = 7; byte > 127; shift += 7) {
    byte = u8[--at]!;
    size |= (byte & 127) << shift;
  }
  return at - size;
}

/**
 * Size of an entry's back-length. As in Redis, boundary values take an extra byte: 16,383 takes
 * three.
 */
function sizeBytes(size: number): number {
  if (size < 128) return 1;
  if (size < 16383) return 2;
  if (size < 2097151) return 3;
  return size < 268435455 ? 4 : 5;
}

function writeSize(u8: Uint8Array, at: number, size: number): number {
  const bytes = sizeBytes(size);
  let rest = size;
  for (let i = bytes - 1; i > 0; i--) {
    u8[at + i] = rest | 128;
    rest >>>= 7;
  }
  u8[at] = rest;
  return at + bytes;
}

/** True if the entry is an integer, which `entryInteger` reads; false if it is text. */
export function isIntegerEntry(u8: Uint8Array, at: number): boolean {
  const first = u8[at]!;
  if (first < TEXT_12) return first < TEXT_6 || first >= INTEGER_13;
  return first >= INTEGER_16 && first <= INTEGER_64;
}

/** Leaves the value of an integer in `int64`. */
export function entryInteger(u8: Uint8Array, at: number): void {
  const first = u8[at]!;
  let lo = first;
  if (first >= TEXT_6) {
    lo = u8[at + 1]!;
    if (first < TEXT_12) {
      lo = ((((first & 31) << 8) | lo) << 19) >> 19;
    } else {
      lo |= u8[at + 2]! << 8;
      if (first === INTEGER_16) lo = (lo << 16) >> 16;
      else if (first === INTEGER_24) lo = ((lo | (u8[at + 3]! << 16)) << 8) >> 8;
      else lo |= (u8[at + 3]! << 16) | (u8[at + 4]! << 24);
    }
  }
  int64.hi = first === INTEGER_64 ? int32At(u8, at + 5) : lo >> 31;
  int64.lo = lo >>> 0;
}

function int32At(u8: Uint8Array, at: number): number {
  return u8[at]! | (u8[at + 1]! << 8) | (u8[at + 2]! << 16) | (u8[at + 3]! << 24);
}

/** Length of a string of up to 63 bytes, which follows the entry's first byte; otherwise -1. */
export function shortTextLength(u8: Uint8Array, at: number): number {
  const first = u8[at]!;
  return (first & 0xc0) === TEXT_6 ? first & 63 : -1;
}

/** Offset of an inline string entry's text. */
export function textStart(u8: Uint8Array, at: number): number {
  const first = u8[at]!;
  if (first < INTEGER_13) return at + 1;
  return first === TEXT_32 ? at + 5 : at + 2;
}

/** Length of an inline string entry's text. */
export function textLength(u8: Uint8Array, at: number): number {
  const first = u8[at]!;
  if (first < INTEGER_13) return first & 63;
  return first === TEXT_32 ? int32At(u8, at + 1) : ((first & 15) << 8) | u8[at + 1]!;
}

/** Length of an entry as text, in any encoding. */
export function entryTextLength(u8: Uint8Array, at: number): number {
  if (isReference(u8, at)) return referenceLength(u8, at);
  if (!isIntegerEntry(u8, at)) return textLength(u8, at);
  entryInteger(u8, at);
  return formatInt64(int64.hi, int64.lo, digits, 0);
}

/** True if the text is in a block of its own. */
export function isReference(u8: Uint8Array, at: number): boolean {
  return u8[at] === REFERENCE;
}

export function referencePointer(u8: Uint8Array, at: number): number {
  return int32At(u8, at + 1);
}

export function referenceLength(u8: Uint8Array, at: number): number {
  return int32At(u8, at + 5);
}

/** Bytes of the entry for a text of up to 64 KiB. */
export function entryBytes(source: Uint8Array, start: number, end: number): number {
  const length = end - start;
  if (length <= INT64_CHARS_MAX && parseInt64(source, start, end)) {
    return integerEntryBytes(int64.hi, int64.lo);
  }
  const size = length + (length < 64 ? 1 : length < 4096 ? 2 : 5);
  return size + sizeBytes(size);
}

export function integerEntryBytes(hi: number, lo: number): number {
  return SIZE[integerCode(hi, lo)]!;
}

/** The first byte of an integer entry, without its value bits. */
function integerCode(hi: number, lo: number): number {
  if (!isInt32(hi, lo)) return INTEGER_64;
  const value = lo | 0;
  if (value >= 0 && value < 128) return 0;
  if (value === (value << 19) >> 19) return INTEGER_13;
  if (value === (value << 16) >> 16) return INTEGER_16;
  return value === (value << 8) >> 8 ? INTEGER_24 : INTEGER_32;
}

/** Writes the entry for a text of up to 64 KiB. Returns the position after it. */
export function writeEntry(
  to: Uint8Array,
  toView: DataView,
  at: number,
  source: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): number {
  const length = end - start;
  if (length <= INT64_CHARS_MAX && parseInt64(source, start, end)) {
    return writeIntegerEntry(to, at, int64.hi, int64.lo);
  }
  if (length < 64) {
    to[at] = TEXT_6 | length;
    copyWords(toView, at + 1, view, start, length);
    to[at + 1 + length] = length + 1;
    return at + length + 2;
  }
  assert(length <= BIG_STRING_BYTES, "writeEntry: the text needs a block of its own");
  return writeText(to, toView, at, source, view, start, length);
}

/** Bytes of the entry that a text over 64 KiB has in Redis. */
export function longEntryBytes(length: number): number {
  return 5 + length + sizeBytes(5 + length);
}

/**
 * Writes an inline entry for a string of 64 bytes or more. Redis uses this form for any length, our
 * heap up to 64 KiB. Returns the offset after it.
 */
export function writeText(
  to: Uint8Array,
  toView: DataView,
  at: number,
  source: Uint8Array,
  view: DataView,
  start: number,
  length: number,
): number {
  let text = at + 2;
  if (length < 4096) {
    to[at] = TEXT_12 | (length >> 8);
    to[at + 1] = length;
  } else {
    to[at] = TEXT_32;
    toView.setUint32(at + 1, length, true);
    text = at + 5;
  }
  copyBytes(to, toView, text, source, view, start, length);
  return writeSize(to, text + length, text + length - at);
}

/** Writes the entry for an integer. Returns the position after it. */
export function writeIntegerEntry(to: Uint8Array, at: number, hi: number, lo: number): number {
  const code = integerCode(hi, lo);
  const size = SIZE[code]! - 1;
  if (code === 0) {
    to[at] = lo;
  } else if (code === INTEGER_13) {
    to[at] = INTEGER_13 | ((lo >> 8) & 31);
    to[at + 1] = lo;
  } else {
    to[at] = code;
    let rest = lo | 0;
    for (let i = 1; i < size; i++) {
      to[at + i] = rest;
      rest = i === 4 ? hi : rest >> 8;
    }
  }
  to[at + size] = size;
  return at + size + 1;
}

/** Writes an entry whose text is in a block of its own. Returns the position after it. */
export function writeReference(
  to: Uint8Array,
  at: number,
  pointer: number,
  length: number,
): number {
  to[at] = REFERENCE;
  for (let i = 0; i < 4; i++) {
    to[at + 1 + i] = pointer >> (8 * i);
    to[at + 5 + i] = length >> (8 * i);
  }
  to[at + 9] = REFERENCE_BYTES - 1;
  return at + REFERENCE_BYTES;
}

/**
 * An entry in a scratch buffer, used to search, to write once `length` bytes are free, or to move
 * an element between keys.
 */
export class Entry {
  readonly bytes: Uint8Array = new Uint8Array(BIG_STRING_BYTES + ENTRY_EXTRA_BYTES);
  readonly view: DataView = new DataView(this.bytes.buffer);
  length = 0;

  /** Encodes a text of up to 64 KiB. */
  encode(source: Uint8Array, view: DataView, start: number, end: number): void {
    this.length = writeEntry(this.bytes, this.view, 0, source, view, start, end);
  }

  encodeInteger(hi: number, lo: number): void {
    this.length = writeIntegerEntry(this.bytes, 0, hi, lo);
  }

  encodeReference(pointer: number, length: number): void {
    this.length = writeReference(this.bytes, 0, pointer, length);
  }

  copy(u8: Uint8Array, view: DataView, at: number): void {
    this.length = entryEnd(u8, at) - at;
    copyBytes(this.bytes, this.view, 0, u8, view, at, this.length);
  }

  /** Returns the position after what it wrote. */
  write(to: Uint8Array, toView: DataView, at: number): number {
    copyBytes(to, toView, at, this.bytes, this.view, 0, this.length);
    return at + this.length;
  }

  /** True if the entry at `at` is the same. */
  equals(u8: Uint8Array, view: DataView, at: number): boolean {
    const { bytes } = this;
    // The last byte before the back-length distinguishes most strings. If it matches, all earlier
    // bytes are safe to read.
    const end = this.length - 1;
    if (u8[at] !== bytes[0] || u8[at + end - 1] !== bytes[end - 1]) return false;
    let i = 1;
    for (const words = end - 3; i < words; i += 4) {
      if (view.getInt32(at + i, true) !== this.view.getInt32(i, true)) return false;
    }
    for (; i < end; i++) if (u8[at + i] !== bytes[i]) return false;
    return true;
  }

  /**
   * Position of the first equal entry from `from` to `end`, looking at every `stride`-th one only:
   * 1 for members, 2 for fields with values. -1 if there is none.
   */
  find(u8: Uint8Array, view: DataView, from: number, end: number, stride: number): number {
    const first = this.bytes[0]!;
    for (let at = from; at < end;) {
      let byte = u8[at]!;
      if (byte === first && this.equals(u8, view, at)) return at;
      for (let n = stride; ; byte = u8[at]!) {
        const size = SIZE[byte]!;
        at += size !== 0 ? size : longSize(u8, at);
        if (--n === 0) break;
      }
    }
    return -1;
  }
}

/**
 * An entry as text: a range of the source buffer or, for an integer, digits in a private buffer.
 * Instantiate at module level only.
 */
export class EntryText implements ViewedRange {
  source: Uint8Array;
  view: DataView;
  start = 0;
  end = 0;
  private readonly digits: Uint8Array = new Uint8Array(INT64_CHARS_MAX);
  private readonly digitsView: DataView = new DataView(this.digits.buffer);

  constructor() {
    this.source = this.digits;
    this.view = this.digitsView;
    keepScratch(this);
  }

  /** Reads an entry, which must not be a reference. */
  read(u8: Uint8Array, view: DataView, at: number): void {
    if (isIntegerEntry(u8, at)) {
      entryInteger(u8, at);
      this.source = this.digits;
      this.view = this.digitsView;
      this.start = 0;
      this.end = formatInt64(int64.hi, int64.lo, this.digits, 0);
      return;
    }
    assert(!isReference(u8, at), "EntryText: the text is in a block of its own");
    this.source = u8;
    this.view = view;
    this.start = textStart(u8, at);
    this.end = this.start + textLength(u8, at);
  }
}
