/**
 * Builds and sends this node's bus messages.
 *
 * No node may hear a claim before it is saved, since this node would forget it in a crash. So
 * messages carry the claim as of the last `refresh`.
 */
import { mark } from "../../base/mark.ts";
import { encode } from "../bus/codec.ts";
import {
  type Body,
  type GossipEntry,
  type Header,
  MESSAGE_CONTESTED,
  MESSAGE_ELECTED,
  MESSAGE_ENDED,
  MESSAGE_EXTENSIONS,
  MESSAGE_FINAL,
  MESSAGE_LOADING,
  MESSAGE_NO_LEASE,
  MESSAGE_OPEN_VOTE,
  MESSAGE_PAUSED,
  MESSAGE_RECENT,
  MESSAGE_RELEASE_RULE,
  MESSAGE_UNFIT,
  MESSAGE_VOLATILE,
  MESSAGE_YIELDING,
  MESSAGE_ZEROHOP,
  NO_EXTENSIONS,
  NODE_HANDSHAKE,
  NODE_NOADDR,
  NODE_PFAIL,
  PACKET_KINDS,
  type PingBody,
} from "../bus/packet.ts";
import { verifyMessage } from "./invariants.ts";
import { type BusLink, type ClusterNode, slotsBeyond } from "./node.ts";
import type { View } from "./view.ts";

/** The minimum number of gossip entries in a ping, not counting unreachable nodes. */
const GOSSIP_LEAST = 3;
/** The fraction of all nodes that a ping gossips about. */
const GOSSIP_SHARE = 0.1;

type Claim = { flags: number; configEpoch: number; slots: Uint8Array; replicaOf: string };

/** Fields of the header that differ from what the view says. */
type Special = { currentEpoch?: number; messageFlags?: number };

export class BusSender {
  /** Messages sent, by kind. */
  readonly sent: number[] = PACKET_KINDS.map(() => 0);
  readonly #view: View;
  #claim: Claim;

  constructor(view: View) {
    this.#view = view;
    this.#claim = claimOf(view);
  }

  /** From now on, messages carry the view's current claim. */
  refresh(): void {
    this.#claim = claimOf(this.#view);
  }

  /** A PING, MEET or PONG. */
  ping(link: BusLink, kind: PingBody["kind"]): void {
    const { node } = link;
    // The first ping without an answer counts, not the last.
    if (kind !== "pong" && node?.outbound === link) node.pingSentMs ||= this.#view.nowMs;
    const gossip = chooseGossip(this.#view, node);
    const messageFlags =
      (node?.isReplaceable || node?.isSavedAsStopped ? MESSAGE_NO_LEASE : 0) |
      (node !== null && this.#view.isContested(node) ? MESSAGE_CONTESTED : 0) |
      (node?.mayBeReplaced && this.#claim.replicaOf === "" ? MESSAGE_OPEN_VOTE : 0);
    this.#send(link, { kind, gossip, extensions: this.#extensionsFor(node) }, { messageFlags });
  }

  /** Pings a connected node now, unless an earlier ping is unanswered. */
  ask({ outbound, pingSentMs }: ClusterNode): void {
    if (outbound !== null && pingSentMs === 0) this.ping(outbound, "ping");
  }

  /** Announces the claim immediately, with an unsolicited PONG. */
  announce(to: readonly ClusterNode[] = this.#view.nodes.all): void {
    for (const { outbound, flags } of to) {
      if (outbound !== null && (flags & NODE_HANDSHAKE) === 0) this.ping(outbound, "pong");
    }
  }

  /** To one node, if it is connected. */
  tell(node: ClusterNode, body: Body, special: Special = {}): void {
    if (node.outbound !== null) this.#send(node.outbound, body, special);
  }

  /** Replies to a node. One that was only just met may have just its inbound link. */
  answer(node: ClusterNode, body: Body, special: Special = {}): void {
    const link = node.outbound ?? node.inbound;
    if (link !== null) this.#send(link, body, special);
  }

  /** Replies on the link of the request, so that the asker knows when the reply may be lost. */
  reply({ inbound }: ClusterNode, body: Body): void {
    if (inbound !== null) this.#send(inbound, body);
  }

  /** On both links to a node. */
  tellTwice({ inbound, outbound }: ClusterNode, body: Body): void {
    for (const link of [outbound, inbound]) if (link !== null) this.#send(link, body);
  }

  /** Tells a node what `owner` claims, unless that is a claim of this node which is not durable. */
  correct(node: ClusterNode, owner: ClusterNode): void {
    const { myself, slots } = this.#view;
    const { configEpoch, id } = owner;
    const isUnsaved = this.#claim.replicaOf !== "" || this.#claim.configEpoch < configEpoch;
    if (owner !== myself || !isUnsaved)
      this.answer(node, { kind: "update", id, configEpoch, slots: slots.claimsOf(owner) });
  }

  /** Tells a replica of the slots that it has missed, since its failed primary cannot. */
  tellMissedSlots(replica: ClusterNode, { configEpoch, slots }: Header): void {
    const { primary } = replica;
    if (primary === null || (primary.isWorking && primary.crashedMs === 0)) return;
    const missed = slotsBeyond(this.#view.slots.claimsOf(primary), slots);
    if (missed.length === 0 || primary.configEpoch < configEpoch) return;
    mark("a replica is told of its dead primary's slots");
    this.correct(replica, primary);
  }

  broadcast(
    body: Body,
    special: Special = {},
    to: readonly ClusterNode[] = this.#view.nodes.all,
  ): void {
    let message: Uint8Array | null = null;
    for (const { outbound, flags } of to) {
      if (outbound === null || (flags & NODE_HANDSHAKE) !== 0) continue;
      message ??= this.#encode(body, special);
      this.#count(body);
      outbound.send(message);
    }
  }

  #send(link: BusLink, body: Body, special: Special = {}): void {
    this.#count(body);
    link.send(this.#encode(body, special));
  }

  #count(body: Body): void {
    this.sent[PACKET_KINDS.indexOf(body.kind)]!++;
  }

  #encode(body: Body, special: Special): Uint8Array {
    const view = this.#view;
    const { settings, myself } = view;
    const { tlsCluster, tcpPort, tlsPort } = settings;
    const { flags, configEpoch, slots, replicaOf } = this.#claim;
    const mayHaveWon = myself.isVoter || view.nowMs <= view.lateWinUntilMs;
    const elected = mayHaveWon && replicaOf !== "" ? MESSAGE_ELECTED : 0;
    const stop = myself.isPrimary && replicaOf === "" ? stopFlagsOf(view) : 0;
    const header: Header = {
      flags,
      configEpoch,
      slots,
      replicaOf,
      sender: myself.id,
      ip: settings.ip,
      port: tlsCluster ? tlsPort : tcpPort,
      otherPort: tlsCluster ? tcpPort : tlsPort,
      busPort: settings.busPort,
      currentEpoch: special.currentEpoch ?? view.currentEpoch,
      ...view.rank,
      isDown: !view.isOk,
      messageFlags: messageFlagsOf(view) | elected | stop | (special.messageFlags ?? 0),
    };
    verifyMessage(view, body.kind, header);
    return encode({ header, body });
  }

  /** Redis 7.0 knows host names only, and complains about the rest at every ping. */
  #extensionsFor(node: ClusterNode | null): PingBody["extensions"] {
    const { hostname, nodename } = this.#view.settings;
    if (!node?.knowsExtensions) return { ...NO_EXTENSIONS, hostname };
    const { nodes, nowMs, myself } = this.#view;
    const forgotten = nodes.forgotten(nowMs);
    const { forClients } = node.knowsClientAddress ? this.#view.settings : NO_EXTENSIONS;
    return { hostname, nodename, forgotten, shardId: myself.shardId, forClients };
  }
}

function messageFlagsOf({ hasRecentData, host, isPaused, myself, recovery }: View): number {
  const always = MESSAGE_EXTENSIONS | MESSAGE_ZEROHOP | MESSAGE_RELEASE_RULE;
  const flags = always | (isPaused ? MESSAGE_PAUSED : 0);
  if (host.dataState() === "loading") return flags | MESSAGE_LOADING;
  if (myself.isPrimary) return flags | (recovery === "yielding" ? MESSAGE_YIELDING : 0);
  const age = hasRecentData ? MESSAGE_RECENT : 0;
  const fitness = host.service?.isFit === false ? MESSAGE_UNFIT : 0;
  return flags | age | fitness | (host.isReplicating() ? 0 : MESSAGE_FINAL);
}

/** For a primary: whether the others should wait for its data once it is gone. */
function stopFlagsOf({ host, settings }: View): number {
  const ending = host.data?.ending;
  if (ending) return ending.keepsData ? MESSAGE_ENDED : MESSAGE_VOLATILE;
  // It may be loading the snapshot of a SHUTDOWN SAVE.
  return settings.isPersistent || host.dataState() === "loading" ? 0 : MESSAGE_VOLATILE;
}

/** A replica speaks for its primary. */
function claimOf({ myself, slots }: View): Claim {
  return {
    flags: myself.flags,
    configEpoch: myself.speaksFor.configEpoch,
    slots: slots.claimsOf(myself.speaksFor),
    replicaOf: myself.primary?.id ?? "",
  };
}

/** Some random nodes, plus those that may have failed, so that a majority agrees quickly. */
function chooseGossip(view: View, receiver: ClusterNode | null): GossipEntry[] {
  const { all, myself } = view.nodes;
  const wanted = Math.min(
    Math.max(GOSSIP_LEAST, Math.floor(all.length * GOSSIP_SHARE)),
    all.length - 2,
  );
  const chosen = new Set<ClusterNode>();
  // The header already describes the sender, and a node ignores gossip about itself.
  const isTold = (node: ClusterNode): boolean =>
    node !== myself && node !== receiver && !node.is(NODE_HANDSHAKE);
  for (let tries = wanted * 3; tries > 0 && chosen.size < wanted; tries--) {
    const node = all[view.host.random.below(all.length)]!;
    const isUseful = node.outbound !== null || node.slotCount > 0;
    if (isUseful && !node.is(NODE_PFAIL | NODE_NOADDR) && isTold(node)) chosen.add(node);
  }
  for (const node of all) if (node.is(NODE_PFAIL) && isTold(node)) chosen.add(node);
  const { primary } = myself;
  if (primary !== null && primary.pingSentMs !== 0 && isTold(primary)) chosen.add(primary);
  return [...chosen].map((node) => gossipEntry(view, node));
}

function gossipEntry(view: View, node: ClusterNode): GossipEntry {
  const { tlsCluster } = view.settings;
  return {
    id: node.id,
    pingSent: Math.floor(view.unixMs(node.pingSentMs) / 1000),
    pongReceived: Math.floor(view.unixMs(node.pongMs) / 1000),
    ip: node.ip,
    port: tlsCluster ? node.tlsPort : node.tcpPort,
    otherPort: tlsCluster ? node.tcpPort : node.tlsPort,
    busPort: node.busPort,
    flags: node.flags,
  };
}
