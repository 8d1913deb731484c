/**
 * Keys that clients watch or wait for: a hidden table in each shard, with a row per key. Bit
 * INTEREST_KEYS of the shard's S_INTEREST says whether the shard has any rows, so a write to other
 * shards costs one load.
 *
 * A row is an element named by its database (u16) and key. Its words:
 *
 *   0  the number of transactions that watch the key
 *   1  its first blocked client
 *   2  its last blocked client
 *   3  1 while MIGRATE holds it
 *   4  version, a double: incremented by every change of the key
 *
 * Everything runs under the shard's lock.
 */
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyBytes } from "../../base/bytes.ts";
import type { Heap } from "../../memory/heap.ts";
import { H_SHARDS, S_INTEREST, S_INTEREST_ROOT, shardRow } from "../../memory/layout.ts";
import { Elements } from "../../structures/element.ts";
import { INTEREST } from "../../structures/record.ts";
import type { Segments } from "../../structures/segment.ts";
import { eachRecord } from "../../structures/table-walks.ts";

/** Bit of S_INTEREST: the shard's table has at least one row. */
export const INTEREST_KEYS = 1;

export const I_WATCHERS = 0;
export const I_FIRST = 1;
export const I_LAST = 2;
export const I_HELD = 3;
const VERSION_AT = 16;
const ROW_BYTES = 24;
const DATABASE_BYTES = 2;

export class Interest {
  private readonly heap: Heap;
  private readonly rows: Elements;
  private name: Uint8Array = new Uint8Array(256);
  private nameView: DataView = new DataView(this.name.buffer);
  private nameEnd = 0;

  constructor(heap: Heap, segments: Segments) {
    this.heap = heap;
    this.rows = new Elements(heap, segments);
  }

  forgetViews(): void {
    this.rows.forgetViews();
  }

  /** The row of a key; 0 if it has none. */
  find(shard: number, database: number, key: ViewedRange): number {
    const root = this.heap.control[shardRow(shard) + S_INTEREST_ROOT]!;
    if (root === 0) return 0;
    this.setName(database, key);
    return this.rows.find(root, this.name, this.nameView, 0, this.nameEnd);
  }

  private setName(database: number, { source, view, start, end }: ViewedRange): void {
    const length = end - start;
    this.nameEnd = DATABASE_BYTES + length;
    if (this.name.length < this.nameEnd) {
      this.name = new Uint8Array(2 * this.nameEnd);
      this.nameView = new DataView(this.name.buffer);
    }
    this.nameView.setUint16(0, database, true);
    copyBytes(this.name, this.nameView, DATABASE_BYTES, source, view, start, length);
  }

  /** The row of a key, created if needed; 0 when memory runs out. */
  need(shard: number, database: number, key: ViewedRange): number {
    const { control } = this.heap;
    const row = shardRow(shard);
    this.setName(database, key);
    const root = control[row + S_INTEREST_ROOT]!;
    const found = this.rows.find(root, this.name, this.nameView, 0, this.nameEnd);
    if (found !== 0) return found;
    const p = this.rows.add(shard, control, row + S_INTEREST_ROOT, INTEREST, ROW_BYTES);
    if (p === 0) return 0;
    this.rows.bytesOf(p).fill(0, this.rows.valueAt(p), this.rows.valueAt(p) + ROW_BYTES);
    control[row + S_INTEREST] = control[row + S_INTEREST]! | INTEREST_KEYS;
    return p;
  }

  versionOf(p: number): number {
    return this.rows.viewOf(p).getFloat64(this.rows.valueAt(p) + VERSION_AT, true);
  }

  word(p: number, word: number): number {
    return this.rows.viewOf(p).getInt32(this.rows.valueAt(p) + 4 * word, true);
  }

  setWord(p: number, word: number, value: number): void {
    this.rows.viewOf(p).setInt32(this.rows.valueAt(p) + 4 * word, value, true);
  }

  /** Changes a shard's S_WATCHED_KEYS or S_AWAITED_KEYS. */
  count(shard: number, counter: number, by: number): void {
    this.heap.control[shardRow(shard) + counter]! += by;
  }

  /** Sums S_WATCHED_KEYS or S_AWAITED_KEYS over all shards. Needs no lock. */
  total(counter: number): number {
    const { control } = this.heap;
    let sum = 0;
    for (let shard = 0; shard < control[H_SHARDS]!; shard++)
      sum += control[shardRow(shard) + counter]!;
    return sum;
  }

  /** Notes a change to a key. True if a client waits for it. */
  changed(shard: number, database: number, key: ViewedRange): boolean {
    const p = this.find(shard, database, key);
    return p !== 0 && this.raise(p);
  }

  /** Increments a row's version. Returns true if a client is blocked on its key. */
  raise(p: number): boolean {
    this.rows.viewOf(p).setFloat64(this.rows.valueAt(p) + VERSION_AT, this.versionOf(p) + 1, true);
    return this.word(p, I_FIRST) !== 0;
  }

  /** Removes the last found row if it is unused. */
  dropIfUnused(shard: number, p: number): void {
    if (this.word(p, I_WATCHERS) !== 0 || this.word(p, I_FIRST) !== 0) return;
    if (this.word(p, I_HELD) !== 0) return;
    const { control } = this.heap;
    const row = shardRow(shard);
    this.rows.remove(shard, control, row + S_INTEREST_ROOT, p);
    if (control[row + S_INTEREST_ROOT] !== 0) return;
    control[row + S_INTEREST] = control[row + S_INTEREST]! & ~INTEREST_KEYS;
  }

  /** Calls `visit` with each row of a database in a shard, and its key. */
  eachKey(shard: number, database: number, visit: (p: number, key: ViewedRange) => void): void {
    const { rows } = this;
    const found: number[] = [];
    eachRecord(rows.table, this.heap.control[shardRow(shard) + S_INTEREST_ROOT]!, (p) => {
      if (rows.viewOf(p).getUint16(rows.nameAt(p), true) === database) found.push(p);
    });
    for (const p of found) {
      const start = rows.nameAt(p) + DATABASE_BYTES;
      const end = rows.nameAt(p) + rows.nameLength(p);
      visit(p, { source: rows.bytesOf(p), view: rows.viewOf(p), start, end });
    }
  }
}
