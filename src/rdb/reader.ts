/**
 * Reads RDB objects piece by piece. A method that cannot read its piece returns false (`count` -1,
 * doubles NaN) and `problem` says why; everything fails then until the next `open`.
 *
 *   "short"   The input ends within the piece. When more arrives, `open` it again from the last
 *             good offset (see `at`). A DUMP payload has no more input.
 *   "bad"     No bytes after these would help.
 *   "full"    There is no memory for a string that was compressed.
 */

import { tryBytes } from "../base/allocate.ts";
import type { ViewedRange } from "../base/byte-range.ts";
import { equalBytes, writeDecimal } from "../base/bytes.ts";
import { parseDouble } from "../base/double.ts";
import { int64 } from "../base/int64.ts";
import { LARGE_BYTES, type MemoryBudget } from "../base/memory-budget.ts";
import { tryClaim } from "../base/working-memory.ts";
import { DISPUTED_BYTES_MIN, withBackLengths } from "./back-lengths.ts";
import { type Crc64, crc64, writeCrc64 } from "./crc64.ts";
import { lzfDecompress } from "./lzf.ts";
import {
  INTSET_HEADER_BYTES,
  LISTPACK_END,
  LISTPACK_HEADER_BYTES,
  LISTPACK_UNCOUNTED,
} from "./packs.ts";
import {
  LONG_LENGTH,
  LZF,
  newRdbString,
  RDB_LENGTH_BYTES_MAX,
  RDB_SHORT,
  type RdbString,
  readRdbLength,
  readRdbString,
} from "./strings.ts";

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(new ArrayBuffer(0));
/** Longest text of an int32. */
const DIGITS_MAX = 11;
/** Length bytes that encode NaN and the infinities in old sorted sets. */
const NOT_A_NUMBER = 253;
const INFINITE = 254;
const MINUS_INFINITE = 255;
/** A buffer that has grown beyond this for one string is not kept for the next. */
export const KEPT_BUFFER_BYTES: number = 8 * LARGE_BYTES;

export class RdbReader implements ViewedRange {
  /** The last string read. It points into the input or into a reused buffer. */
  source: Uint8Array = NO_BYTES;
  view: DataView = NO_VIEW;
  start = 0;
  end = 0;
  /** Elements of the listpack or intset that was read last; -1: a listpack does not say. */
  elements = 0;
  /** Bytes of each integer of the last intset read. */
  width = 0;
  /** Offset in the input of what is read next. */
  at = 0;
  problem: "none" | "short" | "bad" | "full" = "none";
  /** Whether to validate skipped data. That is unnecessary if it will be read later. */
  checksSkipped = true;
  /**
   * If set, `element` takes long strings from this map, by offset, instead of reading them. Each
   * has room to grow by the padding of a listpack.
   */
  longStrings: ReadonlyMap<number, ViewedRange> | null = null;
  /** Offset of a string missing from `longStrings`, which makes the input "short"; or -1. */
  longAt = -1;
  private input: Uint8Array = NO_BYTES;
  private inputView: DataView = NO_VIEW;
  private limit = 0;
  private readonly found: RdbString = newRdbString();
  private text: Uint8Array = new Uint8Array(DIGITS_MAX);
  private textView: DataView = new DataView(this.text.buffer);

  /** Starts reading `input` from `start` to `end`. `view` must use the same indices. */
  open(input: Uint8Array, view: DataView, start: number, end: number): void {
    this.input = input;
    this.inputView = view;
    this.at = start;
    this.limit = end;
    this.longAt = -1;
    this.problem = "none";
  }

  /** Frees the last string, if it took much memory to decompress. */
  releaseText(budget: MemoryBudget): void {
    if (this.text.length <= KEPT_BUFFER_BYTES) return;
    budget.dropped(this.text.length);
    this.source = this.text = new Uint8Array(DIGITS_MAX);
    this.view = this.textView = new DataView(this.text.buffer);
  }

  /** Returns to an earlier offset and clears `problem`. */
  rewind(to: number): void {
    this.at = to;
    this.longAt = -1;
    this.problem = "none";
  }

  get bytesLeft(): number {
    return this.limit - this.at;
  }

  private fail(problem: "short" | "bad" | "full"): false {
    if (this.problem === "none") this.problem = problem;
    return false;
  }

  /** True if `bytes` more bytes are available. */
  private has(bytes: number): boolean {
    if (this.problem !== "none") return false;
    return this.limit - this.at >= bytes || this.fail("short");
  }

  /** Advances to the offset that a function of strings.ts returned, or records its error. */
  private went(to: number): boolean {
    if (to < 0) return this.fail(to === RDB_SHORT ? "short" : "bad");
    this.at = to;
    return true;
  }

  /** A type, an opcode, a flag; -1 if there is none. */
  byte(): number {
    return this.has(1) ? this.input[this.at++]! : -1;
  }

  /** A length or another whole number; -1 if there is none. */
  count(): number {
    if (this.problem !== "none") return -1;
    const to = readRdbLength(this.input, this.at, this.limit, this.found);
    if (!this.went(to)) return -1;
    return this.found.length === LONG_LENGTH ? this.found.longLength : this.found.length;
  }

  /** Reads an unsigned 64-bit integer into `int64`. */
  uint64(): boolean {
    const { at, inputView } = this;
    const value = this.count();
    if (value < 0) return false;
    const isLong = this.at - at === RDB_LENGTH_BYTES_MAX;
    int64.hi = isLong ? inputView.getInt32(at + 1) : 0;
    int64.lo = isLong ? inputView.getUint32(at + 5) : value;
    return true;
  }

  /** Reads raw bytes, and points `start` and `end` at them. */
  raw(bytes: number): boolean {
    if (!this.has(bytes)) return false;
    this.source = this.input;
    this.view = this.inputView;
    this.start = this.at;
    this.at += bytes;
    this.end = this.at;
    return true;
  }

  /** Reads an 8-byte double. A stored double is never NaN. */
  double(): number {
    if (!this.has(8)) return Number.NaN;
    const value = this.inputView.getFloat64(this.at, true);
    this.at += 8;
    if (Number.isNaN(value)) this.fail("bad");
    return value;
  }

  /** A double as text with a length of one byte: scores of RDB type 3. */
  textDouble(): number {
    if (!this.has(1)) return Number.NaN;
    const length = this.input[this.at]!;
    if (length >= NOT_A_NUMBER) {
      this.at++;
      if (length === INFINITE) return Number.POSITIVE_INFINITY;
      if (length === MINUS_INFINITE) return Number.NEGATIVE_INFINITY;
      this.fail("bad");
      return Number.NaN;
    }
    if (!this.has(1 + length)) return Number.NaN;
    const start = this.at + 1;
    this.at = start + length;
    const value = parseDouble(this.input, start, this.at) ?? Number.NaN;
    if (Number.isNaN(value)) this.fail("bad");
    return value;
  }

  /** An integer of 8 bytes, low byte first, into `int64`. */
  int64(): boolean {
    if (!this.has(8)) return false;
    int64.lo = this.inputView.getUint32(this.at, true);
    int64.hi = this.inputView.getInt32(this.at + 4, true);
    this.at += 8;
    return true;
  }

  /** A string of any form, as text. */
  string(): boolean {
    if (this.problem !== "none") return false;
    const { found } = this;
    const to = readRdbString(this.input, this.at, this.limit, found);
    if (to < 0) return this.went(to);
    if (found.form === "plain") {
      this.source = this.input;
      this.view = this.inputView;
      this.start = found.start;
      this.end = found.end;
      return this.went(to);
    }
    if (found.form === "lzf" && !this.makeText(found.length)) return this.fail("full");
    this.source = this.text;
    this.view = this.textView;
    this.start = 0;
    this.end =
      found.form === "integer"
        ? writeDecimal(this.text, 0, found.value)
        : lzfDecompress(this.inputView, found.start, found.end, this.textView, 0);
    return this.went(to);
  }

  /** Like `string`, for a caller that can take over a staged string: see `StagedStrings`. */
  element(): boolean {
    const { longStrings } = this;
    if (longStrings === null || this.problem !== "none") return this.string();
    const text = longStrings.size === 0 ? undefined : longStrings.get(this.at);
    if (text !== undefined) {
      ({ source: this.source, view: this.view, start: this.start, end: this.end } = text);
      this.at++;
      return true;
    }
    if (this.peekLength() <= LARGE_BYTES) return this.string();
    this.longAt = this.at;
    return this.fail("short");
  }

  /** A copy of a part of the input. */
  copy(start: number, end: number): Uint8Array {
    return new Uint8Array(this.input.subarray(start, end));
  }

  /** The length of the next string, which stays unread: below 64 for an integer, -1 on failure. */
  peekLength(): number {
    const { at } = this;
    if (!this.has(1)) return -1;
    if (this.input[at] === LZF) {
      this.at++;
      this.count();
    }
    const length = this.count();
    this.at = at;
    return length;
  }

  /** Moves past a string without decompressing it. */
  skipString(): boolean {
    if (!this.has(1)) return false;
    const { at, found, input, limit } = this;
    if (this.checksSkipped || input[at] !== LZF)
      return this.went(readRdbString(input, at, limit, found));
    this.at++;
    const bytes = this.count();
    this.count();
    return this.raw(bytes);
  }

  private makeText(bytes: number): boolean {
    if (this.text.length >= bytes) return true;
    if (!tryClaim(bytes)) return false;
    const text = tryBytes(bytes);
    if (text === null) return false;
    this.text = text;
    this.textView = new DataView(this.text.buffer);
    return true;
  }

  /** Reads a listpack, and points `start` and `end` at its entries, which are not yet validated. */
  listpack(): boolean {
    return this.string() && this.openListpack();
  }

  /** Like `listpack`, for the string that was just read. */
  openListpack(): boolean {
    const { source, start, end } = this;
    const length = end - start;
    if (length <= LISTPACK_HEADER_BYTES || source[end - 1] !== LISTPACK_END)
      return this.fail("bad");
    if (this.view.getUint32(start, true) !== length) return this.fail("bad");
    const count = this.view.getUint16(start + 4, true);
    this.elements = count === LISTPACK_UNCOUNTED ? -1 : count;
    if (length >= DISPUTED_BYTES_MIN) this.padListpack();
    this.start += LISTPACK_HEADER_BYTES;
    this.end--;
    return true;
  }

  private padListpack(): void {
    const { source, start } = this;
    const pack = source.subarray(start, this.end);
    const long = this.longStrings
      ?.values()
      .find((one) => one.source === source && one.start === start);
    if (long !== undefined) {
      const padded = withBackLengths(pack, true, (bytes) => source.subarray(start, start + bytes));
      this.end = long.end = start + padded.length;
      return;
    }
    const padded = withBackLengths(pack, true);
    if (padded === pack) return;
    this.source = padded;
    this.view = new DataView(padded.buffer);
    this.start = 0;
    this.end = padded.length;
  }

  /**
   * Reads an intset, and points `start` and `end` at its integers. Their order is not yet checked.
   */
  intset(): boolean {
    if (!this.string()) return false;
    const { view, start, end } = this;
    if (end - start < INTSET_HEADER_BYTES) return this.fail("bad");
    this.width = view.getUint32(start, true);
    this.elements = view.getUint32(start + 4, true);
    if (this.width !== 2 && this.width !== 4 && this.width !== 8) return this.fail("bad");
    this.start += INTSET_HEADER_BYTES;
    return this.elements * this.width === end - this.start || this.fail("bad");
  }
}

const VERSION_BYTES = 2;
const SUM_BYTES = 8;

/** The version of Valkey 9. Earlier ones used the versions of Redis. */
export const VALKEY_VERSION = 80;
/** Valkey's RDB versions have three digits. Later versions are judged by their content. */
const VALKEY_VERSION_MAX = 999;
/** From this type on, Redis and Valkey use the same numbers for different things. */
const FIRST_DIVERGED_TYPE = 22;
/** Valkey does not use these type numbers, so we can write them in its format too. */
const NEWER_TYPES: readonly number[] = [26, 27, 28];
/** Offset added to Valkey's own type numbers. */
export const VALKEY_TYPES = 256;

/** The type that the first byte of a value stands for in a file or payload of this version. */
export function typeInVersion(code: number, version: number): number {
  if (version < VALKEY_VERSION || code < FIRST_DIVERGED_TYPE) return code;
  const isOurs = version === VALKEY_VERSION && NEWER_TYPES.includes(code);
  return isOurs ? code : VALKEY_TYPES + code;
}

/** RDB version of the payload that ends at `end`. */
export function payloadVersion(source: Uint8Array, end: number): number {
  const footer = end - VERSION_BYTES - SUM_BYTES;
  return source[footer]! | (source[footer + 1]! << 8);
}

const sum: Crc64 = { hi: 0, lo: 0 };
const expected = new Uint8Array(SUM_BYTES);

/** True for an intact DUMP payload of a supported version: see `RdbWriter.footer`. */
export function isPayload(
  source: Uint8Array,
  start: number,
  end: number,
  view?: DataView,
): boolean {
  const footer = end - VERSION_BYTES - SUM_BYTES;
  if (footer < start) return false;
  const version = payloadVersion(source, end);
  if (version > VALKEY_VERSION_MAX) return false;
  sum.hi = 0;
  sum.lo = 0;
  crc64(source, start, end - SUM_BYTES, sum, view);
  writeCrc64(sum, expected, 0);
  return equalBytes(source, end - SUM_BYTES, end, expected, 0, SUM_BYTES);
}
