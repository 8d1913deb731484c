/**
 * One group as this member sees it: runs its election, passes messages to the parts that they
 * concern, and keeps the group's record. The group closes before its data follows anybody.
 */

import { assert, verify } from "../base/assert.ts";
import type { Clock, RandomSource } from "../env/env.ts";
import type { Done } from "../env/files/disk.ts";
import { OUTSIDE, type Parts } from "../replication/groups/earlier-scopes.ts";
import type { DataOrder, Holding, Report } from "../replication/groups/group-data.ts";
import { LAGGING } from "../replication/lag-watch.ts";
import { compareRanks, NOTHING, type Rank } from "../replication/rank.ts";
import type { GroupRow } from "../topology/group-map.ts";
import type { LeaseEnd } from "../topology/lease.ts";
import { Departure } from "./departure.ts";
import { Election, type ElectionHost, type Vote } from "./election.ts";
import { ElectionReport } from "./election-report.ts";
import { Following } from "./following.ts";
import type { GroupParts, SavedGroup } from "./group-parts.ts";
import { Leadership } from "./leadership.ts";
import { INHERITED, Lineage, SPREAD } from "./lineage.ts";
import { LoadingMembers } from "./loading-members.ts";
import type { GroupMessage } from "./message.ts";
import { RankedData } from "./ranked-data.ts";
import { SavedFloor } from "./saved-floor.ts";
import { formatParts, parseParts, ScopeChange } from "./scope-change.ts";
import { type Transfer, VOIDED } from "./transfer.ts";
import { WriteFence } from "./write-fence.ts";

const NEW_GROUP: SavedGroup = { epoch: 0, votedFor: "", generation: 0, hasLed: false };

type Admitted = Exclude<GroupMessage, { verb: "LINEAGE" | "OUTSIDE" | "OWNERS" | "FILES" }>;

export class ElectionGroup implements ElectionHost {
  readonly parts: GroupParts;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly election: Election;
  readonly lineage: Lineage;
  readonly departure: Departure = new Departure(this);
  readonly fence: WriteFence = new WriteFence(this);
  readonly leadership: Leadership = new Leadership(this);
  readonly following: Following = new Following(this);
  readonly floor: SavedFloor;
  readonly data: RankedData;
  readonly electionReport: ElectionReport = new ElectionReport(this);
  /** The last planned hand-over from this member, running or not. */
  transfer: Transfer | null = null;
  /** A shutdown has begun to give this member's groups away, so it must not get any. */
  isHandingOver = false;
  private saved: SavedGroup;
  private readonly loading: LoadingMembers;
  /** This member was elected only to hand its data over. */
  private wasElectedToStandIn = false;
  /** An operator has accepted the loss of the missing members' data. */
  acceptsLoss = false;
  /** Since its start, this member has led, or has had an owner's data in memory and in its files. */
  hasJoined = false;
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
          return { hasCopy, hasKeys, leads: this.leadership.stage !== "closed" };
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
    return this.following.needsNoCopy;
  }

  advanceDepartures(): void {
    this.fence.update();
    this.departure.update();
  }

  /** This member owns the group, and no other can. */
  get isHeld(): boolean {
    return this.leadership.stage === "open" && this.election.lease.holds();
  }

  get isSource(): boolean {
    return this.leadership.stage === "open";
  }

  get isStandIn(): boolean {
    return this.wasElectedToStandIn && !this.isCandidate();
  }

  get isMoving(): boolean {
    return this.transfer?.isRunning === true;
  }

  get row(): GroupRow {
    const { election, transfer } = this;
    const { stage } = this.leadership;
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
    const isUnfollowed = !this.following.wantsCopyOf(owner);
    return { owner, writer, fallback, epoch, state, target, isOpen, isFenced, isUnfollowed };
  }

  /** Why this member does not count as a copy of the group's data, or null. */
  lacksCopy(): string | null {
    if (this.isLeftOut) return "unrelated data: see quorum_wait in INFO";
    if (!this.hasJoined) return this.election.hasPrimary ? "syncing" : "noquorum";
    if (this.following.lag.isLagging) return LAGGING;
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
    this.leadership.spreadOrigin();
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
    return this.data.isRanked(this.following.generation > 0);
  }

  get isIntact(): boolean {
    return this.data.isIntact;
  }

  /** Gives up an election that this member has won, if its threads hang before the group opens. */
  resignUnopened(): boolean {
    return this.leadership.stage !== "open" && this.parts.service.isHung && this.election.resign();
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

  broadcast(message: GroupMessage): void {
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
        if (from === this.election.primary) this.following.heardRank(message.rank);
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
        this.following.heardOrigin(from, message);
        return;
      case "RESIGN":
        this.leadership.final = message.position;
        this.election.heard(from, message);
        return;
      case "COPY":
        this.following.report(from);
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
    const known = this.leadership.origin ?? this.following.term?.origin;
    if (known === undefined) return;
    const isCurrent = generation === known.start.generation;
    this.hasJoined =
      this.needsNoCopy || (generation > 0 && (this.hasJoined || (isCurrent && !hasOldFiles)));
    this.leadership.noteOrigin(origin, generation);
  }

  private noteEarlier({ earlier }: Report): void {
    if (earlier === undefined) {
      this.data.scopeChange = null;
      return;
    }
    // A member that does not follow this group may still have some of its keys.
    if (this.data.scopeChange === null && this.following.generation === 0)
      this.following.generation = -1;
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

  hasRestarted(id: string, sinceMs: number): boolean {
    return this.parts.links.hasRestarted(id, sinceMs);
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

  get isStopping(): boolean {
    return this.isHandingOver || this.isLeaving;
  }

  isCandidate(): boolean {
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
    if (this.leadership.stage !== "closed" && !this.parts.settings.syncReplicas) return;
    this.parts.elected({
      group: this.parts.listed.prefix,
      cause: isHandOver ? "hand-over" : "failure",
      tookMs: this.election.lastElectionMs,
    });
    this.leadership.begin();
    const isEmpty = compareRanks(this.data.rank, NOTHING) === 0;
    this.lineage.elected(isEmpty && !this.wasOwned && !this.acceptsLoss);
    this.wasElectedToStandIn = !this.isCandidate();
    this.noteOwner();
    this.following.end();
    this.parts.log(`elected in epoch ${epoch} (${this.election.lastReason})`);
    this.parts.show();
    this.leadership.promote(epoch, isHandOver);
  }

  follow(primary: string | null): void {
    verify(() => this.election.phase === "follower", "a group closes under its elected owner");
    if (primary !== null) this.noteOwner();
    const wasOwner = this.leadership.stage !== "closed";
    this.leadership.end();
    this.following.term = null;
    this.fence.update();
    this.parts.show();
    const isHandOver = this.transfer?.state === "resigned";
    if (isHandOver && wasOwner) this.departure.resigned();
    this.parts.commitLease.end(this, isHandOver);
    verify(() => !this.parts.commitLease.holds(this), "a closed group may acknowledge writes");
    if (wasOwner) this.order({ kind: "close" });
  }

  leaseUntil(end: LeaseEnd): void {
    this.leadership.leaseUntil(end);
  }

  private noteOwner(): void {
    const members = this.parts.roster.members.map(({ id }) => id).sort();
    this.acceptsLoss = false;
    this.election.hasShorterList = false;
    if (!this.saved.wasOwned || String(this.saved.members) !== String(members))
      this.keep({ wasOwned: true, members }, () => {});
  }

  private keep(changes: Partial<SavedGroup>, done: Done): void {
    this.saved = { ...this.saved, ...changes };
    this.parts.votes.set(this.parts.listed.prefix, this.saved, done);
  }
}
