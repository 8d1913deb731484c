/** Commands on whole databases: DBSIZE, FLUSHDB, FLUSHALL, SWAPDB. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { emptyDatabase, FREED_AT_ONCE_MAX, keysInScope } from "../../keyspace/flush.ts";
import { ALL_KEYS } from "../../keyspace/key-choice.ts";
import { hidesKeys, keysOfShard, seesAllSlots } from "../../keyspace/tables/walk.ts";
import { DB_OUT_OF_RANGE, OOM, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { Argument } from "../core/grammar.ts";
import { int, oneOf, opt, since, token } from "../core/grammar.ts";
import { int32OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec, ShortcutHost } from "../core/spec.ts";
import { flushChosen, swapChosen } from "./chosen-keys.ts";
import { propagateFlush, propagateFlushAll } from "./propagate-databases.ts";

const FLUSH_TYPE: Argument = opt(
  oneOf("flush-type", since("4.0.0", token("ASYNC")), since("6.2.0", token("SYNC"))),
);

export const SWAPDB_IN_CLUSTER = "ERR SWAPDB is not allowed in cluster mode";
const FLUSH_DIFFERS = "Memory is freed in the background, even with SYNC.";

function countAlone(db: Database, reply: Reply, host: ShortcutHost): boolean {
  if (!host.isOnlyWriter || !seesAllSlots(db) || hidesKeys(db, 0, db.store.shards - 1))
    return false;
  reply.integer(keysInScope(db));
  return host.isOnlyWriter;
}

export const DBSIZE: CommandSpec = {
  name: "DBSIZE",
  since: "1.0.0",
  complexity: "O(1)",
  summary: "Counts the keys of the current database.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true, onlyCounts: true },
  categories: ["keyspace"],
  tips: ["request_policy:all_shards", "response_policy:agg_sum"],
  needsWorkingMemory: false,
  locks: "all",
  shortcut: countAlone,
  run(db, _args, reply) {
    const last = db.store.shardOf(db.lastVisibleSlot);
    let keys = 0;
    for (let shard = db.store.shardOf(db.firstVisibleSlot); shard <= last; shard++)
      keys += keysOfShard(db, shard);
    reply.integer(keys);
  },
};

function isFlushOrReply(args: Args, reply: Reply): boolean {
  const isValid =
    args.count === 1 || (args.count === 2 && (args.is(1, "ASYNC") || args.is(1, "SYNC")));
  if (!isValid) reply.error(SYNTAX_ERROR);
  return isValid;
}

/** As in Redis, a flush drops the search indexes, unless it covers only one shard owner's keys. */
function dropIndexes(db: Database): void {
  if (seesAllSlots(db) && db.store.indexes?.dropAll()) db.changes.withoutKey();
}

export const FLUSHDB: CommandSpec = {
  name: "FLUSHDB",
  writes: "all keys",
  since: "1.0.0",
  complexity: "O(N) for N keys.",
  summary: "Empties the current database.",
  flags: ["write", "slow_clock"],
  categories: ["keyspace", "dangerous"],
  args: [FLUSH_TYPE],
  tips: ["request_policy:all_shards", "response_policy:all_succeeded"],
  history: [
    ["4.0.0", "Takes `ASYNC`."],
    ["6.2.0", "Takes `SYNC`."],
  ],
  differs: FLUSH_DIFFERS,
  locks: "all",
  run(db, args, reply, { followed }) {
    if (!isFlushOrReply(args, reply)) return;
    if (followed !== undefined && followed.choice !== ALL_KEYS) {
      flushChosen(db, [db], followed.choice);
      reply.ok();
      return;
    }
    propagateFlush(db, [db]);
    db.changes.allKeys(keysInScope(db));
    emptyDatabase(db);
    if (db.index === 0) dropIndexes(db);
    reply.ok();
  },
};

export const FLUSHALL: CommandSpec = {
  name: "FLUSHALL",
  writes: "all keys",
  since: "1.0.0",
  complexity: "O(N) for N keys.",
  summary: "Empties every database.",
  flags: ["write", "slow_clock"],
  categories: ["keyspace", "dangerous"],
  args: [FLUSH_TYPE],
  tips: ["request_policy:all_shards", "response_policy:all_succeeded"],
  history: [
    ["4.0.0", "Takes `ASYNC`."],
    ["6.2.0", "Takes `SYNC`."],
  ],
  differs: FLUSH_DIFFERS,
  locks: "all",
  run(db, args, reply, { followed, server }) {
    if (!isFlushOrReply(args, reply)) return;
    if (followed !== undefined && followed.choice !== ALL_KEYS) {
      flushChosen(db, db.databases, followed.choice);
      reply.ok();
      return;
    }
    let atOnceMax = FREED_AT_ONCE_MAX;
    for (const each of db.databases) {
      each.firstVisibleSlot = db.firstVisibleSlot;
      each.lastVisibleSlot = db.lastVisibleSlot;
    }
    propagateFlushAll(db);
    for (const each of db.databases) {
      each.changes.allKeys(keysInScope(each));
      atOnceMax -= Math.min(emptyDatabase(each, atOnceMax), atOnceMax);
    }
    dropIndexes(db);
    // A follower of scopes writes its snapshot once it has noted their new positions.
    if (followed === undefined) server.services.persistence.flushed();
    reply.ok();
  },
};

export const SWAPDB: CommandSpec = {
  name: "SWAPDB",
  writes: "all keys",
  since: "4.0.0",
  complexity: "O(N) for N clients that watch or wait for keys in them.",
  summary: "Exchanges the contents of two databases.",
  flags: ["write", "fast"],
  boundedWords: 0,
  categories: ["keyspace", "dangerous"],
  args: [int("index1"), int("index2")],
  locks: "all",
  run(db, args, reply, { followed }) {
    if (db.store.isInCluster) {
      reply.error(SWAPDB_IN_CLUSTER);
      return;
    }
    const a = int32OrReply(args, 1, reply, "ERR invalid first DB index");
    if (Number.isNaN(a)) return;
    const b = int32OrReply(args, 2, reply, "ERR invalid second DB index");
    if (Number.isNaN(b)) return;
    const first = db.databases[a];
    const second = db.databases[b];
    if (first === undefined || second === undefined) {
      reply.error(DB_OUT_OF_RANGE);
      return;
    }
    if (followed !== undefined && followed.choice !== ALL_KEYS) {
      if (swapChosen(db, first, second, followed.choice)) reply.ok();
      else reply.error(OOM);
      return;
    }
    if (first !== second) {
      first.changes.allKeys(1, second);
      second.changes.allKeys(0, first);
      db.store.kept.tables.swap(a, b);
      first.tables.swapWith(second.tables);
    }
    reply.ok();
  },
};
