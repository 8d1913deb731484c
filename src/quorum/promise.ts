/**
 * A voter's promise to the primary that it has last heard: to vote for nobody else for
 * `downAfterMs`. A heartbeat may ask for a short promise. That one ends early if the primary seems
 * to have crashed or has restarted, but only for a candidate that was in sync.
 *
 * A firewall can make a live primary look crashed, so safety rests on `boundUntilMs` alone: the
 * primary acknowledges nothing beyond it (`lease.ts`).
 */
import { compareRanks, NOTHING, type Rank } from "../replication/rank.ts";
import { type LeaseTimes, shortPromiseMs } from "./lease.ts";

export type Heartbeat = {
  readonly epoch: number;
  readonly rank: Rank;
  readonly isShort?: boolean;
};

export class VotePromise {
  /** The member that has the promise; empty for none, as after a start or a resignation. */
  primary = "";
  /** The epoch of its last heartbeat. */
  epoch = 0;
  sinceMs = 0;
  private readonly times: LeaseTimes;
  private rank: Rank = NOTHING;
  /** Nothing ends the promise before this time. It never falls. */
  private boundUntilMs = 0;

  /** A member that has just started may have forgotten a promise, so it begins with one. */
  constructor(times: LeaseTimes, nowMs: number) {
    this.times = times;
    this.give("", { epoch: 0, rank: NOTHING }, nowMs);
  }

  give(primary: string, { epoch, isShort, rank }: Heartbeat, nowMs: number): void {
    const lengthMs = isShort ? shortPromiseMs(this.times) : this.times.downAfterMs;
    this.primary = primary;
    this.epoch = epoch;
    this.rank = rank;
    this.sinceMs = nowMs;
    this.boundUntilMs = Math.max(this.boundUntilMs, nowMs + lengthMs);
  }

  /** The long promise has not ended. */
  holds(nowMs: number): boolean {
    return nowMs - this.sinceMs < this.times.downAfterMs;
  }

  /** If the primary seems to have crashed, a candidate of this rank need not wait any longer. */
  mayEndFor(rank: Rank, nowMs: number): boolean {
    return nowMs >= this.boundUntilMs && compareRanks(rank, this.rank) >= 0;
  }
}
