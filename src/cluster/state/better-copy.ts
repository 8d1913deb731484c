/**
 * Whether a node that is about to lead its shard must wait, because another may have a better copy.
 * That node is a primary that has restarted, or a replica whose primary has failed. The rules are
 * pure functions of plain values; all times are from the monotonic clock.
 */
import { mark } from "../../base/mark.ts";
import { CLUSTER_REJOIN_MS_MIN, CLUSTER_START_MS } from "../../limits.ts";
import { MESSAGE_FINAL, MESSAGE_LOADING, MESSAGE_RECENT, NODE_FAIL } from "../bus/packet.ts";
import type { ClusterNode } from "./node.ts";
import { VOTE_TIMEOUTS } from "./node.ts";
import type { View } from "./view.ts";

/** In node timeouts: the wait for a Redis replica, which may refuse to stand. */
const FOREIGN_TIMEOUTS = 4;

/** What this node knows of another node of its shard. */
export type Copy = Pick<
  ClusterNode,
  "heardMs" | "loadingMs" | "isReplica" | "isWorking" | "isZeroHop" | "willStand"
> & {
  /** Its last reported rank is above this node's. */
  readonly isBetter: boolean;
  readonly isLoading: boolean;
  /** It has applied all that it received, so its rank will not rise. */
  readonly isFinal: boolean;
  /** It considers its data recent enough to stand. */
  readonly isRecent: boolean;
  /** A majority has declared it failed. */
  readonly hasFailed: boolean;
  readonly hasCrashed: boolean;
};

export function copyOf(node: ClusterNode, view: View): Copy {
  const { heardMs, isReplica, isWorking, isZeroHop, loadingMs, willStand } = node;
  return {
    ...{ heardMs, isReplica, isWorking, isZeroHop, loadingMs, willStand },
    isBetter: view.leadOf(node) > 0,
    isLoading: node.says(MESSAGE_LOADING),
    isFinal: node.says(MESSAGE_FINAL),
    isRecent: node.says(MESSAGE_RECENT),
    hasFailed: node.is(NODE_FAIL),
    hasCrashed: node.crashedMs !== 0,
  };
}

type Times = {
  readonly nowMs: number;
  /** Since the restart, or since the primary failed. */
  readonly waitedMs: number;
  readonly nodeTimeoutMs: number;
  readonly replicaTimeoutMs: number;
};

export type RestartedPrimary = Times & {
  readonly role: "primary";
  /** "stale" files are almost certain to lack the last writes. */
  readonly files: "empty" | "stale" | "current";
  /** When this node last could not reach a majority, and when a majority last answered it. */
  readonly cutOffMs: number;
  readonly majorityMs: number;
};

export type OrphanedReplica = Times & {
  readonly role: "replica";
  readonly failedMs: number;
  /** When this node last had all of its primary's data; -Infinity if it is known to lack some. */
  readonly levelMs: number;
};

/**
 * - "better": the other node must lead.
 * - "awaited": it may have more data, and there is still time to find out.
 * - "abandoned": it may have more data than a restarted primary, but the time is up.
 * - "ignored": it is no reason to wait.
 */
export type Verdict = "better" | "awaited" | "abandoned" | "ignored";

export function judgeCopy(copy: Copy, self: RestartedPrimary | OrphanedReplica): Verdict {
  return self.role === "primary" ? judgeAfterRestart(copy, self) : judgeSibling(copy, self);
}

function judgeSibling(copy: Copy, self: OrphanedReplica): Verdict {
  const isLate = self.waitedMs > self.nodeTimeoutMs * VOTE_TIMEOUTS;
  if (isLate && self.waitedMs > self.replicaTimeoutMs) return "ignored";
  if (copy.hasCrashed && copy.isBetter) mark("a crashed sibling with more data is awaited");
  // It may restart with its files, and has a node timeout for that.
  if (copy.hasCrashed) return copy.isBetter ? "awaited" : "ignored";
  const isUnranked = isLate
    ? copy.isLoading && self.levelMs <= copy.loadingMs
    : copy.isLoading || copy.heardMs < self.failedMs;
  if (isUnranked && isLate) mark("a loading sibling is awaited beyond two timeouts");
  if (isUnranked) return "awaited";
  return copy.willStand && copy.isBetter ? "better" : "ignored";
}

function judgeAfterRestart(copy: Copy, self: RestartedPrimary): Verdict {
  const { nodeTimeoutMs, nowMs, waitedMs } = self;
  if (copy.isReplica && copy.isBetter) {
    const isAlive = copy.isWorking || nowMs - copy.heardMs < nodeTimeoutMs;
    const mayStand = copy.isZeroHop || waitedMs <= nodeTimeoutMs * FOREIGN_TIMEOUTS;
    if (isAlive && mayStand) return "better";
    // The replica has fallen silent, but it may be this node that is cut off.
    const mayBeCutOff = self.majorityMs <= copy.heardMs + nodeTimeoutMs || wasCutOff(self);
    if (copy.isZeroHop && mayBeCutOff) return "awaited";
  }
  // A successor whose claim does not beat this node's epoch will take a new one, or step down.
  const isSuccessor = !copy.isReplica && copy.isBetter && copy.isZeroHop && copy.isWorking;
  if (isSuccessor && waitedMs <= self.replicaTimeoutMs) {
    mark("a restarted primary waits for its successor");
    return "awaited";
  }
  const isUnranked = copy.heardMs === 0 || copy.isLoading;
  const mayHaveMore = copy.isReplica && (isUnranked ? self.files !== "current" : copy.isBetter);
  const isReachedByOthers = !copy.hasFailed && waitedMs <= self.replicaTimeoutMs;
  if (mayHaveMore && isReachedByOthers && (isUnranked || copy.isZeroHop)) return "awaited";
  if (isReportDue(copy, self)) return "awaited";
  return mayHaveMore ? "abandoned" : "ignored";
}

function wasCutOff({ cutOffMs, nowMs }: RestartedPrimary): boolean {
  return nowMs - cutOffMs < CLUSTER_REJOIN_MS_MIN;
}

/** The node has not reported its final rank, and can still be expected to. */
function isReportDue(copy: Copy, self: RestartedPrimary): boolean {
  const { files, waitedMs } = self;
  if (copy.isLoading) return copy.isWorking;
  const isLate = waitedMs > self.nodeTimeoutMs;
  // A slow read may hold up the last process's stream, and the replica's offset with it.
  if (copy.isReplica && copy.isZeroHop && !copy.isFinal) {
    // A winner that cannot save its claim looks the same, but does not call its data recent.
    const isOverdue = isLate && (!copy.isRecent || waitedMs > self.replicaTimeoutMs);
    return copy.isWorking && (!isOverdue || files === "empty");
  }
  // No client is served meanwhile, and the others may have reached the replica all along.
  if (isLate) return wasCutOff(self) && copy.heardMs === 0 && !copy.hasCrashed;
  if (!copy.isReplica) return files !== "current";
  if (copy.heardMs !== 0) return false;
  // A failure flag this early comes from the last process, and no client is served yet anyway.
  const mayAnswer = copy.isWorking || waitedMs < CLUSTER_START_MS / 2;
  // A primary that is known to have less gives even a dead replica the time to come back.
  return files !== "current" || (mayAnswer && !copy.hasCrashed);
}
