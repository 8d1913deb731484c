/**
 * A member that shuts down first gives each of its groups to a member that is in step: the role of
 * primary by FAILOVER, and a scope to its fallback, or back to its writer.
 */

import { compareRanks } from "../replication/rank.ts";
import type { ElectionGroup } from "./election-group.ts";
import type { Transfers, TransfersParts } from "./transfers.ts";

const POLL_MS = 5;
/** Writes wait for the target, so it must have been heard lately. */
const RECENT_MS = 1000;
const REPORT_HEARTBEATS = 3;

type Parts = Omit<TransfersParts, "showFailover">;
type HandedOver = (failure: string | null) => void;

/** Calls `done` with null once other members take writes, or with the reason why none does. */
export function handOver(
  transfers: Transfers,
  parts: Parts,
  limitMs: number,
  done: HandedOver,
): void {
  const held = parts.groups.filter(({ isHeld }) => isHeld);
  const failures = new Map<ElectionGroup, string | null>();
  for (const group of parts.groups) group.isHandingOver = true;
  for (const group of held) {
    new GroupHandOver(group, parts, limitMs).begin(transfers, (failure) => {
      failures.set(group, failure);
      if (failures.size < held.length) return;
      const hasMoved = [...failures.values()].includes(null);
      for (const [one, why] of failures)
        if (why !== null && held.length > 1) one.parts.log(`no hand-over: ${why}`);
      done(hasMoved ? null : failure);
    });
  }
}

class GroupHandOver {
  private readonly group: ElectionGroup;
  private readonly parts: Parts;
  private readonly limitMs: number;
  private readonly startMs: number;
  private readonly isScope: boolean;

  constructor(group: ElectionGroup, parts: Parts, limitMs: number) {
    this.group = group;
    this.parts = parts;
    this.limitMs = limitMs;
    this.startMs = parts.clock.monotonicMs();
    this.isScope = group.parts.listed.writer !== "";
  }

  begin(transfers: Transfers, done: HandedOver): void {
    const { group } = this;
    // A move whose target is still copying would use up the time.
    const delay = group.isMoving ? this.delay() : null;
    if (delay !== null) group.transfer!.abort(`this member is stopping, and ${delay}`);
    const refusal = group.isMoving ? null : this.start(transfers);
    if (refusal === null) this.watch(done);
    else if (this.mayHearOfCopy)
      this.parts.timers.after(POLL_MS, () => this.begin(transfers, done));
    else done(refusal);
  }

  /**
   * A member looks at its data with one heartbeat, and reports that with the next. One that has
   * reported a copy already is merely behind, and waiting would not help it.
   */
  private get mayHearOfCopy(): boolean {
    const { absence, clock } = this.parts;
    const { election, isHeld, parts } = this.group;
    const waitMs = Math.min(REPORT_HEARTBEATS * parts.settings.heartbeatMs, this.limitMs / 2);
    if (!isHeld || clock.monotonicMs() - this.startMs >= waitMs) return false;
    const { generation } = this.group.rank();
    return election.peers.entries().some(([id, { isEligible, rank }]) => {
      const isLinked = absence(id) === null && election.isAlive(id);
      const hasCopy = isEligible && rank.generation === generation;
      return isLinked && !hasCopy && (isEligible || this.group.isNamed(id));
    });
  }

  private start(transfers: Transfers): string | null {
    const { group, limitMs: timeoutMs } = this;
    const [best] = [...group.election.peers]
      .filter(([id, { isEligible }]) => isEligible && this.isInStep(id))
      .sort(([, a], [, b]) => compareRanks(b.rank, a.rank));
    const to = this.parts.roster.members.find(({ id }) => id === best?.[0]);
    if (to === undefined) return `no ${this.isScope ? "fallback" : "replica"} is ready`;
    if (!this.isScope) return transfers.failOver({ to, timeoutMs, isForced: false });
    transfers.begin(group, { kind: "hand-over", to: to.id, timeoutMs, changed: () => {} });
    return null;
  }

  private isInStep(id: string): boolean {
    const { absence, clock } = this.parts;
    const { election, parts } = this.group;
    const peer = election.peers.get(id);
    const sinceMs = clock.monotonicMs() - Math.max(RECENT_MS, 3 * parts.settings.heartbeatMs);
    if (peer === undefined || peer.heardMs <= sinceMs || absence(id) !== null) return false;
    // Just after an election, no heartbeat may have reported the fallback's copy yet.
    if (this.isScope) return !election.trail.lacksAsOf(peer.rank, sinceMs);
    return peer.rank.generation === this.group.rank().generation;
  }

  /** Why a scope's target cannot be expected to take over soon, or null. */
  private delay(): string | null {
    const { mayAbort, plan, stalledMs } = this.group.transfer!;
    if (!this.isScope || !mayAbort) return null;
    if (stalledMs > RECENT_MS || !this.isInStep(plan.to)) return `${plan.to} is not in step`;
    const isWilling = plan.kind === "move" || this.group.election.peers.get(plan.to)!.isEligible;
    return isWilling ? null : `${plan.to} cannot take over`;
  }

  private obstacle(to: string): string | null {
    const { absence, clock, roster } = this.parts;
    const linked = roster.members.filter((one) => one === roster.self || absence(one.id) === null);
    if (2 * linked.length <= roster.members.length) return "no majority is there to vote";
    if (clock.monotonicMs() - this.startMs > this.limitMs) return "it took too long";
    return absence(to) ?? this.delay();
  }

  private watch(done: HandedOver): void {
    const transfer = this.group.transfer!;
    const poll = (): void => {
      const reason = transfer.isRunning ? this.obstacle(transfer.plan.to) : null;
      if (reason !== null && transfer.mayAbort) transfer.abort(reason);
      if (transfer.isRunning && reason === null) this.parts.timers.after(POLL_MS, poll);
      else done(reason ?? (transfer.error || null));
    };
    poll();
  }
}
