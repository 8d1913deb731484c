/**
 * What a connection has of a transaction: the requests that it has queued since MULTI, and the keys
 * that it watches. Queued requests lie one behind another in one buffer, which is kept for the next
 * transaction while it is small.
 */

import { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import type { Heap } from "../../memory/heap.ts";
import type { Reply } from "../../protocol/reply.ts";
import { LateReplies } from "./late-replies.ts";

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(new ArrayBuffer(0));
const INITIAL_BYTES = 1024;
const KEPT_BYTES = 65536;
const KEPT_REQUESTS = 64;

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
  /** Their ids. */
  readonly commands: number[] = [];
  watches: Watch[] = [];
  private readonly requests: Args[] = [];
  private bytes: Uint8Array = NO_BYTES;
  private view: DataView = NO_VIEW;
  private length = 0;

  get count(): number {
    return this.commands.length;
  }

  /** Bytes that the queue takes. */
  get size(): number {
    return this.isOpen ? this.bytes.length : 0;
  }

  begin(): void {
    this.isOpen = true;
    this.isBroken = false;
  }

  /** Copies a request; long arguments, which have blocks of their own, are taken over. */
  queue(command: number, args: Args): void {
    const index = this.commands.push(command) - 1;
    const to = (this.requests[index] ??= new Args());
    const { count, bigs } = args;
    to.reserve(count);
    to.count = count;
    to.bigs = bigs === null ? null : [...bigs];
    this.reserve(args.plainBytes());
    for (let i = 0; i < count; i++) {
      const start = args.start[i]!;
      const end = args.end[i]!;
      const big = bigs?.[i] ?? null;
      if (big !== null) {
        to.bigs![i] = { ...big };
        big.block = 0;
        to.start[i] = start;
        to.end[i] = end;
        continue;
      }
      this.bytes.set(args.source(i).subarray(start, end), this.length);
      to.start[i] = this.length;
      this.length += end - start;
      to.end[i] = this.length;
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

  /** The queued request with this number. */
  request(index: number): Args {
    const args = this.requests[index]!;
    args.buffer = this.bytes;
    args.view = this.view;
    return args;
  }

  /** Forgets what was queued, and frees the blocks that no handler has taken. */
  end(heap: Heap): void {
    for (let index = 0; index < this.count; index++) {
      const args = this.requests[index]!;
      for (const big of args.bigs ?? [])
        if (big !== null && big.block !== 0) heap.freeLarge(big.block);
      args.bigs = null;
      args.shrink();
    }
    this.isOpen = false;
    this.isBroken = false;
    this.commands.length = 0;
    this.length = 0;
    if (this.requests.length > KEPT_REQUESTS) this.requests.length = KEPT_REQUESTS;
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
