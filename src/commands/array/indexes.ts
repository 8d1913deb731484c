/** The indexes of arrays, which are unsigned integers of 64 bits. */
import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber, isSafeInt64 } from "../../base/int64.ts";
import type { Reply } from "../../protocol/reply.ts";

/** A number whenever it is a safe integer, so that equal indexes are `===`. */
export type Index = number | bigint;

/** The largest length and insert position. No element has this index. */
export const INDEX_END: bigint = 2n ** 64n - 1n;
export const INDEX_MAX: bigint = INDEX_END - 1n;
/** What a parser returns once it has replied with an error. */
export const NO_INDEX = -1;

const INVALID = "ERR invalid array index";
const TEXT_BYTES_MAX = 65536;

export function indexOf(value: bigint): Index {
  return value <= Number.MAX_SAFE_INTEGER ? Number(value) : value;
}

export function plus(index: Index, steps: number): Index {
  return typeof index === "number" && index + steps <= Number.MAX_SAFE_INTEGER
    ? index + steps
    : indexOf(BigInt(index) + BigInt(steps));
}

export function remainder(index: Index, size: Index): Index {
  return index < size ? index : indexOf(BigInt(index) % BigInt(size));
}

export function fromHalves(hi: number, lo: number): Index {
  return hi >= 0 && isSafeInt64(hi, lo)
    ? int64ToNumber(hi, lo)
    : indexOf((BigInt(hi >>> 0) << 32n) | BigInt(lo >>> 0));
}

export function highHalf(index: Index): number {
  return typeof index === "number" ? (index / 2 ** 32) | 0 : Number(index >> 32n) | 0;
}

export function lowHalf(index: Index): number {
  return typeof index === "number" ? index >>> 0 : Number(index & 0xffffffffn);
}

/** As `strtoull` reads a text: it ends at a zero byte, and a minus wraps around. */
function parseUnsigned(text: string): bigint | null {
  const [, sign, digits] = /^[\t-\r ]*([+-]?)0*(\d{1,20})(?:\0|$)/.exec(text) ?? [];
  if (digits === undefined || BigInt(digits) > INDEX_END) return null;
  return BigInt.asUintN(64, BigInt(`${sign}${digits}`));
}

/** Takes what Redis takes, since its stream has indexes as they were sent: no negative int64. */
export function indexOrReply(
  args: Args,
  i: number,
  reply: Reply,
  limit: bigint = INDEX_MAX,
): Index {
  const isInt64 = args.int64(i);
  if (isInt64 && int64.hi >= 0) return fromHalves(int64.hi, int64.lo);
  const value = isInt64 || args.length(i) > TEXT_BYTES_MAX ? null : parseUnsigned(args.text(i));
  if (value !== null && value <= limit) return indexOf(value);
  reply.error(INVALID);
  return NO_INDEX;
}

/** Checks every `step`-th argument from `first` on, so that a bad one changes nothing. */
export function areIndexesOrReply(args: Args, first: number, step: number, reply: Reply): boolean {
  for (let i = first; i < args.count; i += step)
    if (indexOrReply(args, i, reply) === NO_INDEX) return false;
  return true;
}

export function replyIndex(reply: Reply, index: Index): void {
  if (typeof index === "number") reply.integer(index);
  else if (index < 2n ** 63n) reply.int64(highHalf(index), lowHalf(index));
  else reply.bigNumber(String(index));
}
