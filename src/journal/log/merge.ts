/** Moves all threads' entries from the ring to the owner's log in order, and runs the marks. */

import type { OwnWrites } from "./own-writes.ts";
import { PieceMerge, UNKNOWN_DATABASE } from "./piece-merge.ts";
import { OWN, type RingReader } from "./ring.ts";
import type { StreamLog } from "./stream-log.ts";

/** A callback that runs once all entries before a ring place are in the log. */
type Mark = { readonly place: number; readonly run: () => void };

export class Merge {
  private readonly ring: RingReader;
  private readonly log: StreamLog;
  private readonly own: OwnWrites;
  readonly pieces: PieceMerge;
  /**
   * True if an entry has gone into the log since everything was last committed. A replica's own
   * writes bypass the log, so they do not count.
   */
  hasLogged = false;
  private readonly marks: Mark[] = [];
  /** Text for replicas, deferred until the current entry is complete. */
  private readonly unsaid: Uint8Array[] = [];

  constructor(ring: RingReader, log: StreamLog, own: OwnWrites) {
    this.ring = ring;
    this.log = log;
    this.own = own;
    this.pieces = new PieceMerge(ring, log);
  }

  /** Forces a SELECT before the next command, so that a reader can start there. */
  forgetDatabase(): void {
    this.log.claim();
    this.pieces.database = UNKNOWN_DATABASE;
  }

  /** Appends replica-only text to the log, between two entries. */
  say(text: Uint8Array): void {
    this.log.claim();
    if (this.pieces.isWithin) this.unsaid.push(text);
    else this.log.appendAside(text);
  }

  /** Adds a mark. Places must come in ascending order. */
  whenAt(place: number, run: () => void): void {
    this.marks.push({ place, run });
  }

  get hasMarks(): boolean {
    return this.marks.length > 0;
  }

  /** No mark or deferred text is pending. */
  get isIdle(): boolean {
    return this.marks.length === 0 && this.unsaid.length === 0;
  }

  /** Runs the marks that the reader has reached. */
  runMarks(): void {
    while (this.isAtMark) {
      this.own.flush();
      this.marks.shift()!.run();
    }
  }

  get isAtMark(): boolean {
    const { marks, ring } = this;
    return marks.length > 0 && !ring.isBefore(marks[0]!.place);
  }

  /**
   * Takes up to `limit` entries and returns the count. Stops at the place `until`, and at the first
   * mark unless `runsMarks`.
   */
  take(limit: number, runsMarks: boolean, until: number | null = null): number {
    const { own, ring } = this;
    let taken = 0;
    while (taken < limit) {
      if (runsMarks) this.runMarks();
      if (this.isAtMark || ring.next === until || !ring.read()) break;
      if ((ring.flags & OWN) === OWN) own.add(ring);
      else this.append();
      this.pieces.pass();
      if (!this.pieces.isWithin && this.unsaid.length > 0)
        for (const text of this.unsaid.splice(0)) this.log.appendAside(text);
      taken++;
    }
    own.flush();
    return taken;
  }

  private append(): void {
    this.own.flush();
    this.hasLogged = true;
    this.pieces.append();
  }
}
