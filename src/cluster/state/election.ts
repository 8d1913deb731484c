/**
 * How a replica takes the place of its failed primary. It waits a moment, less if it has more of
 * the data than its siblings, takes a new epoch and asks everybody. Each voter votes once in an
 * epoch, so only one candidate can get a majority. The epoch is the winner's claim to the slots.
 *
 * With proof that the primary's process has ended it does not wait for FAIL: it asks as for a
 * manual failover, which voters of Redis grant too. If that fails, the ordinary way follows.
 */

import { SLOTS } from "../../limits.ts";
import { type Header, MESSAGE_FORCEACK, NODE_FAIL, NODE_NOFAILOVER } from "../bus/packet.ts";
import type { ConfigFile } from "./config-file.ts";
import type { ManualFailover } from "./manual-failover.ts";
import { type ClusterNode, hasBit } from "./node.ts";
import type { Role } from "./role.ts";
import type { View } from "./view.ts";
import type { Voice } from "./voice.ts";

/** Everybody must have heard that the primary has failed. */
const DELAY_MS = 500;
/** Siblings seldom stand at the same time. */
const DELAY_RANDOM_MS = 500;
/** For each sibling that has more of the data. */
const DELAY_RANK_MS = 1000;
/** After a crash: the wait for each better sibling, and for the siblings to say their offsets. */
const CRASH_DELAY_MS = 500;
const TIMEOUT_MS_MIN = 2000;
/** In node timeouts: how long votes are waited for, and between two votes about one primary. */
const VOTE_TIMEOUTS = 2;

/** Why a replica has not taken over yet. */
export type Obstacle = "none" | "old-data" | "no-majority" | "delay" | "expired" | "votes";

const EXPLANATIONS: Partial<Record<Obstacle, string>> = {
  "old-data":
    "it has no data of its primary, or older data than cluster-replica-validity-factor allows",
  "no-majority": "half of the primaries or more do not answer",
  expired: "no majority of the primaries has voted for it in time",
};

type Cause = "operator" | "crash" | "silence";

export class Election {
  /** For the log and INFO. */
  obstacle: Obstacle = "none";
  readonly #view: View;
  readonly #voice: Voice;
  readonly #file: ConfigFile;
  readonly #manual: ManualFailover;
  readonly #role: Role;
  /** When this node stands, or stood last. */
  #startMs = Number.NEGATIVE_INFINITY;
  #rank = 0;
  /** Of the votes asked for; 0: none are. */
  #epoch = 0;
  readonly #votes = new Set<ClusterNode>();
  #cause: Cause = "silence";

  constructor(view: View, voice: Voice, file: ConfigFile, manual: ManualFailover, role: Role) {
    this.#view = view;
    this.#voice = voice;
    this.#file = file;
    this.#manual = manual;
    this.#role = role;
  }

  /**
   * A replica asks for a vote. It gets one once the file says so: nobody votes twice in an epoch.
   */
  asked(candidate: ClusterNode, header: Header): void {
    const view = this.#view;
    if (!view.myself.isVoter) return;
    const refusal = this.#refusal(candidate, header);
    if (refusal !== null) {
      view.host.log(
        "notice",
        `No vote for ${candidate.id} in epoch ${header.currentEpoch}: ${refusal}`,
      );
      return;
    }
    const epoch = view.currentEpoch;
    view.lastVoteEpoch = epoch;
    candidate.primary!.votedMs = view.nowMs;
    this.#file.persist((error) => {
      if (error !== null) return;
      view.host.log("notice", `This node votes for ${candidate.id} in epoch ${epoch}`);
      // The epoch may be another by now, and this vote is not for that.
      this.#voice.tell(candidate, { kind: "auth-ack" }, { currentEpoch: epoch });
    });
  }

  #refusal(candidate: ClusterNode, header: Header): string | null {
    const { currentEpoch, lastVoteEpoch, nowMs, settings, slots } = this.#view;
    const { primary } = candidate;
    if (header.currentEpoch < currentEpoch) return `the epoch is ${currentEpoch}`;
    if (lastVoteEpoch >= currentEpoch) return "this node has voted in it";
    if (!candidate.isReplica || primary === null) return "it is no replica of a known primary";
    const isForced = (header.messageFlags & MESSAGE_FORCEACK) !== 0;
    if (!primary.is(NODE_FAIL) && !isForced) return "its primary works";
    const sinceMs = nowMs - primary.votedMs;
    if (primary.votedMs !== 0 && sinceMs < settings.nodeTimeoutMs * VOTE_TIMEOUTS) {
      return `this node has voted for a replica of that primary ${Math.round(sinceMs)} ms ago`;
    }
    for (let slot = 0; slot < SLOTS; slot++) {
      if (!hasBit(header.slots, slot) || slots.isFree(slot)) continue;
      const owner = slots.ownerOf(slot)!;
      if (owner.configEpoch > header.configEpoch) {
        return `slot ${slot} has an owner of epoch ${owner.configEpoch}`;
      }
    }
    return null;
  }

  /** A vote for this node. */
  gotVote(voter: ClusterNode, header: Header): void {
    if (this.#epoch === 0 || !voter.isVoter || header.currentEpoch < this.#epoch) return;
    this.#votes.add(voter);
    this.step();
  }

  /** The primary has just crashed, and this node has not asked for votes yet. */
  get isUrgent(): boolean {
    return this.#causeNow === "crash" && (this.#cause !== "crash" || this.#epoch === 0);
  }

  get #causeNow(): Cause {
    if (this.#manual.isStanding) return "operator";
    const { myself, nowMs, settings } = this.#view;
    const crashedMs = myself.primary?.crashedMs ?? 0;
    const isFresh = nowMs - crashedMs < Math.max(settings.nodeTimeoutMs, TIMEOUT_MS_MIN);
    return crashedMs !== 0 && isFresh ? "crash" : "silence";
  }

  /** Goes on with the election as far as it can. */
  step(): void {
    const before = this.obstacle;
    this.#advance();
    const why = this.obstacle === before ? undefined : EXPLANATIONS[this.obstacle];
    if (why !== undefined) this.#view.host.log("warning", `This replica cannot take over: ${why}`);
  }

  #advance(): void {
    const { nowMs, settings, quorum, host } = this.#view;
    if (this.#causeNow !== this.#cause) {
      // A new cause does not wait for the end of an earlier attempt.
      this.#cause = this.#causeNow;
      this.#startMs = Number.NEGATIVE_INFINITY;
      this.#epoch = 0;
    }
    const primary = this.#electable();
    if (primary === null) return;
    const timeoutMs = Math.max(settings.nodeTimeoutMs * VOTE_TIMEOUTS, TIMEOUT_MS_MIN);
    const ageMs = nowMs - this.#startMs;
    if (ageMs > timeoutMs * 2) this.#schedule(primary);
    else if (this.#epoch === 0 && this.#cause === "silence") this.#reconsider(primary);
    if (nowMs < this.#startMs) this.obstacle = "delay";
    else if (nowMs - this.#startMs > timeoutMs) this.obstacle = "expired";
    else if (this.#epoch === 0) this.#ask();
    else if (this.#votes.size < quorum) this.obstacle = "votes";
    else {
      host.log("notice", `This node has won the election of epoch ${this.#epoch}`);
      this.obstacle = "none";
      this.#startMs = Number.NEGATIVE_INFINITY;
      this.#role.takeOver(this.#epoch);
      this.#epoch = 0;
    }
  }

  /**
   * The primary that this node should replace; null if there is no reason to, or its data is old.
   */
  #electable(): ClusterNode | null {
    const { myself, settings, host } = this.#view;
    const { primary } = myself;
    const isManual = this.#manual.isStanding;
    const isGone = this.#cause === "crash" ? this.#knowsOffsets(primary!) : primary?.is(NODE_FAIL);
    const isWanted = isManual || (isGone && !settings.replicaNoFailover);
    this.obstacle = primary?.isWorking === false && !isWanted ? this.#whyNotFailed() : "none";
    if (primary === null || primary.slotCount === 0 || !isWanted) return null;
    const { nodeTimeoutMs, replicaValidityFactor, replicaPingPeriodMs } = settings;
    // For as long as it took to find the failure every replica has heard nothing.
    const silenceMs = Math.max(host.primarySilenceMs() - nodeTimeoutMs, 0);
    const mostMs = replicaPingPeriodMs + nodeTimeoutMs * replicaValidityFactor;
    if (isManual || replicaValidityFactor === 0 || silenceMs <= mostMs) return primary;
    this.obstacle = "old-data";
    return null;
  }

  /** Without a majority a silent primary is never even called failed. */
  #whyNotFailed(): Obstacle {
    const { nodes, quorum } = this.#view;
    const voters = nodes.all.filter((node) => node.isVoter && node.isWorking);
    return voters.length < quorum ? "no-majority" : "none";
  }

  /** After a crash: this node's offset is final, and its siblings have had time to say theirs. */
  #knowsOffsets({ crashedMs, replicas }: ClusterNode): boolean {
    const { host, myself, nowMs } = this.#view;
    const isKnown = (one: ClusterNode): boolean =>
      one === myself || !one.isWorking || one.heardMs >= crashedMs;
    return !host.isReplicating() && (nowMs - crashedMs > CRASH_DELAY_MS || replicas.every(isKnown));
  }

  #schedule(primary: ClusterNode): void {
    const { nowMs, host, myself } = this.#view;
    this.#epoch = 0;
    this.#votes.clear();
    this.#rank = this.#rankAmongSiblings(primary);
    const delay = DELAY_MS + host.random.below(DELAY_RANDOM_MS) + this.#rank * DELAY_RANK_MS;
    this.#startMs =
      nowMs + { operator: 0, crash: this.#rank * CRASH_DELAY_MS, silence: delay }[this.#cause];
    // Siblings get to know this node's offset.
    this.#voice.announce(primary.replicas.filter((replica) => replica !== myself));
  }

  /** Waits for siblings that have turned out to have more of the data. */
  #reconsider(primary: ClusterNode): void {
    const rank = this.#rankAmongSiblings(primary);
    if (rank <= this.#rank) return;
    this.#startMs += (rank - this.#rank) * DELAY_RANK_MS;
    this.#rank = rank;
  }

  #rankAmongSiblings(primary: ClusterNode): number {
    const offset = this.#view.host.replicationOffset();
    const { myself } = this.#view;
    // Without a random delay, equal siblings would stand at once and split the votes.
    const winsTie = (one: ClusterNode): boolean =>
      this.#cause === "crash" && one.isWorking && one.offset === offset && one.id < myself.id;
    return primary.replicas.filter(
      (replica) =>
        replica !== myself &&
        !replica.is(NODE_NOFAILOVER) &&
        (replica.offset > offset || winsTie(replica)),
    ).length;
  }

  #ask(): void {
    const view = this.#view;
    const epoch = ++view.currentEpoch;
    this.#epoch = epoch;
    const messageFlags = this.#cause === "silence" ? 0 : MESSAGE_FORCEACK;
    view.changed();
    this.#file.persist((error) => {
      if (error !== null || this.#epoch !== epoch) return;
      this.#voice.broadcast({ kind: "auth-req" }, { currentEpoch: epoch, messageFlags });
    });
  }
}
