/**
 * Which encoding a set gets. It is chosen as in Redis, by the directives `set-max-intset-entries`,
 * `set-max-listpack-entries` and `set-max-listpack-value` as they are at the moment, except that no
 * small set has more than SMALL_ELEMENTS_MAX members or SMALL_BYTES_MAX bytes:
 *
 *   SET_INTS -> SET_PACK -> SET, or straight to SET; never back
 */
import { formatInt64, INT64_CHARS_MAX, int64 } from "../../base/int64.ts";
import {
  SMALL_BYTES_MAX,
  SMALL_ELEMENTS_MAX,
  type Thresholds,
} from "../../keyspace/values/thresholds.ts";
import { ENTRY_EXTRA_BYTES } from "../../structures/entry.ts";
import { readInt } from "../../structures/intset.ts";
import { SET, SET_INTS, SET_PACK } from "../../structures/record.ts";
import type { Member } from "./member.ts";

/** Size of the entry for an 8-byte integer. */
export const INTEGER_ENTRY_BYTES_MAX = 10;

const digits = new Uint8Array(INT64_CHARS_MAX);

/** True if an intset may hold this many members. */
export function fitsInts(thresholds: Thresholds, members: number): boolean {
  return members <= Math.min(thresholds.setIntsetEntries, SMALL_ELEMENTS_MAX);
}

/** True if a listpack set of `members` members and `bytes` bytes can take one more. */
export function fitsPack(
  thresholds: Thresholds,
  members: number,
  bytes: number,
  member: Member,
): boolean {
  const { length } = member;
  return (
    members < Math.min(thresholds.setEntries, SMALL_ELEMENTS_MAX) &&
    length <= thresholds.setValue &&
    bytes + length + ENTRY_EXTRA_BYTES <= SMALL_BYTES_MAX
  );
}

/** The encoding of a new set, given its first member and the command's member count, `named`. */
export function firstKind(thresholds: Thresholds, member: Member, named: number): number {
  if (fitsInts(thresholds, named) && member.toInteger()) return SET_INTS;
  return !hasTooMany(thresholds, SET_PACK, named) && fitsPack(thresholds, 0, 0, member)
    ? SET_PACK
    : SET;
}

/** True if a command with `named` members forces a set of this kind into the large encoding. */
export function hasTooMany(thresholds: Thresholds, kind: number, named: number): boolean {
  if (kind === SET_INTS) return !fitsInts(thresholds, named);
  return kind === SET_PACK && named > Math.min(thresholds.setEntries, SMALL_ELEMENTS_MAX);
}

/** The encoding that the intset at `start` needs once a non-integer is added. */
export function kindWithWord(
  thresholds: Thresholds,
  view: DataView,
  start: number,
  width: number,
  count: number,
  word: Member,
): number {
  if (!fitsPack(thresholds, count, count * INTEGER_ENTRY_BYTES_MAX, word)) return SET;
  if (thresholds.setValue >= INT64_CHARS_MAX || count === 0) return SET_PACK;
  const first = textLengthOf(view, start, width, 0);
  const last = textLengthOf(view, start, width, count - 1);
  return Math.max(first, last) <= thresholds.setValue ? SET_PACK : SET;
}

function textLengthOf(view: DataView, start: number, width: number, index: number): number {
  readInt(view, start, width, index);
  return formatInt64(int64.hi, int64.lo, digits, 0);
}
