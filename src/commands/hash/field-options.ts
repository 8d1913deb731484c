/** Fields, times and conditions among the arguments of commands on the expiry of fields. */
import type { Args } from "../../base/args.ts";
import { cString } from "../../base/bytes.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { ARGUMENT_SHOWN_BYTES_MAX } from "../../limits.ts";
import { invalidExpire, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int64OrReply } from "../generic/integer-arguments.ts";
import { type Argument, block, int, multiple, str, token } from "../grammar.ts";

export const FIELDS: Argument = token(
  "FIELDS",
  block("fields", int("numfields"), multiple(str("field"))),
);

/** Redis keeps two bits of a field's time for itself. */
const TIME_MS_MAX: number = 2 ** 46 - 1;
const FIELDS_MAX = 0x7fffffff;

/** What most commands answer if the number of fields is none. */
export const NOT_POSITIVE = "ERR Number of fields must be a positive integer";
const NO_FIELDS = "ERR Mandatory argument FIELDS is missing or not at the right position";
const WRONG_COUNT = "ERR The `numfields` parameter must match the number of arguments";

/** What a time is given in, by the name of its option. */
export type TimeUnit = "EX" | "PX" | "EXAT" | "PXAT";
const UNITS: readonly TimeUnit[] = ["EX", "PX", "EXAT", "PXAT"];

/**
 * The first of the fields that are named from argument `i` on: "FIELDS", their number, and they
 * themselves to the end. 0 if that is not so, which has been answered, with `wrongNumber` if that is
 * none.
 */
export function fieldsOrReply(args: Args, i: number, wrongNumber: string, reply: Reply): number {
  if (!args.is(i, "FIELDS")) {
    reply.error(NO_FIELDS);
    return 0;
  }
  if (!args.int64(i + 1) || int64.hi < 0 || (int64.hi === 0 && int64.lo === 0)) {
    reply.error(wrongNumber);
    return 0;
  }
  if (int64ToNumber(int64.hi, int64.lo) === args.count - i - 2) return i + 2;
  reply.error(WRONG_COUNT);
  return 0;
}

/**
 * Unix milliseconds that argument `i` means, which may lie in the past; -1 if it means none, which
 * has been answered. `name` is the command's.
 */
export function timeOrReply(
  db: Database,
  args: Args,
  i: number,
  unit: TimeUnit,
  name: string,
  reply: Reply,
): number {
  if (!int64OrReply(args, i, reply)) return -1;
  const time = int64ToNumber(int64.hi, int64.lo);
  if (time < 0) {
    reply.error("ERR invalid expire time, must be >= 0");
    return -1;
  }
  const ms = unit === "EX" || unit === "EXAT" ? time * 1000 : time;
  const from = unit === "EX" || unit === "PX" ? db.store.now : 0;
  if (ms <= TIME_MS_MAX - from) return ms + from;
  reply.error(invalidExpire(name));
  return -1;
}

/** What was read last of HGETEX or HSETEX. */
export type FieldOptions = {
  /** Argument with the first field. */
  first: number;
  /** Unix milliseconds that the fields get; -1: none was given. */
  ms: number;
  /** PERSIST of HGETEX, KEEPTTL of HSETEX. */
  keeps: boolean;
  condition: "" | "FNX" | "FXX";
};

export const options: FieldOptions = { first: 0, ms: -1, keeps: false, condition: "" };

function failed(reply: Reply, text: string): false {
  reply.error(text);
  return false;
}

/** Reads the arguments of HGETEX into `options`; false if they were answered with an error. */
export function getOptionsOrReply(db: Database, args: Args, reply: Reply): boolean {
  const unit = UNITS.find((word) => args.is(2, word));
  options.keeps = args.is(2, "PERSIST");
  options.ms = unit === undefined ? -1 : timeOrReply(db, args, 3, unit, "hgetex", reply);
  if (unit !== undefined && options.ms < 0) return false;
  const at = unit !== undefined ? 4 : options.keeps ? 3 : 2;
  options.first = fieldsOrReply(args, at, NOT_POSITIVE, reply);
  return options.first !== 0;
}

/** As `getOptionsOrReply`, of HSETEX. */
export function setOptionsOrReply(db: Database, args: Args, reply: Reply): boolean {
  options.ms = -1;
  options.keeps = false;
  options.condition = "";
  for (let i = 2; i < args.count; i++) {
    const unit = UNITS.find((word) => args.is(i, word));
    const condition = (["FNX", "FXX"] as const).find((word) => args.is(i, word));
    if (args.is(i, "FIELDS")) {
      return pairsOrReply(args, i + 1, reply);
    } else if (condition !== undefined) {
      if (options.condition !== "") {
        return failed(reply, "ERR Only one of FXX or FNX arguments can be specified");
      }
      options.condition = condition;
    } else if (unit === undefined && !args.is(i, "KEEPTTL")) {
      return failed(
        reply,
        `ERR unknown argument: ${cString(args.head(i, ARGUMENT_SHOWN_BYTES_MAX))}`,
      );
    } else if (options.ms >= 0 || options.keeps) {
      const words = "EX, PX, EXAT, PXAT or KEEPTTL";
      return failed(reply, `ERR Only one of ${words} arguments can be specified`);
    } else if (unit === undefined) {
      options.keeps = true;
    } else {
      if (++i === args.count) return failed(reply, "ERR missing expire time");
      options.ms = timeOrReply(db, args, i, unit, "hsetex", reply);
      if (options.ms < 0) return false;
    }
  }
  return failed(reply, "ERR missing FIELDS argument");
}

/** Fields with values, which take all arguments behind their number, in argument `i`. */
function pairsOrReply(args: Args, i: number, reply: Reply): boolean {
  const count = i < args.count ? args.integer(i) : 0;
  if (count === null || count < 1 || count > FIELDS_MAX) {
    return failed(reply, "ERR invalid number of fields");
  }
  options.first = i + 1;
  return 2 * count === args.count - options.first || failed(reply, wrongArity("hsetex"));
}
