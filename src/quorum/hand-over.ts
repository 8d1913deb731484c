/** A primary that is about to shut down runs FAILOVER to a member that is in step. */

import { comparePositions } from "../replication/seats/position.ts";
import { PRIMARY_SEAT } from "../topology/seat-map.ts";

import type { Transfers, TransfersParts } from "./transfers.ts";

const POLL_MS = 5;
/** Writes wait for the target, so it must have been heard lately. */
const RECENT_MS = 1000;

/** Calls `done` with null once another member takes writes, or with the reason why it gives up. */
export function handOver(
  transfers: Transfers,
  { absence, clock, roster, seats, timers }: Omit<TransfersParts, "showFailover">,
  limitMs: number,
  done: (failure: string | null) => void,
): void {
  const seat = seats[PRIMARY_SEAT]!;
  const startMs = clock.monotonicMs();
  const sinceMs = startMs - Math.max(RECENT_MS, 3 * seat.parts.settings.heartbeatMs);
  const [best] = [...seat.election.peers]
    .filter(([id, peer]) => peer.isEligible && peer.heardMs > sinceMs && absence(id) === null)
    .filter(([, { position }]) => position.generation === seat.position().generation)
    .sort(([, a], [, b]) => comparePositions(b.position, a.position));
  const to = roster.members.find(({ id }) => id === best?.[0]);
  let refusal: string | null = null;
  if (!seat.isMoving) {
    refusal =
      to === undefined
        ? "no replica is ready"
        : transfers.failOver({ to, timeoutMs: limitMs, isForced: false });
  }
  if (refusal !== null) {
    done(refusal);
    return;
  }
  const transfer = seat.transfer!;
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
