/** Ranges of a sorted set, by rank, score and name. */
import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, double, int, key, oneOf, opt, since, str, token } from "../core/grammar.ts";
import { rangeOrReply } from "../core/index-range.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { namesOrReply, propagateBounds, scoresOrReply } from "./bound.ts";
import { formOf } from "./member-reply.ts";
import { limitPart, locateBounds, locateIndices, rankPart, replyPart } from "./part.ts";
import { Ranking, storeOrReply } from "./ranking.ts";
import { isSortedSetOrReply } from "./value.ts";

const LIMIT_BY_RANK =
  "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
const SCORES_BY_NAME = "ERR syntax error, WITHSCORES not supported in combination with BYLEX";

type By = "rank" | "score" | "name";

/** The current command's query. Each thread reuses one object. */
const query = { by: "rank" as By, isDown: false, hasScores: false, offset: 0, limit: -1 };

const LIMIT = token("LIMIT", block("limit", int("offset"), int("count")));

/** Reads the options from argument `i` on; false after an error reply. */
function optionsOrReply(
  args: Args,
  i: number,
  isOpen: boolean,
  isStore: boolean,
  reply: Reply,
): boolean {
  let mayTurn = isOpen;
  let mayChoose = isOpen;
  query.hasScores = false;
  query.offset = 0;
  query.limit = -1;
  for (; i < args.count; i++) {
    if (!isStore && args.is(i, "WITHSCORES")) {
      query.hasScores = true;
    } else if (args.count - i > 2 && args.is(i, "LIMIT")) {
      if (!int64OrReply(args, i + 1, reply)) return false;
      query.offset = int64ToNumber(int64.hi, int64.lo);
      if (!int64OrReply(args, i + 2, reply)) return false;
      query.limit = int64ToNumber(int64.hi, int64.lo);
      i += 2;
    } else if (mayTurn && args.is(i, "REV")) {
      query.isDown = true;
      mayTurn = false;
    } else if (mayChoose && (args.is(i, "BYLEX") || args.is(i, "BYSCORE"))) {
      query.by = args.is(i, "BYLEX") ? "name" : "score";
      mayChoose = false;
    } else {
      reply.error(SYNTAX_ERROR);
      return false;
    }
  }
  return true;
}

/** Parses the arguments after the key, starting at `i`; false after an error reply. */
function queryOrReply(
  args: Args,
  i: number,
  isOpen: boolean,
  isStore: boolean,
  reply: Reply,
): boolean {
  if (!optionsOrReply(args, i + 2, isOpen, isStore, reply)) return false;
  const { by, isDown, hasScores, limit } = query;
  if (by === "rank" && limit !== -1) {
    reply.error(LIMIT_BY_RANK);
    return false;
  }
  if (by === "name" && hasScores) {
    reply.error(SCORES_BY_NAME);
    return false;
  }
  if (by === "rank") return rangeOrReply(args, i, reply);
  const min = isDown ? i + 1 : i;
  const max = isDown ? i : i + 1;
  return by === "score"
    ? scoresOrReply(args, min, max, reply)
    : namesOrReply(args, min, max, reply);
}

/** Sets `part` to the query's range. */
function locate(db: Database, p: number): void {
  const { by, isDown, offset, limit } = query;
  if (by === "rank") {
    locateIndices(db, p, isDown);
  } else {
    locateBounds(db, p);
    limitPart(offset, limit, isDown);
  }
}

/**
 * Replies like ZRANGE. `by` and `isDown` are implied by the command's name, or are ZRANGE's
 * defaults.
 */
function replyRange(
  db: Database,
  args: Args,
  by: By,
  isDown: boolean,
  reply: Reply,
  isOpen = false,
): void {
  query.by = by;
  query.isDown = isDown;
  if (!queryOrReply(args, 2, isOpen, false, reply)) return;
  const p = db.findRead(args, 1);
  if (!isSortedSetOrReply(db, p, reply)) return;
  if (p === 0) {
    reply.array(0);
    return;
  }
  locate(db, p);
  replyPart(db, p, query.isDown, formOf(query.hasScores, reply), reply);
}

export const ZRANGE: CommandSpec = {
  name: "ZRANGE",
  since: "1.2.0",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Reads a range of a sorted set by rank, score or name, in either direction.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    str("start"),
    str("stop"),
    opt(since("6.2.0", oneOf("sortby", token("BYSCORE"), token("BYLEX")))),
    opt(since("6.2.0", token("REV"))),
    opt(since("6.2.0", LIMIT)),
    opt(token("WITHSCORES")),
  ],
  history: [["6.2.0", "Takes `REV`, `BYSCORE`, `BYLEX` and `LIMIT`."]],
  locks: "keys",
  run(db, args, reply) {
    replyRange(db, args, "rank", false, reply, true);
  },
};

export const ZRANGEBYLEX: CommandSpec = {
  name: "ZRANGEBYLEX",
  since: "2.8.9",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Reads the members whose names lie in a range, in ascending order.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), str("min"), str("max"), opt(LIMIT)],
  deprecated: { since: "6.2.0", replacedBy: "`ZRANGE BYLEX`" },
  locks: "keys",
  run(db, args, reply) {
    replyRange(db, args, "name", false, reply);
  },
};

export const ZRANGEBYSCORE: CommandSpec = {
  name: "ZRANGEBYSCORE",
  since: "1.0.5",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Reads the members whose scores lie in a range, in ascending order.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    double("min"),
    double("max"),
    opt(since("2.0.0", token("WITHSCORES"))),
    opt(LIMIT),
  ],
  history: [["2.0.0", "Takes `WITHSCORES`."]],
  deprecated: { since: "6.2.0", replacedBy: "`ZRANGE BYSCORE`" },
  locks: "keys",
  run(db, args, reply) {
    replyRange(db, args, "score", false, reply);
  },
};

function propagateStore(db: Database, args: Args): void {
  const { by, isDown } = query;
  if (by === "score") propagateBounds(db, args, "ZRANGESTORE", isDown ? 4 : 3, isDown ? 3 : 4);
}

export const ZRANGESTORE: CommandSpec = {
  name: "ZRANGESTORE",
  since: "6.2.0",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Like ZRANGE, but writes the result to a key.",
  flags: ["write", "denyoom"],
  args: [
    key(["OW", "update"], { name: "dst" }),
    key(["RO", "access"], { name: "src" }),
    str("min"),
    str("max"),
    opt(oneOf("sortby", token("BYSCORE"), token("BYLEX"))),
    opt(token("REV")),
    opt(LIMIT),
  ],
  locks: "keys",
  run(db, args, reply) {
    query.by = "rank";
    query.isDown = false;
    if (!queryOrReply(args, 3, true, true, reply)) return;
    const p = db.findRead(args, 2);
    if (!isSortedSetOrReply(db, p, reply)) return;
    const ranking = new Ranking(db);
    if (p !== 0) {
      locate(db, p);
      rankPart(db, p, ranking);
    }
    storeOrReply(db, args, 1, ranking, "zrangestore", reply);
    propagateStore(db, args);
  },
};

export const ZREVRANGE: CommandSpec = {
  name: "ZREVRANGE",
  since: "1.2.0",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Reads the members between two positions, counting from the highest score.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), int("start"), int("stop"), opt(token("WITHSCORES"))],
  deprecated: { since: "6.2.0", replacedBy: "`ZRANGE REV`" },
  locks: "keys",
  run(db, args, reply) {
    replyRange(db, args, "rank", true, reply);
  },
};

export const ZREVRANGEBYLEX: CommandSpec = {
  name: "ZREVRANGEBYLEX",
  since: "2.8.9",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Reads the members whose names lie in a range, in descending order.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), str("max"), str("min"), opt(LIMIT)],
  deprecated: { since: "6.2.0", replacedBy: "`ZRANGE BYLEX REV`" },
  locks: "keys",
  run(db, args, reply) {
    replyRange(db, args, "name", true, reply);
  },
};

export const ZREVRANGEBYSCORE: CommandSpec = {
  name: "ZREVRANGEBYSCORE",
  since: "2.2.0",
  complexity: "O(log(N)+M) for a range of M among N members.",
  summary: "Reads the members whose scores lie in a range, in descending order.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), double("max"), double("min"), opt(token("WITHSCORES")), opt(LIMIT)],
  history: [["2.1.6", "A bound that starts with `(` is exclusive."]],
  deprecated: { since: "6.2.0", replacedBy: "`ZRANGE BYSCORE REV`" },
  locks: "keys",
  run(db, args, reply) {
    replyRange(db, args, "score", true, reply);
  },
};
