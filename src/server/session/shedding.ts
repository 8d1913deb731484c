/**
 * Chooses the sessions that leave a thread, when the main thread asks it to shed load. For a moment
 * it times their turns, since a count of commands says little about their cost.
 *
 * A chosen session that is idle leaves at once. Any other chosen session stops at the end of the
 * first request after which it can move, and costs nothing until then.
 */
import type { Clock } from "../../env/env.ts";
import type { ClientSession } from "./client-session.ts";
import { mayMove, mayStopToMove, stay } from "./moves.ts";
import type { MoveOrder } from "./session-host.ts";

const MEASURE_MS = 30;
/** How long a chosen session keeps trying to move. The main thread repeats the order if needed. */
const ORDER_MS = 2000;
/** How long a stopped session waits for its replies to be committed, and for room in the pipe. */
const STOP_MS = 50;
const RETRY_MS = 1;
/**
 * A session is picked only if its load is at most this multiple of the load left to shed. At 2, a
 * move could simply swap the two threads' loads.
 */
const OVERSHOOT = 1.5;

export type ShedOrder = {
  readonly to: number;
  /**
   * The fraction of the thread's load to shed. 1 moves all sessions, even idle ones. A smaller
   * fraction skips serial sessions (`serial-load.ts`), and "serial" moves exactly those.
   */
  readonly share: number | "serial";
};

export type SheddingHost = {
  readonly clock: Pick<Clock, "monotonicMs">;
  sessions(): Iterable<ClientSession>;
  /** Whether the session's load is mostly scripts under one lock: see `serial-load.ts`. */
  isSerial(session: ClientSession): boolean;
  /** `isTiming` may have changed. */
  activityChanged(): void;
  /** Another session may be offered now. */
  hasRoom(): boolean;
  /** False if the session cannot move now. */
  offer(session: ClientSession, to: number): boolean;
  after(ms: number, run: () => void): void;
  soon(run: () => void): void;
};

/** Picks items, heaviest first, that add up to about `share` of the total weight. */
export function pickShare<Item>(
  weights: ReadonlyMap<Item, number>,
  share: number,
  mayPick: (item: Item) => boolean,
): Item[] {
  let left = 0;
  for (const weight of weights.values()) left += share * weight;
  const picked: Item[] = [];
  for (const [item, weight] of [...weights].sort((a, b) => b[1] - a[1])) {
    if (weight > left * OVERSHOOT || !mayPick(item)) continue;
    picked.push(item);
    left -= weight;
  }
  return picked;
}

export class Shedding {
  /** While true, the caller must call `turnBegins` and `turnEnded` around each turn. */
  isTiming = false;
  private readonly host: SheddingHost;
  private readonly times: Map<ClientSession, number> = new Map();
  private current: ClientSession | null = null;
  private turnBeganMs = 0;
  /** The latest move order. Sessions that carry an older one do not move. */
  private order: MoveOrder = { to: 0, untilMs: 0 };
  /** Chosen sessions that are between two requests, and since when. */
  private readonly ready: Map<ClientSession, number> = new Map();
  private isOfferDue = false;
  private isRetryDue = false;

  constructor(host: SheddingHost) {
    this.host = host;
  }

  /** Ignores an order while turns are being timed. The main thread repeats it if needed. */
  shed({ share, to }: ShedOrder): void {
    const { host, times } = this;
    if (this.isTiming) return;
    if (share === 1 || share === "serial") {
      const all = [...host.sessions()];
      this.choose(share === 1 ? all : all.filter((session) => host.isSerial(session)), to);
      return;
    }
    this.setTiming(true);
    host.after(MEASURE_MS, () => {
      const picked = pickShare(times, share, (one) => mayMove(one) && !host.isSerial(one));
      times.clear();
      this.setTiming(false);
      this.choose(picked, to);
    });
  }

  private setTiming(isOn: boolean): void {
    this.isTiming = isOn;
    this.host.activityChanged();
  }

  turnBegins(session: ClientSession): void {
    this.current = session;
    this.turnBeganMs = this.host.clock.monotonicMs();
  }

  turnEnded(): void {
    const { current: session, host, times } = this;
    if (session === null) return;
    this.current = null;
    times.set(session, (times.get(session) ?? 0) + host.clock.monotonicMs() - this.turnBeganMs);
  }

  private choose(sessions: Iterable<ClientSession>, to: number): void {
    const { ready } = this;
    const nowMs = this.host.clock.monotonicMs();
    this.order = { to, untilMs: nowMs + ORDER_MS };
    for (const session of sessions) {
      if (!mayMove(session)) continue;
      session.setMoveOrder(this.order);
      if (mayStopToMove(session) && !ready.has(session)) ready.set(session, nowMs);
    }
    this.offerReady();
  }

  /** See `SessionHost.stopToMove`. */
  stopToMove(session: ClientSession): boolean {
    const nowMs = this.host.clock.monotonicMs();
    if (!this.isChosen(session, nowMs)) {
      session.setMoveOrder(null);
      return false;
    }
    if (!mayStopToMove(session)) return false;
    session.waits.set("move");
    this.ready.set(session, nowMs);
    if (this.isOfferDue) return true;
    this.isOfferDue = true;
    this.host.soon(() => {
      this.isOfferDue = false;
      this.offerReady();
    });
    return true;
  }

  private isChosen(session: ClientSession, nowMs: number): boolean {
    return session.moveOrder === this.order && nowMs < this.order.untilMs;
  }

  private offerReady(): void {
    const { host, ready } = this;
    const nowMs = host.clock.monotonicMs();
    for (const [session, sinceMs] of ready) {
      if (this.offer(session, nowMs - sinceMs > STOP_MS, nowMs)) ready.delete(session);
    }
    if (ready.size === 0 || this.isRetryDue) return;
    this.isRetryDue = true;
    host.after(RETRY_MS, () => {
      this.isRetryDue = false;
      this.offerReady();
    });
  }

  /** False if the session needs another try shortly. */
  private offer(session: ClientSession, isLate: boolean, nowMs: number): boolean {
    const { host } = this;
    const isStopped = session.waitsFor === "move";
    if (this.isChosen(session, nowMs) && mayStopToMove(session)) {
      if (host.offer(session, this.order.to)) return true;
      if (isStopped ? !isLate : !host.hasRoom()) return false;
    }
    if (isStopped) {
      session.setMoveOrder(null);
      stay(session);
      session.resume();
    }
    return true;
  }
}
