/** A group's data as the main thread knows it from the last report, and its rank in elections. */
import { mark } from "../base/mark.ts";
import type { Roster } from "../config/roster.ts";
import type { Holding, Report } from "../replication/groups/group-data.ts";
import { NOTHING, type Rank } from "../replication/rank.ts";
import type { Service } from "../topology/service.ts";
import type { ElectionSettings } from "./election.ts";
import type { ScopeChange } from "./scope-change.ts";

/** What `elect.meta` says of files that have no position notes. */
export type SavedData = {
  readonly generation: number;
  readonly hasLed: boolean;
  /** This member's files have had position notes, so a file without them has a foreign offset. */
  readonly hadNotes?: boolean;
};

export type DataParts = {
  readonly listed: { readonly prefix: string };
  readonly roster: Roster;
  readonly settings: ElectionSettings;
  readonly service: Service;
  /** How long the others should wait for a slow command on this member. */
  delayLimitMs(): number;
};

export class RankedData {
  rank: Rank = NOTHING;
  /** A member stands and votes only when its data is ready. */
  state: Report["state"] = "loading";
  isIntact = false;
  isTorn = false;
  /** Until the files are loaded, they may have keys. */
  contents: { readonly hasCopy: boolean; readonly hasKeys: boolean } = {
    hasCopy: true,
    hasKeys: true,
  };
  /** Null unless the data is ranked by the earlier scopes. */
  scopeChange: ScopeChange | null = null;
  /** A generation from before the prefix was removed and added again; 0 for none. */
  outdated = 0;
  private readonly parts: DataParts;
  /** Time since the last report in which the data was not held up, in heartbeat steps. */
  private delayMs = 0;

  constructor(parts: DataParts) {
    this.parts = parts;
  }

  tick(): void {
    this.delayMs += this.parts.settings.heartbeatMs;
  }

  /** `scopeChange` must already fit the report. */
  take(report: Report, saved: SavedData): void {
    const { hasKeys, state } = report;
    this.isTorn = report.isTorn;
    this.isIntact = report.isIntact === true;
    this.state = state;
    if (state !== "held up") this.delayMs = 0;
    this.rank = this.rankOf(report, saved);
    if (state !== "loading") this.contents = { hasCopy: this.rank.generation > 0, hasKeys };
  }

  /**
   * False if more may have arrived than `rank` says, for example while the first thread is busy.
   */
  isRanked(isFollowing: boolean): boolean {
    const hasCopy = this.rank.generation > 0 || isFollowing;
    const isCurrent = this.delayMs < this.parts.settings.downAfterMs / 2;
    return this.state === "ready" && (isCurrent || !hasCopy);
  }

  /** For a member whose data is not ranked: it can be expected to be soon. */
  get isWorthAwaiting(): boolean {
    const { delayLimitMs, service } = this.parts;
    if (this.delayMs >= delayLimitMs()) mark("a busy member stops holding up the election");
    return this.state === "loading" || (this.delayMs < delayLimitMs() && !service.isHung);
  }

  private rankOf({ generation, offset, unranked }: Holding, saved: SavedData): Rank {
    if (generation > 0) return generation === this.outdated ? NOTHING : { generation, offset };
    if (this.scopeChange !== null) return this.scopeChange.rank(this.parts.listed.prefix === "");
    if (unranked === "none") return NOTHING;
    const { roster } = this.parts;
    // A server that brings its files into a new quorum outranks the empty members.
    if (unranked === "foreign" || saved.generation === 0)
      return { generation: 0, offset: "foreign" };
    // Files of an earlier release record their offset only at shutdown, and never for scopes.
    const isKnown = roster.groups.length === 1 && offset > 0 && !saved.hadNotes;
    const unknown = saved.hasLed ? "unknown-owner" : "unknown-follower";
    return { generation: saved.generation, offset: isKnown ? offset : unknown };
  }
}
