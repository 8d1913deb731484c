/** Makes a group's data follow the elected owner, or drops a copy that is not needed. */
import { verify } from "../base/assert.ts";
import type { DataOrder, Holding, Origin } from "../replication/groups/group-data.ts";
import { LagWatch } from "../replication/lag-watch.ts";
import { compareRanks, NOTHING, type Rank } from "../replication/rank.ts";
import type { Election } from "./election.ts";
import type { GroupParts } from "./group-parts.ts";
import type { Leadership } from "./leadership.ts";
import type { Lineage } from "./lineage.ts";
import type { GroupMessage } from "./message.ts";

export type FollowedGroup = {
  readonly parts: GroupParts;
  readonly election: Election;
  readonly lineage: Lineage;
  readonly leadership: Leadership;
  readonly data: { readonly rank: Rank };
  readonly isHeld: boolean;
  readonly isStopping: boolean;
  isCandidate(): boolean;
  order(order: DataOrder, done?: (holding: Holding) => void): void;
  send(to: string, message: GroupMessage): void;
};

export class Following {
  /** The owner, if it is another member, and where its history begins. */
  term: { readonly owner: string; readonly origin: Origin } | null = null;
  /** The generation that the data was told to follow; 0 for none, -1 if an order is still due. */
  generation = 0;
  readonly lag: LagWatch<Rank> = new LagWatch();
  private readonly group: FollowedGroup;
  /** The replication ID of that generation. */
  private history = "";
  /** The target of a move follows while the owner keeps asking for its progress. */
  private guestUntilMs = 0;

  constructor(group: FollowedGroup) {
    this.group = group;
  }

  get needsNoCopy(): boolean {
    return this.term !== null && this.generation === 0;
  }

  /** This member has been elected. */
  end(): void {
    this.term = null;
    this.generation = 0;
    this.lag.reset();
  }

  heardOrigin(from: string, origin: Origin): void {
    if (from === this.group.election.primary) this.term = { owner: from, origin };
    this.steer();
  }

  heardRank(primary: Rank): void {
    const { data, parts } = this.group;
    const times = { nowMs: parts.clock.monotonicMs(), timeoutMs: parts.settings.downAfterMs };
    if (this.needsNoCopy) this.lag.reset();
    else this.lag.heard({ own: data.rank, primary }, compareRanks, times);
  }

  /**
   * Whether this member keeps the group's keys, as it does once it has owned them. `owner` is empty
   * while none is known.
   */
  wantsCopyOf(owner: string): boolean {
    const { group } = this;
    const { assignment, roster } = group.parts;
    const source = assignment.writer || owner;
    if (roster.groups.length === 1 || source === "") return true;
    const hasOwned = group.leadership.promotions > 0;
    return roster.followed.includes(source) || hasOwned || group.isCandidate();
  }

  private steer(): void {
    const { group, term } = this;
    if (term === null) return;
    const { clock, log, roster } = group.parts;
    const { origin } = term;
    const isWanted = this.wantsCopyOf(term.owner) || clock.monotonicMs() < this.guestUntilMs;
    const generation = isWanted ? origin.start.generation : 0;
    group.lineage.adopt(term.owner);
    if (generation === this.generation && (!isWanted || origin.id === this.history)) return;
    const { host, id, port } = roster.members.find((one) => one.id === term.owner)!;
    verify(() => group.leadership.stage === "closed", "an owner's data follows another member");
    verify(() => id === group.election.primary, "the data follows a member that is not elected");
    this.generation = generation;
    this.history = origin.id;
    log(isWanted ? `following ${id}, elected in epoch ${generation}` : "dropping its keys");
    const endpoint = { host, port, member: id, history: origin.id };
    group.order(isWanted ? { kind: "follow", endpoint, origin } : { kind: "drop" });
  }

  /** Tells an owner that hands the group to this member how far the copy has come. */
  report(to: string): void {
    const { group } = this;
    const { assignment, clock, order, service, settings } = group.parts;
    this.guestUntilMs = clock.monotonicMs() + settings.downAfterMs;
    this.steer();
    group.order({ kind: "look" }, ({ keys, bytes }) => {
      const known = group.data.rank;
      // The owner resigns based on this report, so it must cover only durable data.
      order({ kind: "secure" }, ({ isUnsafe }) => {
        const about = { isWriter: assignment.writer === settings.id, isOpen: group.isHeld };
        const rank = isUnsafe || !service.isFit || group.isStopping ? NOTHING : known;
        group.send(to, { verb: "HAS", rank, keys, bytes, ...about });
      });
    });
  }
}
