/**
 * `appendonly`: loads the log at the start, keeps it while the server runs, and rewrites it.
 *
 * A rewrite starts with all shards locked: earlier changes go into the new base, later ones into a
 * new part. Until the base is written, the log consists of the old files and the new part.
 */

import { mark } from "../../base/mark.ts";
import { FilterGuesses } from "../../commands/core/filter-guesses.ts";
import type { Position } from "../../commands/core/hosts/replication.ts";
import type { Done } from "../../env/files/disk.ts";
import { fence } from "../../env/memory-order.ts";
import { writeAuxField } from "../../rdb/file.ts";
import { LOG_FAILS } from "../../server/dispatch/gate.ts";
import { setEndAside } from "../kept-files.ts";
import { FileFeed } from "../load/file-feed.ts";
import type { Journal } from "../log/journal.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { draftForBase, noteFor, noteForBase, noteSnapshot } from "../opening/snapshot-note.ts";
import { clearWayFor } from "../opening/unread-log.ts";
import { NOTES_AUX_FIELD, NoteReader } from "../position-notes.ts";
import { LogApplier } from "../replay/apply.ts";
import { ApplySession } from "../replay/apply-session.ts";
import { positionOfNote } from "../saved-position.ts";
import { type SavePlan, saveSnapshot } from "../snapshot/save-job.ts";
import { REPLACED } from "../snapshot/snapshot.ts";
import type { SnapshotFile } from "../snapshot/snapshot-file.ts";
import { CANCELLED } from "../snapshot/snapshot-job.ts";
import type { Turnover } from "./append-file.ts";
import { defaultsOfNote, guessWarnings } from "./defaults-note.ts";
import { LogConsumer } from "./log-consumer.ts";
import { LogFiles } from "./log-files.ts";
import { type LogEvent, type LogState, nextLogState } from "./log-state.ts";
import type { LogPart } from "./manifest.ts";
import { ReplayRoom } from "./replay-room.ts";
import { TornEndCheck } from "./torn-end.ts";
import { TransactionEnds } from "./transaction-ends.ts";

const STOPPED = "the log was stopped";
const MISCONF = "MISCONF Errors writing to the AOF file: ";
const GARBLED = " (Bad file format reading the append only file)";
const CUT_SHORT = " (Unexpected end of file reading the append only file)";
/** Pause after a rewrite that has failed. */
const RETRY_SECONDS = 5;
/** As in Redis, automatic rewrites pause longer after this many failures: a minute, doubling. */
const FAILURES_BEFORE_BACKOFF = 3;
const BACKOFF_SECONDS_MIN = 60;
const BACKOFF_SECONDS_MAX = 3600;
/** Replaying this much takes less time than the syncs of a rewrite. */
const SPARE_BYTES = 32 * 1024;
const EARLIER_SYNC = "a sync failed before the restart";

type Fallback = Pick<Turnover, "mayReplace" | "replace">;

/** A base ends with a member's position notes, as of its point in time. */
function notesAtMark(journal: Journal): NonNullable<SavePlan["findLastAuxFields"]> {
  return (found) =>
    journal.mark(() => {
      const notes = journal.notes?.text;
      found((to) => {
        if (notes !== undefined) writeAuxField(to, NOTES_AUX_FIELD, notes);
      });
    });
}

export class AppendOnly {
  readonly files: LogFiles;
  private readonly parts: JournalDeps;
  private readonly snapshot: SnapshotFile;
  /** The valid bytes in the last loaded part, and the bytes of the parts before it. */
  private lastBytes = 0;
  private earlierBytes = 0;
  /** The last loaded part has a note with the defaults for new filters. */
  private hasDefaultsNote = false;
  state: LogState = "off";
  /** The log is loaded but not continued, so a torn end stays where it is. */
  isReadOnly = false;
  /** The replication position at the end of the loaded log, if it records one. */
  position: Position | null = null;
  readonly notes: NoteReader = new NoteReader();
  /** Counts the stops of the log. A stop cancels any running rewrite. */
  private stops = 0;
  private triedAt = 0;

  constructor(parts: JournalDeps, snapshot: SnapshotFile) {
    this.parts = parts;
    this.snapshot = snapshot;
    this.files = new LogFiles(parts.disk, parts.context.config, (text) =>
      parts.context.log("warning", text),
    );
  }

  private advance(event: LogEvent): void {
    this.state = nextLogState(this.state, event);
  }

  /** A full sync has replaced the data of a running log, and the new base is not written yet. */
  get owesBase(): boolean {
    return this.state === "baseDue" || this.state === "rebasing";
  }

  refilled(): void {
    this.advance("refill");
  }

  /** The files in the manifest hold the whole dataset. */
  get isComplete(): boolean {
    return this.parts.context.files.isLogWhole;
  }

  /** Loads all parts in their order. */
  load(done: Done): void {
    const { context, disk, unixSeconds } = this.parts;
    const { config, files, log, store } = context;
    const left = [...this.files.parts];
    const began = store.clock.monotonicMs();
    const bytes = left.reduce(
      (sum, { name }) => sum + (disk.sizeOf(this.files.pathOf(name)) ?? 0),
      0,
    );
    files.beginLoad(unixSeconds(), bytes);
    [this.earlierBytes, this.lastBytes] = [0, 0];
    const guesses = new FilterGuesses("exact");
    store.setApplying(true);
    const next = (problem: string | null): void => {
      const part = left.shift();
      if (problem === null && part !== undefined) {
        this.earlierBytes += this.lastBytes;
        this.loadPart(part.name, left.length === 0, guesses, next);
        return;
      }
      store.setApplying(false);
      files.set("loading_since", 0);
      const seconds = ((store.clock.monotonicMs() - began) / 1000).toFixed(3);
      for (const text of guessWarnings(guesses, config)) log("warning", text);
      if (problem === null) log("notice", `DB loaded from append only file: ${seconds} seconds`);
      files.set("log_whole", problem === null ? 1 : 0);
      done(problem);
    };
    next(null);
  }

  /** Loads one file. Only the last file may have a torn end. */
  private loadPart(name: string, isLast: boolean, guesses: FilterGuesses, done: Done): void {
    const path = this.files.pathOf(name);
    const { context, disk, dispatcher, locked, soon } = this.parts;
    const { log } = context;
    const opened = disk.openInput(path);
    if (!opened.ok) {
      done(`${name} cannot be opened: ${opened.error}`);
      return;
    }
    const { notes } = this;
    const session = new ApplySession(context, dispatcher);
    session.isReplayingFile = true;
    session.filterGuesses = guesses;
    this.hasDefaultsNote = false;
    const room = new ReplayRoom(this.parts);
    const applier = new LogApplier({
      noted: (line, end) => {
        notes.readLine(line, end);
        const defaults = defaultsOfNote(line);
        if (defaults !== null) session.filterDefaults = defaults;
        this.hasDefaultsNote ||= defaults !== null;
      },
      dispatcher,
      session,
      splitsTransactions: true,
      parallel: () => room.parallel(),
      mustWait: () => room.mustWait(),
      mayDiffer: () => true,
      failed: (command, error, offset) =>
        log("warning", `${name}: ${command} at offset ${offset} has failed: ${error}`),
    });
    const ends = new TransactionEnds(disk, path);
    const consumer = new LogConsumer({
      ends,
      rdb: this.snapshot.makeConsumer(locked, notes),
      applier,
      notes,
      soon,
      progressed: (bytes) => context.files.set("loaded_bytes", this.earlierBytes + bytes),
    });
    new FileFeed(opened.file, consumer, context.store.budget, (problem) => {
      this.lastBytes = consumer.good;
      this.position = positionOfNote(applier.lastNote);
      const { good, hasRest } = consumer;
      notes.endFile(applier.applied);
      applier.release();
      ends.close();
      room.release();
      const end: Done = (error) => done(error === null ? null : `${name}: ${error}`);
      if (problem !== null) end(`${problem}, at offset ${good}${applier.isGarbled ? GARBLED : ""}`);
      // Even a snapshot of no keys has a header.
      else if (good === 0 && name.endsWith(".base.rdb")) done(`${name} is empty`);
      else if (hasRest) this.dropTornEnd(name, good, isLast, end);
      else end(null);
    });
  }

  /** Fails unless the file may be truncated at `good`. `begin` does the truncation. */
  private dropTornEnd(name: string, good: number, isLast: boolean, done: Done): void {
    const { config, log } = this.parts.context;
    const path = this.files.pathOf(name);
    const checked: Done = (damage) => {
      if (damage !== null) {
        done(`${damage}, at offset ${good}${GARBLED}`);
      } else if (isLast && config.flag("aof-load-truncated")) {
        log("warning", `!!! Warning: short read while loading the AOF file ${name}!!!`);
        log("warning", `AOF ${name} loaded anyway because aof-load-truncated is enabled`);
        if (this.isReadOnly) done(null);
        else setEndAside(this.parts, path, good, done);
      } else {
        done(`it ends within a command, at offset ${good}${CUT_SHORT}`);
      }
    };
    const opened = this.parts.disk.openInput(path);
    const { budget } = this.parts.context.store;
    if (opened.ok) new FileFeed(opened.file, new TornEndCheck(good), budget, checked);
    else done(opened.error);
  }

  /** Continues the loaded log, or starts a new one. */
  start(journal: Journal, done: Done): void {
    this.advance("start");
    this.parts.context.files.set("log_restarts", 0);
    this.begin(journal, done);
  }

  private begin(journal: Journal, done: Done): void {
    // INFO on another thread must never see the log enabled with neither a base nor a rewrite.
    if (!this.isComplete) this.parts.context.files.set("rewrite_asked", 1);
    fence();
    this.parts.context.files.set("log_on", 1);
    const last = this.files.manifest.increments.at(-1);
    if (!this.isComplete) {
      // The files of an earlier run stay intact until the new files replace them.
      this.files.read();
      this.rewrite(journal, done);
      return;
    }
    if (last === undefined) {
      [this.earlierBytes, this.lastBytes] = [this.lastBytes, 0];
      this.files.addFirstPart(this.earlierBytes, (error) =>
        error === null ? this.begin(journal, done) : done(error),
      );
      return;
    }
    journal.openFile(this.parts.disk, this.files.pathOf(last.name), this.lastBytes);
    // Treat the filter defaults as unknown: their last note may have been cut off with a torn end.
    if (this.hasDefaultsNote) journal.defaultsNote = null;
    this.countBytes(journal);
    // Measure growth from the size of the base, not from the size at startup. Otherwise a server
    // that restarts often would never rewrite.
    const { base } = this.files.manifest;
    const baseBytes = base && this.parts.disk.sizeOf(this.files.pathOf(base.name));
    this.parts.context.files.set("log_base_bytes", baseBytes ?? 0);
    if (this.files.hasDamagedPart) {
      journal.exclusively(() => journal.file!.failSync(EARLIER_SYNC));
      this.failed(EARLIER_SYNC);
      done(null);
    } else {
      // A killed process may have left the end of the part unsynced. Sync it, since clients will
      // see that data.
      this.files.secure(last, journal.file!.size, done);
    }
  }

  damaged(path: string): void {
    const { files, log } = this.parts.context;
    files.set("log_damaged", 1);
    log("warning", `A sync of ${path} has failed: writes are refused until a rewrite replaces it`);
    this.files.markDamaged(path);
  }

  /** Reports why the append-only file cannot be written, or null once it has recovered. */
  failed(error: string | null): void {
    const { context, settings } = this.parts;
    context.files.set("log_failed", error === null ? 0 : 1);
    if (error === null) context.files.set("log_damaged", 0);
    if (error !== null) context.log("warning", `Error writing to the AOF file: ${error}`);
    settings.setReason(LOG_FAILS, error !== null, MISCONF + (error ?? ""));
  }

  private countBytes(journal: Journal): void {
    const { files } = this.parts.context;
    files.set("log_bytes", this.earlierBytes + (journal.file?.size ?? 0));
    files.set("log_unwritten", journal.file === null ? 0 : journal.log.end - journal.file.offset);
    files.set("log_syncing", Number(journal.file?.isSyncing ?? false));
  }

  /** Writes only a base, for when logging is off. */
  rewriteAlone(): void {
    const { context, lockedDisk, settings } = this.parts;
    const { config, files, log } = context;
    files.set("rewriting_since", this.parts.unixSeconds());
    files.set("rewrite_asked", 0);
    const lock = settings.lockFiles(["log"]);
    const problem =
      lock.refusal ??
      clearWayFor(this.parts, "log") ??
      this.files.read() ??
      this.files.makeFolder();
    // The base covers the present snapshot, but none that is saved meanwhile.
    const note = noteFor(lockedDisk, config);
    const base = this.files.nextBase();
    const end: Done = (error) => {
      if (error === null) noteForBase(lockedDisk, config, base.name);
      lock.release();
      files.set("rewriting_since", 0);
      if (error === null) files.set("rewrites", files.get("rewrites") + 1);
      else log("warning", `Background AOF rewrite failed: ${error}`);
    };
    const done: Done = (error) => {
      if (error === null) draftForBase(lockedDisk, config, base.name, note);
      if (error === null) this.files.rebase(base, null, end);
      else end(error);
    };
    const path = this.files.pathOf(base.name);
    const isWanted = (): boolean => !context.isFrozen && !context.config.appendOnly;
    if (problem !== null) end(problem);
    else saveSnapshot(this.parts, { path, isWanted, isBase: true, begun: () => {}, done });
  }

  /** Rewrites the log if a rewrite was requested or is due. Runs many times a second. */
  tick(journal: Journal): void {
    const { context, unixSeconds } = this.parts;
    const { files } = context;
    this.countBytes(journal);
    if (files.get("rewriting_since") !== 0 || (context.isFrozen && !files.needsLogBase)) return;
    // Retry sooner when something waits for the base: a shutdown, or all writes after a failed
    // sync.
    const failures = context.isFrozen ? 0 : files.get("rewrite_failures");
    const pause = journal.file?.isDamaged ? Math.min(failures - 1, RETRY_SECONDS) : RETRY_SECONDS;
    if (failures > 0 && unixSeconds() - this.triedAt <= pause) return;
    const isDue = !this.isBackingOff && this.noteIfDue();
    if (isDue || files.needsLogBase || files.get("rewrite_asked") !== 0)
      this.rewrite(journal, () => {});
  }

  /** Each failed try adds a file to the log. While writes are refused, a rewrite may be the cure. */
  private get isBackingOff(): boolean {
    const { files } = this.parts.context;
    const excess = files.get("rewrite_failures") - FAILURES_BEFORE_BACKOFF;
    if (excess < 0 || files.get("log_failed") !== 0) return false;
    mark("a rewrite that keeps failing backs off");
    const seconds = Math.min(BACKOFF_SECONDS_MIN * 2 ** excess, BACKOFF_SECONDS_MAX);
    return this.parts.unixSeconds() - this.triedAt <= seconds;
  }

  /**
   * Finishes a due rewrite before clients are served, since this run may be too short for a
   * background rewrite. If the rewrite fails, the server continues the loaded log.
   */
  rewriteAtStart(journal: Journal, done: () => void): void {
    if (this.parts.context.files.get("log_failed") === 0 && this.noteIfDue())
      this.rewrite(journal, done);
    else done();
  }

  /**
   * Rewrites a log that is much longer than `dataBytes`, the size of a current snapshot, so that the
   * next start need not replay its history. A failure leaves the log as it is.
   */
  shorten(journal: Journal, dataBytes: number | null, done: () => void): void {
    const { config, files } = this.parts.context;
    this.countBytes(journal);
    const needed = dataBytes ?? files.get("log_base_bytes");
    const isLong = files.get("log_bytes") - needed > Math.max(needed / 4, SPARE_BYTES);
    const isAllowed = config.number("auto-aof-rewrite-percentage") > 0;
    if (isLong && isAllowed && files.get("rewriting_since") === 0) this.rewrite(journal, done);
    else done();
  }

  /** True if the log has grown enough for an automatic rewrite, which the caller must begin. */
  private noteIfDue(): boolean {
    const { config, files, log } = this.parts.context;
    const bytes = files.get("log_bytes");
    const base = Math.max(files.get("log_base_bytes"), 1);
    const growth = Math.floor((100 * (bytes - base)) / base);
    const percentage = config.number("auto-aof-rewrite-percentage");
    const isGrown = percentage > 0 && growth >= percentage;
    const isDue = isGrown && bytes > config.number("auto-aof-rewrite-min-size");
    if (isDue) log("notice", `Starting automatic rewriting of AOF on ${growth}% growth`);
    return isDue;
  }

  /** Writes a new base, and sends later changes to a new part. */
  rewrite(journal: Journal, done: Done): void {
    const { context, unixSeconds } = this.parts;
    context.files.set("rewriting_since", unixSeconds());
    context.files.set("rewrite_asked", 0);
    this.triedAt = unixSeconds();
    const base = this.files.nextBase();
    const part = this.files.nextPart();
    const path = this.files.pathOf(base.name);
    const { stops } = this;
    const isNew = !this.isComplete;
    const stopped = (): string | null => (stops === this.stops ? null : STOPPED);
    const end: Done = (error) => {
      if (isNew && (stopped() ?? error) === null) this.noteNewLog(base);
      this.rewritten(journal, path, stopped() ?? error);
      this.files.removeUnnamed([base, part]);
      done(stopped() ?? error);
    };
    // Check now: failing to create the part later would stop the log.
    const failure =
      clearWayFor(this.parts, "log") ??
      this.files.makeFolder() ??
      (journal.file && this.files.tryMaking(part));
    if (failure !== null) {
      end(failure);
      return;
    }
    // Writing the base and switching to the new part may finish in either order.
    let isHalf = false;
    let problem: string | null = null;
    const half: Done = (error) => {
      problem ??= error ?? stopped();
      if (!isHalf) isHalf = true;
      else if (problem !== null || this.files.manifest.base === base) end(problem);
      else if (this.files.has(part)) this.files.rebase(base, part, end);
      else end(`${part.name} could not be made`);
    };
    const fallback: Fallback = {
      // Also allow `replace` if the base failed: it ends this rewrite, so another can begin.
      mayReplace: () =>
        isHalf && !stopped() && (problem === null || !this.files.mayName(part.name)),
      replace: (ready) =>
        problem === null ? this.files.replaceAll(base, part, ready) : ready(problem),
    };
    let hasBegun = false;
    const begun = (): void => {
      hasBegun = true;
      journal.mark(() => {
        if (stopped()) half(null);
        else this.turnOver(journal, part, fallback, half);
      });
    };
    const saved: Done = (error) => {
      if (isNew && error === null) draftForBase(this.parts.lockedDisk, context.config, base.name);
      (hasBegun ? half : end)(error);
    };
    const isWanted = (): boolean =>
      !stopped() && !(context.isFrozen && !context.files.needsLogBase);
    saveSnapshot(this.parts, {
      path,
      isBase: true,
      isWanted,
      begun,
      findLastAuxFields: notesAtMark(journal),
      done: saved,
    });
  }

  private noteNewLog({ name }: LogPart): void {
    const { context, lockedDisk } = this.parts;
    noteForBase(lockedDisk, context.config, name);
    // The snapshot may have been replaced since the draft.
    noteSnapshot(lockedDisk, context.config);
  }

  /** Sends everything after the current end of the log to a new part. */
  private turnOver(journal: Journal, part: LogPart, fallback: Fallback, done: Done): void {
    const path = this.files.pathOf(part.name);
    if (journal.file === null) {
      journal.openFile(this.parts.disk, path, 0);
      done(null);
      return;
    }
    const { size } = journal.file;
    journal.file.turnOverAt({
      ...fallback,
      offset: journal.log.end,
      path,
      prepare: (ready) => this.files.addPart(part, ready),
      // If a manifest on disk may list the new part, writing must not go back to the current file:
      // only the last part in a manifest may have a torn end.
      mayGiveUp: () => !this.files.mayName(part.name),
      done: (error) => {
        if (error === null) this.earlierBytes += size;
        done(error);
      },
    });
    journal.beginPart();
  }

  private rewritten(journal: Journal, path: string, error: string | null): void {
    const { context, disk, unixSeconds } = this.parts;
    const { files, log } = context;
    files.set("rewrite_seconds", unixSeconds() - files.get("rewriting_since"));
    files.set("rewriting_since", 0);
    const isGivenUp = error === STOPPED || error === CANCELLED;
    if (error === REPLACED) files.set("rewrite_asked", 1);
    if (!isGivenUp)
      files.set("rewrite_failures", error === null ? 0 : files.get("rewrite_failures") + 1);
    if (error === null) {
      files.set("rewrites", files.get("rewrites") + 1);
      files.set("log_whole", 1);
      if (this.owesBase && !journal.file?.isFailing) this.failed(null);
      this.advance("baseWritten");
      this.earlierBytes = disk.sizeOf(path) ?? 0;
      this.countBytes(journal);
      files.set("log_base_bytes", files.get("log_bytes"));
      log("notice", "Background AOF rewrite finished successfully");
    } else {
      log("warning", `Background AOF rewrite failed: ${error}`);
      // The log is useless without a base.
      if (!this.isComplete) journal.closeFile();
      if (this.owesBase && !isGivenUp && context.replication.primary === null) this.failed(error);
    }
  }

  /** Stops writing the log. The next change makes its files stale. */
  stop(event: "stop" | "disable"): void {
    this.advance(event);
    this.stops++;
    // The failed file is abandoned and will never report its recovery, so clear the error here.
    if (this.parts.context.files.get("log_failed") !== 0) this.failed(null);
    this.parts.context.files.set("log_damaged", 0);
    this.parts.context.files.set("log_whole", 0);
    this.parts.context.files.set("log_on", 0);
  }
}
