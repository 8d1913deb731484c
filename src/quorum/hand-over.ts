/** A primary that shuts down runs FAILOVER to a member that is in step. */

import { compareRanks } from "../replication/rank.ts";
import { PRIMARY_GROUP } from "../topology/group-map.ts";

import type { Transfers, TransfersParts } from "./transfers.ts";

const POLL_MS = 5;
/** Writes wait for the target, so it must have been heard lately. */
const RECENT_MS = 1000;

/** Calls `done` with null once another member takes writes, or with the reason why it gives up. */
export function handOver(
  transfers: Transfers,
  { absence, clock, roster, groups, timers }: Omit<TransfersParts, "showFailover">,
  limitMs: number,
  done: (failure: string | null) => void,
): void {
  const group = groups[PRIMARY_GROUP]!;
  const startMs = clock.monotonicMs();
  const sinceMs = startMs - Math.max(RECENT_MS, 3 * group.parts.settings.heartbeatMs);
  const [best] = [...group.election.peers]
    .filter(([id, peer]) => peer.isEligible && peer.heardMs > sinceMs && absence(id) === null)
    .filter(([, { rank }]) => rank.generation === group.rank().generation)
    .sort(([, a], [, b]) => compareRanks(b.rank, a.rank));
  const to = roster.members.find(({ id }) => id === best?.[0]);
  let refusal: string | null = null;
  if (!group.isMoving) {
    refusal =
      to === undefined
        ? "no replica is ready"
        : transfers.failOver({ to, timeoutMs: limitMs, isForced: false });
  }
  if (refusal !== null) {
    done(refusal);
    return;
  }
  const transfer = group.transfer!;
  const obstacle = (): string | null => {
    const linked = roster.members.filter((one) => one === roster.self || absence(one.id) === null);
    if (2 * linked.length <= roster.members.length) return "no majority is there to vote";
    return clock.monotonicMs() - startMs > limitMs ? "it took too long" : absence(transfer.plan.to);
  };
  const poll = (): void => {
    const reason = transfer.isRunning ? obstacle() : null;
    if (reason !== null && transfer.mayAbort) transfer.abort(reason);
    if (transfer.isRunning && reason === null) timers.after(POLL_MS, poll);
    else done(reason ?? (transfer.error || null));
  };
  poll();
}
