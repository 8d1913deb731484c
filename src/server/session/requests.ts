/**
 * Runs the requests of one read in order. Short ones are rows of a batch, and those with many
 * arguments are scanned one by one. The parser handles the rest: partial, inline, long and
 * malformed requests.
 */

import { Args } from "../../base/args.ts";
import { LARGE_BYTES } from "../../base/memory-budget.ts";
import type { Session } from "../../commands/core/session.ts";
import { NO_PART } from "../../env/env.ts";
import { BIG_ARGUMENT_BYTES, QUERY_BYTES_MAX } from "../../limits.ts";
import { headsOfBigs } from "../../observe/slow-log.ts";
import { OOM } from "../../protocol/errors.ts";
import { COMPLETE, FAILED, NO_ROOM, OVER_LIMIT, type ParserLimits } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import { requestSize } from "../../protocol/request-size.ts";
import { FAST_ARGS_MAX, ODD, SCANNED_ARGS_MAX, scan } from "../../protocol/scan.ts";
import type { ThreadContext } from "../context.ts";
import { breakTransaction, endAsking } from "../dispatch/admission.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import { AGAIN, DONE, FORWARDED, type Outcome, PARKED } from "../dispatch/outcome.ts";
import { RequestBatch } from "../dispatch/request-batch.ts";
import { admitsRequest } from "../dispatch/write-size.ts";
import type { SessionInput } from "./input.ts";
import { type BufferLimits, LIMITS, SMALL_BYTES } from "./memory-pressure.ts";
import { isForOperators } from "./reply-guard.ts";
import { sizeRefusal } from "./request-size.ts";
import { TurnBatch } from "./turn-batch.ts";

const PIECE_BYTES_MIN: number = LIMITS.full.pieceBytes;

/** The part of a session that the runner needs. */
export type RequestSession = Session & {
  readonly server: ThreadContext;
  readonly input: SessionInput;
  readonly bufferLimits: BufferLimits;
  /** If one of these two is true, the session must park: see `memory-pressure.ts`. */
  holdsInput(announced: number): boolean;
  waitsForRoom(bytes: number): boolean;
  /** The parser's request has run. */
  parsedRequestDone(): void;
  /** The session runs no more requests. */
  readonly isClosing: boolean;
  /** `requestDone` must be called after each request. */
  readonly hasAfterRequestWork: boolean;
  /** Finishes the request whose reply begins at `mark`. False if the next request must not run. */
  requestDone(reply: Reply, mark: number): boolean;
  readonly waits: {
    /** Suspends the session, since its current request was PARKED or POSTPONED. */
    stopHere(outcome: Outcome): void;
  };
  /** Writes the replies so far. True if the session must stop until they have drained. */
  flush(): boolean;
  protocolError(reply: Reply): void;
};

export class RequestRunner {
  private readonly dispatcher: Dispatcher;
  private readonly context: ThreadContext;
  /** Null until a link previews its input. */
  private turnBatch: TurnBatch | null = null;
  /** For the requests that are not in `turnBatch`, whose other parts must stay. */
  private readonly pipeline: RequestBatch;
  private readonly limits: ParserLimits;
  /** The request that was scanned last. */
  private readonly args: Args = new Args();
  /** The session whose parser was fed last. */
  private fed: RequestSession | null = null;
  /** The first byte that `runRows` or `runWhole` has not consumed. */
  private at = 0;

  constructor(dispatcher: Dispatcher, context: ThreadContext, limits: ParserLimits) {
    this.dispatcher = dispatcher;
    this.context = context;
    this.pipeline = new RequestBatch(context);
    this.limits = limits;
  }

  get batch(): TurnBatch {
    this.turnBatch ??= new TurnBatch(this.context);
    return this.turnBatch;
  }

  /** Runs as much of `start..end` as possible. Returns the index of the first unconsumed byte. */
  run(
    session: RequestSession,
    chunk: Uint8Array,
    start: number,
    end: number,
    part: number,
    reply: Reply,
  ): number {
    const { input } = session;
    let at = start;
    if (part !== NO_PART && input.isBetweenRequests) {
      const batch = this.turnBatch!;
      this.at = at;
      if (!this.runRows(session, batch.rows, batch.open(part), batch.endOf(part), reply))
        return this.at;
      at = this.at;
    }
    if (at < end || input.hasRequest) return this.runRest(session, chunk, at, end, reply);
    if (this.hasQueuedTooMuch(session)) input.overQueryLimit(chunk, start, end);
    return at;
  }

  /** False if the session cannot go on now. */
  private runRows(
    session: RequestSession,
    rows: RequestBatch,
    first: number,
    end: number,
    reply: Reply,
  ): boolean {
    for (let row = first; row < end && !session.isClosing;) {
      const after = rows.take(row);
      if (!this.runWhole(session, rows.args, after, reply)) return false;
      if (this.at === after) row++;
    }
    return true;
  }

  /**
   * Runs the request from `at` to `after`, and moves `at` unless it must run again. False if the
   * session cannot go on now.
   */
  private runWhole(session: RequestSession, args: Args, after: number, reply: Reply): boolean {
    const { at, dispatcher } = this;
    const mark = reply.length;
    const sent = mark + reply.sharedBytes;
    const outcome = dispatcher.execute(session, args, reply);
    if (outcome !== DONE && outcome !== FORWARDED) {
      if (outcome !== AGAIN) session.waits.stopHere(outcome);
      return outcome === AGAIN;
    }
    this.at = after;
    dispatcher.measured(session, args, null, after - at, sizeOf(reply) - sent);
    return goesOn(session, reply, mark);
  }

  private runRest(
    session: RequestSession,
    chunk: Uint8Array,
    start: number,
    end: number,
    reply: Reply,
  ): number {
    const { args, limits, pipeline } = this;
    const { input } = session;
    const { parser } = input;
    let at = start;
    if (input.hasRequest && !this.runParsed(session, reply)) return at;
    while (at < end && !session.isClosing) {
      if (parser.idle) {
        const rows = pipeline.read(chunk, at, end, session);
        const argsMax = limits.unauthenticated ? FAST_ARGS_MAX : SCANNED_ARGS_MAX;
        const after = rows > 0 ? end : scan(chunk, at, end, args, argsMax);
        if (after !== ODD) {
          args.buffer = chunk;
          args.view = pipeline.args.view;
          this.at = at;
          const canGoOn =
            rows > 0
              ? this.runRows(session, pipeline, 0, rows, reply)
              : this.runWhole(session, args, after, reply);
          at = this.at;
          if (canGoOn) continue;
          return at;
        }
      }
      const fedEnd = Math.min(end, at + feedBytesOf(session));
      if (!this.mayFeed(session, fedEnd - at)) return at;
      this.fed = session;
      const result = parser.feed(chunk, at, fedEnd, limits);
      at = parser.consumed;
      if (result === FAILED) session.protocolError(reply);
      if (result === NO_ROOM) session.waits.stopHere(PARKED);
      if (result === FAILED || result === NO_ROOM) return result === FAILED ? end : at;
      if (result === COMPLETE && !this.runParsed(session, reply)) return at;
      if (result === OVER_LIMIT || parser.buffered > QUERY_BYTES_MAX) {
        input.overQueryLimit(chunk, start, end);
        return end;
      }
    }
    if (this.hasQueuedTooMuch(session)) input.overQueryLimit(chunk, start, end);
    return at;
  }

  /** Parks or closes the session if the container has no room for more of its request. */
  private mayFeed(session: RequestSession, bytes: number): boolean {
    const { commands, store } = session.server;
    const { parser } = session.input;
    if (!store.budget.isLimited) return true;
    let mustWait = false;
    if (parser.heldBytes > SMALL_BYTES) {
      const command = parser.firstWord(commands);
      mustWait = !(command !== null && isForOperators(command)) && session.holdsInput(0);
    }
    if (!mustWait && parser.mayTake(bytes, store.budget)) return true;
    if (mustWait || session.waitsForRoom(parser.buffered + bytes)) session.waits.stopHere(PARKED);
    else session.input.overBudget();
    return false;
  }

  /** Whether the long argument that the parser has just reached must wait for its block. */
  holdsBlock(bytes: number): boolean {
    return this.fed!.holdsInput(bytes);
  }

  private hasQueuedTooMuch({ transaction }: RequestSession): boolean {
    return transaction.isOpen && transaction.queuedBytes > this.limits.queryMax;
  }

  /** Runs the request that the parser holds. False if the session cannot go on now. */
  private runParsed(session: RequestSession, reply: Reply): boolean {
    const { input } = session;
    const { parser } = input;
    const { args } = parser;
    const mark = reply.length;
    input.hasRequest = false;
    if (args.count > 0) {
      const { server, transaction } = session;
      const fits = !parser.outOfMemory && (transaction.isOpen || admitsRequest(server, args));
      const refusal = fits ? sizeRefusal(server.commands, args) : OOM;
      if (refusal !== null) {
        this.dispatcher.counts.refuseNested(null, reply, refusal);
        breakTransaction(session);
        if (session.isAsking) endAsking(session, null);
      } else {
        const bigHeads = headsOfBigs(args);
        const sent = sizeOf(reply);
        const outcome = this.dispatcher.execute(session, args, reply, isLongRequest(args));
        if (outcome === AGAIN) return this.runParsed(session, reply);
        if (outcome !== DONE && outcome !== FORWARDED) {
          input.hasRequest = true;
          session.waits.stopHere(outcome);
          return false;
        }
        this.dispatcher.measured(session, args, bigHeads, requestSize(args), sizeOf(reply) - sent);
      }
    }
    parser.finish();
    session.parsedRequestDone();
    return goesOn(session, reply, mark);
  }
}

/** Finishes the request whose reply begins at `mark`. False if the next one must not run now. */
function goesOn(session: RequestSession, reply: Reply, mark: number): boolean {
  if (session.hasAfterRequestWork && !session.requestDone(reply, mark)) return false;
  return !(isLong(session, reply) && session.flush());
}

/**
 * The most input that the parser takes before `mayFeed` is asked again. Where buffers stay resident
 * for good, a request that turns out long must wait before it takes a further read.
 */
function feedBytesOf({ input: { parser }, server }: RequestSession): number {
  const { budget } = server.store;
  if (!budget.isLimited || parser.idle || !budget.keepsFreedMemory) return LARGE_BYTES;
  const shortBytes = SMALL_BYTES - parser.heldBytes;
  return shortBytes < 0 ? LARGE_BYTES : Math.max(shortBytes, PIECE_BYTES_MIN);
}

function sizeOf(reply: Reply): number {
  return reply.length + reply.sharedBytes;
}

function isLong(session: RequestSession, reply: Reply): boolean {
  const size = sizeOf(reply);
  return size > PIECE_BYTES_MIN && size > session.bufferLimits.pieceBytes;
}

/** Whether the arguments total over BIG_ARGUMENT_BYTES. `args` must come from the parser. */
function isLongRequest(args: Args): boolean {
  if (args.bigs !== null) return true;
  return args.end[args.count - 1]! - args.start[0]! > BIG_ARGUMENT_BYTES;
}
