/** What an election group is built from, and what it keeps on disk. */

import type { ListedGroup } from "../config/roster.ts";
import type { Clock, RandomSource, Timers } from "../env/env.ts";
import type { DataOrder, Report } from "../replication/groups/group-data.ts";
import type { CommitLease } from "../topology/commit-lease.ts";
import type { ElectionEvent } from "../topology/election-event.ts";
import type { Assignment } from "./assignment.ts";
import type { Vote } from "./election.ts";
import type { GroupFile } from "./group-file.ts";
import type { SavedLineage } from "./lineage.ts";
import type { Mesh } from "./mesh.ts";
import type { GroupMessage } from "./message.ts";
import type { Landmark } from "./primary-trail.ts";
import type { DataParts, SavedData } from "./ranked-data.ts";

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
  readonly links: Pick<Mesh, "isLinked" | "isMismatched" | "seemsCrashed" | "hasRestarted">;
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
