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
 *   i32 first block of RDB bytes (kept-blocks.ts), or 0 | f64 cursor | i32 next row
 *
 * The cursor is SAVED once the snapshot is done with the live value. For a large value that is
 * written in steps, it is NOT_BEGUN or the last result of `ValueType.save`, and a writer keeps the
 * unwritten rest. For all but the smallest collections, that rest is a delta (deltas.ts) in place
 * of the blocks, and the cursor is IN_DELTA. Rows with either form a list, which the snapshot
 * writes first.
 *
 * A copy that would hold the lock for long is made in steps, one in each turn of the writer's
 * thread, and only the write waits. Meanwhile a row has both blocks and a cursor for their sequel.
 *
 * A write that would take the kept memory beyond its limit (kept-limit.ts) waits instead, and the
 * snapshot writes its large value next. Eviction and the expiry of large values are postponed in
 * the same way. A write that cannot wait, such as a script's write to an undeclared key, exceeds
 * the limit. In a container, its copy goes to a file before it can fill the heap (spill-file.ts).
 *
 * Everything runs under the lock of the key's shard.
 */

import type { Args } from "../../base/args.ts";
import { assert } from "../../base/assert.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyBytes } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { using } from "../../base/working-memory.ts";
import { UNIT_BYTES } from "../../limits.ts";
import {
  H_HELD_BLOCKS,
  H_KEPT_WAITING,
  H_RETAINED_UNITS,
  H_SNAPSHOT,
  S_INTEREST,
  S_KEPT,
  S_KEPT_UNWRITTEN,
  S_KEPT_WANTED,
  S_SAVED_DATABASE,
  S_SAVED_HASH,
  S_SAVED_SLOT,
  shardRow,
} from "../../memory/layout.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { Elements } from "../../structures/element.ts";
import { isBig, isLarge, KEPT } from "../../structures/record.ts";
import { dismantle } from "../../structures/table-walks.ts";
import type { StoreContext } from "../context.ts";
import { type Database, type Defer, SAVED } from "../database.ts";
import { ANY_SHARE, type Keeping, type KeyWrite } from "../hooks.ts";
import type { KeyChoice } from "../key-choice.ts";
import { V_COUNT, valueWord } from "../values/large-value.ts";
import { isHeldForSnapshot } from "../watch/migrating-keys.ts";
import { Deltas, type DeltasHost } from "./deltas.ts";
import { eachKeptBlock, freeKeptBlock, KeptBlocks, writeKeptBlock } from "./kept-blocks.ts";
import { KeptFilter } from "./kept-filter.ts";
import { keptHeapLimit, keptUnits, mayKeep, shouldSpill } from "./kept-limit.ts";
import { beginValue, saveKeyHead, saveRest } from "./save-key.ts";
import { SnapshotTables } from "./snapshot-tables.ts";
import type { SpillFile } from "./spill-file.ts";

/** Bit of S_INTEREST: the running snapshot has not finished the shard. */
export const KEEPING = 128;

/** H_SNAPSHOT: none; running; memory ran out; a load has replaced the dataset. */
export const SNAPSHOT_NONE = 0;
export const SNAPSHOT_RUNS = 1;
export const SNAPSHOT_NO_MEMORY = 2;
export const SNAPSHOT_REPLACED = 3;

/** The cursor of a large value that the snapshot has not started to write. */
export const NOT_BEGUN = -2;
/** The cursor of a value that the snapshot writes through its delta. */
export const IN_DELTA = -3;

/** Returned instead of a row if the snapshot does not need the key. Never a valid row pointer. */
const NOT_NEEDED = -1;

/** In place of the next row, in a row that is not in the list. */
const UNLISTED = -1;

const ROW_BYTES = 16;
const CURSOR_AT = 4;
const NEXT_AT = 12;
const DATABASE_BYTES = 2;
/** A writer does not copy a block larger than this, but waits for the snapshot to write it. */
const COPIED_UNITS_MAX: number = 1 << 17;
/** A collection up to this size is copied whole, which costs no more than a delta. */
const COPIED_COLLECTION_UNITS_MAX: number = 1 << 10;
/** A copy of more than this is made in steps. */
const LONG_COPY_UNITS: number = 1 << 16;
/** One turn of a long copy ends at the first of these limits. */
const TURN_STEPS = 16;
const TURN_MS = 0.5;
const TURN_BYTES: number = STEP_BYTES / 8;

export class KeptValues implements Keeping, DeltasHost {
  readonly deltas: Deltas;
  readonly rows: Elements;
  /** The filter of kept keys. A shard's part is valid only while the shard has rows. */
  readonly filter: KeptFilter;
  readonly tables: SnapshotTables;
  /** False on a thread whose writes must not wait for a snapshot. */
  canWait = true;
  /** Null on a thread that neither writes old values to the file nor reads them. */
  spillFile: SpillFile | null = null;
  /** Calls `run` in the thread's next turn, and then resumes its parked sessions. */
  inNextTurn: ((run: () => void) => void) | null = null;
  private hasCopiedInTurn = false;
  private readonly store: StoreContext;
  private readonly control: Int32Array;
  /** Units needed to copy the keys of the current request that `mustWait` has admitted so far. */
  private expectedUnits = 0;
  private readonly blocks: KeptBlocks;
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
    this.blocks = new KeptBlocks(store.heap, store.budget);
    this.deltas = new Deltas(databases[0]!, this, this.blocks);
    this.key = { source: this.name, view: this.nameView, start: 0, end: 0 };
  }

  forgetViews(): void {
    this.rows.forgetViews();
    this.deltas.forgetViews();
    this.key.source = this.name;
    this.key.view = this.nameView;
  }

  /** True if a snapshot still needs keys of a shard. */
  isNeeded(shard: number): boolean {
    return (this.control[shardRow(shard) + S_INTEREST]! & KEEPING) !== 0;
  }

  /** The key in argument `i` is about to be changed, created or removed. */
  keep(database: number, args: Args, i: number): void {
    this.forgetExpected();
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

  mustWait(database: number, args: Args, i: number, write: KeyWrite): boolean {
    const { control } = this;
    const slot = args.slot[i]!;
    const hash = args.hash[i]!;
    const isNeeded = this.isNeeded(this.store.shardOf(slot));
    if (!this.canWait || !(isNeeded || control[H_HELD_BLOCKS] !== 0)) return false;
    this.takeKey(args, i);
    const db = this.databases[database]!;
    const p = this.recordOf(db, slot, hash);
    const isLimited = isHeldForSnapshot(this.store);
    if (!isLimited && (p === 0 || !this.isLongCopy(db, p, 1))) return false;
    const row = isNeeded ? this.neededRow(db, slot, hash, p) : NOT_NEEDED;
    if (row === NOT_NEEDED) return p !== 0 && this.isBeingWritten(db, p) && this.wait();
    if (p === 0) return keptHeapLimit(control) < 0 && this.wait();
    const isDelta = db.deltaOf(p) !== 0 || this.getsDelta(db, p);
    const share = isDelta ? write.copiedShare(db, args, i, p) : 1;
    const isLong = (isDelta || !hasDeltas(db, p)) && this.isLongCopy(db, p, share);
    if (isLimited) {
      const isWhole = !isDelta || isLong || write.replacesKeys || !this.mayKeepPart(db, p, share);
      if (this.lacksRoom(db, slot, p, row, isWhole)) return true;
    }
    return isLong && this.copiesInSteps(db, slot, hash, p);
  }

  /** Whether a write must wait for the memory that its copy takes. */
  private lacksRoom(db: Database, slot: number, p: number, row: number, isWhole: boolean): boolean {
    const { budget, heap } = this.store;
    // Which elements the write changes is not known yet, so expect one of average size.
    const parts = isWhole ? 1 : valueWord(heap, db.blockOf(p), V_COUNT);
    const own = this.isPartlyKept(row) ? 0 : db.unitsAfter(p) / Math.max(parts, 1);
    const units = this.expectedUnits + own;
    if (!mayKeep(this.control, budget, units)) return this.waitFor(slot, row, units);
    this.expectedUnits = units + heap.blockUnits(p);
    return false;
  }

  private isLongCopy(db: Database, p: number, share: number): boolean {
    return isLarge(db.kindOf(p)) && share * db.unitsAfter(p) > LONG_COPY_UNITS;
  }

  private isPartlyKept(row: number): boolean {
    return row !== 0 && this.blockOf(row) !== 0 && this.cursorOf(row) >= 0;
  }

  /** Copies some more of `this.key`, unless this turn has done so. False once all is kept. */
  private copiesInSteps(db: Database, slot: number, hash: number, p: number): boolean {
    if (this.inNextTurn === null) return false;
    if (!this.hasCopiedInTurn) {
      const isLeft = hasDeltas(db, p)
        ? this.keepDeltaSteps(db, slot, hash, p)
        : this.keepValueSteps(db, slot, hash, p);
      if (!isLeft) return false;
      this.hasCopiedInTurn = true;
      this.inNextTurn(() => {
        this.hasCopiedInTurn = false;
      });
    }
    this.forgetExpected();
    return true;
  }

  /** True if more is left to keep. */
  private keepDeltaSteps(db: Database, slot: number, hash: number, p: number): boolean {
    this.keepKey(db, slot, hash, p);
    const before = keptUnits(this.control);
    return this.stepForOneTurn(
      () => this.deltas.keepStep(db.blockOf(p)),
      () => (keptUnits(this.control) - before) * UNIT_BYTES,
    );
  }

  /** Calls `step` until it returns false, or the turn is used up. True in the latter case. */
  private stepForOneTurn(step: () => boolean, copiedBytes: () => number): boolean {
    const { clock } = this.store;
    const endMs = clock.monotonicMs() + TURN_MS;
    for (let n = 1; step(); n++)
      if (n === TURN_STEPS || copiedBytes() >= TURN_BYTES || clock.monotonicMs() >= endMs)
        return true;
    return false;
  }

  /** True if more is left to keep. */
  private keepValueSteps(db: Database, slot: number, hash: number, p: number): boolean {
    const { blocks } = this;
    const shard = this.store.shardOf(slot);
    const found = this.unsavedRow(db.index, slot, hash);
    const row = found === 0 ? this.add(shard, NOT_BEGUN) : found;
    if (row === 0 || row === NOT_NEEDED) return false;
    let cursor = this.cursorOf(row);
    const to = this.beginBytes(shard);
    blocks.extend(this.blockOf(row));
    if (cursor === NOT_BEGUN) saveKeyHead(db, p, to);
    else beginValue(db, p, to);
    const step = (): boolean => {
      cursor = db.typeOf(p).save!(db, p, to, Math.max(cursor, 0));
      return cursor !== SAVED;
    };
    using(null, () => this.stepForOneTurn(step, () => to.length));
    this.setRow(row, blocks.take(), cursor);
    this.endKeeping(shard, row);
    return cursor !== SAVED;
  }

  /** Like `unsavedRow`, but also returns the row of the delta of record `p`, which may be 0. */
  private neededRow(db: Database, slot: number, hash: number, p: number): number {
    const delta = p === 0 || !this.isRunning ? 0 : db.deltaOf(p);
    return delta === 0 ? this.unsavedRow(db.index, slot, hash) : this.deltas.rowOf(delta);
  }

  /**
   * Whether a write to a value with a delta needs room only for the elements that it changes. The
   * heap must be able to take the whole value, or else the spill file a few elements. It is not
   * trusted with more, since its disk may be full.
   */
  private mayKeepPart(db: Database, p: number, share: number): boolean {
    const { control } = this;
    const fits = keptUnits(control) + db.unitsAfter(p) <= keptHeapLimit(control);
    return fits || (share !== ANY_SHARE && this.spillFile?.open() === true);
  }

  private getsDelta(db: Database, p: number): boolean {
    if (!isLarge(db.kindOf(p)) || db.unitsAfter(p) <= COPIED_COLLECTION_UNITS_MAX) return false;
    return hasDeltas(db, p) && !shouldSpill(this.control);
  }

  get isRunning(): boolean {
    return this.control[H_SNAPSHOT] === SNAPSHOT_RUNS;
  }

  /**
   * Whether a script must wait for the snapshot. A script may change undeclared keys, so this
   * checks the total size of the copies instead of any one key.
   */
  mustScriptWait(): boolean {
    const { control } = this;
    this.forgetExpected();
    return keptUnits(control) > keptHeapLimit(control) && this.mayWait && this.wait();
  }

  /** Whether a write that finds the heap full can wait for memory that the snapshot will free. */
  awaitsMemory(): boolean {
    const { control } = this;
    const hasMemory = keptUnits(control) !== 0 || control[H_RETAINED_UNITS] !== 0;
    return hasMemory && this.mayWait && this.wait();
  }

  postpones(database: number, slot: number, p: number): boolean {
    if (!this.canWait || !this.isNeeded(this.store.shardOf(slot))) return false;
    const db = this.databases[database]!;
    const units = db.unitsAfter(p);
    const fits = !this.mayWait || mayKeep(this.control, this.store.budget, units);
    if (fits && (hasDeltas(db, p) || !this.isLongCopy(db, p, 1))) return false;
    this.takeKeyOf(db, p);
    const hash = this.store.table.hashOf(p);
    const row = this.neededRow(db, slot, hash, p);
    if (row === NOT_NEEDED) return false;
    return fits ? this.copiesInSteps(db, slot, hash, p) : this.waitFor(slot, row, units);
  }

  private get mayWait(): boolean {
    return this.canWait && isHeldForSnapshot(this.store);
  }

  /** Whether the snapshot is writing a big value that is too large to copy. */
  private isBeingWritten(db: Database, p: number): boolean {
    if (!isBig(db.kindOf(p)) || !this.store.heap.held.has(db.blockOf(p))) return false;
    return db.unitsAfter(p) > Math.min(COPIED_UNITS_MAX, keptHeapLimit(this.control));
  }

  /**
   * Makes the write wait, and asks the snapshot to save `this.key` next. If `units` is 0 (a single
   * small value), the write only waits for the snapshot to free memory.
   */
  private waitFor(slot: number, row: number, units: number): true {
    const shard = this.store.shardOf(slot);
    const wanted = shardRow(shard) + S_KEPT_WANTED;
    if (units > 0 && this.control[wanted] === 0) {
      if (row === 0) this.control[wanted] = this.add(shard, NOT_BEGUN);
      else if (this.cursorOf(row) === IN_DELTA) this.control[wanted] = row;
    }
    return this.wait();
  }

  /** Tells the snapshot that a write waits, so it resumes parked sessions after its next turn. */
  private wait(): true {
    this.forgetExpected();
    Atomics.store(this.control, H_KEPT_WAITING, 1);
    return true;
  }

  private forgetExpected(): void {
    this.expectedUnits = 0;
  }

  /** Like `keep`, for a record that expires or is evicted. */
  keepRecord(database: number, slot: number, p: number): void {
    if (!this.isNeeded(this.store.shardOf(slot))) return;
    const db = this.databases[database]!;
    this.takeKeyOf(db, p);
    this.keepKey(db, slot, this.store.table.hashOf(p), p);
  }

  private takeKeyOf(db: Database, p: number): void {
    const { key } = this;
    key.source = db.bytesOf(p);
    key.view = db.viewOf(p);
    key.start = db.keyAt(p);
    key.end = key.start + db.keyLength(p);
  }

  keepAll(database: number, first: number, last: number): void {
    if (!this.isRunning) return;
    const db = this.databases[database]!;
    for (let slot = first; slot <= last; slot++) {
      if (!this.isNeeded(this.store.shardOf(slot)) || this.tables.retain(db, slot)) continue;
      this.ranOutOfMemory();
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

  /**
   * If the snapshot still needs the live value of `this.key`, returns the key's row, or 0 if it has
   * no row. Returns NOT_NEEDED otherwise, and if a delta stands for the value.
   */
  private unsavedRow(database: number, slot: number, hash: number): number {
    if (!this.isRunning) return NOT_NEEDED;
    const origin = this.tables.originOf(database);
    if (this.tables.retainedRoot(origin, slot) !== 0) return NOT_NEEDED;
    const shard = this.store.shardOf(slot);
    const row = this.find(shard, origin, this.key);
    if (row === 0) return this.isPassed(shard, slot, origin, hash) ? NOT_NEEDED : 0;
    const cursor = this.cursorOf(row);
    return cursor === SAVED || cursor === IN_DELTA ? NOT_NEEDED : row;
  }

  private keepKey(db: Database, slot: number, hash: number, p: number): void {
    const found = this.unsavedRow(db.index, slot, hash);
    if (found === NOT_NEEDED) return;
    const shard = this.store.shardOf(slot);
    const cursor = found === 0 ? NOT_BEGUN : this.cursorOf(found);
    const row = found === 0 ? this.add(shard, SAVED) : found;
    if (row !== 0 && p !== 0) this.keepValue(shard, row, db, p, cursor);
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

  /** Gives a row the unwritten part of its value, as blocks or as a delta. */
  private keepValue(shard: number, row: number, db: Database, p: number, cursor: number): void {
    const { blocks } = this;
    const getsDelta = this.getsDelta(db, p);
    const to = this.beginBytes(shard);
    const save = (defer?: Defer): void => {
      if (cursor === NOT_BEGUN) saveKeyHead(db, p, to);
      const from = cursor === NOT_BEGUN ? 0 : cursor;
      using(null, () => saveRest(db, p, to, from, () => blocks.flush(), defer));
    };
    if (getsDelta) {
      const delta = this.deltas.make(shard, row, p, to, save);
      this.setRow(row, delta, delta === 0 ? SAVED : IN_DELTA);
    } else {
      blocks.extend(this.blockOf(row));
      save();
      this.setBytes(row, blocks.take());
    }
    this.endKeeping(shard, row);
  }

  /** Ends `beginBytes`, and lists the row for the snapshot. */
  private endKeeping(shard: number, row: number): void {
    if (!this.blocks.end()) this.ranOutOfMemory();
    if (this.nextOf(row) !== UNLISTED) return;
    const first = shardRow(shard) + S_KEPT_UNWRITTEN;
    this.setNext(row, this.control[first]!);
    this.control[first] = row;
  }

  private nextOf(row: number): number {
    return this.rows.viewOf(row).getInt32(this.rows.valueAt(row) + NEXT_AT, true);
  }

  private setNext(row: number, next: number): void {
    this.rows.viewOf(row).setInt32(this.rows.valueAt(row) + NEXT_AT, next, true);
  }

  beginBytes(shard: number): RdbWriter {
    // If the disk hangs, the snapshot stops making writes wait. Skip the spill file then, or the
    // writes would block on the disk anyway.
    return this.blocks.begin(shard, isHeldForSnapshot(this.store) ? this.spillFile : null);
  }

  setBytes(row: number, first: number): void {
    this.setRow(row, first, SAVED);
  }

  /** A row with an old value that is neither written nor dropped; 0 if there is none. */
  firstUnwritten(shard: number): number {
    const { control } = this;
    const first = shardRow(shard) + S_KEPT_UNWRITTEN;
    for (let row = control[first]!; row !== 0 && this.blockOf(row) === 0; row = control[first]) {
      control[first] = this.nextOf(row);
      this.setNext(row, UNLISTED);
    }
    return control[first]!;
  }

  ranOutOfMemory(): void {
    this.abandon(SNAPSHOT_NO_MEMORY);
  }

  /** Marks the running snapshot as failed. The snapshot's thread notices at its next step. */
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
    const { heap } = this.store;
    const before = heap.balance;
    heap.pool.mayOverdraw = true;
    const row = rows.add(shard, control, shardRow(shard) + S_KEPT, KEPT, ROW_BYTES);
    heap.pool.mayOverdraw = false;
    Atomics.add(control, H_RETAINED_UNITS, heap.balance - before);
    if (row === 0) {
      this.ranOutOfMemory();
      return 0;
    }
    this.setRow(row, 0, cursor);
    this.setNext(row, UNLISTED);
    return row;
  }

  private setRow(row: number, block: number, cursor: number): void {
    const view = this.rows.viewOf(row);
    const at = this.rows.valueAt(row);
    view.setInt32(at, block, true);
    view.setFloat64(at + CURSOR_AT, cursor, true);
  }

  eachBlock(row: number, visit: (block: number) => void): number {
    if (this.cursorOf(row) === IN_DELTA) return this.deltas.eachBlock(this.blockOf(row), visit);
    eachKeptBlock(this.store.heap, this.blockOf(row), visit);
    return 0;
  }

  /** The row's first block or its delta; 0 if it has neither. */
  blockOf(row: number): number {
    return this.rows.viewOf(row).getInt32(this.rows.valueAt(row), true);
  }

  cursorOf(row: number): number {
    return this.rows.viewOf(row).getFloat64(this.rows.valueAt(row) + CURSOR_AT, true);
  }

  setCursor(row: number, cursor: number): void {
    this.rows.viewOf(row).setFloat64(this.rows.valueAt(row) + CURSOR_AT, cursor, true);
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

  /**
   * Writes and frees a part of a row's old value, or only frees it if `to` is null. True if nothing
   * is left.
   */
  writeStep(shard: number, row: number, to: RdbWriter | null): boolean {
    const { heap } = this.store;
    const block = this.blockOf(row);
    if (block === 0) return true;
    if (this.cursorOf(row) === IN_DELTA) return this.deltas.step(block, to);
    const cursor = to === null ? SAVED : this.cursorOf(row);
    if (to !== null) writeKeptBlock(heap, block, this.spillFile, to);
    this.setRow(row, freeKeptBlock(heap, shard, block), cursor);
    return this.blockOf(row) === 0 && cursor === SAVED;
  }

  /**
   * Frees some old values or rows of a shard that is not needed any more. True if nothing is left.
   */
  freeRows(shard: number, limit: number): boolean {
    const { control, heap } = this.store;
    for (let left = limit, row = this.firstUnwritten(shard); row !== 0; left--) {
      const isLong = this.cursorOf(row) === IN_DELTA;
      this.writeStep(shard, row, null);
      if (isLong || left === 0) return false;
      row = this.firstUnwritten(shard);
    }
    const before = heap.balance;
    const root = shardRow(shard) + S_KEPT;
    const free = (row: number): void => heap.free(shard, row);
    const freed = dismantle(this.rows.table, shard, control, root, limit, free);
    Atomics.add(control, H_RETAINED_UNITS, heap.balance - before);
    return freed < limit;
  }
}

/** Whether the type of record `p` reports its changes to deltas. */
function hasDeltas(db: Database, p: number): boolean {
  const { saveElement, saveRange } = db.typeOf(p);
  return (saveElement ?? saveRange) !== undefined;
}
