/** Commands that read the elements of a list. */
import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { SYNTAX_ERROR, WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { entryBefore, entryEnd } from "../../structures/entry.ts";
import { replyEntry } from "../core/entry-reply.ts";
import { int, key, opt, str, token } from "../core/grammar.ts";
import { clipRange, range, rangeOrReply } from "../core/index-range.ts";
import { countOrReply, int64OrReply, symmetricOrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { run } from "./blocks.ts";
import { isWanted, want } from "./search.ts";
import { isList, listLength, openRun, seek } from "./value.ts";

const RANK_IS_ZERO =
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... " +
  "or use negative to start from the end of the list";
const COUNT_IS_NEGATIVE = "ERR COUNT can't be negative";
const MAXLEN_IS_NEGATIVE = "ERR MAXLEN can't be negative";

/** Replies with `count` elements from an index on. */
export function replyElements(
  db: Database,
  p: number,
  from: number,
  count: number,
  reply: Reply,
): void {
  const { heap } = db.store;
  const end = from + count;
  for (let index = from; index < end;) {
    let at = seek(db, p, index);
    const { source, view } = run;
    for (const last = Math.min(end, run.first + run.count); index < last; index++) {
      replyEntry(heap, source, view, at, reply);
      at = entryEnd(source, at);
    }
  }
}

type Search = {
  /** RANK: the first match to return. A negative rank searches from the tail. */
  rank: number;
  /** COUNT: maximum matches, 0 for all. Null returns one match without an array. */
  count: number | null;
  /** MAXLEN: maximum elements to compare, 0 for all. */
  most: number;
};

function searchOrReply(args: Args, reply: Reply): Search | null {
  const search: Search = { rank: 1, count: null, most: 0 };
  for (let i = 3; i < args.count; i += 2) {
    const hasValue = i + 1 < args.count;
    if (hasValue && args.is(i, "RANK")) {
      search.rank = symmetricOrReply(args, i + 1, reply);
      if (search.rank === 0) reply.error(RANK_IS_ZERO);
      if (search.rank === 0 || Number.isNaN(search.rank)) return null;
    } else if (hasValue && args.is(i, "COUNT")) {
      search.count = countOrReply(args, i + 1, reply, COUNT_IS_NEGATIVE);
      if (Number.isNaN(search.count)) return null;
    } else if (hasValue && args.is(i, "MAXLEN")) {
      search.most = countOrReply(args, i + 1, reply, MAXLEN_IS_NEGATIVE);
      if (Number.isNaN(search.most)) return null;
    } else {
      reply.error(SYNTAX_ERROR);
      return null;
    }
  }
  return search;
}

/**
 * Replies with the indices of elements that are equal to argument 2. Returns how many there are.
 */
function replyMatches(db: Database, args: Args, p: number, search: Search, reply: Reply): number {
  const { heap } = db.store;
  const length = listLength(db, p);
  const limit = search.most === 0 ? length : Math.min(search.most, length);
  const isFromEnd = search.rank < 0;
  let skipped = Math.abs(search.rank) - 1;
  let found = 0;
  want(args, 2);
  for (let seen = 0; seen < limit;) {
    openRun(db, p, isFromEnd ? length - 1 - seen : seen);
    const { source } = run;
    const last = Math.min(limit, seen + run.count);
    for (let at = isFromEnd ? run.end : run.start; seen < last; seen++) {
      if (isFromEnd) at = entryBefore(source, at);
      if (isWanted(heap, args, 2, at) && --skipped < 0) {
        reply.integer(isFromEnd ? length - 1 - seen : seen);
        if (++found === (search.count ?? 1)) return found;
      }
      if (!isFromEnd) at = entryEnd(source, at);
    }
  }
  return found;
}

export const LINDEX: CommandSpec = {
  name: "LINDEX",
  since: "1.0.0",
  complexity: "O(N) at worst for a list of N elements; O(1) at either end.",
  summary: "Reads the list element at a position.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), int("index")],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (p === 0) {
      reply.nil();
    } else if (!isList(db, p)) {
      reply.error(WRONGTYPE);
    } else if (int64OrReply(args, 2, reply)) {
      const length = listLength(db, p);
      const wanted = int64ToNumber(int64.hi, int64.lo);
      const index = wanted < 0 ? length + wanted : wanted;
      if (index >= 0 && index < length) replyElements(db, p, index, 1, reply);
      else reply.nil();
    }
  },
};

export const LLEN: CommandSpec = {
  name: "LLEN",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Counts the elements of a list.",
  flags: ["readonly", "fast"],
  traits: { findsKeys: true },
  args: [key(["RO"])],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findRead(args, 1);
    if (p !== 0 && !isList(db, p)) reply.error(WRONGTYPE);
    else reply.integer(p === 0 ? 0 : listLength(db, p));
  },
};

export const LPOS: CommandSpec = {
  name: "LPOS",
  since: "6.0.6",
  complexity: "O(N) for N elements compared, which MAXLEN can bound.",
  summary: "Finds the positions of an element in a list.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    str("element"),
    opt(token("RANK", int("rank"))),
    opt(token("COUNT", int("num-matches"))),
    opt(token("MAXLEN", int("len"))),
  ],
  locks: "keys",
  run(db, args, reply) {
    const search = searchOrReply(args, reply);
    if (search === null) return;
    const p = db.findRead(args, 1);
    if (p !== 0 && !isList(db, p)) {
      reply.error(WRONGTYPE);
      return;
    }
    const mark = reply.beginArray();
    const found = p === 0 ? 0 : replyMatches(db, args, p, search, reply);
    if (search.count !== null) reply.endArray(mark, found);
    else if (found === 0) reply.nil();
  },
};

export const LRANGE: CommandSpec = {
  name: "LRANGE",
  since: "1.0.0",
  complexity: "O(S+N) to skip S elements and return N.",
  summary: "Reads the list elements between two positions.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), int("start"), int("stop")],
  locks: "keys",
  run(db, args, reply) {
    if (!rangeOrReply(args, 2, reply)) return;
    const p = db.findRead(args, 1);
    if (p !== 0 && !isList(db, p)) {
      reply.error(WRONGTYPE);
      return;
    }
    clipRange(p === 0 ? 0 : listLength(db, p));
    const count = range.end - range.start;
    reply.array(count);
    if (count > 0) replyElements(db, p, range.start, count, reply);
  },
};
