/** INCREX: an increment within bounds, together with the key's expiry. */
import type { Args } from "../../base/args.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { int64 } from "../../base/int64.ts";
import {
  addLongDouble,
  formatLongDoubleHuman,
  isInfiniteLongDouble,
  type LongDouble,
} from "../../base/long-double.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY, NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import {
  NOT_A_FLOAT,
  NOT_AN_INTEGER,
  OOM,
  SYNTAX_ERROR,
  WRONGTYPE,
} from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { EXPIRATION_OR_PERSIST } from "../core/expiration-argument.ts";
import { double, int, key, oneOf, opt, str, token } from "../core/grammar.ts";
import { propagateDeletion, propagateRequest } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import { floatOf, parseFloatText } from "./counters.ts";
import { EX, EX_AT, expiryOrReply, PERSIST, PX, PX_AT } from "./options.ts";
import { isString, readInteger, setBytes, setInteger } from "./value.ts";

/** What INCREX needs of integers and of floats. */
type Numbers<T> = {
  /** Suffix of the error for an invalid argument. */
  readonly isNot: string;
  readonly zero: T;
  readonly one: T;
  readonly least: T;
  readonly most: T;
  parse(args: Args, i: number): T | undefined;
  /** Parses a string value as a number, or returns an error. */
  read(db: Database, p: number): T | string;
  add(a: T, b: T): T;
  subtract(a: T, b: T): T;
  isLess(a: T, b: T): boolean;
  text(n: T): string;
  write(db: Database, args: Args, old: number, n: T, expiryMs: number): boolean;
  reply(n: T, reply: Reply): void;
};

const parsedInteger = (): bigint => (BigInt(int64.hi) << 32n) + BigInt(int64.lo >>> 0);
const highOf = (n: bigint): number => Number(n >> 32n);
const lowOf = (n: bigint): number => Number(BigInt.asUintN(32, n));

const INTEGERS: Numbers<bigint> = {
  isNot: "is not an integer or out of range",
  zero: 0n,
  one: 1n,
  least: -(2n ** 63n),
  most: 2n ** 63n - 1n,
  parse: (args, i) => (args.int64(i) ? parsedInteger() : undefined),
  read: (db, p) => (readInteger(db, p) ? parsedInteger() : NOT_AN_INTEGER),
  add: (a, b) => a + b,
  subtract: (a, b) => a - b,
  isLess: (a, b) => a < b,
  text: String,
  write: (db, args, old, n, ms) => setInteger(db, args, 1, old, highOf(n), lowOf(n), ms),
  reply: (n, reply) => reply.int64(highOf(n), lowOf(n)),
};

const finite = (significand: bigint, exponent = 0): LongDouble => ({
  kind: "finite",
  significand,
  exponent,
});
const negated = (n: LongDouble): LongDouble => ({ ...n, significand: -n.significand });
const FLOAT_MAX = finite(2n ** 64n - 1n, 16320);

const FLOATS: Numbers<LongDouble> = {
  isNot: "is not a valid float",
  zero: finite(0n),
  one: finite(1n),
  least: negated(FLOAT_MAX),
  most: FLOAT_MAX,
  parse: (args, i) => parseFloatText(args.source(i), args.start[i], args.end[i]),
  read(db, p) {
    const value = floatOf(db, p);
    if (value === undefined) return NOT_A_FLOAT;
    return isInfiniteLongDouble(value) ? "ERR value cannot be Infinity" : value;
  },
  add: addLongDouble,
  subtract: (a, b) => addLongDouble(a, negated(b)),
  isLess: (a, b) => addLongDouble(a, negated(b)).significand < 0n,
  text: formatLongDoubleHuman,
  write: (db, args, old, n, ms) =>
    setBytes(db, args, 1, old, latin1Bytes(formatLongDoubleHuman(n)), ms),
  reply: (n, reply) => reply.doubleText(formatLongDoubleHuman(n)),
};

/** Argument indexes are 0 for absent options. */
type Options = {
  isFloat: boolean;
  amountAt: number;
  lowerAt: number;
  upperAt: number;
  saturates: boolean;
  /** The flag of the option about the expiry, or 0. */
  time: number;
  timeAt: number;
  /** ENX: a key that has an expiry keeps it. */
  keepsExpiry: boolean;
};

const TIMES = [
  ["EX", EX],
  ["PX", PX],
  ["EXAT", EX_AT],
  ["PXAT", PX_AT],
] as const;

/** The options, or the error. */
function optionsOf(args: Args): Options | string {
  const o: Options = {
    isFloat: false,
    amountAt: 0,
    lowerAt: 0,
    upperAt: 0,
    saturates: false,
    time: 0,
    timeAt: 0,
    keepsExpiry: false,
  };
  for (let i = 2; i < args.count; i++) {
    const hasValue = i + 1 < args.count;
    const time = TIMES.find(([word]) => args.is(i, word));
    if (hasValue && o.amountAt === 0 && (args.is(i, "BYINT") || args.is(i, "BYFLOAT"))) {
      o.isFloat = args.is(i, "BYFLOAT");
      o.amountAt = ++i;
      const { isNot, parse } = o.isFloat ? FLOATS : INTEGERS;
      const amount = parse(args, i);
      if (amount === undefined) return `ERR Increment ${isNot}`;
      if (typeof amount === "object" && isInfiniteLongDouble(amount))
        return "ERR BYFLOAT increment cannot be Infinity";
    } else if (hasValue && o.time === 0 && time !== undefined) {
      o.time = time[1];
      o.timeAt = ++i;
    } else if (hasValue && o.lowerAt === 0 && args.is(i, "LBOUND")) o.lowerAt = ++i;
    else if (hasValue && o.upperAt === 0 && args.is(i, "UBOUND")) o.upperAt = ++i;
    else if (!o.saturates && args.is(i, "SATURATE")) o.saturates = true;
    else if (o.time === 0 && !o.keepsExpiry && args.is(i, "PERSIST")) o.time = PERSIST;
    else if (o.time !== PERSIST && !o.keepsExpiry && args.is(i, "ENX")) o.keepsExpiry = true;
    else return SYNTAX_ERROR;
  }
  return o;
}

/** The bounds, or the error. */
function boundsOf<T>(numbers: Numbers<T>, args: Args, options: Options): [T, T] | string {
  const lower = options.lowerAt === 0 ? numbers.least : numbers.parse(args, options.lowerAt);
  const upper = options.upperAt === 0 ? numbers.most : numbers.parse(args, options.upperAt);
  if (lower === undefined) return `ERR LBOUND ${numbers.isNot}`;
  if (upper === undefined) return `ERR UBOUND ${numbers.isNot}`;
  if (numbers.isLess(upper, lower)) return "ERR LBOUND can't be greater than UBOUND";
  if (options.keepsExpiry && options.time === 0) return "ERR ENX flag requires an expiration";
  return [lower, upper];
}

/** Either replies, or returns an error message. */
function increment<T>(
  numbers: Numbers<T>,
  db: Database,
  args: Args,
  options: Options,
  reply: Reply,
): string | null {
  const bounds = boundsOf(numbers, args, options);
  if (typeof bounds === "string") return bounds;
  const { amountAt, time, timeAt } = options;
  let expiryMs = time === PERSIST ? NO_EXPIRY_MS : KEEP_EXPIRY;
  if (timeAt !== 0) {
    expiryMs = expiryOrReply(db, args, timeAt, time, "increx", reply);
    if (expiryMs === 0) return null;
  }
  const old = db.findWrite(args, 1);
  if (old !== 0 && !isString(db, old)) return WRONGTYPE;
  const value = old === 0 ? numbers.zero : numbers.read(db, old);
  if (typeof value === "string") return value;
  const { isLess, least, most } = numbers;
  const [lower, upper] = bounds;
  const sum = numbers.add(value, amountAt === 0 ? numbers.one : numbers.parse(args, amountAt)!);
  const capped = isLess(sum, lower) ? lower : isLess(upper, sum) ? upper : sum;
  const isApplied = capped === sum || options.saturates;
  const result = isApplied ? capped : value;
  const applied = numbers.subtract(result, value);
  if (isLess(applied, least) || isLess(most, applied)) {
    return `ERR applied increment would ${options.isFloat ? "be Infinity" : "overflow"}`;
  }
  if (options.keepsExpiry && old !== 0 && db.expiryOf(old) !== 0) expiryMs = KEEP_EXPIRY;
  if (isApplied && !store(numbers, db, args, old, result, expiryMs)) return OOM;
  reply.array(2);
  numbers.reply(result, reply);
  numbers.reply(applied, reply);
  return null;
}

/** False if out of memory. Propagates as SET or DEL, which every replica supports. */
function store<T>(
  numbers: Numbers<T>,
  db: Database,
  args: Args,
  old: number,
  n: T,
  expiryMs: number,
): boolean {
  const isTimed = expiryMs !== KEEP_EXPIRY && expiryMs !== NO_EXPIRY_MS;
  if (isTimed && expiryMs <= db.store.now) {
    if (old === 0) return true;
    db.remove(args, 1, old);
    propagateDeletion(db, args, 1);
    db.changes.key("del", args, 1);
    return true;
  }
  const persists = expiryMs === NO_EXPIRY_MS && old !== 0 && db.expiryOf(old) !== 0;
  if (!numbers.write(db, args, old, n, expiryMs)) return false;
  const life = isTimed ? ["PXAT", String(expiryMs)] : expiryMs === KEEP_EXPIRY ? ["KEEPTTL"] : [];
  propagateRequest(db, args, "SET", 2, [numbers.text(n), ...life]);
  const event = typeof n === "bigint" ? "incrby" : "incrbyfloat";
  db.changes.key(event, args, 1, isTimed ? "expire" : persists ? "persist" : "");
  return true;
}

export const INCREX: CommandSpec = {
  name: "INCREX",
  since: "8.8.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Adds to a number within bounds and sets its expiry. A missing key counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [
    key(["RW", "access", "update"]),
    opt(oneOf("increment", token("BYFLOAT", double("float")), token("BYINT", int("integer")))),
    opt(token("SATURATE")),
    opt(token("LBOUND", str("lowerbound"))),
    opt(token("UBOUND", str("upperbound"))),
    EXPIRATION_OR_PERSIST,
    opt(token("ENX")),
  ],
  locks: "keys",
  run(db, args, reply) {
    const options = optionsOf(args);
    if (typeof options === "string") {
      reply.error(options);
      return;
    }
    const error = options.isFloat
      ? increment(FLOATS, db, args, options, reply)
      : increment(INTEGERS, db, args, options, reply);
    if (error !== null) reply.error(error);
  },
};
