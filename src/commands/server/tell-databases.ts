/**
 * With scopes, followers cannot run FLUSHDB, FLUSHALL or SWAPDB, since each stream carries only
 * some of the keys; they would need a new copy. So these commands are logged key by key, as long as
 * the databases are small enough for that to be quick. All shards are locked.
 */
import type { Database } from "../../keyspace/database.ts";
import type { CommandWriter, Effects } from "../../keyspace/effects.ts";
import { keysInScope } from "../../keyspace/flush.ts";
import { SLOTS } from "../../limits.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import { payloadOf } from "../generic/dump.ts";

/** A PING with this word ends the deletions of a FLUSHALL. One right after it finds no keys. */
export const KEYS_FLUSHED = "FLUSHED";

const KEYS_MAX = 10_000;
const SWAPPED_BYTES_MAX: number = 8 << 20;

/** The records within each database's scope; null if there are too many, or no followers. */
function recordsOf(databases: readonly Database[]): number[][] | null {
  const { store } = databases[0]!;
  if (store.effects?.namesEveryKey !== true) return null;
  if (databases.reduce((sum, db) => sum + keysInScope(db), 0) > KEYS_MAX) return null;
  return databases.map((db) => {
    const records: number[] = [];
    for (let slot = db.scopeFirst; slot <= db.scopeLast && db.isMade(); slot++) {
      eachRecord(store.table, db.rootOf(slot), (p) => records.push(p));
    }
    return records;
  });
}

function putKey(words: CommandWriter, db: Database, p: number): void {
  words.word(db.bytesOf(p), db.keyAt(p), db.keyAt(p) + db.keyLength(p));
}

function select(effects: Effects, { index }: Database): void {
  effects.command("SELECT", 2).integer(index);
}

function tellDeletions(effects: Effects, db: Database, records: readonly number[]): void {
  if (records.length === 0) return;
  select(effects, db);
  const words = effects.command("DEL", 1 + records.length);
  for (const p of records) putKey(words, db, p);
}

/** A client of database `selected` is about to empty these databases. True if keys were named. */
export function tellFlush(selected: Database, databases: readonly Database[]): boolean {
  const records = recordsOf(databases);
  if (records === null) return false;
  const effects = selected.store.effects!;
  for (const [i, db] of databases.entries()) tellDeletions(effects, db, records[i]!);
  select(effects, selected);
  return true;
}

/** Like `tellFlush`, for FLUSHALL, which makes those who get it write a snapshot. */
export function tellFlushAll(selected: Database): void {
  if (!tellFlush(selected, selected.databases)) return;
  const effects = selected.store.effects!;
  effects.command("PING", 2).text(KEYS_FLUSHED);
  // For whole replicas.
  if (isWhole(selected)) effects.command("FLUSHALL", 1);
}

function isWhole(db: Database): boolean {
  return db.scopeFirst === 0 && db.scopeLast === SLOTS - 1;
}

/** A client of database `selected` is about to exchange two databases. */
export function tellSwap(selected: Database, first: Database, second: Database): void {
  const pair = [first, second];
  const records = pair.every(isWhole) ? recordsOf(pair) : null;
  if (records === null) return;
  const bytes = first.slotRangeBytes(0, SLOTS - 1) + second.slotRangeBytes(0, SLOTS - 1);
  if (bytes > SWAPPED_BYTES_MAX) return;
  const payloads = pair.map((db, i) => records[i]!.map((p) => payloadOf(db, p)));
  if (payloads.some((own) => own.includes(null))) return;
  const effects = selected.store.effects!;
  for (const [i, db] of pair.entries()) tellDeletions(effects, db, records[i]!);
  for (const [i, db] of pair.entries()) {
    select(effects, pair[1 - i]!);
    for (const [n, p] of records[i]!.entries()) {
      const payload = payloads[i]![n]!;
      const words = effects.command("RESTORE", 6);
      putKey(words, db, p);
      words.integer(db.expiryOf(p));
      words.word(payload, 0, payload.length);
      words.text("REPLACE");
      words.text("ABSTTL");
    }
  }
  select(effects, selected);
}
