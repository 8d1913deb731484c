/**
 * Commands that replace strings: SET with its options, SETNX, SETEX, PSETEX and the MSET family.
 *
 * Memory for what a command writes is reserved before it runs. If it still runs out, a single-key
 * command changes nothing. A multi-key command keeps the keys already set and replies with the
 * error.
 */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY, NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { OOM, SYNTAX_ERROR, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import {
  block,
  int,
  key,
  multiple,
  oneOf,
  opt,
  since,
  str,
  token,
  unixTime,
} from "../core/grammar.ts";
import type { KeyList } from "../core/key-specs.ts";
import { KEY_ACCESS, KEY_OW, KEY_RW, KEY_UPDATE } from "../core/key-specs.ts";
import {
  propagateDeletion,
  propagateRequest,
  propagateString,
  propagateTimedString,
} from "../core/propagate.ts";
import { type CommandSpec, SHORT_CALL_WORDS } from "../core/spec.ts";
import { COMPARISONS, passes } from "./compare.ts";
import { getOrReply } from "./get.ts";
import {
  ABSOLUTE,
  comparisonAt,
  EX,
  expiryOrReply,
  GET_OLD,
  KEEP_TTL,
  NX,
  options,
  PX,
  parseOptionsOrReply,
  XX,
} from "./options.ts";
import { setString } from "./value.ts";

/** SET reads the key only with GET or a comparison. */
function findKeyOfSet(args: Args, base: number, out: KeyList): void {
  let flags = KEY_OW | KEY_UPDATE;
  for (let i = base + 3; i < args.count; i++) {
    if (args.is(i, "GET") || comparisonAt(args, i) !== 0) flags = KEY_RW | KEY_ACCESS | KEY_UPDATE;
  }
  out.push(base + 1, flags);
}

function comparesDigest(args: Args): boolean {
  for (let i = 3; i < args.count - 1; i++)
    if (args.is(i, "IFDEQ") || args.is(i, "IFDNE")) return true;
  return false;
}

export const SET: CommandSpec = {
  name: "SET",
  since: "1.0.0",
  forms: [{ redis: "7.0", isUsed: (_, used) => used.has("nx") && used.has("get") }],
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Writes a string over any earlier value, optionally with a condition or an expiry.",
  flags: ["write", "denyoom"],
  boundedWords: 4,
  mayBeSlow: comparesDigest,
  args: [
    key(["RW", "access", "update", "variable_flags"], {
      notes: "Also read if `GET` is given",
    }),
    str("value"),
    opt(
      since(
        "2.6.12",
        oneOf(
          "condition",
          token("NX"),
          token("XX"),
          ...COMPARISONS.map((one) => since("8.4.0", one)),
        ),
      ),
    ),
    opt(since("6.2.0", token("GET"))),
    opt(
      oneOf(
        "expiration",
        since("2.6.12", token("EX", int("seconds"))),
        since("2.6.12", token("PX", int("milliseconds"))),
        since("6.2.0", token("EXAT", unixTime("unix-time-seconds"))),
        since("6.2.0", token("PXAT", unixTime("unix-time-milliseconds"))),
        since("6.0.0", token("KEEPTTL")),
      ),
    ),
  ],
  history: [
    ["2.6.12", "Takes `EX`, `PX`, `NX` and `XX`."],
    ["6.0.0", "Takes `KEEPTTL`."],
    ["6.2.0", "Takes `GET`, `EXAT` and `PXAT`."],
    ["7.0.0", "`NX` can be combined with `GET`."],
    ["8.4.0", "Takes `IFEQ`, `IFNE`, `IFDEQ` and `IFDNE`."],
  ],
  findKeys: findKeyOfSet,
  locks: "keys",
  run(db, args, reply) {
    if (args.count > 3) {
      setWithOptions(db, args, reply);
      return;
    }
    if (setString(db, args, 1, 2, db.findWrite(args, 1), NO_EXPIRY_MS)) {
      db.changes.key("set", args, 1);
      reply.ok();
    } else {
      reply.error(OOM);
    }
  },
};

/** As in Redis, with GET the reply is the old string or nil, whether or not the new one was set. */
function setWithOptions(db: Database, args: Args, reply: Reply): void {
  if (!parseOptionsOrReply(args, 3, true, reply)) return;
  const { comparedAt, flags, timeAt } = options;
  let expiryMs = (flags & KEEP_TTL) !== 0 ? KEEP_EXPIRY : NO_EXPIRY_MS;
  if (timeAt !== 0) {
    expiryMs = expiryOrReply(db, args, timeAt, flags, "set", reply);
    if (expiryMs === 0) return;
  }
  const mark = reply.length;
  const isGet = (flags & GET_OLD) !== 0;
  const old = isGet ? db.findRead(args, 1) : db.findWrite(args, 1);
  if (isGet && !getOrReply(db, old, reply)) return;
  // Redis looks the key up once more to set it, which counts as a use.
  if (isGet) db.noteWrite(1, old);
  const isExcluded = (flags & (old === 0 ? XX : NX)) !== 0;
  const verdict = !isExcluded && (comparedAt === 0 || passes(db, old, flags, args, comparedAt));
  if (typeof verdict === "string") {
    reply.truncate(mark);
    reply.error(verdict);
    return;
  }
  if (!verdict) {
    if (!isGet) reply.nil();
    return;
  }
  if ((flags & ABSOLUTE) !== 0 && expiryMs <= db.store.now) {
    if (old !== 0) {
      db.remove(args, 1, old);
      propagateDeletion(db, args, 1);
      db.changes.key("del", args, 1);
    }
    if (!isGet) reply.ok();
    return;
  }
  if (!setString(db, args, 1, 2, old, expiryMs)) {
    reply.truncate(mark);
    reply.error(OOM);
    return;
  }
  if (timeAt !== 0) propagateTimedString(db, args, 1, 2, expiryMs);
  else if (comparedAt !== 0) propagateString(db, args, 1, 2, expiryMs === KEEP_EXPIRY);
  db.changes.key("set", args, 1, timeAt === 0 ? "" : "expire");
  if (!isGet) reply.ok();
}

export const SETNX: CommandSpec = {
  name: "SETNX",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Writes a string unless the key exists.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["OW", "insert"]), str("value")],
  deprecated: { since: "2.6.12", replacedBy: "`SET NX`" },
  locks: "keys",
  run(db, args, reply) {
    const old = db.findWrite(args, 1);
    if (old !== 0) {
      reply.integer(0);
    } else if (setString(db, args, 1, 2, old, NO_EXPIRY_MS)) {
      db.changes.key("set", args, 1);
      reply.integer(1);
    } else {
      reply.error(OOM);
    }
  },
};

function setWithTime(db: Database, args: Args, reply: Reply, flag: number, name: string): void {
  const expiryMs = expiryOrReply(db, args, 2, flag, name, reply);
  if (expiryMs === 0) return;
  if (setString(db, args, 1, 3, db.findWrite(args, 1), expiryMs)) {
    propagateTimedString(db, args, 1, 3, expiryMs);
    db.changes.key("set", args, 1, "expire");
    reply.ok();
  } else {
    reply.error(OOM);
  }
}

export const SETEX: CommandSpec = {
  name: "SETEX",
  since: "2.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Writes a string that expires after the given seconds.",
  flags: ["write", "denyoom"],
  boundedWords: 4,
  args: [key(["OW", "update"]), int("seconds"), str("value")],
  deprecated: { since: "2.6.12", replacedBy: "`SET EX`" },
  locks: "keys",
  run(db, args, reply) {
    setWithTime(db, args, reply, EX, "setex");
  },
};

export const PSETEX: CommandSpec = {
  name: "PSETEX",
  since: "2.6.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Writes a string that expires after the given milliseconds.",
  flags: ["write", "denyoom"],
  boundedWords: 4,
  args: [key(["OW", "update"]), int("milliseconds"), str("value")],
  deprecated: { since: "2.6.12", replacedBy: "`SET PX`" },
  locks: "keys",
  run(db, args, reply) {
    setWithTime(db, args, reply, PX, "psetex");
  },
};

/** A longer MSET may be the copy of a slot, whose table would otherwise grow several times. */
const SIZED_WORDS_MIN = 32;

function reserveSlot(db: Database, { count, slot }: Args): void {
  for (let i = 3; i < count; i += 2) if (slot[i] !== slot[1]) return;
  db.tables.reserveKeys(slot[1]!, count >> 1);
}

/** Sets all pairs. If out of memory, replies with an error and returns false. */
function setPairsOrReply(db: Database, args: Args, reply: Reply): boolean {
  const { count } = args;
  for (let i = 1; i < count; i += 2) {
    if (!setString(db, args, i, i + 1, db.findWrite(args, i), NO_EXPIRY_MS)) {
      if (i > 1) propagateRequest(db, args, "MSET", i, []);
      reply.error(OOM);
      return false;
    }
    db.changes.key("set", args, i);
    if (i === 1 && count > SIZED_WORDS_MIN) reserveSlot(db, args);
  }
  return true;
}

export const MSET: CommandSpec = {
  name: "MSET",
  writes: "each key",
  since: "1.0.1",
  complexity: "O(N) for N keys.",
  summary: "Writes several strings in one atomic step.",
  flags: ["write", "denyoom"],
  boundedWords: SHORT_CALL_WORDS,
  args: [multiple(block("data", key(["OW", "update"]), str("value")))],
  tips: ["request_policy:multi_shard", "response_policy:all_succeeded"],
  locks: "keys",
  run(db, args, reply) {
    if (args.count % 2 === 0) reply.error(wrongArity("mset"));
    else if (setPairsOrReply(db, args, reply)) reply.ok();
  },
};

export const MSETNX: CommandSpec = {
  name: "MSETNX",
  writes: "each key",
  since: "1.0.1",
  complexity: "O(N) for N keys.",
  summary: "Writes several strings, or none of them if any of the keys exists.",
  flags: ["write", "denyoom"],
  boundedWords: SHORT_CALL_WORDS,
  args: [multiple(block("data", key(["OW", "insert"]), str("value")))],
  locks: "keys",
  run(db, args, reply) {
    if (args.count % 2 === 0) {
      reply.error(wrongArity("msetnx"));
      return;
    }
    for (let i = 1; i < args.count; i += 2) {
      if (db.findWrite(args, i) !== 0) {
        reply.integer(0);
        return;
      }
    }
    if (setPairsOrReply(db, args, reply)) reply.integer(1);
  },
};

function setPairsWithOptions(db: Database, args: Args, reply: Reply): void {
  const pairs = args.integer(1) ?? 0;
  const end = 2 + 2 * pairs;
  const isInvalid = pairs < 1 || pairs > 0x7fffffff;
  if (isInvalid || end > args.count) {
    reply.error(isInvalid ? "ERR invalid numkeys value" : "ERR wrong number of key-value pairs");
    return;
  }
  if (!parseOptionsOrReply(args, end, true, reply)) return;
  const { comparedAt, flags, timeAt } = options;
  if (comparedAt !== 0 || (flags & GET_OLD) !== 0) {
    reply.error(SYNTAX_ERROR);
    return;
  }
  let expiryMs = (flags & KEEP_TTL) !== 0 ? KEEP_EXPIRY : NO_EXPIRY_MS;
  if (timeAt !== 0) {
    expiryMs = expiryOrReply(db, args, timeAt, flags, "msetex", reply);
    if (expiryMs === 0) return;
  }
  for (let i = 2; i < end && (flags & (NX | XX)) !== 0; i += 2) {
    if ((flags & (db.findWrite(args, i) === 0 ? XX : NX)) === 0) continue;
    reply.integer(0);
    return;
  }
  for (let i = 2; i < end; i += 2) {
    if (!setString(db, args, i, i + 1, db.findWrite(args, i), expiryMs)) {
      reply.error(OOM);
      return;
    }
    // Propagate as SETs, which older replicas support.
    if (timeAt !== 0) propagateTimedString(db, args, i, i + 1, expiryMs);
    else propagateString(db, args, i, i + 1, expiryMs === KEEP_EXPIRY);
    // As in Redis, the expiry event comes first here, unlike in SET.
    if (timeAt === 0) db.changes.key("set", args, i);
    else db.changes.key("expire", args, i, "set");
  }
  reply.integer(1);
}

export const MSETEX: CommandSpec = {
  name: "MSETEX",
  since: "8.4.0",
  availability: { valkey: "9.1" },
  complexity: "O(N) for N keys.",
  summary: "Writes several strings in one atomic step, with a shared condition or expiry.",
  flags: ["write", "denyoom"],
  args: [
    int("numkeys"),
    multiple(block("data", key(["OW", "update"], { keySpec: 0 }), str("value"))),
    opt(oneOf("condition", token("NX"), token("XX"))),
    opt(
      oneOf(
        "expiration",
        token("EX", int("seconds")),
        token("PX", int("milliseconds")),
        token("EXAT", unixTime("unix-time-seconds")),
        token("PXAT", unixTime("unix-time-milliseconds")),
        token("KEEPTTL"),
      ),
    ),
  ],
  keys: [
    {
      flags: ["OW", "update"],
      begin: { type: "index", index: 1 },
      find: { type: "keynum", countAt: 0, first: 1, step: 2 },
    },
  ],
  tips: ["request_policy:multi_shard", "response_policy:all_succeeded"],
  locks: "keys",
  run: setPairsWithOptions,
};
