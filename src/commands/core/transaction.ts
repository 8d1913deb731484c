/**
 * What a connection has of a transaction: the requests that it has queued since MULTI, and the keys
 * that it watches. Queued requests share one buffer and one list of arguments, kept for the
 * next transaction while they are small.
 */

import { Args, type BigArgument } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyBytes } from "../../base/bytes.ts";
import type { MemoryBudget } from "../../base/memory-budget.ts";
import type { Heap } from "../../memory/heap.ts";
import type { Reply } from "../../protocol/reply.ts";
import { LateReplies } from "./late-replies.ts";

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(new ArrayBuffer(0));
const INITIAL_BYTES = 1024;
const KEPT_BYTES = 65536;
const KEPT_REQUESTS = 256;
/** Start, end, slot and hash. */
const ARGUMENT_BYTES = 16;
/** Command and first argument. */
const REQUEST_BYTES = 16;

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
  readonly commands: number[] = [];
  watches: Watch[] = [];
  /** What `watches` takes outside the heap, unless it is empty. */
  watchedBytes = 0;
  /** The rows of interest of `watches`. */
  watchedRows: Set<number> | null = null;
  /** The arguments of all requests, and the position of each request's first one in them. */
  private all: Args | null = null;
  private readonly firsts: number[] = [];
  /** Of the requests that have long arguments, by index. */
  private bigs: Map<number, (BigArgument | null)[]> | null = null;
  private bigBytes = 0;
  /** What `request` returned last, and its index. */
  private current: Args | null = null;
  private currentIndex = -1;
  private bytes: Uint8Array = NO_BYTES;
  private view: DataView = NO_VIEW;
  private length = 0;

  /** Bytes that the queue and the watches take outside the heap. */
  get size(): number {
    return this.queueSize + (this.watches.length === 0 ? 0 : this.watchedBytes);
  }

  get queueSize(): number {
    if (this.count === 0) return 0;
    return this.length + this.all!.count * ARGUMENT_BYTES + this.count * REQUEST_BYTES;
  }

  /** Bytes of the queued arguments, long ones included, and of their bookkeeping. */
  get queuedBytes(): number {
    return this.queueSize + this.bigBytes;
  }

  begin(): void {
    this.isOpen = true;
    this.isBroken = false;
  }

  /** False if the container has no room for it. The lists of arguments double as the bytes do. */
  mayQueue(args: Args, budget: MemoryBudget): boolean {
    const lists = this.queueSize - this.length;
    const more = args.count * ARGUMENT_BYTES + REQUEST_BYTES;
    const listed = this.all?.start.length ?? 0;
    const listsCapacity = (this.all?.count ?? 0) + args.count > listed ? 0 : lists + more;
    return (
      budget.mayFill(this.length, this.bytes.length, args.plainBytes()) &&
      budget.mayFill(lists, listsCapacity, more)
    );
  }

  /** Copies a request; long arguments, which have blocks of their own, are taken over. */
  queue(command: number, args: Args): void {
    const index = this.count++;
    this.commands[index] = command;
    const all = (this.all ??= new Args());
    const { count, bigs } = args;
    const first = all.count;
    this.firsts[index] = first;
    all.reserve(first + count);
    all.count += count;
    if (bigs !== null) {
      this.bigs ??= new Map();
      this.bigs.set(
        index,
        bigs.map((big) => big && { ...big }),
      );
    }
    this.reserve(args.plainBytes());
    for (let i = 0; i < count; i++) {
      const start = args.start[i]!;
      const end = args.end[i]!;
      const big = bigs?.[i] ?? null;
      if (big !== null) {
        big.block = 0;
        this.bigBytes += end - start;
        all.start[first + i] = start;
        all.end[first + i] = end;
        continue;
      }
      copyBytes(this.bytes, this.view, this.length, args.buffer, args.view, start, end - start);
      all.start[first + i] = this.length;
      this.length += end - start;
      all.end[first + i] = this.length;
    }
  }

  private reserve(bytes: number): void {
    const wanted = this.length + bytes;
    if (wanted <= this.bytes.length) return;
    const more = new Uint8Array(Math.max(wanted, 2 * this.bytes.length, INITIAL_BYTES));
    more.set(this.bytes.subarray(0, this.length));
    this.bytes = more;
    this.view = new DataView(more.buffer);
  }

  /** The queued request with this index, without slots or hashes. It is valid until the next call. */
  request(index: number): Args {
    const all = this.all!;
    const args = (this.current ??= new Args());
    args.buffer = this.bytes;
    args.view = this.view;
    if (index === this.currentIndex) return args;
    this.currentIndex = index;
    const first = this.firsts[index]!;
    args.count = (index + 1 < this.count ? this.firsts[index + 1]! : all.count) - first;
    args.reserve(args.count);
    args.bigs = this.bigs?.get(index) ?? null;
    for (let i = 0; i < args.count; i++) {
      args.start[i] = all.start[first + i]!;
      args.end[i] = all.end[first + i]!;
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
    clear(this.all);
    clear(this.current);
    this.bigs = null;
    this.bigBytes = 0;
    this.currentIndex = -1;
    this.isOpen = false;
    this.isBroken = false;
    if (this.count > KEPT_REQUESTS) this.commands.length = this.firsts.length = 0;
    this.count = 0;
    this.length = 0;
    if (this.bytes.length > KEPT_BYTES) {
      this.bytes = NO_BYTES;
      this.view = NO_VIEW;
    }
  }

  /** `Session.hold` within EXEC. */
  hold(reply: Reply): ReturnType<LateReplies["add"]> {
    this.late ??= new LateReplies();
    return this.late.add(reply);
  }
}

function clear(args: Args | null): void {
  if (args === null) return;
  args.count = 0;
  args.bigs = null;
  args.buffer = NO_BYTES;
  args.view = NO_VIEW;
  args.shrink();
}
