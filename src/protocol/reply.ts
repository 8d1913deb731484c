/**
 * Writes replies in RESP2 or RESP3 into one growing buffer. Handlers say what they answer; only
 * this file knows the protocol version.
 *
 * A string over BIG_STRING_BYTES in shared memory is not copied: `shared` cuts the output into
 * pieces, and the link writes the piece straight from the heap after the lock was released.
 *
 * All text is binary: one character per byte. Text of an error has no leading "-".
 */

import { tryBuffer } from "../base/allocate.ts";
import { copyLong, copyWords, latin1Bytes, writeLatin1 } from "../base/bytes.ts";
import { DOUBLE_CHARS_MAX, writeDouble } from "../base/double.ts";
import { formatInt64, INT64_CHARS_MAX } from "../base/int64.ts";
import { LARGE_BYTES, type MemoryBudget, UNLIMITED_MEMORY } from "../base/memory-budget.ts";
import { Slab } from "../base/slab.ts";
import { singleLine } from "../base/text.ts";
import { ERROR_CODE_BYTES_MAX, REPLY_BYTES_MAX } from "../limits.ts";

/** No element is shorter than three bytes. */
const ELEMENTS_MAX: number = Math.floor(REPLY_BYTES_MAX / 3);
const LONG_ELEMENTS = 4096;
const CR = 13;
const LF = 10;
const PARENTHESIS = 40;
const STAR = 42;
const PLUS = 43;
const MINUS = 45;
const COLON = 58;
const DOLLAR = 36;
const PERCENT = 37;
const TILDE = 126;
const GREATER = 62;
const COMMA = 44;
const HASH = 35;
const EQUALS = 61;
const BAR = 124;

/** Four bytes of a fixed reply, to be written at once. */
function wordOf(text: string): number {
  return new DataView(latin1Bytes(text).buffer).getInt32(0, true);
}

const NIL_BULK = wordOf("$-1\r");
const NIL_ARRAY = wordOf("*-1\r");
const NULL = wordOf("_\r\n\0");
const QUEUED_FIRST = wordOf("+QUE");
const QUEUED_SECOND = wordOf("UED\r");

/** Copies up to this long go by words, longer ones by `copyLong`, which allocates a view. */
const WORD_COPY_MAX = 256;
const INITIAL_BYTES = 65536;
/** Room for the short pieces that a handler writes after an overflow, and for an error. */
const DRAFT_SPARE_BYTES = 512;

/** "$", up to three digits, and two line ends. */
const BULK_EXTRA_BYTES = 8;
/** The first four bytes of bulk strings of up to 99 bytes, as a word. */
const BULK_HEADS: Int32Array = Int32Array.from({ length: 100 }, (_, n) => {
  const [a = 0, b = 0, c = 0, d = 0] = latin1Bytes(`$${n}\r\n`);
  return a | (b << 8) | (c << 16) | (d << 24);
});

const NOTHING = new Uint8Array(0);
const digits = new Uint8Array(DOUBLE_CHARS_MAX);

/** Bytes that stay where they are; `done` is called once they have been written. */
export type SharedBytes = {
  source: Uint8Array;
  start: number;
  end: number;
  done: () => void;
};

/** A piece of output that is not in the buffer. */
export type SharedPiece = SharedBytes & {
  /** Bytes of the buffer that go before it. */
  before: number;
};

const copies = new Slab(16384);

export class Reply {
  proto = 2;
  /** Bytes written so far. */
  length = 0;
  buffer: Uint8Array;
  /** Bytes of shared pieces waiting beside the buffer. */
  sharedBytes = 0;
  shared: SharedPiece[] = [];
  /** Most bytes that may be written before they are sent. */
  limit: number = REPLY_BYTES_MAX;
  /** More than that was: what was written is gone, and the connection must be closed. */
  isOverflown = false;
  /** Error replies written since the reader last set it to 0. */
  errors = 0;
  /** If set, gets the text of every error, also of those within the reply of a transaction. */
  errorLog: string[] | null = null;
  /** First word of the last error, for statistics. */
  lastErrorCode = "";
  /** Called before the elements of a long array, map or set are written. */
  onLong: (() => void) | null = null;
  /** The most bytes of a draft: see `beginDraft`. */
  draftBytesMax: number = Number.POSITIVE_INFINITY;
  /** The bytes that the last draft asked for when it was withdrawn; 0 if it was not. */
  missedBytes = 0;
  /** The budget is not asked, since the reply has elements that are removed already. */
  isBinding = false;
  /** Where the open draft begins, or -1; and `sharedBytes` at that point. */
  private draftAt = -1;
  private draftShared = 0;
  private view: DataView;
  private budget: MemoryBudget;

  constructor(budget: MemoryBudget = UNLIMITED_MEMORY) {
    this.budget = budget;
    this.buffer = new Uint8Array(new ArrayBuffer(INITIAL_BYTES));
    this.view = new DataView(this.buffer.buffer);
  }

  /** Exchanges everything with another reply. Each logged call of a store does this twice. */
  swap(other: Reply): void {
    const { buffer, errorLog, errors, isOverflown, length, limit, proto, shared, sharedBytes } =
      this;
    const {
      budget,
      draftAt,
      draftBytesMax,
      draftShared,
      isBinding,
      lastErrorCode,
      missedBytes,
      onLong,
      view,
    } = this;
    this.proto = other.proto;
    other.proto = proto;
    this.length = other.length;
    other.length = length;
    this.buffer = other.buffer;
    other.buffer = buffer;
    this.sharedBytes = other.sharedBytes;
    other.sharedBytes = sharedBytes;
    this.shared = other.shared;
    other.shared = shared;
    this.limit = other.limit;
    other.limit = limit;
    this.isOverflown = other.isOverflown;
    other.isOverflown = isOverflown;
    this.errors = other.errors;
    other.errors = errors;
    this.errorLog = other.errorLog;
    other.errorLog = errorLog;
    this.lastErrorCode = other.lastErrorCode;
    other.lastErrorCode = lastErrorCode;
    this.onLong = other.onLong;
    other.onLong = onLong;
    this.draftBytesMax = other.draftBytesMax;
    other.draftBytesMax = draftBytesMax;
    this.missedBytes = other.missedBytes;
    other.missedBytes = missedBytes;
    this.isBinding = other.isBinding;
    other.isBinding = isBinding;
    this.draftAt = other.draftAt;
    other.draftAt = draftAt;
    this.draftShared = other.draftShared;
    other.draftShared = draftShared;
    this.view = other.view;
    other.view = view;
    this.budget = other.budget;
    other.budget = budget;
  }

  /** Takes a fresh buffer: the old one belongs to a link now. */
  renew(): void {
    this.buffer = new Uint8Array(new ArrayBuffer(INITIAL_BYTES));
    this.view = new DataView(this.buffer.buffer);
    this.length = 0;
  }

  private room(bytes: number): number {
    const at = this.length;
    return at + bytes > this.buffer.length ? this.grow(at + bytes) : at;
  }

  private grow(bytes: number): number {
    let size = this.buffer.length * 2;
    while (size < bytes) size *= 2;
    if (bytes > this.limit) return this.overflow();
    const isDraft = this.draftAt >= 0;
    const isAllowed = !isDraft || (!this.isOverflown && bytes - this.draftAt <= this.draftBytesMax);
    const fits = isAllowed && (this.budget.mayFill(0, 0, bytes) || this.isBinding);
    const memory = fits ? tryBuffer(Math.min(size, REPLY_BYTES_MAX)) : null;
    if (memory === null && isDraft) this.missedBytes ||= bytes;
    if (memory === null) return this.overflow();
    this.moveTo(memory);
    // The rest fills without a check. If it needs the room of the old buffer, this frees that.
    if (bytes >= LARGE_BYTES) this.budget.reserveBuffer(Math.min(size - bytes, this.length));
    return this.length;
  }

  private moveTo(memory: ArrayBuffer): void {
    const buffer = new Uint8Array(memory);
    buffer.set(this.buffer.subarray(0, this.length));
    this.buffer = buffer;
    this.view = new DataView(buffer.buffer);
  }

  /**
   * Forgets what was written. The handler goes on, and short pieces are written over one another:
   * nothing may be thrown here, since a lock is held. The reply counts as a long one from then on,
   * so that nothing is run after the command.
   */
  private overflow(): number {
    if (this.missedBytes === 0) this.draftAt = -1;
    this.truncate(Math.max(this.draftAt, 0));
    this.isOverflown = true;
    this.sharedBytes = REPLY_BYTES_MAX;
    return this.length;
  }

  /** Begins a part that is withdrawn if it does not fit in memory, while earlier replies stay. */
  beginDraft(): void {
    this.missedBytes = 0;
    this.room(DRAFT_SPARE_BYTES);
    this.draftAt = this.isOverflown ? -1 : this.length;
    this.draftShared = this.sharedBytes;
  }

  /** Makes room in the draft for bytes that will be written after `endDraft`. */
  expect(bytes: number): void {
    if (this.draftAt < 0) return;
    if (bytes > this.draftBytesMax) this.missedBytes = bytes;
    else this.room(bytes);
  }

  /** False if the draft was withdrawn. True if there is none. */
  endDraft(): boolean {
    if (this.draftAt < 0) return true;
    // Keep room for the errors of later pops, as in a transaction.
    if (2 * this.length > LARGE_BYTES) this.room(INITIAL_BYTES);
    const { draftAt, draftShared } = this;
    if (draftAt < 0) return true;
    this.draftAt = -1;
    const bytes = this.length - draftAt + this.sharedBytes - draftShared;
    if (bytes > this.draftBytesMax) this.missedBytes ||= bytes;
    if (this.missedBytes === 0) return true;
    this.truncate(draftAt);
    this.isOverflown = false;
    this.sharedBytes = draftShared;
    return false;
  }

  /** A copy of what was written, with the pieces that are not in the buffer; lets go of these. */
  copy(): Uint8Array {
    const bytes = copies.take(this.length + this.sharedBytes);
    let at = 0;
    let from = 0;
    for (const { before, done, end, source, start } of this.shared.splice(0)) {
      bytes.set(this.buffer.subarray(from, before), at);
      at += before - from;
      from = before;
      copyLong(bytes, at, source, start, end - start);
      at += end - start;
      done();
    }
    copyLong(bytes, at, this.buffer, from, this.length - from);
    this.sharedBytes = 0;
    return bytes;
  }

  /** Forgets all that was written, and an overflow too. */
  discard(): void {
    this.truncate(0);
    this.isOverflown = false;
    this.sharedBytes = 0;
  }

  ok(): void {
    const at = this.room(5);
    const b = this.buffer;
    b[at] = PLUS;
    b[at + 1] = 79;
    b[at + 2] = 75;
    b[at + 3] = CR;
    b[at + 4] = LF;
    this.length = at + 5;
  }

  queued(): void {
    const at = this.room(9);
    this.view.setInt32(at, QUEUED_FIRST, true);
    this.view.setInt32(at + 4, QUEUED_SECOND, true);
    this.buffer[at + 8] = LF;
    this.length = at + 9;
  }

  simple(text: string): void {
    this.line(PLUS, text);
  }

  /** Line breaks in `text` become blanks, as Redis does. */
  error(text: string): void {
    this.errors++;
    this.errorLog?.push(text);
    const space = text.indexOf(" ");
    this.lastErrorCode = space < 0 || space > ERROR_CODE_BYTES_MAX ? "ERR" : text.slice(0, space);
    this.line(MINUS, singleLine(text));
  }

  private line(type: number, text: string): void {
    const n = text.length;
    let at = this.room(n + 3);
    if (this.isOverflown) return;
    const b = this.buffer;
    b[at++] = type;
    for (let i = 0; i < n; i++) b[at++] = text.charCodeAt(i);
    b[at++] = CR;
    b[at++] = LF;
    this.length = at;
  }

  /** A safe integer. */
  integer(n: number): void {
    this.prefixed(COLON, n);
  }

  int64(hi: number, lo: number): void {
    let at = this.room(24);
    const b = this.buffer;
    b[at] = COLON;
    at = formatInt64(hi, lo, b, at + 1);
    b[at] = CR;
    b[at + 1] = LF;
    this.length = at + 2;
  }

  private prefixed(type: number, n: number): void {
    let at = this.room(24);
    const b = this.buffer;
    b[at++] = type;
    if (n >= 0 && n < 10) {
      b[at++] = 48 + n;
    } else {
      at = decimal(b, at, n);
    }
    b[at] = CR;
    b[at + 1] = LF;
    this.length = at + 2;
  }

  /** A bulk string from bytes that may be in shared memory. */
  bulk(source: Uint8Array, start: number, end: number): void {
    const n = end - start;
    this.prefixed(DOLLAR, n);
    const at = this.room(n + 2);
    if (this.isOverflown) return;
    copyLong(this.buffer, at, source, start, n);
    this.endLine(at + n);
  }

  /** As `bulk`, for bytes of which there is a DataView: copies by words and allocates nothing. */
  bulkFrom(source: Uint8Array, view: DataView, from: number, n: number): void {
    if (n > WORD_COPY_MAX) {
      this.bulk(source, from, from + n);
      return;
    }
    const start = this.room(n + BULK_EXTRA_BYTES);
    if (this.isOverflown) return;
    const at = this.bulkHead(start, n);
    copyWords(this.view, at, view, from, n);
    this.endLine(at + n);
  }

  /** The text of an integer as a bulk string. */
  bulkInt64(hi: number, lo: number): void {
    const at = this.room(INT64_CHARS_MAX + BULK_EXTRA_BYTES);
    const b = this.buffer;
    const end = formatInt64(hi, lo, b, at + 4);
    const n = end - at - 4;
    // Most have up to nine digits, and so a length of one.
    if (n > 9) b.copyWithin(at + 5, at + 4, end);
    this.endLine(this.bulkHead(at, n) + n);
  }

  /** Writes what is in front of `n` bytes, up to 256 of them. Returns the position after it. */
  private bulkHead(at: number, n: number): number {
    if (n > 99) {
      this.buffer[at] = DOLLAR;
      return this.endHead(small(this.buffer, at + 1, n));
    }
    this.view.setInt32(at, BULK_HEADS[n]!, true);
    if (n < 10) return at + 4;
    this.buffer[at + 4] = LF;
    return at + 5;
  }

  private endHead(at: number): number {
    this.buffer[at] = CR;
    this.buffer[at + 1] = LF;
    return at + 2;
  }

  private endLine(at: number): void {
    this.length = this.endHead(at);
  }

  /** A bulk string that stays where it is; `done` is called when it has been written. */
  bulkShared(source: Uint8Array, start: number, end: number, done: () => void): void {
    this.bulkOf(NOTHING, { source, start, end, done }, NOTHING);
  }

  /** A bulk string of up to three parts, of which the second, if there is one, is not copied. */
  bulkOf(head: Uint8Array, body: SharedBytes | null, tail: Uint8Array): void {
    const bodyBytes = body === null ? 0 : body.end - body.start;
    this.prefixed(DOLLAR, head.length + bodyBytes + tail.length);
    this.raw(head);
    if (this.length + this.sharedBytes + bodyBytes > this.limit) this.overflow();
    if (this.isOverflown) {
      body?.done();
      return;
    }
    if (body !== null) {
      const { source, start, end, done } = body;
      this.shared.push({ before: this.length, source, start, end, done });
      this.sharedBytes += bodyBytes;
    }
    this.raw(tail);
    const at = this.room(2);
    this.buffer[at] = CR;
    this.buffer[at + 1] = LF;
    this.length = at + 2;
  }

  /** A bulk string from text. */
  text(text: string): void {
    const n = text.length;
    this.prefixed(DOLLAR, n);
    const at = this.room(n + 2);
    if (this.isOverflown) return;
    this.endLine(this.putText(at, text));
  }

  nil(): void {
    this.nothing(NIL_BULK);
  }

  /** No array, where there could be one. */
  nilArray(): void {
    this.nothing(NIL_ARRAY);
  }

  private nothing(inResp2: number): void {
    const at = this.room(5);
    const isResp3 = this.proto === 3;
    this.view.setInt32(at, isResp3 ? NULL : inResp2, true);
    this.buffer[at + 4] = LF;
    this.length = at + (isResp3 ? 3 : 5);
  }

  /** One that cannot fit overflows at once, before its elements take time and memory. */
  array(n: number): void {
    if (n > LONG_ELEMENTS) this.onLong?.();
    if (n > ELEMENTS_MAX) this.overflow();
    this.prefixed(STAR, n);
  }

  /** `n` pairs. */
  map(n: number): void {
    if (n > LONG_ELEMENTS) this.onLong?.();
    if (this.proto === 3) this.prefixed(PERCENT, n);
    else this.prefixed(STAR, 2 * n);
  }

  set(n: number): void {
    if (n > LONG_ELEMENTS) this.onLong?.();
    this.prefixed(this.proto === 3 ? TILDE : STAR, n);
  }

  push(n: number): void {
    this.prefixed(this.proto === 3 ? GREATER : STAR, n);
  }

  /** `n` pairs in front of a reply; RESP3 only. */
  attribute(n: number): void {
    this.prefixed(BAR, n);
  }

  double(x: number): void {
    const end = writeDouble(digits, 0, x);
    if (this.proto !== 3) {
      this.bulk(digits, 0, end);
      return;
    }
    let at = this.room(end + 3);
    const b = this.buffer;
    b[at++] = COMMA;
    for (let i = 0; i < end; i++) b[at++] = digits[i]!;
    b[at] = CR;
    b[at + 1] = LF;
    this.length = at + 2;
  }

  /** A double that is written otherwise. */
  doubleText(text: string): void {
    if (this.proto === 3) this.line(COMMA, text);
    else this.text(text);
  }

  /** A whole number of any length, as digits. */
  bigNumber(digits: string): void {
    if (this.proto === 3) this.line(PARENTHESIS, digits);
    else this.text(digits);
  }

  boolean(b: boolean): void {
    if (this.proto === 3) this.line(HASH, b ? "t" : "f");
    else this.integer(b ? 1 : 0);
  }

  /** `format` has three characters: "txt" or "mkd". */
  verbatim(text: string, format: string): void {
    if (this.proto !== 3) {
      this.text(text);
      return;
    }
    this.prefixed(EQUALS, text.length + 4);
    const at = this.room(text.length + 6);
    if (!this.isOverflown) this.length = this.putText(at, `${format}:${text}\r\n`);
  }

  /** Bytes that are a reply already. */
  raw(bytes: Uint8Array): void {
    const at = this.room(bytes.length);
    if (this.isOverflown) return;
    this.buffer.set(bytes, at);
    this.length = at + bytes.length;
  }

  /** Like `raw`, for long bytes that never change. Only the first and the last are copied. */
  rawShared(source: Uint8Array): void {
    const end = source.length - 1;
    this.raw(source.subarray(0, 1));
    this.shared.push({ before: this.length, source, start: 1, end, done() {} });
    this.sharedBytes += end - 1;
    this.raw(source.subarray(end));
  }

  private putText(at: number, text: string): number {
    return writeLatin1(this.buffer, at, text);
  }

  /** Begins an array or set whose length is not known yet. Returns what its end needs. */
  beginArray(): number {
    return this.length;
  }

  /** Puts the header of `n` elements in front of what was written since `beginArray`. */
  endArray(mark: number, n: number): void {
    this.putBefore(mark, `*${n}\r\n`);
  }

  /** As `endArray`, for a set. */
  endSet(mark: number, n: number): void {
    this.putBefore(mark, `${this.proto === 3 ? "~" : "*"}${n}\r\n`);
  }

  /** As `endArray`, with the header of a map of `n` pairs. */
  endMap(mark: number, n: number): void {
    this.putBefore(mark, this.proto === 3 ? `%${n}\r\n` : `*${2 * n}\r\n`);
  }

  private putBefore(mark: number, header: string): void {
    const end = this.room(header.length);
    if (this.isOverflown) return;
    this.buffer.copyWithin(mark + header.length, mark, end);
    this.putText(mark, header);
    this.length = end + header.length;
    for (const piece of this.shared) if (piece.before > mark) piece.before += header.length;
  }

  /** Whether the reply that began at `mark` is an error. */
  isErrorAt(mark: number): boolean {
    return this.length > mark && this.buffer[mark] === MINUS;
  }

  /** Like `truncate`, for such a reply. */
  retractError(mark: number): void {
    this.errors--;
    this.errorLog?.pop();
    this.truncate(mark);
  }

  /** Forgets everything written since `length` was `mark`. */
  truncate(mark: number): void {
    while (this.shared.length > 0 && (this.shared.at(-1)?.before ?? 0) > mark) {
      const piece = this.shared.pop();
      if (piece === undefined) break;
      this.sharedBytes -= piece.end - piece.start;
      piece.done();
    }
    this.length = mark;
  }
}

/** Writes a safe integer in decimal. Returns the index after it. */
function decimal(b: Uint8Array, at: number, n: number): number {
  let value = n;
  let start = at;
  if (value < 0) {
    b[start++] = MINUS;
    value = -value;
  }
  if (value < 0x7fffffff) return small(b, start, value | 0);
  const text = String(value);
  for (let i = 0; i < text.length; i++) b[start + i] = text.charCodeAt(i);
  return start + text.length;
}

function small(b: Uint8Array, at: number, value: number): number {
  let digits = 1;
  for (let limit = 10; value >= limit && digits < 10; limit *= 10) digits++;
  let left = value;
  for (let i = at + digits - 1; i >= at; i--) {
    const tenth = (left / 10) | 0;
    b[i] = 48 + left - tenth * 10;
    left = tenth;
  }
  return at + digits;
}
