/**
 * Tables that belong to no slot: subscribed channels and patterns, scripts, and function libraries.
 * They are in the side shard, which has a lock and an allocator like any other, but no keys. Its
 * lock is held for microseconds, and its holder takes no shard's lock.
 *
 * A row is a named element. The value of a channel or pattern is one counter per thread, and then
 * one per shard owner; that of a script or library is a number followed by a text.
 */
import { assert } from "../../base/assert.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { S_SIDE_TABLES, S_SPANS, shardRow } from "../../memory/layout.ts";
import { acquire, type LockCounters, release, type Waiting } from "../../memory/lock.ts";
import { Elements } from "../../structures/element.ts";
import { MEMBER } from "../../structures/record.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import type { StoreContext } from "../context.ts";

/** Scripts of SCRIPT LOAD. */
export const SIDE_SCRIPTS = 3;
export const SIDE_LIBRARIES = 4;
/** The name and call of each function that is over its time limit, in one row per thread. */
export const SIDE_RUNNING = 5;
/** Scripts that were only sent with EVAL, and may be evicted. */
export const SIDE_EVAL_SCRIPTS = 6;
export const SIDE_INDEXES = 7;
export const SIDE_CURSORS = 8;
/** Libraries that one shard owner has deleted, each with how many owners may still be asked to. */
export const SIDE_DELETED_LIBRARIES = 9;

/** How many tables there are. */
export const SIDE_TABLES = 10;

const PATIENCE_MS = 1000;
/** The size of the number that precedes the text in a row. */
const NUMBER_BYTES = 4;

type RowCopy = { readonly table: number; readonly name: ViewedRange; readonly value: Uint8Array };

export class SideTables {
  private readonly store: StoreContext;
  private readonly threads: number;
  private readonly rows: Elements;
  private readonly shard: number;
  private readonly line: number;
  private readonly waiting: Waiting;
  private readonly counters: LockCounters;
  /** How many times this thread has taken the reentrant lock without releasing it. */
  private depth = 0;

  constructor(store: StoreContext, threads: number, waiting: Waiting, counters: LockCounters) {
    this.store = store;
    this.threads = threads;
    this.waiting = waiting;
    this.counters = counters;
    this.rows = new Elements(store.heap, store.table.segments);
    this.shard = store.shards;
    this.line = shardRow(this.shard);
  }

  /** Reentrant: this thread may already hold the lock. */
  lock(): void {
    if (this.depth++ > 0) return;
    const { control, heap, thread } = this.store;
    while (!acquire(control, this.line, thread, this.waiting, PATIENCE_MS, this.counters)) {
      // Retry. If a thread holds the lock for too long, the watchdog ends the process.
    }
    heap.pool.sync();
  }

  unlock(): void {
    // No session parks behind this lock, so there is no thread to wake.
    if (--this.depth === 0) release(this.store.control, this.line);
  }

  private root(table: number): number {
    return this.store.control[this.line + S_SIDE_TABLES + table]!;
  }

  /** The row with this name, 0 if there is none. */
  find(table: number, { source, view, start, end }: ViewedRange): number {
    return this.rows.find(this.root(table), source, view, start, end);
  }

  /** Counter of a thread in a row. */
  countOf(p: number, thread: number): number {
    return this.rows.viewOf(p).getInt32(this.rows.valueAt(p) + 4 * thread, true);
  }

  /** Counter of a shard owner in a row. */
  ownerCountOf(p: number, owner: number): number {
    return this.countOf(p, this.threads + owner);
  }

  /** Adds one to the counters of a thread and of an owner. False when memory is out. */
  add(table: number, name: ViewedRange, thread: number, owner: number, owners: number): boolean {
    const { rows } = this;
    const bytes = 4 * (this.threads + owners);
    let p = this.find(table, name);
    if (p === 0) {
      const cell = this.line + S_SIDE_TABLES + table;
      p = rows.add(this.shard, this.store.control, cell, MEMBER, bytes);
      if (p === 0) return false;
      const at = rows.valueAt(p);
      rows.bytesOf(p).fill(0, at, at + bytes);
    }
    this.change(p, thread, owner, 1);
    return true;
  }

  /** `owner` is -1 on a server without shard owners. */
  private change(p: number, thread: number, owner: number, by: number): void {
    this.addTo(p, thread, by);
    if (owner >= 0) this.addTo(p, this.threads + owner, by);
  }

  private addTo(p: number, counter: number, by: number): void {
    const at = this.rows.valueAt(p) + 4 * counter;
    this.rows.viewOf(p).setInt32(at, this.countOf(p, counter) + by, true);
  }

  /** Undoes `add`, and removes the row once all counters are 0. */
  subtract(table: number, name: ViewedRange, thread: number, owner: number): void {
    const p = this.find(table, name);
    if (p === 0) return;
    this.change(p, thread, owner, -1);
    for (let t = 0; t < this.threads; t++) if (this.countOf(p, t) !== 0) return;
    this.remove(table, p);
  }

  /** Adds a text under a new name. False when memory runs out. */
  addText(table: number, name: ViewedRange, number: number, text: Uint8Array): boolean {
    const { rows } = this;
    rows.seek(name.source, name.view, name.start, name.end);
    const cell = this.line + S_SIDE_TABLES + table;
    const p = rows.add(this.shard, this.store.control, cell, MEMBER, NUMBER_BYTES + text.length);
    if (p === 0) return false;
    this.setNumber(p, number);
    rows.bytesOf(p).set(text, rows.valueAt(p) + NUMBER_BYTES);
    return true;
  }

  /** Replaces the text of `p`, the row that was found last. False when memory runs out. */
  changeText(p: number, text: Uint8Array): boolean {
    const { rows } = this;
    const q = rows.change(this.shard, p, MEMBER, NUMBER_BYTES + text.length, 0);
    if (q !== 0) rows.bytesOf(q).set(text, rows.valueAt(q) + NUMBER_BYTES);
    return q !== 0;
  }

  /** Removes all rows. */
  clear(table: number): void {
    const names: Uint8Array[] = [];
    this.each(table, (_, { source, start, end }) => names.push(source.slice(start, end)));
    for (const name of names) this.remove(table, this.find(table, rangeOf(name)));
  }

  /** A copy of the text of a row. */
  textOf(p: number): Uint8Array {
    const { rows } = this;
    const start = rows.valueAt(p);
    return rows.bytesOf(p).slice(start + NUMBER_BYTES, start + rows.valueLength(p));
  }

  textLength(p: number): number {
    return this.rows.valueLength(p) - NUMBER_BYTES;
  }

  numberOf(p: number): number {
    return this.rows.viewOf(p).getInt32(this.rows.valueAt(p), true);
  }

  setNumber(p: number, number: number): void {
    this.rows.viewOf(p).setInt32(this.rows.valueAt(p), number, true);
  }

  /** Removes the row that was found last. */
  remove(table: number, p: number): void {
    this.rows.remove(this.shard, this.store.control, this.line + S_SIDE_TABLES + table, p);
  }

  /** Calls `visit` with every row and its name. */
  each(table: number, visit: (p: number, name: ViewedRange) => void): void {
    const { rows } = this;
    eachRecord(rows.table, this.root(table), (p) => {
      const start = rows.nameAt(p);
      const end = start + rows.nameLength(p);
      visit(p, { source: rows.bytesOf(p), view: rows.viewOf(p), start, end });
    });
  }

  /**
   * If the heap holds only these tables, moves them to an untouched chunk, so that the old chunks'
   * RAM returns to the system. Takes the lock.
   */
  renewHeap(): void {
    const { control, heap } = this.store;
    if (!heap.pool.isRenewable(control[this.line + S_SPANS]!)) return;
    const copies: RowCopy[] = [];
    this.lock();
    heap.pool.renew(
      control[this.line + S_SPANS]!,
      () => this.takeAll(copies),
      () => this.putBack(copies),
    );
    this.unlock();
  }

  private takeAll(copies: RowCopy[]): void {
    const { rows } = this;
    for (let table = 0; table < SIDE_TABLES; table++) {
      this.each(table, (p, { source, start, end }) => {
        const value = source.slice(end, end + rows.valueLength(p));
        copies.push({ table, name: rangeOf(source.slice(start, end)), value });
      });
      this.clear(table);
    }
    this.store.heap.trim(this.shard);
  }

  private putBack(copies: readonly RowCopy[]): void {
    const { rows } = this;
    for (const { table, name, value } of copies) {
      rows.seek(name.source, name.view, name.start, name.end);
      const cell = this.line + S_SIDE_TABLES + table;
      const p = rows.add(this.shard, this.store.control, cell, MEMBER, value.length);
      assert(p !== 0, "no room for a row in a new chunk");
      rows.bytesOf(p).set(value, rows.valueAt(p));
    }
  }

  count(table: number): number {
    return this.rows.table.count(this.root(table));
  }
}

/** A range over all of `source`. */
export function rangeOf(source: Uint8Array): ViewedRange {
  const view = new DataView(source.buffer, source.byteOffset, source.length);
  return { source, view, start: 0, end: source.length };
}
