/**
 * Until when a primary may write. A member that answers a heartbeat promises not to vote for
 * anybody else for `downAfterMs`, counted from when it heard it. The primary counts from when it
 * sent it, and stops two heartbeats and a twentieth earlier, which is room for clocks that run
 * unevenly.
 *
 * The monotonic clock stands still while a machine sleeps, promises do not. So a lease has an end
 * on the wall clock, too, and answers to heartbeats from before a sleep do not count. Each of the
 * two may be wrong by one of the two heartbeats.
 */
import type { Clock } from "../env/env.ts";

export type LeaseTimes = { readonly heartbeatMs: number; readonly downAfterMs: number };

export function leaseLength({ heartbeatMs, downAfterMs }: LeaseTimes): number {
  return downAfterMs - 2 * heartbeatMs - downAfterMs / 20;
}

/** The moment that comes first ends it. 0: there is none. */
export type LeaseEnd = { readonly monotonicMs: number; readonly unixMs: number };

const NO_LEASE: LeaseEnd = { monotonicMs: 0, unixMs: 0 };

export class Lease {
  end: LeaseEnd = NO_LEASE;
  private readonly clock: Clock;
  private readonly lengthMs: number;
  /** The wall clock may run ahead so far without being taken for a sleep. */
  private readonly sleepMs: number;
  /** Answers of other members that are needed. */
  private readonly needed: number;
  /** By member: when the last heartbeat that it answered was sent. */
  private readonly answered = new Map<string, number>();
  /** Wall clock minus monotonic clock, when last looked at. */
  private apartMs: number;
  /** Heartbeats sent up to this moment do not count. */
  private validFromMs = 0;

  constructor(clock: Clock, times: LeaseTimes, needed: number) {
    this.clock = clock;
    this.lengthMs = leaseLength(times);
    this.sleepMs = times.heartbeatMs;
    this.needed = needed;
    this.apartMs = this.measureApart();
  }

  /** True until the lease ends. */
  holds(): boolean {
    const apart = this.measureApart();
    if (apart - this.apartMs > this.sleepMs) this.drop();
    this.apartMs = apart;
    const { monotonicMs, unixMs } = this.end;
    const now = this.clock.monotonicMs();
    return now < monotonicMs && now + apart < unixMs;
  }

  /** `member` has answered the heartbeat sent at `sentMs`. */
  answer(member: string, sentMs: number): void {
    this.holds();
    if (sentMs <= this.validFromMs || sentMs > this.clock.monotonicMs()) return;
    this.answered.set(member, Math.max(sentMs, this.answered.get(member) ?? 0));
    // The majority is this member and the `needed` others that answered last.
    const latest = [...this.answered.values()].sort((a, b) => b - a)[this.needed - 1];
    if (latest !== undefined) this.extend(latest);
  }

  /** Until when this one member's promise is sure to hold, by the monotonic clock; 0 for none. */
  promiseEnd(member: string): number {
    const sentMs = this.answered.get(member);
    return sentMs === undefined ? 0 : sentMs + this.lengthMs;
  }

  /** A heartbeat goes out. A member that is alone needs no answer. */
  beat(): void {
    this.holds();
    if (this.needed === 0) this.extend(this.clock.monotonicMs());
  }

  /** Ends it; only answers to later heartbeats begin a new one. */
  drop(): void {
    this.end = NO_LEASE;
    this.answered.clear();
    this.validFromMs = this.clock.monotonicMs();
  }

  private extend(sentMs: number): void {
    const monotonicMs = sentMs + this.lengthMs;
    if (monotonicMs <= this.end.monotonicMs) return;
    this.end = { monotonicMs, unixMs: monotonicMs + this.apartMs + this.sleepMs };
  }

  /** Reads again if this thread was interrupted between the two clocks. */
  private measureApart(): number {
    let apart = 0;
    for (let tries = 0; tries < 3; tries++) {
      const before = this.clock.monotonicMs();
      apart = this.clock.unixUsec() / 1000 - before;
      if (this.clock.monotonicMs() - before < 1) break;
    }
    return apart;
  }
}
