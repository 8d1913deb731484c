/** Commands that read single members of a sorted set, and count. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { SYNTAX_ERROR, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { available, double, key, multiple, opt, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { Member } from "../set/member.ts";
import { namesOrReply, scoresOrReply } from "./bound.ts";
import { locateBounds, part } from "./part.ts";
import { findMember, indexAt, isSortedSetOrReply, scoreAt, sortedSetSize } from "./value.ts";

const member = new Member();

/** Replies with the number of members between the bounds that were read last. */
function replyCount(db: Database, args: Args, reply: Reply): void {
  const p = db.findRead(args, 1);
  if (!isSortedSetOrReply(db, p, reply)) return;
  if (p !== 0) locateBounds(db, p);
  reply.integer(p === 0 ? 0 : part.end - part.start);
}

/** Replies with the score of the member in argument `i`. */
function replyScore(db: Database, args: Args, p: number, i: number, reply: Reply): void {
  member.takeArgument(args, i);
  const place = p === 0 ? 0 : findMember(db, p, member);
  if (place === 0) reply.nil();
  else reply.double(scoreAt(db, p, place));
}

function replyRank(db: Database, args: Args, isDown: boolean, reply: Reply): void {
  if (args.count > 4) {
    reply.error(wrongArity(isDown ? "zrevrank" : "zrank"));
    return;
  }
  const hasScore = args.count === 4;
  if (hasScore && !args.is(3, "WITHSCORE")) {
    reply.error(SYNTAX_ERROR);
    return;
  }
  const p = db.findRead(args, 1);
  if (!isSortedSetOrReply(db, p, reply)) return;
  member.takeArgument(args, 2);
  const place = p === 0 ? 0 : findMember(db, p, member);
  if (place === 0) {
    if (hasScore) reply.nilArray();
    else reply.nil();
    return;
  }
  const index = indexAt(db, p, place);
  if (hasScore) reply.array(2);
  reply.integer(isDown ? sortedSetSize(db, p) - 1 - index : index);
  if (hasScore) reply.double(scoreAt(db, p, place));
}

export const ZCARD: CommandSpec = {
  name: "ZCARD",
  since: "1.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Counts the members of a sorted set.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true },
  args: [key(["RO"])],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (isSortedSetOrReply(db, p, reply)) reply.integer(p === 0 ? 0 : sortedSetSize(db, p));
  },
};

export const ZCOUNT: CommandSpec = {
  name: "ZCOUNT",
  since: "2.0.0",
  complexity: "O(log(N)) for a sorted set of N members.",
  summary: "Counts the members whose scores lie in a range.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), double("min"), double("max")],
  locks: "keys",
  run(db, args, reply) {
    if (scoresOrReply(args, 2, 3, reply)) replyCount(db, args, reply);
  },
};

export const ZLEXCOUNT: CommandSpec = {
  name: "ZLEXCOUNT",
  since: "2.8.9",
  complexity: "O(log(N)) for a sorted set of N members.",
  summary: "Counts the members whose names lie in a range.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), str("min"), str("max")],
  locks: "keys",
  run(db, args, reply) {
    if (namesOrReply(args, 2, 3, reply)) replyCount(db, args, reply);
  },
};

export const ZMSCORE: CommandSpec = {
  name: "ZMSCORE",
  since: "6.2.0",
  complexity: "O(N) for N members.",
  summary: "Reads the scores of several members.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), multiple(str("member"))],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (!isSortedSetOrReply(db, p, reply)) return;
    reply.array(args.count - 2);
    for (let i = 2; i < args.count; i++) replyScore(db, args, p, i, reply);
  },
};

export const ZRANK: CommandSpec = {
  name: "ZRANK",
  since: "2.0.0",
  complexity: "O(log(N)) for a sorted set of N members.",
  summary: "Tells a member's position, counting from the lowest score.",
  flags: ["readonly", "fast"],
  args: [
    key(["RO", "access"]),
    str("member"),
    opt(available({ redis: "7.2" }, token("WITHSCORE"))),
  ],
  history: [["7.2.0", "Takes `WITHSCORE`."]],
  locks: "keys",
  run(db, args, reply) {
    replyRank(db, args, false, reply);
  },
};

export const ZREVRANK: CommandSpec = {
  name: "ZREVRANK",
  since: "2.0.0",
  complexity: "O(log(N)) for a sorted set of N members.",
  summary: "Tells a member's position, counting from the highest score.",
  flags: ["readonly", "fast"],
  args: [
    key(["RO", "access"]),
    str("member"),
    opt(available({ redis: "7.2" }, token("WITHSCORE"))),
  ],
  history: [["7.2.0", "Takes `WITHSCORE`."]],
  locks: "keys",
  run(db, args, reply) {
    replyRank(db, args, true, reply);
  },
};

export const ZSCORE: CommandSpec = {
  name: "ZSCORE",
  since: "1.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Reads the score of one member.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), str("member")],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (isSortedSetOrReply(db, p, reply)) replyScore(db, args, p, 2, reply);
  },
};
