/**
 * One thread's side of persistence. Every thread sends its changes to the journal; the thread that
 * loaded the dataset also owns the journal and its files.
 */

import type { Position } from "../commands/core/hosts/replication.ts";
import type { EndOptions } from "../commands/core/hosts/server.ts";
import { savesSnapshots } from "../config/keeping.ts";
import { type Done, withRemedy } from "../env/files/disk.ts";
import { wakeEach } from "../memory/doorbell.ts";
import { LOADING, UNWRITABLE } from "../server/dispatch/gate.ts";
import type { Persistence, PersistenceParts } from "../server/persistence.ts";
import type { SharedLoad } from "../server/threads/control/control-entry.ts";
import { AppendOnly } from "./aof/append-only.ts";
import { logPlace, NO_PARTS } from "./aof/manifest.ts";
import { withMemoryRemedy } from "./load/lack-of-memory.ts";
import { LoadHelper } from "./load/load-helper.ts";
import { Journal } from "./log/journal.ts";
import { atOnce, type JournalDeps, journalDeps } from "./log/journal-deps.ts";
import { JournalOwner } from "./log/journal-owner.ts";
import { Producer } from "./log/producer.ts";
import { makeRing, RING_UNITS } from "./log/ring.ts";
import { SHARED_LOG_BYTES } from "./log/shared-log.ts";
import { beforeLastSave } from "./opening/closing.ts";
import { type Choice, chooseFile } from "./opening/opening.ts";
import { noteSnapshot, removeDrafts } from "./opening/snapshot-note.ts";
import { claimLog, survey } from "./opening/survey.ts";
import { ALONE_LINE, NoteReader, PositionNotes } from "./position-notes.ts";
import type { Locate } from "./saved-position.ts";
import { setDatasetAside } from "./set-aside.ts";
import { Shutdown } from "./shutdown.ts";
import { emptyStore } from "./snapshot/rdb-file.ts";
import { removeUnfinishedFiles } from "./snapshot/save-job.ts";
import { SnapshotFile } from "./snapshot/snapshot-file.ts";
import { CANCELLED } from "./snapshot/snapshot-job.ts";

const SAVE_POLL_MS = 10;

export class FilePersistence implements Persistence {
  /** Called when `log_synced` has changed. */
  onSynced: () => void = () => {};
  /** Called when `Journal.filedOffset` may have changed. */
  onFiled: () => void = () => {};
  /** The replication position at startup, if the files record one. */
  position: Position | null = null;
  /** The position notes read from a member's files at startup. */
  restored: NoteReader = new NoteReader();
  /** Finds the replication position for a snapshot. Null except on the journal's thread. */
  locate: Locate | null = null;
  readonly journals: JournalOwner;
  readonly parts: JournalDeps;
  private readonly snapshot: SnapshotFile;
  private readonly appendOnly: AppendOnly;
  private readonly producer: Producer;
  private readonly shutdown: Shutdown;
  private readonly loadHelper: LoadHelper;
  /** The last log was abandoned because it missed writes, not because of a full sync. */
  private isOutdated = false;
  /** The callers of `saveNext` that wait for the running snapshot. */
  private readonly nextSave: Done[] = [];

  constructor(parts: PersistenceParts) {
    this.parts = journalDeps(parts);
    this.loadHelper = new LoadHelper(this.parts);
    this.snapshot = new SnapshotFile(this.parts);
    this.appendOnly = new AppendOnly(this.parts, this.snapshot);
    this.journals = new JournalOwner(this.parts, (offset) => this.makeJournal(offset));
    this.producer = new Producer(this.parts, this.journals);
    const { appendOnly, journals, producer, snapshot } = this;
    this.shutdown = new Shutdown(this.parts, { appendOnly, journals, producer, snapshot });
  }

  load(done: Done, prepare: () => void = () => {}): void {
    const { context, settings } = this.parts;
    const { config, files, stats } = context;
    context.gate.hold(LOADING, true);
    settings.updateSlowPath();
    const end: Done = (problem) => {
      if (problem === null) {
        // A comparison replays the log, which counts as changes.
        if (files.get("unread_log") !== 0) files.set("saved_changes", stats.sum("dirty"));
        prepare();
        settings.setReason(LOADING, false);
      }
      done(problem && withRemedy(withMemoryRemedy(problem), config.dir));
    };
    const isReadOnly = this.isReadOnly();
    const choose: Done = (error) =>
      error === null
        ? chooseFile(this.parts, isReadOnly, (choice) => this.loadChosen(choice, isReadOnly, end))
        : end(error);
    if (!isReadOnly) removeUnfinishedFiles(this.parts);
    // The survey reports a damaged manifest.
    const mayAdopt = config.appendOnly && this.appendOnly.files.read() === null && !isReadOnly;
    if (mayAdopt) this.appendOnly.files.adoptOld(choose);
    else choose(null);
  }

  private loadChosen(choice: Choice, isReadOnly: boolean, done: Done): void {
    if ("refusal" in choice) {
      done(choice.refusal);
      return;
    }
    const { appendOnly } = this;
    const source = choice.loads === "log" ? appendOnly : this.snapshot;
    const loaded: Done = (problem) => {
      this.position = source.position;
      if (this.isMember) this.restored = source.notes;
      if (this.restored.isFlushed) {
        this.restored.discountAll();
        this.position = null;
      }
      this.freezeRank();
      if (problem === null && isReadOnly) this.stopWrites();
      if (problem !== null || !this.parts.context.config.appendOnly) done(problem);
      else
        this.resumeLog(source.notes, (error) => {
          if (error === null) this.markLog();
          done(error);
        });
    };
    appendOnly.isReadOnly = isReadOnly;
    if (source === appendOnly) appendOnly.load(loaded);
    else {
      appendOnly.files.manifest = NO_PARTS;
      this.loadSnapshot(loaded);
    }
  }

  /** Brings the files beside the manifest up to date, once the log runs. */
  private markLog(): void {
    const { context, hosting, lockedDisk } = this.parts;
    const { config } = context;
    // A doubtful snapshot that could not be kept must stay doubtful.
    if (survey(lockedDisk, config).snapshot !== "doubtful") noteSnapshot(lockedDisk, config);
    removeDrafts(lockedDisk, config);
    if (hosting.hasDirectCalls) claimLog(lockedDisk, config);
    context.files.set("log_folder_id", lockedDisk.identityOf(logPlace(config).folder));
  }

  /** Whether this is a store on its own that would keep its writes, but cannot. */
  private isReadOnly(): boolean {
    const { context, disk, hosting } = this.parts;
    const { config } = context;
    if (!hosting.hasDirectCalls || this.isMember || config.text("replicaof") !== "") return false;
    const { folder, manifest } = logPlace(config);
    const needsDir = savesSnapshots(config) || (config.appendOnly && !disk.sizeOf(manifest));
    return (
      (needsDir && disk.isReadOnly(config.dir)) || (config.appendOnly && disk.isReadOnly(folder))
    );
  }

  private stopWrites(): void {
    const { context, hosting, settings } = this.parts;
    const reason = `${context.config.dir} cannot be written, so this store only reads`;
    context.files.set("log_whole", 0);
    settings.publishConfig([
      { name: "appendonly", text: "no" },
      { name: "save", text: "" },
    ]);
    settings.setReason(UNWRITABLE, true, `READONLY ${reason}`);
    hosting.alert(context, reason);
  }

  beforeLastSave(): () => void {
    return beforeLastSave(this.parts);
  }

  shortenLog(done: () => void): void {
    const { context, disk } = this.parts;
    const { config } = context;
    const journal = this.journals.of("file");
    const dataBytes = savesSnapshots(config) ? disk.sizeOf(logPlace(config).snapshot) : null;
    if (journal === null) done();
    else this.appendOnly.shorten(journal, dataBytes, done);
  }

  private get isMember(): boolean {
    const { cluster, groups } = this.parts.context;
    return cluster !== null || groups !== null;
  }

  /** The log offset at which the loaded files end. */
  private get loadedOffset(): number {
    return this.position?.offset ?? this.restored.offset ?? 0;
  }

  private freezeRank(): void {
    const offset = this.restored.frozenOffset ?? this.loadedOffset;
    this.parts.context.replicationStatus.set("frozen_offset", this.isMember ? offset : -1);
  }

  private loadSnapshot(done: Done): void {
    const { context, disk, hosting } = this.parts;
    const { config, log } = context;
    const opened = this.snapshot.open(disk);
    const name = config.text("dbfilename");
    // Somebody has kept data here, and may think that this server does.
    if (opened.ok && !config.appendOnly && !savesSnapshots(config) && !hosting.hasDirectCalls)
      log(
        "warning",
        `WARNING: ${name} is loaded, but changes are not saved: set save or appendonly.`,
      );
    const end: Done = (problem) => done(problem === null ? null : `${name}: ${problem}`);
    if (opened.ok) this.snapshot.load(opened.file, this.parts.locked, end, true);
    else end(opened.isMissing ? null : opened.error);
  }

  /** Starts the append-only file. */
  private beginLog(done: Done): void {
    this.appendOnly.start(this.journals.subscribe("file"), done);
  }

  /**
   * Continues the loaded append-only file. Writes that a standalone server adds to a member's files
   * are marked and handled separately, since elections cannot rank them.
   */
  private resumeLog(notes: NoteReader, done: Done): void {
    const begin = (): void =>
      this.beginLog((error) => {
        if (!this.isMember && notes.offset !== null) this.journals.current?.file?.note(ALONE_LINE);
        if (notes.isFlushed) this.journals.current?.notes?.noteGeneration(null);
        if (error !== null) done(error);
        else this.appendOnly.rewriteAtStart(this.journals.of("file")!, () => done(null));
      });
    if (!this.isMember || !notes.hasForeignWrites) {
      begin();
      return;
    }
    notes.discountForeignWrites();
    this.position = null;
    this.freezeRank();
    setDatasetAside(this.parts, this.snapshot, begin);
  }

  private makeJournal(offset: number | null): Journal {
    const { after, afterInFlightWrites, context, wake, settings, soon } = this.parts;
    const { descriptors, hosting, waiting } = this.parts;
    const isShared = context.threads > 1 && descriptors !== undefined;
    const buffer = makeRing(RING_UNITS, isShared ? SHARED_LOG_BYTES : 0);
    const journal = new Journal(buffer, offset ?? this.loadedOffset, {
      ...hosting.commitOptions,
      descriptors,
      waiting,
      hasBacklog: () => this.journals.of("replication") !== null,
      filed: () => this.showFiled(),
      logged: () => context.replicationStatus.set("log_changed", this.journals.changedEnd),
      awaitsBase: (needsSync) =>
        (needsSync || this.isOutdated || context.syncGuard.isOn) &&
        this.appendOnly.owesBase &&
        context.replication.primary === null,
      context,
      soon,
      after,
      afterInFlightWrites,
      wakeAll: (mask) => wakeEach(mask, context.threads, wake),
      failed: (error) => this.appendOnly.failed(error),
      damaged: (path) => this.appendOnly.damaged(path),
    });
    if (this.isMember) {
      journal.notes = new PositionNotes(journal, this.restored, (notes) =>
        settings.changeReplication({ notes }),
      );
      journal.log.isFiledWhole = true;
    }
    return journal;
  }

  private showFiled(): void {
    this.onFiled();
    const { replicationStatus: status } = this.parts.context;
    const file = this.appendOnly.isComplete ? this.journals.current?.file : null;
    const offset = file?.syncedOffset ?? -1;
    if (offset === status.get("log_synced")) return;
    status.set("log_synced", offset);
    this.onSynced();
  }

  /** DEBUG LOADAOF, on the journal's thread. */
  reloadLog(done: Done): void {
    const { afterInFlightWrites, context, locked, settings, soon } = this.parts;
    if (!this.appendOnly.isComplete || context.replication.primary !== null) {
      done("there is no whole log of this server's own");
      return;
    }
    const loaded: Done = (problem) => {
      this.attach(this.producer.ring, this.producer.reader);
      settings.setReason(LOADING, false);
      done(problem);
    };
    const load = (): void => {
      context.store.effects = null;
      locked(
        () => emptyStore(context),
        () => this.appendOnly.load(loaded),
      );
    };
    settings.setReason(LOADING, true);
    afterInFlightWrites(() =>
      this.syncLog((error) => soon(error === null ? load : () => loaded(error))),
    );
  }

  syncLog(done: Done): void {
    this.journals.sync(done);
  }

  /** Called when a full sync removes all data. The files stay as they are until `refilled`. */
  emptied(): void {
    this.isOutdated = false;
    this.parts.context.files.set("emptied", 1);
    this.journals.current?.closeFile();
    if (this.journals.of("file") !== null) this.appendOnly.stop("stop");
    this.journals.unsubscribe("file");
    this.showFiled();
  }

  /** Restarts a log that has missed writes, since later writes would replay on the wrong data. */
  outdated(): void {
    this.emptied();
    this.isOutdated = true;
  }

  /** The store holds a valid dataset again: the primary's, or an empty one after a promotion. */
  refilled(): void {
    const { config, files } = this.parts.context;
    if (files.get("emptied") === 0) return;
    files.set("emptied", 0);
    this.producer.skipChanges();
    if (config.appendOnly) this.appendOnly.refilled();
    this.tickLog();
  }

  /** See `SnapshotFile.adopt`. */
  adopt(path: string): string | null {
    return this.snapshot.adopt(path);
  }

  attach(ring: SharedArrayBuffer | null, thread: number): void {
    this.producer.attach(ring, thread);
  }

  updateSlowPath(): void {
    this.producer.update();
  }

  attached(): { ring: SharedArrayBuffer | null; thread: number } {
    return { ring: this.producer.ring, thread: this.producer.reader };
  }

  get isFlushing(): boolean {
    return this.producer.isFlushing;
  }

  dropUnflushed(): void {
    this.producer.dropUnflushed();
  }

  joinLoad(load: SharedLoad): void {
    this.loadHelper.join(load);
  }

  joinReplay(batch: SharedArrayBuffer): void {
    this.parts.replay.attach(batch);
  }

  woken(): void {
    this.parts.replay.help();
    this.loadHelper.wake();
    this.journals.current?.wake();
    this.shutdown.flushIfAsked();
    if (this.producer.isFlushing) this.producer.flush();
  }

  reload(saves: boolean, empties: boolean, done: Done): void {
    const { context, hosting, locked, lockedDisk } = this.parts;
    let problem: string | null = null;
    const failed: Done = (error) => (problem ??= error);
    const run = (): void => {
      if (context.files.get("loading_since") !== 0) failed("another load is under way");
      else if (saves) this.snapshot.saveLocked(failed);
      if (problem !== null) return;
      const opened = this.snapshot.open(lockedDisk);
      if (!opened.ok) {
        problem = opened.error;
        return;
      }
      if (empties) emptyStore(context);
      // The log and the replicas must be told when a key expires, so the load keeps expired keys.
      context.store.setApplying(this.producer.ring !== null || context.keepsKeys);
      this.snapshot.load(opened.file, atOnce, failed);
      this.producer.skipChanges();
    };
    hosting.defer(() => locked(run, () => done(problem)));
  }

  rewriteLog(): void {
    this.parts.context.files.set("rewrite_asked", 1);
  }

  save(done: Done): void {
    if (this.savesElsewhere()) this.parts.context.services.replication.save(done);
    else this.snapshot.save(done, this.locator);
  }

  saveNext(done: Done): void {
    if (this.nextSave.push(done) === 1)
      this.awaitSave(this.parts.context.files.get("save_cancels"));
  }

  private awaitSave(cancels: number): void {
    const { files, isFrozen, stats } = this.parts.context;
    if (files.get("saving_since") !== 0) {
      this.parts.after(SAVE_POLL_MS, () => this.awaitSave(cancels));
      return;
    }
    const waiting = this.nextSave.splice(0);
    const done: Done = (error) => {
      for (const one of waiting) one(error);
    };
    const isSaved =
      files.get("save_failed") === 0 && files.get("saved_changes") === stats.sum("dirty");
    // The file has the only dataset until a full sync is complete.
    const isEmptied = files.get("emptied") !== 0;
    if (isSaved) done(null);
    else if (isFrozen || isEmptied || files.get("save_cancels") !== cancels) done(CANCELLED);
    else this.save(done);
  }

  startSave(started: () => void): void {
    if (this.savesElsewhere()) this.parts.context.services.replication.startSave(started);
    else this.snapshot.save(() => {}, this.locator, started);
  }

  private get savesPosition(): boolean {
    const { context, hosting } = this.parts;
    return hosting.savesInBackground && context.replication.hasBacklog;
  }

  private get locator(): Locate | null {
    return this.savesPosition ? this.locate : null;
  }

  /**
   * True if the caller must ask the journal's thread to save, since only that thread knows the
   * position of a snapshot.
   */
  private savesElsewhere(): boolean {
    if (!this.savesPosition || this.locate !== null) return false;
    this.parts.context.files.set("saving_since", this.parts.unixSeconds());
    return true;
  }

  flushed(): void {
    this.producer.flushed();
    if ((this.parts.context.gate.reasons & LOADING) === 0) this.snapshot.flushed();
  }

  tick(): void {
    const { context, diskWatch } = this.parts;
    const journal = this.journals.current;
    journal?.leaseCheck.poll();
    diskWatch.tick(journal?.awaitsDisk === true, context.store.clock.monotonicMs());
    if (context.files.get("emptied") !== 0) return;
    this.snapshot.tick(() => this.save(() => {}));
    this.tickLog();
  }

  private tickLog(): void {
    const { config, files } = this.parts.context;
    this.showFiled();
    const isWanted = config.appendOnly;
    const journal = this.journals.of("file");
    const restarts = journal !== null && files.get("log_restarts") !== 0;
    if (restarts || (!isWanted && this.appendOnly.state !== "off")) this.endLog();
    else if (journal !== null) {
      journal.tick();
      this.appendOnly.tick(journal);
    } else if (files.get("rewriting_since") === 0) {
      // The previous log may still be being flushed to disk.
      if (isWanted && !this.journals.current?.file) this.beginLog(() => {});
      else if (!isWanted && files.get("rewrite_asked") !== 0) this.appendOnly.rewriteAlone();
    }
  }

  private endLog(): void {
    const { journals } = this;
    const journal = journals.of("file");
    this.appendOnly.stop("disable");
    if (journal === null) return;
    const { file } = journal;
    journals.unsubscribe("file");
    if (journals.current !== null)
      journal.flush(() => journal.file === file && journal.closeFile());
  }

  prepareEnd(options: EndOptions, done: Done): void {
    this.shutdown.prepare(options, done);
  }
}

export function filePersistence(parts: PersistenceParts): Persistence {
  return new FilePersistence(parts);
}
