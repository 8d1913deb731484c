/**
 * Moves sessions between threads. The source stops reading, offers the client's row and sends the
 * descriptor. It keeps the session until the offer ends (`observe/client-moves.ts`), so a move that
 * fails costs the client only a moment.
 *
 *   1. A session is offered between requests, with no input, output or state outside its row.
 *   2. A thread runs a session only while the row is its own and has no offer.
 *   3. The source calls its offers off before it applies an entry of the control log, and the
 *      destination takes one only after the same entries. So a session misses none.
 */
import { assert } from "../../base/assert.ts";
import type { Link } from "../../env/env.ts";
import type { AcceptedHandle } from "../../env/sockets/socket-link.ts";
import { FLAG_UNIX } from "../../observe/client-flags.ts";
import { rowOfTicket } from "../../observe/client-moves.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";
import type { ClientSession } from "./client-session.ts";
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
  wake(thread: number): void;
};

export type SessionPipe = {
  /** Each descriptor on its way takes two more, so only some may be. */
  readonly hasRoom: boolean;
  /** Sends a copy of the descriptor to the ticket's destination. */
  send(ticket: number, handle: AcceptedHandle): void;
};

type Offer = { readonly session: ClientSession; readonly cancelTimer: () => void };

export class SessionMoves {
  private readonly context: ThreadContext;
  private readonly host: MovesHost;
  /** By ticket. */
  private readonly offers: Map<number, Offer> = new Map();

  constructor(context: ThreadContext, host: MovesHost) {
    this.context = context;
    this.host = host;
  }

  get hasOffers(): boolean {
    return this.offers.size > 0;
  }

  /** False if the session cannot move now. Not within a turn. */
  offer(session: ClientSession, destination: number, pipe: SessionPipe): boolean {
    const { clients, controlLog } = this.context;
    const { failedLogins, isAuthenticated, link } = session;
    if (!pipe.hasRoom || !session.mayMoveNow) return false;
    if (!session.shown.publishWhole() || !link.detach!()) return false;
    this.host.sessions.delete(session.id);
    const state = { entries: controlLog.applied, failedLogins, isAuthenticated };
    const ticket = clients.moves.offer(session.row, destination, state);
    const cancelTimer = this.host.after(OFFER_MS, () => this.callOff(ticket));
    this.offers.set(ticket, { session, cancelTimer });
    pipe.send(ticket, link.giveAway!() as AcceptedHandle);
    return true;
  }

  /** Drops the sessions that were taken, and resumes those that were refused. */
  settle(): void {
    const { moves } = this.context.clients;
    for (const ticket of this.offers.keys()) if (moves.sourceOf(ticket) < 0) this.ended(ticket);
  }

  /** Afterwards every session is on this thread or another, and none is in between. */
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
      session.link.resume();
      return;
    }
    session.movedAway();
    host.forget(session);
  }

  /**
   * A descriptor has come with this ticket; `openLink` is null if the system had no room for it.
   * Returns the session, or null if the descriptor must be closed.
   */
  arrive(ticket: number, openLink: ((isUnix: boolean) => Link) | null): ClientSession | null {
    const { context, host } = this;
    const { clients, controlLog, services } = context;
    const { moves } = clients;
    if (controlLog.isBehind()) controlLog.take();
    const source = moves.sourceOf(ticket);
    if (source < 0) return null;
    // The client may be coming back, and its old session here must not count as refused.
    this.settle();
    const state = moves.stateOf(ticket);
    const isWanted = openLink !== null && !host.isEnding() && state.entries === controlLog.applied;
    const isTaken = isWanted && moves.take(ticket);
    if (!isTaken) moves.callOff(ticket);
    host.wake(source);
    if (!isTaken) return null;
    const shown = clients.read(rowOfTicket(ticket))!;
    const user = services.users.find(shown.user);
    assert(user !== null, "a session has moved to a thread without its user");
    const isUnix = (shown.flags & FLAG_UNIX) !== 0;
    const moved = { shown, user, ...state };
    const { id, row } = shown;
    context.countFor(-1);
    const session = host.open(openLink(isUnix), { id, row, ownerPort: -1, isUnix, moved });
    context.stats.add(MOVED, 1);
    if (clients.isKilled(row, id)) session.closeKilled();
    return session;
  }
}
