/**
 * Until when a member of a cluster or quorum may acknowledge the writes that it has run: the first
 * end among the leases that it has written under. The main thread keeps it in shared memory, and
 * the journal reads it at each commit (`journal/log/lease-check.ts`).
 *
 * A lease that has run out may still be renewed. One that is not counts as lost, and the replies
 * that have waited for it are never sent.
 *
 * A primary whose threads hang cannot wait for its last writes. It suspends the lease instead,
 * which stops all commits, and hands over what it has acknowledged. Then it forfeits the other
 * writes.
 */
import { assert } from "../base/assert.ts";
import type { Clock } from "../env/env.ts";
import { H_LEASE_SUSPENSION, H_LOST_LEASES } from "../memory/layout.ts";
import {
  COMMIT_LEASE,
  hasEnded,
  LEASE_DOUBLES,
  type LeaseEnd,
  leaseLeftMs,
  NO_LEASE,
  nodeLeases,
  storeLease,
} from "./lease.ts";

/** How long replies wait for a renewal, from when the main thread sees admissions end. */
const RENEWAL_MS = 2000;
/** The journal sees a loss at its next tick, and threads close waiting clients for two more. */
const CLOSING_MS = 500;

/** The lowest bit of its word. The others count forfeits. */
const SUSPENDED = 1;

/** The main thread's access to the shared words. */
export type CommitLeaseWriter = Pick<
  SharedCommitLease,
  "countLoss" | "countForfeit" | "setEnd" | "setSuspended"
>;

/** The words in shared memory. */
export class SharedCommitLease {
  private readonly control: Int32Array;
  private readonly leases: Float64Array;

  constructor(control: Int32Array) {
    this.control = control;
    this.leases = nodeLeases(control.buffer);
  }

  /**
   * Read it after `hasLapsed`: a loss is counted before the lost lease is removed. An atomic load
   * could overtake that plain read on Arm. An addition cannot: if it comes before the one in
   * `countLoss`, the two synchronize, and the read has not seen the end that is stored afterwards.
   */
  get losses(): number {
    return Atomics.add(this.control, H_LOST_LEASES, 0);
  }

  /** Like `losses`, but cheaper, and without its order. */
  get earlierLosses(): number {
    return Atomics.load(this.control, H_LOST_LEASES);
  }

  hasLapsed(clock: Clock): boolean {
    const { leases } = this;
    if (leases[COMMIT_LEASE * LEASE_DOUBLES] === 0) return false;
    return leaseLeftMs(leases, COMMIT_LEASE, clock.monotonicMs(), clock.unixUsec() / 1000) === 0;
  }

  countLoss(): void {
    Atomics.add(this.control, H_LOST_LEASES, 1);
  }

  /**
   * A commit raises `log_committed` and then reads this; the main thread sets this and then reads
   * that offset. Both write to the word, so at least one of them sees what the other has done.
   */
  get isSuspended(): boolean {
    return (Atomics.add(this.control, H_LEASE_SUSPENSION, 0) & SUSPENDED) !== 0;
  }

  setSuspended(isOn: boolean): void {
    if (isOn) Atomics.or(this.control, H_LEASE_SUSPENSION, SUSPENDED);
    else Atomics.and(this.control, H_LEASE_SUSPENSION, ~SUSPENDED);
  }

  /** Unlike other losses, these count with `min-sync-replicas` too. */
  get forfeits(): number {
    return Atomics.load(this.control, H_LEASE_SUSPENSION) >>> 1;
  }

  countForfeit(): void {
    Atomics.add(this.control, H_LEASE_SUSPENSION, 2);
  }

  /** With `NO_LEASE` there is none to wait for. */
  setEnd(end: LeaseEnd): void {
    storeLease(this.leases, COMMIT_LEASE, end);
  }
}

type Held = { readonly end: LeaseEnd; readonly admission: LeaseEnd; lapseSeenMs: number | null };

/**
 * The main thread's side. Each lease is named by its holder: an election group, or a cluster node.
 */
export class CommitLease {
  private readonly shared: CommitLeaseWriter;
  private readonly clock: Clock;
  private readonly leases: Map<object, Held> = new Map();
  private lostMs: number = Number.NEGATIVE_INFINITY;
  private suspensions = 0;

  constructor(shared: CommitLeaseWriter, clock: Clock) {
    this.shared = shared;
    this.clock = clock;
  }

  /** A write that is admitted now may be taken for one of a lost lease. */
  get isClosing(): boolean {
    return this.clock.monotonicMs() - this.lostMs < CLOSING_MS;
  }

  holds(holder: object): boolean {
    const held = this.leases.get(holder);
    return held !== undefined && !hasEnded(held.end, this.clock);
  }

  /**
   * Call it before any write is admitted under the new end. If writes are admitted beyond `end`,
   * their replies wait, and `end` may have passed already.
   */
  renew(holder: object, end: LeaseEnd, admission: LeaseEnd = end): void {
    if (hasEnded(admission, this.clock)) return;
    const held = this.leases.get(holder);
    if (held?.end === end && held.admission === admission) return;
    this.leases.set(holder, { end, admission, lapseSeenMs: null });
    this.show();
  }

  /** The holder takes no more writes. Only a hand-over within the lease carries all of them on. */
  end(holder: object, isHandOver: boolean): void {
    if (!this.leases.has(holder)) return;
    if (!isHandOver || !this.holds(holder)) this.abandonWrites();
    this.leases.delete(holder);
    this.show();
  }

  /** No write that has begun and is not committed will be acknowledged. */
  abandonWrites(): void {
    this.shared.countLoss();
    this.lostMs = this.clock.monotonicMs();
  }

  /** No write is acknowledged until the returned function is called, which must happen once. */
  suspend(): () => void {
    if (this.suspensions++ === 0) this.shared.setSuspended(true);
    return () => {
      if (--this.suspensions === 0) this.shared.setSuspended(false);
    };
  }

  /** Like `abandonWrites`, whatever the replicas have confirmed. */
  forfeit(): void {
    assert(this.suspensions > 0, "writes are forfeited while they may be acknowledged");
    this.shared.countForfeit();
    this.abandonWrites();
  }

  /** Many times a second. */
  tick(): void {
    for (const [holder, held] of this.leases) {
      if (!hasEnded(held.admission, this.clock)) continue;
      const nowMs = this.clock.monotonicMs();
      held.lapseSeenMs ??= nowMs;
      if (nowMs - held.lapseSeenMs >= RENEWAL_MS) this.end(holder, false);
    }
  }

  private show(): void {
    let monotonicMs = Number.POSITIVE_INFINITY;
    let unixMs = Number.POSITIVE_INFINITY;
    for (const { end } of this.leases.values()) {
      monotonicMs = Math.min(monotonicMs, end.monotonicMs);
      unixMs = Math.min(unixMs, end.unixMs);
    }
    this.shared.setEnd(this.leases.size === 0 ? NO_LEASE : { monotonicMs, unixMs });
  }
}
