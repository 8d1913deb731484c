/**
 * A primary that has restarted may have less than its replicas: it has no files, or they lag. Until
 * the replicas have reported their offsets it serves neither clients nor syncs. If one has more, it
 * declares itself failed, which makes replicas of any kind hold an election.
 */
import { CLUSTER_START_MS } from "../../limits.ts";
import { MESSAGE_FINAL, MESSAGE_LOADING, NODE_NOFAILOVER } from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

/** In node timeouts: how long a replica of Redis, which may refuse to stand, is waited for. */
const FOREIGN_TIMEOUTS = 4;

export class Recovery {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #startedMs: number;

  constructor(view: View, busSender: BusSender) {
    this.#view = view;
    this.#busSender = busSender;
    this.#startedMs = view.nowMs;
    // With `min-sync-replicas`, each new term makes a stricter check.
    const hasTerms = (view.host.sync?.needed ?? 0) > 0 && view.syncRecordOf(view.myself) !== null;
    if (!view.myself.isVoter || hasTerms || view.shardPeers.length === 0) this.#end();
  }

  step(): void {
    const view = this.#view;
    const { host, myself } = view;
    if (view.recovery === "done") return;
    const data = host.dataState();
    if (!myself.isVoter || data === "unranked") this.#end();
    if (!myself.isVoter || data !== "ready") return;
    const replicas = view.shardPeers.filter((replica) => !replica.is(NODE_NOFAILOVER));
    const better = replicas.find((replica) => replica.isReplica && this.#hasMore(replica));
    if (better !== undefined) this.#yieldTo(better);
    else if (!replicas.some((replica) => this.#isAwaited(replica))) this.#end();
  }

  #hasMore(replica: ClusterNode): boolean {
    const { host, nowMs, settings } = this.#view;
    const isLate = nowMs - this.#startedMs > settings.nodeTimeoutMs * FOREIGN_TIMEOUTS;
    const isAlive = nowMs - replica.heardMs < settings.nodeTimeoutMs || replica.isWorking;
    return isAlive && replica.offset > host.replicationOffset() && (replica.isZeroHop || !isLate);
  }

  #isAwaited(replica: ClusterNode): boolean {
    const { host, nowMs, settings } = this.#view;
    if (replica.says(MESSAGE_LOADING)) return replica.isWorking;
    const isLate = nowMs - this.#startedMs > settings.nodeTimeoutMs;
    // A slow read may hold up what the last process sent, and the replica's offset with it.
    const isApplying = replica.isReplica && replica.isZeroHop && !replica.says(MESSAGE_FINAL);
    if (isApplying) return replica.isWorking && (!isLate || host.replicationOffset() === 0);
    if (isLate) return false;
    const hasLostWrites = host.replicationOffset() === 0 || host.hasStaleFiles?.() === true;
    if (!replica.isReplica) return hasLostWrites;
    if (replica.heardMs !== 0) return false;
    // That it has failed is what the last process knew, and nobody is served so soon anyway.
    const mayAnswer = replica.isWorking || nowMs - this.#startedMs < CLUSTER_START_MS / 2;
    // A primary that is known to have less gives even a dead replica the time to come back.
    return hasLostWrites || (mayAnswer && replica.crashedMs === 0);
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

  #end(): void {
    this.#view.recovery = "done";
    this.#view.host.recovered();
  }
}
