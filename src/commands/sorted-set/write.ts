/** Commands that add, change and remove members of a sorted set. */

import type { Args } from "../../base/args.ts";
import { upperText } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { BATCHED_MIN, ElementBatch } from "../../keyspace/values/element-batch.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { OOM, SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ZSET } from "../../structures/record.ts";
import {
  block,
  double,
  int,
  key,
  multiple,
  oneOf,
  opt,
  since,
  str,
  token,
} from "../core/grammar.ts";
import { rangeOrReply } from "../core/index-range.ts";
import type { CommandSpec } from "../core/spec.ts";
import { Member } from "../set/member.ts";
import { namesOrReply, propagateBounds, scoresOrReply } from "./bound.ts";
import { locateBounds, locateIndices, part, removePart } from "./part.ts";
import { scoreOrReply } from "./score.ts";
import {
  createSortedSet,
  findMember,
  isSortedSet,
  isSortedSetOrReply,
  prepareSortedSet,
  putMember,
  removeMember,
  scoreAt,
  sortedSetSize,
} from "./value.ts";

const NOT_TOGETHER = "ERR XX and NX options at the same time are not compatible";
const NOT_COMPARABLE = "ERR GT, LT, and/or NX options at the same time are not compatible";
const ONE_PAIR = "ERR INCR option supports a single increment-element pair";
const NOT_A_SCORE: string = dataError("ERR resulting score is not a number (NaN)");

/** Options of ZADD. */
export const NX = 1;
export const XX = 2;
const GT = 4;
const LT = 8;
export const CH = 16;
const INCR = 32;
const OPTIONS = [
  ["NX", NX],
  ["XX", XX],
  ["GT", GT],
  ["LT", LT],
  ["CH", CH],
  ["INCR", INCR],
] as const;

/** A reused score buffer, large enough for most commands. */
const fewScores = new Float64Array(1024);
const member = new Member();
const batch = new ElementBatch();

export function scoresFor(count: number): Float64Array {
  return count <= fewScores.length ? fewScores : new Float64Array(count);
}

/** The option in argument `i`, 0 if it is none. */
function optionAt(args: Args, i: number): number {
  for (const [name, flag] of OPTIONS) if (args.is(i, name)) return flag;
  return 0;
}

/**
 * A member's new score, or undefined if the options forbid the change. `old` is NaN for a new
 * member.
 */
function newScore(options: number, old: number, given: number): number | undefined {
  if (Number.isNaN(old)) return options & XX ? undefined : given;
  if (options & NX) return undefined;
  const score = options & INCR ? old + given : given;
  if ((options & GT && score <= old) || (options & LT && score >= old)) return undefined;
  return score;
}

/**
 * Sets the scores of the members in every `step`-th argument from `first`, and replies like ZADD
 * with these options.
 */
export function giveScores(
  db: Database,
  args: Args,
  first: number,
  step: number,
  scores: Float64Array,
  options: number,
  reply: Reply,
): void {
  let p = db.findWrite(args, 1);
  if (!isSortedSetOrReply(db, p, reply)) return;
  const named = Math.ceil((args.count - first) / step);
  if (p !== 0) p = prepareSortedSet(db, args, 1, p, named);
  const isBatched = named >= BATCHED_MIN && p !== 0 && db.kindOf(p) === ZSET;
  if (isBatched) batch.begin(first, step);
  let added = 0;
  let updated = 0;
  let reached: number | undefined;
  let i = first;
  for (let n = 0; n < named; n++, i += step) {
    member.takeArgument(args, i);
    const place = p === 0 ? 0 : isBatched ? batch.findNext(db, p, args) : findMember(db, p, member);
    const old = place === 0 ? Number.NaN : scoreAt(db, p, place);
    const score = newScore(options, old, scores[n]!);
    if (score === undefined) continue;
    if (Number.isNaN(score)) {
      reply.error(NOT_A_SCORE);
      return;
    }
    reached = score;
    if (score === old) continue;
    const q =
      p === 0
        ? createSortedSet(db, args, 1, member, score, named)
        : putMember(db, args, 1, p, place, member, score);
    if (q === 0) break;
    p = q;
    if (place === 0) added++;
    else updated++;
  }
  const changed = added + updated;
  if (changed > 0) propagateScores(db, args, i - step + 1, changed, options);
  if (i < args.count) reply.error(OOM);
  else if ((options & INCR) === 0) reply.integer(options & CH ? changed : added);
  else if (reached === undefined) reply.nil();
  else reply.double(reached);
}

/** Propagates the arguments before `end`. Later ones were not applied. */
function propagateScores(
  db: Database,
  args: Args,
  end: number,
  changed: number,
  options: number,
): void {
  if (end < args.count) {
    const words = db.store.effects?.command(upperText(args.text(0)), end);
    for (let i = 1; i < end; i++) words?.word(args.source(i), args.start[i]!, args.end[i]!);
  }
  db.changes.key(options & INCR ? "zincr" : "zadd", args, 1);
  db.changes.addCount(changed - 1);
}

/** ZADD with the `forced` options added to the request's. ZINCRBY accepts the same options. */
function add(db: Database, args: Args, forced: number, reply: Reply): void {
  let options = forced;
  let first = 2;
  for (; first < args.count; first++) {
    const option = optionAt(args, first);
    if (option === 0) break;
    options |= option;
  }
  const named = (args.count - first) / 2;
  if (named === 0 || !Number.isInteger(named)) {
    reply.error(SYNTAX_ERROR);
  } else if (options & NX && options & XX) {
    reply.error(NOT_TOGETHER);
  } else if ((options & GT && options & (NX | LT)) || (options & LT && options & NX)) {
    reply.error(NOT_COMPARABLE);
  } else if (options & INCR && named > 1) {
    reply.error(ONE_PAIR);
  } else {
    const scores = scoresFor(named);
    for (let n = 0; n < named; n++) {
      const score = scoreOrReply(args, first + 2 * n, reply);
      if (Number.isNaN(score)) return;
      scores[n] = score;
    }
    giveScores(db, args, first + 1, 2, scores, options, reply);
  }
}

export const ZADD: CommandSpec = {
  name: "ZADD",
  since: "1.2.0",
  complexity: "O(log(N)) for each member, in a sorted set of N.",
  summary: "Puts members into a sorted set or changes their scores.",
  flags: ["write", "denyoom", "fast"],
  args: [
    key(["RW", "update"]),
    opt(since("3.0.2", oneOf("condition", token("NX"), token("XX")))),
    opt(since("6.2.0", oneOf("comparison", token("GT"), token("LT")))),
    opt(since("3.0.2", token("CH", "change"))),
    opt(since("3.0.2", token("INCR", "increment"))),
    multiple(block("data", double("score"), str("member"))),
  ],
  history: [
    ["2.4.0", "Takes several members."],
    ["3.0.2", "Takes `XX`, `NX`, `CH` and `INCR`."],
    ["6.2.0", "Takes `GT` and `LT`."],
  ],
  locks: "keys",
  run(db, args, reply) {
    add(db, args, 0, reply);
  },
};

export const ZINCRBY: CommandSpec = {
  name: "ZINCRBY",
  since: "1.2.0",
  complexity: "O(log(N)) for a sorted set of N members.",
  summary: "Adds an amount to a member's score. A missing member counts as 0.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "access", "update"]), int("increment"), str("member")],
  locks: "keys",
  run(db, args, reply) {
    add(db, args, INCR, reply);
  },
};

export const ZREM: CommandSpec = {
  name: "ZREM",
  since: "1.2.0",
  complexity: "O(M*log(N)) to remove M of N members.",
  summary: "Takes the given members out of a sorted set. The key goes with its last member.",
  flags: ["write", "fast"],
  args: [key(["RW", "delete"]), multiple(str("member"))],
  history: [["2.4.0", "Takes several members."]],
  locks: "keys",
  run(db, args, reply) {
    let p = db.findWrite(args, 1);
    if (!isSortedSetOrReply(db, p, reply)) return;
    const size = p === 0 ? 0 : sortedSetSize(db, p);
    let removed = 0;
    for (let i = 2; i < args.count && removed < size; i++) {
      member.takeArgument(args, i);
      const place = findMember(db, p, member);
      if (place === 0) continue;
      removed++;
      if (removed === size) db.remove(args, 1, p);
      else p = removeMember(db, args, 1, p, place);
    }
    if (removed > 0) {
      db.changes.key("zrem", args, 1, removed === size ? "del" : "");
      db.changes.addCount(removed - 1);
    }
    reply.integer(removed);
  },
};

/** The share of the members that `locate` selects. 0 for all: a snapshot takes the set over. */
function locatedShare(db: Database, p: number, locate: (db: Database, p: number) => void): number {
  if (!isSortedSet(db, p)) return 0;
  locate(db, p);
  return ((part.end - part.start) / sortedSetSize(db, p)) % 1;
}

export const ZREMRANGEBYLEX: CommandSpec = {
  name: "ZREMRANGEBYLEX",
  since: "2.8.9",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Deletes the members whose names lie in a range.",
  flags: ["write"],
  args: [key(["RW", "delete"]), str("min"), str("max")],
  copiedShare: (db, args, p, reply) =>
    namesOrReply(args, 2, 3, reply) ? locatedShare(db, p, locateBounds) : 0,
  locks: "keys",
  run(db, args, reply) {
    if (!namesOrReply(args, 2, 3, reply)) return;
    const p = db.findWrite(args, 1);
    if (!isSortedSetOrReply(db, p, reply)) return;
    if (p !== 0) locateBounds(db, p);
    reply.integer(p === 0 ? 0 : removePart(db, args, 1, p, "zremrangebylex"));
  },
};

export const ZREMRANGEBYRANK: CommandSpec = {
  name: "ZREMRANGEBYRANK",
  since: "2.0.0",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Deletes the members whose positions lie in a range.",
  flags: ["write"],
  args: [key(["RW", "delete"]), int("start"), int("stop")],
  copiedShare: (db, args, p, reply) =>
    rangeOrReply(args, 2, reply) ? locatedShare(db, p, () => locateIndices(db, p, false)) : 0,
  locks: "keys",
  run(db, args, reply) {
    if (!rangeOrReply(args, 2, reply)) return;
    const p = db.findWrite(args, 1);
    if (!isSortedSetOrReply(db, p, reply)) return;
    if (p !== 0) locateIndices(db, p, false);
    reply.integer(p === 0 ? 0 : removePart(db, args, 1, p, "zremrangebyrank"));
  },
};

export const ZREMRANGEBYSCORE: CommandSpec = {
  name: "ZREMRANGEBYSCORE",
  since: "1.2.0",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Deletes the members whose scores lie in a range.",
  flags: ["write"],
  args: [key(["RW", "delete"]), double("min"), double("max")],
  copiedShare: (db, args, p, reply) =>
    scoresOrReply(args, 2, 3, reply) ? locatedShare(db, p, locateBounds) : 0,
  locks: "keys",
  run(db, args, reply) {
    if (!scoresOrReply(args, 2, 3, reply)) return;
    const p = db.findWrite(args, 1);
    if (!isSortedSetOrReply(db, p, reply)) return;
    if (p !== 0) locateBounds(db, p);
    reply.integer(p === 0 ? 0 : removePart(db, args, 1, p, "zremrangebyscore"));
    propagateBounds(db, args, "ZREMRANGEBYSCORE", 2, 3);
  },
};
