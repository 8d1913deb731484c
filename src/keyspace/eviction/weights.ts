/**
 * Chooses a database, shard and slot so that every key, or every expiring key, has the same chance.
 *
 * Databases count their keys by shard, and tables by slot. Adding those up for every draw would
 * cost more than the eviction, so a thread caches running sums of both:
 *
 *   by shard, over all databases with keys: n sums are refreshed after n draws
 *   by slot, within one shard of one database: n sums are refreshed after 4n draws,
 *     or after (keys in the shard) / 4 draws if that is sooner
 *
 * The sums may be stale, so the caller must handle an empty slot.
 */
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import type { Database } from "../database.ts";
import type { Store } from "../store.ts";

/** A shard's sums are reused for at least this many draws. */
const SLOT_DRAWS_MIN = 4;

export class KeyWeights {
  /** Set by `draw`. */
  database = 0;
  shard = 0;
  /** The approximate number of keys in that shard. Valid after `drawSlot`. */
  keysOfShard = 0;
  private readonly store: Store;
  private readonly below: (n: number) => number;
  private isExpiring = false;
  /** Databases that had keys, and running sums of the counts of all their shards. */
  private readonly databases: Int32Array;
  private sums: Float64Array = new Float64Array(0);
  private pairs = 0;
  private total = 0;
  private drawsLeft = 0;
  /** By database and shard: running sums over the slots, and the draws left until a refresh. */
  private readonly slotSums: Float64Array[] = [];
  private readonly slotDraws: Int32Array;

  /** `below(n)` draws from 0..n-1. */
  constructor(store: Store, below: (n: number) => number) {
    this.store = store;
    this.below = below;
    this.databases = new Int32Array(store.databases.length);
    this.slotDraws = new Int32Array(store.databases.length * store.shards);
  }

  /** Discards the cached sums. With `isExpiring`, later draws count only keys with an expiry. */
  reset(isExpiring: boolean): void {
    this.isExpiring = isExpiring;
    this.forget();
    this.slotDraws.fill(0);
  }

  /** Makes the next draw reread the databases' counts. */
  forget(): void {
    this.drawsLeft = 0;
  }

  /** Chooses `database` and `shard`. False if there are no keys. No lock is needed. */
  draw(): boolean {
    if (this.drawsLeft === 0 || this.total === 0) this.addUp();
    if (this.total === 0) return false;
    this.drawsLeft--;
    const at = search(this.sums, this.pairs, this.below(this.total));
    const { shards } = this.store;
    this.database = this.databases[Math.floor(at / shards)]!;
    this.shard = at % shards;
    return true;
  }

  private addUp(): void {
    const { databases, shards } = this.store;
    let count = 0;
    for (const db of databases) if (db.tables.attach()) this.databases[count++] = db.index;
    this.pairs = count * shards;
    if (this.sums.length < this.pairs) this.sums = new Float64Array(this.pairs);
    this.total = 0;
    for (let n = 0; n < count; n++) {
      const db = databases[this.databases[n]!]!;
      for (let shard = 0; shard < shards; shard++) {
        // Clamp at 0: no lock is held, so the count may be garbage from roots that are being freed.
        this.total += Math.max(
          0,
          this.isExpiring ? db.tables.shardExpires(shard) : db.tables.shardKeys(shard),
        );
        this.sums[n * shards + shard] = this.total;
      }
    }
    this.drawsLeft = this.pairs;
  }

  /**
   * Draws a slot of the chosen shard, which must be locked. Returns -1 if the shard has become
   * empty. If the slot turns out to be empty, call `forgetSlots`.
   */
  drawSlot(): number {
    const { store } = this;
    const first = store.firstSlot(this.shard);
    const at = this.database * store.shards + this.shard;
    if (this.slotDraws[at] === 0) this.addUpSlots(at, first);
    this.slotDraws[at] = this.slotDraws[at]! - 1;
    const sums = this.slotSums[at]!;
    this.keysOfShard = sums[sums.length - 1]!;
    if (this.keysOfShard > 0)
      return first + search(sums, sums.length, this.below(this.keysOfShard));
    this.forget();
    this.forgetSlots();
    return -1;
  }

  /** Makes the next draw in the chosen shard reread its slots' counts. */
  forgetSlots(): void {
    this.slotDraws[this.database * this.store.shards + this.shard] = 0;
  }

  private addUpSlots(at: number, first: number): void {
    const db = this.store.databases[this.database]!;
    const slots = this.store.firstSlot(this.shard + 1) - first;
    const sums = (this.slotSums[at] ??= new Float64Array(slots));
    this.countSlots(db, first, slots, sums);
    let total = 0;
    for (let n = 0; n < slots; n++) {
      total += sums[n]!;
      sums[n] = total;
    }
    this.store.heap.work.visited(slots);
    this.slotDraws[at] = Math.max(SLOT_DRAWS_MIN, Math.min(4 * slots, total >>> 2));
  }

  /** Counts the eligible keys in each of `slots` slots from `first`. Their shard must be locked. */
  countSlots(db: Database, first: number, slots: number, counts: Float64Array): void {
    const { heap, table } = this.store;
    const { i32 } = heap;
    const { tables } = db;
    if (!tables.attach()) {
      counts.fill(0, 0, slots);
      return;
    }
    if (this.isExpiring) {
      this.countExpiring(db, first, first + slots - 1, counts);
      return;
    }
    const { cells } = tables;
    const at = tables.base + first;
    // This loop only touches the tables. It is short, so its cache misses overlap.
    for (let n = 0; n < slots; n++) counts[n] = headOf(i32, cells[at + n]!);
    for (let n = 0; n < slots; n++) counts[n] = table.count(cells[at + n]!);
  }

  /** Like `countSlots`, but reads only the tables that may have a key with an expiry. */
  private countExpiring(db: Database, first: number, last: number, counts: Float64Array): void {
    const { heap, table } = this.store;
    const { tables } = db;
    const { base, cells } = tables;
    for (let n = last - first; n >= 0; n--) counts[n] = 0;
    const start = tables.nextExpiring(first, last);
    // As there, the first loop only touches the tables.
    for (let slot = start; slot <= last; slot = tables.nextExpiring(slot + 1, last))
      counts[slot - first] = headOf(heap.i32, cells[base + slot]!);
    for (let slot = start; slot <= last; slot = tables.nextExpiring(slot + 1, last)) {
      const count = table.expires(cells[base + slot]!);
      counts[slot - first] = count;
      if (count === 0) tables.unmarkExpiring(slot);
    }
  }
}

function headOf(i32: Int32Array[], root: number): number {
  return i32[root >>> CHUNK_SHIFT]![(root & UNIT_MASK) << 1]!;
}

/** Binary search: the index of the first sum above `n`, among the first `count` sums. */
function search(sums: Float64Array, count: number, n: number): number {
  let low = 0;
  let high = count - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sums[middle]! > n) high = middle;
    else low = middle + 1;
  }
  return low;
}
