/**
 * How a replica takes the place of its failed primary. It waits a moment, less if it has more of
 * the data than its siblings, takes a new epoch and asks everybody. Each voter votes once in an
 * epoch, so only one candidate can get a majority. The epoch is the winner's claim to the slots.
 *
 * It does not wait for the node timeout if the primary's process has provably ended, its own link
 * was up until then, and every sibling is dead or has reported a final offset that is no greater.
 * Each voter wants proof of its own (`ballot.ts`), which Redis cannot give.
 */

import { assert } from "../../base/assert.ts";
import { mark } from "../../base/mark.ts";
import {
  type Header,
  MESSAGE_CRASH,
  MESSAGE_FINAL,
  MESSAGE_FORCEACK,
  MESSAGE_LOADING,
  MESSAGE_RECENT,
  MESSAGE_RESTARTED,
  MESSAGE_YIELDING,
  NODE_FAIL,
  NODE_NOFAILOVER,
} from "../bus/packet.ts";
import type { ShardSync } from "../sync/shard-sync.ts";
import { VOTE_FRESH_MS } from "./ballot.ts";
import { copyOf, judgeCopy, type OrphanedReplica } from "./better-copy.ts";
import type { BusSender } from "./bus-sender.ts";
import type { ConfigFile } from "./config-file.ts";
import { SILENCE_MARGIN_MS } from "./failure.ts";
import { lacksFinalWrites } from "./final-rank.ts";
import type { ManualFailover } from "./manual-failover.ts";
import type { ClusterNode } from "./node.ts";
import { VOTE_TIMEOUTS } from "./node.ts";
import type { Role } from "./role.ts";
import type { View } from "./view.ts";

/** Gives every node time to hear that the primary has failed, and its lease time to end. */
const DELAY_MS = 500;
/** In place of both delays, where the voters have waited for the rest: see `#isPrompt`. */
const PROMPT_DELAY_MS = DELAY_MS - SILENCE_MARGIN_MS;
/** Makes it unlikely that siblings of equal rank stand at the same time. */
const DELAY_RANDOM_MS = 500;
/** For each sibling that has more of the data, or wins the tie. */
const DELAY_RANK_MS = 1000;
/** After a crash: the wait for each sibling that has equal data and wins the tie. */
const CRASH_DELAY_MS = 500;
/**
 * A crash ends the bus and replication links together, but their threads may notice this far apart.
 */
const LINKS_APART_MS = 250;
/** The interval between pings that ask the siblings for their offsets. */
const ASK_AGAIN_MS = 20;
const TIMEOUT_MS_MIN = 2000;

/** Why a replica has not taken over yet. */
export type Obstacle =
  "none" | "old-data" | "last-writes" | "witnesses" | "no-majority" | "delay" | "expired" | "votes";

const REMEDY = "Start the missing nodes, or give up their data with: zerohop cluster fix --force";
const EXPLANATIONS: Partial<Record<Obstacle, string>> = {
  "old-data":
    "it has no data of its primary, or older data than cluster-replica-validity-factor allows. " +
    REMEDY,
  "last-writes":
    "its primary was shut down, and may have writes that it lacks. " +
    "cluster-replica-validity-factor does not lift this rule, but cluster-wait-for-last-writes no " +
    `on all nodes does. ${REMEDY}`,
  witnesses: `other nodes of its shard may have acknowledged writes that it lacks. ${REMEDY}`,
  "no-majority": `half of the primaries or more do not answer. ${REMEDY}`,
  expired: "no majority of the primaries has voted for it in time",
};

type Cause = "operator" | "crash" | "silence";

export class Election {
  /** For the log and INFO. */
  obstacle: Obstacle = "none";
  #explained: Obstacle = "none";
  readonly #view: View;
  readonly #busSender: BusSender;
  readonly #file: ConfigFile;
  readonly #manual: ManualFailover;
  readonly #role: Role;
  readonly #sync: ShardSync | null;
  /** When this node's next election starts, or its last one started. */
  #startMs = Number.NEGATIVE_INFINITY;
  #rank = 0;
  #askedMs = Number.NEGATIVE_INFINITY;
  /** The epoch of the votes that were requested; 0 for none. */
  #epoch = 0;
  /** The primary's config epoch in that request. */
  #claimedEpoch = 0;
  /** When the requested votes expire, and how long they stay fresh. */
  #staleMs = 0;
  #freshMs: number = VOTE_FRESH_MS;
  readonly #votes = new Set<ClusterNode>();
  /** The voters that have refused because of the primary's shutdown, and have not voted since. */
  readonly #objectors = new Set<ClusterNode>();
  #cause: Cause = "silence";

  constructor(
    view: View,
    busSender: BusSender,
    file: ConfigFile,
    manual: ManualFailover,
    role: Role,
    sync: ShardSync | null,
  ) {
    this.#sync = sync;
    this.#view = view;
    this.#busSender = busSender;
    this.#file = file;
    this.#manual = manual;
    this.#role = role;
  }

  gotVote(voter: ClusterNode, header: Header): void {
    assert(voter !== this.#view.myself, "a candidate votes for itself");
    if (this.#epoch === 0 || !voter.isVoter || header.currentEpoch < this.#epoch) return;
    this.#votes.add(voter);
    this.#objectors.delete(voter);
    this.step();
  }

  /** See `stopObjection`. */
  gotStopObjection(voter: ClusterNode): void {
    if (this.#epoch !== 0 && voter.isVoter) this.#objectors.add(voter);
  }

  /** The primary has just crashed, and this node has not asked for votes yet. */
  get isUrgent(): boolean {
    return this.#causeNow === "crash" && (this.#cause !== "crash" || this.#epoch === 0);
  }

  /** The number of siblings that have reported more data than this node has. */
  get betterSiblings(): number {
    const { myself } = this.#view;
    const siblings = myself.primary === null ? [] : this.#siblings(myself.primary);
    return siblings.filter((one) => one.isWorking && this.#view.leadOf(one) > 0).length;
  }

  get #causeNow(): Cause {
    if (this.#manual.isStanding) return "operator";
    const { primary } = this.#view.myself;
    return primary !== null && this.#hasSeenCrash(primary) ? "crash" : "silence";
  }

  #hasSeenCrash(primary: ClusterNode): boolean {
    const { host, nodes, nowMs, quorum, settings } = this.#view;
    const { crashedMs, lostMs } = primary;
    if (crashedMs === 0 || primary.is(NODE_FAIL)) return false;
    if (nowMs - crashedMs > Math.max(settings.nodeTimeoutMs, TIMEOUT_MS_MIN)) return false;
    const voters = nodes.all.filter((node) => node.isVoter && node.isZeroHop && node !== primary);
    const wasLinked = host.linkEndedMs() >= lostMs - LINKS_APART_MS;
    return voters.length >= quorum && lostMs !== 0 && (wasLinked || host.isReplicating());
  }

  /** Advances the election as far as possible. */
  step(): void {
    const { host, myself } = this.#view;
    const isGone = myself.primary?.is(NODE_FAIL) || Boolean(myself.primary?.crashedMs);
    // Every election in this shard waits until this replica has applied what it has received.
    if (isGone && host.isReplicating()) host.killLateReads?.();
    this.#advance();
    this.#explain();
  }

  #explain(): void {
    const { host, myself, nowMs, settings } = this.#view;
    const { primary } = myself;
    // Every election with `min-sync-replicas` begins with a short wait for the witnesses.
    const isLate = primary?.is(NODE_FAIL) && nowMs - primary.failedMs > settings.nodeTimeoutMs;
    if (this.obstacle === this.#explained || (this.obstacle === "witnesses" && !isLate)) return;
    this.#explained = this.obstacle;
    const why = EXPLANATIONS[this.obstacle];
    if (why !== undefined) host.log("warning", `This replica cannot take over: ${why}`);
  }

  #advance(): void {
    if (this.#causeNow !== this.#cause) {
      // A new cause does not wait for the end of an earlier attempt.
      this.#cause = this.#causeNow;
      this.#startMs = Number.NEGATIVE_INFINITY;
      this.#epoch = 0;
    }
    const primary = this.#electable();
    if (primary === null || this.#cause === "operator") this.#objectors.clear();
    if (primary === null) return;
    this.#stand(primary);
    if (this.#isBlockedByStop) this.obstacle = "last-writes";
  }

  /** Too few voters are left for a majority, without those that have objected. */
  get #isBlockedByStop(): boolean {
    if (this.#objectors.size === 0) return false;
    const { nodes, quorum } = this.#view;
    const mayVote = (node: ClusterNode): boolean =>
      node.isVoter && node.isWorking && !this.#objectors.has(node);
    return nodes.all.filter(mayVote).length < quorum;
  }

  #stand(primary: ClusterNode): void {
    const { nowMs, settings, quorum, host } = this.#view;
    const timeoutMs = Math.max(settings.nodeTimeoutMs * VOTE_TIMEOUTS, TIMEOUT_MS_MIN);
    const ageMs = nowMs - this.#startMs;
    if (ageMs > timeoutMs * 2) this.#schedule(primary);
    else if (this.#epoch === 0 && this.#cause === "silence") this.#reconsider(primary);
    const isWaiting =
      this.#epoch === 0 &&
      this.#cause === "silence" &&
      (this.#awaitsSibling(primary) || host.dataState() === "loading");
    if (isWaiting) this.#startMs = Math.max(this.#startMs, nowMs + this.#courtesyMs(primary));
    if (isWaiting || nowMs < this.#startMs) this.obstacle = "delay";
    else if (nowMs - this.#startMs > timeoutMs) this.obstacle = "expired";
    else if (this.#epoch === 0 || this.#isCorrected(primary)) this.#ask();
    else if (this.#votes.size < quorum || !this.#couldServe) this.obstacle = "votes";
    else if (nowMs > this.#staleMs) this.#askAgain();
    else this.#win();
  }

  #win(): void {
    const { host, nowMs, quorum } = this.#view;
    assert(this.#epoch > 0 && this.#votes.size >= quorum, "a candidate wins without a majority");
    host.log("notice", `This node has won the election of epoch ${this.#epoch}`);
    const cause = this.#cause === "operator" ? "hand-over" : "failure";
    host.elected?.({ group: "", cause, tookMs: nowMs - (this.#staleMs - this.#freshMs) });
    this.obstacle = "none";
    this.#objectors.clear();
    this.#startMs = Number.NEGATIVE_INFINITY;
    this.#role.takeOver(this.#epoch);
    this.#epoch = 0;
  }

  /** Siblings stand as soon as this node's data is ranked. Standing too would split the votes. */
  #courtesyMs(primary: ClusterNode): number {
    const isAwaited = this.#siblings(primary).some(({ willStand }) => willStand);
    return isAwaited && this.#view.host.dataState() === "loading" ? DELAY_MS : 0;
  }

  /** A voter has refused, and said that the primary's epoch is later than this node knew. */
  #isCorrected(primary: ClusterNode): boolean {
    return primary.configEpoch > this.#claimedEpoch && this.#cause !== "operator";
  }

  /** A primary that serves must not be replaced by one that cannot. */
  get #couldServe(): boolean {
    if (this.#cause !== "operator" || this.#sync === null) return true;
    return this.#sync.couldBeginTerm((voter) => this.#votes.has(voter));
  }

  /**
   * The primary that this node should replace; null if there is no reason to, or its data is old.
   */
  #electable(): ClusterNode | null {
    const { myself, settings } = this.#view;
    const { primary } = myself;
    const isManual = this.#manual.isStanding;
    const isGone = this.#cause === "crash" ? this.#hasAllLeft(primary!) : primary?.is(NODE_FAIL);
    const isWanted = isManual || (isGone && !settings.replicaNoFailover);
    this.obstacle = primary?.isWorking === false && !isWanted ? this.#whyNotFailed() : "none";
    if (primary === null || !isWanted) return null;
    if (primary.slotCount === 0 && !this.#sync?.isGettingSlots) return null;
    if (!isManual && this.#sync !== null && this.#view.syncRecordOf(myself) !== null) {
      if (this.#sync.mayStand()) return primary;
      this.obstacle = "witnesses";
      return null;
    }
    if (!isManual && lacksFinalWrites(this.#view, primary, this.#view.rank)) {
      this.obstacle = "last-writes";
      return null;
    }
    if (isManual || this.#view.hasRecentData || this.#isBestOfRecent(primary)) return primary;
    this.obstacle = "old-data";
    return null;
  }

  /**
   * A restarted replica does not know the age of its data. The data counts as recent if it ranks at
   * least as high as a sibling that has been eligible since the failure, or higher than a primary
   * that must yield.
   */
  #isBestOfRecent(primary: ClusterNode): boolean {
    const { rank } = this.#view;
    const compare = this.#view.rankOrder();
    if (this.#mustYield(primary) && compare(rank, primary) > 0) return true;
    const mayStand = (one: ClusterNode): boolean =>
      one.isContender && (one.isZeroHop ? one.says(MESSAGE_RECENT) : one.offset > 0);
    let least = primary.eligibleRank;
    for (const one of this.#siblings(primary).filter(mayStand))
      if (least === null || compare(one, least) < 0)
        least = { generation: one.generation, offset: one.offset };
    if (primary.is(NODE_FAIL)) primary.eligibleRank = least;
    return rank.offset > 0 && least !== null && compare(rank, least) >= 0;
  }

  /** It says so, or has recently reported the data of an earlier epoch than this node's data. */
  #mustYield(primary: ClusterNode): boolean {
    const { nowMs, rank } = this.#view;
    const [theirs, own] = [primary.generation?.[0] ?? 0, rank.generation?.[0] ?? 0];
    const isReported = primary.offset > 0 && primary.isZeroHop && !primary.says(MESSAGE_LOADING);
    const isRecent = isReported && this.#view.isRecent(nowMs - primary.heardMs);
    return primary.says(MESSAGE_YIELDING) || (isRecent && theirs < own);
  }

  #siblings(primary: ClusterNode): ClusterNode[] {
    return primary.replicas.filter((replica) => replica !== this.#view.myself);
  }

  /** Pings the siblings, whose answers carry their offsets. */
  #askSiblings(siblings: readonly ClusterNode[]): void {
    const { nowMs } = this.#view;
    if (nowMs - this.#askedMs < ASK_AGAIN_MS) return;
    this.#askedMs = nowMs;
    for (const sibling of siblings) this.#busSender.ask(sibling);
  }

  /** Without a majority, a silent primary is never even marked as failed. */
  #whyNotFailed(): Obstacle {
    return this.#voters.length < this.#view.quorum ? "no-majority" : "none";
  }

  /** After a crash: no surviving node has more data than this one, or can get more. */
  #hasAllLeft(primary: ClusterNode): boolean {
    const { host } = this.#view;
    const living = this.#siblings(primary).filter(({ crashedMs }) => crashedMs === 0);
    const unknown = living.filter(
      (one) => one.heardMs < primary.crashedMs || !one.says(MESSAGE_FINAL),
    );
    this.#askSiblings(unknown.filter(({ isZeroHop }) => isZeroHop));
    if (unknown.length > 0 || host.isReplicating()) return false;
    return [primary, ...living].every((one) => this.#view.leadOf(one) <= 0);
  }

  /** After the timeout: a sibling that has not timed out has more data, or has not said how much. */
  #awaitsSibling(primary: ClusterNode): boolean {
    const view = this.#view;
    const { host, nowMs, settings } = view;
    const linkedMs = Math.min(primary.confirmedMs, nowMs - host.primarySilenceMs());
    const self: OrphanedReplica = {
      role: "replica",
      nowMs,
      waitedMs: nowMs - primary.failedMs,
      nodeTimeoutMs: settings.nodeTimeoutMs,
      replicaTimeoutMs: settings.replicaTimeoutMs,
      failedMs: primary.failedMs,
      levelMs: view.leadOf(primary) > 0 ? Number.NEGATIVE_INFINITY : linkedMs,
    };
    const contenders = this.#siblings(primary).filter(
      (one) => one.isWorking && !one.is(NODE_NOFAILOVER),
    );
    const verdicts = contenders.map((one) => judgeCopy(copyOf(one, view), self));
    this.#askSiblings(contenders.filter((_, i) => verdicts[i] === "awaited"));
    const isWaiting = verdicts.some((verdict) => verdict !== "ignored");
    if (isWaiting) primary.deferredMs = self.waitedMs;
    return isWaiting;
  }

  #schedule(primary: ClusterNode): void {
    const { nowMs, host } = this.#view;
    this.#epoch = 0;
    this.#freshMs = VOTE_FRESH_MS;
    this.#rank = this.#rankAmongSiblings(primary);
    const isPrompt = this.#cause === "silence" && this.#isPrompt(primary);
    const leastMs = isPrompt ? PROMPT_DELAY_MS : DELAY_MS + host.random.below(DELAY_RANDOM_MS);
    const delay = leastMs + this.#rank * DELAY_RANK_MS;
    // The voters must know of the failure before they get the request.
    if (isPrompt) this.#busSender.broadcast({ kind: "fail", id: primary.id }, {}, this.#voters);
    this.#startMs =
      nowMs + { operator: 0, crash: this.#rank * CRASH_DELAY_MS, silence: delay }[this.#cause];
    const tellOffset = (): void => this.#busSender.announce(this.#siblings(primary));
    // A slow read may hold up the primary's last writes, and the offset with them.
    if (this.#cause === "silence") host.awaitStream?.(tellOffset);
    tellOffset();
  }

  get #voters(): ClusterNode[] {
    return this.#view.nodes.all.filter((node) => node.isVoter && node.isWorking);
  }

  /**
   * True for the first attempt among nodes of ZeroHop, which break ties by ID. The primary must
   * have been silent here too, since reports of its failure may be older than its last answers.
   */
  #isPrompt(primary: ClusterNode): boolean {
    const { nowMs, settings } = this.#view;
    const isFirst = nowMs - primary.failedMs < DELAY_MS;
    const involved = [primary, ...this.#voters, ...this.#siblings(primary)];
    const isSilent = nowMs - primary.heardMs > settings.nodeTimeoutMs;
    return isFirst && isSilent && involved.every(({ isZeroHop }) => isZeroHop);
  }

  /** Waits for siblings that have turned out to have more of the data. */
  #reconsider(primary: ClusterNode): void {
    const rank = this.#rankAmongSiblings(primary);
    if (rank <= this.#rank) return;
    this.#startMs += (rank - this.#rank) * DELAY_RANK_MS;
    this.#rank = rank;
  }

  #rankAmongSiblings(primary: ClusterNode): number {
    const { myself } = this.#view;
    // Equal siblings that stand at once split the votes, and the next attempt is timeouts away.
    const winsTie = (one: ClusterNode): boolean =>
      (this.#cause === "crash" || one.isWorking) &&
      one.says(MESSAGE_RECENT) &&
      this.#view.leadOf(one) === 0 &&
      one.id < myself.id;
    if (this.#cause === "silence" && primary.replicas.some(winsTie))
      mark("after a timeout, an equal replica lets the smaller ID stand first");
    return primary.replicas.filter(
      (replica) =>
        replica !== myself &&
        replica.crashedMs === 0 &&
        !replica.is(NODE_NOFAILOVER) &&
        (this.#view.leadOf(replica) > 0 || winsTie(replica)),
    ).length;
  }

  /** The primary may be back. Slow disks or networks get more time with each attempt. */
  #askAgain(): void {
    this.#view.host.log("notice", `The votes of epoch ${this.#epoch} have come late: asking again`);
    this.#freshMs *= 2;
    this.#startMs = this.#view.nowMs;
    this.#ask();
  }

  #ask(): void {
    const view = this.#view;
    assert(view.myself.primary !== null, "a node without a primary asks for votes");
    this.#votes.clear();
    this.#claimedEpoch = view.myself.speaksFor.configEpoch;
    this.#staleMs = view.nowMs + this.#freshMs;
    // A voter would take this node's messages after `VOTE_FRESH_MS` for proof that it has lost.
    if (this.#freshMs > VOTE_FRESH_MS) view.lateWinUntilMs = this.#staleMs;
    const epoch = view.successorEpoch;
    view.currentEpoch = epoch;
    this.#epoch = epoch;
    const cause = { operator: MESSAGE_FORCEACK, crash: MESSAGE_CRASH, silence: 0 }[this.#cause];
    const messageFlags = cause | (view.host.data?.isBackFromStop ? MESSAGE_RESTARTED : 0);
    view.changed();
    this.#file.persist((error) => {
      if (error !== null || this.#epoch !== epoch) return;
      this.#busSender.broadcast({ kind: "auth-req" }, { currentEpoch: epoch, messageFlags });
    });
  }
}
