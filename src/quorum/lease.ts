/**
 * How long a primary may write. A member that answers a heartbeat promises not to vote for another
 * member for `downAfterMs`, counted from receipt. The primary counts from when it sent the
 * heartbeat, and stops earlier by two heartbeats plus 5%, to allow for clock drift.
 *
 * A heartbeat may ask for a short promise. The member may then vote after `shortPromiseMs` already,
 * if the primary seems to have crashed (`promise.ts`). So there are two ends: writes run until
 * `end`, and are acknowledged until `commitEnd`, which counts only the promises that bind.
 *
 * Answers to heartbeats sent before the machine slept do not count (`topology/lease.ts`). The
 * margin allows each of the two clocks to be off by one heartbeat.
 */
import type { Clock } from "../env/env.ts";
import { hasEnded, type LeaseEnd, NO_LEASE, SleepWatch } from "../topology/lease.ts";

export type LeaseTimes = { readonly heartbeatMs: number; readonly downAfterMs: number };

const SHORT_HEARTBEATS = 5;
const SHORT_MS_MIN = 1000;

export function leaseLength({ heartbeatMs, downAfterMs }: LeaseTimes): number {
  return downAfterMs - 2 * heartbeatMs - downAfterMs / 20;
}

export function shortPromiseMs({ heartbeatMs, downAfterMs }: LeaseTimes): number {
  return Math.min(downAfterMs, Math.max(SHORT_HEARTBEATS * heartbeatMs, SHORT_MS_MIN));
}

export class Lease {
  end: LeaseEnd = NO_LEASE;
  commitEnd: LeaseEnd = NO_LEASE;
  private readonly clock: Clock;
  private readonly lengthMs: number;
  private readonly shortLengthMs: number;
  private readonly heartbeatMs: number;
  private readonly sleeps: SleepWatch;
  /** The number of other members that must answer. */
  private readonly needed: number;
  /** By member: when the last heartbeat that it answered was sent. */
  private readonly answered = new Map<string, number>();
  /** By member: until when it votes for nobody else, even if this member seems to have crashed. */
  private readonly bound = new Map<string, number>();
  /** When the heartbeats that asked for a short promise were sent, as long as they could count. */
  private readonly shortBeats: number[] = [];
  /** When the last heartbeat that a majority answered was sent, or else the first; 0 for none. */
  private confirmedMs = 0;
  /** Heartbeats sent up to this moment do not count. */
  private validFromMs = 0;
  /** The same for single members, which have left. */
  private readonly forgottenMs = new Map<string, number>();

  constructor(clock: Clock, times: LeaseTimes, needed: number) {
    this.clock = clock;
    this.lengthMs = leaseLength(times);
    this.shortLengthMs = leaseLength({ ...times, downAfterMs: shortPromiseMs(times) });
    this.heartbeatMs = times.heartbeatMs;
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
    const lengthMs = this.shortBeats.includes(sentMs) ? this.shortLengthMs : this.lengthMs;
    this.bound.set(member, Math.max(sentMs + lengthMs, this.bound.get(member) ?? 0));
    this.count();
  }

  /** Stops counting this member's answers to the heartbeats so far. That may end the lease. */
  forget(member: string): void {
    this.holds();
    this.forgottenMs.set(member, this.clock.monotonicMs());
    if (!this.answered.delete(member)) return;
    this.bound.delete(member);
    this.end = NO_LEASE;
    this.commitEnd = NO_LEASE;
    this.count();
  }

  /** When the last heartbeat that this member answered was sent; 0 for none. */
  answeredMs(member: string): number {
    return this.answered.get(member) ?? 0;
  }

  private count(): void {
    // The majority is this member and the `needed` others that answered last.
    const ofMajority = (times: Map<string, number>): number | undefined =>
      [...times.values()].sort((a, b) => b - a)[this.needed - 1];
    const latest = ofMajority(this.answered);
    if (latest !== undefined) this.extend(latest, ofMajority(this.bound)!);
  }

  /** The monotonic time until which this member's long promise is sure to hold; 0 for none. */
  promiseEnd(member: string): number {
    const sentMs = this.answered.get(member);
    return sentMs === undefined ? 0 : sentMs + this.lengthMs;
  }

  /**
   * A heartbeat goes out. Returns whether it asks for a short promise, which it does not while the
   * answers come too late to keep a short lease. A member that is alone needs no answer.
   */
  beat(sentMs: number, mayBeShort: boolean): boolean {
    const { shortBeats } = this;
    this.holds();
    if (this.needed === 0) this.extend(sentMs, sentMs + this.lengthMs);
    this.confirmedMs ||= sentMs;
    while (shortBeats.length > 0 && shortBeats[0]! + this.lengthMs < sentMs) shortBeats.shift();
    const isInTime = sentMs - this.confirmedMs <= this.shortLengthMs - this.heartbeatMs;
    const isShort = mayBeShort && isInTime && this.shortLengthMs < this.lengthMs;
    if (isShort) shortBeats.push(sentMs);
    return isShort;
  }

  /** Ends the lease; only answers to later heartbeats begin a new one. */
  drop(): void {
    this.end = NO_LEASE;
    this.commitEnd = NO_LEASE;
    this.confirmedMs = 0;
    this.answered.clear();
    this.bound.clear();
    this.validFromMs = this.clock.monotonicMs();
  }

  private extend(sentMs: number, boundUntilMs: number): void {
    const monotonicMs = sentMs + this.lengthMs;
    this.confirmedMs = Math.max(this.confirmedMs, sentMs);
    if (monotonicMs > this.end.monotonicMs) this.end = this.sleeps.endAt(monotonicMs);
    if (boundUntilMs > this.commitEnd.monotonicMs) this.commitEnd = this.sleeps.endAt(boundUntilMs);
  }
}
