/** Replays commands, chunk by chunk, from an append-only file or a primary's stream. */

import { Args } from "../../base/args.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { endTransaction } from "../../commands/transactions/watch.ts";
import { DIRTY } from "../../keyspace/changes.ts";
import { statIndex } from "../../observe/counters.ts";
import { isItemError } from "../../protocol/item-errors.ts";
import {
  COMPLETE,
  FAILED,
  NEED_MORE,
  NO_ROOM,
  Parser,
  type ParserLimits,
} from "../../protocol/parser.ts";
import { ODD, SCANNED_ARGS_MAX, scan } from "../../protocol/scan.ts";
import type { Dispatcher } from "../../server/dispatch/dispatcher.ts";
import { AGAIN, DONE } from "../../server/dispatch/outcome.ts";
import { RequestBatch } from "../../server/dispatch/request-batch.ts";
import { NO_MEMORY } from "../load/lack-of-memory.ts";
import type { ApplySession } from "./apply-session.ts";
import { type ParallelReplay, RUN_BYTES_MIN } from "./parallel-replay.ts";
import { stopsReplay } from "./replay-errors.ts";

const REPLAYED = statIndex("replay_commands");
const UNEXPECTED = statIndex("unexpected_errors");
const HASH = 35;
const LF = 10;
const SHOWN_BYTES = 128;
/** The length limit for an annotation. It fits the longest one, from aof/defaults-note.ts. */
const NOTE_BYTES_MAX = 1024;

/** A transaction in a file is queued up to this size. A longer one runs in pieces: see `split`. */
const QUEUED_BYTES_MAX: number = 16 << 10;
const EXEC_BYTES: Uint8Array = latin1Bytes("*1\r\n$4\r\nEXEC\r\n");

/** The offset after a transaction's EXEC, or why it has none. */
export type TransactionEnd = number | "discarded" | "missing";

export type ApplyParts = {
  readonly session: ApplySession;
  readonly dispatcher: Dispatcher;
  /**
   * Set if no client sees the data during the replay, so a long transaction may run in pieces. The
   * caller must then supply `transactionEnd` whenever it is "sought".
   */
  readonly splitsTransactions?: boolean;
  /**
   * Returns the runner of batches, or null for none. For `mustWait` and `ran`, a batch counts as
   * one request.
   */
  parallel?(): ParallelReplay | null;
  /** The replay has stopped within a batch or a transaction, so writes past `applied` have run. */
  overran?(): void;
  /** Whether the data may differ from the log writer's, in which case data errors are tolerated. */
  mayDiffer(): boolean;
  /** A command that succeeded when it was logged has failed on replay. */
  failed(command: string, error: string, offset: number): void;
  /**
   * Called after a request has run. Returns a reason to stop the replay without counting that
   * request as applied, or "".
   */
  objection?(): string;
  /** While this returns true, the next request waits, just as it would for a lock. */
  mustWait?(): boolean;
  /** A request has run, and `applied` does not count it yet. */
  ran?(hasFailed: boolean): void;
  /** An annotation has ended at this offset. */
  noted?(line: string, end: number): void;
};

/** The length of `REPLCONF GETACK *`. */
const ASIDE_BYTES_MAX = 37;

function isPingOrReplconf(request: Args): boolean {
  return request.count === 1
    ? request.is(0, "PING")
    : request.count === 3 && request.is(0, "REPLCONF");
}

export class LogApplier {
  /** Bytes up to the last command, or whole transaction, that has run. */
  applied = 0;
  /** The end of the last of those that was neither a PING nor a REPLCONF. */
  changed = 0;
  /** Why the replay stopped, or "". */
  problem = "";
  /** The replay stopped because the bytes are not a valid request. */
  isGarbled = false;
  /** The last annotation, unless a command has followed it. */
  lastNote = "";
  /**
   * Where the current long transaction ends, or null. The applier sets it to "sought" to ask the
   * caller, which reads ahead and stores the answer here.
   */
  transactionEnd: TransactionEnd | "sought" | null = null;
  private readonly parts: ApplyParts;
  private readonly args: Args = new Args();
  private readonly rows: RequestBatch;
  private readonly parser: Parser;
  private readonly limits: ParserLimits;
  /** Bytes consumed by earlier calls. */
  private before = 0;
  /** Up to this offset, requests run one by one. */
  private serialEnd = 0;
  /** The parser holds a request that could not be run yet. */
  private hasRequest = false;
  private isInNote = false;
  /** The current request's errors. */
  private readonly errors: string[] = [];
  /** The per-item errors that the server has already logged. */
  private readonly namedItemErrors: Set<string> = new Set();

  constructor(parts: ApplyParts) {
    const { dispatcher, session } = parts;
    this.parts = parts;
    this.rows = new RequestBatch(session.server);
    this.parser = new Parser(session.server.store.heap, new Args());
    this.limits = {
      bulkMax: Number.POSITIVE_INFINITY,
      queryMax: Number.POSITIVE_INFINITY,
      unauthenticated: false,
      admitLong: (bytes) => dispatcher.memory.admitArgument(bytes),
    };
  }

  /** No request, annotation or transaction is incomplete: the log may end here. */
  get isWhole(): boolean {
    return this.parser.idle && !this.hasRequest && !this.isInNote && !this.isInTransaction;
  }

  private get isInTransaction(): boolean {
    return this.parts.session.transaction.isOpen;
  }

  /**
   * Runs as much of `start..end` as possible. Returns the index of the first unconsumed byte, where
   * the caller must resume. Stops early if a lock is unavailable or the bytes are invalid.
   */
  take(chunk: Uint8Array, view: DataView, start: number, end: number): number {
    const { dispatcher, session } = this.parts;
    // Restore the dispatcher's state for this session. Clients may have run since the last call,
    // and the log may be in the middle of a transaction.
    session.server.countFor(-1);
    session.updateSlowPath();
    const at = this.takeSome(chunk, view, start, end);
    dispatcher.setSlowPath(false);
    this.before += at - start;
    return at;
  }

  /**
   * Runs `take` as one turn of a thread that also serves clients: refreshes the clock, suspends
   * expiry, and counts the commands in the statistics.
   */
  takeLive(chunk: Uint8Array, view: DataView, start: number, end: number): number {
    const { dispatcher, session } = this.parts;
    const { store } = session.server;
    dispatcher.readClock();
    store.setApplying(true);
    const at = this.take(chunk, view, start, end);
    store.setApplying(false);
    session.server.stats.add(REPLAYED, dispatcher.count());
    return at;
  }

  /** A view with the same indices as `chunk`, cached for the links' read buffer. */
  viewOf(chunk: Uint8Array): DataView {
    return this.rows.viewOf(chunk);
  }

  /** The last request has not run, even if all its bytes were taken. */
  get isStuck(): boolean {
    return this.hasRequest || this.problem !== "" || this.transactionEnd === "sought";
  }

  /** Frees an incomplete request or transaction. */
  release(): void {
    this.parser.release();
    endTransaction(this.parts.session);
  }

  private takeSome(chunk: Uint8Array, view: DataView, start: number, end: number): number {
    const { rows, args, parser } = this;
    let at = start;
    if (this.hasRequest && !this.run(parser.args, at - start)) return at;
    while (at < end) {
      if (parser.idle && (this.isInNote || chunk[at] === HASH)) {
        const after = this.skipNote(chunk, at, end);
        // A hole of zeros may have replaced the end of the line, and the commands after it.
        if (chunk.subarray(at, after).includes(0))
          return this.hole(at + chunk.subarray(at).indexOf(0));
        at = after;
        if (!this.isInNote) this.parts.noted?.(this.lastNote, this.before + at - start);
        continue;
      }
      const batchEnd = this.takeBatch(chunk, at, end, this.before + at - start);
      if (this.problem !== "") return at;
      if (batchEnd > at) {
        at = batchEnd;
        continue;
      }
      const count = parser.idle ? rows.read(chunk, at, end, this.parts.session) : 0;
      for (let n = 0; n < count; n++) {
        const after = rows.take(n);
        if (!this.run(rows.args, after - start)) return at;
        at = after;
      }
      if (count > 0) continue;
      const after = parser.idle ? scan(chunk, at, end, args, SCANNED_ARGS_MAX) : ODD;
      if (after !== ODD) {
        args.buffer = chunk;
        args.view = view;
        if (!this.run(args, after - start)) return at;
        at = after;
        continue;
      }
      const result = parser.feed(chunk, at, end, this.limits);
      at = parser.consumed;
      if (parser.zeroAt >= 0) return this.hole(parser.zeroAt);
      if (result === COMPLETE && chunk[at - 1] === 0) return this.hole(at);
      if (result === NEED_MORE || result === NO_ROOM) break;
      if (result !== COMPLETE || parser.outOfMemory) {
        this.isGarbled = result === FAILED;
        this.problem = this.isGarbled ? parser.error : NO_MEMORY;
        return at;
      }
      this.hasRequest = true;
      if (!this.run(parser.args, at - start)) return at;
    }
    return at;
  }

  /** Runs a batch from `at`, which is `offset` in the log. Returns its end, or `at` for none. */
  private takeBatch(chunk: Uint8Array, at: number, end: number, offset: number): number {
    const { parts } = this;
    if (end - at < RUN_BYTES_MIN || offset < this.serialEnd || !this.isWhole) return at;
    const parallel = parts.parallel?.() ?? null;
    if (parallel === null || parts.mustWait?.()) return at;
    const bytes = parallel.frame(chunk, at, end) - at;
    let hasFailed = false;
    const terms = { database: parts.session.db, mayDiffer: parts.mayDiffer() };
    const hasRun = parallel.run(chunk, at, terms, (request, error, within) => {
      if (this.problem !== "") return;
      hasFailed = true;
      if (within > 0) this.applied = offset + within;
      this.fail(request, error);
      if (this.problem !== "") parts.overran?.();
    });
    // The next request could not join the batch, so it runs serially. If no batch ran, stay serial
    // for longer. Otherwise a log with only short runs of writes would all be scanned twice.
    this.serialEnd = offset + bytes + (hasRun ? 1 : RUN_BYTES_MIN);
    if (!hasRun) return at;
    parts.ran?.(hasFailed);
    this.lastNote = "";
    if (this.problem === "") this.applied = offset + bytes;
    this.changed = this.applied;
    return at + bytes;
  }

  /**
   * Reports a hole. A block that never reached the disk reads as zeros, which the parser for
   * clients would accept.
   */
  private hole(at: number): number {
    this.isGarbled = true;
    this.problem = "there are zeros in place of a command";
    return at;
  }

  /** Skips an annotation: a line that starts with `#`. */
  private skipNote(chunk: Uint8Array, start: number, end: number): number {
    const line = chunk.subarray(start, end).indexOf(LF);
    const after = line < 0 ? end : start + line + 1;
    const text = latin1(chunk, start, Math.min(after, start + NOTE_BYTES_MAX));
    this.lastNote = this.isInNote ? this.lastNote + text : text;
    this.isInNote = line < 0;
    return after;
  }

  /** Runs a request that ends `bytes` into the current call's input. */
  private run(request: Args, bytes: number): boolean {
    const end = this.before + bytes;
    if (this.parts.mustWait?.()) return false;
    if (this.parts.splitsTransactions && this.isInTransaction && !this.split(end)) return false;
    const isSpentExec = this.transactionEnd !== null && this.transactionEnd === end;
    if (!isSpentExec && !this.execute(request)) return false;
    const isAside = end - this.applied <= ASIDE_BYTES_MAX && isPingOrReplconf(request);
    if (this.hasRequest) this.parser.finish();
    this.hasRequest = false;
    if (isSpentExec || (this.transactionEnd === "discarded" && !this.isInTransaction))
      this.transactionEnd = null;
    if (!this.isInTransaction && this.problem === "") this.applied = end;
    if (!isAside) this.changed = this.applied;
    return this.problem === "";
  }

  /**
   * Runs a long transaction's queued commands early, once its EXEC is known to be in the file. The
   * remaining commands then run one by one. False if the request that ends at `end` must wait.
   */
  private split(end: number): boolean {
    if (end - this.applied <= QUEUED_BYTES_MAX || this.transactionEnd === "discarded") return true;
    this.transactionEnd ??= "sought";
    if (typeof this.transactionEnd !== "number") return false;
    const exec = new Args();
    scan(EXEC_BYTES, 0, EXEC_BYTES.length, exec);
    exec.buffer = EXEC_BYTES;
    exec.view = new DataView(EXEC_BYTES.buffer, EXEC_BYTES.byteOffset);
    return this.execute(exec) && this.problem === "";
  }

  /** False if the request has not run, and must be tried again. */
  private execute(request: Args): boolean {
    const { dispatcher, session } = this.parts;
    const { commands, reply, stats } = session.server;
    if (request.count > 0) request.named = commands.logged(request);
    let outcome: number = request.count === 0 ? DONE : AGAIN;
    const dirty = stats.own(DIRTY);
    reply.errorLog = this.errors;
    while (outcome === AGAIN) outcome = dispatcher.execute(session, request, reply);
    reply.errorLog = null;
    if (outcome !== DONE) return false;
    const objection = this.parts.objection?.() ?? "";
    this.parts.ran?.(objection !== "" || !this.errors.every(isItemError));
    if (objection !== "") this.object(request, objection);
    if (this.errors.length > 0)
      for (const error of this.errors.splice(0)) {
        if (isItemError(error)) this.passItemError(request, error);
        else this.fail(request, error);
      }
    if (this.problem !== "" && stats.own(DIRTY) !== dirty) this.parts.overran?.();
    this.lastNote = "";
    reply.discard();
    reply.errors = 0;
    return true;
  }

  private object(request: Args, reason: string): void {
    this.parts.session.server.stats.add(UNEXPECTED, 1);
    this.problem ||= `${request.head(0, SHOWN_BYTES)}: ${reason}`;
    this.errors.length = 0;
  }

  /**
   * Logs an error about a single item, such as a counter at its maximum. Each distinct error is
   * logged once, since such a counter refuses every further increment.
   */
  private passItemError(request: Args, text: string): void {
    if (this.namedItemErrors.has(text)) return;
    this.namedItemErrors.add(text);
    const name = request.head(0, SHOWN_BYTES).toUpperCase();
    this.parts.session.server.log("notice", `A replayed ${name} has refused an item: ${text}`);
  }

  private fail(request: Args, text: string): void {
    const error = `-${text.slice(0, SHOWN_BYTES)}`;
    const name = request.head(0, SHOWN_BYTES);
    const { config, replication, stats } = this.parts.session.server;
    stats.add(UNEXPECTED, 1);
    const behavior = config.text("propagation-error-behavior");
    // On a writable replica, its own clients may have caused the error.
    const isStrict =
      replication.primary === null
        ? behavior === "panic"
        : behavior !== "ignore" && config.flag("replica-read-only");
    if (isStrict)
      throw new Error(`propagation-error-behavior is ${behavior}, and ${name} got ${error}`);
    if (stopsReplay(name.toLowerCase(), text, this.parts.mayDiffer()))
      this.problem ||= `${name}: ${error}`;
    this.parts.failed(name.toLowerCase(), error, this.applied);
  }
}
