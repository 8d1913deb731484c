/**
 * Active expiry: removes expired keys that no client asks for. A value's type removes its expired
 * elements.
 *
 * Each shard has its own walk over its slots in all databases, with a cursor in shared memory. A
 * segment stores its earliest expiry, so the walk reads its records only when one is due. The walk
 * also samples the average time to live for INFO.
 *
 * Segments store expiry times in whole seconds. With few expiring keys in a shard, the walk also
 * visits the segments that are due in the current second, and so removes their keys promptly. With
 * many, the walk waits for the end of the second, and so visits each segment at most once a second.
 * Eviction asks for an exact walk, and checks with `isSwept` whether the walk has finished a round.
 *
 * The walk records when the first remaining key is due, and setting an expiry may bring that time
 * forward (`ExpirySchedule.add`). After a round, the shard is skipped until then (`isExpiryDue`),
 * but for at most a second, since the average needs samples.
 */

import { S_EXPIRY_CURSOR, S_ROUND_BEGAN, S_ROUND_ENDED, shardRow } from "../../memory/layout.ts";
import { statIndex } from "../../observe/counters.ts";
import { segmentOf } from "../../structures/directory.ts";
import { STRING_LAST } from "../../structures/record.ts";
import { earlier, NO_EXPIRY } from "../../structures/segment.ts";
import { randomRecord } from "../../structures/table-samples.ts";
import {
  dueRecords,
  eachOfSegment,
  earliestOfSmall,
  HASH_END,
} from "../../structures/table-walks.ts";
import type { StoreContext } from "../context.ts";
import type { Database } from "../database.ts";
import type { Store } from "../store.ts";
import {
  C_TTL_HIGH,
  C_TTL_LOW,
  COUNTER_WORDS,
  NONE_EXPIRE,
  NONE_MET,
  ROOT_COUNTERS_AT,
  SOME_EXPIRE,
} from "../tables/roots.ts";
import { EXACT_KEYS_MAX, expirySeconds, LAST_EXPIRY_SECOND, secondAfter } from "./schedule.ts";

const ACTIVE_KEYS = statIndex("expired_keys_active");
const ACTIVE_ELEMENTS = statIndex("expired_subkeys_active");

/** The most records that one call removes. */
const REMOVALS_MAX = 512;
/**
 * The limit on slots, segments and records that one call visits. The last segment may exceed it.
 */
const VISITS_MAX = 4096;
/** The longest time that a shard is skipped. */
const PAUSE_MS = 1000;
/**
 * Removing a key this long after its expiry means that the walk has fallen behind. Elements get one
 * more second, since their expiry is tracked in seconds.
 */
const LATE_KEY_MS = 250;
const LATE_ELEMENT_MS: number = 1000 + LATE_KEY_MS;
const CONTAINER_KINDS: number = -1 << (STRING_LAST + 1);
/** For the average TTL: the records in one sample, and the weight of the previous average. */
const SAMPLE_DRAWS = 8;
const OLD_WEIGHT = 0.9;

/** The largest average TTL that can be stored. */
const TTL_MAX: number = 2 ** 62;

const SLOT_SHIFT = 7;
const DATABASE_SHIFT = 21;
const SLOT_MASK = 0x3fff;
const HASH_MASK = 0x7f;
/** The cursor keeps only the top bits of a hash, so it counts in steps of this many hashes. */
const HASH_STEP: number = 2 ** 25;

const found = new Int32Array(REMOVALS_MAX);
const due = { hash: 0, visits: 0, earliest: NO_EXPIRY, timedKinds: 0 };

/** A running walk: its remaining budget and its position. */
type Walk = {
  removals: number;
  visits: number;
  slot: number;
  hash: number;
  /** Always visit the segments due in the current second, even with many expiring keys. */
  isExact: boolean;
  /** The current database has many expiring keys, so segments due in this second are skipped. */
  waits: boolean;
  /** The earliest expiry among the keys that the walk has passed and kept, in Unix milliseconds. */
  dueMs: number;
  /** The slot to sample for the average TTL, or -1. Slots are weighted by their expiring keys. */
  sampleSlot: number;
  sampleOf: number;
};

/**
 * Removes up to `limit` expired records of a locked shard, and fewer if tables shrink a lot.
 * Returns the number removed. More may be due if that number is `limit`, or if `work.mayRemove` is
 * false.
 */
export function expireSlice(store: Store, shard: number, limit: number, isExact = false): number {
  const { control, databases } = store;
  const most = Math.min(limit, REMOVALS_MAX);
  const at = shardRow(shard) + S_EXPIRY_CURSOR;
  const place = control[at]!;
  const first = store.firstSlot(shard);
  let index = (place >>> DATABASE_SHIFT) % databases.length;
  const walk: Walk = {
    removals: most,
    visits: VISITS_MAX,
    slot: 0,
    hash: 0,
    isExact,
    waits: false,
    dueMs: isAtStart(store, shard) ? Number.POSITIVE_INFINITY : store.expirySchedule.due(shard),
    sampleSlot: -1,
    sampleOf: 0,
  };
  walk.slot = Math.max((place >>> SLOT_SHIFT) & SLOT_MASK, first);
  walk.hash = (place & HASH_MASK) * HASH_STEP;
  // The walk visits its first database twice: first from the cursor to the end, and finally from
  // the start.
  let isRound = true;
  for (let n = 0; n <= databases.length && isRound; n++) {
    isRound = walkDatabase(databases[index]!, shard, walk);
    if (!isRound) break;
    index = (index + 1) % databases.length;
    walk.slot = first;
    walk.hash = 0;
    if (index !== 0) continue;
    if (isExact) endRound(store, shard);
    walk.dueMs = Math.min(walk.dueMs, store.now + PAUSE_MS);
    if (n === databases.length || (!isExact && store.now < walk.dueMs)) break;
    walk.dueMs = Number.POSITIVE_INFINITY;
  }
  if (isRound && isExact) {
    beginRound(store, shard);
    endRound(store, shard);
  }
  const step = Math.floor(walk.hash / HASH_STEP);
  control[at] = (index << DATABASE_SHIFT) | (walk.slot << SLOT_SHIFT) | step;
  // If the budget ran out at the very start of a round, make the shard due again at once.
  store.expirySchedule.setDue(shard, !isRound && isAtStart(store, shard) ? 0 : walk.dueMs);
  return most - walk.removals;
}

/** True if the walk of a shard is between two rounds. */
function isAtStart(store: StoreContext, shard: number): boolean {
  const place = store.control[shardRow(shard) + S_EXPIRY_CURSOR]!;
  const slot = (place >>> SLOT_SHIFT) & SLOT_MASK;
  const isFirst = slot <= store.firstSlot(shard) && (place & HASH_MASK) === 0;
  return isFirst && place >>> DATABASE_SHIFT === 0;
}

/** Whether the shard's walk may have work. Needs no lock: the next call sees any missed change. */
export function isExpiryDue(store: StoreContext, shard: number): boolean {
  return !isAtStart(store, shard) || store.clock.unixMs >= store.expirySchedule.due(shard);
}

/** For checks: true if the walk would be over a second late for a key expiring at `unixMs`. */
export function isMissed(store: StoreContext, shard: number, unixMs: number): boolean {
  return isAtStart(store, shard) && store.expirySchedule.due(shard) > unixMs + PAUSE_MS;
}

/** Ends the round that began at S_ROUND_BEGAN, and begins the next. */
function endRound(store: StoreContext, shard: number): void {
  const row = shardRow(shard);
  store.control[row + S_ROUND_ENDED] = store.control[row + S_ROUND_BEGAN]!;
  beginRound(store, shard);
}

function beginRound(store: StoreContext, shard: number): void {
  store.control[shardRow(shard) + S_ROUND_BEGAN] = roundTime(store.now);
}

function roundTime(unixMs: number): number {
  return (Math.floor(unixMs) % 2 ** 32) | 0;
}

/** True if an exact round of the shard began less than `ms` ago, and has finished. */
export function isSwept(store: StoreContext, shard: number, ms: number): boolean {
  const ended = store.control[shardRow(shard) + S_ROUND_ENDED]!;
  // If the clock stepped back a little, the shard's time stands still and nothing new expires.
  const now = Math.max(store.clock.unixMs, store.shardTimes.of(shard));
  const age = (roundTime(now) - ended) | 0;
  return age >= 0 && age < ms;
}

/** Walks a database from the cursor to the shard's last slot. False if the budget ran out first. */
function walkDatabase(db: Database, shard: number, walk: Walk): boolean {
  const { store } = db;
  const { table } = store;
  const expires = db.tables.shardExpires(shard);
  if (expires === 0) setAverage(db, shard, 0);
  if (expires === 0 && db.tables.elementExpiry(shard) === NONE_EXPIRE) return true;
  const first = store.firstSlot(shard);
  if (walk.slot === first && walk.hash === 0 && db.tables.elementExpiry(shard) !== NONE_EXPIRE) {
    db.tables.setElementExpiry(shard, NONE_MET);
  }
  const last = store.firstSlot(shard + 1) - 1;
  const nowSeconds = expirySeconds(store.now) >>> 0;
  walk.waits = expires > EXACT_KEYS_MAX && !walk.isExact && nowSeconds < LAST_EXPIRY_SECOND;
  const seconds = nowSeconds - (walk.waits ? 1 : 0);
  const secondsOf = (p: number): number => {
    const unixMs = dueTime(db, p);
    return unixMs === 0 ? NO_EXPIRY : expirySeconds(unixMs);
  };
  due.timedKinds = db.tables.elementExpiry(shard) === NONE_EXPIRE ? 0 : CONTAINER_KINDS;
  walk.sampleSlot = -1;
  walk.sampleOf = 0;
  let skippedEarliest = NO_EXPIRY;
  let isDone = true;
  while (walk.slot <= last && isDone) {
    const root = db.tables.rootOf(walk.slot);
    const inSlot = table.expires(root);
    walk.visits--;
    if (inSlot > 0) {
      walk.sampleOf += inSlot;
      if (store.random.below(walk.sampleOf) < inSlot) walk.sampleSlot = walk.slot;
    }
    if (inSlot > 0 || db.tables.elementExpiry(shard) !== NONE_EXPIRE) {
      const earliest = earliestOfSmall(table, root);
      if (earliest >>> 0 > seconds && earliest !== 0) {
        skippedEarliest = earlier(skippedEarliest, earliest);
        walk.visits--;
        table.work.visited(1);
      } else {
        isDone = walkSlot(db, seconds, secondsOf, walk);
      }
    }
    if (isDone) {
      walk.slot++;
      walk.hash = 0;
      isDone = walk.slot > last || (walk.visits > 0 && walk.removals > 0);
    }
  }
  leave(db, first, skippedEarliest, walk);
  if (walk.sampleSlot >= 0) sample(db, shard, walk.sampleSlot);
  if (isDone && db.tables.elementExpiry(shard) === NONE_MET)
    db.tables.setElementExpiry(shard, NONE_EXPIRE);
  return isDone;
}

/** Removes the expired keys and elements of `walk.slot`. False if the budget ran out first. */
function walkSlot(
  db: Database,
  seconds: number,
  secondsOf: (p: number) => number,
  walk: Walk,
): boolean {
  const { table } = db.store;
  const { work } = table;
  while (walk.hash < HASH_END) {
    const root = db.tables.rootOf(walk.slot);
    if (root === 0) return true;
    if (walk.visits <= 0 || walk.removals === 0 || !work.mayRemove) return false;
    due.hash = walk.hash;
    due.visits = walk.visits;
    due.earliest = NO_EXPIRY;
    const n = dueRecords(table, root, due, seconds, secondsOf, found);
    walk.visits = due.visits;
    leave(db, walk.slot, due.earliest, walk);
    for (let k = 0; k < n; k++) {
      if (walk.removals === 0 || !work.mayRemove) return false;
      const p = found[k]!;
      const dueMs = dueTime(db, p);
      const lateMs = db.store.now - dueMs;
      if (db.expireIfDue(p, walk.slot)) {
        if (lateMs > LATE_KEY_MS) work.wasOverdue = true;
        db.store.stats.add(ACTIVE_KEYS, 1);
        walk.removals--;
        continue;
      }
      // If more of its elements are due, the record stays due, and the next round starts at once.
      walk.dueMs = Math.min(walk.dueMs, dueMs);
      noteElements(db, walk.slot);
      const removed = db.expireElements(p, walk.slot, walk.removals);
      db.store.stats.add(ACTIVE_ELEMENTS, removed);
      walk.removals -= removed;
      if (removed > 0 && lateMs > LATE_ELEMENT_MS) work.wasOverdue = true;
    }
    walk.hash = due.hash;
  }
  return true;
}

/**
 * Notes that this slot may have expiring elements. A false alarm only makes the walk visit slots
 * without expiring keys.
 */
function noteElements(db: Database, slot: number): void {
  const shard = db.store.shardOf(slot);
  if (db.tables.elementExpiry(shard) === NONE_MET) db.tables.setElementExpiry(shard, SOME_EXPIRE);
}

/** Unix milliseconds at which a record or the first element of its value expires, 0 if never. */
export function dueTime(db: Database, p: number): number {
  const own = db.expiryOf(p);
  const elements = db.elementsDue(p);
  return own === 0 || (elements !== 0 && elements < own) ? elements : own;
}

/** Lowers `walk.dueMs` for records left in place. `earliest` is their first expiry, in seconds. */
function leave(db: Database, slot: number, earliest: number, walk: Walk): void {
  if (earliest === NO_EXPIRY) return;
  noteElements(db, slot);
  // Come back at the start of that second, or at its end if the walk waits for whole seconds.
  const end = secondAfter(earliest);
  walk.dueMs = Math.min(walk.dueMs, walk.waits ? end : end - 1000);
}

/** Updates a shard's average time to live from a few keys of a slot. */
function sample(db: Database, shard: number, slot: number): void {
  const { store } = db;
  const root = db.tables.rootOf(slot);
  let count = 0;
  let sum = 0;
  for (let draw = 0; draw < SAMPLE_DRAWS; draw++) {
    const p = randomRecord(store.table, root, (n) => store.random.below(n));
    const left = p === 0 ? 0 : db.expiryOf(p) - store.now;
    if (left <= 0) continue;
    sum += left;
    count++;
  }
  if (count === 0) return;
  const before = average(db, shard);
  const now = sum / count;
  setAverage(db, shard, before === 0 ? now : before * OLD_WEIGHT + now * (1 - OLD_WEIGHT));
}

function average(db: Database, shard: number): number {
  const { cells, cell } = db.tables.cell(0);
  const at = cell + ROOT_COUNTERS_AT + shard * COUNTER_WORDS;
  const low = cells[at + C_TTL_LOW]! >>> 0;
  return cells[at + C_TTL_HIGH]! * 2 ** 32 + low;
}

function setAverage(db: Database, shard: number, ms: number): void {
  if (db.tables.shardKeys(shard) === 0) return;
  const { cells, cell } = db.tables.cell(0);
  const at = cell + ROOT_COUNTERS_AT + shard * COUNTER_WORDS;
  const whole = Math.min(Math.round(ms), TTL_MAX);
  cells[at + C_TTL_LOW] = (whole % 2 ** 32) | 0;
  cells[at + C_TTL_HIGH] = Math.floor(whole / 2 ** 32);
}

/**
 * The estimated average time to live of the expiring keys in the visible slots, in milliseconds; 0
 * if none has been sampled. Needs no lock.
 */
export function averageTimeToLive(db: Database): number {
  const { store } = db;
  let keys = 0;
  let sum = 0;
  const last = store.shardOf(db.lastVisibleSlot);
  for (let shard = store.shardOf(db.firstVisibleSlot); shard <= last; shard++) {
    const expires = db.tables.shardExpires(shard);
    if (expires === 0) continue;
    const ms = average(db, shard);
    if (ms === 0) continue;
    keys += expires;
    sum += ms * expires;
  }
  return keys === 0 ? 0 : Math.round(sum / keys);
}

/** Counts the expiring keys in a random segment of a locked shard, and how many have expired. */
export function sampleStale(
  store: Store,
  shard: number,
  into: { expiring: number; stale: number },
): void {
  const { random, table } = store;
  const first = store.firstSlot(shard);
  const slots = store.firstSlot(shard + 1) - first;
  const start = random.below(slots);
  for (const db of store.databases) {
    if (db.tables.shardExpires(shard) === 0) continue;
    for (let n = 0; n < slots; n++) {
      const root = db.tables.rootOf(first + ((start + n) % slots));
      if (table.expires(root) === 0) continue;
      eachOfSegment(table, segmentOf(store.heap.i32, root, random.u32() | 0), (p) => {
        if (db.expiryOf(p) === 0) return;
        into.expiring++;
        if (store.hasPassed(db.expiryOf(p))) into.stale++;
      });
      break;
    }
  }
}
