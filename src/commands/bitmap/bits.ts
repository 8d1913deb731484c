/** Single bits of a string, and counting and finding them. */

import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_MEMORY, PUT_OFF } from "../../keyspace/values/big-string-copy.ts";
import { OOM, SYNTAX_ERROR, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { valkeyOnly } from "../core/availability.ts";
import { block, int, key, oneOf, opt, since, token } from "../core/grammar.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { stretch, stretched } from "../string/lengthen.ts";
import { found, isString, readString, stringLength } from "../string/value.ts";
import { countBits, findBit } from "./scan.ts";

const BAD_BIT = "ERR bit is not an integer or out of range";
export const BAD_OFFSET = "ERR bit offset is not an integer or out of range";

/** The offset of a bit in argument `i`; NaN after an error reply. */
function offsetOrReply(db: Database, args: Args, i: number, reply: Reply): number {
  const offset = args.int64(i) ? int64ToNumber(int64.hi, int64.lo) : -1;
  if (offset >= 0 && offset / 8 < db.store.bulkMax) return offset;
  reply.error(BAD_OFFSET);
  return Number.NaN;
}

/** A bit range of a string; `to` is exclusive. */
type BitRange = {
  from: number;
  to: number;
  hasEnd: boolean;
  /** Both indexes are negative, and the start is after the end. */
  isReversed: boolean;
};

/**
 * Parses start, end and unit from argument `i`, and points `found` at key 1's string. A missing key
 * counts as empty. Null after an error reply.
 */
function rangeOrReply(db: Database, args: Args, i: number, reply: Reply): BitRange | null {
  let start = 0;
  let end = -1;
  let isInBits = false;
  if (args.count > i) {
    if (!int64OrReply(args, i, reply)) return null;
    start = int64ToNumber(int64.hi, int64.lo);
  }
  if (args.count > i + 2) {
    isInBits = args.is(i + 2, "BIT");
    if (args.count > i + 3 || !(isInBits || args.is(i + 2, "BYTE"))) {
      reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  if (args.count > i + 1) {
    if (!int64OrReply(args, i + 1, reply)) return null;
    end = int64ToNumber(int64.hi, int64.lo);
  }
  const p = db.findRead(args, 1);
  if (p !== 0 && !isString(db, p)) {
    reply.error(WRONGTYPE);
    return null;
  }
  found.start = 0;
  found.end = 0;
  if (p !== 0) readString(db, p);
  const unit = isInBits ? 1 : 8;
  const total = ((found.end - found.start) * 8) / unit;
  const from = Math.max(start < 0 ? total + start : start, 0);
  const last = Math.min(Math.max(end < 0 ? total + end : end, 0), total - 1);
  const isReversed = start < 0 && start > end;
  return { from: from * unit, to: (last + 1) * unit, hasEnd: args.count > i + 1, isReversed };
}

function bitAt({ end, source, start }: ByteRange, offset: number): number {
  const at = start + Math.floor(offset / 8);
  return at < end ? (source[at]! >> (7 - (offset % 8))) & 1 : 0;
}

/**
 * Zero-extends key 1's string to include `lastBit`, and points `stretched` at it. Null after an
 * error reply, or if the command is deferred.
 */
export function openBitsOrReply(
  db: Database,
  args: Args,
  lastBit: number,
  reply: Reply,
): { hasGrown: boolean } | null {
  const p = db.findWrite(args, 1);
  if (p !== 0 && !isString(db, p)) {
    reply.error(WRONGTYPE);
    return null;
  }
  const length = p === 0 ? 0 : stringLength(db, p);
  const total = Math.max(length, Math.floor(lastBit / 8) + 1);
  const outcome = stretch(db, args, 1, p, length, total, total);
  if (outcome === NO_MEMORY) reply.error(OOM);
  return outcome === NO_MEMORY || outcome === PUT_OFF ? null : { hasGrown: total > length };
}

export const BITCOUNT: CommandSpec = {
  name: "BITCOUNT",
  since: "2.6.0",
  forms: [{ ...valkeyOnly("8.0"), isUsed: (args) => args.count === 3 }],
  complexity: "O(N) for N bytes.",
  summary: "Counts the 1 bits of a string, or of a range of it.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    opt(
      block(
        "range",
        int("start"),
        int("end"),
        opt(since("7.0.0", oneOf("unit", token("BYTE"), token("BIT")))),
      ),
    ),
  ],
  history: [["7.0.0", "The range can be in bits or bytes: `BIT`, `BYTE`."]],
  locks: "keys",
  run(db, args, reply) {
    if (args.count === 3) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    const range = rangeOrReply(db, args, 2, reply);
    if (range === null) return;
    reply.integer(range.isReversed ? 0 : countBits(found, range.from, range.to));
  },
};

export const BITPOS: CommandSpec = {
  name: "BITPOS",
  since: "2.8.7",
  complexity: "O(N) for N bytes.",
  summary: "Locates the first 0 or 1 bit of a string, or of a range of it.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    int("bit"),
    opt(
      block(
        "range",
        int("start"),
        opt(
          block(
            "end-unit-block",
            int("end"),
            opt(since("7.0.0", oneOf("unit", token("BYTE"), token("BIT")))),
          ),
        ),
      ),
    ),
  ],
  history: [["7.0.0", "The range can be in bits or bytes: `BIT`, `BYTE`."]],
  locks: "keys",
  run(db, args, reply) {
    if (!int64OrReply(args, 2, reply)) return;
    const bit = int64ToNumber(int64.hi, int64.lo);
    if (bit !== 0 && bit !== 1) {
      reply.error("ERR The bit argument must be 1 or 0.");
      return;
    }
    const range = rangeOrReply(db, args, 3, reply);
    if (range === null) return;
    const { from, hasEnd, to } = range;
    if (db.find(args, 1) === 0) {
      // A missing key counts as infinitely many zeros.
      reply.integer(bit === 1 ? -1 : 0);
      return;
    }
    const at = from < to ? findBit(found, from, to, bit) : -1;
    // Bits past the end of a string count as zeros, unless the range has an end.
    const isAfter = at < 0 && from < to && bit === 0 && !hasEnd;
    reply.integer(isAfter ? to : at);
  },
};

export const GETBIT: CommandSpec = {
  name: "GETBIT",
  since: "2.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Reads one bit of a string.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), int("offset")],
  locks: "keys",
  run(db, args, reply) {
    const offset = offsetOrReply(db, args, 2, reply);
    if (Number.isNaN(offset)) return;
    const p = db.findRead(args, 1);
    if (p === 0) reply.integer(0);
    else if (!isString(db, p)) reply.error(WRONGTYPE);
    else {
      readString(db, p);
      reply.integer(bitAt(found, offset));
    }
  },
};

export const SETBIT: CommandSpec = {
  name: "SETBIT",
  mayFailOnCopy: true,
  since: "2.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Writes one bit of a string, which grows as needed.",
  flags: ["write", "denyoom"],
  args: [key(["RW", "access", "update"]), int("offset"), int("value")],
  locks: "keys",
  run(db, args, reply) {
    const offset = offsetOrReply(db, args, 2, reply);
    if (Number.isNaN(offset)) return;
    const bit = args.int64(3) && int64.hi === 0 ? int64.lo : -1;
    if (bit !== 0 && bit !== 1) {
      reply.error(BAD_BIT);
      return;
    }
    const made = openBitsOrReply(db, args, offset, reply);
    if (made === null) return;
    const old = bitAt(stretched, offset);
    reply.integer(old);
    if (old === bit && !made.hasGrown) return;
    stretched.source[stretched.start + Math.floor(offset / 8)]! ^=
      (old ^ bit) << (7 - (offset % 8));
    db.changes.key("setbit", args, 1);
  },
};
