/**
 * Turns the reply of a call, which is written in RESP3, into JavaScript values. The locks are
 * released by then: nothing is made on the JavaScript heap while one is held.
 *
 *   simple and bulk strings, verbatim text   string, or Buffer where bytes are asked for
 *   integers     number while safe, else bigint      big numbers   bigint      doubles   number
 *   null         null                                booleans      boolean
 *   arrays, sets Array                               maps          Map
 *   errors       thrown as StoreError; within an array, the StoreError itself
 *   text that is longer than a string can be      StoreError, code TOOLONG
 */

import { StoreError } from "../api/errors.ts";
import { textOf } from "../api/text.ts";
import { BIG_ARGUMENT_BYTES } from "../limits.ts";
import type { Reply, SharedBytes } from "../protocol/reply.ts";
import type { HeapWork } from "./request.ts";

const CR = 13;
const BANG = 33;
const HASH = 35;
const DOLLAR = 36;
const PERCENT = 37;
const LEFT_PARENTHESIS = 40;
const STAR = 42;
const PLUS = 43;
const COMMA = 44;
const MINUS = 45;
const COLON = 58;
const EQUALS = 61;
const GREATER = 62;
const UNDERSCORE = 95;
const BAR = 124;
const TILDE = 126;
const LOWER_T = 116;
const ZERO = 48;

/** "txt:" in front of verbatim text. */
const FORMAT_BYTES = 4;
/** An integer with at most this many digits is always a safe number. */
const SAFE_DIGITS = 15;
const LOOP_BYTES_MAX = 32;

export class ReplyReader {
  private readonly reply: Reply;
  private readonly work: HeapWork;
  private at = 0;
  /** The index of the reply's next piece that is stored in the heap. */
  private piece = 0;

  constructor(reply: Reply, work: HeapWork) {
    this.reply = reply;
    this.work = work;
  }

  /** Text, or null. */
  text(): string | null {
    const { reply } = this;
    const b = reply.buffer;
    if (b[0] !== DOLLAR || reply.shared.length > 0) return this.value(false) as string | null;
    let at = 1;
    while (b[at] !== CR) at++;
    const text = textOf(b, at + 2, reply.length - 2);
    reply.length = 0;
    return text;
  }

  /** A copy of the bytes, or null. */
  buffer(): Buffer | null {
    return this.value(true) as Buffer | null;
  }

  integer(): number | bigint {
    const { reply } = this;
    const b = reply.buffer;
    const end = reply.length - 2;
    if (b[0] !== COLON || end > SAFE_DIGITS) return this.value(false) as number | bigint;
    reply.length = 0;
    const isNegative = b[1] === MINUS;
    let n = 0;
    for (let at = isNegative ? 2 : 1; at < end; at++) n = n * 10 + b[at]! - ZERO;
    return isNegative ? -n : n;
  }

  /** True for +OK, false for null. */
  isOk(): boolean {
    const { reply } = this;
    if (reply.buffer[0] !== PLUS) return this.value(false) !== null;
    reply.length = 0;
    return true;
  }

  /** The whole reply, with bytes for strings if `asBuffers`. */
  value(asBuffers: boolean): unknown {
    const { reply } = this;
    if (reply.buffer[0] === COLON && reply.length - 2 <= SAFE_DIGITS) return this.integer();
    this.at = 0;
    this.piece = 0;
    let value: unknown;
    try {
      value = this.read(asBuffers);
    } finally {
      // Releases the pinned blocks.
      if (reply.shared.length > 0) this.work(() => reply.truncate(-1));
      reply.length = 0;
    }
    if (value instanceof StoreError) throw value;
    return value;
  }

  /** Several replies, none with a piece in the heap. Strings are Buffers, errors are not thrown. */
  all(): unknown[] {
    const { reply } = this;
    const values: unknown[] = [];
    for (this.at = 0; this.at < reply.length; ) values.push(this.read(true));
    if (reply.length > BIG_ARGUMENT_BYTES) reply.renew();
    reply.length = 0;
    return values;
  }

  private read(asBuffers: boolean): unknown {
    const b = this.reply.buffer;
    const type = b[this.at++]!;
    switch (type) {
      case PLUS: {
        const line = this.line();
        return asBuffers ? Buffer.from(line, "utf8") : line;
      }
      case MINUS:
        return new StoreError(this.line());
      case COLON:
        return integerOf(this.line());
      case DOLLAR:
        return this.bulk(this.count(), 0, asBuffers);
      case EQUALS:
        return this.bulk(this.count(), FORMAT_BYTES, asBuffers);
      case BANG:
        return new StoreError(this.bulk(this.count(), 0, false) as string);
      case UNDERSCORE:
        this.line();
        return null;
      case COMMA:
        return doubleOf(this.line());
      case HASH:
        return this.line().charCodeAt(0) === LOWER_T;
      case LEFT_PARENTHESIS:
        return BigInt(this.line());
      default:
        return this.readAggregate(type, asBuffers);
    }
  }

  private readAggregate(type: number, asBuffers: boolean): unknown {
    const n = this.count();
    if (type === PERCENT) {
      const map = new Map<unknown, unknown>();
      for (let i = 0; i < n; i++) {
        const key = this.read(asBuffers);
        map.set(key, this.read(asBuffers));
      }
      return map;
    }
    if (type === BAR) {
      for (let i = 0; i < 2 * n; i++) this.read(asBuffers);
      return this.read(asBuffers);
    }
    if (type !== STAR && type !== TILDE && type !== GREATER) throw new Error("not a reply");
    if (n < 0) return null;
    const list: unknown[] = [];
    for (let i = 0; i < n; i++) list.push(this.read(asBuffers));
    return list;
  }

  private line(): string {
    const { buffer } = this.reply;
    const start = this.at;
    let end = start;
    while (buffer[end] !== CR) end++;
    this.at = end + 2;
    return textOf(buffer, start, end);
  }

  private count(): number {
    return Number(this.line());
  }

  /** Assembles a string from the bytes before `piece`, the piece itself, and the bytes after it. */
  private joined(piece: SharedBytes, head: number, length: number): Uint8Array {
    const { buffer } = this.reply;
    const tail = length - head - (piece.end - piece.start);
    const whole = new Uint8Array(length);
    whole.set(buffer.subarray(this.at, this.at + head));
    whole.set(piece.source.subarray(piece.start, piece.end), head);
    whole.set(buffer.subarray(this.at + head, this.at + head + tail), length - tail);
    return whole;
  }

  private bulk(length: number, skip: number, asBuffers: boolean): string | Buffer | null {
    if (length < 0) return null;
    const { reply } = this;
    const piece = reply.shared[this.piece];
    const head = piece === undefined ? 0 : piece.before - this.at;
    const body = piece === undefined ? 0 : piece.end - piece.start;
    let source = reply.buffer;
    let start = this.at;
    // A piece further on than that belongs to a later string.
    if (piece === undefined || head + body > length) {
      this.at += length + 2;
    } else {
      source = piece.source;
      start = piece.start;
      if (body < length) {
        source = this.joined(piece, head, length);
        start = 0;
      }
      this.piece++;
      this.at += length - body + 2;
    }
    const end = start + length;
    start += skip;
    if (!asBuffers) return textOf(source, start, end);
    return bytesOf(source, start, end);
  }
}

function bytesOf(source: Uint8Array, start: number, end: number): Buffer {
  const n = end - start;
  const bytes = Buffer.allocUnsafe(n);
  // For a few bytes, a loop is cheaper than creating a view.
  if (n > LOOP_BYTES_MAX) bytes.set(source.subarray(start, end));
  else for (let i = 0; i < n; i++) bytes[i] = source[start + i]!;
  return bytes;
}

function integerOf(line: string): number | bigint {
  const n = Number(line);
  return Number.isSafeInteger(n) ? n : BigInt(line);
}

function doubleOf(line: string): number {
  if (line === "inf") return Number.POSITIVE_INFINITY;
  return line === "-inf" ? Number.NEGATIVE_INFINITY : Number(line);
}
