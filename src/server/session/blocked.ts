/**
 * One thread's sessions that are blocked on an event, as WAIT is on replicas. Also handles the
 * other ways a block ends: the timeout, and CLIENT UNBLOCK, which sets a word in the client's row
 * and wakes the thread.
 *
 * A blocked session runs nothing but keeps reading, like one held by CLIENT PAUSE.
 */

import { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import type { Block } from "../../commands/core/session.ts";
import { H_BACKDATED } from "../../memory/layout.ts";
import { UNBLOCK_BY_ERROR } from "../../observe/client-table.ts";
import { statIndex } from "../../observe/counters.ts";
import { DEMOTED } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { ThreadContext } from "../context.ts";

/** The longest delay that a timer accepts. */
const TIMER_MS_MAX = 0x7fffffff;
/** The minimum time between two calls of a blocked command's `poll`. */
const POLL_MS = 100;
/** Every block is polled at least once per period, in case its key was replaced. */
const POLL_PERIOD_MS = 5000;
const UNBLOCKED = "UNBLOCKED client unblocked via CLIENT UNBLOCK";

const BLOCKED = statIndex("blocked_clients");
const TIMED = statIndex("clients_in_timeout_table");

/** The part of a session that blocking needs. */
export type BlockedClient = {
  readonly id: number;
  readonly row: number;
  readonly waits: {
    /**
     * The blocked command's state, for `BlockedSessions` only. A Map of these entries would be
     * rehashed constantly, and V8's discarded tables would keep them alive until a full GC.
     */
    entry: BlockEntry | undefined;
    /** Ends the block; `write` writes the answer. */
    unblock(write: (reply: Reply) => void): void;
  };
  closeAfterReply(): void;
};

export type BlockedHost = {
  readonly sessions: ReadonlyMap<number, BlockedClient>;
  /** Calls `run` on this thread after `ms`. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void;
  readClock(): void;
  /** Admits a blocked write again. Returns the error if this quorum member has lost its lease. */
  readmit(id: number, request: Args): string | null;
};

/** `endMs` uses the monotonic clock, since the system clock may be adjusted. */
export type BlockEntry = {
  readonly block: Block;
  readonly endMs: number;
  cancelTimer: () => void;
  failure?: string | null;
  isDismissed?: true;
  isServed?: true;
};

function argsOf(words: readonly string[]): Args {
  const args = new Args();
  args.reserve(words.length);
  args.count = words.length;
  args.buffer = latin1Bytes(words.join(""));
  args.view = new DataView(args.buffer.buffer);
  for (const [i, { length }] of words.entries()) {
    args.start[i] = i === 0 ? 0 : args.end[i - 1]!;
    args.end[i] = args.start[i]! + length;
  }
  return args;
}

function noTimer(): void {}

export class BlockedSessions {
  /** While set, a client stays blocked even if this node stops serving its key. */
  ignoresTopology = false;
  private readonly context: ThreadContext;
  private readonly host: BlockedHost;
  /** The blocks that have a `poll`, and when each is due, in Unix milliseconds. */
  private readonly polled: Map<BlockEntry, number> = new Map();
  /** One timer serves all polled blocks. */
  private nextPoll: { readonly atMs: number; cancel(): void } | null = null;
  /** `H_BACKDATED` at the last poll. It changes when a pending stream entry is backdated. */
  private backdated = 0;

  constructor(context: ThreadContext, host: BlockedHost) {
    this.context = context;
    this.host = host;
  }

  /** Blocks the session's current command. */
  add(session: BlockedClient, block: Block): void {
    const { context } = this;
    const endMs = context.store.clock.monotonicMs() + block.forMs;
    const entry: BlockEntry = { block, endMs, cancelTimer: noTimer };
    session.waits.entry = entry;
    context.clients.setBlocked(session.row);
    if (block.forMs > 0) {
      context.stats.add(TIMED, 1);
      this.arm(session, entry);
    }
    context.stats.add(BLOCKED, 1);
    if (block.poll === undefined) return;
    this.polled.set(entry, 0);
    this.pollAt(context.store.clock.unixMs + POLL_MS);
  }

  private pollAt(atMs: number): void {
    if (atMs >= (this.nextPoll?.atMs ?? Infinity)) return;
    this.nextPoll?.cancel();
    const ms = atMs - this.context.store.clock.unixMs;
    this.nextPoll = { atMs, cancel: this.host.after(ms, () => this.pollDue()) };
  }

  private stopPolling(): void {
    this.nextPoll?.cancel();
    this.nextPoll = null;
  }

  private pollDue(): void {
    const { clock, control } = this.context.store;
    this.stopPolling();
    this.host.readClock();
    const nowMs = clock.unixMs;
    const backdated = Atomics.load(control, H_BACKDATED);
    const areAllDue = backdated !== this.backdated;
    this.backdated = backdated;
    const periodEndMs = nowMs - (nowMs % POLL_PERIOD_MS) + POLL_PERIOD_MS;
    let firstMs = periodEndMs;
    for (const [entry, dueMs] of this.polled) {
      const isDue = (areAllDue || dueMs <= nowMs || dueMs > periodEndMs) && !entry.isServed;
      const nextMs = isDue ? Math.min(entry.block.poll!(), periodEndMs) : dueMs;
      if (this.polled.has(entry)) this.polled.set(entry, nextMs);
      firstMs = Math.min(firstMs, nextMs);
    }
    if (this.polled.size > 0) this.pollAt(Math.max(firstMs, nowMs + POLL_MS));
  }

  /** Removes a session that was answered or closed. Statistics go to the session's port. */
  remove(session: BlockedClient): void {
    const { context } = this;
    const { entry } = session.waits;
    if (entry === undefined) return;
    session.waits.entry = undefined;
    if (this.polled.delete(entry) && this.polled.size === 0) this.stopPolling();
    entry.cancelTimer();
    context.clients.takeUnblock(session.row);
    if (entry.block.forMs > 0) context.stats.add(TIMED, -1);
    context.stats.add(BLOCKED, -1);
    // Another thread may have made the change that the reply reports, so the reply needs a commit.
    if (entry.isServed && entry.block.words !== undefined) context.store.needsCommit = true;
    entry.block.ended?.();
  }

  private arm(session: BlockedClient, entry: BlockEntry): void {
    const ms = entry.endMs - this.context.store.clock.monotonicMs();
    const run = (): void => this.timeIsUp(session, entry);
    entry.cancelTimer = this.host.after(Math.min(Math.max(ms, 1), TIMER_MS_MAX), run);
  }

  private timeIsUp(session: BlockedClient, entry: BlockEntry): void {
    const { context } = this;
    this.host.readClock();
    // Timers round to whole milliseconds, and a long timeout takes several timers.
    if (context.store.clock.monotonicMs() < entry.endMs) this.arm(session, entry);
    else this.answer(session, entry);
  }

  /** Checks every blocked session for CLIENT UNBLOCK or a failure. */
  pollAll(): void {
    for (const session of this.host.sessions.values()) this.poll(session);
    if (this.nextPoll === null) return;
    const { clock, control } = this.context.store;
    // Poll now if a pending stream entry was backdated, or the system clock jumped past the poll
    // time. The timer detects neither.
    if (control[H_BACKDATED] !== this.backdated || clock.unixMs > this.nextPoll.atMs + POLL_MS)
      this.pollDue();
  }

  /**
   * Called when the server becomes a replica. As in Redis, every wait fails and its connection
   * closes.
   */
  dismissAll(): void {
    for (const session of this.host.sessions.values()) {
      const { entry } = session.waits;
      if (entry === undefined) continue;
      entry.isDismissed = true;
      this.answer(session, entry);
    }
  }

  poll(session: BlockedClient): void {
    const { entry } = session.waits;
    if (entry === undefined) return;
    entry.failure ??= this.ignoresTopology ? null : (entry.block.failure?.() ?? null);
    if (entry.failure !== null || this.context.clients.isAskedToUnblock(session.row))
      this.answer(session, entry);
  }

  /** Ends a wait with the error that its request would get now, if any. */
  recheck(session: BlockedClient, refusalOf: (request: Args) => string | null): void {
    const { entry } = session.waits;
    if (entry?.block.words === undefined) return;
    entry.failure ??= refusalOf(argsOf(entry.block.words));
    this.poll(session);
  }

  /** Ends a wait as if its time were up. */
  interrupt(session: BlockedClient): void {
    const { entry } = session.waits;
    if (entry !== undefined) this.answer(session, entry);
  }

  /**
   * Marks the session as served, so nothing else ends its wait. False if the wait is already over.
   */
  claim(session: BlockedClient): boolean {
    const { entry } = session.waits;
    if (entry === undefined) return false;
    entry.cancelTimer();
    entry.isServed = true;
    this.context.clients.setServed(session.row);
    return true;
  }

  private answer(session: BlockedClient, entry: BlockEntry): void {
    const { block } = entry;
    const asked = this.context.clients.cancelBlocked(session.row);
    if (asked < 0) {
      // Another thread is trying to serve the client. That may fail and leave the client blocked,
      // so check again shortly.
      entry.cancelTimer();
      entry.cancelTimer = this.host.after(1, () => this.answer(session, entry));
      return;
    }
    // A successful CLIENT UNBLOCK ERROR must deliver the error, even if the timeout also expired.
    if (entry.isDismissed) {
      session.waits.unblock((reply: Reply) => {
        reply.error(DEMOTED);
        session.closeAfterReply();
      });
    } else if (asked === UNBLOCK_BY_ERROR)
      session.waits.unblock((reply: Reply) => reply.error(UNBLOCKED));
    else if (entry.failure) session.waits.unblock((reply: Reply) => reply.error(entry.failure!));
    else session.waits.unblock((reply: Reply) => this.writeTimeout(session, block, reply));
  }

  /** "Nothing has come" is the reply to a write, so in a quorum it needs the lease. */
  private writeTimeout(session: BlockedClient, block: Block, reply: Reply): void {
    const { words } = block;
    const isLeased = this.context.groups !== null && words !== undefined;
    const refusal = isLeased ? this.host.readmit(session.id, argsOf(words)) : null;
    if (refusal === null) block.timedOut(reply);
    else reply.error(refusal);
  }
}
