/**
 * With save points, a whole replica has a FLUSHALL and a full sync in its snapshot at once. This
 * does the same for followed scopes, which get neither as such.
 */
import type { Journal } from "../../journal/journal.ts";
import type { JournalDeps } from "../../journal/journal-deps.ts";
import { SLOTS } from "../../limits.ts";

/** Up to so much data is saved with all shards locked, and more in the background. */
const LOCKED_BYTES_MAX: number = 8 << 20;
const RETRY_MS = 100;

export class ScopeSnapshots {
  private readonly files: JournalDeps;
  private readonly journal: () => Journal;
  private isDue = false;
  /** A snapshot is about to be written or begun. */
  private isPreparing = false;
  /** Calls of `outdated` so far, and the callbacks of the last ones, which no snapshot has yet. */
  private changes = 0;
  private readonly waiting: (() => void)[] = [];
  /** So many of the changes are known to be in the snapshot on the disk. */
  private savedChanges = 0;

  constructor(files: JournalDeps, journal: () => Journal) {
    this.files = files;
    this.journal = journal;
  }

  /**
   * The keys of a scope were flushed, or replaced by a copy. Its position is noted already. Calls
   * back, in order, once a snapshot has that, or if none can be written now. The function that is
   * returned tells whether one has been written.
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

  /** The last scope that had only half a copy may be whole now. */
  poll(): void {
    if (!this.isDue || this.isPreparing) return;
    const { changes } = this;
    const { context, locked, soon } = this.files;
    const { config, replication } = context;
    if (config.text("save") === "" || config.text("dbfilename") === "") this.isDue = false;
    // Half a copy lasts as long as its scope has no owner, which must not hold up other scopes.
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
    // Half a copy must not take the place of the whole one in the file.
    const isTorn = replication.tornGroups.length > 0;
    this.isDue ||= isTorn;
    return !isFrozen && !isTorn;
  }

  private saveIfSmall(changes: number): boolean {
    const { files, services, store } = this.files.context;
    const bytes = store.databases.reduce((sum, db) => sum + db.slotRangeBytes(0, SLOTS - 1), 0);
    if (bytes > LOCKED_BYTES_MAX) return false;
    const saves = files.get("saves");
    services.persistence.flushed();
    if (files.get("saves") > saves) this.savedChanges = changes;
    return true;
  }

  private saveInBackground(changes: number): void {
    const { config, files, services } = this.files.context;
    // The append-only file has the change, and is the one that a start loads.
    if (config.flag("appendonly") || !this.mayWrite()) this.release(changes);
    else if (files.get("saving_since") === 0)
      services.persistence.save((error) => {
        if (error === null) this.savedChanges = Math.max(this.savedChanges, changes);
        this.release(changes);
      });
    else this.files.after(RETRY_MS, () => this.ask());
  }
}
