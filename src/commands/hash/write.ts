/** Commands that change the fields of a hash. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { BATCHED_MIN, ElementBatch } from "../../keyspace/values/element-batch.ts";
import { SMALL_BYTES_MAX, SMALL_ELEMENTS_MAX } from "../../keyspace/values/thresholds.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { OOM, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, key, multiple, str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { nameField, nameFields, propagateFields } from "./changes.ts";
import { liveField, met } from "./field-expiry.ts";
import { addLargeArgument } from "./large-hash.ts";
import { hashToWrite, NO_HASH } from "./lookup.ts";
import { createFromArguments, KEY, NOT_PACKED } from "./packed-hash.ts";
import { findArgument, hashLength, isLargeHash, removeField, setArgument } from "./value.ts";

const batch = new ElementBatch();

/** Makes a small hash of all arguments at once; see `createFromArguments`. */
function makeHash(db: Database, args: Args): number {
  const { hashEntries, hashValue } = db.store.thresholds;
  if ((args.count - 2) / 2 > Math.min(hashEntries, SMALL_ELEMENTS_MAX)) return NOT_PACKED;
  return createFromArguments(db, args, 2, Math.min(hashValue, SMALL_BYTES_MAX));
}

/**
 * Sets the fields of HSET or HMSET. Returns how many are new, or -1 after an error reply if not all
 * were set.
 */
function setFields(db: Database, args: Args, reply: Reply): number {
  if (args.count % 2 === 1) {
    reply.error(wrongArity(args.lower(0)));
    return -1;
  }
  let p = hashToWrite(db, args, reply);
  if (p === NO_HASH) return -1;
  const before = p === 0 ? 0 : hashLength(db, p);
  const made = p === 0 ? makeHash(db, args) : NOT_PACKED;
  if (made === 0) {
    reply.error(OOM);
    return -1;
  }
  if (made !== NOT_PACKED) p = made;
  const isBatched = args.count >= 2 + 2 * BATCHED_MIN && p !== 0 && isLargeHash(db, p);
  if (isBatched) batch.begin(2, 2);
  let field = 0;
  for (let i = made === NOT_PACKED ? 2 : args.count; i < args.count; i += 2) {
    field = isBatched ? batch.findNext(db, p, args) : findArgument(db, args, p, i, field);
    const isPlain = isBatched && field === 0 && args.length(i + 1) <= BIG_STRING_BYTES;
    if (isPlain && addLargeArgument(db, args, p, i + 1)) continue;
    const q = isPlain ? 0 : setArgument(db, args, p, field, i + 1, 0);
    if (q === 0) {
      if (i > 2) {
        propagateFields(db, args, 2, i);
        nameFields(db, args, 2, i);
        db.changes.key("hset", args, KEY);
        db.changes.addCount((i - 2) / 2 - 1);
      }
      reply.error(OOM);
      return -1;
    }
    p = q;
  }
  nameFields(db, args, 2, args.count);
  db.changes.key("hset", args, KEY);
  db.changes.addCount(args.count / 2 - 2);
  return hashLength(db, p) - before;
}

export const HDEL: CommandSpec = {
  name: "HDEL",
  since: "2.0.0",
  complexity: "O(N) for N fields.",
  summary: "Removes fields from a hash. The key goes with its last field.",
  flags: ["write", "fast"],
  args: [key(["RW", "delete"]), multiple(str("field"))],
  history: [["2.4.0", "Takes several fields."]],
  locks: "keys",
  run(db, args, reply) {
    let p = hashToWrite(db, args, reply);
    if (p === NO_HASH) return;
    let removed = 0;
    for (let i = 2; i < args.count && p !== 0; i++) {
      const field = findArgument(db, args, p, i);
      if (field === 0) continue;
      p = removeField(db, args, p, field);
      nameField(db, args, i);
      removed++;
    }
    if (removed > 0) {
      db.changes.key("hdel", args, KEY, p === 0 ? "del" : "");
      db.changes.addCount(removed - 1);
    }
    reply.integer(removed);
  },
};

export const HMSET: CommandSpec = {
  name: "HMSET",
  since: "2.0.0",
  complexity: "O(N) for N fields.",
  summary: "Like HSET, but replies with OK.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "update"]), multiple(block("data", str("field"), str("value")))],
  deprecated: { since: "4.0.0", replacedBy: "`HSET`, which takes several fields" },
  locks: "keys",
  run(db, args, reply) {
    if (setFields(db, args, reply) >= 0) reply.ok();
  },
};

export const HSET: CommandSpec = {
  name: "HSET",
  since: "2.0.0",
  complexity: "O(1) for each field.",
  needsWorkingMemory: false,
  summary: "Writes fields of a hash and counts the new ones.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "update"]), multiple(block("data", str("field"), str("value")))],
  history: [["4.0.0", "Takes several pairs of field and value."]],
  locks: "keys",
  run(db, args, reply) {
    const added = setFields(db, args, reply);
    if (added >= 0) reply.integer(added);
  },
};

export const HSETNX: CommandSpec = {
  name: "HSETNX",
  since: "2.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Writes a hash field unless it exists.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "insert"]), str("field"), str("value")],
  locks: "keys",
  run(db, args, reply) {
    const p = hashToWrite(db, args, reply);
    if (p === NO_HASH) return;
    if (liveField(db, args, p, 2) !== 0) {
      reply.integer(0);
    } else if (setArgument(db, args, met.hash, met.field, 3, 0) === 0) {
      reply.error(OOM);
    } else {
      nameField(db, args, 2);
      db.changes.key("hset", args, KEY);
      reply.integer(1);
    }
  },
};
