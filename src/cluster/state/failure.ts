/**
 * Failure detection. This node marks another PFAIL on its own, when a ping goes unanswered for the
 * node timeout. Once a majority of voters report the same in their pings, it marks that node FAIL
 * and broadcasts the failure.
 */
import { MESSAGE_LOADING, MESSAGE_YIELDING, NODE_FAIL, NODE_PFAIL } from "../bus/packet.ts";
import { VOTE_FRESH_MS } from "./ballot.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

/** In node timeouts: how long a report is valid, and how long a failed primary stays failed. */
const REPORT_TIMEOUTS = 2;
const UNDO_TIMEOUTS = 2;
/** A primary's lease has ended for this long when a voter suspects it: see `Health`. */
export const SILENCE_MARGIN_MS = 400;

export class FailureDetector {
  readonly #view: View;
  readonly #busSender: BusSender;

  constructor(view: View, busSender: BusSender) {
    this.#view = view;
    this.#busSender = busSender;
  }

  /** Another node says whether it can reach `node`. Only voters count. */
  report(node: ClusterNode, reporter: ClusterNode, isFailing: boolean): void {
    if (!reporter.isVoter) return;
    if (!isFailing) {
      node.reports.delete(reporter);
      return;
    }
    node.reports.set(reporter, this.#view.nowMs);
    this.#failByMajority(node);
  }

  countReports(node: ClusterNode): number {
    const oldest = this.#view.nowMs - this.#view.settings.nodeTimeoutMs * REPORT_TIMEOUTS;
    for (const [reporter, saidMs] of node.reports) {
      if (saidMs < oldest) node.reports.delete(reporter);
    }
    return node.reports.size;
  }

  /** Any message proves that a node is alive, not only an answer to a ping. */
  heard(node: ClusterNode): void {
    node.crashedMs = 0;
    node.heardMs = this.#view.nowMs;
    if (node.is(NODE_PFAIL)) this.#recovered(node);
  }

  /** True if this node has just begun to suspect the other. */
  judge(node: ClusterNode): boolean {
    if (node.pingSentMs === 0 || !node.isWorking) return false;
    const { nowMs, settings } = this.#view;
    const marginMs = node.isVoter && node.isZeroHop ? SILENCE_MARGIN_MS : 0;
    const silentSince = Math.max(node.pingSentMs, node.heardMs + marginMs);
    if (nowMs - silentSince <= settings.nodeTimeoutMs) return false;
    node.flags |= NODE_PFAIL;
    this.#view.host.log("notice", `Node ${node.id} does not answer`);
    this.#view.changed();
    this.#failByMajority(node);
    return true;
  }

  /** A replica waits for its primary's answer. Two replicas of each other would cause a loop. */
  doubt(primary: ClusterNode): void {
    if (this.#view.myself.isVoter && primary.isPrimary) this.#busSender.ask(primary);
  }

  #failByMajority(node: ClusterNode): void {
    const view = this.#view;
    if (!node.is(NODE_PFAIL)) return;
    const reports = this.countReports(node) + (view.myself.isVoter ? 1 : 0);
    if (reports < view.quorum) return;
    this.markFailed(node, `${reports} of ${view.voters} primaries cannot reach it`);
    this.#busSender.broadcast({ kind: "fail", id: node.id });
  }

  markFailed(node: ClusterNode, reason: string): void {
    if (node === this.#view.myself || node.is(NODE_FAIL)) return;
    node.flags = (node.flags & ~NODE_PFAIL) | NODE_FAIL;
    node.failedMs = this.#view.nowMs;
    this.#view.host.log("notice", `Node ${node.id} has failed: ${reason}`);
    this.#view.changed();
    this.#tellOfLease(node);
  }

  /** The reports may predate this node's last answer, which extended the lease; see `Health`. */
  #tellOfLease(node: ClusterNode): void {
    if (this.#view.myself.isVoter && node.isVoter && node.isZeroHop)
      this.#busSender.announce([node]);
  }

  /** A node has answered a ping. */
  answered(node: ClusterNode): void {
    const { nowMs, settings } = this.#view;
    node.pongMs = nowMs;
    node.confirmedMs = node.pingSentMs || node.confirmedMs;
    node.pingSentMs = 0;
    // Wait long enough for a replica to have taken its slots, and for it to have heard so.
    const isTooEarly = nowMs - node.failedMs <= settings.nodeTimeoutMs * UNDO_TIMEOUTS;
    const hasJustVoted = node.vote !== null && nowMs - node.vote.atMs < 2 * VOTE_FRESH_MS;
    if (!node.is(NODE_FAIL) || hasJustVoted) return;
    if (!(node.isVoter && isTooEarly) || this.#hasBestCopy(node)) this.#recovered(node);
  }

  /** A voter does not replace a primary that is back with more data than any of its replicas. */
  #hasBestCopy(node: ClusterNode): boolean {
    const { replicas } = node;
    if (!this.#view.myself.isVoter || !node.isZeroHop || replicas.length === 0) return false;
    const compare = this.#view.rankOrder(node);
    // A replica with equal data that cannot stand is no reason to wait.
    const isBeaten = (one: ClusterNode): boolean =>
      one.isContender ? compare(node, one) > 0 : compare(node, one) >= 0;
    return !node.says(MESSAGE_LOADING | MESSAGE_YIELDING) && replicas.every(isBeaten);
  }

  #recovered(node: ClusterNode): void {
    const { isReplaceable } = node;
    node.flags &= ~(NODE_PFAIL | NODE_FAIL);
    node.deferredMs = 0;
    node.eligibleRank = null;
    if (isReplaceable) this.#tellOfLease(node);
    this.#view.host.log("notice", `Node ${node.id} can be reached again`);
    this.#view.changed();
  }
}
