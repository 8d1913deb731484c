/**
 * A flush of only some keys cannot be logged as it was sent, since a replay would delete all keys.
 * The journal gets their names instead. All shards are locked.
 */
import type { Database } from "../../keyspace/database.ts";
import { SLOTS } from "../../limits.ts";
import { eachRecord } from "../../structures/table-walks.ts";

/** A PING with this argument ends the deletions of a FLUSHALL, for the followers of scopes. */
export const KEYS_FLUSHED = "FLUSHED";

const KEYS_PER_DEL = 1024;

export function recordsOf(db: Database, slot: number): number[] {
  const records: number[] = [];
  eachRecord(db.store.table, db.tables.rootOf(slot), (p) => records.push(p));
  return records;
}

/** A command that propagates to another database must then reselect its client's database. */
export function propagateSelect({ index, store }: Database): void {
  store.effects?.command("SELECT", 2).integer(index);
}

export function propagateDeletions(db: Database, records: readonly number[]): void {
  const { effects } = db.store;
  for (let at = 0; effects !== null && at < records.length; at += KEYS_PER_DEL) {
    const some = records.slice(at, at + KEYS_PER_DEL);
    const words = effects.command("DEL", 1 + some.length);
    for (const p of some) words.word(db.bytesOf(p), db.keyAt(p), db.keyAt(p) + db.keyLength(p));
  }
}

/**
 * Call before a client of `selected` flushes these databases. True if the keys were propagated by
 * name, because the client sees only one shard owner's slots.
 */
export function propagateFlush(selected: Database, databases: readonly Database[]): boolean {
  const { firstVisibleSlot, lastVisibleSlot, store } = selected;
  if (store.effects === null || (firstVisibleSlot === 0 && lastVisibleSlot === SLOTS - 1))
    return false;
  for (const db of databases.filter((one) => one.tables.attach())) {
    propagateSelect(db);
    for (let slot = firstVisibleSlot; slot <= lastVisibleSlot; slot++)
      propagateDeletions(db, recordsOf(db, slot));
  }
  propagateSelect(selected);
  return true;
}

export function propagateFlushAll(selected: Database): void {
  if (propagateFlush(selected, selected.databases))
    selected.store.effects!.command("PING", 2).text(KEYS_FLUSHED);
}
