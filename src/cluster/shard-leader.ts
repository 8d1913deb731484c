/**
 * How a primary that cannot serve steps aside. It hands over to a replica, as before a shutdown. If
 * its threads hang, it suspends its commit lease instead of waiting for them, and reports only the
 * writes that it has acknowledged.
 *
 * A hand-over needs a replica that answers the request, and a claim that this node has saved. If it
 * fails although a replica is in step, this node falls silent, and an ordinary election follows.
 */
import type { Timers } from "../env/env.ts";
import { CLUSTER_MANUAL_FAILOVER_MS } from "../limits.ts";
import type { CommitLease } from "../topology/commit-lease.ts";
import type { Service } from "../topology/service.ts";
import type { ClusterBus } from "./bus/bus.ts";
import { MESSAGE_LOADING, MESSAGE_RECENT, MESSAGE_UNFIT } from "./bus/packet.ts";
import type { DataRank } from "./data-rank.ts";
import { handOver, isReachable } from "./hand-over.ts";
import type { ClusterState } from "./state/cluster-state.ts";
import type { ClusterNode } from "./state/node.ts";

/** A hand-over that waits for no thread takes a few round trips, and the writes of the votes. */
const HUNG_HAND_OVER_MS = 1500;
/** A silence lasts this long and two node timeouts, which is enough for an election. */
const ELECTION_MS = 2000;
/** In node timeouts. A silent node serves no reads, so it does not try again sooner. */
const SILENCES_APART = 10;

export type LeaderParts = {
  readonly state: ClusterState;
  readonly bus: ClusterBus;
  readonly data: DataRank;
  readonly commitLease: CommitLease;
  readonly service: Service;
  readonly timers: Timers;
  /** `isSuspended` has changed. */
  changed(): void;
  /** Calls back once the threads route by the current view. */
  whenRerouted(then: () => void): void;
};

export class ShardLeader {
  private readonly parts: LeaderParts;
  private suspensions = 0;
  private nextSilenceMs: number = Number.NEGATIVE_INFINITY;

  constructor(parts: LeaderParts) {
    this.parts = parts;
  }

  get isLeader(): boolean {
    return this.parts.state.view.myself.isVoter;
  }

  get hasSuccessor(): boolean {
    return this.successors(this.parts.service.servedOffset).length > 0;
  }

  /** Meanwhile the threads must serve no keys: their routes may be outdated. */
  get isSuspended(): boolean {
    return this.suspensions > 0;
  }

  stepAside(done: (failure: string | null) => void): void {
    const { service, state, timers } = this.parts;
    // Writes that hang are stopped for good only if a replica can catch up with them.
    if (service.isHung && !this.hasSuccessor) {
      done("no replica is ready");
      return;
    }
    const limitMs = service.isHung ? HUNG_HAND_OVER_MS : CLUSTER_MANUAL_FAILOVER_MS;
    handOver(state, timers, limitMs, (failure) => {
      if (failure !== null && this.mayFallSilent) this.fallSilent(() => done(this.outcome));
      else done(failure);
    });
  }

  /** Fixes this node's rank at its last acknowledged write. The result ends that; call it once. */
  suspend(): () => void {
    const { changed, commitLease, data, service, whenRerouted } = this.parts;
    const resume = commitLease.suspend();
    if (this.suspensions++ === 0) data.offsetMax = service.committedOffset;
    changed();
    const end = (): void => {
      if (--this.suspensions === 0) data.offsetMax = Number.POSITIVE_INFINITY;
      resume();
      changed();
    };
    return () => {
      if (this.isLeader) end();
      else {
        commitLease.forfeit();
        whenRerouted(end);
      }
    };
  }

  /** The healthy replicas that would stand in an election, and have reported this offset. */
  private successors(offset: number): ClusterNode[] {
    const { view } = this.parts.state;
    const compare = view.rankOrder();
    const least = { generation: view.rank.generation, offset };
    const members = view.syncRecordOf(view.myself)?.members;
    const wouldStand = (node: ClusterNode): boolean =>
      node.isZeroHop
        ? node.says(MESSAGE_RECENT) && !node.says(MESSAGE_UNFIT | MESSAGE_LOADING)
        : node.offset > 0;
    return view.myself.replicas.filter(
      (node) =>
        node.isContender &&
        wouldStand(node) &&
        members?.includes(node.id) !== false &&
        compare(node, least) >= 0,
    );
  }

  private get mayFallSilent(): boolean {
    const { service, state } = this.parts;
    const { myself, nodes, nowMs, quorum } = state.view;
    if (!this.isLeader || service.isFit || nowMs < this.nextSilenceMs) return false;
    const voters = nodes.all.filter((node) => node.isVoter && node !== myself && isReachable(node));
    if (voters.length < quorum || state.sync?.couldBeginTerm() === false) return false;
    return this.successors(service.committedOffset).length > 0;
  }

  private get outcome(): string | null {
    return this.isLeader ? "no replica was elected while this node was silent" : null;
  }

  private fallSilent(done: () => void): void {
    const { bus, commitLease, state, timers } = this.parts;
    const { host, myself, nowMs, settings } = state.view;
    const silenceMs = 2 * settings.nodeTimeoutMs + ELECTION_MS;
    this.nextSilenceMs = nowMs + silenceMs + SILENCES_APART * settings.nodeTimeoutMs;
    host.log("warning", "This primary falls silent, so that a replica is elected");
    const resume = this.suspend();
    commitLease.forfeit();
    // The others need not wait for the timeout, since this node has stopped serving.
    state.busSender.broadcast({ kind: "fail", id: myself.id });
    bus.setSilent(true);
    timers.after(silenceMs, () => {
      bus.setSilent(false);
      // By now the lease has ended, and only a majority that knows of no successor renews it.
      resume();
      timers.after(settings.nodeTimeoutMs, done);
    });
  }
}
