/**
 * WATCH records each key's version, which every change increments. EXEC runs only if no version has
 * changed.
 */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Store } from "../../keyspace/store.ts";
import { I_WATCHERS } from "../../keyspace/watch/watched-keys.ts";
import { S_WATCHED_KEYS } from "../../memory/layout.ts";
import type { Session } from "../core/session.ts";
import type { Transaction, Watch } from "../core/transaction.ts";
import { soonUnderShard } from "../core/under-shard.ts";

const KEY = 1;
/** Approximate memory of a watch and its `Args`, excluding the key name. */
const WATCH_BYTES = 1024;

/** A pool of key buffers, since allocating one costs more than the rest of a WATCH. */
const spareKeys: Args[] = [];
const SPARE_KEYS_MAX = 64;
const SPARE_KEY_BYTES_MAX = 128;

/** Begins to watch the key in argument `i`, whose shard is locked. False when memory is out. */
export function addWatch(db: Database, args: Args, i: number, transaction: Transaction): boolean {
  const { watches } = transaction;
  const rows = (transaction.watchedRows ??= new Set());
  if (watches.length === 0) {
    rows.clear();
    transaction.watchedBytes = 0;
  }
  const { interest } = db.store;
  const own = args.keep(i, spareKeys.pop());
  const key = own.range(KEY);
  const shard = db.store.shardOf(args.slot[i]!);
  if (rows.has(interest.find(shard, db.index, key))) return true;
  // Deleting a key that had expired before WATCH must not abort the transaction.
  const wasThere = db.find(args, i) !== 0;
  const row = interest.need(shard, db.index, key);
  if (row === 0) return false;
  if (interest.word(row, I_WATCHERS) === 0) interest.count(shard, S_WATCHED_KEYS, 1);
  interest.setWord(row, I_WATCHERS, interest.word(row, I_WATCHERS) + 1);
  rows.add(row);
  transaction.watchedBytes += WATCH_BYTES + own.buffer.length;
  watches.push({ db: db.index, args: own, key, wasThere, version: interest.versionOf(row) });
  return true;
}

export function shardOfWatch(store: Store, watch: Watch): number {
  return store.shardOf(watch.args.slot[KEY]!);
}

/** True if a watched key has changed, or has expired since. Its shard is locked. */
export function hasChanged(store: Store, watch: Watch): boolean {
  const row = store.interest.find(shardOfWatch(store, watch), watch.db, watch.key);
  if (store.interest.versionOf(row) !== watch.version) return true;
  return watch.wasThere && store.databases[watch.db]!.find(watch.args, KEY) === 0;
}

/** Ends a watch, whose shard is locked. Its key is not valid afterwards. */
export function dropWatch(store: Store, watch: Watch): void {
  const { interest } = store;
  const shard = shardOfWatch(store, watch);
  const row = interest.find(shard, watch.db, watch.key);
  interest.setWord(row, I_WATCHERS, interest.word(row, I_WATCHERS) - 1);
  if (interest.word(row, I_WATCHERS) === 0) interest.count(shard, S_WATCHED_KEYS, -1);
  interest.dropIfUnused(shard, row);
  if (spareKeys.length < SPARE_KEYS_MAX && watch.args.buffer.length <= SPARE_KEY_BYTES_MAX)
    spareKeys.push(watch.args);
}

/** Forgets what a session watches. */
export function unwatch(session: Session): void {
  const { server, transaction } = session;
  const { store } = server;
  for (const watch of transaction.watches) {
    soonUnderShard(server, shardOfWatch(store, watch), () => dropWatch(store, watch));
  }
  transaction.watches = [];
  session.updateSlowPath();
}

/** Ends a session's transaction, if there is one. */
export function endTransaction(session: Session): void {
  const { transaction } = session;
  if (transaction.watches.length > 0) unwatch(session);
  if (!transaction.isOpen) return;
  transaction.end(session.server.store.heap);
  session.updateSlowPath();
}
