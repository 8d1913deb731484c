/**
 * A primary that cannot go on has a replica run CLUSTER FAILOVER. It asks by sending that
 * replica MFSTART, which Redis ignores in this direction.
 */
import type { Timers } from "../env/env.ts";
import { MESSAGE_FINAL, MESSAGE_LOADING, MESSAGE_UNFIT } from "./bus/packet.ts";
import type { ClusterState } from "./state/cluster-state.ts";
import type { ClusterNode } from "./state/node.ts";
import type { View } from "./state/view.ts";
import { NO_NEW_TERM } from "./sync/shard-sync.ts";

const POLL_MS = 5;
/** A replica that has not begun by then has declined. An election that takes longer is repeated. */
const ANSWER_MS = 1000;

export function isReachable(node: ClusterNode): boolean {
  return node.outbound !== null && node.isWorking;
}

/** Best first. A replica's last report may be stale, so it decides for itself whether it is fit. */
function candidates(view: View): ClusterNode[] {
  const compare = view.rankOrder();
  const members = view.syncRecordOf(view.myself)?.members;
  // A replica outside the synchronous set may have to write a base file before it can serve.
  const isBehind = (node: ClusterNode): number =>
    Number(node.says(MESSAGE_FINAL | MESSAGE_LOADING) || members?.includes(node.id) === false);
  return view.myself.replicas
    .filter((node) => node.isContender && node.isZeroHop && !node.says(MESSAGE_UNFIT))
    .sort((a, b) => isBehind(a) - isBehind(b) || compare(b, a));
}

function hasMajority({ myself, nodes, quorum }: View): boolean {
  const voters = nodes.all.filter((node) => node.isVoter && (node === myself || isReachable(node)));
  return voters.length >= quorum;
}

/** Calls `done` with null once this node is a replica, or with the reason why it gives up. */
export function handOver(
  { view, busSender, sync }: ClusterState,
  timers: Timers,
  limitMs: number,
  done: (failure: string | null) => void,
): void {
  const waiting = candidates(view);
  const endMs = view.nowMs + limitMs;
  let asked: ClusterNode | undefined;
  let dueMs = 0;
  const step = (): string | null => {
    if (view.nowMs > endMs) return "it took too long";
    if (!hasMajority(view)) return "no majority of the primaries is there to vote";
    if (sync?.couldBeginTerm() === false) return NO_NEW_TERM;
    const isAlive = asked !== undefined && isReachable(asked);
    if (isAlive && view.nowMs < dueMs) return null;
    // Replicas of several shards that stand in one epoch can split the votes.
    if (!isAlive || !view.isPaused) asked = waiting.shift();
    if (asked === undefined) return "no replica is ready";
    dueMs = view.nowMs + ANSWER_MS + view.host.random.below(ANSWER_MS / 4);
    busSender.tell(asked, { kind: "mfstart" });
    return null;
  };
  const poll = (): void => {
    const failure = view.myself.isReplica ? null : step();
    if (view.myself.isReplica || failure !== null) done(failure);
    else timers.after(POLL_MS, poll);
  };
  poll();
}

/** Runs on a replica whose primary has asked it to take over. */
export function takeOver(state: ClusterState, primary: ClusterNode): void {
  const { host, myself, settings } = state.view;
  const isFit = host.isReplicating() && host.dataState() !== "loading" && !host.data?.isFlushed;
  if (!isFit || host.service?.isFit === false) return;
  if (settings.replicaNoFailover || myself.primary !== primary) return;
  host.log("notice", "The primary asks this node to take over");
  state.order(
    (operations) => {
      const refusal = operations.failover("default");
      // Drops the votes of an earlier attempt.
      state.election.step();
      return refusal;
    },
    (error) => error !== null && host.log("warning", `Taking over: ${error}`),
  );
}
