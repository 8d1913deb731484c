/**
 * Moves sessions between threads. The source stops reading, offers the client's row, and sends the
 * descriptor and a snapshot of the session. It keeps the session until the offer ends
 * (`observe/client-moves.ts`), so a move that fails costs the client only a moment.
 *
 *   1. A session is offered between requests, with no unsent output and nothing that ties it to
 *      its thread.
 *   2. A thread runs a session only while the row is its own and has no offer.
 *   3. The source cancels its offers before it applies an entry of the control log, and the
 *      destination accepts an offer only at the same log position. So a session misses no entry.
 */
import { assert } from "../../base/assert.ts";
import type { Link } from "../../env/env.ts";
import type { AcceptedHandle } from "../../env/sockets/libuv/socket-link.ts";
import type { StartableLink } from "../../env/sockets/portable/net-link.ts";
import { rowOfTicket } from "../../observe/client-moves.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";
import type { ClientSession } from "./client-session.ts";
import { type MovingState, stateAfterMove, stateToMove } from "./connection-state.ts";
import type { Awaited } from "./held-replies.ts";
import { closeKilled, movedAway } from "./lifecycle.ts";
import type { SessionStart } from "./session-host.ts";

const MOVED = statIndex("moved_clients");
/** How long a session waits for a destination that does not answer. */
const OFFER_MS = 100;

export type MovesHost = {
  /** The sessions that this thread runs, by id. */
  readonly sessions: Map<number, ClientSession>;
  isEnding(): boolean;
  open(link: Link, start: SessionStart): ClientSession;
  /** Stops counting a session that another thread has taken. */
  forget(session: ClientSession): void;
  after(ms: number, run: () => void): () => void;
  soon(run: () => void): void;
  wake(thread: number): void;
};

/** The data that the destination needs besides the descriptor. It travels as a message. */
export type SessionSnapshot = {
  readonly ticket: number;
  readonly id: number;
  /** How many entries of the control log the source had applied. */
  readonly entries: number;
  readonly state: MovingState;
  /** Requests that were read and have not run. The last may be incomplete. */
  readonly input: Uint8Array;
  /**
   * What the next reply must wait for. Under CLIENT REPLY OFF or SKIP, an earlier write may still
   * be uncommitted.
   */
  readonly awaited: Awaited;
};

/** A descriptor that has reached the destination. */
export type MovedDescriptor = {
  /** Creates the link. Null if the descriptor was lost because too many files were open. */
  readonly open: ((isUnix: boolean) => StartableLink) | null;
  close(): void;
};

export type SessionPipe = {
  /**
   * Whether another descriptor may be sent. The number in transit is limited, since each one uses
   * two extra descriptors.
   */
  readonly hasRoom: boolean;
  /** Sends the snapshot and a copy of the descriptor to the ticket's destination. */
  send(snapshot: SessionSnapshot, handle: AcceptedHandle): void;
};

type Offer = {
  readonly session: ClientSession;
  readonly cancelTimer: () => void;
};

/** A move's snapshot and descriptor. They arrive in either order, and either may be lost. */
type Arrival = {
  snapshot?: SessionSnapshot;
  descriptor?: MovedDescriptor;
  readonly cancelTimer: () => void;
};

/** False if the client is tied to this thread, possibly for long. */
export function mayMove(session: ClientSession): boolean {
  return (
    // The destination reads the end of the input again.
    (session.phase === "open" || session.phase === "peerEnded") &&
    session.link.detach !== undefined &&
    !session.isListening &&
    !session.isStream &&
    session.replica === null &&
    !session.isReserved &&
    !session.server.clients.moves.isPinned(session.row)
  );
}

/**
 * True if the session can move, is between requests, and has no output queued on its link. It may
 * still have replies that wait for the journal.
 */
export function mayStopToMove(session: ClientSession): boolean {
  const { transaction, waitsFor } = session;
  return (
    mayMove(session) &&
    (waitsFor === "nothing" || waitsFor === "move") &&
    session.progress === null &&
    session.input.isBetweenRequests &&
    !transaction.isOpen &&
    transaction.watches.length === 0 &&
    session.pushes.isEmpty &&
    !session.output.isPaused &&
    session.link.pending() === 0
  );
}

/** Ends the wait for a move that has failed. The caller must `resume` the session between turns. */
export function stay(session: ClientSession): void {
  if (session.waitsFor !== "move" && session.waitsFor !== "offer") return;
  session.waits.set("nothing");
  if (!session.input.isPaused) session.link.resume();
}

export class SessionMoves {
  private readonly context: ThreadContext;
  private readonly host: MovesHost;
  /** By ticket. */
  private readonly offers: Map<number, Offer> = new Map();
  private readonly arrivals: Map<number, Arrival> = new Map();

  constructor(context: ThreadContext, host: MovesHost) {
    this.context = context;
    this.host = host;
  }

  get hasOffers(): boolean {
    return this.offers.size > 0;
  }

  /** Returns false if the session cannot move now. Do not call within a turn. */
  offer(session: ClientSession, destination: number, pipe: SessionPipe): boolean {
    const { clients, controlLog } = this.context;
    const { id, link, output } = session;
    if (!pipe.hasRoom || !mayStopToMove(session) || output.isHolding) return false;
    assert(this.host.sessions.get(id) === session, "a session is offered twice");
    const unread = link.detach!();
    if (unread === null) return false;
    this.context.countFor(session.ownerPort);
    for (const chunk of unread) session.input.add(chunk, chunk.length);
    if (session.waitsFor === "move") session.waits.set("nothing");
    session.waits.set("offer");
    session.setMoveOrder(null);
    session.shown.publish();
    this.host.sessions.delete(id);
    const ticket = clients.moves.offer(session.row, destination);
    const cancelTimer = this.host.after(OFFER_MS, () => this.callOff(ticket));
    this.offers.set(ticket, { session, cancelTimer });
    const { backlog } = session.input;
    const snapshot = {
      ticket,
      id,
      entries: controlLog.applied,
      state: stateToMove(session.state),
      input: backlog.bytes.slice(backlog.start, backlog.end),
      awaited: output.awaited,
    };
    pipe.send(snapshot, link.giveAway!() as AcceptedHandle);
    return true;
  }

  /** Drops the sessions that were taken, and resumes those that were refused. */
  settle(): void {
    const { moves } = this.context.clients;
    for (const ticket of this.offers.keys()) if (moves.sourceOf(ticket) < 0) this.ended(ticket);
  }

  /**
   * Ends all offers. Afterwards every session is on this thread or on another, and none is in
   * transit.
   */
  callOffAll(): void {
    for (const ticket of this.offers.keys()) this.callOff(ticket);
  }

  private callOff(ticket: number): void {
    this.context.clients.moves.callOff(ticket);
    this.ended(ticket);
  }

  private ended(ticket: number): void {
    const { context, host } = this;
    const { session, cancelTimer } = this.offers.get(ticket)!;
    this.offers.delete(ticket);
    cancelTimer();
    if (context.clients.isOn(context.thread, session)) {
      host.sessions.set(session.id, session);
      stay(session);
      // Resume later, since another session's turn may be under way.
      host.soon(() => session.resume());
      return;
    }
    movedAway(session);
    host.forget(session);
  }

  snapshotArrived(snapshot: SessionSnapshot): void {
    this.arrivalOf(snapshot.ticket).snapshot = snapshot;
    this.complete(snapshot.ticket);
  }

  descriptorArrived(ticket: number, descriptor: MovedDescriptor): void {
    this.arrivalOf(ticket).descriptor = descriptor;
    this.complete(ticket);
  }

  private arrivalOf(ticket: number): Arrival {
    const { arrivals } = this;
    const known = arrivals.get(ticket);
    if (known !== undefined) return known;
    const arrival: Arrival = {
      cancelTimer: this.host.after(OFFER_MS, () => {
        arrivals.delete(ticket);
        arrival.descriptor?.close();
      }),
    };
    arrivals.set(ticket, arrival);
    return arrival;
  }

  private complete(ticket: number): void {
    const { cancelTimer, descriptor, snapshot } = this.arrivals.get(ticket)!;
    if (descriptor === undefined || snapshot === undefined) return;
    this.arrivals.delete(ticket);
    cancelTimer();
    if (this.take(snapshot, descriptor.open !== null))
      this.open(snapshot, descriptor.open!(snapshot.state.origin.isUnix));
    else descriptor.close();
  }

  /** Ends the offer. True if the client now belongs to this thread. */
  private take({ entries, ticket }: SessionSnapshot, hasDescriptor: boolean): boolean {
    const { context, host } = this;
    const { controlLog } = context;
    const { moves } = context.clients;
    if (controlLog.isBehind()) controlLog.take();
    const source = moves.sourceOf(ticket);
    if (source < 0) return false;
    // Settle our own offers first. If this client moved away and is coming back, taking its row
    // would make our earlier offer look refused.
    this.settle();
    const isWanted = hasDescriptor && !host.isEnding() && entries === controlLog.applied;
    const isTaken = isWanted && moves.take(ticket);
    if (!isTaken) moves.callOff(ticket);
    host.wake(source);
    return isTaken;
  }

  private open(snapshot: SessionSnapshot, link: StartableLink): void {
    const { awaited, id, input, state, ticket } = snapshot;
    const { context, host } = this;
    const user = context.services.users.find(state.user);
    assert(user !== null, "a session has moved to a thread without its user");
    const moved = stateAfterMove(state, user);
    const row = rowOfTicket(ticket);
    context.countFor(-1);
    const session = host.open(link, { id, row, ownerPort: -1, isUnix: moved.origin.isUnix, moved });
    context.stats.add(MOVED, 1);
    session.input.backlog.keep(input, 0, input.length);
    session.output.awaited = awaited;
    link.handler = session;
    link.start();
    if (context.clients.isKilled(row, id)) closeKilled(session);
    else session.resume();
  }
}
