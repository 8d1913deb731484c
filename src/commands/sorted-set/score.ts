/** Scores: non-NaN doubles, as arguments and as entries of small sorted sets. */
import type { Args } from "../../base/args.ts";
import { compareBytes } from "../../base/bytes.ts";
import { DOUBLE_CHARS_MAX, parseDouble, writeDouble } from "../../base/double.ts";
import { fromNumber, int64, int64ToNumber } from "../../base/int64.ts";
import { NOT_A_FLOAT } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import {
  type Entry,
  entryInteger,
  isIntegerEntry,
  textLength,
  textStart,
} from "../../structures/entry.ts";
import type { Member } from "../set/member.ts";

/** A member to be added, with its score. */
export type Scored = { readonly member: Member; readonly score: number };

/** An iterator over members, in any order. */
export type ScoredMembers = {
  /** How many there are, if that is known. */
  readonly count?: number;
  /** False after the last one. */
  next(member: Member): boolean;
  /** Score of the member that `next` gave. */
  score(): number;
};

/** Maximum size of a score's entry: its text, plus one byte on each side. */
export const SCORE_ENTRY_MAX: number = DOUBLE_CHARS_MAX + 2;

const characters = new Uint8Array(SCORE_ENTRY_MAX);
const charactersView = new DataView(characters.buffer);

/** The score in argument `i`; NaN after an error reply. */
export function scoreOrReply(args: Args, i: number, reply: Reply): number {
  const score = parseDouble(args.source(i), args.start[i]!, args.end[i]!);
  if (score !== undefined) return score;
  reply.error(NOT_A_FLOAT);
  return Number.NaN;
}

/**
 * Encodes a score into `entry`. As in Redis, whole numbers are stored as integers, so -0 becomes 0.
 */
export function encodeScore(score: number, entry: Entry): void {
  if (Number.isSafeInteger(score)) {
    fromNumber(score);
    entry.encodeInteger(int64.hi, int64.lo);
  } else {
    entry.encode(characters, charactersView, 0, writeDouble(characters, 0, score));
  }
}

/** Score in the entry at `at`. */
export function readScore(u8: Uint8Array, at: number): number {
  if (isIntegerEntry(u8, at)) {
    entryInteger(u8, at);
    return int64ToNumber(int64.hi, int64.lo);
  }
  const start = textStart(u8, at);
  return parseDouble(u8, start, start + textLength(u8, at))!;
}

/** Order of members with equal scores. */
export function compareNames(one: Member, other: Member): number {
  one.toText();
  other.toText();
  const { source, start, end } = other;
  return compareBytes(one.source, one.start, one.end, source, start, end);
}
