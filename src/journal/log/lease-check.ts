/**
 * Whether a member of a cluster or quorum may commit what it has given to its replicas' sockets. A
 * write runs under a lease, but the process may stand still before the commit, and a successor that
 * was elected meanwhile lacks that write. So the lease must still hold once the sockets have it.
 */
import type { ThreadContext } from "../../server/context.ts";
import { SharedCommitLease } from "../../topology/commit-lease.ts";

export type LeaseCheckHost = {
  /** Calls `run` once every command that has begun is over, and its changes are in the log. */
  afterRunning(run: () => void): void;
  /** Closes the clients that wait for a commit, if there may be any. */
  closeWaiting(): void;
};

export class LeaseCheck {
  /** The sockets had the log up to here when the lease was last seen to hold. */
  leasedOffset = -1;
  private readonly context: ThreadContext;
  private readonly host: LeaseCheckHost;
  private readonly commitLease: SharedCommitLease;
  private seenLosses: number;
  private seenForfeits: number;
  /** Losses after which a script that began under the lease may still be running. */
  private openLosses = 0;

  constructor(context: ThreadContext, host: LeaseCheckHost) {
    this.context = context;
    this.host = host;
    this.commitLease = new SharedCommitLease(context.store.control);
    this.seenLosses = this.commitLease.losses;
    this.seenForfeits = this.commitLease.forfeits;
  }

  /** The count of lost leases, none of which concerns a later write; -1 while one may. */
  get settledLosses(): number {
    return this.openLosses === 0 ? this.seenLosses : -1;
  }

  /** False while replies must wait. Closes the clients whose replies must never be sent. */
  allowsCommit(sentOffset: number): boolean {
    const { store, syncGuard } = this.context;
    if (this.commitLease.isSuspended) return false;
    // With `min-sync-replicas` the replicas vouch for each write.
    if (syncGuard.needed === 0) {
      if (this.commitLease.hasLapsed(store.clock)) return false;
      this.leasedOffset = sentOffset;
    }
    this.poll();
    if (this.openLosses > 0) this.host.closeWaiting();
    return true;
  }

  /** Also many times a second, so that an old loss does not count against writes of a new lease. */
  poll(): void {
    const { losses, forfeits } = this.commitLease;
    const isLost = losses !== this.seenLosses && this.context.syncGuard.needed === 0;
    const isForfeited = forfeits !== this.seenForfeits;
    this.seenLosses = losses;
    this.seenForfeits = forfeits;
    if (!isLost && !isForfeited) return;
    this.openLosses++;
    this.host.afterRunning(() => {
      this.openLosses--;
      this.host.closeWaiting();
    });
  }
}
