/** The control log's entries: changes to state other than keys, which every thread applies. */

import type { SlotRange } from "../../../base/slot-ranges.ts";
import type { ReplicationView } from "../../../commands/core/hosts/replication.ts";
import type { Change } from "../../../config/config.ts";
import type { TlsOptions } from "../../../env/sockets/tls/tls-context.ts";
import type { HotKeyTracking } from "../../../observe/hot-keys.ts";
import type { ClusterRow, FormerCluster } from "../../../topology/cluster-map.ts";
import type { GroupsView } from "../../../topology/group-map.ts";

/** A load in which all threads take part: see journal/load/load-queue.ts. */
export type SharedLoad = {
  readonly buffer: SharedArrayBuffer;
  /** The keys go to the staged databases. */
  readonly isStaged: boolean;
  readonly keepsExpired: boolean;
};

export type ControlEntry =
  /** `tls` has the certificates that were read for these changes. */
  | { kind: "config"; changes: Change[]; tls?: TlsOptions | undefined }
  | { kind: "active-expire"; on: boolean }
  /** Applies rules to a user in order, creating the user if needed. */
  | { kind: "user"; name: string; rules: readonly string[] }
  | { kind: "user-gone"; name: string }
  /** Migrating slots. `isArriving`: their keys are not all here yet. `isHeld`: commands wait. */
  | { kind: "slots-move"; ranges: readonly SlotRange[]; isArriving: boolean; isHeld: boolean }
  /** The slots in which this node's keys are only copies of another shard's. */
  | { kind: "foreign-copies"; ranges: readonly SlotRange[] }
  | { kind: "cron-paused"; on: boolean }
  | { kind: "debug-in-scripts"; on: boolean }
  | { kind: "replication"; changes: Partial<ReplicationView> }
  /** Sets or clears a reason to refuse commands; see gate.ts. */
  | { kind: "reason"; reason: number; on: boolean; text: string }
  /** Directs changes to this journal buffer, which `thread` reads. Null stops logging. */
  | { kind: "journal"; ring: SharedArrayBuffer | null; thread: number }
  /** Asks the other threads to help `thread` with a load. */
  | { kind: "load"; load: SharedLoad; thread: number }
  /** The memory through which all threads replay a log: see journal/replay/parallel-replay.ts. */
  | { kind: "replay"; batch: SharedArrayBuffer }
  /** Holds writes because the process is about to exit, or releases them. */
  | { kind: "freeze"; on: boolean }
  /** The kernel's OOM score before any directive changed it: see `oom-score.ts`. */
  | { kind: "oom-score"; before: number | null }
  /** Statistics were set to zero. */
  | { kind: "stats-reset" }
  | { kind: "hot-keys"; tracking: HotKeyTracking | null }
  /** Times use the monotonic clock, which all threads share. */
  | { kind: "pause"; nowMs: number; endMs: number; isAll: boolean }
  | { kind: "unpause" }
  /**
   * A node that is losing slots, or was just elected, holds writes until `endMs`; 0 ends the pause.
   */
  | { kind: "failover-pause"; endMs: number }
  /** All nodes of the Redis Cluster, this one first. */
  | { kind: "cluster"; nodes: readonly ClusterRow[]; former?: FormerCluster }
  /** Which member of a quorum writes which keys. */
  | { kind: "groups"; view: GroupsView }
  /** This member has lost the primary role, so its clients must find the new primary. */
  | { kind: "close-clients" }
  /** Slots that have moved from this node's cluster shard (its primary and replicas) to another. */
  | { kind: "slots-left"; slots: readonly number[] }
  /** The number of sessions running MONITOR on a thread. */
  | { kind: "monitors"; thread: number; sessions: number };
