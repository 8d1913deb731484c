/**
 * The short inputs of a turn's ready connections, as the parts of one batch. A link previews them
 * all before it delivers the first, so that cache misses overlap without a pipeline.
 */
import { NO_PART } from "../../env/env.ts";
import type { ThreadContext } from "../context.ts";
import { RequestBatch } from "../dispatch/request-batch.ts";

/** With more rows, the first keys would leave the processor's cache before they are used. */
const ROWS_MAX = 128;
/** With this many rows or parts, a further part might not fit. */
const ENOUGH: number = ROWS_MAX / 2;

/** Counts this thread's batches. Its links may belong to several servers, each with its rows. */
let latestSerial = 0;

export class TurnBatch {
  readonly rows: RequestBatch;
  /** The first row of each part, and the row after the last. */
  private readonly firstRows = new Int32Array(ENOUGH + 1);
  private serial = -1;
  private parts = 0;
  private database = 0;
  private isPrefetched = false;

  constructor(context: ThreadContext) {
    this.rows = new RequestBatch(context, ROWS_MAX);
  }

  /** See `LinkHandler.preview`. */
  add(chunk: Uint8Array, start: number, end: number, isFirst: boolean, database: number): number {
    const { rows } = this;
    if (isFirst) {
      rows.clear(chunk);
      this.serial = latestSerial = (latestSerial + 1) & 0xfffffff;
      this.parts = 0;
      this.isPrefetched = false;
      this.database = database;
    }
    if (this.serial !== latestSerial || database !== this.database) return NO_PART;
    if (this.parts === ENOUGH || rows.count >= ENOUGH) return NO_PART;
    rows.add(start, end);
    this.firstRows[this.parts + 1] = rows.count;
    return this.parts++;
  }

  /** Returns the first row of a part that is about to run. */
  open(part: number): number {
    if (!this.isPrefetched) this.rows.prefetch(this.database);
    this.isPrefetched = true;
    return this.firstRows[part]!;
  }

  endOf(part: number): number {
    return this.firstRows[part + 1]!;
  }
}
