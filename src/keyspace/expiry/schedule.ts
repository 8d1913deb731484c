/** When each shard's expiry walk is due. */
import { S_EXPIRY_DUE, shardRow } from "../../memory/layout.ts";

/**
 * With at most this many expiring keys per shard and database, the expiry walk removes a key at the
 * next tick rather than at the end of its second.
 */
export const EXACT_KEYS_MAX = 256;
/** The latest expiry that a segment can store. */
export const LAST_EXPIRY_SECOND = 0xfffffffe;

export class ExpirySchedule {
  private readonly times: Float64Array;

  constructor(control: Int32Array) {
    this.times = new Float64Array(control.buffer);
  }

  /** When the shard's walk is next due, in Unix milliseconds: see S_EXPIRY_DUE. */
  due(shard: number): number {
    return this.times[(shardRow(shard) + S_EXPIRY_DUE) >> 1]!;
  }

  setDue(shard: number, unixMs: number): void {
    this.times[(shardRow(shard) + S_EXPIRY_DUE) >> 1] = unixMs;
  }

  /**
   * Schedules the shard's expiry walk for a key that expires at `unixMs`. If the database has many
   * expiring keys there (`expires`), the walk waits for the end of that second.
   */
  add(shard: number, unixMs: number, expires: number): void {
    const due = expires > EXACT_KEYS_MAX ? secondAfter(expirySeconds(unixMs)) : unixMs;
    const at = (shardRow(shard) + S_EXPIRY_DUE) >> 1;
    if (due < this.times[at]!) this.times[at] = due;
  }
}

/** The end of a second in Unix milliseconds. `seconds` has the form that segments store. */
export function secondAfter(seconds: number): number {
  return ((seconds >>> 0) + 1) * 1000;
}

/**
 * Converts a time to the form in which segments store their earliest expiry: Unix seconds,
 * rounded down, as the bits of a uint32. The seconds count from 1970, since the clock may be set
 * back to any time. Times after 2106 are clamped.
 */
export function expirySeconds(unixMs: number): number {
  return Math.min(Math.max(Math.floor(unixMs / 1000), 0), LAST_EXPIRY_SECOND) | 0;
}
