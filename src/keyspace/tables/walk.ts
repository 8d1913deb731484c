/**
 * Helpers for walking the keys that a session may see: the visible slots of one shard. The caller
 * holds that shard's lock.
 */
import { SLOTS } from "../../limits.ts";
import type { Database } from "../database.ts";

/** The shard's first visible slot; beyond `lastSlotOf` if there is none. */
export function firstSlotOf(db: Database, shard: number): number {
  return Math.max(db.store.firstSlot(shard), db.firstVisibleSlot);
}

export function lastSlotOf(db: Database, shard: number): number {
  return Math.min(db.store.firstSlot(shard + 1) - 1, db.lastVisibleSlot);
}

/** False for a session of a shard owner, which sees only that owner's slots. */
export function seesAllSlots(db: Database): boolean {
  return db.firstVisibleSlot === 0 && db.lastVisibleSlot === SLOTS - 1;
}

/** True if these shards have keys in hidden slots, so their counts are too high. Needs no lock. */
export function hidesKeys(
  db: Database,
  firstShard: number,
  lastShard: number = firstShard,
): boolean {
  const { store, tables } = db;
  const { bits } = store.hiddenSlots;
  if (bits === null) return false;
  return tables.hasTableAmong(
    bits,
    store.firstSlot(firstShard),
    store.firstSlot(lastShard + 1) - 1,
  );
}

/** Root of a slot's table as clients see it. */
export function shownRoot(db: Database, slot: number): number {
  return db.store.hiddenSlots.has(slot) ? 0 : db.tables.rootOf(slot);
}

/** Keys of one slot, including expired ones that are not removed yet. */
export function keysOfSlot(db: Database, slot: number): number {
  return db.store.table.count(shownRoot(db, slot));
}

/** Keys in a shard's visible slots, including expired ones that are not removed yet. */
export function keysOfShard(db: Database, shard: number): number {
  const first = firstSlotOf(db, shard);
  const last = lastSlotOf(db, shard);
  const isWhole = first === db.store.firstSlot(shard) && last === db.store.firstSlot(shard + 1) - 1;
  if (isWhole && !hidesKeys(db, shard)) return db.tables.shardKeys(shard);
  let keys = 0;
  for (let slot = first; slot <= last; slot++) keys += keysOfSlot(db, slot);
  return keys;
}

/** The share of a shard's bytes that is not in hidden slots. Needs no lock. */
export function shownShare({ store, tables }: Database, shard: number): number {
  let [shown, all] = [0, 0];
  for (let slot = store.firstSlot(shard); slot < store.firstSlot(shard + 1); slot++) {
    const bytes = tables.slotBytes(slot);
    all += bytes;
    if (!store.hiddenSlots.has(slot)) shown += bytes;
  }
  return all === 0 ? 0 : shown / all;
}

/** True if the record has expired at the time of the running command. */
export function isExpired(db: Database, p: number): boolean {
  const expiry = db.expiryOf(p);
  return expiry !== 0 && db.store.now > expiry;
}
