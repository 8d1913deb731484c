/**
 * Creates and stops the journal on its owning thread. The journal exists while the append-only file
 * or replication subscribes to it.
 */
import type { Done } from "../../env/files/disk.ts";
import type { Journal } from "./journal.ts";
import type { JournalDeps } from "./journal-deps.ts";

export type Subscriber = "file" | "replication";

export class JournalOwner {
  /** Null while there is no subscriber, and on all other threads. */
  current: Journal | null = null;
  private readonly parts: JournalDeps;
  private readonly make: (offset: number | null) => Journal;
  private readonly subscribers: Set<Subscriber> = new Set();
  /**
   * Where the last journal ended. The next journal starts there, since clients may be waiting for
   * offsets of the last one.
   */
  private lastEnd: number | null = null;

  constructor(parts: JournalDeps, make: (offset: number | null) => Journal) {
    this.parts = parts;
    this.make = make;
  }

  /** The journal, if `subscriber` is subscribed. */
  of(subscriber: Subscriber): Journal | null {
    return this.subscribers.has(subscriber) ? this.current : null;
  }

  /** Creates the journal if there is none, and tells every thread to write to it. */
  subscribe(subscriber: Subscriber): Journal {
    const { context, settings } = this.parts;
    this.current?.log.claim();
    this.subscribers.add(subscriber);
    if (this.current !== null) return this.current;
    const journal = this.make(this.lastEnd);
    this.current = journal;
    settings.setJournal(journal.ring, context.thread);
    return journal;
  }

  /** When the last subscriber leaves, the journal is flushed and stopped. */
  unsubscribe(subscriber: Subscriber): void {
    const { afterInFlightWrites, settings } = this.parts;
    const journal = this.current;
    journal?.log.claim();
    this.subscribers.delete(subscriber);
    if (journal === null || this.subscribers.size > 0) return;
    journal.endDelegation();
    this.current = null;
    this.lastEnd = journal.log.end;
    settings.setJournal(null, 0);
    afterInFlightWrites(() => journal.flush(() => journal.stop()));
  }

  /** See `StreamLog.changedEnd`. */
  get changedEnd(): number {
    return this.current?.log.changedEnd ?? 0;
  }

  /** Calls back with the offset after all changes so far. */
  findOffset(found: (offset: number) => void): void {
    const journal = this.current;
    if (journal === null) found(0);
    else journal.mark(() => found(journal.log.end));
  }

  /** Calls back once the append-only file, if any, has all changes so far on the disk. */
  sync(done: Done): void {
    if (this.current === null) done(null);
    else this.current.flush(done);
  }
}
