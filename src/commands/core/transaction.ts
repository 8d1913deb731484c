/**
 * What a connection has of a transaction: the requests that it has queued since MULTI, and the keys
 * that it watches. The queue is one buffer, kept for the next transaction while it is small. Each
 * request in it has these words, and then its bytes as they were sent:
 *
 *   count, isVerbatim, slot and hash of its only key, start of argument 0, its end, start of 1, ...
 */

import { Args, type BigArgument } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyBytes } from "../../base/bytes.ts";
import type { MemoryBudget } from "../../base/memory-budget.ts";
import type { Heap } from "../../memory/heap.ts";
import type { Reply } from "../../protocol/reply.ts";
import { LateReplies } from "./late-replies.ts";

const NO_BYTES = new Uint8Array(0);
const NO_WORDS = new Int32Array(0);
const NO_VIEW = new DataView(new ArrayBuffer(0));
const INITIAL_BYTES = 1024;
const KEPT_BYTES = 65536;
/** A queue up to this size is a part of what every connection takes. */
const UNCOUNTED_BYTES = 4096;
const INITIAL_REQUESTS = 16;
const KEPT_REQUESTS = 1024;
const COUNT = 0;
const IS_VERBATIM = 1;
const SLOT = 2;
const HASH = 3;
const RANGES = 4;
/** A request's entries in `commands` and `firsts`. */
const LISTED_BYTES = 8;
const LINE_END_BYTES = 2;

export type Watch = {
  readonly db: number;
  /** The key is argument 1. */
  readonly args: Args;
  readonly key: ViewedRange;
  readonly wasThere: boolean;
  readonly version: number;
};

export class Transaction {
  /** Null unless a command of the running EXEC has put its reply off. */
  late: LateReplies | null = null;
  /** Between MULTI and EXEC. */
  isOpen = false;
  /** A request was refused when it should be queued: EXEC aborts. */
  isBroken = false;
  /** The number of queued requests. */
  count = 0;
  /** Their command ids, in the first `count` entries. */
  commands: Int32Array = NO_WORDS;
  watches: Watch[] = [];
  /** What `watches` takes outside the heap, unless it is empty. */
  watchedBytes = 0;
  /** The rows of interest of `watches`. */
  watchedRows: Set<number> | null = null;
  /** The first word of each request. */
  private firsts: Int32Array = NO_WORDS;
  /** Of the requests that have long arguments, by index. */
  private bigs: Map<number, (BigArgument | null)[]> | null = null;
  private bigBytes = 0;
  /** What `request` returned last, and its index. */
  private current: Args | null = null;
  private currentIndex = -1;
  private bytes: Uint8Array = NO_BYTES;
  private words: Int32Array = NO_WORDS;
  private view: DataView = NO_VIEW;
  private length = 0;

  /** Bytes that the queue and the watches take outside the heap. */
  get size(): number {
    return this.queueSize + (this.watches.length === 0 ? 0 : this.watchedBytes);
  }

  get queueSize(): number {
    return this.length + this.count * LISTED_BYTES;
  }

  /** Bytes of the queued arguments, long ones included, and of their bookkeeping. */
  get queuedBytes(): number {
    return this.queueSize + this.bigBytes;
  }

  /** Bytes that the queue has allocated and does not use. */
  get freeBytes(): number {
    const { length } = this.bytes;
    return length > UNCOUNTED_BYTES ? length - this.length : 0;
  }

  begin(): void {
    this.isOpen = true;
    this.isBroken = false;
  }

  /** False if the container has no room for it. */
  mayQueue(args: Args, budget: MemoryBudget): boolean {
    const listed = this.count * LISTED_BYTES;
    const more = recordBytes(args) + LISTED_BYTES;
    return budget.mayFill(this.queueSize, this.bytes.length + listed, more);
  }

  /**
   * Copies a request; long arguments, which have blocks of their own, are taken over. With
   * `isPlaced`, argument 1 is its only key, and has its slot and hash.
   */
  queue(command: number, args: Args, isPlaced: boolean): void {
    const { count, end, start, verbatim } = args;
    const first = this.length >> 2;
    if (this.count === this.commands.length) {
      this.commands = doubled(this.commands);
      this.firsts = doubled(this.firsts);
    }
    this.commands[this.count] = command;
    this.firsts[this.count++] = first;
    this.extend(recordBytes(args));
    const { words } = this;
    words[first + COUNT] = count;
    words[first + IS_VERBATIM] = verbatim !== "nothing" && args.bigs === null ? 1 : 0;
    words[first + SLOT] = isPlaced ? args.slot[1]! : -1;
    words[first + HASH] = args.hash[1]!;
    const at = (first + RANGES + 2 * count) << 2;
    if (words[first + IS_VERBATIM] === 0) {
      this.copyArguments(args, first + RANGES, at);
      return;
    }
    const from = start[0]!;
    const length = end[count - 1]! + LINE_END_BYTES - from;
    copyBytes(this.bytes, this.view, at, args.buffer, args.view, from, length);
    for (let i = 0, range = first + RANGES; i < count; i++, range += 2) {
      words[range] = start[i]! - from + at;
      words[range + 1] = end[i]! - from + at;
    }
  }

  private copyArguments(args: Args, firstRange: number, firstByte: number): void {
    const { bytes, view, words } = this;
    const { bigs } = args;
    if (bigs !== null) {
      this.bigs ??= new Map();
      this.bigs.set(
        this.count - 1,
        bigs.map((big) => big && { ...big }),
      );
    }
    for (let i = 0, at = firstByte, range = firstRange; i < args.count; i++, range += 2) {
      const big = bigs?.[i] ?? null;
      const length = args.length(i);
      words[range] = big === null ? at : args.start[i]!;
      words[range + 1] = words[range]! + length;
      if (big === null) {
        copyBytes(bytes, view, at, args.buffer, args.view, args.start[i]!, length);
        at += length;
      } else {
        big.block = 0;
        this.bigBytes += length;
      }
    }
  }

  private extend(bytes: number): void {
    const used = this.length;
    this.length += bytes;
    if (this.length <= this.bytes.length) return;
    const more = new Uint8Array(Math.max(this.length, 2 * this.bytes.length, INITIAL_BYTES));
    more.set(this.bytes.subarray(0, used));
    this.bytes = more;
    this.words = new Int32Array(more.buffer);
    this.view = new DataView(more.buffer);
  }

  /** The slot of a request that was queued with its only key placed; else -1. */
  slotOf(index: number): number {
    return this.words[this.firsts[index]! + SLOT]!;
  }

  hashOf(index: number): number {
    return this.words[this.firsts[index]! + HASH]!;
  }

  /** The queued request with this index. It is valid until the next call. */
  request(index: number): Args {
    const { words } = this;
    const args = (this.current ??= new Args());
    if (args.buffer !== this.bytes) {
      args.buffer = this.bytes;
      args.view = this.view;
    }
    if (index === this.currentIndex) return args;
    this.currentIndex = index;
    const first = this.firsts[index]!;
    const count = words[first + COUNT]!;
    args.count = count;
    args.reserve(count);
    args.bigs = this.bigs?.get(index) ?? null;
    args.verbatim = words[first + IS_VERBATIM] === 0 ? "nothing" : "words";
    args.isPlaced = words[first + SLOT]! >= 0;
    const { end, start } = args;
    args.slot[1] = words[first + SLOT]!;
    args.hash[1] = words[first + HASH]!;
    for (let i = 0, range = first + RANGES; i < count; i++, range += 2) {
      start[i] = words[range]!;
      end[i] = words[range + 1]!;
    }
    return args;
  }

  /** Forgets what was queued, and frees the blocks that no handler has taken. */
  end(heap: Heap): void {
    if (this.bigs !== null) {
      for (const bigs of this.bigs.values()) {
        for (const big of bigs) if (big && big.block !== 0) heap.freeLarge(big.block);
      }
    }
    clear(this.current);
    this.bigs = null;
    this.bigBytes = 0;
    this.currentIndex = -1;
    this.isOpen = false;
    this.isBroken = false;
    if (this.count > KEPT_REQUESTS) this.commands = this.firsts = NO_WORDS;
    this.count = 0;
    this.length = 0;
    if (this.bytes.length > KEPT_BYTES) this.freeBuffer();
  }

  /** Frees the buffer of an empty queue. */
  freeBuffer(): void {
    if (this.length > 0) return;
    this.bytes = NO_BYTES;
    this.words = NO_WORDS;
    this.view = NO_VIEW;
  }

  /** `Session.hold` within EXEC. */
  hold(reply: Reply): ReturnType<LateReplies["add"]> {
    this.late ??= new LateReplies();
    return this.late.add(reply);
  }
}

/** The bytes that a request takes in the queue. */
function recordBytes(args: Args): number {
  return 4 * (RANGES + 2 * args.count) + ((args.plainBytes() + LINE_END_BYTES + 3) & ~3);
}

function doubled(list: Int32Array): Int32Array {
  const longer = new Int32Array(Math.max(2 * list.length, INITIAL_REQUESTS));
  longer.set(list);
  return longer;
}

function clear(args: Args | null): void {
  if (args === null) return;
  args.count = 0;
  args.bigs = null;
  args.buffer = NO_BYTES;
  args.view = NO_VIEW;
  args.shrink();
}
