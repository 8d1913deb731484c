/** One node of the cluster, as this one knows it. */

import { SLOTS } from "../../limits.ts";
import { type ClientAddress, NO_CLIENT_ADDRESS } from "../../topology/client-address.ts";
import {
  MESSAGE_RELEASE_RULE,
  MESSAGE_ZEROHOP,
  NODE_FAIL,
  NODE_NOFAILOVER,
  NODE_PFAIL,
  NODE_PRIMARY,
  NODE_REPLICA,
} from "../bus/packet.ts";
import type { ReportedRank } from "./reported-rank.ts";

/**
 * A connection of the bus. Each node opens one to every other and sends its pings there; the
 * answers come back on the same connection.
 */
export type BusLink = {
  /** The peer. Null on an inbound link until a known node sends a message on it. */
  node: ClusterNode | null;
  readonly isInbound: boolean;
  /** When it was opened, by the monotonic clock. */
  readonly sinceMs: number;
  /** Addresses without ports; empty if the system does not report them. */
  readonly localIp: string;
  readonly remoteIp: string;
  send(message: Uint8Array): void;
  close(): void;
};

/**
 * In node timeouts: how long a candidate waits for votes, and the gap between votes for siblings.
 */
export const VOTE_TIMEOUTS = 2;

export type Vote = {
  readonly candidate: ClusterNode;
  readonly epoch: number;
  readonly atMs: number;
  /** The candidate should have reported the outcome by now. */
  isOverdue: boolean;
};

/** What a primary announced at its shutdown: see `final-rank.ts`. */
export type Stop = {
  readonly rank: ReportedRank;
  /** The least rank that has its last write; null if it did not say. */
  readonly lastWrite: ReportedRank | null;
  /** This node has heard no later process of that primary. */
  readonly isLatest: boolean;
};

/** Times are milliseconds on the monotonic clock; 0 means never. */
export class ClusterNode {
  /** Random during the handshake, until the node sends its real ID. */
  id: string;
  /** NODE_*. */
  flags: number;
  /** The same for a primary and its replicas. */
  shardId: string;
  ip = "";
  /** For clients; 0: none. */
  tcpPort = 0;
  tlsPort = 0;
  busPort = 0;
  hostname = "";
  /** A human-readable name. */
  nodename = "";
  forClients: ClientAddress = NO_CLIENT_ADDRESS;
  /** For a primary: the epoch of its claim to its slots. */
  configEpoch = 0;
  /** Slot n is bit n & 7 of byte n >> 3, as on the wire. Changed by the slot table only. */
  readonly slots: Uint8Array = new Uint8Array(SLOTS / 8);
  slotCount = 0;
  /** Null for a primary, and for a replica whose primary is not known. */
  primary: ClusterNode | null = null;
  replicas: ClusterNode[] = [];
  /** `offset` and `generation` make up its `ReportedRank`. */
  offset = 0;
  generation: ReportedRank["generation"] = null;
  readonly createdMs: number;
  /** When the oldest unanswered ping was sent; 0 if all are answered. */
  pingSentMs = 0;
  /** When it last answered this node or, according to gossip, another node. */
  pongMs = 0;
  /** When the last answered ping was sent. It has heard from this node since then. */
  confirmedMs = 0;
  /** In or after its last answer, it said that it may vote for a replica of this node. */
  deniesLease = false;
  /** Likewise, it said that it voted for such a replica, and does not know the outcome. */
  hasOpenVote = false;
  /** Its last header was that of a primary without slots. */
  claimsNothing = false;
  /** Its last answer had `MESSAGE_CONTESTED`. */
  contests = false;
  /** When its last message of any kind arrived. */
  heardMs = 0;
  failedMs = 0;
  /** When this node got proof that its process had ended; 0 once it speaks again. */
  crashedMs = 0;
  /** When the connection to it was last lost. */
  lostMs = 0;
  /** MESSAGE_* of its last message. */
  messageFlags = 0;
  /** When it began to report MESSAGE_LOADING; valid only while it does. */
  loadingMs = 0;
  /** For a failed primary: how long this node has deferred its election for a sibling. */
  deferredMs = 0;
  /** For a failed primary: the lowest rank at which a sibling of this node has been eligible. */
  eligibleRank: ReportedRank | null = null;
  stop: Stop | null = null;
  /** This node's file may say that the stop is the latest, so the primary gets no lease from it. */
  isSavedAsStopped = false;
  /** Until it reports a rank to this process, it may have shut down unheard, past `stop`. */
  hasReportedRank = false;
  /** Its last message had `MESSAGE_VOLATILE`. */
  isVolatile = false;
  /** Its last message, perhaps before this start, was not one of ZeroHop. */
  isForeign = false;
  /** For this node's stopped primary: when each voter said that this node has its last write. */
  readonly vouchers: Map<ClusterNode, number> = new Map();
  /** This node's last vote for one of its replicas. */
  vote: Vote | null = null;
  /** By candidate: those votes whose outcome this node has not heard. See `open-votes.ts`. */
  readonly openVotes: Map<ClusterNode, Vote> = new Map();
  /** When it was left with slots but no working replica. */
  orphanedMs = 0;
  /** Primaries that cannot reach it, with the time of their last report. */
  readonly reports: Map<ClusterNode, number> = new Map();
  knowsExtensions = false;
  /** See `knowsClientAddress` in `bus/packet.ts`. */
  knowsClientAddress = false;
  outbound: BusLink | null = null;
  inbound: BusLink | null = null;

  constructor(id: string, shardId: string, flags: number, createdMs: number) {
    this.id = id;
    this.shardId = shardId;
    this.flags = flags;
    this.createdMs = createdMs;
  }

  is(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }

  says(messageFlag: number): boolean {
    return (this.messageFlags & messageFlag) !== 0;
  }

  get isZeroHop(): boolean {
    return this.says(MESSAGE_ZEROHOP);
  }

  /** It asks before it claims an imported slot. False until it has been heard. */
  get hasReleaseRule(): boolean {
    return this.says(MESSAGE_RELEASE_RULE);
  }

  /** A replica that can be reached and may be elected. */
  get isContender(): boolean {
    return this.isWorking && this.crashedMs === 0 && !this.is(NODE_NOFAILOVER);
  }

  /** A contender that is sure to stand if it has the most data. A Redis node might never do so. */
  get willStand(): boolean {
    return this.isContender && this.isZeroHop;
  }

  /** A primary that has failed, with a replica that may stand for election. */
  get isReplaceable(): boolean {
    return (
      this.isVoter && this.is(NODE_FAIL) && this.replicas.some((one) => !one.is(NODE_NOFAILOVER))
    );
  }

  /** One of its replicas may have won with this node's vote, and not announced it. */
  get mayBeReplaced(): boolean {
    for (const vote of this.openVotes.values()) if (vote.isOverdue) return true;
    return false;
  }

  get isPrimary(): boolean {
    return this.is(NODE_PRIMARY);
  }

  get isReplica(): boolean {
    return this.is(NODE_REPLICA);
  }

  /** False as soon as this node cannot reach it. */
  get isWorking(): boolean {
    return !this.is(NODE_PFAIL | NODE_FAIL);
  }

  /** True if it counts in majorities. */
  get isVoter(): boolean {
    return this.isPrimary && this.slotCount > 0;
  }

  /** The node whose slots and epoch it speaks for: its primary, or itself. */
  get speaksFor(): ClusterNode {
    return this.primary ?? this;
  }

  hasSlot(slot: number): boolean {
    return hasBit(this.slots, slot);
  }

  closeLinks(): void {
    this.outbound?.close();
    this.inbound?.close();
    this.outbound = null;
    this.inbound = null;
  }
}

export function hasBit(bitmap: Uint8Array, slot: number): boolean {
  return (bitmap[slot >> 3]! & (1 << (slot & 7))) !== 0;
}

export function setBit(bitmap: Uint8Array, slot: number, isSet: boolean): void {
  if (isSet) bitmap[slot >> 3]! |= 1 << (slot & 7);
  else bitmap[slot >> 3]! &= ~(1 << (slot & 7));
}

/** The slots that `bitmap` has and `other` lacks. */
export function slotsBeyond(bitmap: Uint8Array, other: Uint8Array): number[] {
  const slots: number[] = [];
  for (let i = 0; i < bitmap.length; i++) {
    for (let bits = bitmap[i]! & ~other[i]!, slot = i << 3; bits !== 0; bits >>= 1, slot++) {
      if ((bits & 1) !== 0) slots.push(slot);
    }
  }
  return slots;
}
