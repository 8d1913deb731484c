/**
 * Decides when a reply may be sent. Each limit yields a log offset, and the commit point is the
 * lowest of these offsets. INFO names the limit that holds the commit point back.
 *
 *   limit          a write waits until                      its client, if that stalls
 *   aof-base       the append-only file has a base          closed if the file fails
 *   settings       this thread knows the current settings   waits for the next turn
 *   lag-notice     lagging replicas were told on the bus    waits for the main thread
 *   sync-replicas  `min-sync-replicas` have confirmed it    closed if too few are left
 *   sockets        the kernel has it for every follower     answered once the socket is full
 *   aof            the file has it; `always`: the disk      closed if the file fails
 *   lease          the lease is seen to hold after that     closed if the lease is lost
 *
 * `server/session/held-replies.ts` closes the clients. Any thread can pass `sockets`, `aof` and
 * `lease` (`committer.ts`); while another limit applies, only the journal's owner commits. In an
 * embedded store that thread may not run at all: see `replica-lag.ts`.
 */
import { assert } from "../../base/assert.ts";
import type { CommitLimit } from "../../observe/replication-status.ts";
import type { ThreadContext } from "../../server/context.ts";
import type { AppendFile } from "../aof/append-file.ts";
import type { LeaseCheck } from "./lease-check.ts";
import type { StreamLog } from "./stream-log.ts";

/** The limits that replication sets. A limit that delays no write returns at least `logEnd`. */
export type ReplicationLimits = {
  noticedOffset(logEnd: number): number;
  confirmedOffset(logEnd: number): number;
  /** True if a lag notice must precede the next commit, even if no socket is full. */
  readonly owesNotice: boolean;
  /** For the assertion: recounts whether `min-sync-replicas` replicas have this offset. */
  isConfirmed(offset: number): boolean;
};

export type CommitParts = {
  readonly context: ThreadContext;
  readonly log: StreamLog;
  readonly leaseCheck: LeaseCheck;
  readonly reader: { readonly owesCommit: boolean };
  /**
   * `hasLogged` is false if all pending writes come from a writable replica's own clients. Such
   * writes are not replicated.
   */
  readonly merge: { readonly hasLogged: boolean };
  awaitsBase(needsSync: boolean): boolean;
};

export class CommitLimits {
  /** Null until there is a backlog. */
  replication: ReplicationLimits | null = null;
  /** As of the last `update`, writes up to `offset` may be acknowledged; `heldBy` is the limit. */
  offset = -1;
  heldBy: CommitLimit = "none";
  private readonly parts: CommitParts;
  private shown: CommitLimit = "none";

  constructor(parts: CommitParts) {
    this.parts = parts;
  }

  update(file: AppendFile | null, needsSync: boolean): void {
    const { awaitsBase, context, leaseCheck, log, merge, reader } = this.parts;
    const { replication } = this;
    this.offset = log.end;
    this.heldBy = "none";
    if (awaitsBase(needsSync)) this.lower("aof-base", -1);
    // The writes may have run under a `min-sync-replicas` that this thread does not know yet.
    else if (context.controlLog.isBehind() && reader.owesCommit) this.lower("settings", -1);
    else {
      if (replication !== null && merge.hasLogged) {
        this.lower("lag-notice", replication.noticedOffset(log.end));
        this.lower("sync-replicas", replication.confirmedOffset(log.end));
      }
      this.lower("sockets", log.unsentFrom);
      if (file !== null) this.lower("aof", needsSync ? file.syncedOffset : file.offset);
    }
    const { replicationStatus: status } = context;
    if (this.offset > status.get("log_committed")) status.set("log_committed", this.offset);
    // Checked last, since the process may stall at any earlier point.
    if (leaseCheck.allowsCommit(this.offset)) return;
    this.offset = -1;
    this.heldBy = "lease";
  }

  /**
   * True if other threads may commit: under the current settings, only the file, the sockets and
   * the lease can delay the next writes.
   */
  get areDelegable(): boolean {
    const { awaitsBase, context, leaseCheck } = this.parts;
    if (context.syncGuard.needed > 0 || context.replication.primary !== null) return false;
    return !awaitsBase(true) && !this.replication?.owesNotice && leaseCheck.settledLosses >= 0;
  }

  private lower(limit: CommitLimit, offset: number): void {
    if (offset >= this.offset) return;
    this.offset = offset;
    this.heldBy = limit;
  }

  /** Asserts that the writes up to `offset` may be acknowledged. Call just before the commit. */
  assertSafe(offset: number): void {
    const { context, leaseCheck, log, merge } = this.parts;
    assert(offset <= log.end, "a commit past the end of the log");
    if (context.syncGuard.needed === 0)
      assert(offset <= leaseCheck.leasedOffset, "a commit without a lease");
    else if (this.replication !== null && merge.hasLogged)
      assert(this.replication.isConfirmed(offset), "a commit without the synchronous replicas");
  }

  /** Publishes the limit that replies wait for. */
  show(isAnyWaiting: boolean): void {
    // A replica's own writes have no offset, and wait only for the file.
    const limit = !isAnyWaiting ? "none" : this.heldBy === "none" ? "aof" : this.heldBy;
    if (limit !== this.shown) this.parts.context.replicationStatus.commitHeldBy = limit;
    this.shown = limit;
  }
}
