/**
 * A lease says until when a node may answer. The main thread renews it by its protocol, and keeps
 * its end in shared memory, so the other threads stop by themselves when that one stands still.
 *
 * The monotonic clock stands still while a machine sleeps; the promises of other machines run out
 * all the same. So a lease also ends on the wall clock, and the main thread counts a jump of that
 * clock as time that has passed.
 */
import type { Clock } from "../env/env.ts";
import { H_LEASES } from "../memory/layout.ts";

/** The moment that comes first ends it. */
export type LeaseEnd = { readonly monotonicMs: number; readonly unixMs: number };

export const NO_LEASE: LeaseEnd = { monotonicMs: 0, unixMs: 0 };
export const ENDLESS: LeaseEnd = { monotonicMs: Infinity, unixMs: Infinity };
/** Doubles of one lease in shared memory. */
export const LEASE_DOUBLES = 2;

/** In `nodeLeases`: a cluster node serves keys. */
export const SERVING_LEASE = 0;
/** An elected primary with `min-sync-replicas` serves reads. */
export const SYNC_LEASE = 1;
/** Writes that have run are acknowledged: see `commit-lease.ts`. */
export const COMMIT_LEASE = 2;

/** The three leases above. A quorum has one more for each election group: see `GroupsView`. */
export function nodeLeases(control: ArrayBufferLike): Float64Array {
  return new Float64Array(control, H_LEASES * 4, 3 * LEASE_DOUBLES);
}

export function storeLease(leases: Float64Array, index: number, end: LeaseEnd): void {
  leases[index * LEASE_DOUBLES + 1] = end.unixMs;
  leases[index * LEASE_DOUBLES] = end.monotonicMs;
}

/** What is left at this moment of the two clocks; 0 once the lease has ended. */
export function leaseLeftMs(
  leases: Float64Array,
  index: number,
  monotonicMs: number,
  unixMs: number,
): number {
  const at = index * LEASE_DOUBLES;
  return Math.max(0, Math.min(leases[at]! - monotonicMs, leases[at + 1]! - unixMs));
}

export function hasEnded({ monotonicMs, unixMs }: LeaseEnd, clock: Clock): boolean {
  return clock.monotonicMs() >= monotonicMs || clock.unixUsec() / 1000 >= unixMs;
}

/** Notices on the main thread that the machine has slept: the wall clock has jumped ahead. */
export class SleepWatch {
  /** When it has noticed each, by the monotonic clock. */
  private readonly sleeps: { readonly wokeMs: number; readonly lengthMs: number }[] = [];
  /** Wall clock minus monotonic clock, at the last poll. */
  private apartMs: number;
  private readonly clock: Clock;
  private readonly toleranceMs: number;

  /** The wall clock may run ahead by `toleranceMs` between two polls without meaning a sleep. */
  constructor(clock: Clock, toleranceMs: number) {
    this.clock = clock;
    this.toleranceMs = clock.hasFakeWallClock ? Infinity : toleranceMs;
    this.apartMs = this.measureApart();
  }

  /** True if the machine has slept since the last poll. */
  poll(): boolean {
    const jumpMs = this.measureApart() - this.apartMs;
    this.apartMs += jumpMs;
    if (jumpMs <= this.toleranceMs) return false;
    this.sleeps.push({ wokeMs: this.clock.monotonicMs(), lengthMs: jumpMs });
    return true;
  }

  /** A moment of the monotonic clock, moved back by the sleeps that may have come after it. */
  backdate(monotonicMs: number): number {
    let ms = monotonicMs;
    for (const { lengthMs, wokeMs } of this.sleeps) if (monotonicMs < wokeMs) ms -= lengthMs;
    return ms;
  }

  /** The end of a lease that lasts until this moment, unless the machine sleeps. */
  endAt(monotonicMs: number): LeaseEnd {
    return { monotonicMs, unixMs: monotonicMs + this.apartMs + this.toleranceMs };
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
