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
  /** Of `whenSaved`; null unless a snapshot is about to be written or begun. */
  private waiting: (() => void)[] | null = null;

  constructor(files: JournalDeps, journal: () => Journal) {
    this.files = files;
    this.journal = journal;
  }

  /** The keys of a scope were flushed, or replaced by a copy. Its position is noted already. */
  outdated(): void {
    this.isDue = true;
    this.look();
  }

  /** Calls back once a snapshot that is due is written, unless that would take long. */
  whenSaved(done: () => void): void {
    if (this.waiting === null) done();
    else this.waiting.push(done);
  }

  /** The last scope that had only half a copy may be whole now. */
  look(): void {
    const { context, locked, soon } = this.files;
    const { config, replication } = context;
    if (config.text("save") === "" || config.text("dbfilename") === "") this.isDue = false;
    if (!this.isDue || this.waiting !== null || replication.tornSeats.length > 0) return;
    const waiting: (() => void)[] = [];
    this.waiting = waiting;
    this.isDue = false;
    const saved = (): void => {
      this.waiting = null;
      this.look();
      for (const done of waiting) this.whenSaved(done);
    };
    const journal = this.journal();
    // An election ranks the snapshot by the positions in it, so they must include this change.
    journal.mark(() => {
      journal.notes?.tick();
      soon(() => locked(() => this.save(), saved));
    });
  }

  private save(): void {
    const { isFrozen, replication, services, store } = this.files.context;
    // Half a copy must not take the place of the whole one in the file.
    const isTorn = replication.tornSeats.length > 0;
    this.isDue ||= isTorn;
    if (isFrozen || isTorn) return;
    const bytes = store.databases.reduce((sum, db) => sum + db.slotRangeBytes(0, SLOTS - 1), 0);
    if (bytes <= LOCKED_BYTES_MAX) services.persistence.flushed();
    else this.files.soon(() => this.saveInBackground());
  }

  private saveInBackground(): void {
    const { config, files, isFrozen, services } = this.files.context;
    // The append-only file has the change, and is the one that a start loads.
    if (isFrozen || config.flag("appendonly")) return;
    if (files.get("saving_since") === 0) services.persistence.save(() => {});
    else this.files.after(RETRY_MS, () => this.outdated());
  }
}
