/**
 * What HOTKEYS START collects, in shared memory and without a lock. Each thread writes a part of
 * its own: totals, and a table of keys for each metric.
 *
 * A key competes for the cells of one bucket. In a full bucket a newcomer wears down the weakest
 * cell and takes it at zero, so heavy keys stay and a sum is never overestimated.
 *
 *   head   0 i32 state, 8 f64 Unix ms of the end, 16 f64 user seconds, 24 f64 system seconds
 *   cell   0 i32 version (odd while it changes), 4 i32 hash, 8 i32 length, 16 f64 sum,
 *          24 f64 strength, 32 the key
 */

import { latin1 } from "../base/bytes.ts";
import { beginRead, beginWrite, endWrite, isIntact } from "../env/memory-order.ts";

export const HOT_KEY_BYTES = 224;
const KEY_AT = 32;
const CELL_BYTES: number = KEY_AT + HOT_KEY_BYTES;
const BUCKET_CELLS = 8;
const BUCKETS = 128;
const TABLE_BYTES: number = BUCKETS * BUCKET_CELLS * CELL_BYTES;
const HEAD_BYTES = 64;
const TOTALS_BYTES = 64;
const PART_BYTES: number = TOTALS_BYTES + 2 * TABLE_BYTES;

const ACTIVE = 0;
const STOPPING = 1;
const STOPPED = 2;

/** Metrics: microseconds, and bytes of request and reply. */
export const CPU = 0;
export const NET = 1;
/**
 * Indexes of the totals: all calls, calls in the selected slots, and sampled calls in those slots.
 */
export const ALL = 0;
export const SELECTED = 1;
export const SAMPLED = 2;

/** A time, and the processor time that the process had used by then. */
export type Moment = {
  readonly unixMs: number;
  readonly userSeconds: number;
  readonly systemSeconds: number;
};

export type HotKeyOptions = {
  readonly metrics: readonly number[];
  readonly count: number;
  readonly durationMs: number;
  readonly sampleRatio: number;
  /** Null: all. */
  readonly slots: readonly number[] | null;
};

/** The tracking session, as sent to every thread. */
export type HotKeyTracking = HotKeyOptions & {
  readonly start: Moment;
  readonly buffer: SharedArrayBuffer;
};

export function hotKeyBytes(threads: number): number {
  return HEAD_BYTES + threads * PART_BYTES;
}

export class HotKeys {
  readonly tracking: HotKeyTracking;
  readonly #words: Int32Array;
  readonly #doubles: Float64Array;
  readonly #bytes: Uint8Array;
  readonly #slots: ReadonlySet<number> | null;
  readonly #ownAt: number;

  constructor(tracking: HotKeyTracking, thread: number) {
    this.tracking = tracking;
    this.#words = new Int32Array(tracking.buffer);
    this.#doubles = new Float64Array(tracking.buffer);
    this.#bytes = new Uint8Array(tracking.buffer);
    this.#slots = tracking.slots === null ? null : new Set(tracking.slots);
    this.#ownAt = HEAD_BYTES + thread * PART_BYTES;
  }

  isActive(unixMs: number): boolean {
    const { durationMs, start } = this.tracking;
    return Atomics.load(this.#words, 0) === ACTIVE && unixMs < start.unixMs + durationMs;
  }

  /** Only the first call has an effect. */
  stop({ systemSeconds, unixMs, userSeconds }: Moment): void {
    if (Atomics.compareExchange(this.#words, 0, ACTIVE, STOPPING) !== ACTIVE) return;
    const { durationMs, start } = this.tracking;
    this.#doubles.set([Math.min(unixMs, start.unixMs + durationMs), userSeconds, systemSeconds], 1);
    Atomics.store(this.#words, 0, STOPPED);
  }

  /** Null until it is stopped. */
  get end(): Moment | null {
    if (Atomics.load(this.#words, 0) !== STOPPED) return null;
    const doubles = this.#doubles;
    return { unixMs: doubles[1]!, userSeconds: doubles[2]!, systemSeconds: doubles[3]! };
  }

  selects(slot: number): boolean {
    return this.#slots === null || this.#slots.has(slot);
  }

  addTotal(total: number, usec: number, bytes: number): void {
    const at = this.#ownAt / 8 + 2 * total;
    this.#doubles[at + CPU]! += usec;
    this.#doubles[at + NET]! += bytes;
  }

  total(total: number, metric: number): number {
    let sum = 0;
    for (let at = HEAD_BYTES; at < this.#bytes.length; at += PART_BYTES) {
      sum += this.#doubles[at / 8 + 2 * total + metric]!;
    }
    return sum;
  }

  /** Keys are told apart by their hash and length. */
  addKey(
    metric: number,
    amount: number,
    hash: number,
    source: Uint8Array,
    start: number,
    end: number,
  ): void {
    const words = this.#words;
    const doubles = this.#doubles;
    const table = this.#ownAt + TOTALS_BYTES + metric * TABLE_BYTES;
    const first = table + (hash & (BUCKETS - 1)) * BUCKET_CELLS * CELL_BYTES;
    let weakest = first;
    for (let at = first; at < first + BUCKET_CELLS * CELL_BYTES; at += CELL_BYTES) {
      if (words[at / 4 + 1] === (hash | 0) && words[at / 4 + 2] === end - start) {
        doubles[at / 8 + 2]! += amount;
        doubles[at / 8 + 3]! += amount;
        return;
      }
      if (doubles[at / 8 + 3]! < doubles[weakest / 8 + 3]!) weakest = at;
    }
    doubles[weakest / 8 + 3]! -= amount;
    if (doubles[weakest / 8 + 3]! > 0) return;
    beginWrite(words, weakest / 4);
    words[weakest / 4 + 1] = hash;
    words[weakest / 4 + 2] = end - start;
    doubles[weakest / 8 + 2] = amount;
    doubles[weakest / 8 + 3] = amount;
    const length = Math.min(end - start, HOT_KEY_BYTES);
    for (let i = 0; i < length; i++) this.#bytes[weakest + KEY_AT + i] = source[start + i]!;
    endWrite(words, weakest / 4);
  }

  /** Sums a metric over all threads, by key. */
  sums(metric: number): Map<string, number> {
    const sums = new Map<string, number>();
    for (let part = HEAD_BYTES; part < this.#bytes.length; part += PART_BYTES) {
      const table = part + TOTALS_BYTES + metric * TABLE_BYTES;
      for (let at = table; at < table + TABLE_BYTES; at += CELL_BYTES) {
        const version = beginRead(this.#words, at / 4);
        if (version === 0) continue;
        const length = Math.min(this.#words[at / 4 + 2]!, HOT_KEY_BYTES);
        const key = latin1(this.#bytes, at + KEY_AT, at + KEY_AT + length);
        const sum = this.#doubles[at / 8 + 2]!;
        if (isIntact(this.#words, at / 4, version)) sums.set(key, (sums.get(key) ?? 0) + sum);
      }
    }
    return sums;
  }
}
