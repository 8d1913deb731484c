/** Commands that take the members with the lowest or highest scores. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int, key, multiple, oneOf, opt, token } from "../core/grammar.ts";
import { countOrReply } from "../core/integer-arguments.ts";
import { beginPop, confirmPop } from "../core/pop-reply.ts";
import type { CommandSpec } from "../core/spec.ts";
import { popOptionsOrReply } from "../list/pop.ts";
import { formOf } from "./member-reply.ts";
import { part, removePart, replyMembers, replyPart } from "./part.ts";
import { isSortedSetOrReply, sortedSetSize } from "./value.ts";

/** Sets `part` to the lowest or highest `count` members. */
function locateEnd(db: Database, p: number, isMin: boolean, count: number): void {
  part.start = isMin ? 0 : sortedSetSize(db, p) - count;
  part.end = part.start + count;
}

function removeEnd(db: Database, args: Args, i: number, p: number, isMin: boolean): void {
  removePart(db, args, i, p, isMin ? "zpopmin" : "zpopmax");
}

function pop(db: Database, args: Args, isMin: boolean, reply: Reply): void {
  if (args.count > 3) {
    reply.error(SYNTAX_ERROR);
    return;
  }
  const hasCount = args.count === 3;
  const wanted = hasCount ? countOrReply(args, 2, reply) : 1;
  if (Number.isNaN(wanted)) return;
  const p = db.findWrite(args, 1);
  if (!isSortedSetOrReply(db, p, reply)) return;
  const count = p === 0 ? 0 : Math.min(wanted, sortedSetSize(db, p));
  if (count === 0) {
    reply.array(0);
    return;
  }
  locateEnd(db, p, isMin, count);
  beginPop(db, reply);
  replyPart(db, p, !isMin, hasCount ? formOf(true, reply) : "flat", reply);
  confirmPop(reply);
  removeEnd(db, args, 1, p, isMin);
}

/**
 * Pops from the first key that holds a sorted set. Returns false, without a reply, if no key
 * exists. Replies with the key and up to `limit` pairs, or one member and score if `limit` is 0.
 */
export function popAnyOrReply(
  db: Database,
  args: Args,
  firstKey: number,
  keys: number,
  isMin: boolean,
  limit: number,
  reply: Reply,
): boolean {
  let i = firstKey;
  let p = db.findWrite(args, i);
  while (p === 0 && ++i < firstKey + keys) p = db.findWrite(args, i);
  if (p === 0) return false;
  if (!isSortedSetOrReply(db, p, reply)) return true;
  const count = Math.min(Math.max(limit, 1), sortedSetSize(db, p));
  locateEnd(db, p, isMin, count);
  beginPop(db, reply);
  reply.array(limit > 0 ? 2 : 3);
  reply.bulk(args.source(i), args.start[i]!, args.end[i]!);
  if (limit > 0) replyPart(db, p, !isMin, "pairs", reply);
  else replyMembers(db, p, !isMin, "flat", reply);
  confirmPop(reply);
  removeEnd(db, args, i, p, isMin);
  const { effects } = db.store;
  if (effects !== null) {
    const words = effects.command(isMin ? "ZPOPMIN" : "ZPOPMAX", 3);
    words.word(args.source(i), args.start[i]!, args.end[i]!);
    words.integer(count);
  }
  return true;
}

export const ZMPOP: CommandSpec = {
  name: "ZMPOP",
  since: "7.0.0",
  complexity: "O(K+M*log(N)) for K keys, taking M of N members.",
  summary: "Takes the lowest or highest members of the first sorted set that has any.",
  flags: ["write"],
  traits: { pops: true },
  args: [
    int("numkeys"),
    multiple(key(["RW", "access", "delete"])),
    oneOf("where", token("MIN"), token("MAX")),
    opt(token("COUNT", int("count"))),
  ],
  locks: "keys",
  run(db, args, reply) {
    const options = popOptionsOrReply(args, 1, reply, "MIN", "MAX");
    if (options === null) return;
    const { count, firstKey, isLeft: isMin, keys } = options;
    if (!popAnyOrReply(db, args, firstKey, keys, isMin, count, reply)) reply.nilArray();
  },
};

export const ZPOPMAX: CommandSpec = {
  name: "ZPOPMAX",
  since: "5.0.0",
  complexity: "O(M*log(N)) to take M of N members.",
  summary: "Takes the members with the highest scores out of a sorted set.",
  flags: ["write", "fast"],
  boundedWords: 2,
  traits: { pops: true },
  args: [key(["RW", "access", "delete"]), opt(int("count"))],
  locks: "keys",
  run(db, args, reply) {
    pop(db, args, false, reply);
  },
};

export const ZPOPMIN: CommandSpec = {
  name: "ZPOPMIN",
  since: "5.0.0",
  complexity: "O(M*log(N)) to take M of N members.",
  summary: "Takes the members with the lowest scores out of a sorted set.",
  flags: ["write", "fast"],
  boundedWords: 2,
  traits: { pops: true },
  args: [key(["RW", "access", "delete"]), opt(int("count"))],
  locks: "keys",
  run(db, args, reply) {
    pop(db, args, true, reply);
  },
};
