/**
 * A primary that has restarted may have less than its replicas: it has no files, or they lag. Until
 * the replicas have reported their offsets it serves neither clients nor syncs. If one has more, it
 * declares itself failed, which makes replicas of any kind hold an election.
 *
 * The same holds for a primary that loses its majority while its latest epoch is unheard. That
 * epoch may exceed the one of an election held meanwhile, and so depose a successor with more data.
 * An epoch that outbids an elected replica does so by design, and must be heard sooner.
 */

import { assert } from "../../base/assert.ts";
import { mark } from "../../base/mark.ts";
import { NODE_NOFAILOVER } from "../bus/packet.ts";
import {
  type Copy,
  copyOf,
  judgeCopy,
  type RestartedPrimary,
  type Verdict,
} from "./better-copy.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

export class Recovery {
  readonly #view: View;
  readonly #busSender: BusSender;
  #cause: "restart" | "unheard epoch" = "restart";
  #startedMs: number;
  /** When this node last could not reach a majority, and so perhaps not its replicas. */
  #cutOffMs = Number.NEGATIVE_INFINITY;
  /** The awaited IDs that the log has last named. */
  #explained = "";

  constructor(view: View, busSender: BusSender) {
    assert(view.recovery === "waiting", "a node has recovered before it starts");
    this.#view = view;
    this.#busSender = busSender;
    this.#startedMs = view.nowMs;
    if (!this.#hasRivals) this.#end(this.#hasTerms ? "same" : "new");
  }

  /** With `min-sync-replicas`, each new term makes a stricter check. */
  get #hasTerms(): boolean {
    const { host, myself } = this.#view;
    return (host.sync?.needed ?? 0) > 0 && this.#view.syncRecordOf(myself) !== null;
  }

  get #hasRivals(): boolean {
    const view = this.#view;
    return view.myself.isVoter && !this.#hasTerms && view.shardPeers.length > 0;
  }

  /** When this node sent the pings that a majority has answered. */
  get #majorityMs(): number {
    const { myself, nodes, quorum } = this.#view;
    const answeredMs = nodes.all
      .filter((node) => node.isVoter)
      .map((node) => (node === myself ? Number.POSITIVE_INFINITY : node.confirmedMs))
      .sort((a, b) => b - a);
    return answeredMs[quorum - 1] ?? 0;
  }

  /** Runs after every message, since a deposed successor asks for a sync at once. */
  watchEpoch(): void {
    const view = this.#view;
    if (view.unheardEpochMs === null) return;
    if (this.#hasRivals && view.nowMs < view.rejoinEndMs) this.#compareCopies();
    if (!this.#hasRivals || this.#majorityMs > view.unheardEpochMs) view.unheardEpochMs = null;
  }

  /** A winner that returns serves after the rejoin delay. Half of it allows for slow messages. */
  watchOutbid(): void {
    const { nowMs, outbidSinceMs, rejoinMs } = this.#view;
    if (outbidSinceMs === null || nowMs - outbidSinceMs < rejoinMs / 2 || !this.#hasRivals) return;
    mark("a late outbid compares copies");
    this.#compareCopies();
  }

  #compareCopies(): void {
    const view = this.#view;
    if (view.recovery === "done") {
      this.#cause = "unheard epoch";
      view.recovery = "waiting";
      view.host.suspendSyncs?.();
    }
    this.#startedMs = view.nowMs;
  }

  step(): void {
    const view = this.#view;
    const { host, myself } = view;
    if (view.recovery === "done") return;
    const isHeard = (node: ClusterNode): boolean => node === myself || node.heardMs !== 0;
    const voters = view.nodes.all.filter((node) => node.isVoter && node.isWorking && isHeard(node));
    if (voters.length < view.quorum) this.#cutOffMs = view.nowMs;
    const data = host.dataState();
    const isUnranked = data === "unranked" && this.#cause === "restart";
    if (!myself.isVoter || isUnranked) this.#end();
    if (!myself.isVoter || isUnranked || data === "loading") return;
    const replicas = view.shardPeers.filter((replica) => !replica.is(NODE_NOFAILOVER));
    const self = this.#describeSelf();
    const judged = (verdict: Verdict): ClusterNode[] =>
      replicas.filter((replica) => judgeCopy(this.#describe(replica), self) === verdict);
    const [better] = judged("better");
    const awaited = judged("awaited");
    view.recoveryAwaits = (better ? [better] : awaited).map(({ id }) => id);
    if (self.waitedMs > self.nodeTimeoutMs) this.#explain();
    if (better !== undefined) this.#yieldTo(better);
    else if (awaited.length === 0 && view.unheardEpochMs === null)
      this.#goOnWithout(judged("abandoned"));
  }

  #explain(): void {
    const view = this.#view;
    const ids = view.recoveryAwaits.join(" ");
    const what = `This primary waits for replicas that may have more data: ${ids}`;
    if (ids !== "" && ids !== this.#explained)
      view.host.log("warning", `${what}. Start them, and let them reach the other primaries`);
    this.#explained = ids;
  }

  #describe(peer: ClusterNode): Copy {
    const copy = copyOf(peer, this.#view);
    if (this.#cause === "restart") return copy;
    // Only a fresh report counts. A stream that the peer still applies is this process's own.
    const isFresh = peer.confirmedMs >= this.#startedMs;
    return { ...copy, heardMs: isFresh ? copy.heardMs : 0, isFinal: true };
  }

  #describeSelf(): RestartedPrimary {
    const { host, nowMs, settings } = this.#view;
    const files = this.#cause !== "restart" || host.hasStaleFiles?.() ? "stale" : "current";
    return {
      role: "primary",
      nowMs,
      waitedMs: nowMs - this.#startedMs,
      nodeTimeoutMs: settings.nodeTimeoutMs,
      replicaTimeoutMs: settings.replicaTimeoutMs,
      files: host.replicationOffset() === 0 ? "empty" : files,
      cutOffMs: this.#cutOffMs,
      majorityMs: this.#majorityMs,
    };
  }

  #goOnWithout(absent: readonly ClusterNode[]): void {
    const view = this.#view;
    // No client is served yet, so it costs nothing to let them come back.
    if (absent.length > 0 && view.nowMs < view.rejoinEndMs) {
      view.recovery = "waiting";
      return;
    }
    for (const { id } of absent)
      view.host.log("warning", `Replica ${id} may have more data: this node goes on without it`);
    this.#end();
  }

  #yieldTo(replica: ClusterNode): void {
    const view = this.#view;
    assert(
      view.myself.isVoter && replica !== view.myself,
      "only a primary yields, to another node",
    );
    if (view.recovery !== "yielding") {
      view.host.log("warning", `Replica ${replica.id} has data that this node lost: it takes over`);
      view.recovery = "yielding";
      this.#busSender.announce();
    }
    this.#busSender.broadcast({ kind: "fail", id: view.myself.id });
  }

  #end(generation: "new" | "same" = "new"): void {
    const { host, myself, shardPeers } = this.#view;
    assert(this.#view.recovery !== "done", "a recovery ends twice");
    this.#view.recovery = "done";
    this.#view.recoveryAwaits = [];
    if (myself.isVoter) host.elected?.({ group: "", cause: "restart", tookMs: 0 });
    if (myself.isReplica) host.recovered("replica");
    else host.recovered(shardPeers.length === 0 ? "alone" : generation);
  }
}
