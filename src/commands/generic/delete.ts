/** Commands that take any number of keys and count: DEL, UNLINK, EXISTS, TOUCH; and TYPE. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Reply } from "../../protocol/reply.ts";
import { key, multiple } from "../core/grammar.ts";
import { type CommandSpec, SHORT_CALL_WORDS } from "../core/spec.ts";
import { typeName } from "./type-name.ts";

/** Strings need no lazy freeing, so UNLINK is the same as DEL. */
function deleteKeys(db: Database, args: Args, reply: Reply): void {
  let deleted = 0;
  for (let i = 1; i < args.count; i++) {
    const p = db.find(args, i);
    if (p === 0) continue;
    db.remove(args, i, p);
    db.changes.key("del", args, i);
    deleted++;
  }
  reply.integer(deleted);
}

export const DEL: CommandSpec = {
  name: "DEL",
  writes: "each key",
  since: "1.0.0",
  complexity: "O(N) for N keys, plus the size of any collections among them.",
  summary: "Removes keys and counts those that existed.",
  flags: ["write"],
  boundedWords: SHORT_CALL_WORDS,
  args: [multiple(key(["RM", "delete"]))],
  tips: ["request_policy:multi_shard", "response_policy:agg_sum"],
  locks: "keys",
  run: deleteKeys,
};

export const UNLINK: CommandSpec = {
  name: "UNLINK",
  writes: "each key",
  since: "4.0.0",
  complexity: "O(1) for each key; large values are freed in steps afterwards.",
  summary: "Removes keys at once and frees large values later.",
  flags: ["write", "fast"],
  args: [multiple(key(["RM", "delete"]))],
  tips: ["request_policy:multi_shard", "response_policy:agg_sum"],
  locks: "keys",
  differs: "Does what DEL does: a string's memory is given back at once, whatever its length.",
  run: deleteKeys,
};

export const EXISTS: CommandSpec = {
  name: "EXISTS",
  since: "1.0.0",
  complexity: "O(N) for N keys.",
  summary: "Counts how many of the given keys exist.",
  flags: ["readonly", "fast"],
  args: [multiple(key(["RO"]))],
  tips: ["request_policy:multi_shard", "response_policy:agg_sum"],
  history: [["3.0.3", "Takes several keys."]],
  locks: "keys",
  run(db, args, reply) {
    let there = 0;
    for (let i = 1; i < args.count; i++) if (db.peek(args, i) !== 0) there++;
    reply.integer(there);
  },
};

export const TOUCH: CommandSpec = {
  name: "TOUCH",
  since: "3.2.1",
  complexity: "O(N) for N keys.",
  summary: "Marks keys as just used and counts those that exist.",
  flags: ["readonly", "fast"],
  args: [multiple(key(["RO"]))],
  tips: ["request_policy:multi_shard", "response_policy:agg_sum"],
  locks: "keys",
  run(db, args, reply) {
    const { store } = db;
    const { touches } = store;
    // As in Redis, TOUCH ignores CLIENT NO-TOUCH.
    store.touches = true;
    let there = 0;
    for (let i = 1; i < args.count; i++) if (db.findRead(args, i) !== 0) there++;
    store.touches = touches;
    reply.integer(there);
  },
};

export const TYPE: CommandSpec = {
  name: "TYPE",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Names the data type of a key's value.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true, onlyInspects: true },
  args: [key(["RO"])],
  locks: "keys",
  run(db, args, reply) {
    reply.simple(typeName(db, db.peek(args, 1)));
  },
};
