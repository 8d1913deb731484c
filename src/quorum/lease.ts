/**
 * How long a primary may write. A member that answers a heartbeat promises not to vote for another
 * member for `downAfterMs`, counted from receipt. The primary counts from when it sent the
 * heartbeat, and stops earlier by two heartbeats plus 5%, to allow for clock drift.
 *
 * Answers to heartbeats sent before the machine slept do not count (`topology/lease.ts`). The
 * margin allows each of the two clocks to be off by one heartbeat.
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
  /** The number of other members that must answer. */
  private readonly needed: number;
  /** By member: when the last heartbeat that it answered was sent. */
  private readonly answered = new Map<string, number>();
  /** Heartbeats sent up to this moment do not count. */
  private validFromMs = 0;
  /** The same for single members, which have left. */
  private readonly forgottenMs = new Map<string, number>();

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
    const validFromMs = Math.max(this.validFromMs, this.forgottenMs.get(member) ?? 0);
    if (sentMs <= validFromMs || sentMs > this.clock.monotonicMs()) return;
    this.answered.set(member, Math.max(sentMs, this.answeredMs(member)));
    this.count();
  }

  /** Stops counting this member's answers to the heartbeats so far. That may end the lease. */
  forget(member: string): void {
    this.holds();
    this.forgottenMs.set(member, this.clock.monotonicMs());
    if (!this.answered.delete(member)) return;
    this.end = NO_LEASE;
    this.count();
  }

  /** When the last heartbeat that this member answered was sent; 0 for none. */
  answeredMs(member: string): number {
    return this.answered.get(member) ?? 0;
  }

  private count(): void {
    // The majority is this member and the `needed` others that answered last.
    const latest = [...this.answered.values()].sort((a, b) => b - a)[this.needed - 1];
    if (latest !== undefined) this.extend(latest);
  }

  /** The monotonic time until which this member's promise is sure to hold; 0 for none. */
  promiseEnd(member: string): number {
    const sentMs = this.answered.get(member);
    return sentMs === undefined ? 0 : sentMs + this.lengthMs;
  }

  /** A heartbeat goes out. A member that is alone needs no answer. */
  beat(): void {
    this.holds();
    if (this.needed === 0) this.extend(this.clock.monotonicMs());
  }

  /** Ends the lease; only answers to later heartbeats begin a new one. */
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
