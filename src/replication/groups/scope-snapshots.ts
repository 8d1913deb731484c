/**
 * With save points, an ordinary replica updates its snapshot right after a FLUSHALL or a full sync.
 * This class does the same for followed scopes, which receive filtered flushes and copies instead.
 */
import type { Journal } from "../../journal/log/journal.ts";
import type { JournalDeps } from "../../journal/log/journal-deps.ts";
import { SLOTS } from "../../limits.ts";

/** Datasets up to this size are saved with all shards locked, larger ones in the background. */
const LOCKED_BYTES_MAX: number = 8 << 20;
const RETRY_MS = 100;

export class ScopeSnapshots {
  private readonly files: JournalDeps;
  private readonly journal: () => Journal;
  private isDue = false;
  /** A snapshot is about to be written or begun. */
  private isPreparing = false;
  /**
   * Counts calls of `outdated`. `waiting` holds the callbacks of changes that are not saved yet.
   */
  private changes = 0;
  private readonly waiting: (() => void)[] = [];
  /** The number of changes known to be in the snapshot on disk. */
  private savedChanges = 0;

  constructor(files: JournalDeps, journal: () => Journal) {
    this.files = files;
    this.journal = journal;
  }

  /**
   * Call after a scope's keys were flushed or replaced by a copy, and its position was noted. Calls
   * back, in order, once a snapshot includes the change, or if none can be written now. The
   * returned function tells whether such a snapshot has been written.
   */
  outdated(done: () => void): () => boolean {
    const changes = ++this.changes;
    this.waiting.push(done);
    this.ask();
    return () => this.savedChanges >= changes;
  }

  private ask(): void {
    this.isDue = true;
    this.poll();
  }

  private release(changes: number): void {
    const { waiting } = this;
    for (const done of waiting.splice(0, waiting.length - (this.changes - changes))) done();
  }

  /** Saves if a snapshot is due and no scope has a partial copy. */
  poll(): void {
    if (!this.isDue || this.isPreparing) return;
    const { changes } = this;
    const { context, locked, soon } = this.files;
    const { config, replication } = context;
    if (config.text("save") === "" || config.text("dbfilename") === "") this.isDue = false;
    // If any scope has a partial copy, call back without saving. That copy stays partial while its
    // scope has no owner, and other scopes must not wait that long.
    if (!this.isDue || replication.tornGroups.length > 0) {
      this.release(changes);
      return;
    }
    this.isPreparing = true;
    this.isDue = false;
    let isLarge = false;
    const save = (): void => {
      isLarge = this.mayWrite() && !this.saveIfSmall(changes);
    };
    const unlocked = (): void => {
      this.isPreparing = false;
      if (isLarge) this.saveInBackground(changes);
      else this.release(changes);
      this.poll();
    };
    const journal = this.journal();
    // An election ranks the snapshot by the positions in it, so they must include this change.
    journal.mark(() => {
      journal.notes?.tick();
      soon(() => locked(save, () => soon(unlocked)));
    });
  }

  private mayWrite(): boolean {
    const { isFrozen, replication } = this.files.context;
    // A partial copy must not overwrite the complete one in the file.
    const isTorn = replication.tornGroups.length > 0;
    this.isDue ||= isTorn;
    return !isFrozen && !isTorn;
  }

  private saveIfSmall(changes: number): boolean {
    const { files, services, store } = this.files.context;
    const bytes = store.databases.reduce(
      (sum, db) => sum + db.tables.slotRangeBytes(0, SLOTS - 1),
      0,
    );
    if (bytes > LOCKED_BYTES_MAX) return false;
    const saves = files.get("saves");
    services.persistence.flushed();
    if (files.get("saves") > saves) this.savedChanges = changes;
    return true;
  }

  private saveInBackground(changes: number): void {
    const { config, files, services } = this.files.context;
    // With `appendonly`, skip the snapshot: startup loads the log, which has the change.
    if (config.appendOnly || !this.mayWrite()) this.release(changes);
    else if (files.get("saving_since") === 0)
      services.persistence.save((error) => {
        if (error === null) this.savedChanges = Math.max(this.savedChanges, changes);
        this.release(changes);
      });
    else this.files.after(RETRY_MS, () => this.ask());
  }
}
