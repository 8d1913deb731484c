/** RANDOMKEY. */
import type { Database } from "../../keyspace/database.ts";
import {
  firstSlotOf,
  isExpired,
  keysOfShard,
  keysOfSlot,
  lastSlotOf,
} from "../../keyspace/walk.ts";
import { randomRecord } from "../../structures/table-samples.ts";
import type { CommandSpec } from "../spec.ts";

/** Slot of a key drawn with equal chances, -1 if there are none. All shards are locked. */
function randomSlot(db: Database): number {
  const { store } = db;
  const firstShard = store.shardOf(db.scopeFirst);
  const lastShard = store.shardOf(db.scopeLast);
  let keys = 0;
  for (let shard = firstShard; shard <= lastShard; shard++) keys += keysOfShard(db, shard);
  if (keys === 0) return -1;
  let n = store.random.below(keys);
  let shard = firstShard;
  for (; n >= keysOfShard(db, shard); shard++) n -= keysOfShard(db, shard);
  const last = lastSlotOf(db, shard);
  let slot = db.tables.nextSlot(firstSlotOf(db, shard), last);
  for (; slot < last && n >= keysOfSlot(db, slot); slot = db.tables.nextSlot(slot + 1, last)) {
    n -= keysOfSlot(db, slot);
  }
  return slot;
}

/** Keys past their time that RANDOMKEY draws, while they are hidden, before it takes one. */
const HIDDEN_DRAWS_MAX = 100;

export const RANDOMKEY: CommandSpec = {
  name: "RANDOMKEY",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Picks a key of the current database at random.",
  flags: ["readonly", "touches_arbitrary_keys"],
  tips: ["request_policy:all_shards", "response_policy:special", "nondeterministic_output"],
  locks: "all",
  run(db, _args, reply) {
    const { random, table } = db.store;
    let hidden = 0;
    // Redis: a key drawn whose time has passed is removed, and another drawn.
    for (let slot = randomSlot(db); slot >= 0; slot = randomSlot(db)) {
      const p = randomRecord(table, db.tables.rootOf(slot), (n) => random.below(n));
      if (db.expireIfDue(p, slot)) continue;
      // While none is removed, there may be no other.
      if (isExpired(db, p) && ++hidden < HIDDEN_DRAWS_MAX) continue;
      const at = db.keyAt(p);
      reply.bulk(db.bytesOf(p), at, at + db.keyLength(p));
      return;
    }
    reply.nil();
  },
};
