/**
 * The planned hand-over of a group, on its owner: FAILOVER, MOVE-SCOPE, a fallback returning a
 * scope to its writer, the relief of a stand-in or of an owner that cannot serve, and a scope's
 * hand-over before a shutdown.
 *
 *   copying     the target catches up
 *   quiescing   writes have stopped; the target gets the last ones
 *   committing  a move is written to scopes.meta; nobody can abort from here on
 *   resigned    the owner has given up its lease; the target is elected in the next epoch
 *
 * The owner stops before the target starts. If either dies, an ordinary election fills the group.
 *
 * An owner whose threads hang cannot wait for its last writes. It suspends its commit lease, and
 * the target needs only the writes that were acknowledged.
 */
import { assert, verify } from "../base/assert.ts";
import type { Timers } from "../env/env.ts";
import type { Holding } from "../replication/groups/group-data.ts";
import { compareRanks, type Rank } from "../replication/rank.ts";
import type { CommitLease } from "../topology/commit-lease.ts";
import type { Service } from "../topology/service.ts";
import type { Assignment } from "./assignment.ts";
import type { Election, ElectionSettings } from "./election.ts";
import type { GroupMessage, Position, Progress } from "./message.ts";

const STATES = ["copying", "quiescing", "committing", "resigned", "committed", "aborted"] as const;
export type TransferState = (typeof STATES)[number];

/** While copying, the target counts as caught up if it lags by at most this interval. */
const COPYING_POLL_MS = 10;
const QUIESCED_POLL_MS = 1;
/** In a resignation: the owner may have written more than the target has. */
const UNKNOWN_END: Position = { generation: 0, offset: 0 };

export const VOIDED =
  "FAILOVER FORCE voids the promise of min-sync-replicas: acknowledged writes may be lost";

export type TransferPlan = {
  readonly kind: "failover" | "move" | "return" | "relief" | "hand-over";
  readonly to: string;
  /** Infinity for no limit. */
  readonly timeoutMs: number;
  readonly quiesceMs: number;
  /** At the timeout, hands over whatever the target has. */
  readonly isForced: boolean;
  changed(transfer: Transfer): void;
};

export type TransferredGroup = {
  readonly election: Election;
  readonly isHeld: boolean;
  readonly clock: { monotonicMs(): number };
  readonly parts: {
    readonly assignment: Assignment;
    readonly settings: ElectionSettings;
    readonly commitLease: CommitLease;
    readonly service: Service;
    show(): void;
    log(text: string): void;
  };
  rank(): Rank;
  order(order: { kind: "look" | "settle" }, done: (holding: Holding) => void): void;
  send(to: string, message: GroupMessage): void;
  spreadMove(): void;
};

export class Transfer {
  readonly plan: TransferPlan;
  state: TransferState = "copying";
  /** The target's last report. */
  progress: Progress | null = null;
  /** For how long its reports have shown no advance. */
  stalledMs = 0;
  /** How long no member accepted writes. */
  silenceMs = 0;
  error = "";
  private readonly group: TransferredGroup;
  private readonly timers: Timers;
  private readonly startedMs: number;
  private heardMs: number;
  private quiescedMs = 0;
  private resignedMs = 0;
  /**
   * The position that the target must reach for the next step; null while it is being looked up.
   */
  private goal: Position | null = null;
  /** See `Holding.confirmed`. Writes after it would cost their clients the connection. */
  private confirmed = 0;
  /** The position of a resignation that waits for the owner's re-election; null for none. */
  private deferred: Position | null = null;
  private resignation: GroupMessage | null = null;
  /** Ends the suspension of the commit lease; null if there is none. */
  private resumeCommits: (() => void) | null = null;
  private cancelPoll: () => void = () => {};

  constructor(group: TransferredGroup, timers: Timers, plan: TransferPlan) {
    this.group = group;
    this.timers = timers;
    this.plan = plan;
    this.startedMs = group.clock.monotonicMs();
    this.heardMs = this.startedMs;
    this.pollIn(0);
  }

  get isRunning(): boolean {
    return this.state !== "committed" && this.state !== "aborted";
  }

  get mayAbort(): boolean {
    return this.state === "copying" || this.state === "quiescing";
  }

  /**
   * The target, while the hand-over makes this member refuse writes. FAILOVER pauses them instead.
   */
  get target(): string {
    const { plan, state } = this;
    return this.isRunning && state !== "copying" && plan.kind !== "failover" ? plan.to : "";
  }

  abort(why: string): void {
    this.error = why;
    this.advance("aborted");
  }

  heard(from: string, progress: Progress): void {
    const { goal, plan, group, state } = this;
    if (from !== plan.to || !this.isRunning) return;
    const nowMs = group.clock.monotonicMs();
    const isSame = this.progress !== null && compareRanks(progress.rank, this.progress.rank) <= 0;
    this.stalledMs = isSame ? this.stalledMs + nowMs - this.heardMs : 0;
    this.heardMs = nowMs;
    if (state !== "resigned") this.progress = progress;
    const isLevel = goal !== null && compareRanks(progress.rank, goal) >= 0;
    if (state === "resigned" && progress.isOpen) this.advance("committed");
    else if (state === "quiescing" && isLevel) {
      if (this.resumeCommits !== null) this.resign(UNKNOWN_END);
      else if (this.confirmed >= goal.offset) this.commit();
      else this.ask("look", () => {});
    } else if (state === "copying") {
      // Writes stop at a shutdown anyway, so the target need not catch up while they go on.
      const isDue =
        plan.kind === "hand-over" && progress.rank.generation === group.rank().generation;
      if (plan.kind === "return" && !progress.isWriter) this.abort(`${from} names another writer`);
      else if (isLevel || isDue) this.quiesce();
      else this.findGoal("look");
    }
    this.pollIn(this.state === "copying" ? COPYING_POLL_MS : QUIESCED_POLL_MS);
  }

  private pollIn(ms: number): void {
    this.cancelPoll();
    if (this.isRunning) this.cancelPoll = this.timers.after(ms, () => this.poll());
  }

  private poll(): void {
    const { plan, group } = this;
    this.checkTimes();
    if (!this.isRunning) return;
    if (this.deferred !== null) this.resign(this.deferred);
    if (this.resignation !== null) group.send(plan.to, this.resignation);
    group.send(plan.to, { verb: "COPY" });
    this.pollIn(group.parts.settings.heartbeatMs);
  }

  private checkTimes(): void {
    const { plan, group, state } = this;
    const { downAfterMs, electionTimeoutMs } = group.parts.settings;
    const nowMs = group.clock.monotonicMs();
    if (state === "resigned" && nowMs - this.resignedMs > downAfterMs + electionTimeoutMs) {
      const later = plan.kind === "failover" ? "" : "; it gets the scope once it has caught up";
      this.abort(`${plan.to} did not take over${later}`);
    }
    if (!this.mayAbort) return;
    if (!group.isHeld) this.abort("this member lost quorum");
    else if (nowMs - this.startedMs > plan.timeoutMs) {
      if (plan.isForced && group.parts.settings.syncReplicas) group.parts.log(VOIDED);
      if (plan.isForced) this.resign(UNKNOWN_END);
      else this.abort("timeout");
    } else if (state === "quiescing" && nowMs - this.quiescedMs > plan.quiesceMs) {
      this.abort("scope-quiesce-ms has passed");
    } else if (plan.kind !== "failover" && !this.isTargetUp(nowMs - downAfterMs)) {
      this.abort(`${plan.to} is down`);
    }
  }

  /** A target that is busy loading reports late, but its heartbeats go on. */
  private isTargetUp(sinceMs: number): boolean {
    const beatMs = this.group.election.peers.get(this.plan.to)?.heardMs ?? 0;
    return Math.max(beatMs, this.heardMs) >= sinceMs;
  }

  private findGoal(kind: "look" | "settle"): void {
    const { group, plan, state } = this;
    const { commitLease, service } = group.parts;
    if (service.isHung && plan.kind === "relief") {
      if (kind === "settle") this.resumeCommits = commitLease.suspend();
      this.goal = { generation: group.rank().generation, offset: service.committedOffset };
      return;
    }
    this.ask(kind, ({ generation, offset }) => {
      if (this.state === state) this.goal = { generation, offset };
    });
  }

  private ask(kind: "look" | "settle", done: (holding: Holding) => void): void {
    this.group.order({ kind }, (holding) => {
      this.confirmed = holding.confirmed ?? Number.POSITIVE_INFINITY;
      done(holding);
    });
  }

  private quiesce(): void {
    this.quiescedMs = this.group.clock.monotonicMs();
    this.goal = null;
    this.advance("quiescing");
    this.findGoal("settle");
  }

  private commit(): void {
    const { plan, group } = this;
    const { assignment, settings } = group.parts;
    if (plan.kind !== "move") {
      this.resign(this.goal!);
      return;
    }
    this.advance("committing");
    const move = { epoch: group.election.epoch + 1, writer: plan.to, from: settings.id };
    assignment.change(move, (error) => {
      if (!this.isRunning) return;
      if (error === null) this.resign(this.goal!);
      else this.abort(`scopes.meta: ${error}`);
    });
  }

  private resign(position: Position): void {
    const { group } = this;
    const { epoch, isStandingAgain, lease } = group.election;
    // Another member may yet win this epoch, and a resignation would release that one's voters.
    // The end of the lease aborts a hand-over that waits. One that cannot be aborted must go on.
    this.deferred = isStandingAgain && (this.mayAbort || lease.holds()) ? position : null;
    if (this.deferred !== null) return;
    this.resignedMs = group.clock.monotonicMs();
    this.advance("resigned");
    group.spreadMove();
    if (group.election.resign()) this.resignation = { verb: "RESIGN", epoch, position };
    verify(() => !group.isHeld, "an owner that has resigned holds its group");
    this.poll();
  }

  private endSuspension(): void {
    if (this.resumeCommits === null) return;
    if (this.state === "resigned") this.group.parts.commitLease.forfeit();
    this.resumeCommits();
    this.resumeCommits = null;
  }

  private advance(state: TransferState): void {
    const { plan, group } = this;
    const isForward = this.isRunning && STATES.indexOf(state) > STATES.indexOf(this.state);
    assert(isForward, `a hand-over went from ${this.state} to ${state}`);
    this.state = state;
    if (state !== "quiescing") this.endSuspension();
    if (this.quiescedMs > 0) this.silenceMs = group.clock.monotonicMs() - this.quiescedMs;
    group.parts.show();
    if (!this.isRunning) {
      this.cancelPoll();
      group.parts.log(`${plan.kind} to ${plan.to} ${state}${this.error && `: ${this.error}`}`);
    }
    plan.changed(this);
  }
}
