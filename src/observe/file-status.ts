/**
 * Persistence status for INFO and LASTSAVE: one row of doubles in shared memory, written by the
 * single thread that is loading or saving. Each thread has one more double, for its blocking disk
 * call.
 */
import { THREADS_MAX } from "../limits.ts";

const NAMES = [
  /** Start of the current load in Unix seconds, or 0. */
  "loading_since",
  /**
   * 1 while a full sync has flushed the old data but not loaded the new. The files are unchanged.
   */
  "emptied",
  "loading_bytes",
  "loaded_bytes",
  "loaded_keys",
  /** Keys of the last file that had expired when they were read. */
  "expired_keys",
  /** Unix seconds of the last snapshot, or of startup if there has been none. */
  "saved_at",
  /** Not 0 if the last snapshot was abandoned or could not be written. */
  "save_failed",
  /** 1 while writes are refused for that reason. */
  "save_refusing",
  /** Snapshots that could not be written since the last good one. */
  "save_failures",
  /** Unix seconds of the last try. */
  "tried_at",
  /** Seconds that the last snapshot took, -1 before the first one. */
  "save_seconds",
  /** Start of the current snapshot in Unix seconds, or 0. */
  "saving_since",
  /** Names the temporary file of the snapshot that began last. */
  "saving_id",
  /** Snapshots taken for FLUSHALL and full syncs. Each supersedes the one in progress. */
  "flush_saves",
  /** Calls of BGSAVE CANCEL. Each ends the snapshot that is under way. */
  "save_cancels",
  /** 1 while a snapshot is taken for replicas. */
  "syncing",
  "saves",
  /** 1 while the AOF is on. */
  "log_on",
  /** 1 once the AOF has a base file, without which it is incomplete. */
  "log_whole",
  /** `Disk.identityOf` the AOF's folder at the start. */
  "log_folder_id",
  /** 1 if the AOF was re-enabled before it had shut down: its files may be gone or moved. */
  "log_restarts",
  /** 1 while the AOF cannot be written. */
  "log_failed",
  /** 1 from a failed fsync until a rewrite replaces the file. */
  "log_damaged",
  /** How long the AOF has waited for the disk without any background call returning. */
  "log_wait_ms",
  /** Not 0 while a thread waits until all that was logged is on the disk. */
  "flush_asked",
  /** The attempt at a shutdown that counts, and the one that stopped the writes. */
  "shutdown_attempt",
  "frozen_by",
  /** The last attempt to begin a final snapshot (0 if that has failed), and to finish one. */
  "final_save_begun",
  "final_save_done",
  /** Not 0 while an AOF that the start did not load is in place: see `opening/unread-log.ts`. */
  "unread_log",
  /** 1 once CONFIG SET has named a `dir` or `dbfilename`. */
  "snapshot_moved",
  /** The AOF's size now, and after the last rewrite or at startup. */
  "log_bytes",
  /** Bytes waiting to be written to the AOF, and 1 during a background fsync. */
  "log_unwritten",
  "log_syncing",
  "log_base_bytes",
  /** 1 if a client has asked for a rewrite that has not begun. */
  "rewrite_asked",
  /** Start of the current AOF rewrite in Unix seconds, or 0. */
  "rewriting_since",
  /** Seconds that the last rewrite took, -1 before the first one. */
  "rewrite_seconds",
  /** Rewrites that have failed since the last good one. */
  "rewrite_failures",
  "rewrites",
  /** The latest snapshot's keys written, total keys, and peak copy-on-write memory. */
  "snapshot_keys",
  "snapshot_total",
  "snapshot_peak",
  /** Peak copy-on-write memory of the last finished snapshot of each kind. */
  "save_peak",
  "rewrite_peak",
  /** The value of `dirty` at the last snapshot. */
  "saved_changes",
] as const;

export type FileStatusField = (typeof NAMES)[number];

const INDEX = new Map<FileStatusField, number>(NAMES.map((name, i) => [name, i]));

export const FILE_STATUS_BYTES: number = (NAMES.length + THREADS_MAX) * 8;

export class FileStatus {
  private readonly values: Float64Array;

  constructor(buffer: SharedArrayBuffer) {
    this.values = new Float64Array(buffer);
  }

  get(name: FileStatusField): number {
    return this.values[INDEX.get(name)!]!;
  }

  beginLoad(unixSeconds: number, bytes: number): void {
    this.set("loading_bytes", bytes);
    this.set("loaded_bytes", 0);
    this.set("loading_since", unixSeconds);
  }

  /** The AOF holds the whole dataset. */
  get isLogWhole(): boolean {
    return this.get("log_whole") !== 0 && this.get("log_restarts") === 0;
  }

  /** The AOF needs a rewrite before it holds the dataset. */
  get needsLogBase(): boolean {
    return !this.isLogWhole || this.get("log_damaged") !== 0;
  }

  /** ID of the disk call that blocks the thread, unique within that thread; 0 if none. */
  blockedCall(thread: number): number {
    return this.values[NAMES.length + thread]!;
  }

  setBlockedCall(thread: number, call: number): void {
    this.values[NAMES.length + thread] = call;
  }

  set(name: FileStatusField, value: number): void {
    this.values[INDEX.get(name)!] = value;
  }
}
