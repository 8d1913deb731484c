/**
 * One database's hash tables, one for each slot, and their counts of keys and bytes. The layout is
 * in roots.ts. The caller holds the lock of the shard.
 */
import { KEEPS_ORDER } from "../../env/memory-order.ts";
import {
  CHUNK_SHIFT,
  DATABASE_ROW_WORDS,
  DATABASES_AT,
  DB_ROOTS,
  H_DETACHED_ROOTS,
  UNIT_MASK,
} from "../../memory/layout.ts";
import type { StoreContext } from "../context.ts";
import {
  C_ELEMENTS,
  C_EXPIRES,
  C_KEYS,
  C_UNITS,
  COUNTER_WORDS,
  freeRoots,
  makeRoots,
  nextBit,
  nextMarked,
  ROOT_COUNTERS_AT,
  ROOT_EXPIRING_AT,
  ROOT_MARKS_AT,
  ROOT_UNITS_AT,
} from "./roots.ts";

const NO_CELLS = new Int32Array(0);

export class SlotTables {
  private readonly store: StoreContext;
  private readonly i32: Int32Array[];
  /** The index of the control word that points to this database's block of roots. */
  row: number;
  private rootsPointer = 0;
  /** `H_DETACHED_ROOTS` when that pointer was read. */
  private detached = 0;
  /** View and first word of the roots block; meaningless while the pointer is 0. */
  cells: Int32Array = NO_CELLS;
  base = 0;

  constructor(store: StoreContext, index: number) {
    this.store = store;
    this.i32 = store.heap.i32;
    this.row = DATABASES_AT + index * DATABASE_ROW_WORDS + DB_ROOTS;
  }

  /**
   * Points `cells` and `base` at the current block of roots. Returns false if there is no such
   * block, because the database has had no key since its last flush.
   */
  attach(): boolean {
    const { control } = this.store;
    const pointer = control[this.row]!;
    // Compare the view too: new roots may have the same pointer in a chunk that was replaced.
    const cells = this.i32[pointer >>> CHUNK_SHIFT]!;
    if (pointer !== this.rootsPointer || cells !== this.cells) return this.attachAnew();
    // Arm may read through `base` before it reads the pointer, and so see new roots at the old
    // address before another thread has zeroed them.
    if (!KEEPS_ORDER && control[H_DETACHED_ROOTS] !== this.detached) return this.attachAnew();
    return pointer !== 0;
  }

  private attachAnew(): boolean {
    const { control, heap } = this.store;
    this.detached = Atomics.load(control, H_DETACHED_ROOTS);
    const pointer = Atomics.load(control, this.row);
    // Another thread may have created the roots, and their chunk, since this thread took its lock.
    heap.pool.sync();
    this.rootsPointer = pointer;
    this.cells = heap.i32[pointer >>> CHUNK_SHIFT]!;
    this.base = (pointer & UNIT_MASK) << 1;
    return pointer !== 0;
  }

  /** Drops the view of the roots until it is needed again. */
  forgetViews(): void {
    this.rootsPointer = 0;
    this.cells = NO_CELLS;
  }

  addRoots(): boolean {
    const { heap, control, shards } = this.store;
    const block = makeRoots(heap, shards);
    if (block === 0) return false;
    // Another thread may have created the roots meanwhile, for a key in another shard. If so, use
    // those.
    if (Atomics.compareExchange(control, this.row, 0, block) !== 0) freeRoots(heap, block);
    return this.attach();
  }

  /** Root of a slot's table. */
  rootOf(slot: number): number {
    return this.attach() ? this.cells[this.base + slot]! : 0;
  }

  /** The first slot from `first` to `last` that has a table, else `last + 1`. */
  nextSlot(first: number, last: number): number {
    if (!this.attach()) return last + 1;
    const { base, cells } = this;
    let slot = nextMarked(cells, base, first, last);
    while (slot <= last && cells[base + slot] === 0) slot = nextMarked(cells, base, slot + 1, last);
    return slot;
  }

  /** True if a slot from `first` to `last` has both a table and its bit in `bits`. */
  hasTableAmong(bits: Int32Array, first: number, last: number): boolean {
    if (!this.attach()) return false;
    const { base, cells } = this;
    for (let word = first >> 5; word <= last >> 5; word++) {
      let marked = cells[base + ROOT_MARKS_AT + word]! & bits[word]!;
      for (; marked !== 0; marked &= marked - 1) {
        const slot = (word << 5) + 31 - Math.clz32(marked & -marked);
        if (slot >= first && slot <= last && cells[base + slot] !== 0) return true;
      }
    }
    return false;
  }

  /** Marks the slot as not empty. */
  mark(slot: number): void {
    this.setBit(ROOT_MARKS_AT, slot);
  }

  /** Marks the slot as having a key with an expiry. */
  markExpiring(slot: number): void {
    this.setBit(ROOT_EXPIRING_AT, slot);
  }

  /** The slot must have no key with an expiry. */
  unmarkExpiring(slot: number): void {
    this.clearBit(ROOT_EXPIRING_AT, slot);
  }

  /**
   * The first slot from `first` to `last` that may have a key with an expiry, else `last + 1`. Call
   * `attach` first.
   */
  nextExpiring(first: number, last: number): number {
    return nextBit(this.cells, this.base + ROOT_EXPIRING_AT, first, last);
  }

  /** Atomic, like `clearBit`, since small shards share a word of these bits. */
  private setBit(bitsAt: number, slot: number): void {
    const at = this.base + bitsAt + (slot >> 5);
    const bit = 1 << (slot & 31);
    if ((this.cells[at]! & bit) === 0) Atomics.or(this.cells, at, bit);
  }

  private clearBit(bitsAt: number, slot: number): void {
    Atomics.and(this.cells, this.base + bitsAt + (slot >> 5), ~(1 << (slot & 31)));
  }

  /**
   * The first shard from `first` to `last` that may have keys, else `last + 1`. Needs no lock:
   * a shard that a running transaction has emptied keeps its marks.
   */
  nextShard(first: number, last: number): number {
    if (first > last || !this.attach()) return last + 1;
    const { store } = this;
    const end = store.firstSlot(last + 1);
    const slot = nextMarked(this.cells, this.base, store.firstSlot(first), end - 1);
    return slot === end ? last + 1 : store.shardOf(slot);
  }

  /** Lets `nextShard` skip a shard if it is empty. Do not call within a transaction or a script. */
  unmarkIfEmpty(shard: number): void {
    if (!this.attach() || this.shardKeys(shard) > 0) return;
    const { base, cells, store } = this;
    const last = store.firstSlot(shard + 1) - 1;
    let slot = nextMarked(cells, base, store.firstSlot(shard), last);
    for (; slot <= last; slot = nextMarked(cells, base, slot + 1, last)) {
      if (cells[base + slot] === 0) this.clearBit(ROOT_MARKS_AT, slot);
    }
  }

  /** Fills `roots` with the table root of each slot in `slots`, or with 0 for a slot of -1. */
  rootsOf(slots: Int32Array, roots: Int32Array, count: number): void {
    const isMade = this.attach();
    const { base, cells } = this;
    for (let i = 0; i < count; i++) {
      const slot = slots[i]!;
      roots[i] = isMade && slot >= 0 ? cells[base + slot]! : 0;
    }
  }

  count(shard: number, keys: number, expires: number): void {
    const at = this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS;
    this.cells[at + C_KEYS] = this.cells[at + C_KEYS]! + keys;
    this.cells[at + C_EXPIRES] = this.cells[at + C_EXPIRES]! + expires;
  }

  /** Adds to the size of a slot and of its shard. */
  addUnits(slot: number, units: number): void {
    if (units === 0) return;
    const at = this.base + ROOT_UNITS_AT + slot;
    this.cells[at] = this.cells[at]! + units;
    const sum = this.base + ROOT_COUNTERS_AT + this.store.shardOf(slot) * COUNTER_WORDS + C_UNITS;
    this.cells[sum] = this.cells[sum]! + units;
  }

  /** Keys of a shard, including expired ones that are not removed yet. */
  shardKeys(shard: number): number {
    if (!this.attach()) return 0;
    return this.cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_KEYS]!;
  }

  hasKeys(): boolean {
    if (!this.attach()) return false;
    return this.keysOfShards(0, this.store.shards - 1) > 0;
  }

  /** The sum of `shardKeys` from `first` to `last`. */
  keysOfShards(first: number, last: number): number {
    if (!this.attach()) return 0;
    const { cells } = this;
    const at = this.base + ROOT_COUNTERS_AT + C_KEYS;
    let keys = 0;
    for (let shard = first; shard <= last; shard++) keys += cells[at + shard * COUNTER_WORDS]!;
    return keys;
  }

  shardExpires(shard: number): number {
    if (!this.attach()) return 0;
    return this.cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_EXPIRES]!;
  }

  /** Whether elements of values in a shard expire: see roots.ts. */
  elementExpiry(shard: number): number {
    if (!this.attach()) return 0;
    return this.cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_ELEMENTS]!;
  }

  setElementExpiry(shard: number, state: number): void {
    this.cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_ELEMENTS] = state;
  }

  /** Bytes of all records of a slot. */
  slotBytes(slot: number): number {
    if (!this.attach()) return 0;
    return (this.cells[this.base + ROOT_UNITS_AT + slot]! >>> 0) * 8;
  }

  /** Bytes of the records in slots `first` to `last`, both included. */
  slotRangeBytes(first: number, last: number): number {
    if (!this.attach()) return 0;
    const { cells, store } = this;
    const at = this.base + ROOT_UNITS_AT;
    let units = 0;
    for (let shard = store.shardOf(first); shard <= store.shardOf(last); shard++) {
      const ofShard = cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_UNITS]! >>> 0;
      if (ofShard === 0) continue;
      const begin = store.firstSlot(shard);
      const end = store.firstSlot(shard + 1);
      if (first <= begin && last >= end - 1) units += ofShard;
      else
        for (let slot = Math.max(first, begin); slot < Math.min(last + 1, end); slot++)
          units += cells[at + slot]! >>> 0;
    }
    return units * 8;
  }

  /** Takes all keys out of the database. All shards are locked. Returns the block of roots. */
  detachRoots(): number {
    const { control } = this.store;
    const roots = Atomics.exchange(control, this.row, 0);
    Atomics.add(control, H_DETACHED_ROOTS, 1);
    return roots;
  }

  /** Exchanges the keys of two databases. All shards are locked. */
  swapWith(other: SlotTables): void {
    // Make every expiry walk due, since a walk may have passed the database that the keys move to.
    for (let shard = 0; shard < this.store.shards; shard++)
      this.store.expirySchedule.setDue(shard, 0);
    const { control } = this.store;
    const roots = control[this.row]!;
    control[this.row] = control[other.row]!;
    control[other.row] = roots;
  }

  /**
   * View and index of a slot's root, for walks that change tables. The database must have roots.
   */
  cell(slot: number): { cells: Int32Array; cell: number } {
    this.attach();
    return { cells: this.cells, cell: this.base + slot };
  }

  /** Makes room for `keys` keys in a slot that is not empty, if memory allows. */
  reserveKeys(slot: number, keys: number): void {
    if (!this.attach()) return;
    this.store.table.reserve(this.store.shardOf(slot), this.cells, this.base + slot, keys);
  }

  /** Detaches a slot's table, and returns its root for the caller to free. */
  detachSlot(slot: number): number {
    if (!this.attach()) return 0;
    const root = this.cells[this.base + slot]!;
    if (root === 0) return 0;
    const { table } = this.store;
    this.count(this.store.shardOf(slot), -table.count(root), -table.expires(root));
    this.cells[this.base + slot] = 0;
    this.addUnits(slot, -this.cells[this.base + ROOT_UNITS_AT + slot]!);
    return root;
  }
}
