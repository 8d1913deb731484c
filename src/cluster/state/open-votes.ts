/**
 * Elections whose outcome nobody has heard. A replica may have won, and crashed or lost its network
 * before it could say so. If its old primary served again, the winner would depose it later, and
 * all writes in between would be lost.
 *
 * So a voter gives the old primary no lease until it hears from the candidate again, and the
 * primary does not vote in other shards. If that lasts a node timeout, the primary outbids the
 * possible winner with a new epoch. First, a majority that excludes the primary must answer and
 * know of no winner. That proves that the winner, which counts itself in the primary's place,
 * cannot have had a majority. It can still get one until the voters have heard the new epoch, so
 * if that takes long, the primary compares copies before it serves (`recovery.ts`).
 *
 * Open votes are in nodes.conf, in the write that each vote waits for anyway.
 */
import { CLUSTER_REJOIN_MS_MIN } from "../../limits.ts";
import { MESSAGE_ELECTED } from "../bus/packet.ts";
import { VOTE_FRESH_MS } from "./ballot.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ManualFailover } from "./manual-failover.ts";
import type { ClusterNode, Vote } from "./node.ts";
import type { Role } from "./role.ts";
import type { View } from "./view.ts";

/** The time allowed for a message in transit, and for an answer. */
const TRANSIT_MS = 300;

export class OpenVotes {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #role: Role;
  readonly #manual: ManualFailover;
  /**
   * When this node last had no open vote against it, and last lacked a majority vouching for it.
   */
  #trustedMs: number;
  #unvouchedMs: number;

  constructor(view: View, busSender: BusSender, role: Role, manual: ManualFailover) {
    this.#view = view;
    this.#busSender = busSender;
    this.#role = role;
    this.#manual = manual;
    this.#trustedMs = view.nowMs;
    this.#unvouchedMs = view.nowMs;
  }

  step(): void {
    for (const node of this.#view.nodes.all)
      for (const vote of node.openVotes.values()) this.#follow(node, vote);
    this.#outbid();
  }

  #follow(primary: ClusterNode, vote: Vote): void {
    const { myself, nowMs } = this.#view;
    const { atMs, candidate, epoch } = vote;
    const { mayBeReplaced } = primary;
    const heardFromMs = atMs + VOTE_FRESH_MS + TRANSIT_MS;
    const hasLost =
      candidate.heardMs > heardFromMs &&
      candidate.configEpoch < epoch &&
      !candidate.says(MESSAGE_ELECTED);
    const isOutbid =
      primary.configEpoch >= epoch && !(primary === myself && this.#role.isOutbidding);
    if (hasLost || candidate.primary !== primary || isOutbid) {
      primary.openVotes.delete(candidate);
      this.#view.changed();
    } else if (nowMs > heardFromMs) {
      this.#busSender.ask(candidate);
      if (nowMs > heardFromMs + TRANSIT_MS) vote.isOverdue = true;
    }
    if (mayBeReplaced === primary.mayBeReplaced || primary === myself) return;
    if (candidate.isVoter) this.#busSender.correct(primary, candidate);
    else this.#busSender.announce([primary]);
  }

  #outbid(): void {
    const { host, myself, nodes, nowMs, quorum, recovery, settings } = this.#view;
    const others = nodes.all.filter((node) => node.isVoter && node !== myself);
    const { isOutbidding } = this.#role;
    if (!myself.isVoter || !this.#view.isDoubted || isOutbidding) this.#trustedMs = nowMs;
    const dueMs = this.#trustedMs + settings.nodeTimeoutMs;
    const isDue = nowMs > dueMs && recovery === "done" && !this.#manual.isPausing;
    if (isDue || isOutbidding) for (const node of others) this.#busSender.ask(node);
    const vouches = (node: ClusterNode): boolean =>
      !node.deniesLease && node.confirmedMs > Math.max(dueMs, nowMs - settings.nodeTimeoutMs / 2);
    const needed = Math.min(quorum, others.length);
    const vouchedMs = others.filter(vouches).map(({ confirmedMs }) => confirmedMs);
    if (!isDue || vouchedMs.length < needed) this.#unvouchedMs = nowMs;
    // A voter that knows of a winner says so right after its answer.
    if (nowMs - this.#unvouchedMs < CLUSTER_REJOIN_MS_MIN) return;
    this.#trustedMs = nowMs;
    host.log("notice", "A replica that may have been elected is silent: taking a new epoch");
    this.#role.outbidReplicas(vouchedMs.sort((a, b) => b - a)[needed - 1] ?? nowMs);
  }
}
