/**
 * Whether this node serves keys: every slot has an owner that works, and this node can reach a
 * majority of the voters.
 *
 * No node marks a primary failed within a node timeout of hearing from it. So the primary's lease
 * ends one node timeout after it sent the pings that a majority answered, and it stops writing
 * before it can be replaced. A voter that was told of a failure may answer pings while it would
 * still vote for a replica, so it flags the answers that must not count.
 *
 * A primary that restarts, or rejoins the majority, waits before it serves: another node may have
 * its slots, and needs time to say so. A new node has nothing to wait for.
 *
 * Setting the wall clock forward looks like a sleep, which ends the lease. That costs only a round
 * trip if a majority answers in the same epoch as before, since any election would have raised the
 * epoch on at least one of them.
 */
import { mark } from "../../base/mark.ts";
import { CLUSTER_START_MS, SLOTS } from "../../limits.ts";
import { type Header, MESSAGE_NO_LEASE, MESSAGE_OPEN_VOTE, NODE_FAIL } from "../bus/packet.ts";
import { verifyLease } from "./invariants.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

const isVoter = (node: ClusterNode): boolean => node.isVoter;

export class Health {
  readonly #view: View;
  /** When this node restarted from nodes.conf. */
  readonly #restartedMs: number;
  /**
   * When this node last knew no other. It cannot be marked failed for a node timeout after that.
   */
  #aloneMs = Number.NEGATIVE_INFINITY;

  /** The current epoch before the last sleep, until a majority has answered again; else null. */
  #epochBeforeSleep: number | null = null;
  #polledEpoch: number;

  constructor(view: View) {
    this.#view = view;
    this.#polledEpoch = view.currentEpoch;
    const isNew = view.nodes.all.length === 1 && view.myself.slotCount === 0;
    this.#restartedMs = isNew ? Number.NEGATIVE_INFINITY : view.nowMs;
  }

  /**
   * Handles a ping or a pong. Any message can deny the lease, but only an answer to a ping
   * lifts a denial: other messages use another connection, and may be older than the last answer.
   * Returns true if the sender seems to have lifted its denial, and should be asked.
   */
  heard(sender: ClusterNode, { messageFlags, replicaOf }: Header, isAnswer: boolean): boolean {
    const saysNoLease = (messageFlags & MESSAGE_NO_LEASE) !== 0;
    const saysOpenVote = replicaOf === "" && (messageFlags & MESSAGE_OPEN_VOTE) !== 0;
    const deniesLease = saysNoLease || (!isAnswer && sender.deniesLease);
    const hasOpenVote = saysOpenVote || (!isAnswer && sender.hasOpenVote);
    if (deniesLease !== saysNoLease) mark("only an answer lifts the denial of a lease");
    const hasChanged = deniesLease !== sender.deniesLease || hasOpenVote !== sender.hasOpenVote;
    if (hasChanged || this.#epochBeforeSleep !== null) this.#view.changed();
    Object.assign(sender, { deniesLease, hasOpenVote });
    return deniesLease !== saysNoLease || hasOpenVote !== saysOpenVote;
  }

  /** Detects that the machine has slept, after which all voters must be pinged. */
  pollClock(): void {
    const { currentEpoch, nodes, nowMs, sleeps } = this.#view;
    const hasLostLease = sleeps.poll() && nowMs >= this.#leaseEnd(nodes.all.filter(isVoter));
    if (hasLostLease && this.#view.isOk) this.#epochBeforeSleep ??= this.#polledEpoch;
    this.#polledEpoch = currentEpoch;
  }

  evaluate(): void {
    const view = this.#view;
    const { settings, nowMs, myself, nodes, host } = view;
    this.pollClock();
    const voters = nodes.all.filter(isVoter);
    view.voters = voters.length;
    const grants = (node: ClusterNode): boolean =>
      node === myself ? !node.mayBeReplaced : !(node.deniesLease || node.hasOpenVote);
    const endMs = this.#leaseEnd(myself.isVoter ? voters.filter(grants) : voters);
    verifyLease(view, endMs);
    host.leaseUntil(endMs);
    const hasMajority = this.#hasMajority(voters);
    if (nodes.all.length === 1) this.#aloneMs = nowMs;
    const isJoining = nowMs - this.#aloneMs < settings.nodeTimeoutMs;
    // If no node has slots yet, none can have been taken over. A node that has just started has had
    // no time to hear from the others, and waits anyway.
    const isStarting = nowMs - this.#restartedMs < CLUSTER_START_MS / 2;
    if (!hasMajority && voters.length > 0 && !isJoining && !isStarting) this.#delayRejoin();
    const served = nodes.all.reduce(
      (sum, node) => sum + (node.is(NODE_FAIL) ? 0 : node.slotCount),
      0,
    );
    // The election that it has called for may still be won after it has stopped yielding.
    if (view.recovery === "yielding") this.#delayRejoin();
    const isCovered = served === SLOTS || !settings.requireFullCoverage;
    const isOk = nowMs < endMs && isCovered && view.recovery === "done";
    if (isOk && !view.isOk && myself.isPrimary) {
      if (nowMs - this.#restartedMs < CLUSTER_START_MS || nowMs < view.rejoinEndMs) return;
      if (host.isClosingWriters?.()) return;
    }
    if (view.isOk === isOk) return;
    view.isOk = isOk;
    host.log(isOk ? "notice" : "warning", `The cluster is ${isOk ? "up" : "down"}`);
  }

  /** False if this node may have been replaced meanwhile. */
  #hasMajority(voters: readonly ClusterNode[]): boolean {
    const { currentEpoch, myself, nowMs, unheardEpochMs } = this.#view;
    const isConfirmed = nowMs < this.#leaseEnd(voters);
    const epoch = this.#epochBeforeSleep;
    if (epoch === null) return isConfirmed;
    if (isConfirmed) this.#epochBeforeSleep = null;
    // Redis answers pings even while it would vote for a successor.
    const isQuiet =
      epoch === currentEpoch &&
      unheardEpochMs === null &&
      voters.every((one) => one === myself || one.isZeroHop);
    return isQuiet && nowMs < this.#leaseEnd(voters, (ms) => ms);
  }

  #delayRejoin(): void {
    const view = this.#view;
    view.rejoinEndMs = view.nowMs + view.rejoinMs;
  }

  #leaseEnd(
    voters: readonly ClusterNode[],
    date = (ms: number): number => this.#view.sleeps.backdate(ms),
  ): number {
    const { myself, quorum, settings, nowMs } = this.#view;
    const confirmed = voters.map((node) => (node === myself ? nowMs : date(node.confirmedMs)));
    const byMajority = confirmed.sort((a, b) => b - a)[quorum - 1];
    return byMajority === undefined ? 0 : byMajority + settings.nodeTimeoutMs;
  }
}
