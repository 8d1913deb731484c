/** Starts and ends a session's waits: for a lock, a pause, a deferred reply or an event. */
import { assert } from "../../base/assert.ts";
import type { Block } from "../../commands/core/session.ts";
import type { ClientTotals } from "../../observe/client-table.ts";
import { statIndex } from "../../observe/counters.ts";
import type { Reply } from "../../protocol/reply.ts";
import { type Outcome, PARKED } from "../dispatch/outcome.ts";
import type { BlockEntry, BlockedClient } from "./blocked.ts";
import type { ConnectionState } from "./connection-state.ts";
import { type EndingSession, giveUp, turnDone } from "./lifecycle.ts";
import type { WaitsFor } from "./phase.ts";
import type { Pushes } from "./pushes.ts";

const BLOCKED = statIndex("blocked_clients");
/** The buffer that `hasLeft` reads into. It stops looking for EOF after this many bytes. */
const lookAhead = new Uint8Array(16 << 10);
/** The same for input that was paused, if there is memory for that much. */
const PAUSED_BYTES: number = 4 << 20;
const nextByte = lookAhead.subarray(0, 1);

type WaitingSession = EndingSession &
  BlockedClient & {
    readonly pushes: Pushes;
    readonly totals: ClientTotals;
    hasAfterRequestWork: boolean;
    readonly state: ConnectionState;
    requestDone(reply: Reply, mark: number): boolean;
    sendDue(): void;
  };

export class SessionWaits {
  reason: WaitsFor = "nothing";
  entry: BlockEntry | undefined = undefined;
  /** The turn runs a chunk that the link is delivering. Kept only while the session is special. */
  isInRead = false;
  private readonly session: WaitingSession;

  constructor(session: WaitingSession) {
    this.session = session;
  }

  /** Starts a wait, or ends it with "nothing". */
  set(what: WaitsFor): void {
    const isFree = this.reason === "nothing";
    assert(isFree !== (what === "nothing"), "a session waits for one thing at a time");
    this.reason = what;
  }

  hold(): (write: (reply: Reply) => void) => void {
    const { session } = this;
    if (session.isNested) return session.transaction.hold(session.server.reply);
    this.set("reply");
    session.hasAfterRequestWork = true;
    return (write) => {
      this.set("nothing");
      // An immediate answer joins the current turn's replies.
      if (session.isRunning) {
        write(session.server.reply);
        return;
      }
      // This reply needs no commit: any writes during the wait came from other clients.
      session.server.store.needsCommit = false;
      this.answer(write);
    };
  }

  /** Sends a deferred reply and resumes. */
  private answer(write: (reply: Reply) => void): void {
    const { session } = this;
    const { reply } = session.server;
    session.server.countFor(session.ownerPort);
    // The client's idle time counts from the reply.
    session.state.lastUseMs = session.server.store.clock.unixMs;
    session.shown.publishUse();
    session.output.limitReply();
    reply.proto = session.proto;
    write(reply);
    session.requestDone(reply, 0);
    session.output.flush();
    turnDone(session);
    session.resume();
  }

  block(block: Block): void {
    const { session } = this;
    this.set("event");
    session.hasAfterRequestWork = true;
    this.showHeldUp();
    session.host.blocked.add(session, block);
  }

  /** Ends a block with the reply from `write`. Do not call it within a turn: it flushes replies. */
  unblock(write: (reply: Reply) => void): void {
    const { session } = this;
    session.host.events.take();
    session.sendDue();
    this.endBlock(write);
  }

  endBlock(write: (reply: Reply) => void): void {
    const { session } = this;
    if (!session.isBlocked || session.isClosing) return;
    session.server.countFor(session.ownerPort);
    session.server.store.needsCommit = false;
    this.leaveBlock();
    this.answer((reply) => {
      const before = reply.errors;
      write(reply);
      session.host.dispatcher.unblocked(session, reply.errors - before);
      session.totals[2]++;
    });
  }

  /**
   * Ends a block with a finished reply, which is sent when no turn is under way. Returns false if
   * the block has already ended in another way.
   */
  serve(reply: Uint8Array): boolean {
    const { session } = this;
    if (!session.isBlocked || session.isClosing || session.pushes.served !== null) return false;
    if (!session.host.blocked.claim(session)) return false;
    session.pushes.serve(reply);
    session.host.due(session);
    return true;
  }

  /**
   * True if a client that is blocked, or has waited for memory, has closed its connection. The
   * event loop may not have reported that yet, and cannot while the input is paused.
   */
  hasLeft(): boolean {
    const { session } = this;
    const { input, isBlocked, link, phase } = session;
    const { budget } = session.server.store;
    if (phase !== "open") return isBlocked || phase !== "leaving";
    // Read ahead only if the end of the block, or the current turn, will run the buffered input.
    if (isBlocked === session.isRunning) return false;
    const isDelayed = input.isPaused || !isBlocked;
    if (isDelayed && budget.socketCalls?.hasEnded(link.descriptor)) return true;
    if (isDelayed && budget.isExhausted) {
      // The margin cannot hold more input, least of all for each retry of a pop that waits on.
      const isKnown = budget.socketCalls !== undefined;
      return !isKnown && session.host.pressure.level !== "full" && this.findsEnd(nextByte, 1);
    }
    // The end may be stuck behind more input than the kernel buffers.
    const most = budget.estimatedLeft > 0 && input.isPaused ? PAUSED_BYTES : PAUSED_BYTES / 16;
    return this.findsEnd(lookAhead, isDelayed ? most - input.backlog.length : lookAhead.length);
  }

  /**
   * True if the request must park for a moment before `hasLeft` can tell. Within a read, only the
   * kernel knows whether the end of the input follows.
   */
  awaitsNextRead(): boolean {
    const { session } = this;
    if (!this.isInRead || session.server.store.budget.socketCalls !== undefined) return false;
    session.host.runAfterReads(session);
    return true;
  }

  /** Reads about `bytes` of input ahead. True if it ends there. */
  private findsEnd(buffer: Uint8Array, bytes: number): boolean {
    const { input, link, server } = this.session;
    for (let room = bytes; room > 0;) {
      const length = link.readNow?.(buffer) ?? 0;
      if (length <= 0) return length < 0;
      input.add(buffer, length);
      server.store.budget.allocated(length);
      room -= length;
    }
    return false;
  }

  /** True if the request that waits, if any, has had no effect, and now never will. */
  cancelUnrun(): boolean {
    const { entry, session } = this;
    if (!session.isBlocked) return true;
    if (entry?.block.words === undefined || entry.isServed) return false;
    return session.server.clients.cancelBlocked(session.row) >= 0;
  }

  leaveBlock(): void {
    const { session } = this;
    if (!session.isBlocked) return;
    this.set("nothing");
    session.shown.publishFlags();
    session.host.blocked.remove(session);
  }

  stopHere(outcome: Outcome): void {
    const { session } = this;
    if (session.phase === "closed") return;
    if (outcome === PARKED) {
      this.set("lock");
      session.host.parked(session);
    } else if (session.phase !== "open") {
      // As in Redis, a client that leaves during a pause does not get its request run.
      giveUp(session);
    } else {
      this.set("pause");
      this.showHeldUp();
      session.server.stats.add(BLOCKED, 1);
      session.host.postponed(session);
    }
  }

  /** The pause has ended or changed. */
  endPostponed(): void {
    const { session } = this;
    if (this.reason !== "pause") return;
    session.server.countFor(session.ownerPort);
    this.leavePostponed();
    session.resume();
  }

  leavePostponed(): void {
    const { session } = this;
    if (this.reason !== "pause") return;
    this.set("nothing");
    session.shown.publishFlags();
    session.server.stats.add(BLOCKED, -1);
  }

  /**
   * Publishes the waiting command for CLIENT LIST. Call it before raising `blocked_clients`, so
   * that a client that sees the new count also sees the command.
   */
  private showHeldUp(): void {
    const { session } = this;
    session.state.lastCommand = session.host.dispatcher.lastCommand;
    session.shown.publishUse();
    session.shown.publishFlags();
  }
}
