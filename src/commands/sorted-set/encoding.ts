/**
 * Which encoding a sorted set gets. As in Redis it becomes large by the directives
 * `zset-max-listpack-entries` and `zset-max-listpack-value` as they are at the moment, and never
 * small again; but no small one has more than SMALL_ELEMENTS_MAX members or SMALL_BYTES_MAX bytes.
 */
import {
  SMALL_BYTES_MAX,
  SMALL_ELEMENTS_MAX,
  type Thresholds,
} from "../../keyspace/values/thresholds.ts";
import { ENTRY_EXTRA_BYTES } from "../../structures/entry.ts";
import type { Member } from "../set/member.ts";
import { SCORE_ENTRY_MAX } from "./score.ts";

/** True if a small sorted set may have this many members. */
export function mayHave(thresholds: Thresholds, members: number): boolean {
  return members <= Math.min(thresholds.zsetEntries, SMALL_ELEMENTS_MAX);
}

/** Upper bound on the size of a small sorted set of size `bytes` after adding `member`. */
export function bytesWith(bytes: number, member: Member): number {
  return bytes + member.length + ENTRY_EXTRA_BYTES + SCORE_ENTRY_MAX;
}

/** True if a small sorted set of size `bytes` can take this member. */
export function mayTake(thresholds: Thresholds, bytes: number, member: Member): boolean {
  return member.length <= thresholds.zsetValue && bytesWith(bytes, member) <= SMALL_BYTES_MAX;
}
