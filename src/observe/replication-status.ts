/**
 * Fast-changing replication state: doubles in shared memory, written by the thread that keeps the
 * journal or holds its lock, and read by INFO, ROLE, WAIT and every thread's gate.
 */
import { QUORUM_MEMBERS_MAX } from "../limits.ts";
import { SHOWN_GENERATION_BYTES, ShownGeneration } from "./shown-generation.ts";
import { WAIT_REQUESTS_BYTES, WaitRequests } from "./wait-requests.ts";

const NAMES = [
  /** Start and exclusive end offsets of the retained log. */
  "log_start",
  "log_end",
  /** The size of the temporary file with the log that replicas lack. */
  "spilled_bytes",
  /**
   * The log offset after the last write, committed or not. It is tracked even without a backlog.
   */
  "log_changed",
  /** No write after this offset has been acknowledged. It rises before the lease is checked. */
  "log_committed",
  /** See `rankedOffset`; -1 once the log is part of a primary's history again. */
  "frozen_offset",
  /** On a replica: the sum of `dirty`, less the writes of its own clients. */
  "dirty_logged",
  /** 1 if `replica-read-only` has been off since `forgetOwnWrites` last ran. */
  "was_writable",
  /** 1 if a client of this replica has run a flush since then. */
  "was_flushed",
  /** 1 if writes after a failed one have run, so the data matches no offset of the stream. */
  "has_gap",
  /** Replicas last heard from within `min-replicas-max-lag`. */
  "good_replicas",
  /** Unix ms of the last contact with the primary, and of the link's loss (0 while it is up). */
  "primary_heard_at",
  "primary_down_since",
  /** 1 if that link was down at the last promotion. */
  "promoted_without_link",
  /** By the monotonic clock: that last contact, and when the link last went down. */
  "link_heard_at",
  "link_ended_at",
  /** 1 if the primary has answered for two timeouts while the link was down, until it is up. */
  "is_shut_out",
  /** 1 while the primary's replication stream is being received. */
  "primary_is_up",
  /** 1 if the data was replicated from the current primary, perhaps before a restart. */
  "has_primary_data",
  /** 1 while a snapshot that has arrived whole is being loaded. */
  "loads_snapshot",
  /** 1 while a full sync replaces the data. */
  "is_replacing",
  /** A cluster node's last write, noted by a shutdown. The time is 0 while there is none. */
  "last_write_epoch",
  "last_write_ms",
  "last_write_history",
  "last_write_offset",
  /** 1 once a restarted cluster node knows that no replica has newer data. */
  "may_serve_syncs",
  /** The last offset that the main thread has announced to the replicas on the cluster bus. */
  "announced_offset",
  /** Unix ms at which this replica was last in sync with all that its primary had sent. */
  "level_at",
  /** Size of the incoming snapshot (-1: not yet known), and the bytes received. */
  "sync_bytes",
  "sync_received",
  /** Offset up to which the AOF is fsynced; -1 without an AOF. */
  "log_synced",
  /** The offset of the last sync by another thread, which `log_synced` may not show yet. */
  "log_synced_ahead",
  /** Total time for which any thread has had exclusive use of the journal. */
  "journal_lock_ms",
  /** Replicas that count for `min-sync-replicas`, and answer in time. */
  "sync_replicas",
  /** Monotonic ms at which `sync_replicas` last fell below the minimum. */
  "sync_lost_at",
  /** With `min-sync-replicas`: the primary's term (0 for none), and that term's first offset. */
  "sync_term",
  "sync_term_start",
  /** An index into `COMMIT_LIMITS`. */
  "commit_held_by",
  /** An index into `STALLS`. The main thread writes it. */
  "stall",
  /** An index into `LOSSES`. The main thread writes it. */
  "loss",
  /** With scopes: Unix ms of the last request that could see what other owners send. */
  "streams_needed_at",
] as const;

/**
 * What a primary lost while a thread was stuck. Cleared once none is stuck: see
 * `node/role-loss.ts`.
 */
const LOSSES = ["none", "lease", "role"] as const;

export type Loss = (typeof LOSSES)[number];

/** Why a node has been unable to serve writes for a timeout: see `node/service-watch.ts`. */
const STALLS = ["none", "disk", "script", "aof-error", "rdb-error", "read-script"] as const;

export type Stall = (typeof STALLS)[number];

/** What replies can wait for: see `journal/log/commit.ts`. */
const COMMIT_LIMITS = [
  "none",
  "aof-base",
  "settings",
  "lag-notice",
  "sync-replicas",
  "sockets",
  "aof",
  "lease",
] as const;

export type CommitLimit = (typeof COMMIT_LIMITS)[number];

export type ReplicationStatusField = (typeof NAMES)[number];

const INDEX = new Map<ReplicationStatusField, number>(NAMES.map((name, i) => [name, i]));

/** Replicas that can be attached at once. After their rows, each member with scopes has one. */
export const REPLICAS_MAX = 128;
const ROW = 3;

const VALUES: number = NAMES.length + (REPLICAS_MAX + QUORUM_MEMBERS_MAX) * ROW;

export const REPLICATION_STATUS_BYTES: number =
  VALUES * 8 + WAIT_REQUESTS_BYTES + SHOWN_GENERATION_BYTES;

export class ReplicationStatus {
  readonly waitRequests: WaitRequests;
  readonly generation: ShownGeneration;
  private readonly values: Float64Array;

  constructor(buffer: SharedArrayBuffer) {
    this.values = new Float64Array(buffer, 0, VALUES);
    this.waitRequests = new WaitRequests(buffer, VALUES * 8);
    this.generation = new ShownGeneration(buffer, VALUES * 8 + WAIT_REQUESTS_BYTES);
  }

  get(name: ReplicationStatusField): number {
    return this.values[INDEX.get(name)!]!;
  }

  set(name: ReplicationStatusField, value: number): void {
    this.values[INDEX.get(name)!] = value;
  }

  countLocked(ms: number): void {
    this.set("journal_lock_ms", this.get("journal_lock_ms") + ms);
  }

  get commitHeldBy(): CommitLimit {
    return COMMIT_LIMITS[this.get("commit_held_by")]!;
  }

  set commitHeldBy(limit: CommitLimit) {
    this.set("commit_held_by", COMMIT_LIMITS.indexOf(limit));
  }

  get stall(): Stall {
    return STALLS[this.get("stall")]!;
  }

  set stall(stall: Stall) {
    this.set("stall", STALLS.indexOf(stall));
  }

  get loss(): Loss {
    return LOSSES[this.get("loss")]!;
  }

  set loss(loss: Loss) {
    this.set("loss", LOSSES.indexOf(loss));
  }

  /**
   * The offset that elections compare. It is `logEnd`, except after a restart: until the member
   * leads or follows, it stays at the offset loaded from disk. Otherwise logged messages and
   * expiries would make stale data look newer.
   */
  rankedOffset(logEnd: number = this.get("log_end")): number {
    const frozen = this.get("frozen_offset");
    return frozen < 0 ? logEnd : frozen;
  }

  /** Records a replica's acknowledgement: its applied and fsynced offsets. */
  heard(row: number, offset: number, synced: number, unixMs: number): void {
    const at = NAMES.length + row * ROW;
    this.values[at] = offset;
    this.values[at + 1] = synced;
    this.values[at + 2] = unixMs;
  }

  /** The replica's applied offset, or -1 before its first acknowledgement. 0 is a valid offset. */
  appliedBy(row: number): number {
    return this.values[NAMES.length + row * ROW]!;
  }

  /** Like `appliedBy`, in the form that INFO, ROLE and the metrics report. */
  shownOffset(row: number): number {
    return Math.max(0, this.appliedBy(row));
  }

  syncedBy(row: number): number {
    return this.values[NAMES.length + row * ROW + 1]!;
  }

  /** Unix milliseconds. */
  heardAt(row: number): number {
    return this.values[NAMES.length + row * ROW + 2]!;
  }
}
