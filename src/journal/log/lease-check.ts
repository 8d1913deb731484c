/**
 * Decides whether a member of a cluster or quorum may commit the writes that it has sent to its
 * replicas. A write runs under a lease, but the process may stall before the commit, and a
 * successor elected meanwhile would lack the write. So the lease must still hold after the write is
 * sent.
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
  /** The log offset that the sockets had reached when the lease was last seen to hold. */
  leasedOffset = -1;
  private readonly context: ThreadContext;
  private readonly host: LeaseCheckHost;
  private readonly commitLease: SharedCommitLease;
  private seenLosses: number;
  private seenForfeits: number;
  /**
   * The number of unsettled lease losses. A loss is unsettled while a script that began under the
   * lost lease may still be running.
   */
  private openLosses = 0;

  constructor(context: ThreadContext, host: LeaseCheckHost) {
    this.context = context;
    this.host = host;
    this.commitLease = new SharedCommitLease(context.store.control);
    this.seenLosses = this.commitLease.losses;
    this.seenForfeits = this.commitLease.forfeits;
  }

  /** The number of lost leases, or -1 while a loss may still affect later writes. */
  get settledLosses(): number {
    return this.openLosses === 0 ? this.seenLosses : -1;
  }

  /** False while replies must wait. Closes the clients whose replies must never be sent. */
  allowsCommit(sentOffset: number): boolean {
    const { store, syncGuard } = this.context;
    if (this.commitLease.isSuspended) return false;
    // With `min-sync-replicas`, the replicas confirm each write instead.
    if (syncGuard.needed === 0) {
      if (this.commitLease.hasLapsed(store.clock)) return false;
      this.leasedOffset = sentOffset;
    }
    this.poll();
    if (this.openLosses > 0) this.host.closeWaiting();
    return true;
  }

  /**
   * If a lease was lost, closes the waiting clients once the running commands have ended. Runs many
   * times a second as well as at commits, so that an old loss does not affect a new lease's writes.
   */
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
