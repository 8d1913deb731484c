/**
 * Flushes databases, and frees their data.
 *
 * A flush of more than a few keys only detaches the block of roots, and puts it on the garbage list
 * in shared memory. The threads free its tables later, in slices. One thread works on a block at a
 * time: it marks the block, and locks a slot's shard while it frees that slot. So a thread that
 * holds all shard locks finds every table, and each is consistent.
 *
 *   H_GARBAGE -> block -> block -> 0     linked through C_NEXT_GARBAGE
 *
 * A flush pushes its block without a lock. Walking the list, marking a block and unlinking one need
 * the list's lock, which is ordered after the shard locks and before the pool's lock. No thread
 * waits for the list's lock: the work is retried later.
 */
import { SLOTS } from "../limits.ts";
import {
  CHUNK_SHIFT,
  H_GARBAGE,
  H_GARBAGE_COUNT,
  H_GARBAGE_LOCK,
  H_INDEX_GARBAGE,
  H_REMOVED,
  S_INDEX_GARBAGE,
  S_REMOVED,
  shardRow,
  UNIT_MASK,
} from "../memory/layout.ts";
import { release, tryAcquire } from "../memory/lock.ts";
import { statIndex } from "../observe/counters.ts";
import { dismantle } from "../structures/table-walks.ts";
import type { StoreContext } from "./context.ts";
import type { Database } from "./database.ts";
import type { Store } from "./store.ts";
import {
  C_GARBAGE_SLOT,
  C_NEXT_GARBAGE,
  freeRoots,
  makeRoots,
  nextMarked,
  ROOT_COUNTERS_AT,
} from "./tables/roots.ts";
import { keysOfShard, seesAllSlots } from "./tables/walk.ts";

const FREED = statIndex("lazyfreed_objects");
const NEXT_AT: number = ROOT_COUNTERS_AT + C_NEXT_GARBAGE;
const SLOT_AT: number = ROOT_COUNTERS_AT + C_GARBAGE_SLOT;
/**
 * Set in a block's SLOT_AT word while a thread has claimed the block. The bits from BUSY_SHIFT hold
 * that thread, and the low 16 bits hold the next slot to free.
 */
const BUSY: number = 1 << 30;
const BUSY_SHIFT = 16;
const SLOT_MASK = 0xffff;
/** The most records that are freed under one lock. */
const RECORDS_PER_LOCK = 512;
/** A flush frees up to this many keys itself. */
export const FREED_AT_ONCE_MAX = 512;

/** Calls `run` under a shard's lock, or returns false at once if the lock is busy. */
export type ShardLocks = { tryShard(shard: number, run: () => void): boolean };

/** A block of roots as this thread sees it. */
type Roots = { pointer: number; cells: Int32Array; base: number };

/**
 * Removes all keys in the database's visible slots, and returns how many. All shards are locked.
 * With at most `atOnceMax` keys, frees them at once, which is cheaper than using the garbage list.
 * Also frees them at once if only some slots are visible and there is no memory to detach them.
 */
export function emptyDatabase(db: Database, atOnceMax: number = FREED_AT_ONCE_MAX): number {
  const { store } = db;
  const keys = keysInScope(db);
  const isSmall = keys <= atOnceMax;
  let pointer = 0;
  if (seesAllSlots(db)) pointer = db.tables.detachRoots();
  else if (!isSmall) pointer = detachSlots(db);
  if (pointer !== 0 && !isSmall) {
    if (store.control[H_GARBAGE] === 0) ageSlabs(db);
    addGarbage(store, pointer, keys);
    return keys;
  }
  if (pointer !== 0) freeNow(db, pointer);
  else if (keys > 0) freeSlots(db);
  store.stats.add(FREED, keys);
  return keys;
}

/** The keys that a flush removes, including expired ones and those of hidden slots. */
export function keysInScope(db: Database): number {
  const { store } = db;
  if (seesAllSlots(db)) return db.tables.keysOfShards(0, store.shards - 1);
  let keys = 0;
  const last = store.shardOf(db.lastVisibleSlot);
  for (let shard = store.shardOf(db.firstVisibleSlot); shard <= last; shard++) {
    keys += keysOfShard(db, shard);
  }
  return keys;
}

/** Keeps new blocks out of the flushed keys' slabs, so that those slabs become empty. */
function ageSlabs(db: Database): void {
  const { store } = db;
  const last = store.shardOf(db.lastVisibleSlot);
  for (let shard = store.shardOf(db.firstVisibleSlot); shard <= last; shard++)
    store.heap.age(shard);
}

/** Moves the visible slots to a block of roots of their own; 0 if there is no memory. */
function detachSlots(db: Database): number {
  const { store } = db;
  const pointer = makeRoots(store.heap, store.shards);
  if (pointer === 0) return 0;
  const { cells, base } = rootsAt(store, pointer);
  for (let slot = db.firstVisibleSlot; slot <= db.lastVisibleSlot; slot++) {
    cells[base + slot] = db.tables.detachSlot(slot);
  }
  return pointer;
}

/** Frees the keys in the visible slots immediately. */
function freeSlots(db: Database): void {
  const cell = new Int32Array(1);
  for (let slot = db.firstVisibleSlot; slot <= db.lastVisibleSlot; slot++) {
    cell[0] = db.tables.detachSlot(slot);
    freeSlot(db, slot, cell, 0, Number.POSITIVE_INFINITY);
  }
}

/** Frees a block of roots and all its keys immediately. */
function freeNow(db: Database, pointer: number): void {
  const { store } = db;
  const { cells, base } = rootsAt(store, pointer);
  let slot = nextMarked(cells, base, 0, SLOTS - 1);
  for (; slot < SLOTS; slot = nextMarked(cells, base, slot + 1, SLOTS - 1)) {
    if (cells[base + slot] !== 0) freeSlot(db, slot, cells, base + slot, Number.POSITIVE_INFINITY);
  }
  freeRoots(store.heap, pointer);
}

/** Frees up to `limit` records of a slot, whose shard is locked. Returns how many. */
function freeSlot(
  db: Database,
  slot: number,
  cells: Int32Array,
  cell: number,
  limit: number,
): number {
  const { store } = db;
  const shard = store.shardOf(slot);
  return dismantle(store.table, shard, cells, cell, limit, (p) => db.freeRecord(shard, p));
}

function rootsAt(store: StoreContext, pointer: number): Roots {
  return {
    pointer,
    cells: store.heap.i32[pointer >>> CHUNK_SHIFT]!,
    base: (pointer & UNIT_MASK) << 1,
  };
}

/** Puts a block of roots in front of the list. */
export function addGarbage(store: StoreContext, pointer: number, keys: number): void {
  const { control } = store;
  const { cells, base } = rootsAt(store, pointer);
  Atomics.store(cells, base + SLOT_AT, 0);
  Atomics.add(control, H_GARBAGE_COUNT, keys);
  for (;;) {
    const head = Atomics.load(control, H_GARBAGE);
    Atomics.store(cells, base + NEXT_AT, head);
    if (Atomics.compareExchange(control, H_GARBAGE, head, pointer) === head) return;
  }
}

/** True if something waits to be freed: removed large values, flushed databases or indexes. */
export function hasGarbage({ control }: StoreContext): boolean {
  return control[H_REMOVED] !== 0 || control[H_GARBAGE] !== 0 || control[H_INDEX_GARBAGE] !== 0;
}

/** `ShardLocks` that lock nothing, for a caller that already holds every shard's lock. */
export const HELD_LOCKS: ShardLocks = {
  tryShard(_shard, run) {
    run();
    return true;
  },
};

/**
 * Frees up to `limit` parts of removed large values, flushed databases and indexes, at most
 * RECORDS_PER_LOCK under one lock. The caller holds no shard. Returns how many, counting an emptied
 * block of roots as one. 0 means that nothing is left, or that other threads have claimed the rest.
 */
export function freeGarbageSlice(store: Store, locks: ShardLocks, limit: number): number {
  let done = freeRemovedValues(store, locks, limit);
  while (done < limit) {
    const roots = claim(store);
    if (roots === null) break;
    const freed = freeSome(store.databases[0]!, locks, roots, limit - done);
    done += freed;
    if (freed === 0) break;
  }
  return done + freeIndexes(store, locks, limit - done);
}

/**
 * Frees discarded search indexes. Returns how much of `limit` it used, counting a full slice for
 * each shard visited, even if the shard had less to free.
 */
function freeIndexes(store: Store, locks: ShardLocks, limit: number): number {
  const { control, indexes, shards } = store;
  if (indexes === null || control[H_INDEX_GARBAGE] === 0) return 0;
  let done = 0;
  for (let shard = 0; shard < shards && done < limit; shard++) {
    if (control[shardRow(shard) + S_INDEX_GARBAGE] === 0) continue;
    const most = Math.min(limit - done, RECORDS_PER_LOCK);
    locks.tryShard(shard, () => {
      indexes.freeDiscarded(shard, most);
      store.heap.work.visited(most);
      done += most;
    });
  }
  return done;
}

function freeRemovedValues(store: Store, locks: ShardLocks, limit: number): number {
  const { control } = store;
  const db = store.databases[0]!;
  let done = 0;
  for (let shard = 0; shard < store.shards && done < limit; shard++) {
    if (control[H_REMOVED] === 0) break;
    let freed = 1;
    while (control[shardRow(shard) + S_REMOVED] !== 0 && freed > 0 && done < limit) {
      freed = 0;
      locks.tryShard(shard, () => {
        freed = db.freeRemoved(shard, Math.min(limit - done, RECORDS_PER_LOCK));
        store.heap.work.visited(freed);
      });
      done += freed;
    }
  }
  return done;
}

function freeSome(db: Database, locks: ShardLocks, roots: Roots, limit: number): number {
  const { store } = db;
  const { cells, base } = roots;
  // The first slot that was skipped because its shard was locked.
  let passed = SLOTS;
  let slot = Atomics.load(cells, base + SLOT_AT) & SLOT_MASK;
  let done = 0;
  while (slot < SLOTS && done < limit) {
    if (cells[base + slot] === 0) {
      slot++;
      continue;
    }
    const most = Math.min(limit - done, RECORDS_PER_LOCK);
    const shard = store.shardOf(slot);
    const got = locks.tryShard(shard, () => {
      const freed = freeSlot(db, slot, cells, base + slot, most);
      store.heap.work.visited(freed);
      done += freed;
    });
    if (!got) {
      passed = Math.min(passed, slot);
      slot = store.firstSlot(shard + 1);
    }
  }
  Atomics.sub(store.control, H_GARBAGE_COUNT, done);
  store.stats.add(FREED, done);
  return giveBack(store, roots, Math.min(passed, slot)) ? done + 1 : done;
}

/** Claims the first unclaimed block of the list. Null if there is none. */
function claim(store: StoreContext): Roots | null {
  const { control, heap } = store;
  if (Atomics.load(control, H_GARBAGE) === 0) return null;
  if (!tryAcquire(control, H_GARBAGE_LOCK, store.thread)) return null;
  let pointer = Atomics.load(control, H_GARBAGE);
  // This thread may not know the block's chunk yet.
  heap.pool.sync();
  let claimed: Roots | null = null;
  while (pointer !== 0 && claimed === null) {
    const roots = rootsAt(store, pointer);
    const position = Atomics.load(roots.cells, roots.base + SLOT_AT);
    if ((position & BUSY) === 0) {
      const mark = BUSY | (store.thread << BUSY_SHIFT);
      Atomics.store(roots.cells, roots.base + SLOT_AT, position | mark);
      claimed = roots;
    }
    pointer = nextOf(store, pointer);
  }
  release(control, H_GARBAGE_LOCK);
  return claimed;
}

/** Clears the claims of a thread that died without holding a lock. False if the list is locked. */
export function disownGarbage(store: StoreContext, thread: number): boolean {
  const { control, heap } = store;
  if (!tryAcquire(control, H_GARBAGE_LOCK, store.thread)) return false;
  heap.pool.sync();
  const mark = BUSY | (thread << BUSY_SHIFT);
  for (let p = Atomics.load(control, H_GARBAGE); p !== 0; p = nextOf(store, p)) {
    const { cells, base } = rootsAt(store, p);
    const position = Atomics.load(cells, base + SLOT_AT);
    if ((position & ~SLOT_MASK) !== mark) continue;
    Atomics.store(cells, base + SLOT_AT, position & SLOT_MASK);
  }
  release(control, H_GARBAGE_LOCK);
  return true;
}

/**
 * Releases the claim on a block whose slots below `slot` are empty. If all slots are empty, frees
 * the block and returns true.
 */
function giveBack(store: StoreContext, roots: Roots, slot: number): boolean {
  const { control, heap } = store;
  if (slot < SLOTS || !tryAcquire(control, H_GARBAGE_LOCK, store.thread)) {
    Atomics.store(roots.cells, roots.base + SLOT_AT, slot);
    return false;
  }
  unlink(store, roots);
  freeRoots(heap, roots.pointer);
  release(control, H_GARBAGE_LOCK);
  return true;
}

function unlink(store: StoreContext, roots: Roots): void {
  const { control } = store;
  const next = Atomics.load(roots.cells, roots.base + NEXT_AT);
  const { pointer } = roots;
  if (Atomics.compareExchange(control, H_GARBAGE, pointer, next) === pointer) return;
  // Other blocks are in front of this one, so find its predecessor.
  let before = Atomics.load(control, H_GARBAGE);
  store.heap.pool.sync();
  while (nextOf(store, before) !== pointer) before = nextOf(store, before);
  const last = rootsAt(store, before);
  Atomics.store(last.cells, last.base + NEXT_AT, next);
}

function nextOf(store: StoreContext, pointer: number): number {
  const { cells, base } = rootsAt(store, pointer);
  return Atomics.load(cells, base + NEXT_AT);
}

/**
 * Calls `visit` with the pointer to each block of roots in the list, whose first SLOTS words are
 * the roots of tables. For checks: all shards are locked.
 */
export function eachGarbage(store: StoreContext, visit: (pointer: number) => void): void {
  const { control, heap, thread } = store;
  while (!tryAcquire(control, H_GARBAGE_LOCK, thread)) {
    // Spin: the lock is held for microseconds, and never while waiting for a shard.
  }
  heap.pool.sync();
  let pointer = Atomics.load(control, H_GARBAGE);
  while (pointer !== 0) {
    visit(pointer);
    pointer = nextOf(store, pointer);
  }
  release(control, H_GARBAGE_LOCK);
}
