/**
 * The operations of BITFIELD. Integers are bigints here: they have up to 64 bits at any bit offset.
 */
import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { int64 } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { ARGUMENT_SHOWN_BYTES_MAX } from "../../limits.ts";
import { SYNTAX_ERROR, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import { stretched } from "../string/lengthen.ts";
import { found, isString, readString } from "../string/value.ts";
import { BAD_OFFSET, openBitsOrReply } from "./bits.ts";

const BAD_TYPE =
  "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.";

type Overflow = "WRAP" | "SAT" | "FAIL";
const OVERFLOWS: readonly Overflow[] = ["WRAP", "SAT", "FAIL"];

type FieldOperation = {
  readonly kind: "GET" | "SET" | "INCRBY";
  readonly isSigned: boolean;
  readonly bits: number;
  readonly offset: number;
  readonly value: bigint;
  readonly overflow: Overflow;
};

/** The operations of a request; null after an error reply. */
function operationsOrReply(
  db: Database,
  args: Args,
  isReadOnly: boolean,
  reply: Reply,
): FieldOperation[] | null {
  const operations: FieldOperation[] = [];
  let overflow: Overflow = "WRAP";
  for (let i = 2; i < args.count;) {
    const more = args.count - i - 1;
    if (args.is(i, "OVERFLOW") && more >= 1) {
      const wanted = OVERFLOWS.find((name) => args.is(i + 1, name));
      if (wanted === undefined) return refuse(reply, "ERR Invalid OVERFLOW type specified");
      overflow = wanted;
      i += 2;
      continue;
    }
    const kind = kindAt(args, i, more);
    if (kind === null) return refuse(reply, SYNTAX_ERROR);
    const type = typeAt(args, i + 1);
    if (type === null) return refuse(reply, BAD_TYPE);
    const offset = offsetAt(db, args, i + 2, type.bits);
    if (offset < 0) return refuse(reply, BAD_OFFSET);
    let value = 0n;
    if (kind !== "GET") {
      if (isReadOnly) return refuse(reply, "ERR BITFIELD_RO only supports the GET subcommand");
      if (!int64OrReply(args, i + 3, reply)) return null;
      value = (BigInt(int64.hi) << 32n) | BigInt(int64.lo >>> 0);
    }
    operations.push({ kind, ...type, offset, value, overflow });
    i += kind === "GET" ? 3 : 4;
  }
  return operations;
}

function refuse(reply: Reply, text: string): null {
  reply.error(text);
  return null;
}

function kindAt(args: Args, i: number, more: number): FieldOperation["kind"] | null {
  if (args.is(i, "GET") && more >= 2) return "GET";
  if (args.is(i, "SET") && more >= 3) return "SET";
  return args.is(i, "INCRBY") && more >= 3 ? "INCRBY" : null;
}

function typeAt(args: Args, i: number): { isSigned: boolean; bits: number } | null {
  const [, sign = "", digits = ""] =
    /^([iu])(\d+)$/.exec(args.head(i, ARGUMENT_SHOWN_BYTES_MAX)) ?? [];
  const bits = Number(digits);
  const isSigned = sign === "i";
  return bits >= 1 && bits <= (isSigned ? 64 : 63) ? { isSigned, bits } : null;
}

/** Parses a bit offset, where "#n" means n times the field's width; -1 if it is invalid. */
function offsetAt(db: Database, args: Args, i: number, bits: number): number {
  const text = args.head(i, ARGUMENT_SHOWN_BYTES_MAX);
  const isCounted = text.startsWith("#");
  if (!/^(?:0|[1-9]\d*)$/.test(isCounted ? text.slice(1) : text)) return -1;
  const offset = Number(isCounted ? text.slice(1) : text) * (isCounted ? bits : 1);
  return offset / 8 < db.store.bulkMax ? offset : -1;
}

function readField(
  { end, source, start }: ByteRange,
  { bits, isSigned, offset }: FieldOperation,
): bigint {
  const first = Math.floor(offset / 8);
  const last = Math.floor((offset + bits - 1) / 8);
  let value = 0n;
  for (let byte = first; byte <= last; byte++) {
    value = (value << 8n) | BigInt(start + byte < end ? source[start + byte]! : 0);
  }
  value >>= BigInt(8 * (last + 1) - offset - bits);
  return isSigned ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value);
}

function writeField({ source, start }: ByteRange, offset: number, bits: number, to: bigint): void {
  const last = Math.floor((offset + bits - 1) / 8);
  const shift = BigInt(8 * (last + 1) - offset - bits);
  let value = BigInt.asUintN(bits, to) << shift;
  let mask = ((1n << BigInt(bits)) - 1n) << shift;
  for (let byte = last; mask > 0n; byte--) {
    const kept = source[start + byte]! & ~Number(mask & 255n);
    source[start + byte] = kept | Number(value & 255n);
    value >>= 8n;
    mask >>= 8n;
  }
}

/** A field's new value; null if it overflows under OVERFLOW FAIL. */
function nextValue(operation: FieldOperation, old: bigint): bigint | null {
  const { bits, isSigned, kind, overflow, value } = operation;
  // As in Redis, a negative value for an unsigned field is read as a large uint64.
  const given = isSigned ? value : BigInt.asUintN(64, value);
  const next = kind === "SET" ? given : old + value;
  const most = (1n << BigInt(isSigned ? bits - 1 : bits)) - 1n;
  const least = isSigned ? -most - 1n : 0n;
  if (next >= least && next <= most) return next;
  if (overflow === "FAIL") return null;
  if (overflow === "SAT") return next > most ? most : least;
  return isSigned ? BigInt.asIntN(bits, next) : BigInt.asUintN(bits, next);
}

export function runBitfield(db: Database, args: Args, isReadOnly: boolean, reply: Reply): void {
  const operations = operationsOrReply(db, args, isReadOnly, reply);
  if (operations === null) return;
  const writes = operations.filter(({ kind }) => kind !== "GET");
  let hasGrown = false;
  if (writes.length === 0) {
    const p = db.findRead(args, 1);
    if (p !== 0 && !isString(db, p)) {
      reply.error(WRONGTYPE);
      return;
    }
    found.start = 0;
    found.end = 0;
    if (p !== 0) readString(db, p);
  } else {
    const last = writes.reduce((max, { bits, offset }) => Math.max(max, offset + bits - 1), 0);
    const made = openBitsOrReply(db, args, last, reply);
    if (made === null) return;
    hasGrown = made.hasGrown;
  }
  const range = writes.length === 0 ? found : stretched;
  const changes = runAll(range, operations, hasGrown, reply);
  if (changes === 0 && !hasGrown) return;
  db.changes.key("setbit", args, 1);
  db.changes.addCount(changes - 1);
}

/** Returns the number of changed fields. If the string has grown, every written field counts. */
function runAll(
  range: ByteRange,
  operations: readonly FieldOperation[],
  hasGrown: boolean,
  reply: Reply,
): number {
  let changes = 0;
  reply.array(operations.length);
  for (const operation of operations) {
    const old = readField(range, operation);
    if (operation.kind === "GET") {
      replyBigint(reply, old);
      continue;
    }
    const next = nextValue(operation, old);
    if (next === null) {
      reply.nil();
      continue;
    }
    replyBigint(reply, operation.kind === "SET" ? old : next);
    writeField(range, operation.offset, operation.bits, next);
    if (hasGrown || next !== old) changes++;
  }
  return changes;
}

function replyBigint(reply: Reply, value: bigint): void {
  reply.int64(Number(value >> 32n) | 0, Number(BigInt.asUintN(32, value)) | 0);
}
