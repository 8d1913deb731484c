/** Commands that change a list in its middle. */

import type { Args } from "../../base/args.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { NO_SUCH_KEY, OOM, SYNTAX_ERROR, WRONGTYPE } from "../../protocol/errors.ts";
import { entryEnd } from "../../structures/entry.ts";
import { int, key, oneOf, str, token } from "../core/grammar.ts";
import { clipRange, range, rangeOrReply } from "../core/index-range.ts";
import { int64OrReply, symmetricOrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { addElements, replaceElement } from "./add.ts";
import { run } from "./blocks.ts";
import { removeEnds, removeEqual, settleEncoding } from "./remove.ts";
import { findWanted, want } from "./search.ts";
import { isList, listLength, openRun } from "./value.ts";

const INDEX_OUT_OF_RANGE: string = dataError("ERR index out of range");

/** Index of the first element that is equal to argument `j`, -1 if there is none. */
function indexOf(db: Database, args: Args, p: number, j: number): number {
  const length = listLength(db, p);
  want(args, j);
  for (let index = 0; index < length; index += run.count) {
    openRun(db, p, index);
    const found = findWanted(db.store.heap, args, j, run.start);
    if (found < 0) continue;
    for (let at = run.start; at < found; at = entryEnd(run.source, at)) index++;
    return index;
  }
  return -1;
}

export const LINSERT: CommandSpec = {
  name: "LINSERT",
  since: "2.2.0",
  complexity: "O(N) for N elements in front of the pivot.",
  summary: "Puts an element next to the first occurrence of another in a list.",
  flags: ["write", "denyoom"],
  args: [
    key(["RW", "insert"]),
    oneOf("where", token("BEFORE"), token("AFTER")),
    str("pivot"),
    str("element"),
  ],
  locks: "keys",
  run(db, args, reply) {
    const isAfter = args.is(2, "AFTER");
    if (!isAfter && !args.is(2, "BEFORE")) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    const p = db.findWrite(args, 1);
    if (p === 0) {
      reply.integer(0);
      return;
    }
    if (!isList(db, p)) {
      reply.error(WRONGTYPE);
      return;
    }
    const pivot = indexOf(db, args, p, 3);
    if (pivot < 0) {
      reply.integer(-1);
      return;
    }
    const length = addElements(db, args, 1, p, isAfter ? pivot + 1 : pivot, 4, 5);
    if (length === 0) {
      reply.error(OOM);
      return;
    }
    db.changes.key("linsert", args, 1);
    reply.integer(length);
  },
};

export const LREM: CommandSpec = {
  name: "LREM",
  since: "1.0.0",
  complexity: "O(N) for a list of N elements.",
  summary: "Removes occurrences of a value from a list.",
  flags: ["write"],
  args: [key(["RW", "delete"]), int("count"), str("element")],
  locks: "keys",
  run(db, args, reply) {
    const count = symmetricOrReply(args, 2, reply);
    if (Number.isNaN(count)) return;
    const p = db.findWrite(args, 1);
    if (p !== 0 && !isList(db, p)) {
      reply.error(WRONGTYPE);
      return;
    }
    want(args, 3);
    const most = count === 0 ? Number.POSITIVE_INFINITY : Math.abs(count);
    const removed = p === 0 ? 0 : removeEqual(db, args, 1, p, 3, most, count < 0);
    reply.integer(removed);
    if (removed === 0) return;
    const rest = db.find(args, 1);
    const isEmpty = listLength(db, rest) === 0;
    if (isEmpty) db.remove(args, 1, rest);
    else settleEncoding(db, args, 1, rest);
    db.changes.key("lrem", args, 1, isEmpty ? "del" : "");
    db.changes.addCount(removed - 1);
  },
};

export const LSET: CommandSpec = {
  name: "LSET",
  since: "1.0.0",
  complexity: "O(N) at worst for a list of N elements; O(1) at either end.",
  summary: "Replaces the list element at a position.",
  differs: "An index beyond 32 bits is out of range; Redis 8.8 truncates it.",
  flags: ["write", "denyoom"],
  args: [key(["RW", "update"]), int("index"), str("element")],
  locks: "keys",
  run(db, args, reply, session) {
    const p = db.findWrite(args, 1);
    if (p === 0) {
      reply.error(NO_SUCH_KEY);
      return;
    }
    if (!isList(db, p)) {
      reply.error(WRONGTYPE);
      return;
    }
    if (!int64OrReply(args, 2, reply)) return;
    const length = listLength(db, p);
    // Redis keeps only the low 32 bits of the index, and logs the request as it was sent.
    const wanted = session.isApplying ? int64.lo | 0 : int64ToNumber(int64.hi, int64.lo);
    const index = wanted < 0 ? length + wanted : wanted;
    if (index < 0 || index >= length) {
      reply.error(INDEX_OUT_OF_RANGE);
      return;
    }
    if (!replaceElement(db, args, 1, p, index, 3)) {
      reply.error(OOM);
      return;
    }
    settleEncoding(db, args, 1, db.find(args, 1));
    db.changes.key("lset", args, 1);
    reply.ok();
  },
};

export const LTRIM: CommandSpec = {
  name: "LTRIM",
  since: "1.0.0",
  complexity: "O(N) for N elements removed.",
  summary: "Keeps only the list elements between two positions.",
  flags: ["write"],
  args: [key(["RW", "delete"]), int("start"), int("stop")],
  copiedShare(db, args, p, reply) {
    if (!isList(db, p) || !rangeOrReply(args, 2, reply)) return 0;
    const length = listLength(db, p);
    clipRange(length);
    // The snapshot takes over a list that is removed whole.
    return range.end === 0 ? 0 : 1 - (range.end - range.start) / length;
  },
  locks: "keys",
  run(db, args, reply) {
    if (!rangeOrReply(args, 2, reply)) return;
    const p = db.findWrite(args, 1);
    if (p !== 0 && !isList(db, p)) {
      reply.error(WRONGTYPE);
      return;
    }
    if (p !== 0) {
      const length = listLength(db, p);
      clipRange(length);
      const right = length - range.end;
      const also = removeEnds(db, args, 1, p, range.start, right);
      db.changes.key("ltrim", args, 1, also);
      db.changes.addCount(range.start + right - 1);
    }
    reply.ok();
  },
};
