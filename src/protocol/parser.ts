/**
 * The slow-path request parser: one per session, kept over reads. It takes what the fast path did
 * not: inline requests, requests cut anywhere, arguments of any length, everything malformed.
 *
 * It keeps its place, so that a byte is looked at once when it comes and once when it is copied.
 * Bytes of arguments are collected one after the other in `buffer`, and ranges in `args` point
 * there, except arguments over BIG_ARGUMENT_BYTES, which go straight into a block of the heap.
 *
 *   idle -> line of "*n" or inline -> (line of "$n" -> n bytes and two more) * n -> complete
 */

import type { Args, BigArgument } from "../base/args.ts";
import { copyBytes, copyLong } from "../base/bytes.ts";
import { int64, int64ToNumber, parseInt64 } from "../base/int64.ts";
import type { MemoryBudget } from "../base/memory-budget.ts";
import { bigStart, makeBigBlock } from "../keyspace/values/big-string.ts";
import { BIG_ARGUMENT_BYTES, INLINE_MAX, MULTIBULK_MAX, UNIT_BYTES } from "../limits.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT } from "../memory/layout.ts";
import { splitInline } from "./inline.ts";

export const COMPLETE = 1;
export const NEED_MORE = 2;
export const FAILED = 3;
/** There is no room for a long argument: feed the rest again later. */
export const NO_ROOM = 4;
/** More has come of one argument, or is its end, than the limit allows. */
export const OVER_LIMIT = 5;

const LF = 10;
const CR = 13;
const STAR = 42;
const DOLLAR = 36;
const ZERO = 48;
/** `$0`, and two line ends. */
const ARGUMENT_BYTES_MIN = 6;
/** With fewer arguments left, `takeWhole` is not worth its view of the chunk. */
const WHOLE_ARGUMENTS_MIN = 8;

const IDLE = 0;
const HEADER = 1;
const INLINE = 2;
const BULK_LINE = 3;
const BULK = 4;
/** The length of a long argument is known, and it has no block yet. */
const BULK_ROOM = 5;

/** An argument's start, end, slot and hash. */
const ARGUMENT_BYTES = 16;
const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);
/** A buffer of this size is given up between requests. */
const BORROWED_FROM = 16384;
/**
 * For each thread's heap, the buffers that were given up. The next long requests borrow them, since
 * a new buffer for each would cause one full garbage collection after another.
 */
const spares: WeakMap<Heap, { readonly buffers: Uint8Array[]; bytes: number }> = new WeakMap();
const SPARE_BYTES_MAX: number = 256 << 10;
const ALL_SPARES_BYTES_MAX: number = 3 << 20;

export type ParserLimits = {
  /** proto-max-bulk-len. */
  bulkMax: number;
  /** client-query-buffer-limit: most bytes of one argument and its "\r\n" that are received. */
  queryMax: number;
  /** A session that has to authenticate may only send short requests. */
  unauthenticated: boolean;
  /** Whether a long argument may have a block. */
  admitLong(bytes: number): MemoryVerdict;
};

/** What `admitLong` and the server's gate for memory say. Only the type checker sees the tag. */
export type MemoryVerdict = number & { readonly tag: "MemoryVerdict" };

export const ADMITTED = 0 as MemoryVerdict;
export const REFUSED = 1 as MemoryVerdict;
/** The session is to be parked, and resumed when it should try again. */
export const LATER = 2 as MemoryVerdict;

export class Parser {
  readonly args: Args;
  /** Index after the bytes that `feed` took. */
  consumed = 0;
  /** Text after "ERR Protocol error: " after FAILED. */
  error = "";
  /** Where in its chunk a zero byte was first met in a line; else -1. */
  zeroAt = -1;
  /** Bytes looked at, for the bound of twice the bytes received. */
  scanned = 0;
  private readonly heap: Heap;
  private state = IDLE;
  private buffer: Uint8Array = NO_BYTES;
  private view: DataView = NO_VIEW;
  private used = 0;
  /** Bytes of the line under way that are in `buffer` after `used`. */
  private lineBytes = 0;
  private wanted = 0;
  private bulkLength = 0;
  private bulkLeft = 0;
  private big: BigArgument | null = null;
  private bigAt = 0;
  private bigBytes = 0;
  /** Bytes of the arguments that are complete. */
  argumentBytes = 0;

  constructor(heap: Heap, args: Args) {
    this.heap = heap;
    this.args = args;
  }

  /** True between requests: nothing of an unfinished one is held. */
  get idle(): boolean {
    return this.state === IDLE;
  }

  /** Bytes of an unfinished request after its last complete argument. */
  get unparsed(): number {
    if (this.state === IDLE) return 0;
    return this.used + this.lineBytes + this.bigBytes - this.argumentBytes;
  }

  /** Bytes of a request that are not in heap blocks of their own. */
  get buffered(): number {
    return this.state === IDLE ? 0 : this.used + this.lineBytes;
  }

  /** Bytes that the request under way has, or has a block for, until `finish`. */
  get heldBytes(): number {
    return this.argumentBytes + (this.big === null ? this.unparsed : this.bulkLength);
  }

  /** Looks up the first word of the request under way. Null until that word has arrived. */
  firstWord<T>(table: { lookup(source: Uint8Array, start: number, end: number): T }): T | null {
    const { args } = this;
    const isThere = this.state !== IDLE && args.count > 0 && !args.bigs?.[0];
    return isThere ? table.lookup(this.buffer, args.start[0]!, args.end[0]!) : null;
  }

  /** Bytes of memory that are taken for requests, heap blocks included. */
  get capacity(): number {
    const { args, big, heap, buffer } = this;
    if (big === null && args.bigs === null) return buffer.length;
    let units = big === null || big.block === 0 ? 0 : heap.blockUnits(big.block);
    if (args.bigs !== null) {
      for (const one of args.bigs) if (one && one.block !== 0) units += heap.blockUnits(one.block);
    }
    return buffer.length + units * UNIT_BYTES;
  }

  /** False if the container has no room for this much more of the request under way. */
  mayTake(bytes: number, budget: MemoryBudget): boolean {
    if (this.state === IDLE) return true;
    const { args, big } = this;
    if (big !== null)
      return big.block === 0 || budget.mayFill(this.bigBytes, this.bulkLength + bytes, bytes);
    const more = Math.min(this.wanted - args.count, bytes / ARGUMENT_BYTES_MIN) * ARGUMENT_BYTES;
    return (
      budget.mayFill(this.buffered, this.buffer.length, bytes) &&
      budget.mayFill(args.count * ARGUMENT_BYTES, args.start.length * ARGUMENT_BYTES, more)
    );
  }

  /**
   * Takes bytes `start..end` until a request is complete. With COMPLETE the request is in `args`;
   * one of no arguments, which Redis ignores, has count 0.
   */
  feed(chunk: Uint8Array, start: number, end: number, limits: ParserLimits): number {
    let at = start;
    if (this.state === IDLE) {
      if (at === end) return this.stop(at, NEED_MORE);
      this.begin(chunk[at]!);
    }
    for (;;) {
      if (this.state === BULK_ROOM && !this.getsBlock(limits)) return this.stop(at, NO_ROOM);
      if (this.state === BULK) {
        at = this.takeBulk(chunk, at, end);
        const received = this.bulkLength + 2 - this.bulkLeft;
        if (received > limits.queryMax) return this.stop(at, OVER_LIMIT);
        if (this.bulkLeft > 0) return this.stop(at, NEED_MORE);
        this.finishArgument();
        if (this.wanted - this.args.count >= WHOLE_ARGUMENTS_MIN && !limits.unauthenticated)
          at = this.takeWhole(chunk, at, end, limits);
        if (this.args.count === this.wanted) return this.complete(at);
        this.state = BULK_LINE;
      }
      const after = this.takeLine(chunk, at, end);
      if (after < 0) {
        this.consumed = end;
        return this.lineBytes > INLINE_MAX ? this.fail(this.tooLong()) : NEED_MORE;
      }
      at = after;
      this.consumed = at;
      const result = this.lineDone(limits);
      if (result !== 0) return result;
    }
  }

  /** Takes the short, well-formed arguments that lie whole in the chunk. Returns where they end. */
  private takeWhole(chunk: Uint8Array, start: number, end: number, limits: ParserLimits): number {
    const { args } = this;
    const first = args.count;
    const last = Math.min(this.wanted, first + Math.floor((end - start) / ARGUMENT_BYTES_MIN));
    const longest = Math.min(BIG_ARGUMENT_BYTES, limits.bulkMax, limits.queryMax - 2);
    let at = start;
    let bytes = 0;
    args.reserve(last);
    while (args.count < last && at + ARGUMENT_BYTES_MIN <= end && chunk[at] === DOLLAR) {
      let length = chunk[at + 1]! - ZERO;
      let cr = at + 2;
      if (length >>> 0 > 9) break;
      while (length > 0 && length <= longest && cr < end && (chunk[cr]! - ZERO) >>> 0 <= 9)
        length = length * 10 + chunk[cr++]! - ZERO;
      if (length > longest || cr + length + 4 > end || chunk[cr] !== CR) break;
      args.start[args.count] = cr + 2;
      args.end[args.count++] = cr + 2 + length;
      bytes += length;
      at = cr + length + 4;
    }
    this.scanned += at - start;
    if (args.count > first) this.copyArguments(chunk, first, bytes);
    return at;
  }

  /** Moves the arguments from `first` on, which have so many bytes, from the chunk to `buffer`. */
  private copyArguments(chunk: Uint8Array, first: number, bytes: number): void {
    const { count, end, start } = this.args;
    const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.length);
    this.reserve(bytes);
    this.argumentBytes += bytes;
    for (let i = first; i < count; i++) {
      const length = end[i]! - start[i]!;
      copyBytes(this.buffer, this.view, this.used, chunk, view, start[i]!, length);
      start[i] = this.used;
      this.used += length;
      end[i] = this.used;
    }
  }

  private begin(first: number): void {
    this.state = first === STAR ? HEADER : INLINE;
    this.used = 0;
    this.lineBytes = 0;
    this.bigBytes = 0;
    this.argumentBytes = 0;
    this.zeroAt = -1;
    this.args.count = 0;
    this.args.bigs = null;
  }

  /**
   * Adds bytes to the line under way up to its end. Returns the index after the line, or -1 when
   * the chunk ends before it. A multibulk line ends with "\r" and whatever byte follows; an inline
   * one with "\n".
   */
  private takeLine(chunk: Uint8Array, start: number, end: number): number {
    const multibulk = this.state !== INLINE;
    const wasCut =
      multibulk && this.lineBytes > 0 && this.buffer[this.used + this.lineBytes - 1] === CR;
    if (wasCut) {
      if (start === end) return -1;
      this.lineBytes--;
      return start + 1;
    }
    const stop = multibulk ? CR : LF;
    let at = start;
    for (; at < end && chunk[at] !== stop; at++) {
      if (chunk[at] === 0 && this.zeroAt < 0) this.zeroAt = at;
    }
    this.scanned += at - start;
    const found = at < end;
    const keep = found && (!multibulk || at + 1 < end) ? at : found ? at + 1 : at;
    this.append(chunk, start, keep);
    this.lineBytes += keep - start;
    if (!found || (multibulk && at + 1 >= end)) return -1;
    return multibulk ? at + 2 : at + 1;
  }

  private lineDone(limits: ParserLimits): number {
    const from = this.used;
    const length = this.lineBytes;
    this.lineBytes = 0;
    if (length > INLINE_MAX) return this.fail(this.tooLong());
    if (this.state === INLINE) return this.inlineDone(from, length);
    const b = this.buffer;
    if (this.state === HEADER) {
      const known = parseInt64(b, from + 1, from + length);
      const count = known ? int64ToNumber(int64.hi, int64.lo) : 0;
      if (!known || count > MULTIBULK_MAX) return this.fail("invalid multibulk length");
      if (count > 10 && limits.unauthenticated)
        return this.fail("unauthenticated multibulk length");
      if (count <= 0) return this.complete(this.consumed);
      this.wanted = count;
      this.state = BULK_LINE;
      return 0;
    }
    const first = length > 0 ? b[from]! : CR;
    if (first !== DOLLAR) return this.fail(`expected '$', got '${String.fromCharCode(first)}'`);
    const known = parseInt64(b, from + 1, from + length);
    const bytes = known ? int64ToNumber(int64.hi, int64.lo) : 0;
    if (!known || bytes < 0 || bytes > limits.bulkMax) return this.fail("invalid bulk length");
    if (bytes > 16384 && limits.unauthenticated) return this.fail("unauthenticated bulk length");
    this.beginArgument(bytes);
    return 0;
  }

  private beginArgument(bytes: number): void {
    const i = this.args.count;
    this.args.reserve(Math.min(this.wanted, i + 1));
    this.state = bytes <= BIG_ARGUMENT_BYTES ? BULK : BULK_ROOM;
    this.bulkLength = bytes;
    this.bulkLeft = bytes + 2;
    this.args.start[i] = this.used;
  }

  /** Gives a long argument its block, or none if there is no memory. False if it is to wait. */
  private getsBlock(limits: ParserLimits): boolean {
    const bytes = this.bulkLength;
    // What will not come to its end needs no place to stay.
    const verdict = bytes + 2 > limits.queryMax ? REFUSED : limits.admitLong(bytes);
    if (verdict === LATER) return false;
    this.state = BULK;
    const block = verdict === ADMITTED ? makeBigBlock(this.heap, bytes) : 0;
    const source = block === 0 ? NO_BYTES : this.heap.u8[block >>> CHUNK_SHIFT]!;
    const view = block === 0 ? NO_VIEW : this.heap.view[block >>> CHUNK_SHIFT]!;
    this.big = { block, source, view };
    this.bigAt = block === 0 ? 0 : bigStart(block);
    return true;
  }

  private takeBulk(chunk: Uint8Array, start: number, end: number): number {
    const stop = Math.min(end, start + this.bulkLeft);
    const body = Math.min(stop, start + Math.max(0, this.bulkLeft - 2));
    if (body > start) {
      if (this.big === null) {
        this.append(chunk, start, body);
        this.used += body - start;
      } else if (this.big.block !== 0) {
        copyLong(this.big.source, this.bigAt, chunk, start, body - start);
        this.bigAt += body - start;
        this.bigBytes += body - start;
      }
      this.scanned += body - start;
    }
    this.bulkLeft -= stop - start;
    return stop;
  }

  private finishArgument(): void {
    const { args, big } = this;
    const i = args.count;
    if (big === null) {
      args.end[i] = this.used;
    } else {
      const start = big.block === 0 ? 0 : bigStart(big.block);
      args.start[i] = start;
      args.end[i] = big.block === 0 ? 0 : start + this.bulkLength;
      args.bigs ??= [];
      while (args.bigs.length < i) args.bigs.push(null);
      args.bigs[i] = big;
      this.big = null;
    }
    this.argumentBytes += this.bulkLength;
    args.count = i + 1;
  }

  private inlineDone(from: number, length: number): number {
    const b = this.buffer;
    if (this.zeroAt >= 0) return this.fail("NUL byte in inline request");
    const end = length > 0 && b[from + length - 1] === CR ? from + length - 1 : from + length;
    // Splitting never makes text longer, so the words may take the place of the line.
    if (!splitInline(b, from, end, this.args)) return this.fail("unbalanced quotes in request");
    this.argumentBytes = this.args.count === 0 ? 0 : length;
    return this.complete(this.consumed);
  }

  private append(chunk: Uint8Array, start: number, end: number): void {
    this.reserve(end - start);
    copyLong(this.buffer, this.used + this.lineBytes, chunk, start, end - start);
  }

  private reserve(bytes: number): void {
    const at = this.used + this.lineBytes;
    const needed = at + bytes;
    if (needed > this.buffer.length) {
      let size = Math.max(1024, this.buffer.length * 2);
      while (size < needed) size *= 2;
      const bigger = this.takeSpare(size) ?? new Uint8Array(size);
      bigger.set(this.buffer.subarray(0, at));
      this.buffer = bigger;
      this.view = new DataView(bigger.buffer);
    }
  }

  /** Drops a spare that is too small, so that the spares follow the size of the requests. */
  private takeSpare(bytes: number): Uint8Array | null {
    if (bytes < BORROWED_FROM || bytes > SPARE_BYTES_MAX) return null;
    const own = spares.get(this.heap);
    const spare = own?.buffers.pop();
    if (spare === undefined) return null;
    own!.bytes -= spare.length;
    return bytes > spare.length ? null : spare;
  }

  private keepSpare(): void {
    const { buffer, heap } = this;
    if (!spares.has(heap)) spares.set(heap, { buffers: [], bytes: 0 });
    const own = spares.get(heap)!;
    if (buffer.length > SPARE_BYTES_MAX || own.bytes + buffer.length > ALL_SPARES_BYTES_MAX) return;
    own.buffers.push(buffer);
    own.bytes += buffer.length;
  }

  private tooLong(): string {
    if (this.state === INLINE) return "too big inline request";
    return this.state === HEADER ? "too big mbulk count string" : "too big bulk count string";
  }

  private complete(at: number): number {
    this.args.buffer = this.buffer;
    this.args.view = this.view;
    this.state = IDLE;
    this.used = 0;
    this.lineBytes = 0;
    return this.stop(at, COMPLETE);
  }

  private fail(text: string): number {
    this.error = text;
    this.release();
    return FAILED;
  }

  private stop(at: number, result: number): number {
    this.consumed = at;
    return result;
  }

  /** True if an argument had no room in the heap: the request must be answered with -OOM. */
  get outOfMemory(): boolean {
    return this.args.bigs?.some((big) => big !== null && big.source.length === 0) ?? false;
  }

  /** After a request ran: frees the blocks that no handler took over, and a buffer that grew. */
  finish(): void {
    const { bigs } = this.args;
    this.argumentBytes = 0;
    if (bigs !== null) {
      for (const big of bigs) if (big && big.block !== 0) this.heap.freeLarge(big.block);
      this.args.bigs = null;
    }
    if (this.buffer.length >= BORROWED_FROM) {
      this.keepSpare();
      this.giveUp();
    }
    this.args.shrink();
  }

  /** For a client that has been silent: gives up the room that holds nothing. */
  trim(): void {
    const held = this.buffered;
    if (held === 0) {
      this.giveUp();
    } else if (held < this.buffer.length) {
      if (this.buffer.length >= BORROWED_FROM) this.keepSpare();
      this.buffer = this.buffer.slice(0, held);
      this.view = new DataView(this.buffer.buffer);
    }
  }

  /** The buffer holds nothing that will be read. */
  private giveUp(): void {
    const { args } = this;
    this.buffer = NO_BYTES;
    this.view = NO_VIEW;
    // They point to the buffer of the last request.
    args.buffer = NO_BYTES;
    args.view = NO_VIEW;
  }

  /** Gives up whatever is held: the session ends. */
  release(): void {
    if (this.big !== null && this.big.block !== 0) this.heap.freeLarge(this.big.block);
    this.big = null;
    this.finish();
    this.state = IDLE;
    this.used = 0;
    this.lineBytes = 0;
  }
}
