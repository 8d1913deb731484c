/**
 * The value of a sorted set, whatever its encoding: entries in the key's record
 * (packed-sorted-set.ts), or a table and a tree (large-sorted-set.ts). encoding.ts says
 * which.
 *
 * A lookup returns the member's `place`, a handle that is valid until the set changes.
 *
 * Mutators take the record last found for argument `key`, and return its new address, or 0 if out
 * of memory, with nothing changed.
 */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY, NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { SMALL_BYTES_MAX } from "../../keyspace/values/thresholds.ts";
import { WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { Entry } from "../../structures/entry.ts";
import { ZSET, ZSET_PACK } from "../../structures/record.ts";
import type { Member } from "../set/member.ts";
import { Bound } from "./bound.ts";
import { mayHave, mayTake } from "./encoding.ts";
import {
  addLarge,
  countLargeBefore,
  findLarge,
  indexOfLarge,
  largeCount,
  moveLarge,
  removeFromLarge,
  removeRangeOfLarge,
  writeLarge,
} from "./large-sorted-set.ts";
import {
  after,
  createPacked,
  findPacked,
  indexOfPacked,
  packedCount,
  packedPlace,
  packedScore,
  putPacked,
  removePacked,
  seekPacked,
} from "./packed-sorted-set.ts";
import { RankedMembers } from "./ranked-members.ts";
import { encodeScore, SCORE_ENTRY_MAX, type Scored, type ScoredMembers } from "./score.ts";

const members = new RankedMembers();
const bound = new Bound();
/** The member last looked up in a small set, and the score that it gets. */
const name = new Entry();
const score = new Entry();

export function isSortedSet(db: Database, p: number): boolean {
  const kind = db.kindOf(p);
  return kind === ZSET_PACK || kind === ZSET;
}

/** True for a sorted set or a missing key. Otherwise replies WRONGTYPE. */
export function isSortedSetOrReply(db: Database, p: number, reply: Reply): boolean {
  if (p === 0 || isSortedSet(db, p)) return true;
  reply.error(WRONGTYPE);
  return false;
}

export function sortedSetSize(db: Database, p: number): number {
  return db.kindOf(p) === ZSET ? largeCount(db, p) : packedCount(db, p);
}

/** A member's handle, or 0 if it is absent. */
export function findMember(db: Database, p: number, member: Member): number {
  if (db.kindOf(p) === ZSET) return findLarge(db, p, member);
  return member.encode(name) ? findPacked(db, p, name) : 0;
}

export function scoreAt(db: Database, p: number, place: number): number {
  return db.kindOf(p) === ZSET ? db.store.elements.scoreOf(place) : packedScore(db, p, place);
}

/** Rank of the member at `place`. */
export function indexAt(db: Database, p: number, place: number): number {
  return db.kindOf(p) === ZSET ? indexOfLarge(db, p, place) : indexOfPacked(db, p, place);
}

/** How many members are before a bound. */
export function countBefore(db: Database, p: number, limit: Bound): number {
  if (db.kindOf(p) === ZSET) return countLargeBefore(db, p, limit);
  seekPacked(db, p, limit);
  return after.index;
}

const NO_MEMBERS: ScoredMembers = { next: () => false, score: () => 0 };

/** Creates a sorted set with one member, encoded for the number of members in the command. */
export function createSortedSet(
  db: Database,
  args: Args,
  key: number,
  member: Member,
  to: number,
  named: number,
): number {
  const { thresholds } = db.store;
  if (!mayHave(thresholds, named) || !mayTake(thresholds, 0, member)) {
    const only = { member, score: to };
    return writeLarge(db, args, key, 0, NO_MEMBERS, only, named, NO_EXPIRY_MS);
  }
  member.encode(name);
  encodeScore(to, score);
  return createPacked(db, args, key, name, score);
}

/**
 * Converts a small sorted set to a large one early, memory permitting, if the command's members may
 * overflow it.
 */
export function prepareSortedSet(
  db: Database,
  args: Args,
  key: number,
  p: number,
  named: number,
): number {
  if (db.kindOf(p) === ZSET || mayHave(db.store.thresholds, named)) return p;
  const q = enlarge(db, args, key, p, null, named);
  return q === 0 ? p : q;
}

function enlarge(
  db: Database,
  args: Args,
  key: number,
  p: number,
  last: Scored | null,
  room: number,
): number {
  members.begin(db, p);
  return writeLarge(db, args, key, p, members, last, room, KEEP_EXPIRY);
}

/** Adds the member last looked up, or updates its score if it exists. */
export function putMember(
  db: Database,
  args: Args,
  key: number,
  p: number,
  place: number,
  member: Member,
  to: number,
): number {
  if (db.kindOf(p) === ZSET) {
    const isDone =
      place === 0 ? addLarge(db, args, key, p, to) : moveLarge(db, args, key, p, place, to);
    return isDone ? p : 0;
  }
  const { thresholds } = db.store;
  const count = packedCount(db, p);
  const bytes = db.valueLength(p);
  if (place === 0) {
    if (!mayHave(thresholds, count + 1) || !mayTake(thresholds, bytes, member)) {
      return enlarge(db, args, key, p, { member, score: to }, count + 1);
    }
  } else if (bytes + SCORE_ENTRY_MAX > SMALL_BYTES_MAX) {
    const q = enlarge(db, args, key, p, null, count);
    return q === 0 ? 0 : putMember(db, args, key, q, findMember(db, q, member), member, to);
  }
  encodeScore(to, score);
  bound.at(to, member, false);
  seekPacked(db, p, bound);
  return putPacked(db, args, key, p, place, name, score);
}

/** Removes the member last looked up. At least one other must remain. */
export function removeMember(
  db: Database,
  args: Args,
  key: number,
  p: number,
  place: number,
): number {
  if (db.kindOf(p) !== ZSET) return removePacked(db, args, key, p, place, 1);
  removeFromLarge(db, args, key, p, place);
  return p;
}

/** Removes `count` members starting at an index. At least one member must remain. */
export function removeRange(
  db: Database,
  args: Args,
  key: number,
  p: number,
  index: number,
  count: number,
): number {
  if (db.kindOf(p) !== ZSET) {
    return removePacked(db, args, key, p, packedPlace(db, p, index), count);
  }
  removeRangeOfLarge(db, args, key, p, index, count);
  return p;
}
