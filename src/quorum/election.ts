/**
 * Elects one primary among members that are all known from the start. Pure: messages and ticks
 * come in, messages and orders go out through the host.
 *
 * What makes two writers impossible:
 * - A member votes once in an epoch, and its vote is on disk before anybody hears of it.
 * - A member that has heard a primary votes for nobody else while its promise holds (`promise.ts`).
 * - The primary's lease (`lease.ts`) ends before the promises that it rests on.
 *
 * What keeps the best copy: no member stands with, or votes for, less data than it has itself or
 * than any member heard within `downAfterMs` has. If the member with the best copy must not be the
 * primary, it is elected as a stand-in, which takes no writes and hands its data over.
 * A member that has long been unable to save its vote cannot be elected, so it is not awaited.
 * A missing primary is not replaced by a member that has long been behind it (`primary-trail.ts`).
 * A majority of a shorter member list need not meet one of the old list, so its first election
 * waits for all members.
 *
 * With `min-sync-replicas` N, an acknowledged write is on N + 1 members. So a candidate also needs
 * votes from intact members, at least the member count minus N, or else from every member.
 *
 * A primary that sees a higher epoch while its lease holds stands again, in an even higher one.
 * This brings a member that lost an election back under the current primary. Its history goes on,
 * and a member elected in an epoch between the two would outrank its new writes. So it counts only
 * voters that are still promised to it, and gives up if its lease ends first. A voter whose promise
 * has ended early, and that has used its vote, refuses it.
 *
 * A member that has just started may have forgotten a promise, so it votes for nobody for one
 * timeout. If it was the primary and still has the best copy, it stands without its own vote.
 *
 * A primary that resigns drops its lease first, which releases the promises: its target may be
 * elected at once, but only in the very next epoch, in which nobody else can have been promised.
 */

import { assert, verify } from "../base/assert.ts";
import type { Clock, RandomSource } from "../env/env.ts";
import { compareRanks, NOTHING, type Rank, SOURCE_OFFSET } from "../replication/rank.ts";
import type { LeaseEnd } from "../topology/lease.ts";
import { type AwaitedMembers, awaitedMembers } from "./awaited-members.ts";
import { Lease, type LeaseTimes } from "./lease.ts";
import { type ElectionMessage, LOSS_ACCEPTED, NO_ANSWER, WOULD_STAND_IN } from "./message.ts";
import { type Landmark, PrimaryTrail } from "./primary-trail.ts";
import { VotePromise } from "./promise.ts";

/** What must outlive the process: the last epoch this member voted in, and for whom. */
export type Vote = { readonly epoch: number; readonly votedFor: string };

export type ElectionSettings = LeaseTimes & {
  readonly id: string;
  /** All members except this one. */
  readonly others: readonly string[];
  readonly electionTimeoutMs: number;
  /** `min-sync-replicas`. */
  readonly syncReplicas?: number;
};

export type ElectionHost = {
  readonly clock: Clock;
  readonly random: RandomSource;
  send(to: string, message: ElectionMessage): void;
  /** Calls back once the vote is durable, or with the system's error. */
  save(vote: Vote, done: (error: string | null) => void): void;
  rank(): Rank;
  /** This member's data is the source of its generation, so no copy of that can be ahead. */
  readonly isSource?: boolean;
  /** False: this member votes, but never takes writes. */
  isEligible(): boolean;
  /** This member's data is complete, so it can be handed over. */
  mayStandIn(): boolean;
  /** True for a member that is eligible as soon as it has a whole copy. */
  isNamed(id: string): boolean;
  /** The group has had an owner, so some member may have data. */
  readonly wasOwned?: boolean;
  /** For `min-sync-replicas`: this member has every write that it ever acknowledged. */
  readonly isIntact?: boolean;
  /** This member must not stand yet, whatever its rank. */
  readonly isGathering?: boolean;
  /** This member is shutting down. It still votes, but stands only as a hand-over's target. */
  readonly isLeaving?: boolean;
  /** The members that are up, but cannot rank their data yet. */
  readonly loadingIds?: readonly string[];
  /** The members that are up, but have unrelated data. */
  readonly ignoredIds?: readonly string[];
  /** An operator has given up the data of the members that are missing. */
  readonly acceptsLoss?: boolean;
  /** This member's replies can wait for a heartbeat's answer, and it may be replaced early. */
  readonly takesShortPromises?: boolean;
  /** That member has closed its link, and refuses a new one. */
  seemsCrashed?(id: string): boolean;
  /** A new process of that member has linked after this time. */
  hasRestarted?(id: string, sinceMs: number): boolean;
  /** The member that wins ties, a scope's writer; empty for none. */
  favourite(): string;
  /** Won: take writes while the lease holds, under a history of this generation. */
  lead(epoch: number, isHandOver: boolean): void;
  /** Take no writes, and follow this member; null: wait until one is known. */
  follow(primary: string | null): void;
  /** Take no writes after this moment. */
  leaseUntil(end: LeaseEnd): void;
};

export type Phase = "follower" | "preCandidate" | "candidate" | "leader";

type Peer = {
  readonly heardMs: number;
  readonly epoch: number;
  readonly rank: Rank;
  readonly isEligible: boolean;
  /** It is eligible, or would stand in. */
  readonly mayStand: boolean;
};

/** A candidate waits at most this many election timeouts for votes. */
const PATIENCE_MAX = 8;
/** After a vote, a member does not stand for this many times as long as its save took. */
const SAVES_PER_VOTE = 3;
/** In `downAfterMs`: the wait for a member to save its vote, which takes four disk calls. */
const SAVE_TIMEOUTS = 4;
const CRASHED = "the primary has crashed";

export class Election {
  epoch: number;
  votedFor: string;
  phase: Phase = "follower";
  /** Empty: not known. */
  primary = "";
  /** Why the last vote could not be saved. */
  diskError: string | null = null;
  /** The duration of the last election, from standing to winning. */
  lastElectionMs = 0;
  lastReason = "";
  /** The member list has become shorter since this member last knew a primary. */
  hasShorterList = false;
  /** With `min-sync-replicas`: the last attempt had a majority, but needed these members too. */
  private missingWitnesses: readonly string[] = [];
  readonly peers: Map<string, Peer> = new Map();
  readonly lease: Lease;
  readonly trail: PrimaryTrail;
  readonly majority: number;
  private readonly settings: ElectionSettings;
  private readonly host: ElectionHost;
  private readonly startedMs: number;
  private readonly promise: VotePromise;
  /** The votes, each with whether its member is intact. */
  private accepted = new Map<string, boolean>();
  private phaseSinceMs = 0;
  private nextTryMs = 0;
  private isSaving = false;
  /** The start of the first save after the last one that succeeded. */
  private unsettledMs = 0;
  /** In election timeouts. Doubles after each failed election, as the voters' disks may be slow. */
  private patience = 1;
  /** The epoch in which this member stands as a transfer target. */
  private targetEpoch = 0;
  /** The highest epoch seen from any member. A candidate must exceed it. */
  private highestEpoch: number;

  constructor(
    settings: ElectionSettings,
    host: ElectionHost,
    vote: Vote,
    floor: Landmark | null = null,
  ) {
    this.trail = new PrimaryTrail(settings.downAfterMs, floor);
    this.settings = settings;
    this.host = host;
    this.epoch = vote.epoch;
    this.highestEpoch = vote.epoch;
    this.votedFor = vote.votedFor;
    this.majority = ((settings.others.length + 1) >> 1) + 1;
    this.lease = new Lease(host.clock, settings, this.majority - 1);
    this.startedMs = host.clock.monotonicMs();
    this.promise = new VotePromise(settings, this.startedMs);
  }

  /** Once every heartbeat interval. */
  tick(): void {
    const now = this.host.clock.monotonicMs();
    if (this.diskError !== null && !this.isSaving) this.save(() => {});
    if (this.phase === "leader") {
      this.announce();
      return;
    }
    if (this.host.acceptsLoss) this.broadcast(this.heartbeat(LOSS_ACCEPTED));
    const wouldStandIn = this.host.mayStandIn() && this.canSave;
    this.broadcast(this.heartbeat(wouldStandIn ? WOULD_STAND_IN : NO_ANSWER));
    if (this.isSaving) return;
    if (this.phase === "follower") {
      if (this.shouldStand(now)) this.ask(this.promise.holds(now) ? CRASHED : "no primary");
    } else if (now - this.phaseSinceMs > this.timeoutMs) this.giveUp(now);
    else if (this.isSettled()) this.requestVotes();
  }

  heard(from: string, message: ElectionMessage): void {
    const isTrial = message.verb === "PREVOTE" || ("isTrial" in message && message.isTrial);
    if (!isTrial) this.highestEpoch = Math.max(this.highestEpoch, message.epoch);
    switch (message.verb) {
      case "HB":
        this.heardHeartbeat(from, message);
        return;
      case "ANNOUNCE":
        this.heardPrimary(from, message);
        return;
      case "PREVOTE":
        // A rival would overtake the election whose vote is being saved.
        if (this.isSaving) return;
        if (message.epoch > this.epoch && this.mayVoteFor(from, message.rank)) {
          this.host.send(from, this.vote(message.epoch, true));
        }
        return;
      case "OFFER":
        this.heardOffer(from, message.epoch, message.rank);
        return;
      case "SUCCEED":
        this.heardOffer(from, message.epoch, null);
        return;
      case "RESIGN":
        this.heardResignation(message.epoch, message.position);
        return;
      case "ACCEPT":
      case "ASSENT":
        this.heardAccept(from, message);
    }
  }

  /** This member is standing as the successor of a primary that resigned. */
  get isSucceeding(): boolean {
    return this.phase === "candidate" && this.epoch === this.targetEpoch;
  }

  /** This member is the primary, and stands in a higher epoch under its old lease. */
  get isStandingAgain(): boolean {
    return this.phase === "candidate" && this.primary === this.settings.id;
  }

  /** This member is the primary, or has heard it within `downAfterMs`. */
  get hasPrimary(): boolean {
    const isHeard = this.promise.holds(this.host.clock.monotonicMs());
    return this.phase === "leader" || (this.primary !== "" && isHeard);
  }

  /** The members that are down, and without which this one cannot be elected. */
  get neededMembers(): readonly string[] {
    if (this.promise.holds(this.host.clock.monotonicMs()) || this.host.acceptsLoss) return [];
    const awaited = this.awaited();
    if (awaited !== null) return awaited.reason === "missing" ? awaited.ids : [];
    return this.missingWitnesses.filter((id) => !this.isAlive(id));
  }

  /** A transfer target has one try; no ordinary election can be won before `downAfterMs`. */
  private get timeoutMs(): number {
    const { downAfterMs, electionTimeoutMs } = this.settings;
    const mayWin = this.phase === "candidate" && this.highestEpoch === this.epoch;
    return Math.max(
      electionTimeoutMs * (mayWin ? this.patience : 1),
      this.isSucceeding ? downAfterMs : 0,
    );
  }

  /** Gives up the leadership of this epoch for good. False if this member is not the leader. */
  resign(): boolean {
    if (this.phase !== "leader") return false;
    // Give the target as much time as any primary before this member stands again.
    this.promise.give("", { epoch: this.epoch, rank: NOTHING }, this.host.clock.monotonicMs());
    this.yieldTo(null);
    return true;
  }

  /** Counts the members heard within `downAfterMs`, including this one. */
  countAlive(): number {
    const since = this.host.clock.monotonicMs() - this.settings.downAfterMs;
    let alive = 1;
    for (const peer of this.peers.values()) if (peer.heardMs > since) alive++;
    return alive;
  }

  /** The live members that could be elected, but have lagged behind the primary for long. */
  get laggingMembers(): string[] {
    const { host, settings, trail } = this;
    const now = host.clock.monotonicMs();
    const own = { isEligible: host.isEligible(), rank: host.rank() };
    return [[settings.id, own] as const, ...this.livePeers(now)]
      .filter(
        ([id, { isEligible, rank }]) =>
          id !== this.primary && isEligible && trail.isLagging(rank, now),
      )
      .map(([id]) => id);
  }

  isAlive(id: string): boolean {
    return this.livePeers(this.host.clock.monotonicMs()).some(([one]) => one === id);
  }

  private heardHeartbeat(from: string, message: ElectionMessage & { verb: "HB" }): void {
    const { epoch, answers, rank, isEligible } = message;
    this.peers.set(from, {
      heardMs: this.host.clock.monotonicMs(),
      epoch,
      rank,
      isEligible,
      mayStand: isEligible || answers === WOULD_STAND_IN,
    });
    if (answers === LOSS_ACCEPTED && !this.hasPrimary) {
      this.trail.clear();
      this.hasShorterList = false;
    }
    if (this.phase !== "leader") return;
    if (epoch > this.epoch) {
      if (!this.lease.holds()) this.yieldTo(null);
      else if (this.isSettled()) this.stand("a member is in a higher epoch");
    } else if (epoch === this.epoch && answers >= 0) {
      this.lease.answer(from, answers);
      this.host.leaseUntil(this.lease.end);
    }
  }

  private heardPrimary(from: string, message: ElectionMessage & { verb: "ANNOUNCE" }): void {
    const now = this.host.clock.monotonicMs();
    this.peers.set(from, {
      heardMs: now,
      epoch: message.epoch,
      rank: message.rank,
      isEligible: true,
      mayStand: true,
    });
    if (message.epoch < this.epoch) return;
    if (message.epoch === this.epoch && this.phase === "leader") {
      // A member that has lost its file has voted twice. The next election settles it.
      this.lastReason = `${from} claims the same epoch`;
      this.yieldTo(null);
      return;
    }
    if (message.epoch > this.epoch) {
      const isFirst = this.epoch === 0;
      this.enterEpoch(message.epoch, "");
      // After a restart, epoch 0 must mean that this member has lost its files.
      if (isFirst && !this.isSaving) this.save(() => {});
    }
    this.promise.give(from, message, now);
    this.trail.note(from, message.rank, now);
    this.patience = 1;
    this.nextTryMs = 0;
    this.missingWitnesses = [];
    if (this.primary !== from || this.phase !== "follower") this.yieldTo(from);
    this.host.send(from, this.heartbeat(message.sentMs));
  }

  private heardResignation(epoch: number, rank: Rank): void {
    if (epoch !== this.highestEpoch || !this.isSettled()) return;
    if (compareRanks(this.host.rank(), rank) < 0) return;
    this.targetEpoch = epoch + 1;
    this.stand("planned hand-over");
  }

  /** A transfer target sends no rank: the primary that resigned has judged its data. */
  private heardOffer(from: string, epoch: number, rank: Rank | null): void {
    if (this.isSaving || epoch < this.epoch) return;
    const accept = this.vote(epoch, false);
    if (epoch === this.epoch) {
      // The first answer may have been lost.
      if (this.votedFor === from && this.diskError === null) this.host.send(from, accept);
      return;
    }
    if (rank !== null && !this.mayVoteFor(from, rank)) return;
    this.enterEpoch(epoch, from);
    if (this.phase !== "follower") this.yieldTo(null);
    const offeredMs = this.host.clock.monotonicMs();
    this.save(() => {
      if (this.epoch !== epoch) return;
      this.host.send(from, accept);
      // The other voters' disks may be slower still, and a new election would void their votes.
      const now = this.host.clock.monotonicMs();
      const pauseMax = (PATIENCE_MAX - 1) * this.settings.electionTimeoutMs;
      const pauseMs = Math.min(SAVES_PER_VOTE * (now - offeredMs), pauseMax);
      this.nextTryMs = Math.max(this.nextTryMs, now + pauseMs);
    });
  }

  private get isIntact(): boolean {
    return !this.settings.syncReplicas || this.host.isIntact === true;
  }

  private vote(epoch: number, isTrial: boolean): ElectionMessage {
    return { verb: this.isIntact ? "ACCEPT" : "ASSENT", epoch, isTrial };
  }

  private heardAccept(from: string, vote: ElectionMessage & { isTrial: boolean }): void {
    const { epoch, isTrial } = vote;
    if (this.phase === "preCandidate") {
      if (!isTrial || epoch <= this.epoch) return;
    } else if (this.phase !== "candidate" || isTrial || epoch !== this.epoch) return;
    this.accepted.set(from, vote.verb === "ACCEPT");
    this.count();
  }

  private mayVoteFor(candidate: string, rank: Rank): boolean {
    const now = this.host.clock.monotonicMs();
    if (this.diskError !== null || this.isNew(now)) return false;
    if (this.lease.holds()) return false;
    if (!this.isPromisedTo(candidate) && !this.isFreeFor(rank, now)) return false;
    if (compareRanks(rank, this.host.rank()) < 0) return false;
    return this.awaited(candidate, rank) === null;
  }

  private isNew(now: number): boolean {
    return now - this.startedMs < this.settings.downAfterMs;
  }

  /** That member is this one's primary, and no other has had its vote since. */
  private isPromisedTo(id: string): boolean {
    return id === this.primary && (this.epoch === this.promise.epoch || this.votedFor === id);
  }

  /** No promise keeps this member from electing a copy of this rank. */
  private isFreeFor(rank: Rank, now: number): boolean {
    return !this.promise.holds(now) || this.endsEarlyFor(rank, now);
  }

  private endsEarlyFor(rank: Rank, now: number): boolean {
    const { host, promise } = this;
    if (!promise.mayEndFor(rank, now)) return false;
    // Once the long promise has ended, a restarted primary is a member like any other.
    const isBack = promise.holds(now) && host.hasRestarted?.(promise.primary, promise.sinceMs);
    return isBack === true || host.seemsCrashed?.(promise.primary) === true;
  }

  /** The crashed primary that a copy of this rank may replace, or "". */
  private replacedBy(rank: Rank, now: number): string {
    const { primary } = this.promise;
    const known = this.peers.get(primary)?.rank ?? NOTHING;
    return this.endsEarlyFor(rank, now) && compareRanks(known, rank) <= 0 ? primary : "";
  }

  /** A primary that has crashed is missing once this member could replace it. */
  private livePeers(now: number): [string, Peer][] {
    const crashed = this.replacedBy(this.host.rank(), now);
    return [...this.peers].filter(
      ([id, { heardMs }]) => now - heardMs < this.settings.downAfterMs && id !== crashed,
    );
  }

  /** See `Candidacy`. A member without files is in epoch 0 until it votes or hears a primary. */
  get lacksWitness(): boolean {
    const now = this.host.clock.monotonicMs();
    if (this.host.rank().generation <= 0 || this.trail.isRecent(now)) return false;
    const live = this.livePeers(now);
    const witnesses =
      1 + live.filter(([, { epoch, rank }]) => epoch > 0 || rank.generation > 0).length;
    return witnesses < this.majority && 1 + live.length >= this.majority;
  }

  /** The members that a candidate must wait for. The default candidate is this member. */
  awaited(
    candidate: string = this.settings.id,
    rank: Rank = this.host.rank(),
  ): AwaitedMembers | null {
    const { acceptsLoss = false, clock, loadingIds = [], wasOwned = false } = this.host;
    const { others, syncReplicas } = this.settings;
    const ignored = this.host.ignoredIds ?? [];
    const live = this.livePeers(clock.monotonicMs()).filter(([id]) => !ignored.includes(id));
    const crashed = this.replacedBy(rank, clock.monotonicMs());
    const farAhead = this.trail.isBelowFloor(rank) ? this.trail.floor!.id : undefined;
    const missing = others.filter(
      (id) => !ignored.includes(id) && !live.some(([one]) => one === id),
    );
    const isRemoved = ![undefined, this.settings.id, ...others].includes(farAhead);
    return awaitedMembers({
      rank,
      rivals: live
        .filter(([id, peer]) => id !== candidate && peer.mayStand)
        .map(([id, peer]) => ({ id, rank: peer.rank })),
      loading: loadingIds.filter((id) => id !== crashed),
      missing: this.hasShorterList && isRemoved ? [...missing, farAhead!] : missing,
      farAhead,
      hasShorterList: this.hasShorterList,
      lacksWitness: candidate === this.settings.id && this.lacksWitness,
      wasOwned,
      isSync: Boolean(syncReplicas),
      acceptsLoss,
    });
  }

  private shouldStand(now: number): boolean {
    const { downAfterMs, electionTimeoutMs } = this.settings;
    const silence = now - this.promise.sinceMs;
    if (!this.isFreeFor(this.host.rank(), now) && !this.returnsWithMost(now)) return false;
    if (now < this.nextTryMs || !this.isSettled()) return false;
    if (this.host.isGathering || this.host.isLeaving) return false;
    if (!this.host.isEligible() && !this.isNeededAsStandIn(now)) return false;
    if (this.awaited() !== null) return false;
    return silence > downAfterMs + electionTimeoutMs || this.winsTies(now);
  }

  /** This member was the primary until its restart, and a majority of others has less data. */
  private returnsWithMost(now: number): boolean {
    const { host, promise } = this;
    const wasPrimary = this.votedFor === this.settings.id && promise.sinceMs === this.startedMs;
    if (!wasPrimary || host.takesShortPromises !== true || !host.isEligible()) return false;
    const isBehind = ([, { epoch, rank }]: [string, Peer]): boolean =>
      epoch === this.epoch && compareRanks(rank, host.rank()) < 0;
    return this.livePeers(now).filter(isBehind).length >= this.majority;
  }

  /** A live member could take writes, but lacks data that this one has. */
  private isNeededAsStandIn(now: number): boolean {
    const { host } = this;
    const lacksData = ([id, { isEligible, rank }]: [string, Peer]): boolean =>
      (isEligible || host.isNamed(id)) && compareRanks(rank, host.rank()) < 0;
    return host.mayStandIn() && this.livePeers(now).some(lacksData);
  }

  /** With equal data, eligible members win, then the favourite, then the smallest ID. */
  private winsTies(now: number): boolean {
    const { host } = this;
    const tieKey = (id: string, isEligible: boolean): string =>
      `${isEligible ? 0 : 1}${id === host.favourite() ? "" : id}`;
    const { downAfterMs, heartbeatMs } = this.settings;
    const own = tieKey(this.settings.id, host.isEligible());
    // Operators expect a predictable first election, so a short stall must not decide it.
    const patienceMs = this.highestEpoch === 0 ? downAfterMs : 3 * heartbeatMs;
    for (const [id, { heardMs, isEligible, mayStand, rank }] of this.livePeers(now)) {
      if (!mayStand || now - heardMs > patienceMs) continue;
      if (compareRanks(rank, host.rank()) === 0 && tieKey(id, isEligible) < own) return false;
    }
    return true;
  }

  /** Finds out whether an election would be won, without disturbing a primary that others hear. */
  private ask(reason: string): void {
    // Data from a backup comes without the votes, and must not outrank what is written next.
    this.highestEpoch = Math.max(this.highestEpoch, this.host.rank().generation);
    this.enter("preCandidate");
    this.lastReason = reason;
    this.requestVotes();
    this.count();
  }

  private stand(reason: string): void {
    assert(this.highestEpoch >= this.epoch, "an epoch would be used twice");
    this.enterEpoch(++this.highestEpoch, this.settings.id);
    this.enter("candidate");
    this.lastReason = reason;
    const { epoch } = this;
    this.save(() => {
      if (this.phase !== "candidate" || this.epoch !== epoch) return;
      this.requestVotes();
      this.count();
    });
  }

  private enterEpoch(epoch: number, votedFor: string): void {
    verify(() => epoch > this.epoch, "a member goes back to an earlier epoch, or votes twice");
    verify(() => epoch <= this.highestEpoch, "a member enters an epoch that nobody has named");
    this.epoch = epoch;
    this.votedFor = votedFor;
  }

  private requestVotes(): void {
    verify(
      () => this.phase === "preCandidate" || this.isSettled(),
      "a candidate's vote is not saved",
    );
    const own = this.host.rank();
    const rank = this.host.isSource ? { ...own, offset: SOURCE_OFFSET } : own;
    if (this.phase === "preCandidate") {
      this.broadcast({ verb: "PREVOTE", epoch: this.highestEpoch + 1, rank });
    } else if (this.isSucceeding) this.broadcast({ verb: "SUCCEED", epoch: this.epoch });
    else this.broadcast({ verb: "OFFER", epoch: this.epoch, rank });
  }

  private count(): void {
    // A hand-over's target and a primary know that no promise of theirs binds them.
    const isBound = this.isNew(this.phaseSinceMs) && !this.isSucceeding && !this.isStandingAgain;
    if (this.accepted.size - Number(isBound) < this.majority || !this.isVouchedFor) return;
    if (this.phase === "preCandidate") this.stand(this.lastReason);
    else if (this.isStandingAgain) this.countAsPrimary();
    // Votes can arrive after a later election, whose winner may have sent data already.
    else if (this.host.rank().generation <= this.epoch) this.win();
  }

  /** A voter that is still promised has voted for nobody else since this member's last epoch. */
  private countAsPrimary(): void {
    const now = this.host.clock.monotonicMs();
    const promised = [...this.accepted.keys()].filter((id) => this.lease.promiseEnd(id) > now);
    if (!this.lease.holds()) this.yieldTo(null);
    else if (1 + promised.length >= this.majority) this.win();
  }

  /** Some voter has each write that `min-sync-replicas` has confirmed. */
  private get isVouchedFor(): boolean {
    const { others, syncReplicas = 0 } = this.settings;
    if (syncReplicas === 0 || this.isSucceeding || this.host.acceptsLoss) return true;
    const intact = [...this.accepted.values()].filter(Boolean).length;
    return this.accepted.size > others.length || intact > others.length - syncReplicas;
  }

  private win(): void {
    verify(() => this.phase === "candidate", "a member wins without standing");
    verify(() => this.votedFor === this.settings.id, "the winner has voted for another member");
    verify(() => this.isSettled(), "the winner's own vote is not saved");
    verify(() => this.accepted.size >= this.majority, "a member wins without a majority");
    verify(() => this.host.rank().generation <= this.epoch, "the winner has data of a later epoch");
    const now = this.host.clock.monotonicMs();
    this.lastElectionMs = now - this.phaseSinceMs;
    this.phase = "leader";
    this.patience = 1;
    this.missingWitnesses = [];
    this.primary = this.settings.id;
    this.host.lead(this.epoch, this.epoch === this.targetEpoch);
    this.announce();
  }

  private announce(): void {
    const { epoch } = this;
    const { id, others } = this.settings;
    verify(() => this.phase === "leader" && this.primary === id, "a follower announces itself");
    verify(() => this.votedFor === id, "a primary announces an epoch that it has not won");
    this.trail.note(this.settings.id, this.host.rank(), this.host.clock.monotonicMs());
    const sentMs = Math.floor(this.host.clock.monotonicMs());
    // Without this member, the others must still be a majority.
    const mayBeShort = this.host.takesShortPromises === true && others.length >= this.majority;
    const isShort = this.lease.beat(sentMs, mayBeShort);
    this.host.leaseUntil(this.lease.end);
    this.broadcast({ verb: "ANNOUNCE", epoch, sentMs, rank: this.host.rank(), isShort });
  }

  private giveUp(now: number): void {
    const { electionTimeoutMs, others } = this.settings;
    const hadMajority = this.accepted.size >= this.majority;
    this.missingWitnesses = hadMajority ? others.filter((id) => !this.accepted.has(id)) : [];
    // Two candidates with slow disks would overtake each other for ever, so the loser makes way.
    const isOvertaken = this.phase === "candidate" && this.highestEpoch > this.epoch;
    const pauseMs = isOvertaken ? (this.patience - 1) * electionTimeoutMs : 0;
    if (this.phase === "candidate") this.patience = Math.min(2 * this.patience, PATIENCE_MAX);
    this.yieldTo(null);
    this.nextTryMs = now + pauseMs + this.host.random.below(Math.max(1, electionTimeoutMs >> 1));
  }

  private yieldTo(primary: string | null): void {
    verify(() => primary !== this.settings.id, "a member follows itself");
    this.phase = "follower";
    this.primary = primary ?? "";
    this.lease.drop();
    verify(() => !this.lease.holds(), "a follower keeps its lease");
    this.host.follow(primary);
    this.host.leaseUntil(this.lease.end);
  }

  private enter(phase: "preCandidate" | "candidate"): void {
    if (phase === "preCandidate")
      verify(
        () => this.phase === "follower" && !this.lease.holds(),
        "a primary asks for a trial vote",
      );
    else verify(() => this.votedFor === this.settings.id, "a candidate lacks its own vote");
    this.phase = phase;
    this.phaseSinceMs = this.host.clock.monotonicMs();
    this.accepted = new Map([[this.settings.id, this.isIntact]]);
  }

  /** This member's last vote is on disk. */
  private isSettled(): boolean {
    return !this.isSaving && this.diskError === null;
  }

  private get canSave(): boolean {
    const waitedMs = this.host.clock.monotonicMs() - this.unsettledMs;
    return this.isSettled() || waitedMs < SAVE_TIMEOUTS * this.settings.downAfterMs;
  }

  private save(done: () => void): void {
    assert(!this.isSaving, "two votes are saved at a time");
    if (this.isSettled()) this.unsettledMs = this.host.clock.monotonicMs();
    this.isSaving = true;
    this.host.save({ epoch: this.epoch, votedFor: this.votedFor }, (error) => {
      this.isSaving = false;
      this.diskError = error;
      if (error === null) done();
    });
  }

  private heartbeat(answers: number): ElectionMessage {
    const { epoch } = this;
    const isEligible = this.host.isEligible() && this.canSave;
    return { verb: "HB", epoch, answers, rank: this.host.rank(), isEligible };
  }

  private broadcast(message: ElectionMessage): void {
    for (const id of this.settings.others) this.host.send(id, message);
  }
}
