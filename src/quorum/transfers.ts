/**
 * Begins and lists hand-overs: those that operators order, and returns of scopes to their writers.
 */

import type { MoveOrder, QuorumAnswer, Shown } from "../commands/core/hosts/quorum.ts";
import type { FailoverOrder, FailoverState } from "../commands/core/hosts/replication.ts";
import { FAILOVER_ERRORS } from "../commands/server/failover.ts";
import type { Config } from "../config/config.ts";
import type { Roster } from "../config/roster.ts";
import type { Clock, Timers } from "../env/env.ts";
import { SCOPE_MOVES_KEPT } from "../limits.ts";
import { compareRanks } from "../replication/rank.ts";
import { PRIMARY_GROUP } from "../topology/group-map.ts";

import type { ElectionGroup } from "./election-group.ts";
import { Transfer, type TransferPlan } from "./transfer.ts";

export type TransfersParts = {
  readonly config: Config;
  readonly roster: Roster;
  readonly groups: readonly ElectionGroup[];
  readonly timers: Timers;
  readonly clock: Clock;
  /** Why a member cannot be reached, or null. */
  absence(id: string): string | null;
  /** Writes wait on every thread unless the state is "no-failover". */
  showFailover(state: FailoverState): void;
};

type Answer = (answer: QuorumAnswer) => void;
type Job = {
  readonly id: string;
  readonly prefix: string;
  readonly started: number;
  readonly transfer: Transfer;
};

const NEVER = Number.POSITIVE_INFINITY;

function eligiblePeers({ election: { peers } }: ElectionGroup): string[] {
  return [...peers.keys()].filter((id) => peers.get(id)!.isEligible).sort();
}

export class Transfers {
  private readonly parts: TransfersParts;
  private readonly jobs: Job[] = [];
  private begun = 0;
  /** The earliest time at which a failed return is retried. */
  private readonly nextReturnMs = new Map<ElectionGroup, number>();

  constructor(parts: TransfersParts) {
    this.parts = parts;
  }

  /** Returns each scope whose writer is back and in this member's history; relieves stand-ins. */
  tick(): void {
    const { clock, groups } = this.parts;
    for (const group of groups) {
      if (!group.isHeld || group.isMoving) continue;
      const { assignment, settings } = group.parts;
      const to = this.firstReady(group, [
        assignment.writer,
        ...(group.isStandIn ? eligiblePeers(group) : []),
      ]);
      if (to === undefined) continue;
      if (clock.monotonicMs() < (this.nextReturnMs.get(group) ?? 0)) continue;
      const changed = ({ state }: Transfer): void => {
        if (state === "aborted")
          this.nextReturnMs.set(group, clock.monotonicMs() + 2 * settings.downAfterMs);
      };
      const kind = group.isStandIn ? "relief" : "return";
      this.begin(group, { kind, to, timeoutMs: NEVER, changed });
    }
  }

  private firstReady(group: ElectionGroup, ids: readonly string[]): string | undefined {
    const { generation } = group.rank();
    const { peers } = group.election;
    return ids.find((id) => {
      const peer = this.parts.absence(id) === null ? peers.get(id) : undefined;
      return peer?.isEligible && peer.rank.generation === generation;
    });
  }

  list(): Shown[] {
    return this.jobs.map(({ id, prefix, started, transfer }) => {
      const { error, plan, progress, silenceMs, state } = transfer;
      return {
        id,
        prefix,
        from: this.parts.roster.self.id,
        to: plan.to,
        state: state === "committing" || state === "resigned" ? "quiescing" : state,
        keys: progress?.keys ?? 0,
        bytes: progress?.bytes ?? 0,
        // The size of a scope is known only when its copy is whole.
        "bytes-total": progress !== null && progress.rank.generation > 0 ? progress.bytes : -1,
        started,
        "quiesce-ms": Math.ceil(silenceMs),
        error,
      };
    });
  }

  move(order: MoveOrder, done: Answer): void {
    const fail = (why: string): void => done({ error: `ERR MOVE-SCOPE: ${why}` });
    const group = this.checkMove(order);
    if (typeof group === "string") {
      fail(group);
      return;
    }
    const changed = ({ error, isRunning }: Transfer): void => {
      if (isRunning || order.isAsync) return;
      if (error === "") done(null);
      else fail(`aborted: ${error}`);
    };
    const id = this.begin(group, {
      kind: "move",
      to: order.to,
      timeoutMs: order.timeoutMs || NEVER,
      changed,
    });
    if (order.isAsync) done({ text: id });
  }

  abort(prefix: string): QuorumAnswer {
    const group = this.scope(prefix);
    const fail = (why: string): QuorumAnswer => ({ error: `ERR SCOPE ABORT: ${why}` });
    if (typeof group === "string") return fail(group);
    if (!group.transfer?.isRunning) return fail("no move of this scope is running");
    if (!group.transfer.mayAbort) return fail("the move is being committed");
    group.transfer.abort("by SCOPE ABORT");
    return null;
  }

  forget(prefix: string, done: Answer): void {
    const group = this.ownScope(prefix);
    if (typeof group === "string") {
      done({ error: `ERR SCOPE FORGET: ${group}` });
      return;
    }
    const move = { epoch: group.election.epoch + 1, writer: "", from: this.parts.roster.self.id };
    group.parts.assignment.change(move, (error) => {
      group.parts.show();
      done(error === null ? null : { error: `ERR SCOPE FORGET: scopes.meta: ${error}` });
    });
  }

  /** FAILOVER, or with null FAILOVER ABORT. Returns the error, or null. */
  failOver(order: FailoverOrder | null): string | null {
    const { groups, showFailover, timers } = this.parts;
    const group = groups[PRIMARY_GROUP]!;
    if (order?.isForced && this.isSelf(order.to)) {
      if (groups.filter((one) => one.acceptLoss()).length > 0) return null;
    }
    if (group.parts.listed.writer !== "")
      return "ERR FAILOVER not allowed with a default scope. Use MOVE-SCOPE.";
    if (order === null) {
      if (!group.transfer?.isRunning) return FAILOVER_ERRORS.none;
      group.transfer.abort("by FAILOVER ABORT");
      return null;
    }
    if (group.isMoving) return FAILOVER_ERRORS.running;
    if (!group.isHeld)
      return group.election.phase === "leader" ? FAILOVER_ERRORS.alone : FAILOVER_ERRORS.replica;
    const target = this.chooseTarget(group, order);
    if (typeof target === "string") return target;
    showFailover("waiting-for-sync");
    group.transfer = new Transfer(group, timers, {
      kind: "failover",
      to: target.id,
      timeoutMs: order.timeoutMs || NEVER,
      quiesceMs: NEVER,
      isForced: order.isForced,
      changed: ({ isRunning, state }) => {
        if (state === "resigned") showFailover("failover-in-progress");
        if (!isRunning) showFailover("no-failover");
      },
    });
    return null;
  }

  private isSelf(to: FailoverOrder["to"]): boolean {
    const { host, port } = this.parts.roster.self;
    return to?.host === host && to.port === port;
  }

  private chooseTarget(group: ElectionGroup, { to }: FailoverOrder): { id: string } | string {
    const { absence, roster } = this.parts;
    const fit = [...group.election.peers]
      .filter(([id, peer]) => peer.isEligible && absence(id) === null)
      .sort(([, a], [, b]) => compareRanks(b.rank, a.rank))
      .map(([id]) => id);
    if (to === null) return fit[0] === undefined ? FAILOVER_ERRORS.alone : { id: fit[0] };
    const named = roster.members.find(({ host, port }) => host === to.host && port === to.port);
    if (named === undefined || named === roster.self) return FAILOVER_ERRORS.stranger;
    if (absence(named.id) !== null) return FAILOVER_ERRORS.offline;
    return fit.includes(named.id) ? named : "ERR FAILOVER target has replica-priority 0.";
  }

  private checkMove({ from, prefix, to }: MoveOrder): ElectionGroup | string {
    const { members, self } = this.parts.roster;
    if (from !== self.id) return `from-id '${from}' is not this node ('${self.id}')`;
    if (!members.some(({ id }) => id === to)) return `unknown member '${to}'`;
    const group = this.ownScope(prefix);
    if (typeof group === "string") return group;
    if (to === from) return `'${to}' owns this scope already`;
    const absence = this.parts.absence(to);
    return absence === null ? group : `target is not reachable: ${absence}`;
  }

  private scope(prefix: string): ElectionGroup | string {
    const group = this.parts.groups.find(({ parts }) => parts.listed.prefix === prefix);
    return group === undefined || group.parts.listed.writer === ""
      ? `no such scope '${prefix}'`
      : group;
  }

  private ownScope(prefix: string): ElectionGroup | string {
    const group = this.scope(prefix);
    if (typeof group === "string") return group;
    if (group.isMoving) return "a move of this scope is running";
    return group.isHeld ? group : `this node does not own '${prefix}'`;
  }

  /** Returns the id of the job. */
  begin(group: ElectionGroup, plan: Omit<TransferPlan, "quiesceMs" | "isForced">): string {
    const { clock, config, roster, timers } = this.parts;
    const { jobs } = this;
    const quiesceMs = config.number("scope-quiesce-ms");
    const transfer = new Transfer(group, timers, { ...plan, quiesceMs, isForced: false });
    group.transfer = transfer;
    group.parts.show();
    const id = `${roster.self.id}-${group.election.epoch}-${++this.begun}`;
    clock.refresh();
    jobs.push({ id, prefix: group.parts.listed.prefix, started: clock.unixMs, transfer });
    const ended = jobs.filter((job) => !job.transfer.isRunning);
    if (ended.length > SCOPE_MOVES_KEPT) jobs.splice(jobs.indexOf(ended[0]!), 1);
    return id;
  }
}
