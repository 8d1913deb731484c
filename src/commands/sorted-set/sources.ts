/**
 * Computes ZUNION, ZINTER and ZDIFF. Scores are added up as Redis does it, from the smallest set to
 * the largest, since sums of doubles depend on the order.
 */
import type { Database } from "../../keyspace/database.ts";
import { SET } from "../../structures/record.ts";
import { Gathered } from "../set/gathered.ts";
import { Member } from "../set/member.ts";
import { SetMembers } from "../set/members.ts";
import { hasMember, setSize } from "../set/value.ts";
import { RankedMembers } from "./ranked-members.ts";
import { Ranking } from "./ranking.ts";
import type { ScoredMembers } from "./score.ts";
import { findMember, isSortedSet, scoreAt, sortedSetSize } from "./value.ts";

/** A set or sorted set (0 for a missing key), and its weight. */
export type Source = { readonly p: number; weight: number };
export type Aggregate = "SUM" | "MIN" | "MAX" | "COUNT";

const member = new Member();
const ranked = new RankedMembers();
const plain = new SetMembers();
const PLAIN: ScoredMembers = { next: (into) => plain.next(into), score: () => 1 };

function sizeOf(db: Database, p: number): number {
  if (p === 0) return 0;
  return isSortedSet(db, p) ? sortedSetSize(db, p) : setSize(db, p);
}

/** The members of one source; valid until the next call. */
function membersOf(db: Database, p: number): ScoredMembers {
  if (isSortedSet(db, p)) {
    ranked.begin(db, p);
    return ranked;
  }
  plain.begin(db, p);
  return PLAIN;
}

/** Score of a member in a source, NaN if it is not there. */
function scoreIn(db: Database, p: number, wanted: Member): number {
  if (!isSortedSet(db, p)) return hasMember(db, p, wanted) ? 1 : Number.NaN;
  const place = findMember(db, p, wanted);
  return place === 0 ? Number.NaN : scoreAt(db, p, place);
}

/** Maps NaN, from adding or multiplying infinities, to 0. */
function orZero(score: number): number {
  return Number.isNaN(score) ? 0 : score;
}

function weighted(aggregate: Aggregate, score: number, weight: number): number {
  return aggregate === "COUNT" ? weight : orZero(score * weight);
}

function aggregated(aggregate: Aggregate, score: number, other: number): number {
  if (aggregate === "SUM" || aggregate === "COUNT") return orZero(score + other);
  return (aggregate === "MIN" ? other < score : other > score) ? other : score;
}

function bySize(db: Database, sources: readonly Source[]): Source[] {
  return sources.toSorted((a, b) => sizeOf(db, a.p) - sizeOf(db, b.p));
}

export function unite(db: Database, sources: readonly Source[], aggregate: Aggregate): Ranking {
  const union = new Ranking(db);
  for (const { p, weight } of bySize(db, sources)) {
    if (p === 0) continue;
    const isFirst = union.count === 0;
    const members = membersOf(db, p);
    while (members.next(member)) {
      const score = weighted(aggregate, members.score(), weight);
      const number = isFirst ? -1 : union.find(member);
      if (number < 0) union.add(member, score);
      else union.setScore(number, aggregated(aggregate, union.scoreOf(number), score));
    }
  }
  union.sort();
  return union;
}

/** Calls `visit` with the score of each `member` that all sources have, until it returns false. */
function eachCommon(
  db: Database,
  sources: readonly Source[],
  aggregate: Aggregate,
  visit: (score: number) => boolean,
): void {
  const [smallest, ...others] = bySize(db, sources);
  if (smallest === undefined || smallest.p === 0) return;
  const members = membersOf(db, smallest.p);
  while (members.next(member)) {
    const own = members.score();
    let score = weighted(aggregate, own, smallest.weight);
    const isCommon = others.every(({ p, weight }) => {
      const other = p === smallest.p ? own : scoreIn(db, p, member);
      if (Number.isNaN(other)) return false;
      score = aggregated(aggregate, score, weighted(aggregate, other, weight));
      return true;
    });
    if (isCommon && !visit(score)) return;
  }
}

export function intersect(db: Database, sources: readonly Source[], aggregate: Aggregate): Ranking {
  const common = new Ranking(db);
  eachCommon(db, sources, aggregate, (score) => {
    common.add(member, score);
    return true;
  });
  common.sort();
  return common;
}

/** How many members all sources have; no more than `limit`, unless that is 0. */
export function countCommon(db: Database, sources: readonly Source[], limit: number): number {
  let count = 0;
  eachCommon(db, sources, "SUM", () => ++count !== limit);
  return count;
}

/** The members of the first source that no other one has, with the scores that they have there. */
export function subtract(db: Database, [first, ...rest]: readonly Source[]): Ranking {
  const left = new Ranking(db);
  if (first === undefined || first.p === 0 || rest.some(({ p }) => p === first.p)) return left;
  const others = rest.filter(({ p }) => p !== 0);
  const size = sizeOf(db, first.p);
  const sizes = others.reduce((sum, { p }) => sum + sizeOf(db, p), 0);
  // Probe each source for each member, unless there are so many that building their union is
  // cheaper.
  const isAsking = (size * (others.length + 1)) / 2 <= size + sizes;
  const union = isAsking ? null : gather(db, others);
  const members = membersOf(db, first.p);
  while (members.next(member)) {
    const isElsewhere =
      union === null
        ? others.some(({ p }) => !Number.isNaN(scoreIn(db, p, member)))
        : union.has(member);
    if (!isElsewhere) left.add(member, members.score());
  }
  if (!isSortedSet(db, first.p)) left.sort();
  return left;
}

function gather(db: Database, sources: readonly Source[]): Gathered {
  const union = new Gathered(db, SET);
  for (const { p } of sources) {
    const members = membersOf(db, p);
    while (members.next(member)) if (!union.has(member)) union.append(member);
  }
  return union;
}
