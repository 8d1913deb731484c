/**
 * Moves all threads' entries from the ring to the log in order, adding a SELECT where the database
 * changes.
 */

import { latin1Bytes } from "../base/bytes.ts";
import { MULTI } from "./journal-writer.ts";
import type { OwnWrites } from "./own-writes.ts";
import { ASIDE, GROUP, MORE, OWN, type RingReader, SELECTS } from "./ring.ts";
import type { StreamLog } from "./stream-log.ts";

const UNKNOWN = -1;

/** A callback that runs once all entries before a ring place are in the log. */
type Mark = { readonly place: number; readonly run: () => void };

export class Merge {
  private readonly ring: RingReader;
  private readonly log: StreamLog;
  private readonly own: OwnWrites;
  /** The database of the last command in the log. */
  private database: number = UNKNOWN;
  /** The last piece that was read is not the end of its entry. */
  isWithin = false;
  /** Set by each entry that goes into the log, unlike own writes. The journal clears it. */
  hasLogged = false;
  private readonly marks: Mark[] = [];
  /** Text for replicas, deferred until the current entry is complete. */
  private readonly unsaid: Uint8Array[] = [];

  constructor(ring: RingReader, log: StreamLog, own: OwnWrites) {
    this.ring = ring;
    this.log = log;
    this.own = own;
  }

  /** Forces a SELECT before the next command, so that a reader can start there. */
  forgetDatabase(): void {
    this.database = UNKNOWN;
  }

  /** Appends replica-only text to the log, between two entries. */
  say(text: Uint8Array): void {
    if (this.isWithin) this.unsaid.push(text);
    else this.log.appendAside(text);
  }

  /** Places come in ascending order. */
  whenAt(place: number, run: () => void): void {
    this.marks.push({ place, run });
  }

  get hasMarks(): boolean {
    return this.marks.length > 0;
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
    return marks.length > 0 && ((ring.next - marks[0]!.place) | 0) >= 0;
  }

  /**
   * Takes up to `most` entries and returns the count. Stops at the place `until`, and at the first
   * mark unless `runsMarks`.
   */
  take(most: number, runsMarks: boolean, until: number | null = null): number {
    const { own, ring } = this;
    let taken = 0;
    while (taken < most) {
      if (runsMarks) this.runMarks();
      if (this.isAtMark || ring.next === until || !ring.read()) break;
      if ((ring.flags & OWN) === OWN) own.add(ring);
      else this.append();
      this.isWithin = (ring.flags & MORE) !== 0;
      ring.drop();
      if (!this.isWithin && this.unsaid.length > 0)
        for (const text of this.unsaid.splice(0)) this.log.appendAside(text);
      taken++;
    }
    own.flush();
    return taken;
  }

  private append(): void {
    const { log, own, ring } = this;
    own.flush();
    this.hasLogged = true;
    const start =
      this.isWithin || ring.database === this.database ? ring.start : this.selectFirst();
    log.append(ring.source, ring.view, start, ring.end);
    if ((ring.flags & ASIDE) !== 0) log.setAside(ring.end - start);
    if ((ring.flags & SELECTS) !== 0) this.database = UNKNOWN;
  }

  /** Selects the entry's database, after its MULTI as in Redis. Returns where the rest begins. */
  private selectFirst(): number {
    const { database, flags, source, start, view } = this.ring;
    const rest = (flags & (GROUP | ASIDE)) === GROUP ? start + MULTI.length : start;
    this.log.append(source, view, start, rest);
    this.select(database);
    return rest;
  }

  private select(database: number): void {
    const digits = String(database);
    const text = latin1Bytes(`*2\r\n$6\r\nSELECT\r\n$${digits.length}\r\n${digits}\r\n`);
    this.log.append(text, new DataView(text.buffer), 0, text.length);
    this.database = database;
  }
}
