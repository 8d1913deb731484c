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

/** True if no slot is hidden from the session, so the shards' key counts apply to it unchanged. */
export function seesAllKeys(db: Database): boolean {
  return (
    db.firstVisibleSlot === 0 && db.lastVisibleSlot === SLOTS - 1 && db.store.isArriving === null
  );
}

/** Root of a slot's table as clients see it. */
export function shownRoot(db: Database, slot: number): number {
  return db.store.isArriving?.(slot) ? 0 : db.tables.rootOf(slot);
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
  if (isWhole && db.store.isArriving === null) return db.tables.shardKeys(shard);
  let keys = 0;
  for (let slot = first; slot <= last; slot++) keys += keysOfSlot(db, slot);
  return keys;
}

/** True if the record has expired at the time of the running command. */
export function isExpired(db: Database, p: number): boolean {
  const expiry = db.expiryOf(p);
  return expiry !== 0 && db.store.now > expiry;
}
