/**
 * A set member read from a request or a set, for a lookup, an insertion or a reply. Small sets
 * store integers in binary, and others as text; each form is derived from the other on demand.
 */
import type { Args } from "../../base/args.ts";
import { keepScratch, type ViewedRange } from "../../base/byte-range.ts";
import { formatInt64, INT64_CHARS_MAX, int64, parseInt64 } from "../../base/int64.ts";
import { SMALL_BYTES_MAX } from "../../keyspace/values/thresholds.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { Elements } from "../../structures/element.ts";
import type { Entry } from "../../structures/entry.ts";

/** The text is known, but has not been parsed as an integer. */
const TEXT = 0;
/** The text is known, and is not an integer. */
const WORD = 1;
/** Text and integer are known. */
const NUMBER = 2;
/** The integer is known, the text not made yet. */
const INTEGER = 3;

/** Instantiate at module level only. */
export class Member implements ViewedRange {
  /** The text. Valid only after `toText`. */
  source: Uint8Array;
  view: DataView;
  start = 0;
  end = 0;
  /** The integer. Valid only after `toInteger` returns true. */
  hi = 0;
  lo = 0;
  /** Its location: a small set and an offset, or 0 and a large set's element. */
  owner = 0;
  place = 0;
  private form = TEXT;
  private readonly digits: Uint8Array = new Uint8Array(INT64_CHARS_MAX);
  private readonly digitsView: DataView = new DataView(this.digits.buffer);

  constructor() {
    this.source = this.digits;
    this.view = this.digitsView;
    keepScratch(this);
  }

  takeArgument(args: Args, i: number): void {
    this.takeText(args.source(i), args.viewOf(i), args.start[i]!, args.end[i]!);
  }

  takeText(source: Uint8Array, view: DataView, start: number, end: number): void {
    this.source = source;
    this.view = view;
    this.start = start;
    this.end = end;
    this.form = TEXT;
  }

  /** Loads an element's name and location. */
  takeElement(elements: Elements, p: number): void {
    elements.readName(p, this);
    this.form = TEXT;
    this.owner = 0;
    this.place = p;
  }

  takeInteger(hi: number, lo: number): void {
    this.hi = hi;
    this.lo = lo;
    this.form = INTEGER;
  }

  /** Makes sure that `source`, `view`, `start` and `end` are the text. */
  toText(): void {
    if (this.form !== INTEGER) return;
    this.source = this.digits;
    this.view = this.digitsView;
    this.start = 0;
    this.end = formatInt64(this.hi, this.lo, this.digits, 0);
    this.form = NUMBER;
  }

  /** True if it is an integer, which is then in `hi` and `lo`. */
  toInteger(): boolean {
    if (this.form !== TEXT) return this.form !== WORD;
    if (this.end - this.start > INT64_CHARS_MAX || !parseInt64(this.source, this.start, this.end)) {
      this.form = WORD;
      return false;
    }
    this.hi = int64.hi;
    this.lo = int64.lo;
    this.form = NUMBER;
    return true;
  }

  reply(reply: Reply): void {
    if (this.form === INTEGER) reply.bulkInt64(this.hi, this.lo);
    else reply.bulkFrom(this.source, this.view, this.start, this.end - this.start);
  }

  get length(): number {
    this.toText();
    return this.end - this.start;
  }

  /** False if it is too long for any small set. */
  encode(entry: Entry): boolean {
    if (this.form >= NUMBER) {
      entry.encodeInteger(this.hi, this.lo);
      return true;
    }
    if (this.end - this.start > SMALL_BYTES_MAX) return false;
    entry.encode(this.source, this.view, this.start, this.end);
    return true;
  }
}
