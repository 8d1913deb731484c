/**
 * The connections that a thread accepts although memory has no room for them. They may replicate,
 * administer, and find and delete keys. Any other command on data closes them.
 *
 * An operator cannot be told from an application before the first command. So the first few
 * connections stay, and the latest few replace one another. An operator's command moves its
 * connection to the front.
 */
import { statIndex } from "../../observe/counters.ts";
import { MAX_CLIENTS } from "../../protocol/errors.ts";
import type { ThreadContext } from "../context.ts";

/** The size of each of the two groups. */
const GROUP = 16;
const REJECTED = statIndex("connections_rejected");

export const NO_ROOM_FOR_CLIENT: string = `${MAX_CLIENTS}: no memory for more connections`;

export type ReservedClient = {
  /** Maintained by this file. */
  isReserved: boolean;
  readonly isSecure: boolean;
  updateSlowPath(): void;
  refuse(error: string): void;
  destroy(): void;
};

export class ReservedConnections {
  private readonly context: ThreadContext;
  private readonly sessions: ReservedClient[] = [];

  constructor(context: ThreadContext) {
    this.context = context;
  }

  add(session: ReservedClient): void {
    const { context, sessions } = this;
    session.isReserved = true;
    session.updateSlowPath();
    if (sessions.push(session) <= 2 * GROUP) return;
    const replaced = sessions.splice(GROUP, 1)[0]!;
    context.stats.add(REJECTED, 1);
    const { budget } = context.store;
    // The estimate includes the garbage of earlier refusals.
    if (budget.isExhausted && replaced.isSecure) budget.tend();
    // Sending the error over TLS would need memory for a handshake.
    if (budget.isExhausted && replaced.isSecure) replaced.destroy();
    else replaced.refuse(NO_ROOM_FOR_CLIENT);
  }

  /** The session has sent an operator's command. */
  prefer(session: ReservedClient): void {
    this.remove(session);
    this.sessions.unshift(session);
    session.isReserved = true;
  }

  /** The session has closed, or has become an ordinary client or a replication stream. */
  remove(session: ReservedClient): void {
    const at = session.isReserved ? this.sessions.indexOf(session) : -1;
    if (at >= 0) this.sessions.splice(at, 1);
    session.isReserved = false;
  }
}
