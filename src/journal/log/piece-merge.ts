/** Copies pieces from the ring to a log, adding a SELECT where the database changes. */
import { latin1Bytes } from "../../base/bytes.ts";
import { MULTI } from "./journal-writer.ts";
import { ASIDE, GROUP, MORE, type RingReader, SELECTS } from "./ring.ts";
import type { StreamLog } from "./stream-log.ts";

export const UNKNOWN_DATABASE = -1;

type Log = Pick<StreamLog, "append" | "setAside">;

export class PieceMerge {
  /** The database of the last command in the log. */
  database: number = UNKNOWN_DATABASE;
  /** The last piece that was read is not the end of its entry. */
  isWithin = false;
  private readonly ring: RingReader;
  private readonly log: Log;

  constructor(ring: RingReader, log: Log) {
    this.ring = ring;
    this.log = log;
  }

  /** Logs the piece that was read last. */
  append(): void {
    const { log, ring } = this;
    if (ring.start === ring.end) return;
    const start =
      this.isWithin || ring.database === this.database ? ring.start : this.selectFirst();
    log.append(ring.source, ring.view, start, ring.end);
    if ((ring.flags & ASIDE) !== 0) log.setAside(ring.end - start);
    if ((ring.flags & SELECTS) !== 0) this.database = UNKNOWN_DATABASE;
  }

  /** Moves past the piece that was read last. */
  pass(): void {
    this.isWithin = (this.ring.flags & MORE) !== 0;
    this.ring.drop();
  }

  /**
   * Logs a SELECT for the entry's database. As in Redis, it goes after the entry's MULTI. Returns
   * the index of the entry's first byte that is not logged yet.
   */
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
