/**
 * Until when a primary may write. A member that answers a heartbeat promises not to vote for
 * anybody else for `downAfterMs`, counted from when it heard it. The primary counts from when it
 * sent it, and stops two heartbeats and a twentieth earlier, which is room for clocks that run
 * unevenly.
 *
 * Answers to heartbeats from before a sleep of the machine do not count (`topology/lease.ts`). Each
 * of the two clocks may be wrong by one of the two heartbeats.
 */
import type { Clock } from "../env/env.ts";
import { hasEnded, type LeaseEnd, NO_LEASE, SleepWatch } from "../topology/lease.ts";

export type LeaseTimes = { readonly heartbeatMs: number; readonly downAfterMs: number };

export function leaseLength({ heartbeatMs, downAfterMs }: LeaseTimes): number {
  return downAfterMs - 2 * heartbeatMs - downAfterMs / 20;
}

export class Lease {
  end: LeaseEnd = NO_LEASE;
  private readonly clock: Clock;
  private readonly lengthMs: number;
  private readonly sleeps: SleepWatch;
  /** Answers of other members that are needed. */
  private readonly needed: number;
  /** By member: when the last heartbeat that it answered was sent. */
  private readonly answered = new Map<string, number>();
  /** Heartbeats sent up to this moment do not count. */
  private validFromMs = 0;

  constructor(clock: Clock, times: LeaseTimes, needed: number) {
    this.clock = clock;
    this.lengthMs = leaseLength(times);
    this.sleeps = new SleepWatch(clock, times.heartbeatMs);
    this.needed = needed;
  }

  /** True until the lease ends. */
  holds(): boolean {
    if (this.sleeps.poll()) this.drop();
    return !hasEnded(this.end, this.clock);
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
    this.end = this.sleeps.endAt(monotonicMs);
  }
}
