/**
 * The input that a session has received and not run yet, and the rules for reading more.
 *
 * A session keeps reading, up to client-query-buffer-limit, while it is blocked, paused or waiting
 * for its client to read. It must notice a disconnect, and a client may send a whole pipeline
 * before reading. Reading stops sooner during other waits, such as for a lock, or if memory is
 * short: see `memory-pressure.ts`.
 */
import { Args } from "../../base/args.ts";
import { latin1 } from "../../base/bytes.ts";
import type { Transaction } from "../../commands/core/transaction.ts";
import { quote } from "../../config/quoting.ts";
import type { Link } from "../../env/env.ts";
import type { ClientTotals } from "../../observe/client-table.ts";
import { statIndex } from "../../observe/counters.ts";
import { Parser, type ParserLimits } from "../../protocol/parser.ts";
import type { ThreadContext } from "../context.ts";
import { Backlog } from "./backlog.ts";
import type { BufferLimits } from "./memory-pressure.ts";
import type { Phase, WaitsFor } from "./phase.ts";

const NET_INPUT = statIndex("net_input_bytes");
const QUERY_LIMIT = statIndex("query_limit_disconnections");
/** How many bytes of an oversized request are logged. */
const SHOWN_BYTES = 64;
/**
 * The initial argument capacity. V8 creates typed arrays of up to 64 bytes without `malloc`, which
 * makes a new connection cheaper.
 */
const FIRST_ARGUMENTS = 16;

/** The part of a session that its input needs. */
export type InputOwner = {
  readonly server: ThreadContext;
  readonly link: Link;
  readonly totals: ClientTotals;
  readonly transaction: Transaction;
  readonly phase: Phase;
  readonly waitsFor: WaitsFor;
  readonly isClosing: boolean;
  /** The session is blocked, paused, or waiting for its client to read replies. */
  readonly waitsForOthers: boolean;
  readonly bufferLimits: BufferLimits;
  readonly host: { readonly parserLimits: ParserLimits };
  readonly shown: { publishUse(): void; publishFlags(): void; describe(): string };
  /** Whether there is memory to buffer more input while `waitsForOthers` is true. */
  mayBufferInput(): boolean;
  destroy(): void;
};

export class SessionInput {
  readonly parser: Parser;
  /** Bytes that were read while nothing could be run. */
  readonly backlog: Backlog = new Backlog();
  /** The parser holds a whole request, which could not be run. */
  hasRequest = false;
  /** Reading has stopped because too much input is waiting to run, or memory is short. */
  isPaused = false;
  /**
   * The bytes buffered for the current HTTP request: its body, and the replies collected so far.
   */
  httpBytes = 0;
  private readonly owner: InputOwner;

  constructor(owner: InputOwner) {
    this.owner = owner;
    this.parser = new Parser(owner.server.store.heap, new Args(FIRST_ARGUMENTS));
  }

  get isEmpty(): boolean {
    return !this.hasRequest && this.backlog.length === 0;
  }

  /** No request is partly parsed, or parsed and waiting. */
  get isBetweenRequests(): boolean {
    return this.parser.idle && !this.hasRequest;
  }

  /** The buffers hold nothing. */
  get isUnused(): boolean {
    return this.isEmpty && this.parser.idle && this.httpBytes === 0;
  }

  /** Bytes allocated for input. */
  get capacity(): number {
    const { backlog, httpBytes, owner, parser } = this;
    return parser.capacity + backlog.capacity + httpBytes + owner.transaction.freeBytes;
  }

  /** Bytes not yet parsed into arguments. */
  get unparsed(): number {
    return this.backlog.length + this.parser.unparsed;
  }

  /** Like `unfinishedBytes`, without the announced bytes that have not arrived. */
  get receivedBytes(): number {
    const { parser } = this;
    return this.unfinishedBytes - parser.heldBytes + parser.argumentBytes + parser.unparsed;
  }

  /** The bytes of a request or transaction that the client has begun. */
  get unfinishedBytes(): number {
    const { transaction } = this.owner;
    const queued = transaction.isOpen ? transaction.queuedBytes : 0;
    return this.parser.heldBytes + this.httpBytes + queued;
  }

  /** Queues input that did not come through `onData`. It runs when the session resumes. */
  add(bytes: Uint8Array, length: number): void {
    this.owner.server.stats.add(NET_INPUT, length);
    this.owner.totals[0] += length;
    this.backlog.keep(bytes, 0, length);
  }

  /** Buffers input for later. Stops reading once the buffer is large, to slow the client down. */
  keep(chunk: Uint8Array, start: number, end: number): void {
    const { backlog, owner } = this;
    const { budget } = owner.server.store;
    if (!budget.mayFill(backlog.length, backlog.capacity, end - start)) {
      this.overBudget();
      return;
    }
    backlog.keep(chunk, start, end);
    if (owner.waitsForOthers && backlog.length > owner.host.parserLimits.queryMax) {
      this.overQueryLimit(backlog.bytes, backlog.start, backlog.end);
      return;
    }
    const isLarge = backlog.length > owner.bufferLimits.inputBytes;
    if (isLarge && !this.keepsReading) this.pause();
    if (isLarge || budget.isLimited) owner.shown.publishUse();
  }

  private get keepsReading(): boolean {
    const { owner } = this;
    return owner.waitsForOthers && owner.mayBufferInput();
  }

  /** Stops reading until `readOn`. */
  pause(): void {
    const { owner } = this;
    if (owner.phase === "linkGone") return;
    this.isPaused = true;
    owner.link.pause();
    owner.shown.publishFlags();
  }

  /** Resumes reading, unless the backlog must run first. True if reading has resumed. */
  readOn(): boolean {
    const { owner } = this;
    if (!this.isPaused || owner.isClosing || owner.phase === "linkGone") return false;
    if (this.backlog.length > 0 && !this.keepsReading) return false;
    this.isPaused = false;
    owner.link.resume();
    owner.shown.publishFlags();
    return true;
  }

  /** Frees buffers left over from earlier requests, if they are larger than `keptBytes`. */
  trim(keptBytes: number): void {
    const { capacity, owner, parser } = this;
    // Keep the buffer of a long request that is still arriving: it would only grow again.
    // But one that waits must not sit on a larger buffer that it has borrowed.
    const isOversized = owner.waitsFor !== "nothing" && parser.capacity > 2 * parser.heldBytes;
    const isFilling = keptBytes > 0 && parser.heldBytes > keptBytes && !isOversized;
    if (!this.hasRequest && !isFilling && parser.capacity > keptBytes) parser.trim();
    if (owner.transaction.freeBytes > keptBytes) owner.transaction.freeBuffer();
    if (this.capacity < capacity) owner.shown.publishUse();
  }

  /** A request has exceeded client-query-buffer-limit. `start..end` is a sample for the log. */
  overQueryLimit(source: Uint8Array, start: number, end: number): void {
    const sample = quote(latin1(source, start, Math.min(end, start + SHOWN_BYTES)));
    this.closeWith(
      `Closing client that reached max query buffer length: ${this.owner.shown.describe()} ` +
        `(qbuf initial bytes: ${sample})`,
    );
  }

  /** The container has no room for more of the session's input. */
  overBudget(): void {
    const client = this.owner.shown.describe();
    this.closeWith(`Closing a client whose input does not fit in memory: ${client}`);
  }

  private closeWith(warning: string): void {
    const { owner } = this;
    owner.server.stats.add(QUERY_LIMIT, 1);
    owner.server.log("warning", warning);
    owner.destroy();
  }

  release(): void {
    this.hasRequest = false;
    this.parser.release();
    this.backlog.take();
  }
}
