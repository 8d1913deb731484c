/**
 * One group as this member sees it: runs its election, and makes the group's data lead or follow as
 * the election decides. The group opens for writes only when the data leads and a lease holds; it
 * closes before the data follows anybody.
 */

import { assert, verify } from "../base/assert.ts";
import type { ListedGroup } from "../config/roster.ts";
import type { Clock, RandomSource, Timers } from "../env/env.ts";
import type { Done } from "../env/files/disk.ts";
import { OUTSIDE, type Parts } from "../replication/groups/earlier-scopes.ts";
import type { DataOrder, Holding, Origin, Report } from "../replication/groups/group-data.ts";
import { LAGGING, LagWatch } from "../replication/lag-watch.ts";
import { compareRanks, NOTHING, type Rank } from "../replication/rank.ts";
import type { CommitLease } from "../topology/commit-lease.ts";
import type { ElectionEvent } from "../topology/election-event.ts";
import type { GroupRow } from "../topology/group-map.ts";
import { type LeaseEnd, storeLease } from "../topology/lease.ts";
import type { Assignment } from "./assignment.ts";
import { Departure } from "./departure.ts";
import { Election, type ElectionHost, type Vote } from "./election.ts";
import { ElectionReport } from "./election-report.ts";
import type { GroupFile } from "./group-file.ts";
import { INHERITED, Lineage, type SavedLineage, SPREAD } from "./lineage.ts";
import { LoadingMembers } from "./loading-members.ts";
import type { Mesh } from "./mesh.ts";
import type { GroupMessage, Position } from "./message.ts";
import type { Landmark } from "./primary-trail.ts";
import { type DataParts, RankedData, type SavedData } from "./ranked-data.ts";
import { SavedFloor } from "./saved-floor.ts";
import { formatParts, parseParts, ScopeChange } from "./scope-change.ts";
import { type Transfer, VOIDED } from "./transfer.ts";
import { WriteFence } from "./write-fence.ts";

/** A record of `elect.meta`. */
export type SavedGroup = Vote &
  SavedData & {
    /** The group has had an owner, so there may be data even if this member has none. */
    readonly wasOwned?: boolean;
    /** `PrimaryTrail.floor`, while this member needs it: see `saved-floor.ts`. */
    readonly floor?: Landmark | null;
    /** Missing in the files of earlier releases. */
    readonly lineage?: SavedLineage;
    /** See `Lineage.staysOut`. */
    readonly staysOut?: boolean;
    /** The IDs in the member list when this member last knew an owner. Missing before 0.10.0. */
    readonly members?: readonly string[];
  };

export type GroupParts = DataParts & {
  readonly listed: ListedGroup;
  readonly assignment: Assignment;
  readonly votes: GroupFile<SavedGroup>;
  /** This group's part of `GroupsView.leases`. */
  readonly lease: Float64Array;
  /** The same array, starting at the members' promises for this group. */
  readonly promises: Float64Array;
  readonly commitLease: CommitLease;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly timers: Timers;
  readonly links: Pick<Mesh, "isLinked" | "isMismatched" | "seemsCrashed">;
  newId(): string;
  /** False with `replica-priority 0`. */
  mayBePrimary(): boolean;
  /** See `ElectionHost`. */
  takesShortPromises(): boolean;
  /** A restart after a shutdown finds this member's data. */
  isPersistent(): boolean;
  readonly persistentMembers: { has(id: string): boolean };
  /** The generation of this member's keys outside all scopes. */
  primaryGeneration(): number;
  /** The members that are loading and cannot say so. */
  silentlyLoading(): string[];
  killLateReads(): void;
  send(to: string, message: GroupMessage): void;
  order(order: DataOrder, done: (report: Report) => void): void;
  /**
   * Pauses writes until the returned function is called, or for `limitMs`. Null in an embedded
   * store: its calls cannot wait for a follower, which connects through the caller's event loop.
   */
  readonly pauseWrites: ((limitMs: number) => () => void) | null;
  /** Tells every thread of the group's row at once, if it has changed. */
  show(): void;
  log(text: string): void;
  warn(text: string): void;
  elected(event: ElectionEvent): void;
};

/** The longest that a group stays closed while it waits for its first follower. */
const LINK_MS = 1000;
/** A write pause for the same purpose is shorter, as it holds up the member's other groups too. */
const PAUSE_MS = 500;
const NEW_GROUP: SavedGroup = { epoch: 0, votedFor: "", generation: 0, hasLed: false };

type Admitted = Exclude<GroupMessage, { verb: "LINEAGE" | "OUTSIDE" | "OWNERS" | "FILES" }>;

type Stage = "closed" | "promoting" | "linking" | "promoted" | "open";

/** A lost election leads from any stage to "closed", and a won one to "promoting". */
const NEXT_STAGES: Readonly<Record<Stage, readonly Stage[]>> = {
  closed: [],
  promoting: ["linking", "promoted"],
  linking: ["promoted"],
  promoted: ["open"],
  open: [],
};

export class ElectionGroup implements ElectionHost {
  readonly parts: GroupParts;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly election: Election;
  readonly lineage: Lineage;
  readonly departure: Departure = new Departure(this);
  readonly fence: WriteFence = new WriteFence(this);
  readonly floor: SavedFloor;
  readonly data: RankedData;
  readonly electionReport: ElectionReport = new ElectionReport(this);
  /** The last planned hand-over from this member, running or not. */
  transfer: Transfer | null = null;
  /** A shutdown has begun to give this member's groups away, so it must not get any. */
  isHandingOver = false;
  private stage: Stage = "closed";
  private promotions = 0;
  private saved: SavedGroup;
  private readonly loading: LoadingMembers;
  /** This member was elected only to hand its data over. */
  private wasElectedToStandIn = false;
  /** An operator has accepted the loss of the missing members' data. */
  acceptsLoss = false;
  /** Since its start, this member has led, or has had an owner's data in memory and in its files. */
  hasJoined = false;
  /** The last owner, which may be this member, and where its history begins. */
  private leaderTerm: { readonly owner: string; readonly origin: Origin } | null = null;
  /** The generation that the data was told to follow; 0 for none, -1 if an order is still due. */
  private followed = 0;
  /** The replication ID of that generation. */
  private followedId = "";
  private readonly lag: LagWatch<Rank> = new LagWatch();
  /** The last write of an owner that resigned in favour of this member. */
  private final: Position | null = null;
  /** A member that has owned the group keeps following it. */
  private hasOwned = false;
  /** The target of a move follows while the owner keeps asking for its progress. */
  private guestUntilMs = 0;
  private isLooking = false;

  constructor(parts: GroupParts) {
    this.parts = parts;
    this.clock = parts.clock;
    this.random = parts.random;
    this.data = new RankedData(parts);
    const saved = parts.votes.get(parts.listed.prefix) ?? NEW_GROUP;
    const { lineage = { id: saved.generation > 0 ? INHERITED : "", spread: SPREAD.some } } = saved;
    this.saved = { ...saved, lineage };
    this.lineage = new Lineage(
      {
        others: parts.settings.others,
        role: () => {
          const { hasCopy, hasKeys } = this.data.contents;
          return { hasCopy, hasKeys, leads: this.stage !== "closed" };
        },
        newId: parts.newId,
        isLinked: (id) => parts.links.isLinked(id),
        send: (to, claim, staysOut) => {
          parts.send(to, { ...claim, verb: "LINEAGE" });
          if (staysOut) parts.send(to, { verb: "OUTSIDE" });
        },
        save: (changed) => this.keep({ lineage: changed }, () => {}),
      },
      lineage,
      saved.staysOut,
    );
    this.loading = new LoadingMembers(parts.clock, parts.settings.downAfterMs);
    this.election = new Election(parts.settings, this, this.saved, this.saved.floor);
    this.election.hasShorterList = (saved.members?.length ?? 0) > parts.roster.members.length;
    this.floor = new SavedFloor(
      {
        clock: parts.clock,
        downAfterMs: parts.settings.downAfterMs,
        trail: this.election.trail,
        persistentMembers: parts.persistentMembers,
        rank: () => this.data.rank,
        write: (floor, done) => this.keep({ floor }, done),
      },
      saved.floor ?? null,
    );
  }

  get isLeaving(): boolean {
    return this.departure.phase !== "staying";
  }

  get keepsData(): boolean {
    return this.isLeaving ? this.departure.keepsData : this.parts.isPersistent();
  }

  get needsNoCopy(): boolean {
    return this.leaderTerm !== null && this.stage === "closed" && this.followed === 0;
  }

  advanceDepartures(): void {
    this.fence.update();
    this.departure.update();
  }

  /** This member owns the group, and no other can. */
  get isHeld(): boolean {
    return this.stage === "open" && this.election.lease.holds();
  }

  get isSource(): boolean {
    return this.stage === "open";
  }

  get isStandIn(): boolean {
    return this.wasElectedToStandIn && !this.isCandidate();
  }

  get isMoving(): boolean {
    return this.transfer?.isRunning === true;
  }

  get row(): GroupRow {
    const { election, stage, transfer } = this;
    const { assignment, settings } = this.parts;
    const { writer } = assignment;
    const owner = election.primary;
    const isArriving = election.isSucceeding || stage === "promoting" || stage === "promoted";
    const target = transfer?.target || (isArriving ? settings.id : "");
    let state: GroupRow["state"] =
      writer === "" || owner === "" || owner === writer ? "stable" : "fallback";
    if (transfer?.isRunning) {
      if (transfer.plan.kind === "return") state = "returning";
      else state = transfer.state === "copying" ? "copying" : "quiescing";
    }
    const { epoch } = election;
    const { fallback } = assignment;
    const isOpen = stage === "open" && target === "" && !this.isStandIn;
    const isFenced = this.fence.isUp;
    const isUnfollowed = !this.wantsCopyOf(owner);
    return { owner, writer, fallback, epoch, state, target, isOpen, isFenced, isUnfollowed };
  }

  /** Why this member does not count as a copy of the group's data, or null. */
  lacksCopy(): string | null {
    if (this.isLeftOut) return "unrelated data: see quorum_wait in INFO";
    if (!this.hasJoined) return this.election.hasPrimary ? "syncing" : "noquorum";
    if (this.lag.isLagging) return LAGGING;
    return this.lineage.isInDoubt ? "new quorum: waiting for all members to join it" : null;
  }

  /** The running members whose data has another lineage. */
  get unrelatedIds(): string[] {
    const { links, settings } = this.parts;
    return settings.others.filter((id) => links.isLinked(id) && this.lineage.isUnrelated(id));
  }

  /** The running members that take no part in this member's elections. */
  get ignoredIds(): string[] {
    const { links, settings } = this.parts;
    return settings.others.filter((id) => links.isLinked(id) && this.lineage.ignores(id));
  }

  private get isLeftOut(): boolean {
    return !this.election.hasPrimary && this.unrelatedIds.length > 0;
  }

  tick(): void {
    // Members of another lineage never depose a primary that has lost its majority to them.
    const lacksMajority = 2 * this.election.countAlive() <= this.parts.roster.members.length;
    if (lacksMajority && !this.isHeld && this.unrelatedIds.length > 0) this.election.resign();
    if (this.lineage.judge(this.election.hasPrimary))
      this.keep({ staysOut: this.lineage.staysOut }, () => {});
    this.lineage.update();
    this.spreadMove();
    if (this.isRanked || this.election.phase !== "follower") this.election.tick();
    else if (this.data.isWorthAwaiting) this.broadcast(this.loading.heartbeat(this.election.epoch));
    // The election is waiting for the data, which may be waiting for a script.
    if (!this.isRanked && !this.election.hasPrimary) this.parts.killLateReads();
    this.data.tick();
    this.spreadOrigin();
    const scopeChange = this.election.hasPrimary ? null : this.data.scopeChange;
    if (scopeChange !== null)
      this.broadcast({ verb: "EARLIER", parts: formatParts(scopeChange.own), asks: true });
    this.electionReport.update();
    if (this.isRanked) this.floor.tick();
    this.advanceDepartures();
    this.fence.announce();
    if (this.isLooking) return;
    this.isLooking = true;
    const fetch = this.isPrimaryGroup ? scopeChange?.nextFetch(this.parts.votes.prefixes) : null;
    this.order(fetch ?? { kind: "look" }, () => {
      this.isLooking = false;
    });
  }

  private get isRanked(): boolean {
    return this.data.isRanked(this.followed > 0);
  }

  get isIntact(): boolean {
    return this.data.isIntact;
  }

  /** Gives up an election that this member has won, if its threads hang before the group opens. */
  resignUnopened(): boolean {
    return this.stage !== "open" && this.parts.service.isHung && this.election.resign();
  }

  private get isPrimaryGroup(): boolean {
    return this.parts.listed.prefix === "";
  }

  get isGathering(): boolean {
    return this.data.scopeChange?.isComplete === false;
  }

  get loadingIds(): string[] {
    return [...new Set([...this.loading.awaited, ...this.parts.silentlyLoading()])];
  }

  private broadcast(message: GroupMessage): void {
    for (const id of this.parts.settings.others) this.send(id, message);
  }

  spreadMove(): void {
    const { move } = this.parts.assignment;
    if (move.epoch !== 0) this.broadcast({ ...move, verb: "WRITER" });
  }

  heard(from: string, message: Admitted): void {
    if (this.loading.heard(from, message)) return;
    this.handle(from, message);
    this.advanceDepartures();
  }

  private handle(from: string, message: Admitted): void {
    switch (message.verb) {
      case "HB":
        if (message.answers >= 0) this.fence.heardStay(from);
        this.election.heard(from, message);
        return;
      case "ANNOUNCE":
        this.election.heard(from, message);
        if (from === this.election.primary) this.watchLag(message.rank);
        return;
      case "LEAVE":
        this.fence.heardLeave(from);
        this.election.heard(from, { ...message, verb: "HB", isEligible: false });
        return;
      case "RELEASE":
        this.departure.heardRelease(from);
        return;
      case "STOPPED":
        this.departure.heardStopped(from, message.position, message.floor);
        return;
      case "KEPT":
        this.fence.heardKept(from, message.position);
        return;
      case "WRITER":
        this.parts.assignment.heard(message);
        return;
      case "ORIGIN":
        if (from === this.election.primary) this.leaderTerm = { owner: from, origin: message };
        this.steer();
        return;
      case "RESIGN":
        this.final = message.position;
        this.election.heard(from, message);
        return;
      case "COPY":
        this.report(from);
        return;
      case "HAS":
        this.transfer?.heard(from, message);
        return;
      case "EARLIER":
        this.heardParts(from, parseParts(message.parts), message.asks);
        return;
      case "PREVOTE":
      case "OFFER":
        this.weigh(() => this.election.heard(from, message));
        return;
      default:
        this.election.heard(from, message);
    }
  }

  private watchLag(primary: Rank): void {
    const times = { nowMs: this.clock.monotonicMs(), timeoutMs: this.parts.settings.downAfterMs };
    if (this.needsNoCopy) this.lag.reset();
    else this.lag.heard({ own: this.data.rank, primary }, compareRanks, times);
  }

  private heardParts(from: string, parts: Parts, asks: boolean): void {
    this.data.scopeChange?.hear(from, parts);
    if (!asks || this.data.scopeChange !== null || this.data.state !== "ready") return;
    this.send(from, { verb: "EARLIER", parts: "", asks: false });
    // The prefix was removed and has come back, and this member's files have missed both.
    const own = this.parts.primaryGeneration();
    const isBehind = own > 0 && own < (parts[OUTSIDE]?.generation ?? 0);
    if (isBehind && !this.isPrimaryGroup) this.data.outdated ||= this.data.rank.generation;
  }

  /** A vote must account for every write that this member has acknowledged. */
  private weigh(vote: () => void): void {
    const { heartbeatMs, syncReplicas } = this.parts.settings;
    const askedMs = this.clock.monotonicMs();
    this.order({ kind: "look" }, () => {
      // The primary stops counting this member two heartbeats before it may vote.
      const isOld = Boolean(syncReplicas) && this.clock.monotonicMs() - askedMs > heartbeatMs;
      if (this.data.state === "ready" && !isOld) vote();
    });
  }

  /** Sends an order to the journal's thread, and records the position that it reports. */
  order(order: DataOrder, done: (holding: Holding) => void = () => {}): void {
    this.parts.order(order, (holding) => {
      const { generation, hasOldFiles, isTorn } = holding;
      const isGone = isTorn || order.kind === "drop";
      this.noteEarlier(holding);
      this.data.take(holding, this.saved);
      this.floor.noteFiles(holding.filing);
      const isNew =
        generation !== this.saved.generation || (generation > 0 && !this.saved.hadNotes);
      if ((generation > 0 || isGone) && !hasOldFiles && isNew) {
        this.keep({ generation, hasLed: holding.origin !== null, hadNotes: true }, () => {});
      }
      this.noteCopy(holding);
      done(holding);
      this.parts.show();
    });
  }

  private noteCopy({ generation, hasOldFiles, origin }: Report): void {
    const { leaderTerm } = this;
    if (leaderTerm === null) return;
    const isCurrent = generation === leaderTerm.origin.start.generation;
    this.hasJoined =
      this.needsNoCopy || (generation > 0 && (this.hasJoined || (isCurrent && !hasOldFiles)));
    // Followers accept only the announced replication ID, which DEBUG CHANGE-REPL-ID changes.
    if (this.stage === "open" && isCurrent && origin !== null)
      this.leaderTerm = { ...leaderTerm, origin };
  }

  private noteEarlier({ earlier }: Report): void {
    if (earlier === undefined) {
      this.data.scopeChange = null;
      return;
    }
    // A member that does not follow this group may still have some of its keys.
    if (this.data.scopeChange === null && this.followed === 0) this.followed = -1;
    this.data.scopeChange ??= new ScopeChange(this.parts.roster, this, (id) =>
      this.election.isAlive(id),
    );
    this.data.scopeChange.own = earlier;
  }

  send(to: string, message: GroupMessage): void {
    if (this.lineage.ignores(to)) return;
    const isAnswer = message.verb === "HB" && message.answers >= 0;
    this.parts.send(to, isAnswer ? this.departure.answer(to, message) : message);
  }

  save(vote: Vote, done: Done): void {
    const { epoch, votedFor } = this.saved;
    const isSameVote = vote.epoch === epoch && (votedFor === "" || vote.votedFor === votedFor);
    assert(
      vote.epoch > epoch || isSameVote,
      `a vote of epoch ${vote.epoch} follows one of ${epoch}`,
    );
    this.keep(vote, done);
  }

  rank(): Rank {
    return this.data.rank;
  }

  get wasOwned(): boolean {
    return this.saved.wasOwned === true || this.saved.generation > 0;
  }

  /** Lets an empty or outdated member be elected. False if this one is not waiting for a copy. */
  acceptLoss(): boolean {
    const isSync = Boolean(this.parts.settings.syncReplicas);
    const mayLackData =
      (this.wasOwned && this.data.rank.generation === 0) ||
      this.loadingIds.length > 0 ||
      this.election.lacksWitness ||
      this.election.hasShorterList ||
      this.election.trail.isBelowFloor(this.data.rank);
    const isWaiting = (mayLackData && !this.acceptsLoss) || isSync || this.isGathering;
    if (!isWaiting || this.election.hasPrimary) return false;
    if (isSync) this.parts.log(VOIDED);
    this.acceptsLoss = true;
    this.parts.log("an operator has given up the data of the members that are down");
    return true;
  }

  mayStandIn(): boolean {
    return !this.data.isTorn && !this.parts.service.isHung;
  }

  get takesShortPromises(): boolean {
    return this.parts.takesShortPromises();
  }

  seemsCrashed(id: string): boolean {
    return this.parts.links.seemsCrashed(id);
  }

  isNamed(id: string): boolean {
    const { fallback, writer } = this.parts.assignment;
    return id === writer || id === fallback;
  }

  favourite(): string {
    return this.parts.assignment.writer;
  }

  /** A partial copy must never replace the complete one on a member that is down. */
  isEligible(): boolean {
    return this.isCandidate() && this.mayStandIn() && !this.isStopping;
  }

  private get isStopping(): boolean {
    return this.isHandingOver || this.isLeaving;
  }

  private isCandidate(): boolean {
    const { assignment, mayBePrimary, settings } = this.parts;
    const { move, writer } = assignment;
    if (writer === "") return mayBePrimary();
    // The source of a move stands in until the target has begun a history of its own.
    const isUnfinished = move.from === settings.id && this.saved.hasLed;
    return this.isNamed(settings.id) || isUnfinished;
  }

  lead(epoch: number, isHandOver: boolean): void {
    const { election, saved } = this;
    verify(
      () => election.phase === "leader" && election.epoch === epoch,
      "a group leads unelected",
    );
    verify(
      () => saved.epoch === epoch && saved.votedFor === this.parts.settings.id,
      "a group leads in an epoch that its file lacks",
    );
    // An owner that is confirmed in a new epoch continues its history. With `min-sync-replicas` it
    // must outrank any member elected in between.
    if (this.stage !== "closed" && !this.parts.settings.syncReplicas) return;
    const promotion = ++this.promotions;
    this.parts.elected({
      group: this.parts.listed.prefix,
      cause: isHandOver ? "hand-over" : "failure",
      tookMs: this.election.lastElectionMs,
    });
    this.advance("promoting");
    const isEmpty = compareRanks(this.data.rank, NOTHING) === 0;
    this.lineage.elected(isEmpty && !this.wasOwned && !this.acceptsLoss);
    this.hasOwned = true;
    this.lag.reset();
    this.wasElectedToStandIn = !this.isCandidate();
    this.noteOwner();
    this.leaderTerm = null;
    this.followed = 0;
    this.parts.log(`elected in epoch ${epoch} (${this.election.lastReason})`);
    this.parts.show();
    const isCurrent = (): boolean =>
      (this.stage === "promoting" || this.stage === "linking") && promotion === this.promotions;
    const promoted = (): void => {
      if (!isCurrent()) return;
      this.advance("promoted");
      this.leaseUntil(this.election.lease.end);
    };
    this.order({ kind: "lead", epoch, final: this.final }, ({ origin }) => {
      if (!isCurrent()) return;
      const { id, others, syncReplicas } = this.parts.settings;
      verify(() => origin?.start.generation === epoch, "a history begins in another epoch");
      this.leaderTerm = { owner: id, origin: origin! };
      this.spreadOrigin();
      if (syncReplicas || others.length === 0) promoted();
      else this.awaitFirstFollower(isHandOver, promoted);
    });
  }

  /**
   * Until a member follows, writes would have only one copy, so they are paused. In two cases the
   * group stays closed instead: after a hand-over, when clients are already waiting or retrying,
   * and in an embedded store.
   */
  private awaitFirstFollower(isHandOver: boolean, promoted: () => void): void {
    const { pauseWrites, settings } = this.parts;
    const resume = isHandOver ? undefined : pauseWrites?.(PAUSE_MS);
    const limitMs = resume ? PAUSE_MS : Math.min(LINK_MS, settings.downAfterMs);
    if (!isHandOver) this.advance("linking");
    this.order({ kind: "link", limitMs }, resume ?? promoted);
    if (resume) promoted();
  }

  follow(primary: string | null): void {
    verify(() => this.election.phase === "follower", "a group closes under its elected owner");
    if (primary !== null) this.noteOwner();
    const wasOwner = this.stage !== "closed";
    this.advance("closed");
    this.leaderTerm = null;
    this.fence.update();
    this.parts.show();
    const isHandOver = this.transfer?.state === "resigned";
    if (isHandOver && wasOwner) this.departure.resigned();
    this.parts.commitLease.end(this, isHandOver);
    verify(() => !this.parts.commitLease.holds(this), "a closed group may acknowledge writes");
    if (wasOwner) this.order({ kind: "close" });
  }

  leaseUntil(end: LeaseEnd): void {
    const { promises, roster, settings } = this.parts;
    // The promises of a new epoch must not count for followers of the previous history.
    const isLeading = this.stage === "promoted" || this.stage === "open";
    const { lease } = this.election;
    if (settings.syncReplicas)
      promises.set(roster.members.map(({ id }) => (isLeading ? lease.promiseEnd(id) : 0)));
    if (isLeading) this.parts.commitLease.renew(this, lease.commitEnd, end);
    storeLease(this.parts.lease, 0, end);
    if (this.stage === "promoted" && end.monotonicMs > 0) this.advance("open");
  }

  private advance(next: Stage): void {
    const isListed = next === "promoting" || NEXT_STAGES[this.stage].includes(next);
    assert(next === "closed" || isListed, `an election group goes from ${this.stage} to ${next}`);
    assert(next !== "open" || this.leaderTerm !== null, "a group opens before its data leads");
    assert(next === "closed" || this.election.phase !== "follower", "a follower opens its group");
    this.stage = next;
    if (next === "open") this.lineage.opened();
    else if (next === "closed") this.lineage.closed();
  }

  private noteOwner(): void {
    const members = this.parts.roster.members.map(({ id }) => id).sort();
    this.acceptsLoss = false;
    this.election.hasShorterList = false;
    if (!this.saved.wasOwned || String(this.saved.members) !== String(members))
      this.keep({ wasOwned: true, members }, () => {});
  }

  private spreadOrigin(): void {
    if (this.leaderTerm?.owner !== this.parts.settings.id) return;
    this.broadcast({ ...this.leaderTerm.origin, verb: "ORIGIN" });
  }

  /** Whether this member keeps the group's keys. `owner` is empty while none is known. */
  private wantsCopyOf(owner: string): boolean {
    const { assignment, roster } = this.parts;
    const source = assignment.writer || owner;
    if (roster.groups.length === 1 || source === "") return true;
    return roster.followed.includes(source) || this.hasOwned || this.isCandidate();
  }

  /** Makes the data follow the owner, or drops a copy that this member does not need. */
  private steer(): void {
    const { log, roster } = this.parts;
    const owner = roster.members.find(({ id }) => id === this.leaderTerm?.owner);
    if (owner === undefined || owner === roster.self) return;
    const isWanted = this.wantsCopyOf(owner.id) || this.clock.monotonicMs() < this.guestUntilMs;
    const { origin } = this.leaderTerm!;
    const generation = isWanted ? origin.start.generation : 0;
    this.lineage.adopt(owner.id);
    if (generation === this.followed && (!isWanted || origin.id === this.followedId)) return;
    verify(() => this.stage === "closed", "an owner's data follows another member");
    verify(
      () => owner.id === this.election.primary,
      "the data follows a member that is not elected",
    );
    this.followed = generation;
    this.followedId = origin.id;
    log(isWanted ? `following ${owner.id}, elected in epoch ${generation}` : "dropping its keys");
    const endpoint = { host: owner.host, port: owner.port, member: owner.id, history: origin.id };
    this.order(isWanted ? { kind: "follow", endpoint, origin } : { kind: "drop" });
  }

  private report(to: string): void {
    const { assignment, settings } = this.parts;
    this.guestUntilMs = this.clock.monotonicMs() + settings.downAfterMs;
    this.steer();
    this.order({ kind: "look" }, ({ keys, bytes }) => {
      const known = this.data.rank;
      // The owner resigns based on this report, so it must cover only durable data.
      this.parts.order({ kind: "secure" }, ({ isUnsafe }) => {
        const about = { isWriter: assignment.writer === settings.id, isOpen: this.isHeld };
        const rank = isUnsafe || !this.parts.service.isFit || this.isStopping ? NOTHING : known;
        this.send(to, { verb: "HAS", rank, keys, bytes, ...about });
      });
    });
  }

  private keep(changes: Partial<SavedGroup>, done: Done): void {
    this.saved = { ...this.saved, ...changes };
    this.parts.votes.set(this.parts.listed.prefix, this.saved, done);
  }
}
