/** Parses the options of SET, MSETEX and GETEX, and expiry times, including SETEX's. */

import type { Args } from "../../base/args.ts";
import { addInt64, fromNumber, int64, int64ToNumber, scaleInt64 } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { EXPIRY_MS_MAX } from "../../limits.ts";
import { invalidExpire, NOT_AN_INTEGER, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";

export const NX: number = 1 << 0;
export const XX: number = 1 << 1;
export const GET_OLD: number = 1 << 2;
export const KEEP_TTL: number = 1 << 3;
export const PERSIST: number = 1 << 4;
export const EX: number = 1 << 5;
export const PX: number = 1 << 6;
export const EX_AT: number = 1 << 7;
export const PX_AT: number = 1 << 8;
export const IF_EQ: number = 1 << 9;
const IF_NE: number = 1 << 10;
const IF_DEQ: number = 1 << 11;
const IF_DNE: number = 1 << 12;

export const IF_DIFFERENT: number = IF_NE | IF_DNE;
export const IF_DIGEST: number = IF_DEQ | IF_DNE;
const COMPARES = IF_EQ | IF_NE | IF_DIGEST;
const CONDITIONS = NX | XX | COMPARES;
const TIMES = EX | PX | EX_AT | PX_AT;
export const ABSOLUTE: number = EX_AT | PX_AT;
const IN_SECONDS = EX | EX_AT;

/** What `parseOptionsOrReply` read last. */
export type Options = {
  flags: number;
  /** Index of the argument with the time; 0 if there is none. */
  timeAt: number;
  /** Index of the argument with the value or digest to compare with; 0 if there is none. */
  comparedAt: number;
};

export const options: Options = { flags: 0, timeAt: 0, comparedAt: 0 };

/**
 * Parses SET's options (GETEX's unless `isSet`) from argument `from`. As in Redis, options may
 * repeat, and the last time wins.
 */
export function parseOptionsOrReply(
  args: Args,
  from: number,
  isSet: boolean,
  reply: Reply,
): boolean {
  options.flags = 0;
  options.timeAt = 0;
  options.comparedAt = 0;
  for (let i = from; i < args.count; i++) {
    const flag = optionAt(args, i, isSet);
    if (flag === 0 || (options.flags & excludedBy(flag)) !== 0) {
      reply.error(SYNTAX_ERROR);
      return false;
    }
    options.flags |= flag;
    if ((flag & TIMES) !== 0) options.timeAt = ++i;
    else if ((flag & COMPARES) !== 0) options.comparedAt = ++i;
  }
  return true;
}

/** The flag that argument `i` names; 0 if none, or if its value is missing. */
function optionAt(args: Args, i: number, isSet: boolean): number {
  if (isSet) {
    if (args.is(i, "NX")) return NX;
    if (args.is(i, "XX")) return XX;
    if (args.is(i, "GET")) return GET_OLD;
    if (args.is(i, "KEEPTTL")) return KEEP_TTL;
  } else if (args.is(i, "PERSIST")) {
    return PERSIST;
  }
  if (i === args.count - 1) return 0;
  if (args.is(i, "EX")) return EX;
  if (args.is(i, "PX")) return PX;
  if (args.is(i, "EXAT")) return EX_AT;
  if (args.is(i, "PXAT")) return PX_AT;
  return isSet ? comparisonAt(args, i) : 0;
}

/** The flag of the comparison that argument `i` names, or 0. */
export function comparisonAt(args: Args, i: number): number {
  if (args.is(i, "IFEQ")) return IF_EQ;
  if (args.is(i, "IFNE")) return IF_NE;
  if (args.is(i, "IFDEQ")) return IF_DEQ;
  return args.is(i, "IFDNE") ? IF_DNE : 0;
}

function excludedBy(flag: number): number {
  if (flag === GET_OLD) return 0;
  if ((flag & CONDITIONS) !== 0) return CONDITIONS & ~flag;
  return (TIMES | KEEP_TTL | PERSIST) & ~flag;
}

/**
 * Converts argument `i`, the time of option `flag`, to Unix ms. If it is invalid, replies with an
 * error that names the command `name`, and returns 0.
 */
export function expiryOrReply(
  db: Database,
  args: Args,
  i: number,
  flag: number,
  name: string,
  reply: Reply,
): number {
  if (!args.int64(i)) {
    reply.error(NOT_AN_INTEGER);
    return 0;
  }
  const isPositive = int64.hi > 0 || (int64.hi === 0 && int64.lo > 0);
  if (isPositive && toUnixMs(db, flag)) {
    return Math.min(int64ToNumber(int64.hi, int64.lo), EXPIRY_MS_MAX);
  }
  reply.error(invalidExpire(name));
  return 0;
}

/** Turns the positive time in `int64` into unix milliseconds; false on overflow. */
function toUnixMs(db: Database, flag: number): boolean {
  if ((flag & IN_SECONDS) !== 0 && !scaleInt64(int64.hi, int64.lo, 1000)) return false;
  if ((flag & ABSOLUTE) !== 0) return true;
  const { hi, lo } = int64;
  fromNumber(db.store.now);
  return addInt64(hi, lo, int64.hi, int64.lo);
}
