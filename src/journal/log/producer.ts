/**
 * Connects one thread to the journal's ring: gives the store its writer and the sessions their
 * commit point, and makes writes wait while the ring has no room.
 */
import { wakeEach } from "../../memory/doorbell.ts";
import { AcrossScopes } from "./across-scopes.ts";
import { Committer } from "./committer.ts";
import type { JournalDeps } from "./journal-deps.ts";
import type { JournalOwner } from "./journal-owner.ts";
import { JournalWriter } from "./journal-writer.ts";
import { ReplicaLag } from "./replica-lag.ts";
import { RingWriter } from "./ring.ts";
import { RingCommitPoint } from "./ring-commit-point.ts";

export class Producer {
  /** Null while changes are not logged. */
  ring: SharedArrayBuffer | null = null;
  /** The thread that reads the ring. */
  reader = 0;
  /** This thread has changes for which the ring had no room. */
  isFlushing = false;
  private readonly parts: JournalDeps;
  private readonly journals: JournalOwner;
  /** Kept when `ring` is detached, since the same ring may be attached again. */
  private writer: JournalWriter | null = null;
  /** Null on the thread that owns the journal. */
  private committer: Committer | null = null;
  /** Writers of this ring or earlier ones whose entries are waiting for room. */
  private readonly unflushed: Set<RingWriter> = new Set();

  constructor(parts: JournalDeps, journals: JournalOwner) {
    this.parts = parts;
    this.journals = journals;
  }

  attach(ring: SharedArrayBuffer | null, reader: number): void {
    this.ring = ring;
    this.reader = reader;
    if (ring !== null && this.writer?.ring.buffer === ring) this.writer.resume();
    else if (ring !== null) this.writer = this.openWriter(ring, reader);
    this.connect(this.logsOwnWrites);
  }

  /** Starts or stops logging a replica's own writes. Call after a change of settings or role. */
  update(): void {
    const { logsOwnWrites, writer } = this;
    if (writer !== null && writer.isOwnOnly !== logsOwnWrites) this.connect(logsOwnWrites);
  }

  /** Keeps changes made outside a command from being attributed to this thread's next command. */
  skipChanges(): void {
    if (this.writer?.isOwnOnly) this.writer.resume();
  }

  /** A FLUSHALL or FLUSHDB has run on this thread, and still has its locks. */
  flushed(): void {
    const { replicationStatus: status, store } = this.parts.context;
    if (this.writer?.isOwnOnly && !store.isApplying) status.set("was_flushed", 1);
  }

  /**
   * True on a writable replica, which logs its own clients' writes to the ring that it had as a
   * primary. False in a quorum, where a replica accepts no client writes.
   */
  private get logsOwnWrites(): boolean {
    const { config, replication, groups } = this.parts.context;
    if (this.ring !== null || replication.primary === null || groups !== null) return false;
    // Ignore `appendonly`, since the file stays open for a moment after that is turned off.
    return !config.flag("replica-read-only");
  }

  private connect(isOwnOnly: boolean): void {
    const { ring, writer } = this;
    if (writer !== null) writer.isOwnOnly = isOwnOnly;
    this.skipChanges();
    this.parts.context.store.effects = ring !== null || isOwnOnly ? writer : null;
  }

  private openWriter(ring: SharedArrayBuffer, reader: number): JournalWriter {
    const { journals, parts } = this;
    const { context, locks, waiting } = parts;
    const { commands, store } = context;
    const end = new RingWriter(ring, context.thread, store.budget, context.threads === 1);
    const writer = new JournalWriter(store, end, commands, {
      guard: context.syncGuard,
      wake: () => this.wakeReader(),
      isFull: () => this.flushLater(end),
      holds: (slot) => locks.holds(store.shardOf(slot)),
      applied: () => journals.current?.applied(),
      flushed: () => this.flushed(),
    });
    if (context.groups?.isDivided) writer.across = new AcrossScopes(context);
    const isOwner = reader === context.thread;
    this.committer = end.hasSharedLog && !isOwner ? this.openCommitter(ring, reader) : null;
    const mayLag = !isOwner && parts.hosting.commitOptions.mayPassReplicas;
    context.commitPoint = new RingCommitPoint(end, waiting, {
      committer: this.committer,
      lag: mayLag ? new ReplicaLag(end, context) : null,
      journal: () => (journals.current?.ring === ring ? journals.current : null),
      wakeReader: () => parts.wake(reader),
      isFull: () => this.flushLater(end),
    });
    return writer;
  }

  private openCommitter(buffer: SharedArrayBuffer, owner: number): Committer {
    const { context, descriptors, wake } = this.parts;
    return new Committer(buffer, {
      context,
      descriptors: descriptors!,
      isAttached: () => this.ring === buffer && context.replication.primary === null,
      wakeOwner: () => wake(owner),
      wakeAll: (mask) => wakeEach(mask, context.threads, wake),
    });
  }

  private wakeReader(): void {
    const journal = this.journals.current;
    if (journal !== null) journal.wake();
    else this.parts.wake(this.reader);
  }

  private flushLater(end: RingWriter): void {
    this.unflushed.add(end);
    if (this.isFlushing) return;
    this.setFlushing(true);
    this.parts.soon(() => this.flush());
  }

  private setFlushing(isOn: boolean): void {
    const { context, hosting, settings } = this.parts;
    this.isFlushing = isOn;
    this.parts.setUnflushed?.(isOn);
    hosting.parkWriters(context, settings, isOn);
  }

  dropUnflushed(): void {
    this.unflushed.clear();
    this.flush();
  }

  /** Copies the waiting entries into the ring, and resumes writes once all of them are there. */
  flush(): void {
    const { unflushed } = this;
    for (const end of unflushed) {
      if (!end.flush()) end.want();
      // Try again, since the reader may have made room before it could see the request.
      if (end.flush()) unflushed.delete(end);
    }
    if (unflushed.size > 0) {
      // A commit frees space in the ring, and then wakes this thread.
      this.committer?.commit(false);
      return;
    }
    this.setFlushing(false);
    this.parts.resume();
  }
}
