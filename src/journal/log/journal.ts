/**
 * The journal, on its owning thread: merges all threads' changes into one log, and writes the log
 * to the append-only file.
 *
 * The journal works in turns. Each turn ends with a commit, which publishes the place in the ring
 * up to which writes may be acknowledged (see `commit.ts`). Between turns, other threads commit by
 * themselves if they can (`delegation.ts`), and otherwise ask for a turn. To pick up changes that
 * no client waits for, the journal polls for a while after each entry, and then sleeps until a
 * writer wakes it.
 */

import { assert } from "../../base/assert.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import type { Disk, Done } from "../../env/files/disk.ts";
import { requestBytes } from "../../protocol/request.ts";
import { AppendFile, type SyncPolicy } from "../aof/append-file.ts";
import { STANDARD_NOTE } from "../aof/defaults-note.ts";
import { flushedNote, OWN_LINE, type PositionNotes } from "../position-notes.ts";
import { CommitLimits } from "./commit.ts";
import { Delegation, type DelegationHost, FOREVER } from "./delegation.ts";
import { LeaseCheck } from "./lease-check.ts";
import { Merge } from "./merge.ts";
import { OwnWrites } from "./own-writes.ts";
import { PendingTurns } from "./pending-turns.ts";
import { RingReader } from "./ring.ts";
import { type Interleaving, StreamLog } from "./stream-log.ts";

const ENTRIES_PER_TURN = 20_000;
/** How long the journal keeps polling after the last entry. */
const AWAKE_MS = 100;
/** Polls are 1 ms apart, backing off to this interval while other turns do the work. */
const POLL_MS_MAX = 16;
/** With this many bytes waiting for the disk, the ring is left to fill, and writers wait. */
const FILE_LAG_MAX: number = 64 << 20;
/** In a container, the limit is this share of the free memory, but at least FILE_LAG_MIN. */
const FILE_LAG_SHARE: number = 1 / 8;
const FILE_LAG_MIN: number = 2 << 20;
/** How long deferrable work waits for a commit on another thread. */
const LOCK_WAIT_MS = 20;

export const NO_BASE = "the append-only file has no base";

export type JournalHost = DelegationHost & {
  after(ms: number, run: () => void): void;
  afterInFlightWrites(next: () => void): void;
  /** Reports why the append-only file cannot be written, or null once it has recovered. */
  failed(error: string | null): void;
  /** A sync of this part of the file has failed. */
  damaged(path: string): void;
  /** More of the log may be in the append-only file, or on the disk. */
  filed(): void;
  /** The log may have grown. Called before any of the new bytes are committed. */
  logged(): void;
  /** True if replies must wait for the file's base, without which the file cannot be loaded. */
  awaitsBase(needsSync: boolean): boolean;
};

/**
 * Space reserved in the file for a writable replica's own writes, up to place `end` in the ring.
 * `pieces` collects the writes that have been read so far.
 */
type Gap = { readonly end: number; readonly pieces: Uint8Array[]; fill(bytes: Uint8Array): void };

export class Journal implements Interleaving {
  readonly ring: SharedArrayBuffer;
  readonly log: StreamLog;
  readonly merge: Merge;
  /** Null while no append-only file is open, as when the log serves only replicas. */
  file: AppendFile | null = null;
  /** On a replica, the database that the primary's stream is in; else -1. */
  streamDatabase: () => number = () => -1;
  /** Returns extra bytes for replicas after each turn that has read entries, or null. */
  afterWrites: () => Uint8Array | null = () => null;
  /** Records the data's position in the files. Null outside a cluster or quorum. */
  notes: PositionNotes | null = null;
  /** The defaults of new filters at the end of the file; null if they are not known. */
  defaultsNote: string | null = STANDARD_NOTE;
  readonly leaseCheck: LeaseCheck;
  readonly limits: CommitLimits;
  private stampedAt = 0;
  private readonly reader: RingReader;
  private readonly host: JournalHost;
  /** Null if no other thread can commit. */
  private delegation: Delegation | null = null;
  /** The nesting of `enter`, and when the outermost call was made. */
  private depth = 0;
  private enteredMs = 0;
  /** `due`: a journal turn is scheduled to run after the current event loop iteration. */
  private state: "idle" | "due" | "running" | "stopped" = "idle";
  private isPolling = false;
  private pollMs = 1;
  /** Turns that have read something since the last poll. */
  private busyTurns = 0;
  private lastMs = 0;
  private readonly pending = new PendingTurns();
  private ownNotes = 0;
  /**
   * On a writable replica, the ring's tail when the primary's last command ran: own writes before
   * this place precede that command. Null if they had all been read.
   */
  private appliedAt: number | null = null;
  /**
   * While set, the ring is read only up to this place, and no mark runs. This keeps a replica's
   * later own writes from reaching the file before the primary's last command.
   */
  private fence: number | null = null;
  private gap: Gap | null = null;
  /** Sent to replicas after the next turn's entries. */
  private trailer: Uint8Array | null = null;

  constructor(ring: SharedArrayBuffer, offset: number, host: JournalHost) {
    this.ring = ring;
    this.host = host;
    this.reader = new RingReader(ring);
    this.log = new StreamLog(offset, host.context.store.budget);
    this.log.interleaving = this;
    this.merge = new Merge(this.reader, this.log, new OwnWrites((own) => this.fileOwn(own)));
    this.leaseCheck = new LeaseCheck(host.context, {
      afterRunning: (run) => host.soon(() => host.afterInFlightWrites(() => this.mark(run))),
      closeWaiting: () => {
        if (!this.reader.isAllCommitted) this.closeWaiting();
      },
    });
    const { leaseCheck, log, merge, reader } = this;
    const { awaitsBase, context } = host;
    this.limits = new CommitLimits({ awaitsBase, context, leaseCheck, log, merge, reader });
    if (reader.hasSharedLog)
      this.delegation = new Delegation(host, { log, merge, reader, wake: () => this.wake() });
    log.claim = () => this.claim();
    this.wake();
  }

  /** The end of the log, including the bytes that other threads have added since the last turn. */
  get end(): number {
    return this.delegation?.end ?? this.log.end;
  }

  /** Calls `run` while `log` is the whole log, and no other thread commits. */
  exclusively<T>(run: () => T): T {
    this.enter(FOREVER);
    const result = run();
    this.leave();
    return result;
  }

  /** Like `exclusively`, for periodic work: it is skipped if another thread's commit takes long. */
  unlessBusy(run: () => void): void {
    if (!this.enter(LOCK_WAIT_MS)) return;
    run();
    this.leave();
  }

  private enter(waitMs: number): boolean {
    const { delegation } = this;
    if (delegation?.close(waitMs) === false) return false;
    if (this.depth++ > 0 || delegation === null) return true;
    this.enteredMs = this.nowMs;
    const turns = delegation.isActive ? delegation.adopt(this.file) : 0;
    if (turns === 0) return true;
    this.lastMs = this.enteredMs;
    this.busyTurns += turns;
    this.wake();
    return true;
  }

  /**
   * Undoes `enter`. Lets other threads commit again right away if possible, since this thread's
   * next command may take long.
   */
  private leave(): void {
    const { delegation, leaseCheck, limits, merge, reader } = this;
    if (--this.depth > 0 || delegation === null) return;
    const { nowMs } = this;
    this.host.context.replicationStatus.countLocked(nowMs - this.enteredMs);
    const isInterleaved = this.gap !== null || this.fence !== null;
    if (reader.isAllCommitted && merge.isIdle && !isInterleaved && limits.areDelegable)
      delegation.open(this.file, leaseCheck.settledLosses, nowMs);
  }

  private claim(): void {
    if (!this.delegation?.isActive) return;
    this.enter(FOREVER);
    this.depth--;
    this.wake();
  }

  /** From now on only this thread commits. */
  endDelegation(): void {
    this.claim();
    this.delegation = null;
  }

  /** Another thread has read entries that it could not commit. */
  private get hasLeftovers(): boolean {
    return this.pending.length === 0 && !this.reader.isAllCommitted;
  }

  private get nowMs(): number {
    return this.host.context.store.clock.monotonicMs();
  }

  /** Schedules a turn, since the ring may have new entries. */
  wake(): void {
    if (this.state !== "idle") return;
    this.state = "due";
    this.host.soon(this.turnIfDue);
  }

  private readonly turnIfDue = (): void => {
    if (this.state === "due") this.turn();
  };

  private readonly poll = (): void => {
    this.isPolling = false;
    this.pollMs = Math.max(1, Math.min(2 * this.busyTurns, 2 * this.pollMs, POLL_MS_MAX));
    this.turn();
    this.busyTurns = 0;
  };

  /** Reads, writes and commits the pending entries. Must not be called within a command. */
  turn(): void {
    if (this.state === "stopped" || this.state === "running") return;
    this.state = "running";
    const taken = this.read();
    // A mark may have stopped the journal.
    if (this.state !== "running") return;
    this.state = "idle";
    const now = this.nowMs;
    if (taken > 0) {
      this.lastMs = now;
      this.busyTurns++;
    }
    if (taken === ENTRIES_PER_TURN || this.trailer !== null) this.wake();
    else if (!this.isPolling && (now - this.lastMs < AWAKE_MS || !this.reader.sleep())) {
      this.isPolling = true;
      this.host.after(this.pollMs, this.poll);
    }
  }

  /** Returns the number of entries read. */
  private read(): number {
    if (!this.enterTurn()) return 0;
    const { controlLog } = this.host.context;
    const taken = this.take(this.fence === null);
    // The entries may have been made under a stricter `appendfsync` than this thread knows of.
    if (controlLog.isBehind()) controlLog.take();
    this.file?.advance();
    // With a file, `advance` has already committed.
    if (this.file === null || this.pending.length > 0) this.commit();
    this.leave();
    return taken;
  }

  private enterTurn(): boolean {
    return this.enter(this.delegation?.isOverdue ? LOCK_WAIT_MS : 0);
  }

  /**
   * Like `turn`, but called from a script that keeps this thread's event loop from running. Does
   * only I/O, and stops at a mark.
   */
  turnWithinScript(): void {
    if (this.state === "stopped" || this.state === "running" || !this.enterTurn()) return;
    this.take(false);
    if (this.needsSync) this.file?.syncNow();
    this.commit();
    this.leave();
    this.wake();
  }

  private take(runsMarks: boolean): number {
    const { file, gap, log, merge, reader } = this;
    assert(!this.delegation?.isActive, "two threads read the ring");
    const isFileBehind = file !== null && gap === null && file.lag > this.fileLagMax;
    if (!reader.isEmpty && runsMarks) this.stamp();
    const taken = isFileBehind
      ? 0
      : merge.take(ENTRIES_PER_TURN, runsMarks, gap?.end ?? this.fence);
    if (this.gap?.end === reader.next) this.closeGap(this.gap);
    if (taken > 0 || this.hasLeftovers) {
      this.pending.push(reader.next, log.end, this.ownNotes);
      this.trailer ??= this.afterWrites();
    }
    if (this.trailer !== null) merge.say(this.trailer);
    this.trailer = null;
    const waiting = reader.release();
    if (waiting !== 0) this.host.wakeAll(waiting);
    log.feedAll();
    return taken;
  }

  private get fileLagMax(): number {
    const share = this.host.context.store.budget.estimatedLeft * FILE_LAG_SHARE;
    return Math.min(Math.max(share, FILE_LAG_MIN), FILE_LAG_MAX);
  }

  get flushedNote(): string {
    return flushedNote(this.host.context);
  }

  get frozenOffset(): number {
    return this.host.context.replicationStatus.get("frozen_offset");
  }

  private fileOwn(commands: Uint8Array): void {
    if (this.gap === null) this.frameOwn((file) => file.insert(commands));
    else this.gap.pieces.push(commands);
  }

  private closeGap({ fill, pieces }: Gap): void {
    this.gap = null;
    fill(Buffer.concat(pieces));
  }

  /** Wraps own writes in the markers that separate them from the stream. */
  private frameOwn(insert: (file: AppendFile) => void): void {
    const { file, notes } = this;
    if (file === null) return;
    // Mark where own writes begin, so that they cannot raise a member's election rank even if a
    // crash cuts the file off in the middle of them.
    if (notes !== null) file.insert(latin1Bytes(OWN_LINE + this.flushedNote));
    insert(file);
    this.selectStream();
    if (notes !== null) file.insert(latin1Bytes(notes.text));
    this.ownNotes = file.noteCount;
    file.take();
  }

  /** On a writable replica: a command of the stream has run, and still has its locks. */
  applied(): void {
    if (this.fence === null) this.appliedAt = this.reader.isEmpty ? null : this.reader.tail;
  }

  catchUp(): boolean {
    if (!this.reader.isEmpty || this.merge.hasMarks) this.turn();
    // Make the primary's stream wait for pending marks: each must see the log as it was when the
    // mark was added.
    return !this.merge.hasMarks && this.gap === null;
  }

  get isOvertaken(): boolean {
    return this.appliedAt !== null;
  }

  takeEarlier(): boolean {
    const { merge, reader } = this;
    if (!reader.isBefore(this.appliedAt!)) return true;
    this.fence = this.appliedAt;
    this.take(false);
    return reader.next === this.fence || merge.isAtMark;
  }

  reserveEarlier(): void {
    this.frameOwn((file) => {
      this.gap = { end: this.appliedAt!, pieces: [], fill: file.reserve() };
    });
  }

  takeLater(): void {
    this.appliedAt = null;
    this.fence = null;
    this.wake();
  }

  noteDefaults(note: string): void {
    if (note === this.defaultsNote) return;
    this.defaultsNote = note;
    this.file?.insert(latin1Bytes(note));
  }

  private get needsSync(): boolean {
    const { config, controlLog } = this.host.context;
    return config.appendFsync === "always" || controlLog.isBehind();
  }

  /**
   * With `appendonly`, the offset up to which a restarted process would find the log in the files;
   * -1 while the files have no base. For `min-sync-replicas`, no write beyond this offset counts as
   * confirmed.
   */
  get filedOffset(): number {
    const { config, files } = this.host.context;
    if (!config.appendOnly) return this.log.end;
    return files.isLogWhole ? (this.file?.offset ?? -1) : -1;
  }

  /** True if replies, or a replica's acknowledgements, are waiting for the file or its base. */
  get awaitsDisk(): boolean {
    const limit = this.host.context.replicationStatus.commitHeldBy;
    return limit === "aof" || limit === "aof-base" || (this.needsSync && !!this.file?.isDirty);
  }

  /** Moves the commit point as far as the limits allow. */
  commit(): void {
    if (!this.enter(0)) return;
    this.commitTurns();
    this.leave();
  }

  private commitTurns(): void {
    const { limits, pending } = this;
    this.host.logged();
    if (pending.length === 0) {
      this.host.context.replicationStatus.set("log_committed", this.log.end);
      return;
    }
    limits.update(this.file, this.needsSync);
    if (limits.heldBy === "lease") {
      // Keep polling, since nothing wakes the journal when the lease is renewed or lost.
      this.lastMs = this.nowMs;
      if (!this.isPolling) this.wake();
    }
    const keptNotes = this.ownNotes === 0 ? 0 : this.file!.keptNotes(this.needsSync);
    const last = pending.takeUpTo(limits.offset, keptNotes);
    limits.show(pending.length > 0);
    if (last === null) return;
    limits.assertSafe(last.offset);
    this.commitTo(last.place);
  }

  private commitTo(place: number): void {
    const waiting = this.reader.commit(place);
    if (place === this.reader.next) this.merge.hasLogged = false;
    if (waiting !== 0) this.host.wakeAll(waiting);
  }

  /**
   * Called when this server stops being the primary. Uncommitted writes may be lost, so the clients
   * that wait for them are closed. Nothing happens if only a replica's own writes are waiting.
   */
  abandon(): void {
    this.claim();
    const { reader } = this;
    if (!this.merge.hasLogged) return;
    reader.abandon();
    this.pending.clear();
    this.limits.show(false);
    this.commitTo(reader.next);
  }

  /**
   * Closes the clients that wait for a commit. Unlike `abandon`, this does not move the commit
   * point, since other pending writes may still be confirmed.
   */
  closeWaiting(): void {
    this.reader.abandon();
  }

  /** Sends replicas a request after the changes so far, in the same write if possible. */
  sayNext(text: Uint8Array): void {
    this.trailer = text;
    this.wake();
  }

  /** Starts appending future log bytes after the first `size` bytes of a file. */
  openFile(disk: Disk, path: string, size: number): void {
    this.enter(FOREVER);
    const { context, failed } = this.host;
    this.file = new AppendFile(disk, this.log, path, size, {
      get policy() {
        return context.config.appendFsync as SyncPolicy;
      },
      get awaitsReplicas() {
        return context.syncGuard.needed > 0;
      },
      nowMs: () => this.nowMs,
      wake: () => this.wake(),
      advanced: () => {
        this.host.filed();
        this.commit();
      },
      failed,
      damaged: (part) => {
        if (!this.reader.isAllCommitted || !this.reader.isEmpty) this.closeWaiting();
        this.host.damaged(part);
      },
    });
    this.log.add(this.file);
    this.beginPart();
    this.leave();
  }

  /**
   * Starts a new part of the append-only file. Repeats the SELECT and the notes, so that the part
   * does not depend on earlier parts for them.
   */
  beginPart(): void {
    this.enter(FOREVER);
    this.stampedAt = 0;
    if (this.selectStream()) this.file?.advance();
    const { defaultsNote } = this;
    if (defaultsNote !== null && defaultsNote !== STANDARD_NOTE) this.file?.note(defaultsNote);
    if (this.notes !== null) this.file?.note(this.notes.text);
    this.leave();
  }

  /**
   * On a replica, writes a SELECT to the file now and returns true. Otherwise the log gets a SELECT
   * when it next needs one.
   */
  private selectStream(): boolean {
    const database = this.streamDatabase();
    this.merge.forgetDatabase();
    if (database >= 0) this.file?.insert(requestBytes(["SELECT", String(database)]));
    return database >= 0;
  }

  /** Writes a timestamp for `aof-timestamp-enabled`. Call before commands are logged. */
  stamp(): void {
    const { config, store } = this.host.context;
    if (this.file === null || this.merge.pieces.isWithin || !config.aofTimestamps) return;
    store.clock.refresh();
    const seconds = Math.floor(store.clock.unixMs / 1000);
    if (seconds !== this.stampedAt) this.file.note(`#TS:${seconds}\r\n`);
    this.stampedAt = seconds;
  }

  closeFile(): void {
    if (this.file === null) return;
    this.claim();
    this.host.context.replicationStatus.set("log_synced_ahead", -1);
    const { file } = this;
    this.log.remove(file);
    this.file = null;
    this.gap = null;
    if (this.ownNotes > file.keptNotes(this.needsSync)) this.closeWaiting();
    this.ownNotes = 0;
    this.pending.forgetNotes();
    file.close();
  }

  /** Calls `run` when the log holds all earlier changes and no later ones. */
  mark(run: () => void): void {
    this.enter(FOREVER);
    this.merge.whenAt(this.reader.tail, run);
    // Run the marks at once if possible. A replica appends its primary's stream directly to the
    // log, so by the next turn the log could hold later changes.
    if (this.reader.isEmpty && this.fence === null) this.merge.runMarks();
    else this.wake();
    this.leave();
  }

  tick(): void {
    this.unlessBusy(() => {
      this.file?.tick();
      this.commit();
    });
  }

  /** Calls back once all changes so far are written, synced or not, or writing has failed. */
  whenWritten(done: Done): void {
    this.mark(() => {
      if (this.file?.hasAll === false) this.file.advance();
      if (this.filedOffset < 0) done(NO_BASE);
      else if (this.file?.hasAll === false) this.file.whenSynced(done);
      else done(null);
    });
  }

  /** Calls back once all changes so far are synced, or syncing has failed. */
  flush(done: Done): void {
    this.enter(FOREVER);
    if (this.hasLeftovers) this.turnWithinScript();
    this.mark(() => (this.file === null ? done(null) : this.file.whenSynced(done)));
    while (!this.reader.isEmpty && this.merge.hasMarks && this.read() > 0);
    this.leave();
  }

  stop(): void {
    this.endDelegation();
    this.state = "stopped";
    this.closeFile();
    if (this.host.context.syncGuard.isOn && this.reader.owesCommit) this.reader.abandon();
    else if (!this.reader.isAllCommitted && !this.leaseCheck.allowsCommit(this.log.end))
      this.closeWaiting();
    this.limits.show(false);
    this.host.wakeAll(this.reader.finish());
  }
}
