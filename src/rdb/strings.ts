/**
 * Lengths and strings as RDB files and DUMP payloads hold them.
 *
 *   00llllll                       length below 64
 *   01llllll llllllll              length below 2^14, high byte first
 *   0x80, 4 bytes                  length below 2^32, high byte first
 *   0x81, 8 bytes                  any length, high byte first
 *
 * A string is a length and this many bytes, or one of
 *
 *   0xc0, 0xc1, 0xc2               decimal text of an integer of 1, 2 or 4 bytes, low byte first
 *   0xc3, length, length, bytes    LZF: first the length of the stream, then of the text
 */
import { CHUNK_BYTES_MAX } from "../limits.ts";
import { LZF_RATIO_MAX, lzfLength } from "./lzf.ts";

/** Longest header of a string that is not compressed, and of one that is. */
export const RDB_LENGTH_BYTES_MAX = 9;
export const RDB_LZF_HEADER_BYTES_MAX: number = 1 + 2 * RDB_LENGTH_BYTES_MAX;
/** Longest form of an integer. */
export const RDB_INTEGER_BYTES_MAX = 5;

/** Bytes of the longest string that can be kept. */
export const STRING_MAX: number = CHUNK_BYTES_MAX;

/** More than any string or input has. */
export const LONG_LENGTH = 0x7fffffff;

const INT8 = 0xc0;
const INT16 = 0xc1;
const INT32 = 0xc2;
export const LZF = 0xc3;
const ENCODED = 0xc0;
const LENGTH_32 = 0x80;
const LENGTH_64 = 0x81;

/** What `readRdbString` found. One object per reader, used again and again. */
export type RdbString = {
  form: "plain" | "integer" | "lzf";
  /** Bytes of the text, or of its LZF stream. */
  start: number;
  end: number;
  /** The decoded length; meaningless for an integer. */
  length: number;
  /**
   * The true length if `length` is LONG_LENGTH. Storing a large number in `length` would make V8
   * use doubles for lengths and offsets throughout the server.
   */
  longLength: number;
  /** The integer. */
  value: number;
};

export function newRdbString(): RdbString {
  return { form: "plain", start: 0, end: 0, length: 0, longLength: 0, value: 0 };
}

/** Returns the offset after what it wrote. */
export function writeRdbLength(to: Uint8Array, at: number, length: number): number {
  if (length < 64) {
    to[at] = length;
    return at + 1;
  }
  if (length < 1 << 14) {
    to[at] = 0x40 | (length >> 8);
    to[at + 1] = length & 0xff;
    return at + 2;
  }
  const bytes = length < 2 ** 32 ? 4 : 8;
  to[at] = bytes === 4 ? LENGTH_32 : LENGTH_64;
  let rest = length;
  for (let i = at + bytes; i > at; i--) {
    to[i] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return at + 1 + bytes;
}

/** The longest form of a length, for one of 64 bits. Returns the offset after it. */
export function writeRdbUint64(to: Uint8Array, at: number, hi: number, lo: number): number {
  to[at] = LENGTH_64;
  for (let i = 0; i < 4; i++) {
    to[at + 4 - i] = hi >> (8 * i);
    to[at + 8 - i] = lo >> (8 * i);
  }
  return at + RDB_LENGTH_BYTES_MAX;
}

/** Writes an int32 as an integer-encoded string. Returns the offset after it. */
export function writeRdbInteger(to: Uint8Array, at: number, value: number): number {
  const bytes = value === (value << 24) >> 24 ? 1 : value === (value << 16) >> 16 ? 2 : 4;
  to[at] = bytes === 1 ? INT8 : bytes === 2 ? INT16 : INT32;
  for (let i = 0; i < bytes; i++) to[at + 1 + i] = value >> (8 * i);
  return at + 1 + bytes;
}

/** The header of a compressed string. Returns the offset after it. */
export function writeRdbLzfHeader(
  to: Uint8Array,
  at: number,
  streamBytes: number,
  textBytes: number,
): number {
  to[at] = LZF;
  return writeRdbLength(to, writeRdbLength(to, at + 1, streamBytes), textBytes);
}

/** The input ended early. The read may succeed with more bytes. */
export const RDB_SHORT = -2;
/** The input is corrupt. More bytes cannot help. */
export const RDB_BAD = -1;

/**
 * Reads the length at `from[at, end)` into `found.length`. Returns the offset after it, RDB_SHORT
 * or RDB_BAD. As in Redis, the two high bits may both be set.
 */
export function readRdbLength(from: Uint8Array, at: number, end: number, found: RdbString): number {
  if (at >= end) return RDB_SHORT;
  const first = from[at]!;
  const kind = first >> 6;
  if (kind === 0 || kind === 3) {
    found.length = first & 63;
    return at + 1;
  }
  if (kind === 1) {
    if (at + 1 >= end) return RDB_SHORT;
    found.length = ((first & 63) << 8) | from[at + 1]!;
    return at + 2;
  }
  if (first !== LENGTH_32 && first !== LENGTH_64) return RDB_BAD;
  const after = at + (first === LENGTH_32 ? 5 : 9);
  if (after > end) return RDB_SHORT;
  let length = 0;
  for (let i = at + 1; i < after; i++) length = length * 256 + from[i]!;
  found.length = length < LONG_LENGTH ? length | 0 : LONG_LENGTH;
  found.longLength = length;
  return after;
}

/**
 * Reads the string at `from[at, end)` into `found`, its LZF stream checked. Returns the offset
 * after it, RDB_SHORT or RDB_BAD.
 */
export function readRdbString(from: Uint8Array, at: number, end: number, found: RdbString): number {
  if (at >= end) return RDB_SHORT;
  const first = from[at]!;
  if (first >= ENCODED) {
    return first === LZF
      ? readLzf(from, at + 1, end, found)
      : readInteger(from, first, at + 1, end, found);
  }
  const start = readRdbLength(from, at, end, found);
  if (start < 0) return start;
  if (found.length > STRING_MAX) return RDB_BAD;
  if (found.length > end - start) return RDB_SHORT;
  found.form = "plain";
  found.start = start;
  found.end = start + found.length;
  return found.end;
}

function readInteger(
  from: Uint8Array,
  kind: number,
  at: number,
  end: number,
  found: RdbString,
): number {
  if (kind > INT32) return RDB_BAD;
  const bytes = 1 << (kind - INT8);
  if (at + bytes > end) return RDB_SHORT;
  let value = 0;
  for (let i = 0; i < bytes; i++) value |= from[at + i]! << (8 * i);
  const unused = 32 - 8 * bytes;
  found.form = "integer";
  found.value = (value << unused) >> unused;
  return at + bytes;
}

function readLzf(from: Uint8Array, at: number, end: number, found: RdbString): number {
  const second = readRdbLength(from, at, end, found);
  if (second < 0) return second;
  const streamBytes = found.length;
  const start = readRdbLength(from, second, end, found);
  if (start < 0) return start;
  if (found.length > Math.min(streamBytes * LZF_RATIO_MAX, STRING_MAX)) return RDB_BAD;
  if (streamBytes > end - start) return RDB_SHORT;
  found.form = "lzf";
  found.start = start;
  found.end = start + streamBytes;
  if (found.length === 0) {
    // Redis ignores the LZF stream of an empty string.
    found.form = "plain";
    found.start = found.end;
  } else if (lzfLength(from, found.start, found.end) !== found.length) {
    return RDB_BAD;
  }
  return found.end;
}
