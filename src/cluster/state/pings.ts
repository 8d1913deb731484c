/** Decides which nodes to ping, and when a connection, a handshake or an answer has timed out. */
import { CLUSTER_HANDSHAKE_MS_MIN } from "../../limits.ts";
import { NODE_HANDSHAKE } from "../bus/packet.ts";
import type { BusSender } from "./bus-sender.ts";
import type { FailureDetector } from "./failure.ts";
import type { ClusterNode } from "./node.ts";
import type { View } from "./view.ts";

/** A replica pings its primary after this long a silence, and waits as long for the answer. */
const WATCH_MS = 200;
/** At this interval, picks a few random nodes and pings the one with the oldest pong. */
const RANDOM_PING_TICKS = 10;
const RANDOM_PING_CHOICE = 5;

export class Pings {
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #failures: FailureDetector;
  #ticks = 0;
  #toldOffset = 0;
  #alertedMs = Number.NEGATIVE_INFINITY;

  constructor(view: View, busSender: BusSender, failures: FailureDetector) {
    this.#view = view;
    this.#busSender = busSender;
    this.#failures = failures;
  }

  /** `isLate`: this node stalled and may have unread messages, so it marks no node as failing. */
  tick(isLate: boolean): void {
    const { nodes, nowMs, settings, myself } = this.#view;
    this.#ticks++;
    if (this.#ticks % RANDOM_PING_TICKS === 0) this.#pingAtRandom();
    this.announceOffset();
    const handshakeMs = Math.max(settings.nodeTimeoutMs, CLUSTER_HANDSHAKE_MS_MIN);
    let isSuspecting = false;
    for (const node of [...nodes.all]) {
      if (node === myself) continue;
      if (node.is(NODE_HANDSHAKE)) {
        if (nowMs - node.createdMs > handshakeMs) this.#view.remove(node);
      } else {
        this.#pingIfDue(node);
        if (!isLate && this.#failures.judge(node)) isSuspecting = true;
      }
    }
    if (isSuspecting && myself.isVoter) this.#tellVoters();
    if (myself.primary?.isVoter && !isLate) this.#watch(myself.primary);
  }

  /** The gossip names the nodes that this one suspects, and a primary that is slow to answer. */
  #tellVoters(): void {
    this.#busSender.announce(this.#view.nodes.all.filter((one) => one.isVoter && one.isWorking));
  }

  /**
   * A voter's timeout runs from its first unanswered ping, which may be half a timeout away. So
   * a replica watches its primary closely, and has the voters ping it when it falls silent.
   */
  #watch(primary: ClusterNode): void {
    const { nowMs, settings } = this.#view;
    if (nowMs - Math.max(primary.pingSentMs, primary.heardMs) < WATCH_MS) return;
    if (primary.pingSentMs === 0) this.#busSender.ask(primary);
    else if (primary.isWorking && nowMs - this.#alertedMs > settings.nodeTimeoutMs / 2) {
      this.#alertedMs = nowMs;
      this.#tellVoters();
    }
  }

  /** Tells the replicas this primary's offset, so that after a crash they know whether they lag. */
  announceOffset(): void {
    const { host, myself } = this.#view;
    const offset = host.replicationOffset();
    if (offset !== this.#toldOffset)
      this.#busSender.announce(myself.replicas.filter(({ isZeroHop }) => isZeroHop));
    this.#toldOffset = offset;
    host.offsetAnnounced(offset);
  }

  #pingAtRandom(): void {
    const { all } = this.#view.nodes;
    let oldest: ClusterNode | null = null;
    for (let i = 0; i < RANDOM_PING_CHOICE; i++) {
      const node = all[this.#view.host.random.below(all.length)]!;
      if (node.outbound === null || node.pingSentMs !== 0 || node.is(NODE_HANDSHAKE)) continue;
      if (oldest === null || node.pongMs < oldest.pongMs) oldest = node;
    }
    if (oldest?.outbound) this.#busSender.ping(oldest.outbound, "ping");
  }

  #pingIfDue(node: ClusterNode): void {
    const { nowMs, settings, sleeps } = this.#view;
    const { outbound, pingSentMs } = node;
    if (outbound === null) {
      // Without a connection its silence begins now.
      if (pingSentMs === 0) node.pingSentMs = nowMs;
      return;
    }
    const halfMs = settings.nodeTimeoutMs / 2;
    if (pingSentMs === 0) {
      // Gossip is not enough for a voter, which must answer directly: see `Health`.
      const lastMs = node.isVoter ? sleeps.backdate(node.confirmedMs) : node.pongMs;
      const isDue = nowMs - lastMs > (settings.pingIntervalMs || halfMs);
      if (isDue || node.contests) this.#busSender.ping(outbound, "ping");
    } else if (
      nowMs - outbound.sinceMs > settings.nodeTimeoutMs &&
      nowMs - Math.max(pingSentMs, node.heardMs) > halfMs
    ) {
      // The connection may be dead while the node is fine, so reconnect.
      outbound.close();
      node.outbound = null;
    }
  }
}
