/**
 * The append-only file as a reader of the log: appends new bytes, syncs them according to
 * `appendfsync`, and switches files when the log is rewritten.
 *
 * Writes block until the kernel has the bytes, as in Redis. Syncs run in the background, one at a
 * time, while writes continue. With `always` and a fast disk, a sync blocks instead, which saves
 * two thread switches per commit. With `min-sync-replicas` it stays in the background.
 *
 * If a write fails, the log keeps the missing bytes; a second later the file is truncated to its
 * last good size and writing resumes. If a rewrite has finished its base by then, the base replaces
 * the file, which may never have room again.
 *
 * A failed sync is final. The kernel may have dropped the pages that it could not write, and the
 * next sync succeeds without them. So the file is never opened again, and only a base replaces it.
 *
 * `take` and `syncNow` do I/O and nothing else, so they may run within a script. Everything that
 * calls back happens in `advance`.
 */

import { assert } from "../../base/assert.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { type Disk, type DiskFile, type Done, FAST_SYNC_MS } from "../../env/files/disk.ts";
import type { LogReader, StreamLog } from "../log/stream-log.ts";

export const RETRY_MS = 1000;
export const SYNC_EVERY_MS = 1000;

export type SyncPolicy = "always" | "everysec" | "no";

export type AppendHost = {
  readonly policy: SyncPolicy;
  /**
   * Replies also wait for replicas, so this thread must stay free to read their acknowledgements.
   */
  readonly awaitsReplicas: boolean;
  nowMs(): number;
  /** Asks the host to call `advance` soon. */
  wake(): void;
  /** `offset` or `syncedOffset` may have moved. */
  advanced(): void;
  /** Reports why the file cannot be written, or null once it has recovered. */
  failed(error: string | null): void;
  /** Reports a failed sync of the file at `path`. This callback may run within a script. */
  damaged(path: string): void;
};

/** A switch to another file at a given log offset. */
export type Turnover = {
  readonly offset: number;
  readonly path: string;
  /** Called once this file is complete up to `offset`, before the next file is created. */
  prepare(done: Done): void;
  /** Whether `replace` may be called. */
  mayReplace(): boolean;
  /**
   * Called instead of `prepare` if the current file has failed. Installs a base that covers the log
   * up to `offset`, so that the failed file is not needed.
   */
  replace(done: Done): void;
  /** Called if `prepare` or `replace` fails. True keeps the current file; false retries. */
  mayGiveUp(): boolean;
  /** On success, writing moves to the next file; after an error it stays with this one. */
  readonly done: Done;
};

/** Waits until the log up to `offset` and the first `notes` notes are on disk. */
type SyncWaiter = { readonly offset: number; readonly notes: number; readonly done: Done };

/**
 * Bytes that are not part of the log, to be inserted into the file at a log offset. `bytes` is null
 * while the note is only reserved.
 */
type Note = { readonly offset: number; bytes: Uint8Array | null };

export class AppendFile implements LogReader {
  /** The file holds the log up to this offset. */
  offset: number;
  readonly mustHaveAll = true;
  readonly hasCopied = true;
  /** Bytes in the current file. */
  size: number;
  /** The log is durable up to this offset. */
  syncedOffset: number;
  private readonly disk: Disk;
  private readonly log: StreamLog;
  private readonly host: AppendHost;
  private path: string;
  /** Null while the file cannot be written. */
  private file: DiskFile | null = null;
  private state: "idle" | "syncing" | "turningOver" | "closed" = "idle";
  private error: string | null = null;
  /** Why a sync of the current file failed, or null. Data after `syncedOffset` may be lost. */
  private syncError: string | null = null;
  /** The last error that was reported to the host. */
  private reported: string | null = null;
  private triedMs = 0;
  private syncedMs: number;
  /** The last sync was made by another thread, and was slow. */
  private wasSlow = false;
  private readonly notes: Note[] = [];
  /** Writes so far, and how many of them are synced. */
  private writes = 0;
  private syncedWrites = 0;
  private writtenNotes = 0;
  private syncedNotes = 0;
  private turnover: Turnover | null = null;
  /** The number of notes that precede the turnover. */
  private turnoverNotes = 0;
  /** In ascending order. */
  private readonly waiters: SyncWaiter[] = [];

  /** Appends future log bytes after the first `size` bytes of the file. */
  constructor(disk: Disk, log: StreamLog, path: string, size: number, host: AppendHost) {
    this.disk = disk;
    this.log = log;
    this.host = host;
    this.path = path;
    this.size = size;
    this.offset = log.end;
    this.syncedOffset = log.end;
    this.syncedMs = host.nowMs();
    this.open();
    this.report();
  }

  private open(): void {
    const opened = this.disk.openOutput(this.path, this.size);
    if (opened.ok) this.file = opened.file;
    else this.fail(opened.error);
  }

  private fail(error: string): void {
    this.triedMs = this.host.nowMs();
    this.letGoOfFile();
    this.error = this.syncError ?? error;
  }

  /** A sync of the current file has failed, in this process or in an earlier one. */
  failSync(error: string): void {
    if (this.syncError === null) this.host.damaged(this.path);
    this.syncError ??= error;
    this.fail(error);
  }

  /** True after a failed sync. Logging resumes only once a rewrite has replaced the file. */
  get isDamaged(): boolean {
    return this.syncError !== null;
  }

  /**
   * Closes the file. If a background call is running, that call closes the file when it returns.
   */
  private letGoOfFile(): void {
    if (this.state === "idle") this.file?.close();
    this.file = null;
  }

  get isDirty(): boolean {
    return this.writes !== this.syncedWrites;
  }

  private get isAtTurnover(): boolean {
    return this.turnover?.offset === this.offset && this.writtenNotes >= this.turnoverNotes;
  }

  /** Writes new bytes, starts a sync or turnover if one is due, and reports the results. */
  advance(): void {
    if (this.state === "closed") return;
    this.writeAll();
    if (!this.isDirty && !this.isDamaged) this.syncedOffset = this.offset;
    else if (this.mayBlock) this.syncNow();
    const { file } = this;
    if (this.state === "idle" && file !== null) {
      if (this.isSyncDue()) this.sync(file);
      else if (this.isAtTurnover) this.turnOver(this.turnover!.prepare, () => file.close());
      // Clear the error of a failed sync or turnover here. Clients cannot write while it is set, so
      // no later append would clear it.
      else this.error = null;
    }
    this.report();
  }

  private report(): void {
    const { error, waiters } = this;
    if (error !== this.reported) {
      this.reported = error;
      this.host.failed(error);
    }
    this.host.advanced();
    while (waiters.length > 0 && this.hasSynced(waiters[0]!)) waiters.shift()!.done(null);
    if (this.file === null) for (const { done } of waiters.splice(0)) done(error);
  }

  private hasSynced({ notes, offset }: SyncWaiter): boolean {
    return this.syncedOffset >= offset && this.syncedNotes >= notes;
  }

  private get mayBlock(): boolean {
    const { awaitsReplicas, policy } = this.host;
    return this.state === "idle" && policy === "always" && !awaitsReplicas && this.syncsFast;
  }

  get syncsFast(): boolean {
    return !this.wasSlow && !!this.file?.syncsFast();
  }

  /**
   * Lends the file's descriptor: see `Lendable`. Returns -1 unless the next bytes of the log can
   * simply be appended.
   */
  lend(recall: () => void): number {
    const isPlain = this.hasAll && this.error === null && this.turnover === null;
    return isPlain && this.file !== null ? this.file.lend(recall) : -1;
  }

  /** Records that other threads have written the log up to `offset`, adding `bytes` to the file. */
  adoptWrites(offset: number, bytes: number): void {
    this.offset = offset;
    this.size += bytes;
    if (bytes > 0) this.writes++;
  }

  /** Another thread has synced all writes. */
  adoptSync(tookMs: number): void {
    if (this.file === null) return;
    this.synced(this.offset, this.writes, this.writtenNotes);
    this.wasSlow = tookMs > FAST_SYNC_MS;
  }

  /**
   * Recovers from another thread's failed write. A null `error` means that the thread died during a
   * call.
   */
  repair(error: string | null): void {
    if (error !== null) this.fail(error);
    else if (this.file !== null) {
      this.letGoOfFile();
      this.open();
    }
  }

  private isSyncDue(): boolean {
    if (!this.isDirty) return false;
    // Sync before a turnover, since the next file is useless without the end of this one.
    if (this.isAtTurnover || this.waiters.length > 0 || this.error !== null) return true;
    const { policy } = this.host;
    if (policy !== "everysec") return policy === "always";
    return this.host.nowMs() - this.syncedMs >= SYNC_EVERY_MS;
  }

  take(): number {
    this.writeAll();
    this.host.wake();
    // Report 0 bytes consumed, since `writeAll` has already advanced the offset.
    return 0;
  }

  /** Writes this file's pending log bytes, with the notes at their offsets. */
  private writeAll(): void {
    const { log, notes } = this;
    while (this.file !== null && !this.isAtTurnover) {
      const note = notes[0];
      if (note?.offset === this.offset) {
        if (note.bytes === null || !this.write(this.file, note.bytes)) return;
        notes.shift();
        this.writtenNotes++;
        continue;
      }
      const end = Math.min(log.end, note?.offset ?? log.end, this.turnover?.offset ?? log.end);
      if (end === this.offset) return;
      const bytes = log.slice(this.offset, end);
      if (this.write(this.file, this.withoutAsides(bytes))) this.offset += bytes.length;
    }
  }

  /** The next bytes of the log, without the parts that are only for replicas. */
  private withoutAsides(bytes: Uint8Array): Uint8Array {
    const { log, offset } = this;
    const end = offset + bytes.length;
    if ((log.asideAt(offset)?.start ?? end) >= end) return bytes;
    const kept = new Uint8Array(bytes.length);
    let length = 0;
    for (let at = offset; at < end;) {
      const aside = log.asideAt(at) ?? { start: end, end };
      const part = bytes.subarray(at - offset, Math.max(aside.start, at) - offset);
      kept.set(part, length);
      length += part.length;
      at = aside.end;
    }
    return kept.subarray(0, length);
  }

  /** Writes text that is not part of the log to the file, at the log's current end. */
  note(text: string): void {
    this.insert(latin1Bytes(text));
    this.advance();
  }

  /** Queues a note at the log's current end. The next `take` or `advance` writes it. */
  insert(bytes: Uint8Array): void {
    this.log.claim();
    this.notes.push({ offset: this.log.end, bytes });
  }

  /**
   * Reserves a note at the log's current end, and returns the function that supplies its bytes.
   * Until that is called, nothing after the note is written to the file.
   */
  reserve(): (bytes: Uint8Array) => void {
    const note: Note = { offset: this.log.end, bytes: null };
    this.notes.push(note);
    return (bytes) => {
      note.bytes = bytes;
      this.take();
    };
  }

  /** The number of notes so far, written or pending. */
  get noteCount(): number {
    return this.writtenNotes + this.notes.length;
  }

  /** The number of notes that are synced or, without `needsSync`, written. */
  keptNotes(needsSync: boolean): number {
    return needsSync ? this.syncedNotes : this.writtenNotes;
  }

  /** The kernel has the whole log and all notes. */
  get hasAll(): boolean {
    return this.offset === this.log.end && this.notes.length === 0;
  }

  get isSyncing(): boolean {
    return this.state === "syncing";
  }

  get isFailing(): boolean {
    return this.error !== null;
  }

  /** Log bytes waiting to be written; 0 while the disk is failing. */
  get lag(): number {
    return this.error === null ? this.log.end - this.offset : 0;
  }

  private write(file: DiskFile, bytes: Uint8Array): boolean {
    if (bytes.length === 0) return true;
    const error = file.appendNow(bytes);
    if (error !== null) {
      this.fail(error);
      return false;
    }
    this.writes++;
    this.size += bytes.length;
    return true;
  }

  private sync(file: DiskFile): void {
    const { offset, writes, writtenNotes } = this;
    this.syncedMs = this.host.nowMs();
    this.begin(
      "syncing",
      (done) => file.sync(done),
      () => this.synced(offset, writes, writtenNotes),
    );
  }

  /** Blocks until the written bytes are synced. */
  syncNow(): void {
    if (this.file === null) return;
    const error = this.isDirty ? this.file.syncNow() : null;
    if (error === null) this.synced(this.offset, this.writes, this.writtenNotes);
    else this.failSync(error);
  }

  private synced(offset: number, writes: number, notes: number): void {
    // `syncNow` may have overtaken a sync in the background.
    if (writes < this.syncedWrites) return;
    this.syncedOffset = Math.max(this.syncedOffset, offset);
    this.syncedWrites = writes;
    this.syncedNotes = notes;
    this.wasSlow = false;
    this.error = null;
  }

  /** Starts a background operation, and calls `after` if it succeeds. */
  private begin(
    state: "syncing" | "turningOver",
    run: (done: Done) => void,
    after: () => void,
  ): void {
    assert(this.state === "idle", "two calls on the append-only file overlap");
    const { file } = this;
    this.state = state;
    run((error) => {
      if (this.file !== file) file?.close();
      if (this.state === "closed") {
        this.turnover?.done(null);
        return;
      }
      this.state = "idle";
      if (error !== null && state === "syncing") this.failSync(error);
      else if (error !== null) this.fail(error);
      else if (this.file === file) after();
      this.advance();
    });
  }

  /** Switches to a new file at a log offset that this file has not passed yet. */
  turnOverAt(turnover: Turnover): void {
    this.log.claim();
    const isAhead = this.turnover === null && turnover.offset >= this.offset;
    assert(isAhead, "a file ends before what it has");
    this.turnover = turnover;
    this.turnoverNotes = this.noteCount;
    this.advance();
  }

  /**
   * Switches files. Runs `step` to add the next file to the manifest and, if that succeeds, calls
   * `leave` to finish with the current file.
   */
  private turnOver(step: (done: Done) => void, leave: () => void): void {
    const { done, mayGiveUp, path } = this.turnover!;
    let problem: string | null = null;
    const run = (ended: Done): void =>
      step((error) => {
        problem = error;
        ended(error !== null && mayGiveUp() ? null : error);
      });
    this.begin("turningOver", run, () => {
      this.turnover = null;
      if (problem === null) {
        leave();
        this.file = null;
        this.path = path;
        this.size = 0;
        this.open();
      }
      done(problem);
    });
  }

  private skipTo({ offset, replace }: Turnover): void {
    this.turnOver(replace, () => {
      this.notes.splice(0, this.turnoverNotes - this.writtenNotes);
      this.writtenNotes = this.turnoverNotes;
      this.offset = offset;
      this.syncError = null;
      this.synced(offset, this.writes, this.writtenNotes);
    });
  }

  /** Runs timed syncs and retries. Called many times a second. */
  tick(): void {
    if (this.file === null && this.state === "idle") {
      if (this.host.nowMs() - this.triedMs < RETRY_MS) return;
      if (this.turnover?.mayReplace()) this.skipTo(this.turnover);
      else if (!this.isDamaged) this.open();
    }
    this.advance();
  }

  lost(): void {
    assert(false, "the log has dropped what the append-only file lacks");
  }

  /** Calls back once the log is synced up to its current end, or the file has failed. */
  whenSynced(done: Done): void {
    this.log.claim();
    this.waiters.push({ offset: this.log.end, notes: this.noteCount, done });
    this.advance();
  }

  close(): void {
    // A running background operation might be writing the manifest, so leave it to that
    // operation's callback to end the turnover.
    const isIdle = this.state === "idle";
    this.letGoOfFile();
    this.state = "closed";
    this.error = null;
    this.report();
    if (isIdle) this.turnover?.done(null);
  }
}
