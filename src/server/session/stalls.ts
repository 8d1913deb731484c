/**
 * Tracks how long each client has held memory without reading its replies or sending more of its
 * request.
 */
import type { Clock, Link } from "../../env/env.ts";
import type { ClientTotals } from "../../observe/client-table.ts";
import type { WaitsFor } from "./phase.ts";

export type StallingClient = {
  readonly link: Link;
  readonly totals: ClientTotals;
  readonly waitsFor: WaitsFor;
  readonly outputBytes: number;
  readonly awaitedBytes: number;
  readonly input: { readonly unfinishedBytes: number };
};

/** `progress` is a byte count that changes whenever the client makes progress. */
type Stall = {
  readonly progress: number;
  readonly sinceMs: number;
  /** The bytes that the client has sent, and when that last changed. */
  received: number;
  receivedMs: number;
};

/** A longer gap between two updates means that this thread was stalled itself. */
const GAP_MS_MAX = 1000;

export class Stalls {
  /** A clock that advances only while this thread is responsive: see GAP_MS_MAX. */
  nowMs = 0;
  private updatedMs = 0;
  private readonly clock: Clock;
  private readonly stalls: WeakMap<StallingClient, Stall> = new WeakMap();
  private readonly awaitedSinceMs: WeakMap<StallingClient, number> = new WeakMap();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  update(sessions: Iterable<StallingClient>): void {
    const clockMs = this.clock.monotonicMs();
    this.nowMs += Math.min(clockMs - this.updatedMs, GAP_MS_MAX);
    this.updatedMs = clockMs;
    const { nowMs } = this;
    for (const session of sessions) {
      if (session.awaitedBytes === 0) this.awaitedSinceMs.delete(session);
      else if (!this.awaitedSinceMs.has(session)) this.awaitedSinceMs.set(session, nowMs);
      const progress = progressOf(session);
      const stall = this.stalls.get(session);
      const received = session.totals[0];
      if (progress < 0) this.stalls.delete(session);
      else if (stall?.progress !== progress)
        this.stalls.set(session, { progress, sinceMs: nowMs, received, receivedMs: nowMs });
      else if (stall.received !== received) Object.assign(stall, { received, receivedMs: nowMs });
    }
  }

  /** How long the client has held memory without a break, whether or not it makes progress. */
  awaitedMsOf(session: StallingClient): number {
    return this.nowMs - (this.awaitedSinceMs.get(session) ?? this.nowMs);
  }

  /** Like `msOf`, but sending is progress too while replies are unread. */
  silentMsOf(session: StallingClient): number {
    return this.msOf(session) && this.nowMs - this.stalls.get(session)!.receivedMs;
  }

  msOf(session: StallingClient): number {
    const stall = this.stalls.get(session);
    return stall?.progress === progressOf(session) ? this.nowMs - stall.sinceMs : 0;
  }
}

/**
 * If output is pending, the bytes that the client has read. If the server awaits the rest of a
 * request, the bytes that the client has sent. Otherwise -1.
 */
function progressOf(session: StallingClient): number {
  const { awaitedBytes, link, outputBytes, totals, waitsFor } = session;
  const pending = link.pending();
  if (pending > 0) return totals[1] - (outputBytes - pending) - link.unsent();
  const isSending = awaitedBytes > 0 && outputBytes === 0 && waitsFor === "nothing";
  // The body of an HTTP request does not count as input until it is complete.
  return isSending ? totals[0] + session.input.unfinishedBytes : -1;
}
