/**
 * A primary that has restarted may have less than its replicas: it has no files, or they lag. Until
 * the replicas have reported their offsets it serves neither clients nor syncs. If one has more, it
 * declares itself failed, which makes replicas of any kind hold an election.
 */
import { CLUSTER_REJOIN_MS_MIN, CLUSTER_START_MS } from "../../limits.ts";
import {
  MESSAGE_FINAL,
  MESSAGE_LOADING,
  MESSAGE_RECENT,
  NODE_FAIL,
  NODE_NOFAILOVER,
} from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

/** In node timeouts: how long a replica of Redis, which may refuse to stand, is waited for. */
const FOREIGN_TIMEOUTS = 4;

export class Recovery {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #startedMs: number;
  /** When this node last could not reach a majority, and so perhaps not its replicas. */
  #cutOffMs = Number.NEGATIVE_INFINITY;

  constructor(view: View, busSender: BusSender) {
    this.#view = view;
    this.#busSender = busSender;
    this.#startedMs = view.nowMs;
    // With `min-sync-replicas`, each new term makes a stricter check.
    const hasTerms = (view.host.sync?.needed ?? 0) > 0 && view.syncRecordOf(view.myself) !== null;
    if (!view.myself.isVoter || hasTerms || view.shardPeers.length === 0)
      this.#end(hasTerms ? "same" : "new");
  }

  step(): void {
    const view = this.#view;
    const { host, myself } = view;
    if (view.recovery === "done") return;
    const isHeard = (node: ClusterNode): boolean => node === myself || node.heardMs !== 0;
    const voters = view.nodes.all.filter((node) => node.isVoter && node.isWorking && isHeard(node));
    if (voters.length < view.quorum) this.#cutOffMs = view.nowMs;
    const data = host.dataState();
    if (!myself.isVoter || data === "unranked") this.#end();
    if (!myself.isVoter || data !== "ready") return;
    const replicas = view.shardPeers.filter((replica) => !replica.is(NODE_NOFAILOVER));
    const better = replicas.find((replica) => replica.isReplica && this.#hasMore(replica));
    if (better !== undefined) this.#yieldTo(better);
    else if (!replicas.some((replica) => this.#isAwaited(replica))) this.#goOn(replicas);
  }

  #goOn(replicas: readonly ClusterNode[]): void {
    const view = this.#view;
    const absent = replicas.filter((replica) => replica.isReplica && this.#mayHaveMore(replica));
    // Nobody is served yet, so it costs nothing to let them come back.
    if (absent.length > 0 && view.nowMs < view.rejoinEndMs) {
      view.recovery = "waiting";
      return;
    }
    for (const { id } of absent)
      view.host.log("warning", `Replica ${id} may have more data: this node goes on without it`);
    this.#end();
  }

  #mayHaveMore(replica: ClusterNode): boolean {
    const isUnranked = replica.heardMs === 0 || replica.says(MESSAGE_LOADING);
    return isUnranked ? this.#hasLostWrites : this.#view.leadOf(replica) > 0;
  }

  #hasMore(replica: ClusterNode): boolean {
    const { nowMs, settings } = this.#view;
    const isLate = nowMs - this.#startedMs > settings.nodeTimeoutMs * FOREIGN_TIMEOUTS;
    const isAlive = nowMs - replica.heardMs < settings.nodeTimeoutMs || replica.isWorking;
    return isAlive && this.#view.leadOf(replica) > 0 && (replica.isZeroHop || !isLate);
  }

  #isAwaited(replica: ClusterNode): boolean {
    const { host, nowMs, settings } = this.#view;
    if (this.#mayBeOutOfReach(replica) || this.#isReachedByOthers(replica)) return true;
    if (replica.says(MESSAGE_LOADING)) return replica.isWorking;
    const isLate = nowMs - this.#startedMs > settings.nodeTimeoutMs;
    // A slow read may hold up what the last process sent, and the replica's offset with it.
    const isApplying = replica.isReplica && replica.isZeroHop && !replica.says(MESSAGE_FINAL);
    // A winner that cannot save its claim looks the same, but does not call its data recent.
    const limitMs = replica.says(MESSAGE_RECENT) ? settings.replicaTimeoutMs : 0;
    const isOverdue = isLate && nowMs - this.#startedMs > limitMs;
    if (isApplying) return replica.isWorking && (!isOverdue || host.replicationOffset() === 0);
    // Nobody is served meanwhile, and the replica may have been there for the others all the time.
    const wasCutOff = nowMs - this.#cutOffMs < CLUSTER_REJOIN_MS_MIN;
    if (isLate) return wasCutOff && replica.heardMs === 0 && replica.crashedMs === 0;
    if (!replica.isReplica) return this.#hasLostWrites;
    if (replica.heardMs !== 0) return false;
    // That it has failed is what the last process knew, and nobody is served so soon anyway.
    const mayAnswer = replica.isWorking || nowMs - this.#startedMs < CLUSTER_START_MS / 2;
    // A primary that is known to have less gives even a dead replica the time to come back.
    return this.#hasLostWrites || (mayAnswer && replica.crashedMs === 0);
  }

  get #hasLostWrites(): boolean {
    const { host } = this.#view;
    return host.replicationOffset() === 0 || host.hasStaleFiles?.() === true;
  }

  /** A replica that may have more data is silent here, but no majority calls it failed. */
  #isReachedByOthers(replica: ClusterNode): boolean {
    const { nowMs, settings } = this.#view;
    if (!replica.isReplica || replica.is(NODE_FAIL)) return false;
    if (nowMs - this.#startedMs > settings.replicaTimeoutMs) return false;
    if (replica.heardMs === 0 || replica.says(MESSAGE_LOADING)) return this.#hasLostWrites;
    return replica.isZeroHop && this.#view.leadOf(replica) > 0;
  }

  /** A replica with more data has fallen silent, but it may be this node that is cut off. */
  #mayBeOutOfReach(replica: ClusterNode): boolean {
    const { myself, nodes, nowMs, quorum, settings } = this.#view;
    if (!replica.isReplica || !replica.isZeroHop || this.#view.leadOf(replica) <= 0) return false;
    const sinceMs = replica.heardMs + settings.nodeTimeoutMs;
    const answering = nodes.all.filter(
      (node) => node.isVoter && (node === myself || node.confirmedMs > sinceMs),
    );
    return answering.length < quorum || nowMs - this.#cutOffMs < CLUSTER_REJOIN_MS_MIN;
  }

  #yieldTo(replica: ClusterNode): void {
    const view = this.#view;
    if (view.recovery !== "yielding") {
      view.host.log("warning", `Replica ${replica.id} has data that this node lost: it takes over`);
      view.recovery = "yielding";
      this.#busSender.announce();
    }
    this.#busSender.broadcast({ kind: "fail", id: view.myself.id });
  }

  #end(generation: "new" | "same" = "new"): void {
    const { host, myself, shardPeers } = this.#view;
    this.#view.recovery = "done";
    if (myself.isReplica) host.recovered("replica");
    else host.recovered(shardPeers.length === 0 ? "alone" : generation);
  }
}
