/** Writes and reads the snapshot in `dbfilename`: an RDB file that is replaced as a whole. */

import type { Position } from "../../commands/core/hosts/replication.ts";
import { savesSnapshots } from "../../config/keeping.ts";
import type { Disk, Done, InputFile, Opened } from "../../env/files/disk.ts";
import { writeAuxField } from "../../rdb/file.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import type { Locked } from "../../server/dispatch/barrier.ts";
import { SNAPSHOT_FAILS } from "../../server/dispatch/gate.ts";
import type { BriefLock } from "../../server/file-locks.ts";
import { keepSnapshot } from "../kept-files.ts";
import { FileFeed } from "../load/file-feed.ts";
import { RdbConsumer } from "../load/rdb-consumer.ts";
import { RdbLoader } from "../load/rdb-loader.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import { noteFor, withNote } from "../opening/snapshot-note.ts";
import { clearWayFor } from "../opening/unread-log.ts";
import {
  FIRST_NOTES,
  flushedNote,
  NOTES_AUX_FIELD,
  NoteReader,
  notesAt,
} from "../position-notes.ts";
import { type Locate, positionOfAuxFields, writePosition } from "../saved-position.ts";
import {
  beginRdb,
  type Install,
  isLogged,
  loadLibrary,
  NewRdbFile,
  newRdbWriter,
  renaming,
  syncedAsConfigured,
} from "./rdb-file.ts";
import { saveAll } from "./rdb-saver.ts";
import { type SavePlan, saveSnapshot, temporaryOf } from "./save-job.ts";
import { REPLACED } from "./snapshot.ts";
import { CANCELLED } from "./snapshot-job.ts";

/** Bytes per write. */
const PIECE_BYTES = 1 << 20;
/** Pause after a snapshot that has failed, as in Redis. */
const RETRY_SECONDS = 5;

/** Names the temporary file of a save under the locks, of which there is one at a time. */
const LOCKED_SAVE = 0;

/** Values of `save_failed`. */
const ABANDONED = 1;
const NOT_WRITTEN = 2;

const MISCONF =
  "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. " +
  "Commands that may modify the data set are disabled, because this instance is configured to " +
  "report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). " +
  "Please check the Redis logs for details about the RDB error.";

export class SnapshotFile {
  /** The replication position of the loaded snapshot, if it records one. */
  position: Position | null = null;
  readonly notes: NoteReader = new NoteReader();
  private readonly parts: JournalDeps;

  constructor(parts: JournalDeps) {
    this.parts = parts;
  }

  /** Writes are refused because a snapshot failed, on any thread. */
  private get isRefusing(): boolean {
    return (this.parts.context.gate.reasons & SNAPSHOT_FAILS) !== 0;
  }

  open(disk: Disk): Opened<InputFile> {
    const { context, pathOf } = this.parts;
    return disk.openInput(pathOf(context.config.text("dbfilename")));
  }

  /** Creates a loader that reports to the server log. */
  makeConsumer(
    locked: Locked,
    notes: NoteReader,
    auxFields: Map<string, string> = new Map(),
  ): RdbConsumer {
    const { context, unixSeconds } = this.parts;
    const { log, store } = context;
    const loader = new RdbLoader(store, {
      auxField(name, value) {
        auxFields.set(name, value);
        if (name === NOTES_AUX_FIELD) notes.readAuxField(value);
        // Replicas will resume from this file's position, so keep expired keys until their expiry
        // is logged.
        if (name === "repl-id") store.setApplying(true);
        if (name === "redis-ver") log("notice", `Loading RDB produced by version ${value}`);
        if (name === "ctime") log("notice", `RDB age ${unixSeconds() - Number(value)} seconds`);
      },
      skipped: (what) => log("warning", `Skipping ${what}`),
      indexes: (text) => context.services.indexes.load(text),
      library: (code) => loadLibrary(context, code),
      databases: store.databases,
    });
    return new RdbConsumer(this.parts, loader, locked);
  }

  /** Loads a snapshot. `rdb-skip-unsupported` applies only at startup (`isStart`). */
  load(file: InputFile, locked: Locked, done: Done, isStart = false): void {
    const { context, unixSeconds } = this.parts;
    const { files, log, store } = context;
    const began = store.clock.monotonicMs();
    files.beginLoad(unixSeconds(), file.size);
    const auxFields = new Map<string, string>();
    const consumer = this.makeConsumer(locked, this.notes, auxFields);
    const isReplica =
      context.config.text("replicaof") !== "" || context.replication.primary !== null;
    if (isStart && !isReplica)
      consumer.loader.skipUnsupported(context.config.flag("rdb-skip-unsupported"));
    new FileFeed(file, consumer, store.budget, (problem) => {
      store.setApplying(false);
      const { expired, hasSkippedOther, keys, skippedKeys } = consumer.loader;
      // If keys were skipped, the data matches no position in the snapshot's history.
      this.position = skippedKeys > 0 ? null : positionOfAuxFields(auxFields);
      files.set("loading_since", 0);
      files.set("loaded_keys", keys);
      files.set("expired_keys", expired);
      if (problem === null) {
        const seconds = ((store.clock.monotonicMs() - began) / 1000).toFixed(3);
        log("notice", `Done loading RDB, keys loaded: ${keys}, keys expired: ${expired}.`);
        log("notice", `DB loaded from disk: ${seconds} seconds`);
      }
      const wouldLose = hasSkippedOther && isStart && !isReplica && this.willBeReplaced();
      if (problem === null && (skippedKeys > 0 || wouldLose)) this.keepOriginal(skippedKeys, done);
      else done(problem);
    });
  }

  /** There are save points, and the folder is not one that a store only reads. */
  private willBeReplaced(): boolean {
    const { config } = this.parts.context;
    return savesSnapshots(config) && !this.parts.disk.isReadOnly(config.dir);
  }

  /**
   * Keeps the loaded file, since the next snapshot would replace the only copy of what was skipped.
   */
  private keepOriginal(skippedKeys: number, done: Done): void {
    keepSnapshot(this.parts, (path, error) => {
      const { log } = this.parts.context;
      const what = skippedKeys > 0 ? `${skippedKeys} keys` : "data";
      if (error === null) log("warning", `Skipped ${what}, which ${path} still has`);
      done(
        error === null ? null : `it has ${what} to skip, but cannot be kept as ${path}: ${error}`,
      );
    });
  }

  /**
   * Saves a snapshot, in the background if possible. Calls `started` once its point in time is
   * fixed, or it has failed, or it must wait for another snapshot.
   */
  save(done: Done, locate: Locate | null = null, started: () => void = () => {}): void {
    const { context, hosting, locked, soon } = this.parts;
    if (!hosting.savesInBackground) {
      locked(() => this.saveLocked(done), started);
      return;
    }
    let isStarted = false;
    const tried = (): void => {
      if (!isStarted) started();
      isStarted = true;
    };
    let changes = 0;
    const lock = this.lock();
    const ended = this.begin(() => changes, done);
    const isFinal = context.isFrozen;
    const { files } = context;
    const id = context.random.u32();
    let flushSaves: number | null = null;
    const isOvertaken = (): boolean =>
      flushSaves !== null && flushSaves !== files.get("flush_saves");
    const cancels = files.get("save_cancels");
    const isCancelled = (): boolean => context.isFrozen || files.get("save_cancels") !== cancels;
    const plan: SavePlan = {
      id,
      isWanted: () => !isOvertaken() && (isFinal || !isCancelled()),
      path: this.path,
      install: this.installer(this.parts.disk),
      isBase: false,
      tried,
      begun: (to) => {
        changes = context.stats.sum("dirty");
        flushSaves = files.get("flush_saves");
        files.set("saving_id", id);
        // Placed before the keys, this field tells the loader to keep expired ones.
        if (locate !== null) writeAuxField(to, "repl-id", context.replication.id);
        else this.writeNotes(to);
      },
      findLastAuxFields(found) {
        if (locate === null) found(() => {});
        else locate((position) => found((to) => writePosition(to, position)));
      },
      done(error: string | null) {
        lock.release();
        if (isOvertaken()) {
          // The newer snapshot supersedes this one.
          files.set("saving_since", 0);
          done(files.get("save_failed") === 0 ? null : CANCELLED);
        } else ended(error);
        tried();
      },
    };
    // Deferred: the session may not be marked as waiting yet, and a dozing thread is not watched.
    soon(() => (lock.refusal === null ? saveSnapshot(this.parts, plan) : plan.done(lock.refusal)));
  }

  private get path(): string {
    return this.parts.pathOf(this.parts.context.config.text("dbfilename"));
  }

  /** Saves at once: all shards are locked, and the disk calls back before it returns. */
  saveLocked(done: Done, isBesideOther = false): void {
    const changes = this.parts.context.stats.sum("dirty");
    const ended = this.begin(() => changes, done, isBesideOther);
    const lock = this.lock();
    if (lock.refusal === null) this.write(this.installer(this.parts.lockedDisk), ended);
    else ended(lock.refusal);
    lock.release();
  }

  /** A node without save points holds no lock on the snapshot, except while it replaces it. */
  private lock(): BriefLock {
    const { context, settings } = this.parts;
    const movesLog = context.files.get("unread_log") > 0;
    return settings.lockFiles(movesLog ? ["snapshot", "log"] : ["snapshot"]);
  }

  /** The only way in which the snapshot is replaced. */
  private installer(disk: Disk): Install {
    const { context } = this.parts;
    const rename = renaming(disk, this.path);
    return (temporary, objection, done) => {
      const replace = (replaced: Done): void =>
        rename(temporary, () => objection() ?? clearWayFor(this.parts, "snapshot"), replaced);
      if (!isLogged(context)) replace(done);
      else withNote(disk, context.config, noteFor(disk, context.config, temporary), replace, done);
    };
  }

  /**
   * Called after FLUSHALL, with all shards still locked. Saves at once if there are save points.
   */
  flushed(): void {
    const { config, files } = this.parts.context;
    if (config.text("save") === "" || config.text("dbfilename") === "") return;
    // During a load, the keys in the store are not yet the dataset.
    if (files.get("loading_since") !== 0 || files.get("emptied") !== 0) return;
    this.saveLocked(() => {}, this.overtake());
  }

  /**
   * Replaces the file with a complete snapshot of the current data, unless it is another server's.
   * Returns an error or null.
   */
  adopt(path: string): string | null {
    const { context, lockedDisk } = this.parts;
    let problem: string | null = null;
    const lock = this.lock();
    this.overtake();
    if (lock.refusal === null)
      this.installer(lockedDisk)(
        path,
        () => null,
        (error) => (problem = error),
      );
    else context.log("warning", `The snapshot of the full sync is not kept: ${lock.refusal}`);
    lock.release();
    return problem;
  }

  /**
   * Prevents a running snapshot from overwriting the newer file that the caller is about to
   * install. Returns true if a snapshot is running.
   */
  private overtake(): boolean {
    const { context, lockedDisk } = this.parts;
    const { files } = context;
    const isSaving = files.get("saving_since") !== 0;
    files.set("flush_saves", files.get("flush_saves") + 1);
    // Another thread may be about to rename its temporary file. Removing the file makes that fail.
    if (isSaving) lockedDisk.remove(temporaryOf(this.parts, files.get("saving_id")));
    return isSaving;
  }

  /**
   * Records the start of a snapshot, and returns the callback for its end. `changes` returns the
   * `dirty` count that the snapshot covers. With `isBesideOther`, another snapshot is running, so
   * `saving_since` is not touched.
   */
  private begin(changes: () => number, done: Done, isBesideOther = false): Done {
    const { context, unixSeconds } = this.parts;
    const { config, files, log, store } = context;
    const began = store.clock.monotonicMs();
    if (!isBesideOther) files.set("saving_since", unixSeconds());
    return (error) => {
      if (!isBesideOther) files.set("saving_since", 0);
      files.set("tried_at", unixSeconds());
      // An abandoned snapshot says nothing about the disk, so it does not stop writes.
      const failure = error === CANCELLED || error === REPLACED ? ABANDONED : NOT_WRITTEN;
      files.set("save_failed", error === null ? 0 : Math.max(failure, files.get("save_failed")));
      if (error === null) files.set("save_failures", 0);
      else if (failure === NOT_WRITTEN) files.set("save_failures", files.get("save_failures") + 1);
      files.set("save_seconds", Math.floor((store.clock.monotonicMs() - began) / 1000));
      if (error === null) {
        files.set("saved_at", unixSeconds());
        files.set("saved_changes", changes());
        files.set("saves", files.get("saves") + 1);
        log("notice", "DB saved on disk");
      } else {
        log("warning", `Failed to write ${config.text("dbfilename")}: ${error}`);
      }
      this.refuseWrites();
      done(error);
    };
  }

  /** Writes the whole dataset to a file at once. All shards must be locked. */
  write(install: Install, done: Done): void {
    const { context, lockedDisk: disk } = this.parts;
    const { store } = context;
    const temporary = temporaryOf(this.parts, LOCKED_SAVE);
    const opened = disk.openOutput(temporary, 0);
    if (!opened.ok) {
      done(opened.error);
      return;
    }
    const writer = newRdbWriter(store);
    const output = syncedAsConfigured(context, opened.file, false);
    const file = new NewRdbFile(disk, install, temporary, output, writer);
    let problem: string | null = null;
    const flushed = (error: string | null): void => {
      problem ??= error;
    };
    beginRdb(context, writer, false);
    this.writeNotes(writer);
    saveAll(store, writer, () => {
      if (problem !== null) writer.skip();
      else if (writer.length >= PIECE_BYTES) file.flush(flushed);
    });
    if (problem === null) file.finish(flushed);
    if (problem !== null) file.giveUp();
    done(problem);
  }

  /**
   * Writes a member's position notes for a snapshot that does not wait for the journal, or when
   * there is no journal.
   */
  private writeNotes(to: RdbWriter): void {
    const { cluster, replication, replicationStatus } = this.parts.context;
    // The log may lack the last changes, such as a flush, so the snapshot must not claim the same
    // offset as any replica. Adding 1 ensures that, since no command is one byte long.
    const offset = replicationStatus.get("log_end") + 1;
    if (replication.notes !== "")
      writeAuxField(
        to,
        NOTES_AUX_FIELD,
        notesAt(replication.notes, offset) + flushedNote(this.parts.context),
      );
    else if (cluster !== null) writeAuxField(to, NOTES_AUX_FIELD, FIRST_NOTES);
  }

  /** Starts or stops refusing writes, depending on the last snapshot's result. */
  private refuseWrites(): void {
    const { context, settings } = this.parts;
    const { config, files } = context;
    const isBad =
      files.get("save_failed") === NOT_WRITTEN &&
      config.text("save") !== "" &&
      config.flag("stop-writes-on-bgsave-error");
    if (isBad === this.isRefusing) return;
    files.set("save_refusing", Number(isBad));
    settings.setReason(SNAPSHOT_FAILS, isBad, MISCONF);
  }

  /** Calls `save` when a save point is due. Runs many times a second. */
  tick(save: () => void): void {
    const { context, unixSeconds } = this.parts;
    const { config, files, log, stats } = context;
    if (config.text("dbfilename") === "" || files.get("saving_since") !== 0) return;
    if (context.isFrozen) return;
    this.refuseWrites();
    const now = unixSeconds();
    if (files.get("save_failed") !== 0 && now - files.get("tried_at") <= RETRY_SECONDS) return;
    const changes = stats.sum("dirty") - files.get("saved_changes");
    for (const { most, within } of savePoints(config.text("save"))) {
      const isDue = changes >= most && now - files.get("saved_at") > within;
      // While writes are refused, retry the save anyway, since no save point would ever come due.
      if (!isDue && !this.isRefusing) continue;
      log("notice", `${most} changes in ${within} seconds. Saving...`);
      save();
      return;
    }
  }
}

/** Parses `save`. A snapshot is due after `within` seconds and at least `most` changes. */
function savePoints(text: string): { within: number; most: number }[] {
  const numbers = text === "" ? [] : text.split(" ").map(Number);
  const points: { within: number; most: number }[] = [];
  for (let i = 0; i < numbers.length; i += 2) {
    points.push({ within: numbers[i]!, most: numbers[i + 1]! });
  }
  return points;
}
