/**
 * Commands that read strings: GET, MGET, STRLEN, GETRANGE and SUBSTR, and those that read and then
 * change: GETDEL, GETEX, GETSET. These reply first, so that a big string is pinned before its
 * record releases it.
 */

import type { Args } from "../../base/args.ts";
import { compareInt64, int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { NOT_AN_INTEGER, OOM, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { EXPIRATION_OR_PERSIST } from "../core/expiration-argument.ts";
import { int, key, multiple, str } from "../core/grammar.ts";
import { beginPop, confirmPop } from "../core/pop-reply.ts";
import { propagateDeletion, propagateExpiry, propagatePersistence } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import { ABSOLUTE, expiryOrReply, options, PERSIST, parseOptionsOrReply } from "./options.ts";
import { isString, replyRange, replyString, setString, stringLength } from "./value.ts";

const EMPTY = new Uint8Array(0);

/**
 * Replies with key 1's string, or nil. For another type, replies with an error and returns false.
 */
export function getOrReply(db: Database, p: number, reply: Reply): boolean {
  if (p === 0) {
    reply.nil();
    return true;
  }
  if (!isString(db, p)) {
    reply.error(WRONGTYPE);
    return false;
  }
  replyString(db, p, reply);
  return true;
}

export const GET: CommandSpec = {
  name: "GET",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Reads a string.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"])],
  locks: "keys",
  run(db, args, reply) {
    getOrReply(db, db.findRead(args, 1), reply);
  },
};

export const MGET: CommandSpec = {
  name: "MGET",
  since: "1.0.0",
  complexity: "O(N) for N keys.",
  summary: "Reads several strings in one atomic step.",
  flags: ["readonly", "fast"],
  args: [multiple(key(["RO", "access"]))],
  tips: ["request_policy:multi_shard"],
  locks: "keys",
  run(db, args, reply) {
    const { count } = args;
    reply.array(count - 1);
    for (let i = 1; i < count; i++) {
      const p = db.findRead(args, i);
      if (p === 0 || !isString(db, p)) reply.nil();
      else replyString(db, p, reply);
    }
  },
};

export const STRLEN: CommandSpec = {
  name: "STRLEN",
  since: "2.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Counts the bytes of a string.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true },
  args: [key(["RO"])],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (p === 0) reply.integer(0);
    else if (!isString(db, p)) reply.error(WRONGTYPE);
    else reply.integer(stringLength(db, p));
  },
};

export const GETDEL: CommandSpec = {
  name: "GETDEL",
  since: "6.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Reads a string and deletes its key.",
  flags: ["write", "fast"],
  traits: { pops: true },
  args: [key(["RW", "access", "delete"])],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (p === 0 || !isString(db, p)) {
      getOrReply(db, p, reply);
      return;
    }
    beginPop(db, reply);
    replyString(db, p, reply);
    confirmPop(reply);
    db.remove(args, 1, p);
    propagateDeletion(db, args, 1);
    db.changes.key("del", args, 1);
  },
};

export const GETSET: CommandSpec = {
  name: "GETSET",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Replaces a string and replies with the old value.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"]), str("value")],
  deprecated: { since: "6.2.0", replacedBy: "`SET GET`" },
  locks: "keys",
  run(db, args, reply) {
    const mark = reply.length;
    const old = db.findRead(args, 1);
    if (!getOrReply(db, old, reply)) return;
    // Redis looks the key up once more to set it, which counts as a use.
    db.noteWrite(1, old);
    if (!setString(db, args, 1, 2, old, NO_EXPIRY_MS)) {
      reply.truncate(mark);
      reply.error(OOM);
      return;
    }
    db.changes.key("set", args, 1);
  },
};

export const GETEX: CommandSpec = {
  name: "GETEX",
  since: "6.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Reads a string and sets or clears its expiry.",
  flags: ["write", "fast"],
  args: [
    key(["RW", "access", "update"], { notes: "Written if the expiry changes" }),
    EXPIRATION_OR_PERSIST,
  ],
  locks: "keys",
  run(db, args, reply) {
    if (!parseOptionsOrReply(args, 2, false, reply)) return;
    const { flags, timeAt } = options;
    const p = db.findRead(args, 1);
    if (p === 0 || !isString(db, p)) {
      getOrReply(db, p, reply);
      return;
    }
    let expiryMs = NO_EXPIRY_MS;
    if (timeAt !== 0) {
      expiryMs = expiryOrReply(db, args, timeAt, flags, "getex", reply);
      if (expiryMs === 0) return;
    }
    const mark = reply.length;
    replyString(db, p, reply);
    if (timeAt === 0 && (flags & PERSIST) === 0) return;
    if (timeAt !== 0 && (flags & ABSOLUTE) !== 0 && expiryMs <= db.store.now) {
      db.remove(args, 1, p);
      propagateDeletion(db, args, 1);
      db.changes.key("del", args, 1);
      return;
    }
    if (timeAt === 0 && db.expiryOf(p) === 0) return;
    if (db.writer.setExpiry(args, 1, p, expiryMs) === 0) {
      reply.truncate(mark);
      reply.error(OOM);
      return;
    }
    if (timeAt === 0) propagatePersistence(db, args, 1);
    else propagateExpiry(db, args, 1, expiryMs);
    db.changes.key(timeAt === 0 ? "persist" : "expire", args, 1);
  },
};

function getRange(db: Database, args: Args, reply: Reply): void {
  if (!args.int64(2)) {
    reply.error(NOT_AN_INTEGER);
    return;
  }
  const { hi, lo } = int64;
  if (!args.int64(3)) {
    reply.error(NOT_AN_INTEGER);
    return;
  }
  let from = int64ToNumber(hi, lo);
  let last = int64ToNumber(int64.hi, int64.lo);
  // As in Redis, reversed negative indexes give an empty result, even if both clamp to 0.
  const isCrossed = from < 0 && last < 0 && compareInt64(hi, lo, int64.hi, int64.lo) > 0;
  const p = db.findRead(args, 1);
  if (p !== 0 && !isString(db, p)) {
    reply.error(WRONGTYPE);
    return;
  }
  const length = p === 0 ? 0 : stringLength(db, p);
  if (from < 0) from = Math.max(length + from, 0);
  if (last < 0) last = Math.max(length + last, 0);
  if (last >= length) last = length - 1;
  if (isCrossed || from > last || length === 0) reply.bulk(EMPTY, 0, 0);
  else replyRange(db, p, from, last + 1, reply);
}

export const GETRANGE: CommandSpec = {
  name: "GETRANGE",
  since: "2.4.0",
  complexity: "O(N) for N bytes returned.",
  summary: "Reads the bytes of a string between two offsets.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), int("start"), int("end")],
  locks: "keys",
  run: getRange,
};

export const SUBSTR: CommandSpec = {
  name: "SUBSTR",
  since: "1.0.0",
  complexity: "O(N) for N bytes returned.",
  summary: "The old name of GETRANGE.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), int("start"), int("end")],
  deprecated: { since: "2.0.0", replacedBy: "`GETRANGE`" },
  locks: "keys",
  run: getRange,
};
