/** Parses stream ID arguments, with Redis's rules and errors. */
import type { Args } from "../../base/args.ts";
import { int64 } from "../../base/int64.ts";
import { parseUint64 } from "../../base/uint64.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { StreamId } from "../../structures/stream-id.ts";

export const INVALID_ID = "ERR Invalid stream ID specified as stream command argument";
const INVALID_START = "ERR invalid start ID for the interval";
const INVALID_END = "ERR invalid end ID for the interval";

/** Longest text that is read. */
const CHARS_MAX = 127;
const TAB = 9;
const RETURN = 13;
const SPACE = 32;
const MINUS = 45;
const PLUS = 43;
const STAR = 42;
const PARENTHESIS = 40;

/** True if argument `i` is this one character. As in Redis it ends with its first zero byte. */
export function isCharacter(args: Args, i: number, code: number): boolean {
  const start = args.start[i]!;
  const source = args.source(i);
  const length = args.end[i]! - start;
  return length > 0 && source[start] === code && (length === 1 || source[start + 1] === 0);
}

/** Skips leading blanks like strtoull, since a Redis primary replicates such IDs unchanged. */
function parsePart(source: Uint8Array, start: number, end: number): boolean {
  let at = start;
  while (at < end && (source[at] === SPACE || (source[at]! >= TAB && source[at]! <= RETURN))) at++;
  return parseUint64(source, at, end);
}

/** What an ID without a sequence number means. */
export type MissingSequence = "first" | "last";

/**
 * Parses "ms", "ms-sequence" or, with `takesStar`, "ms-*", after `skip` characters. Returns whether
 * it had a star, or null if it is invalid.
 */
function parseId(
  args: Args,
  i: number,
  skip: number,
  missing: MissingSequence,
  takesStar: boolean,
  id: StreamId,
): boolean | null {
  const source = args.source(i);
  const start = args.start[i]! + skip;
  const limit = args.end[i]!;
  if (limit - start > CHARS_MAX) return null;
  let end = start;
  let middle = -1;
  for (; end < limit && source[end] !== 0; end++) {
    if (source[end] === MINUS && middle < 0) middle = end;
  }
  if (!parsePart(source, start, middle < 0 ? end : middle)) return null;
  const { hi, lo } = int64;
  if (middle < 0) {
    const sequence = missing === "last" ? -1 : 0;
    id.set(hi, lo, sequence, sequence);
    return false;
  }
  if (takesStar && end === middle + 2 && source[middle + 1] === STAR) {
    id.set(hi, lo, 0, 0);
    return true;
  }
  if (!parsePart(source, middle + 1, end)) return null;
  id.set(hi, lo, int64.hi, int64.lo);
  return false;
}

/** Parses argument `i` into `id`. False if it is invalid. */
export function isId(args: Args, i: number, id: StreamId): boolean {
  return parseId(args, i, 0, "first", false, id) !== null;
}

/** Parses argument `i` into `id`; false after an error reply. */
export function idOrReply(args: Args, i: number, reply: Reply, id: StreamId): boolean {
  if (isId(args, i, id)) return true;
  reply.error(INVALID_ID);
  return false;
}

/**
 * Like `idOrReply`, for a new entry. Returns whether it asks for a sequence number; null if bad.
 */
export function newIdOrReply(args: Args, i: number, reply: Reply, id: StreamId): boolean | null {
  const isAsking = parseId(args, i, 0, "first", true, id);
  if (isAsking === null) reply.error(INVALID_ID);
  return isAsking;
}

/** Like `idOrReply`, but also accepts "-" and "+". */
export function anyIdOrReply(
  args: Args,
  i: number,
  reply: Reply,
  missing: MissingSequence,
  id: StreamId,
): boolean {
  if (isCharacter(args, i, MINUS)) id.toFirst();
  else if (isCharacter(args, i, PLUS)) id.toLast();
  else if (parseId(args, i, 0, missing, false, id) === null) {
    reply.error(INVALID_ID);
    return false;
  }
  return true;
}

/** Parses a range bound, which is inclusive unless it starts with "(". */
export function boundOrReply(
  args: Args,
  i: number,
  reply: Reply,
  isStart: boolean,
  id: StreamId,
): boolean {
  const missing = isStart ? "first" : "last";
  const isExcluded = args.length(i) > 1 && args.source(i)[args.start[i]!] === PARENTHESIS;
  if (!isExcluded) return anyIdOrReply(args, i, reply, missing, id);
  if (parseId(args, i, 1, missing, false, id) === null) {
    reply.error(INVALID_ID);
    return false;
  }
  if (isStart ? id.increment() : id.decrement()) return true;
  reply.error(isStart ? INVALID_START : INVALID_END);
  return false;
}
