/**
 * Publishes that a primary has lost its lease or its role while a thread is stuck. That thread
 * cannot follow the change, and it keeps the others from finishing it. So ROLE and INFO go by this
 * fact, and the main thread disconnects the thread's clients
 * (`server/threads/accepting/stranded-clients.ts`).
 */
import { type Loss, ReplicationStatus } from "../observe/replication-status.ts";
import type { SharedState } from "../server/threads/shared-state.ts";
import { SharedCommitLease } from "../topology/commit-lease.ts";
import type { Leader } from "./hand-over.ts";
import type { ServiceWatch } from "./service-watch.ts";

export function watchRoleLoss(member: Leader, watch: ServiceWatch, shared: SharedState): void {
  const status = new ReplicationStatus(shared.replication);
  const lease = new SharedCommitLease(new Int32Array(shared.control));
  let wasLeader = false;
  let seenLosses = lease.losses;
  /** The loss may come before the stall is certain, as in a partition. */
  let hasLost = false;
  const lossNow = (): Loss => {
    if (!hasLost || !watch.isStuck) return "none";
    // A cluster's primary that has fallen silent does not hear of its successor.
    return member.isLeader && !lease.isSuspended ? "lease" : "role";
  };
  watch.onPoll = () => {
    const { isLeader } = member;
    const { losses } = lease;
    hasLost ||= losses !== seenLosses || (wasLeader && !isLeader);
    hasLost &&= watch.mayBeStuck;
    [wasLeader, seenLosses] = [isLeader, losses];
    status.loss = lossNow();
  };
}
