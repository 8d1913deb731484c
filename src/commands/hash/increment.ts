/** Fields as numbers: HINCRBY on 64-bit integers, HINCRBYFLOAT on the long doubles of x86. */

import type { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { addInt64, int64 } from "../../base/int64.ts";
import {
  addLongDouble,
  formatLongDoubleHuman,
  type LongDouble,
  parseLongDouble,
} from "../../base/long-double.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { NAN_OR_INFINITY, NOT_A_FLOAT, OOM, OVERFLOW } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { isPlainDecimal, quickSum } from "../core/float-sum.ts";
import { double, int, key, str } from "../core/grammar.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { parseFloatText } from "../string/counters.ts";
import { nameField, propagateTimes, propagateValue } from "./changes.ts";
import { liveField, met } from "./field-expiry.ts";
import { hashToWrite, NO_HASH } from "./lookup.ts";
import { KEY } from "./packed-hash.ts";
import {
  fieldTime,
  findArgument,
  KEEP_TIME,
  newValue,
  readInteger,
  setField,
  valueText,
} from "./value.ts";

const FIELD_NOT_AN_INTEGER: string = dataError("ERR hash value is not an integer");
const FIELD_NOT_A_FLOAT: string = dataError("ERR hash value is not a float");

export const HINCRBY: CommandSpec = {
  name: "HINCRBY",
  since: "2.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Adds an integer to a hash field. A missing field counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"]), str("field"), int("increment")],
  locks: "keys",
  run(db, args, reply) {
    if (!int64OrReply(args, 3, reply)) return;
    const { hi, lo } = int64;
    const p = hashToWrite(db, args, reply);
    if (p === NO_HASH) return;
    const field = liveField(db, args, p, 2);
    if (field === 0) {
      int64.hi = 0;
      int64.lo = 0;
    } else if (!readInteger(db, p, field)) {
      reply.error(FIELD_NOT_AN_INTEGER);
      return;
    }
    if (!addInt64(int64.hi, int64.lo, hi, lo)) {
      reply.error(OVERFLOW);
      return;
    }
    const sumHi = int64.hi;
    const sumLo = int64.lo;
    newValue.encodeInteger(sumHi, sumLo);
    if (setField(db, args, met.hash, met.field, field === 0 ? 0 : KEEP_TIME) === 0) {
      reply.error(OOM);
      return;
    }
    nameField(db, args, 2);
    db.changes.key("hincrby", args, KEY);
    reply.int64(sumHi, sumLo);
  },
};

function amountOf(args: Args): LongDouble | undefined {
  return parseFloatText(args.source(3), args.start[3], args.end[3]);
}

/** The amount must be a finite number. */
function sumOrReply(old: ViewedRange | null, args: Args, reply: Reply): string | null {
  const value =
    old === null ? parseLongDouble("0") : parseFloatText(old.source, old.start, old.end);
  const sum = value && addLongDouble(value, amountOf(args)!);
  if (sum?.kind === "finite") return formatLongDoubleHuman(sum);
  reply.error(sum ? NAN_OR_INFINITY : FIELD_NOT_A_FLOAT);
  return null;
}

export const HINCRBYFLOAT: CommandSpec = {
  name: "HINCRBYFLOAT",
  since: "2.6.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Adds a decimal amount to a hash field. A missing field counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"]), str("field"), double("increment")],
  locks: "keys",
  run(db, args, reply) {
    const kind = isPlainDecimal(args, 3) ? "finite" : amountOf(args)?.kind;
    if (kind !== "finite") {
      reply.error(kind ? "ERR value is NaN or Infinity" : NOT_A_FLOAT);
      return;
    }
    const p = hashToWrite(db, args, reply);
    if (p === NO_HASH) return;
    const field = liveField(db, args, p, 2);
    const old = field === 0 ? null : valueText(db, p, field);
    const text = quickSum(old, args, 3) ?? sumOrReply(old, args, reply);
    if (text === null) return;
    const bytes = latin1Bytes(text);
    newValue.encode(bytes, new DataView(bytes.buffer), 0, bytes.length);
    const q = setField(db, args, met.hash, met.field, field === 0 ? 0 : KEEP_TIME);
    if (q === 0) {
      reply.error(OOM);
      return;
    }
    // Propagate the result, since another machine may round differently. HSET clears the TTL, so
    // propagate that too.
    propagateValue(db, args, 2, text);
    const ms = db.store.effects === null ? 0 : fieldTime(db, q, findArgument(db, args, q, 2));
    if (ms !== 0) propagateTimes(db, args, ms, [2]);
    nameField(db, args, 2);
    db.changes.key("hincrbyfloat", args, KEY);
    reply.text(text);
  },
};
