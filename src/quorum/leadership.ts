/**
 * Takes a group from a won election to its first write, and closes it again. The group opens only
 * when its data leads and a lease holds.
 */
import { assert, verify } from "../base/assert.ts";
import type { DataOrder, Holding, Origin } from "../replication/groups/group-data.ts";
import { type LeaseEnd, storeLease } from "../topology/lease.ts";
import type { Election } from "./election.ts";
import type { GroupParts } from "./group-parts.ts";
import type { Lineage } from "./lineage.ts";
import type { GroupMessage, Position } from "./message.ts";

/** The longest that a group stays closed while it waits for its first follower. */
const LINK_MS = 1000;
/** A write pause for the same purpose is shorter, as it holds up the member's other groups too. */
const PAUSE_MS = 500;

type Stage = "closed" | "promoting" | "linking" | "promoted" | "open";

/** A lost election leads from any stage to "closed", and a won one to "promoting". */
const NEXT_STAGES: Readonly<Record<Stage, readonly Stage[]>> = {
  closed: [],
  promoting: ["linking", "promoted"],
  linking: ["promoted"],
  promoted: ["open"],
  open: [],
};

export type LedGroup = {
  readonly parts: GroupParts;
  readonly election: Election;
  readonly lineage: Lineage;
  order(order: DataOrder, done: (holding: Holding) => void): void;
  broadcast(message: GroupMessage): void;
};

export class Leadership {
  stage: Stage = "closed";
  /** Where this member's history begins; null until its data leads. */
  origin: Origin | null = null;
  /** The last write of an owner that resigned in favour of this member. */
  final: Position | null = null;
  /** The elections that this member has won since its start. */
  promotions = 0;
  private readonly group: LedGroup;

  constructor(group: LedGroup) {
    this.group = group;
  }

  begin(): void {
    this.promotions++;
    this.advance("promoting");
  }

  /** Makes the data lead, and then opens the group. */
  promote(epoch: number, isHandOver: boolean): void {
    const { group, promotions } = this;
    const isCurrent = (): boolean =>
      (this.stage === "promoting" || this.stage === "linking") && promotions === this.promotions;
    const promoted = (): void => {
      if (!isCurrent()) return;
      this.advance("promoted");
      this.leaseUntil(group.election.lease.end);
    };
    group.order({ kind: "lead", epoch, final: this.final }, ({ origin }) => {
      if (!isCurrent()) return;
      const { others, syncReplicas } = group.parts.settings;
      verify(() => origin?.start.generation === epoch, "a history begins in another epoch");
      this.origin = origin;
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
    const { pauseWrites, settings } = this.group.parts;
    const resume = isHandOver ? undefined : pauseWrites?.(PAUSE_MS);
    const limitMs = resume ? PAUSE_MS : Math.min(LINK_MS, settings.downAfterMs);
    if (!isHandOver) this.advance("linking");
    this.group.order({ kind: "link", limitMs }, resume ?? promoted);
    if (resume) promoted();
  }

  end(): void {
    this.advance("closed");
  }

  leaseUntil(end: LeaseEnd): void {
    const { election, parts } = this.group;
    const { promises, roster, settings } = parts;
    // The promises of a new epoch must not count for followers of the previous history.
    const isLeading = this.stage === "promoted" || this.stage === "open";
    const { lease } = election;
    if (settings.syncReplicas)
      promises.set(roster.members.map(({ id }) => (isLeading ? lease.promiseEnd(id) : 0)));
    if (isLeading) parts.commitLease.renew(this.group, lease.commitEnd, end);
    storeLease(parts.lease, 0, end);
    if (this.stage === "promoted" && end.monotonicMs > 0) this.advance("open");
  }

  spreadOrigin(): void {
    if (this.origin !== null) this.group.broadcast({ ...this.origin, verb: "ORIGIN" });
  }

  /** Followers accept only the announced replication ID, which DEBUG CHANGE-REPL-ID changes. */
  noteOrigin(origin: Origin | null, generation: number): void {
    const isCurrent = this.stage === "open" && generation === this.origin!.start.generation;
    if (isCurrent && origin !== null) this.origin = origin;
  }

  private advance(next: Stage): void {
    const { election, lineage } = this.group;
    const isListed = next === "promoting" || NEXT_STAGES[this.stage].includes(next);
    assert(next === "closed" || isListed, `an election group goes from ${this.stage} to ${next}`);
    assert(next !== "open" || this.origin !== null, "a group opens before its data leads");
    assert(next === "closed" || election.phase !== "follower", "a follower opens its group");
    this.stage = next;
    if (next === "closed" || next === "promoting") this.origin = null;
    if (next === "open") lineage.opened();
    else if (next === "closed") lineage.closed();
  }
}
