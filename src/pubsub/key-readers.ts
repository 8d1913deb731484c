/**
 * Which tracking clients have read which keys: a table in each shard, under the shard's lock. A row
 * has the key as its name, and its readers, sorted by id, as its value:
 *
 *   f64 id of the client | i32 its row in the table of clients
 *
 * A client that leaves stays in the rows until they change, grow or are evicted.
 */
import type { ViewedRange } from "../base/byte-range.ts";
import type { StoreContext } from "../keyspace/context.ts";
import { H_TRACKED_ITEMS, H_TRACKED_KEYS, S_READERS, shardRow } from "../memory/layout.ts";
import { Elements } from "../structures/element.ts";
import { MEMBER } from "../structures/record.ts";
import { randomRecord } from "../structures/table-samples.ts";
import { dismantle } from "../structures/table-walks.ts";

const ROW_AT = 8;
const READER_BYTES = 12;

export type ReaderHost = {
  isTracking(id: number, row: number): boolean;
  /** The key's row is about to be removed. `eachReader` lists its readers. */
  invalidate(key: ViewedRange, p: number): void;
};

export class KeyReaders {
  private readonly store: StoreContext;
  private readonly host: ReaderHost;
  private readonly rows: Elements;

  constructor(store: StoreContext, host: ReaderHost) {
    this.store = store;
    this.host = host;
    this.rows = new Elements(store.heap, store.table.segments);
  }

  /** Keys in all shards. */
  get count(): number {
    return this.store.control[H_TRACKED_KEYS]!;
  }

  hasKeys(shard: number): boolean {
    return this.rootOf(shard) !== 0;
  }

  forgetViews(): void {
    this.rows.forgetViews();
  }

  private rootOf(shard: number): number {
    return this.store.control[shardRow(shard) + S_READERS]!;
  }

  private find(shard: number, { source, view, start, end }: ViewedRange): number {
    return this.rows.find(this.rootOf(shard), source, view, start, end);
  }

  /** False when memory is out. */
  add(shard: number, key: ViewedRange, id: number, row: number): boolean {
    const { rows } = this;
    const { control } = this.store;
    let p = this.find(shard, key);
    let offset = 0;
    if (p === 0) {
      p = rows.add(shard, control, shardRow(shard) + S_READERS, MEMBER, READER_BYTES);
      if (p === 0) return false;
      Atomics.add(control, H_TRACKED_KEYS, 1);
    } else {
      offset = this.search(p, rows.valueLength(p), id);
      if (offset < rows.valueLength(p) && this.idAt(p, offset) === id) return true;
      p = this.prune(shard, p);
      const length = rows.valueLength(p);
      p = rows.change(shard, p, MEMBER, length + READER_BYTES, 0);
      if (p === 0) return false;
      offset = this.search(p, length, id);
      const at = rows.valueAt(p);
      rows.bytesOf(p).copyWithin(at + offset + READER_BYTES, at + offset, at + length);
    }
    rows.viewOf(p).setFloat64(rows.valueAt(p) + offset, id, true);
    rows.viewOf(p).setInt32(rows.valueAt(p) + offset + ROW_AT, row, true);
    Atomics.add(control, H_TRACKED_ITEMS, 1);
    return true;
  }

  private idAt(p: number, offset: number): number {
    return this.rows.viewOf(p).getFloat64(this.rows.valueAt(p) + offset, true);
  }

  /** Offset of the first reader whose id is not below `id`. */
  private search(p: number, length: number, id: number): number {
    let low = 0;
    let high = length / READER_BYTES;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.idAt(p, middle * READER_BYTES) < id) low = middle + 1;
      else high = middle;
    }
    return low * READER_BYTES;
  }

  /** Drops the readers that have left, each time their number reaches a power of two. */
  private prune(shard: number, p: number): number {
    const { host, rows } = this;
    const length = rows.valueLength(p);
    const count = length / READER_BYTES;
    if ((count & (count - 1)) !== 0) return p;
    const view = rows.viewOf(p);
    let to = rows.valueAt(p);
    this.eachReader(p, (id, row) => {
      if (!host.isTracking(id, row)) return;
      view.setFloat64(to, id, true);
      view.setInt32(to + ROW_AT, row, true);
      to += READER_BYTES;
    });
    const kept = to - rows.valueAt(p);
    Atomics.sub(this.store.control, H_TRACKED_ITEMS, (length - kept) / READER_BYTES);
    return kept === length ? p : rows.change(shard, p, MEMBER, kept, 0);
  }

  eachReader(p: number, visit: (id: number, row: number) => void): void {
    const view = this.rows.viewOf(p);
    const start = this.rows.valueAt(p);
    const end = start + this.rows.valueLength(p);
    for (let at = start; at < end; at += READER_BYTES)
      visit(view.getFloat64(at, true), view.getInt32(at + ROW_AT, true));
  }

  /** Tells the readers of a key, if it has any, and forgets them. */
  invalidate(shard: number, key: ViewedRange, isSilent: boolean = false): void {
    const p = this.hasKeys(shard) ? this.find(shard, key) : 0;
    if (p === 0) return;
    if (!isSilent) this.host.invalidate(key, p);
    this.uncount(p);
    this.rows.remove(shard, this.store.control, shardRow(shard) + S_READERS, p);
  }

  /** Invalidates a random key. False if the shard has none. */
  evict(shard: number, isSilent: boolean = false): boolean {
    if (!this.hasKeys(shard)) return false;
    const { rows } = this;
    const p = randomRecord(rows.table, this.rootOf(shard), this.store.below);
    const start = rows.nameAt(p);
    const end = start + rows.nameLength(p);
    this.invalidate(shard, { source: rows.bytesOf(p), view: rows.viewOf(p), start, end }, isSilent);
    return true;
  }

  /** Forgets all keys of a shard, and tells nobody. */
  clear(shard: number): void {
    const { control, heap } = this.store;
    const cell = shardRow(shard) + S_READERS;
    dismantle(this.rows.table, shard, control, cell, Number.POSITIVE_INFINITY, (p) => {
      this.uncount(p);
      heap.free(shard, p);
    });
  }

  private uncount(p: number): void {
    const { control } = this.store;
    Atomics.sub(control, H_TRACKED_KEYS, 1);
    Atomics.sub(control, H_TRACKED_ITEMS, this.rows.valueLength(p) / READER_BYTES);
  }
}
