/**
 * Strings as numbers: INCR, DECR, INCRBY and DECRBY on 64-bit integers, INCRBYFLOAT on the long
 * doubles of x86. An integer is stored as one; the result of INCRBYFLOAT is text.
 */

import type { Args } from "../../base/args.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { addInt64, int64, negateInt64 } from "../../base/int64.ts";
import {
  addLongDouble,
  formatLongDoubleHuman,
  type LongDouble,
  parseLongDouble,
} from "../../base/long-double.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY } from "../../keyspace/record-writer.ts";
import {
  NAN_OR_INFINITY,
  NOT_A_FLOAT,
  NOT_AN_INTEGER,
  OOM,
  OVERFLOW,
  WRONGTYPE,
} from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { quickSum } from "../core/float-sum.ts";
import { double, int, key } from "../core/grammar.ts";
import { propagateText } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import { found, isString, readInteger, readString, setBytes, setInteger } from "./value.ts";

const DECREMENT_OVERFLOW = "ERR decrement would overflow";
/** Longest string accepted as a float. */
const FLOAT_CHARS_MAX = 5 * 1024;

/** Adds to the number of key 1; a key that is not there counts as 0. */
function increment(db: Database, args: Args, reply: Reply, hi: number, lo: number): void {
  const old = db.findWrite(args, 1);
  if (old === 0) {
    int64.hi = 0;
    int64.lo = 0;
  } else if (!isString(db, old)) {
    reply.error(WRONGTYPE);
    return;
  } else if (!readInteger(db, old)) {
    reply.error(NOT_AN_INTEGER);
    return;
  }
  if (!addInt64(int64.hi, int64.lo, hi, lo)) {
    reply.error(OVERFLOW);
    return;
  }
  const sumHi = int64.hi;
  const sumLo = int64.lo;
  if (!setInteger(db, args, 1, old, sumHi, sumLo, KEEP_EXPIRY)) {
    reply.error(OOM);
    return;
  }
  db.changes.key("incrby", args, 1);
  reply.int64(sumHi, sumLo);
}

/** Reads argument 2 into `int64`. */
function amountOrReply(args: Args, reply: Reply): boolean {
  if (args.int64(2)) return true;
  reply.error(NOT_AN_INTEGER);
  return false;
}

export const INCR: CommandSpec = {
  name: "INCR",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Adds 1 to an integer string. A missing key counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"])],
  locks: "keys",
  run(db, args, reply) {
    increment(db, args, reply, 0, 1);
  },
};

export const DECR: CommandSpec = {
  name: "DECR",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Subtracts 1 from an integer string. A missing key counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"])],
  locks: "keys",
  run(db, args, reply) {
    increment(db, args, reply, -1, -1);
  },
};

export const INCRBY: CommandSpec = {
  name: "INCRBY",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Adds the given amount to an integer string. A missing key counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"]), int("increment")],
  locks: "keys",
  run(db, args, reply) {
    if (amountOrReply(args, reply)) increment(db, args, reply, int64.hi, int64.lo);
  },
};

export const DECRBY: CommandSpec = {
  name: "DECRBY",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Subtracts the given amount from an integer string. A missing key counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"]), int("decrement")],
  locks: "keys",
  run(db, args, reply) {
    if (!amountOrReply(args, reply)) return;
    if (negateInt64(int64.hi, int64.lo)) increment(db, args, reply, int64.hi, int64.lo);
    else reply.error(DECREMENT_OVERFLOW);
  },
};

export const INCRBYFLOAT: CommandSpec = {
  name: "INCRBYFLOAT",
  since: "2.6.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Adds a decimal amount to a numeric string. A missing key counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"]), double("increment")],
  locks: "keys",
  run(db, args, reply) {
    const old = db.findWrite(args, 1);
    if (old !== 0 && !isString(db, old)) {
      reply.error(WRONGTYPE);
      return;
    }
    if (old !== 0) readString(db, old);
    const text = quickSum(old === 0 ? null : found, args, 2) ?? sumOrReply(db, old, args, reply);
    if (text === null) return;
    if (!setBytes(db, args, 1, old, latin1Bytes(text), KEEP_EXPIRY)) {
      reply.error(OOM);
      return;
    }
    // Propagate the result, since another machine may round differently.
    propagateText(db, args, 1, text);
    db.changes.key("incrbyfloat", args, 1);
    reply.text(text);
  },
};

function sumOrReply(db: Database, old: number, args: Args, reply: Reply): string | null {
  const value = old === 0 ? parseLongDouble("0") : floatOf(db, old);
  const amount = value && parseFloatText(args.source(2), args.start[2], args.end[2]);
  const sum = value && amount && addLongDouble(value, amount);
  if (sum?.kind === "finite") return formatLongDoubleHuman(sum);
  reply.error(sum ? NAN_OR_INFINITY : NOT_A_FLOAT);
  return null;
}

export function floatOf(db: Database, p: number): LongDouble | undefined {
  readString(db, p);
  return parseFloatText(found.source, found.start, found.end);
}

/** Parses a float as Redis does, including infinities and NaNs. */
export function parseFloatText(source: Uint8Array, start = 0, end = 0): LongDouble | undefined {
  return end - start > FLOAT_CHARS_MAX ? undefined : parseLongDouble(latin1(source, start, end));
}
