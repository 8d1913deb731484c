/** RANDOMKEY. */
import type { Database } from "../../keyspace/database.ts";
import {
  firstSlotOf,
  hidesKeys,
  isExpired,
  keysOfShard,
  keysOfSlot,
  lastSlotOf,
  seesAllSlots,
} from "../../keyspace/tables/walk.ts";
import type { Reply } from "../../protocol/reply.ts";
import { randomRecord } from "../../structures/table-samples.ts";
import type { CommandSpec, ShortcutHost } from "../core/spec.ts";

/** Slot of a uniformly random key, or -1 if there are none. All shards are locked. */
function randomSlot(db: Database): number {
  const { store } = db;
  const firstShard = store.shardOf(db.firstVisibleSlot);
  const lastShard = store.shardOf(db.lastVisibleSlot);
  let keys = 0;
  for (let shard = firstShard; shard <= lastShard; shard++) keys += keysOfShard(db, shard);
  if (keys === 0) return -1;
  let n = store.random.below(keys);
  let shard = firstShard;
  for (; n >= keysOfShard(db, shard); shard++) n -= keysOfShard(db, shard);
  return slotOfNth(db, shard, n);
}

/** The slot that holds the shard's key at index `place`. */
function slotOfNth(db: Database, shard: number, place: number): number {
  let n = place;
  const last = lastSlotOf(db, shard);
  let slot = db.tables.nextSlot(firstSlotOf(db, shard), last);
  for (; slot < last; slot = db.tables.nextSlot(slot + 1, last)) {
    n -= keysOfSlot(db, slot);
    if (n < 0) break;
  }
  return slot;
}

/**
 * Picks a shard, weighted by key count, and locks only that one. False if it yields no live key.
 */
function drawInOneShard(db: Database, reply: Reply, host: ShortcutHost): boolean {
  const { store, tables } = db;
  const { random, shards, table } = store;
  if (!seesAllSlots(db)) return false;
  const keys = tables.keysOfShards(0, shards - 1);
  if (!(keys > 0)) {
    reply.nil();
    return host.isOnlyWriter;
  }
  let n = random.below(keys);
  let shard = 0;
  for (; shard < shards - 1; shard++) {
    const count = tables.shardKeys(shard);
    if (n < count) break;
    n -= count;
  }
  let isFound = false;
  host.brief.tryShard(shard, () => {
    if (n >= tables.shardKeys(shard) || store.hasStaleSettings || hidesKeys(db, shard)) return;
    const p = randomRecord(table, tables.rootOf(slotOfNth(db, shard, n)), (m) => random.below(m));
    isFound = !isExpired(db, p);
    if (isFound) replyKey(db, p, reply);
  });
  return isFound;
}

function replyKey(db: Database, p: number, reply: Reply): void {
  const at = db.keyAt(p);
  reply.bulk(db.bytesOf(p), at, at + db.keyLength(p));
}

/** After drawing this many expired but hidden keys, RANDOMKEY returns one anyway. */
const HIDDEN_DRAWS_MAX = 100;

export const RANDOMKEY: CommandSpec = {
  name: "RANDOMKEY",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Picks a key of the current database at random.",
  flags: ["readonly", "touches_arbitrary_keys"],
  traits: { findsKeys: true },
  tips: ["request_policy:all_shards", "response_policy:special", "nondeterministic_output"],
  locks: "all",
  shortcut: drawInOneShard,
  run(db, _args, reply) {
    const { random, table } = db.store;
    let hidden = 0;
    // As in Redis, delete an expired key and draw again.
    for (let slot = randomSlot(db); slot >= 0; slot = randomSlot(db)) {
      const p = randomRecord(table, db.tables.rootOf(slot), (n) => random.below(n));
      if (db.expireIfDue(p, slot)) continue;
      // Hidden keys are not deleted, and might be the only ones, so limit the retries.
      if (isExpired(db, p) && ++hidden < HIDDEN_DRAWS_MAX) continue;
      replyKey(db, p, reply);
      return;
    }
    reply.nil();
  },
};
