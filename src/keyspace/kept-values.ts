/**
 * Lets a snapshot see every key as it was at the snapshot's start, while clients write.
 *
 * The snapshot walks each shard in the order of slots, databases and hashes. Before a writer
 * changes a key that the walk has not reached, it keeps the old state: a row of a hidden table
 * holds the key's RDB bytes, or records that the key did not exist. So a key is kept once, however
 * often it changes, and the walk skips keys that have a row.
 *
 * A row is an element named by its database (u16, as numbered when the snapshot began) and key:
 *
 *   i32 block with RDB bytes, 0 if there are none | u32 their number | f64 cursor | i32 next row
 *
 * The cursor is SAVED once the snapshot is done with the live value. For a large value that is
 * written in steps, it is NOT_BEGUN or the last result of `ValueType.save`, and a writer keeps the
 * unwritten rest. Rows with a block form a list, which the snapshot writes first.
 *
 * A write that would take the blocks beyond H_KEPT_MAX waits instead (`mustWait`), and the snapshot
 * writes its large value next. A write that cannot wait, such as an expiry, exceeds the limit.
 *
 * Everything runs under the lock of the key's shard.
 */

import type { Args } from "../base/args.ts";
import { assert } from "../base/assert.ts";
import type { ViewedRange } from "../base/byte-range.ts";
import { copyBytes, copyLong } from "../base/bytes.ts";
import { keySlot } from "../base/crc16.ts";
import { mayFill } from "../base/headroom.ts";
import {
  CHUNK_SHIFT,
  H_KEPT_MAX,
  H_KEPT_UNITS,
  H_KEPT_WAITING,
  H_SNAPSHOT,
  S_INTEREST,
  S_KEPT,
  S_KEPT_UNWRITTEN,
  S_KEPT_WANTED,
  S_SAVED_DATABASE,
  S_SAVED_HASH,
  S_SAVED_SLOT,
  shardRow,
  UNIT_MASK,
} from "../memory/layout.ts";
import { RdbWriter } from "../rdb/writer.ts";
import { Elements } from "../structures/element.ts";
import { KEPT } from "../structures/record.ts";
import type { Keeping, StoreContext } from "./context.ts";
import { type Database, SAVED } from "./database.ts";
import { KeptFilter } from "./kept-filter.ts";
import type { KeyChoice } from "./key-choice.ts";
import { saveKey, saveRest } from "./save-key.ts";
import { SnapshotTables } from "./snapshot-tables.ts";

/** Bit of S_INTEREST: the running snapshot has not finished the shard. */
export const KEEPING = 128;

/** H_SNAPSHOT: none; running; memory ran out; a load has replaced the dataset. */
export const SNAPSHOT_NONE = 0;
export const SNAPSHOT_RUNS = 1;
export const SNAPSHOT_NO_MEMORY = 2;
export const SNAPSHOT_REPLACED = 3;

/** Nothing of a large value is written yet. */
export const NOT_BEGUN = -2;

/** No row has this pointer. */
const NOT_NEEDED = -1;

const ROW_BYTES = 20;
const NEXT_AT = 16;
const DATABASE_BYTES = 2;

export class KeptValues implements Keeping {
  readonly rows: Elements;
  /** Meaningful for a shard that has rows. */
  readonly filter: KeptFilter;
  readonly tables: SnapshotTables;
  /** False on a thread whose writes must not wait for a snapshot. */
  canWait = true;
  private readonly store: StoreContext;
  private readonly control: Int32Array;
  private writer: RdbWriter | null = null;
  private name: Uint8Array = new Uint8Array(256);
  private nameView: DataView = new DataView(this.name.buffer);
  private nameEnd = 0;
  private readonly key: ViewedRange;
  private readonly databases: readonly Database[];

  constructor(store: StoreContext, databases: readonly Database[]) {
    this.store = store;
    this.databases = databases;
    this.control = store.control;
    this.rows = new Elements(store.heap, store.table.segments);
    this.filter = new KeptFilter(store.control, store.shards);
    this.tables = new SnapshotTables(store, databases);
    this.key = { source: this.name, view: this.nameView, start: 0, end: 0 };
  }

  forgetViews(): void {
    this.rows.forgetViews();
    this.key.source = this.name;
    this.key.view = this.nameView;
  }

  /** True if a snapshot still needs keys of a shard. */
  isNeeded(shard: number): boolean {
    return (this.control[shardRow(shard) + S_INTEREST]! & KEEPING) !== 0;
  }

  /** The key in argument `i` is about to be changed, created or removed. */
  keep(database: number, args: Args, i: number): void {
    const slot = args.slot[i]!;
    if (!this.isNeeded(this.store.shardOf(slot))) return;
    const db = this.databases[database]!;
    this.takeKey(args, i);
    this.keepKey(db, slot, args.hash[i]!, this.recordOf(db, slot, args.hash[i]!));
  }

  private recordOf(db: Database, slot: number, hash: number): number {
    const { key } = this;
    const root = db.tables.rootOf(slot);
    return root === 0 ? 0 : this.store.table.find(root, hash, key.view, key.start, key.end);
  }

  mustWait(database: number, args: Args, i: number): boolean {
    const { control } = this;
    const slot = args.slot[i]!;
    const shard = this.store.shardOf(slot);
    if (!this.canWait || !this.isNeeded(shard)) return false;
    this.takeKey(args, i);
    const row = this.unsavedRow(database, slot, args.hash[i]!);
    if (row === NOT_NEEDED) return false;
    const db = this.databases[database]!;
    const p = this.recordOf(db, slot, args.hash[i]!);
    if (p === 0) return false;
    const units = db.unitsAfter(p);
    if (this.units + units <= control[H_KEPT_MAX]! >>> 0) return false;
    const wanted = shardRow(shard) + S_KEPT_WANTED;
    if (units > 0 && row === 0 && control[wanted] === 0)
      control[wanted] = this.add(shard, NOT_BEGUN);
    Atomics.store(control, H_KEPT_WAITING, 1);
    return true;
  }

  /** Units of all blocks. */
  get units(): number {
    return Atomics.load(this.control, H_KEPT_UNITS) >>> 0;
  }

  /** Like `keep`, for a record that expires or is evicted. */
  keepRecord(database: number, slot: number, p: number): void {
    if (!this.isNeeded(this.store.shardOf(slot))) return;
    const db = this.databases[database]!;
    const { key } = this;
    key.source = db.bytesOf(p);
    key.view = db.viewOf(p);
    key.start = db.keyAt(p);
    key.end = key.start + db.keyLength(p);
    this.keepKey(db, slot, this.store.table.hashOf(p), p);
  }

  keepAll(database: number, first: number, last: number): void {
    if (this.control[H_SNAPSHOT] !== SNAPSHOT_RUNS) return;
    const db = this.databases[database]!;
    for (let slot = first; slot <= last; slot++) {
      if (!this.isNeeded(this.store.shardOf(slot)) || this.tables.retain(db, slot)) continue;
      this.abandon(SNAPSHOT_NO_MEMORY);
      return;
    }
  }

  check(database: number, args: Args, i: number): void {
    const slot = args.slot[i]!;
    if (!this.isNeeded(this.store.shardOf(slot))) return;
    this.takeKey(args, i);
    const row = this.unsavedRow(database, slot, args.hash[i]!);
    assert(row === NOT_NEEDED, "a key was changed and not kept before");
  }

  private takeKey(args: Args, i: number): void {
    const { key } = this;
    key.source = args.source(i);
    key.view = args.viewOf(i);
    key.start = args.start[i]!;
    key.end = args.end[i]!;
  }

  /** NOT_NEEDED unless the snapshot needs the live value of `key`; else its row, or 0. */
  private unsavedRow(database: number, slot: number, hash: number): number {
    if (this.control[H_SNAPSHOT] !== SNAPSHOT_RUNS) return NOT_NEEDED;
    const origin = this.tables.originOf(database);
    if (this.tables.retainedRoot(origin, slot) !== 0) return NOT_NEEDED;
    const shard = this.store.shardOf(slot);
    const row = this.find(shard, origin, this.key);
    const isSaved =
      row === 0 ? this.isPassed(shard, slot, origin, hash) : this.cursorOf(row) === SAVED;
    return isSaved ? NOT_NEEDED : row;
  }

  private keepKey(db: Database, slot: number, hash: number, p: number): void {
    const found = this.unsavedRow(db.index, slot, hash);
    if (found === NOT_NEEDED) return;
    const shard = this.store.shardOf(slot);
    const cursor = found === 0 ? NOT_BEGUN : this.cursorOf(found);
    const row = found === 0 ? this.add(shard, SAVED) : found;
    if (row === 0 || p === 0) return;
    if (cursor === NOT_BEGUN) this.keepBytes(shard, row, (to) => saveKey(db, p, to));
    else this.keepBytes(shard, row, (to) => saveRest(db, p, to, cursor));
  }

  /** True if the walk has passed this key's position. */
  private isPassed(shard: number, slot: number, database: number, hash: number): boolean {
    const { control } = this;
    const at = shardRow(shard);
    const savedSlot = control[at + S_SAVED_SLOT]!;
    if (slot !== savedSlot) return slot < savedSlot;
    const savedDatabase = control[at + S_SAVED_DATABASE]!;
    if (database !== savedDatabase) return database < savedDatabase;
    return hash >>> 0 < control[at + S_SAVED_HASH]! >>> 0;
  }

  /** Stores the output of `write` in a block of the row. */
  private keepBytes(shard: number, row: number, write: (to: RdbWriter) => void): void {
    const { heap } = this.store;
    this.writer ??= new RdbWriter();
    const { writer } = this;
    writer.clear();
    writer.isCompressing = false;
    writer.uncheckedBytes = 0;
    write(writer);
    const { length } = writer;
    const fits = !writer.isFull && mayFill(0, 0, length);
    const block = fits ? heap.alloc(shard, (length + 7) >>> 3) : 0;
    if (block === 0) {
      writer.clear();
      this.abandon(SNAPSHOT_NO_MEMORY);
      return;
    }
    copyLong(heap.u8[block >>> CHUNK_SHIFT]!, (block & UNIT_MASK) << 3, writer.bytes, 0, length);
    this.setRow(row, block, length, SAVED);
    writer.clear();
    Atomics.add(this.control, H_KEPT_UNITS, heap.blockUnits(block));
    const first = shardRow(shard) + S_KEPT_UNWRITTEN;
    this.rows.viewOf(row).setInt32(this.rows.valueAt(row) + NEXT_AT, this.control[first]!, true);
    this.control[first] = row;
  }

  /** Pops a row from the list of those with a block; 0 if the list is empty. */
  takeUnwritten(shard: number): number {
    const first = shardRow(shard) + S_KEPT_UNWRITTEN;
    const row = this.control[first]!;
    if (row !== 0) {
      this.control[first] = this.rows.viewOf(row).getInt32(this.rows.valueAt(row) + NEXT_AT, true);
    }
    return row;
  }

  /** Marks the running snapshot as failed. Its thread sees that at its next step. */
  abandon(why: number): void {
    Atomics.compareExchange(this.control, H_SNAPSHOT, SNAPSHOT_RUNS, why);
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

  /** The row of a key, 0 if it has none. */
  find(shard: number, database: number, key: ViewedRange): number {
    this.setName(database, key);
    const root = this.control[shardRow(shard) + S_KEPT]!;
    return root === 0 ? 0 : this.rows.find(root, this.name, this.nameView, 0, this.nameEnd);
  }

  /** Adds the row that `find` missed. When memory runs out, fails the snapshot and returns 0. */
  add(shard: number, cursor: number): number {
    const { control, filter, rows } = this;
    if (control[shardRow(shard) + S_KEPT] === 0) filter.clear(shard);
    filter.add(shard, this.nameView, DATABASE_BYTES, this.nameEnd);
    rows.seek(this.name, this.nameView, 0, this.nameEnd);
    const row = rows.add(shard, control, shardRow(shard) + S_KEPT, KEPT, ROW_BYTES);
    if (row === 0) this.abandon(SNAPSHOT_NO_MEMORY);
    else this.setRow(row, 0, 0, cursor);
    return row;
  }

  private setRow(row: number, block: number, bytes: number, cursor: number): void {
    const view = this.rows.viewOf(row);
    const at = this.rows.valueAt(row);
    view.setInt32(at, block, true);
    view.setUint32(at + 4, bytes, true);
    view.setFloat64(at + 8, cursor, true);
  }

  blockOf(row: number): number {
    return this.rows.viewOf(row).getInt32(this.rows.valueAt(row), true);
  }

  /** Bytes in the row's block. */
  bytesOf(row: number): number {
    return this.rows.viewOf(row).getUint32(this.rows.valueAt(row) + 4, true);
  }

  cursorOf(row: number): number {
    return this.rows.viewOf(row).getFloat64(this.rows.valueAt(row) + 8, true);
  }

  setCursor(row: number, cursor: number): void {
    this.rows.viewOf(row).setFloat64(this.rows.valueAt(row) + 8, cursor, true);
  }

  /** Database of the key of a row. */
  databaseOf(row: number): number {
    return this.rows.viewOf(row).getUint16(this.rows.nameAt(row), true);
  }

  /** The key of a row, valid while the shard is locked. */
  keyOf(row: number): Uint8Array {
    const at = this.rows.nameAt(row);
    return this.rows.bytesOf(row).subarray(at + DATABASE_BYTES, at + this.rows.nameLength(row));
  }

  isChosen(row: number, choice: KeyChoice): boolean {
    const source = this.rows.bytesOf(row);
    const start = this.rows.nameAt(row) + DATABASE_BYTES;
    const end = this.rows.nameAt(row) + this.rows.nameLength(row);
    return choice.hasName(source, start, end) && choice.hasSlot(keySlot(source, start, end));
  }

  /** Frees the block of a row. */
  dropBlock(shard: number, row: number): void {
    const { heap } = this.store;
    const block = this.blockOf(row);
    if (block === 0) return;
    Atomics.sub(this.control, H_KEPT_UNITS, heap.blockUnits(block));
    heap.free(shard, block);
    this.setRow(row, 0, 0, SAVED);
  }
}
