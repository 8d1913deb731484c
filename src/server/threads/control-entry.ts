/** What the control log carries: changes of what is not keys, which every thread applies. */

import type { SlotRange } from "../../base/slot-ranges.ts";
import type { ReplicationView } from "../../commands/server/replication-host.ts";
import type { Change } from "../../config/config.ts";
import type { HotKeyTracking } from "../../observe/hot-keys.ts";
import type { ClusterRow } from "../../topology/cluster-map.ts";
import type { GroupsView } from "../../topology/group-map.ts";

/** A load in which all threads take part: see journal/load-queue.ts. */
export type SharedLoad = {
  readonly buffer: SharedArrayBuffer;
  /** The keys go to the staged databases. */
  readonly isStaged: boolean;
  readonly keepsExpired: boolean;
};

export type ControlEntry =
  | { kind: "config"; changes: Change[] }
  | { kind: "active-expire"; on: boolean }
  /** Rules for a user, in the order in which they count; it is made if there is none. */
  | { kind: "user"; name: string; rules: readonly string[] }
  | { kind: "user-gone"; name: string }
  /** The slots of the migration under way: their keys are not all here yet; commands wait. */
  | { kind: "slots-move"; ranges: readonly SlotRange[]; isArriving: boolean; isHeld: boolean }
  | { kind: "cron-paused"; on: boolean }
  | { kind: "debug-in-scripts"; on: boolean }
  /** What is new about replication. */
  | { kind: "replication"; changes: Partial<ReplicationView> }
  /** A reason to refuse commands holds, or does not any more; see gate.ts. */
  | { kind: "reason"; reason: number; on: boolean; text: string }
  /** Changes go to this ring, which a thread reads; null: to none. */
  | { kind: "journal"; ring: SharedArrayBuffer | null; thread: number }
  /** The other threads are to help this one with a load. */
  | { kind: "load"; load: SharedLoad; thread: number }
  /** Commands that write wait, since the process is about to end, or do not any more. */
  | { kind: "freeze"; on: boolean }
  /** See `oom-score.ts`. */
  | { kind: "oom-score"; before: number | null }
  /** Statistics were set to zero. */
  | { kind: "stats-reset" }
  | { kind: "hot-keys"; tracking: HotKeyTracking | null }
  /** Times of the monotonic clock, which is the same in all threads. */
  | { kind: "pause"; nowMs: number; endMs: number; isAll: boolean }
  | { kind: "unpause" }
  /** A node that is losing slots, or was just elected, holds writes until then; 0 ends that. */
  | { kind: "failover-pause"; endMs: number }
  /** All nodes of the Redis Cluster, this one first. */
  | { kind: "cluster"; nodes: readonly ClusterRow[] }
  /** Who writes what among the members of a quorum. */
  | { kind: "groups"; view: GroupsView }
  /** This member has lost the primary's role, and its clients are to look for the new one. */
  | { kind: "close-clients" }
  /** Slots that this shard had, and another has now. */
  | { kind: "slots-left"; slots: readonly number[] }
  /** So many sessions of a thread run MONITOR. */
  | { kind: "monitors"; thread: number; sessions: number };
