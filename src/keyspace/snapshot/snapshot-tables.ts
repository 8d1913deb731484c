/**
 * Locates a snapshot's tables while clients swap and flush databases.
 *
 * The snapshot numbers databases as they were when it began; SWAPDB only changes the mapping to the
 * current numbers. A flush moves the tables into a block of roots that the snapshot owns, one block
 * per database, and the tables become garbage when the snapshot ends. `maxmemory` does not count
 * them meanwhile.
 */
import {
  CHUNK_SHIFT,
  DATABASE_ROW_WORDS,
  DATABASES_AT,
  DB_CURRENT,
  DB_ORIGIN,
  DB_RETAINED,
  H_RETAINED_UNITS,
  UNIT_MASK,
} from "../../memory/layout.ts";
import type { StoreContext } from "../context.ts";
import type { Database } from "../database.ts";
import { C_KEYS, makeRoots, ROOT_COUNTERS_AT } from "../tables/roots.ts";

const KEYS_AT: number = ROOT_COUNTERS_AT + C_KEYS;

function wordOf(database: number, word: number): number {
  return DATABASES_AT + database * DATABASE_ROW_WORDS + word;
}

export class SnapshotTables {
  private readonly store: StoreContext;
  private readonly control: Int32Array;
  private readonly databases: readonly Database[];

  constructor(store: StoreContext, databases: readonly Database[]) {
    this.store = store;
    this.control = store.control;
    this.databases = databases;
  }

  /** A snapshot begins. All shards are locked. */
  begin(): void {
    for (const { index } of this.databases) this.link(index, index);
  }

  private link(origin: number, current: number): void {
    this.control[wordOf(origin, DB_CURRENT)] = current;
    this.control[wordOf(current, DB_ORIGIN)] = origin;
  }

  /** The number that a database had when the snapshot began. */
  originOf(database: number): number {
    return this.control[wordOf(database, DB_ORIGIN)]!;
  }

  /** The database that had this number when the snapshot began. */
  databaseOf(origin: number): Database {
    return this.databases[this.control[wordOf(origin, DB_CURRENT)]!]!;
  }

  /** Two databases are exchanged. All shards are locked. */
  swap(a: number, b: number): void {
    const originOfA = this.originOf(a);
    this.link(this.originOf(b), a);
    this.link(originOfA, b);
  }

  hasTables(origin: number): boolean {
    return (
      this.control[wordOf(origin, DB_RETAINED)] !== 0 || this.databaseOf(origin).tables.attach()
    );
  }

  /** The root of the table that the snapshot walks for a slot. */
  rootOf(origin: number, slot: number): number {
    return this.retainedRoot(origin, slot) || this.databaseOf(origin).tables.rootOf(slot);
  }

  /**
   * The root of the table that the snapshot took over when the slot was flushed, or 0. No client
   * can change that table.
   */
  retainedRoot(origin: number, slot: number): number {
    const block = this.control[wordOf(origin, DB_RETAINED)]!;
    if (block === 0) return 0;
    return this.store.heap.i32[block >>> CHUNK_SHIFT]![((block & UNIT_MASK) << 1) + slot]!;
  }

  /** Takes over the table of a slot that is about to be flushed. False when memory runs out. */
  retain(db: Database, slot: number): boolean {
    const { control, heap, shards, table } = this.store;
    const origin = this.originOf(db.index);
    if (db.tables.rootOf(slot) === 0 || this.retainedRoot(origin, slot) !== 0) return true;
    const block = control[wordOf(origin, DB_RETAINED)] || makeRoots(heap, shards);
    if (block === 0) return false;
    control[wordOf(origin, DB_RETAINED)] = block;
    Atomics.add(control, H_RETAINED_UNITS, db.tables.slotBytes(slot) / 8);
    const cells = heap.i32[block >>> CHUNK_SHIFT]!;
    const base = (block & UNIT_MASK) << 1;
    const root = db.tables.detachSlot(slot);
    cells[base + slot] = root;
    cells[base + KEYS_AT] = cells[base + KEYS_AT]! + table.count(root);
    return true;
  }

  /** The blocks of roots that the snapshot owns. */
  retainedBlocks(): number[] {
    return this.databases
      .map(({ index }) => this.control[wordOf(index, DB_RETAINED)]!)
      .filter((block) => block !== 0);
  }

  /**
   * Passes the retained tables to `discard`, once the snapshot is done with all shards. The caller
   * must hold any one shard's lock, so that no flush can run.
   */
  end(discard: (block: number, keys: number) => void): void {
    const { control, heap } = this.store;
    for (const block of this.retainedBlocks()) {
      const keys = heap.i32[block >>> CHUNK_SHIFT]![((block & UNIT_MASK) << 1) + KEYS_AT]!;
      discard(block, keys);
    }
    for (const { index } of this.databases) control[wordOf(index, DB_RETAINED)] = 0;
    Atomics.store(control, H_RETAINED_UNITS, 0);
  }
}
