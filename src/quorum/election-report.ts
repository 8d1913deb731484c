/** Tells the operator what a group's election waits for, and which members lag. */
import type { Roster } from "../config/roster.ts";
import type { Report } from "../replication/groups/group-data.ts";
import type { Rank } from "../replication/rank.ts";
import type { Election, ElectionSettings } from "./election.ts";
import type { ScopeChange } from "./scope-change.ts";

export type ReportedGroup = {
  readonly election: Election;
  readonly parts: {
    readonly roster: Roster;
    readonly settings: ElectionSettings;
    readonly links: { isMismatched(id: string): boolean };
    log(text: string): void;
  };
  readonly data: { readonly state: Report["state"]; readonly scopeChange: ScopeChange | null };
  readonly hasJoined: boolean;
  readonly unrelatedIds: readonly string[];
  readonly loadingIds: readonly string[];
  rank(): Rank;
};

export class ElectionReport {
  /** The members that the election waits for, and how to end that; empty for none. */
  waitText = "";
  /** See `Election.laggingMembers`. */
  lagging: readonly string[] = [];
  private readonly group: ReportedGroup;

  constructor(group: ReportedGroup) {
    this.group = group;
  }

  /** Logs what is new. */
  update(): void {
    const { election, parts } = this.group;
    const text = this.describeWait();
    if (text !== "" && text !== this.waitText) parts.log(text);
    this.waitText = text;
    const lagging = election.laggingMembers;
    const ids = lagging.filter((id) => !this.lagging.includes(id));
    if (ids.length > 0 && election.hasPrimary)
      parts.log(`${ids.join(", ")} cannot keep up with the owner: check the replication link`);
    this.lagging = lagging;
  }

  private describeWait(): string {
    const { data, election, parts, unrelatedIds } = this.group;
    const unrelated = unrelatedIds.join(", ");
    if (unrelated && data.state !== "loading")
      return (
        `this member and ${unrelated} have unrelated data, because empty members founded the quorum anew. ` +
        "To keep this member's data, stop all members that lack it, empty their folders, and start them. " +
        "To give it up, do that with this member and any that share its data"
      );
    if (election.hasPrimary) return "";
    const { links, settings } = parts;
    const mismatched = settings.others.filter((id) => links.isMismatched(id)).join(", ");
    if (mismatched)
      return `waiting for members that run with another secret, other settings or too old a release, and may still take writes: ${mismatched}. Give all members the same`;
    const { host, port } = parts.roster.self;
    const remedy = `Start them, or give up their data with: FAILOVER TO ${host} ${port} FORCE TIMEOUT 1000`;
    const unheard = data.scopeChange?.missing.join(", ");
    if (unheard)
      return `the prefixes have changed; waiting to hear what ${unheard} had before. ${remedy}`;
    if (data.state !== "ready") return "";
    if (election.awaited()?.reason === "loading")
      return `waiting for ${this.group.loadingIds.join(", ")} to finish loading or a slow command`;
    const needed = election.neededMembers.join(", ");
    return (
      needed && `${this.waitCause}waiting for members that may have more data: ${needed}. ${remedy}`
    );
  }

  private get waitCause(): string {
    const { hasShorterList, trail } = this.group.election;
    if (hasShorterList) return "the member list has become shorter; ";
    if (this.group.hasJoined || !trail.isBelowFloor(this.group.rank())) return "";
    return "this member has started from a snapshot or AOF that is too old; ";
  }
}
