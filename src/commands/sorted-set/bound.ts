/** Range bounds and their syntax. Members are ordered by score, then by name. */
import type { Args } from "../../base/args.ts";
import { formatDouble, parseAnyDouble } from "../../base/double.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Reply } from "../../protocol/reply.ts";
import { put } from "../core/propagate.ts";
import { Member } from "../set/member.ts";

const NOT_SCORES = "ERR min or max is not a float";
const NOT_NAMES = "ERR min or max not valid string range item";

const PARENTHESIS = 40;
const PLUS = 43;
const MINUS = 45;
const BRACKET = 91;
const LOWER_X = 120;

/** A point between two members in sort order. */
export class Bound {
  /** NaN for a lexicographic bound, which assumes that all scores are equal. */
  score = 0;
  /** Null: the point is before or after all members with the score. */
  name: Member | null = null;
  /** Members that are equal to the bound are before it. */
  isAfter = false;

  at(score: number, name: Member | null, isAfter: boolean): void {
    this.score = score;
    this.name = name;
    this.isAfter = isAfter;
  }
}

/** What `scoresOrReply` and `namesOrReply` have read. */
export const low: Bound = new Bound();
export const high: Bound = new Bound();
const lowName = new Member();
const highName = new Member();

/** Parses score bounds from arguments `min` and `max`; false after an error reply. */
export function scoresOrReply(args: Args, min: number, max: number, reply: Reply): boolean {
  if (readScore(args, min, low, false) && readScore(args, max, high, true)) return true;
  reply.error(NOT_SCORES);
  return false;
}

/**
 * Parses a number with an optional "(" prefix, like C's strtod: it skips leading blanks, stops at a
 * zero byte, and reads an empty string as 0.
 */
function readScore(args: Args, i: number, bound: Bound, isHigh: boolean): boolean {
  const source = args.source(i);
  let start = args.start[i]!;
  const isExclusive = start < args.end[i]! && source[start] === PARENTHESIS;
  if (isExclusive) start++;
  let end = start;
  while (end < args.end[i]! && source[end] !== 0) end++;
  const isNothing = start === end;
  while (start < end && isBlank(source[start]!)) start++;
  const score = isNothing ? 0 : parseAnyDouble(source, start, end);
  if (score === undefined) return false;
  bound.at(score, null, isHigh !== isExclusive);
  return true;
}

function isBlank(byte: number): boolean {
  return byte === 32 || (byte >= 9 && byte <= 13);
}

/**
 * Valkey rejects a score bound with leading blanks or in hexadecimal. If the request has one, this
 * propagates it with decimal bounds. Call it after `scoresOrReply`, with the same `min` and `max`.
 */
export function propagateBounds(
  db: Database,
  args: Args,
  name: string,
  min: number,
  max: number,
): void {
  const { effects } = db.store;
  if (effects === null || (isDecimal(args, min) && isDecimal(args, max))) return;
  const words = effects.command(name, args.count);
  for (let i = 1; i < args.count; i++) {
    if (i === min) words.text(`${low.isAfter ? "(" : ""}${formatDouble(low.score)}`);
    else if (i === max) words.text(`${high.isAfter ? "" : "("}${formatDouble(high.score)}`);
    else put(words, args, i);
  }
}

function isDecimal(args: Args, i: number): boolean {
  const source = args.source(i);
  for (let at = args.start[i]!; at < args.end[i]!; at++) {
    if (isBlank(source[at]!) || (source[at]! | 0x20) === LOWER_X) return false;
  }
  return true;
}

/** Parses lexicographic bounds from arguments `min` and `max`; false after an error reply. */
export function namesOrReply(args: Args, min: number, max: number, reply: Reply): boolean {
  if (readName(args, min, low, lowName, false) && readName(args, max, high, highName, true)) {
    return true;
  }
  reply.error(NOT_NAMES);
  return false;
}

/** "-" sorts before all names and "+" after. Other bounds start with "[" or "(". */
function readName(args: Args, i: number, bound: Bound, name: Member, isHigh: boolean): boolean {
  const source = args.source(i);
  const start = args.start[i]!;
  const end = args.end[i]!;
  const mark = start < end ? source[start] : 0;
  if (mark === BRACKET || mark === PARENTHESIS) {
    name.takeText(source, args.viewOf(i), start + 1, end);
    bound.at(Number.NaN, name, isHigh !== (mark === PARENTHESIS));
    return true;
  }
  if ((mark !== PLUS && mark !== MINUS) || (end - start > 1 && source[start + 1] !== 0))
    return false;
  if (mark === PLUS) bound.at(Number.POSITIVE_INFINITY, null, true);
  else bound.at(Number.NEGATIVE_INFINITY, null, false);
  return true;
}
