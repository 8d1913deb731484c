/**
 * Keeps the dataset in files, as one thread does it. Every thread tells the journal what it
 * changes; the one that loaded the dataset also keeps the journal and its files.
 */

import type { EndOptions } from "../commands/server/host.ts";
import type { Position } from "../commands/server/replication-host.ts";
import type { Done } from "../env/disk.ts";
import { JOURNAL_FULL, LOADING } from "../server/dispatch/gate.ts";
import { isScriptLate } from "../server/dispatch/running-script.ts";
import type { Persistence, PersistenceParts } from "../server/persistence.ts";
import { AcrossScopes } from "./across-scopes.ts";
import { AppendOnly } from "./append-only.ts";
import { atOnce, type FileParts, fileParts } from "./file-parts.ts";
import { Journal } from "./journal.ts";
import { JournalWriter } from "./journal-writer.ts";
import { NoteReader, PositionNotes } from "./position-notes.ts";
import { emptyStore } from "./rdb-file.ts";
import { makeRing, RingWriter } from "./ring.ts";
import { RingCommitPoint } from "./ring-commit-point.ts";
import type { Locate } from "./saved-position.ts";
import { SnapshotFile } from "./snapshot-file.ts";

/** How often a thread looks whether another one has written the log to its end. */
const POLL_MS = 2;
const LOG_FAILED = "the append-only file cannot be written";
const NO_BASE = "the append-only file has no base";

export class FilePersistence implements Persistence {
  /** Called when `log_synced` has changed. */
  onSynced: () => void = () => {};
  /** The place in the replication stream that the data had at the start, if the files say so. */
  position: Position | null = null;
  /** What the files of a member said about their data at the start. */
  restored: NoteReader = new NoteReader();
  /** Set on the thread that keeps the journal. */
  locate: Locate | null = null;
  private readonly parts: FileParts;
  private readonly snapshot: SnapshotFile;
  private readonly appendOnly: AppendOnly;
  /** What this thread tells its changes to. */
  private writer: JournalWriter | null = null;
  private ring: SharedArrayBuffer | null = null;
  /** Thread that reads the ring. */
  private keeper = 0;
  /** Of the thread that keeps it. */
  private journal: Journal | null = null;
  /** It has a file; it is for replicas. */
  private isLogging = false;
  private isReplicated = false;
  isFlushing = false;
  /** The journal is written to its end. */
  private isFinishing = false;

  constructor(parts: PersistenceParts) {
    this.parts = fileParts(parts);
    this.snapshot = new SnapshotFile(this.parts);
    this.appendOnly = new AppendOnly(this.parts, this.snapshot);
  }

  load(done: Done, prepare: () => void = () => {}): void {
    const { context, settings } = this.parts;
    const isLogged = context.config.flag("appendonly");
    context.gate.hold(LOADING, true);
    settings.careChanged();
    const end: Done = (problem) => {
      if (problem === null) {
        prepare();
        settings.setReason(LOADING, false);
      }
      done(problem);
    };
    const loaded: Done = (problem) => {
      const source = isLogged && !files.isEmpty ? this.appendOnly : this.snapshot;
      this.position = source.position;
      if (this.isMember) this.restored = source.notes;
      if (problem === null && isLogged) this.beginLog(end);
      else end(problem);
    };
    const { files } = this.appendOnly;
    const choose: Done = (error) => {
      if (error !== null) end(error);
      else if (isLogged && !files.isEmpty) this.appendOnly.load(loaded);
      else this.loadSnapshot(loaded);
    };
    const problem = isLogged ? files.read() : null;
    if (isLogged && problem === null) files.adoptOld(choose);
    else choose(problem);
  }

  private get isMember(): boolean {
    const { cluster, seats } = this.parts.context;
    return cluster !== null || seats !== null;
  }

  private loadSnapshot(done: Done): void {
    const opened = this.snapshot.open(this.parts.disk);
    const name = this.parts.context.config.text("dbfilename");
    const end: Done = (problem) => done(problem === null ? null : `${name}: ${problem}`);
    if (opened.ok) this.snapshot.load(opened.file, this.parts.locked, end);
    else end(opened.isMissing ? null : opened.error);
  }

  /** Begins the file of the journal. */
  private beginLog(done: Done): void {
    this.isLogging = true;
    this.appendOnly.begin(this.openJournal(), done);
  }

  /** The journal for replicas, which goes on until `closeJournal`. */
  keepJournal(): Journal {
    this.isReplicated = true;
    return this.openJournal();
  }

  /**
   * The journal. Without one, every thread is told to write to a new one that this thread reads.
   */
  private openJournal(): Journal {
    if (this.journal !== null) return this.journal;
    const { after, context, ring, settings, soon } = this.parts;
    const buffer = makeRing();
    const journal = new Journal(buffer, this.position?.offset ?? this.restored.offset ?? 0, {
      synced: () => this.showSynced(),
      lacksBase: () => this.appendOnly.owesBase && context.replication.primary === null,
      context,
      soon,
      after,
      ringAll: (mask) => {
        for (let thread = 0; thread < context.threads; thread++) {
          if ((mask & (1 << (thread & 31))) !== 0) ring(thread);
        }
      },
      failed: (error) => this.appendOnly.failed(error),
    });
    if (this.isMember) {
      journal.notes = new PositionNotes(journal, this.restored);
      journal.log.isFiledWhole = true;
    }
    this.journal = journal;
    settings.setJournal(buffer, context.thread);
    return journal;
  }

  private showSynced(): void {
    const { replicationFacts: facts } = this.parts.context;
    const file = this.appendOnly.isComplete ? this.journal?.file : null;
    const offset = file?.syncedOffset ?? -1;
    if (offset === facts.get("log_synced")) return;
    facts.set("log_synced", offset);
    this.onSynced();
  }

  /** The offset behind all that was changed until now; on the journal's thread. */
  findOffset(found: (offset: number) => void): void {
    const { journal } = this;
    if (journal === null) found(0);
    else journal.mark(() => found(journal.log.end));
  }

  /** DEBUG LOADAOF, on the journal's thread. */
  reloadLog(done: Done): void {
    const { afterInFlightWrites, context, locked, settings, soon } = this.parts;
    if (!this.appendOnly.isComplete || context.replication.primary !== null) {
      done("there is no whole log of this server's own");
      return;
    }
    const loaded: Done = (problem) => {
      this.attach(this.ring, this.keeper);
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

  /** There are no replicas any more that the journal was for. */
  closeJournal(): void {
    this.isReplicated = false;
    if (this.journal !== null && !this.isLogging) this.endJournal(this.journal);
  }

  private endJournal(journal: Journal): void {
    const { afterInFlightWrites, settings } = this.parts;
    this.journal = null;
    settings.setJournal(null, 0);
    afterInFlightWrites(() => journal.flush(() => journal.stop()));
  }

  /** On the journal's thread: calls back once the append-only file, if any, has all changes. */
  syncLog(done: Done): void {
    if (this.journal === null) done(null);
    else this.journal.flush(done);
  }

  /** A full sync removes all data. The files stay as they are until `refilled`. */
  emptied(): void {
    this.parts.context.files.set("emptied", 1);
    this.journal?.closeFile();
    if (this.isLogging) this.appendOnly.stopped();
    this.showSynced();
    this.isLogging = false;
  }

  /** What the store holds is the dataset again: the primary's, or nothing after a promotion. */
  refilled(): void {
    const { config, files } = this.parts.context;
    if (files.get("emptied") === 0) return;
    files.set("emptied", 0);
    this.appendOnly.owesBase = config.flag("appendonly");
    this.tickLog();
  }

  attach(ring: SharedArrayBuffer | null, thread: number): void {
    const { context, locks, waiting } = this.parts;
    const { commands, store } = context;
    this.ring = ring;
    this.keeper = thread;
    // One that is told nothing may still have something to bring to its ring.
    if (ring !== null && this.writer?.ring.buffer === ring) {
      this.writer.resume();
    } else if (ring !== null) {
      const end = new RingWriter(ring, context.thread);
      this.writer = new JournalWriter(store, end, commands, {
        wake: () => this.wakeKeeper(),
        isFull: () => this.flushLater(),
        holds: (slot) => locks.holds(store.shardOf(slot)),
      });
      context.commitPoint = new RingCommitPoint(end, waiting, {
        journal: () => (this.journal?.ring === ring ? this.journal : null),
        ringReader: () => this.parts.ring(thread),
      });
      if (context.seats?.isDivided) this.writer.across = new AcrossScopes(context);
    }
    store.effects = ring === null ? null : this.writer;
  }

  attached(): { ring: SharedArrayBuffer | null; thread: number } {
    return { ring: this.ring, thread: this.keeper };
  }

  private wakeKeeper(): void {
    if (this.journal !== null) this.journal.wake();
    else this.parts.ring(this.keeper);
  }

  /** The ring had no room for all that this thread has changed. */
  private flushLater(): void {
    if (this.isFlushing) return;
    this.setFlushing(true);
    this.parts.soon(() => this.flushRing());
  }

  private setFlushing(isOn: boolean): void {
    const { context, isBlocking, settings } = this.parts;
    this.isFlushing = isOn;
    if (isBlocking) return;
    context.gate.hold(JOURNAL_FULL, isOn);
    settings.careChanged();
  }

  private flushRing(): void {
    const { writer } = this;
    if (writer === null || writer.ring.flush()) {
      this.setFlushing(false);
      this.parts.resume();
      return;
    }
    writer.ring.want();
    // Room may have been made before the keeper could know that somebody waits for it.
    if (writer.ring.flush()) this.flushRing();
  }

  rung(): void {
    this.journal?.wake();
    this.flushLog();
    if (this.isFlushing) this.flushRing();
  }

  reload(saves: boolean, empties: boolean, done: Done): void {
    const { context, isBlocking, locked, lockedDisk, soon } = this.parts;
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
      // The log and the replicas must be told when a key expires, so the load drops none.
      context.store.setApplying(this.ring !== null || context.keepsKeys);
      this.snapshot.load(opened.file, atOnce, failed);
    };
    if (isBlocking) locked(run, () => done(problem));
    else soon(() => locked(run, () => done(problem)));
  }

  rewriteLog(): void {
    this.parts.context.files.set("rewrite_asked", 1);
  }

  save(done: Done): void {
    const { context, isBlocking, unixSeconds } = this.parts;
    if (isBlocking || !context.replication.hasBacklog) this.snapshot.save(done);
    else if (this.locate !== null) this.snapshot.save(done, this.locate);
    else {
      // Only the journal's thread knows the position of a snapshot.
      context.files.set("saving_since", unixSeconds());
      context.services.replication.save(done);
    }
  }

  tick(): void {
    if (this.parts.context.files.get("emptied") !== 0) return;
    this.snapshot.tick(() => this.save(() => {}));
    this.tickLog();
  }

  private tickLog(): void {
    const { config, files } = this.parts.context;
    this.showSynced();
    const isLogged = config.flag("appendonly");
    const { isLogging, journal } = this;
    this.appendOnly.owesBase &&= isLogged;
    if (isLogged && !isLogging) {
      // The last log may still be on its way to the disk.
      if (files.get("rewriting_since") === 0 && !journal?.file) this.beginLog(() => {});
    } else if (journal !== null && isLogging) {
      if (!isLogged) this.endLog(journal);
      else {
        journal.tick();
        this.appendOnly.tick(journal);
      }
    } else if (files.get("rewrite_asked") !== 0 && files.get("rewriting_since") === 0) {
      this.appendOnly.rewriteAlone();
    }
  }

  private endLog(journal: Journal): void {
    this.isLogging = false;
    const { file } = journal;
    if (this.isReplicated) journal.flush(() => journal.file === file && journal.closeFile());
    else this.endJournal(journal);
    this.appendOnly.stopped();
  }

  /** Nothing changes any more: calls back once what has is on the disk. */
  private finishLog(done: () => void): void {
    const { after, afterInFlightWrites, context, ring } = this.parts;
    const { files } = context;
    if (this.ring === null) {
      done();
      return;
    }
    const wait = (): void => {
      if (files.get("flush_asked") === 0) done();
      else after(POLL_MS, wait);
    };
    const ask = (): void => {
      files.set("flush_asked", 1);
      if (this.journal === null) ring(this.keeper);
      else this.flushLog();
      wait();
    };
    afterInFlightWrites(ask);
  }

  private flushLog(): void {
    const { files } = this.parts.context;
    if (this.journal === null || this.isFinishing || files.get("flush_asked") === 0) return;
    this.isFinishing = true;
    this.journal.flush(() => {
      this.isFinishing = false;
      files.set("flush_asked", 0);
    });
  }

  prepareEnd(options: EndOptions, done: Done): void {
    const { after, context, isBlocking } = this.parts;
    const { config, store } = context;
    let isOver = false;
    const end: Done = (error) => {
      if (isOver) return;
      isOver = true;
      done(error);
    };
    // A runaway script never passes the barrier. With nothing left to save, it is not waited for.
    const watchScript = (): void => {
      if (isOver || !context.isFrozen) return;
      const hasBase = this.appendOnly.isComplete || !config.flag("appendonly");
      const mayLeave = options.saves === "nosave" || hasBase;
      if (mayLeave && isScriptLate(store.control)) this.syncLog(end);
      else after(POLL_MS, watchScript);
    };
    const isWanted =
      options.saves === "save" || (options.saves === "as-configured" && config.text("save") !== "");
    this.saveForEnd(options, isWanted, end);
    if (!isWanted && !isBlocking) watchScript();
  }

  private saveForEnd({ forces, isNow }: EndOptions, isWanted: boolean, done: Done): void {
    const { after, context, isBlocking, settings } = this.parts;
    const { config, files, gate } = context;
    const failures = files.get("rewrite_failures");
    // Half a dataset must not replace the files.
    const hasData = (): boolean => (gate.reasons & LOADING) === 0 && files.get("emptied") === 0;
    const refuse = (error: string, warning: string): void => {
      context.log("warning", warning);
      settings.freeze(false);
      if (context.replication.hasBacklog) context.services.replication.unsettle();
      done(error);
    };
    settings.freeze(true);
    const end: Done = (error) => {
      if (!context.isFrozen) {
        done("the shutdown was aborted");
        return;
      }
      const lacksBase = config.flag("appendonly") && !this.appendOnly.isComplete && hasData();
      if (error === null && !forces && !isBlocking && lacksBase) {
        after(POLL_MS, () => end(files.get("rewrite_failures") > failures ? NO_BASE : null));
        return;
      }
      if (error !== null && !forces) {
        refuse(error, "Error trying to save the DB, can't exit.");
        return;
      }
      this.finishLog(() => {
        if (files.get("log_failed") === 0 || forces) done(null);
        else refuse(LOG_FAILED, "Error writing the AOF file, can't exit without SHUTDOWN FORCE.");
      });
    };
    const save = (position: Position | null): void => {
      if (!isWanted || !context.isFrozen || !hasData()) {
        end(null);
        return;
      }
      context.log("notice", "Saving the final RDB snapshot before exiting.");
      this.snapshot.save(end, position && ((found) => found(position)));
    };
    if (isBlocking || !context.replication.hasBacklog) save(null);
    else
      context.services.replication.settle(
        isNow ? 0 : context.config.number("shutdown-timeout") * 1000,
        save,
      );
  }
}

export function filePersistence(parts: PersistenceParts): Persistence {
  return new FilePersistence(parts);
}
