/** Commands that take elements from the ends of lists, and move them to others. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { OOM, SYNTAX_ERROR, WRONGTYPE, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { entryBefore } from "../../structures/entry.ts";
import { replyEntry } from "../core/entry-reply.ts";
import { int, key, multiple, oneOf, opt, since, token } from "../core/grammar.ts";
import { countOrReply } from "../core/integer-arguments.ts";
import { beginPop, confirmPop } from "../core/pop-reply.ts";
import type { CommandSpec } from "../core/spec.ts";
import { AFTER_ALL, addElements, rotate, TAKEN } from "./add.ts";
import { run } from "./blocks.ts";
import { replyElements } from "./read.ts";
import { passTaken, removeElement, removeEnds } from "./remove.ts";
import { entry, isList, listLength, openRun, seek } from "./value.ts";

const KEYS_NOT_POSITIVE = "ERR numkeys should be greater than 0";
export const COUNT_NOT_POSITIVE = "ERR count should be greater than 0";

/** Replies with the last `count` elements, in reverse order. */
function replyFromEnd(db: Database, p: number, count: number, reply: Reply): void {
  const { heap } = db.store;
  const length = listLength(db, p);
  for (let done = 0; done < count;) {
    openRun(db, p, length - 1 - done);
    const { source, start, view } = run;
    for (let end = run.end; end > start && done < count; done++) {
      end = entryBefore(source, end);
      replyEntry(heap, source, view, end, reply);
    }
  }
}

/** Pops elements from one end, replies with them and signals the change. */
function popHere(
  db: Database,
  args: Args,
  i: number,
  p: number,
  isLeft: boolean,
  count: number,
  reply: Reply,
): void {
  const length = listLength(db, p);
  let also = "";
  beginPop(db, reply);
  if (count === 1 && length > 1) {
    const at = seek(db, p, isLeft ? 0 : length - 1);
    replyEntry(db.store.heap, run.source, run.view, at, reply);
    confirmPop(reply);
    removeElement(db, args, i, p, at);
  } else {
    if (isLeft) replyElements(db, p, 0, count, reply);
    else replyFromEnd(db, p, count, reply);
    confirmPop(reply);
    also = removeEnds(db, args, i, p, isLeft ? count : 0, isLeft ? 0 : count);
  }
  db.changes.key(isLeft ? "lpop" : "rpop", args, i, also);
  db.changes.addCount(count - 1);
}

function pop(db: Database, args: Args, isLeft: boolean, reply: Reply): void {
  if (args.count > 3) {
    reply.error(wrongArity(isLeft ? "lpop" : "rpop"));
    return;
  }
  const hasCount = args.count === 3;
  const wanted = hasCount ? countOrReply(args, 2, reply) : 1;
  if (Number.isNaN(wanted)) return;
  const p = db.findWrite(args, 1);
  if (p === 0) {
    if (hasCount) reply.nilArray();
    else reply.nil();
    return;
  }
  if (!isList(db, p)) {
    reply.error(WRONGTYPE);
    return;
  }
  const count = Math.min(wanted, listLength(db, p));
  if (hasCount) reply.array(count);
  if (count === 0) return;
  popHere(db, args, 1, p, isLeft, count, reply);
}

/**
 * Pops from the first key that holds a list. Returns false, without a reply, if no key exists.
 * Replies with the key and an array of up to `limit` elements, or a single element if `limit` is 0.
 */
export function popAnyOrReply(
  db: Database,
  args: Args,
  firstKey: number,
  keys: number,
  isLeft: boolean,
  limit: number,
  reply: Reply,
): boolean {
  let i = firstKey;
  let p = db.findWrite(args, i);
  while (p === 0 && ++i < firstKey + keys) p = db.findWrite(args, i);
  if (p === 0) return false;
  if (!isList(db, p)) {
    reply.error(WRONGTYPE);
    return true;
  }
  const count = Math.min(Math.max(limit, 1), listLength(db, p));
  reply.array(2);
  reply.bulk(args.source(i), args.start[i]!, args.end[i]!);
  if (limit > 0) reply.array(count);
  popHere(db, args, i, p, isLeft, count, reply);
  const { effects } = db.store;
  if (effects !== null) {
    const words = effects.command(isLeft ? "LPOP" : "RPOP", limit > 0 ? 3 : 2);
    words.word(args.source(i), args.start[i]!, args.end[i]!);
    if (limit > 0) words.integer(count);
  }
  return true;
}

/** The options of LMPOP and BLMPOP. */
export type PopOptions = { firstKey: number; keys: number; isLeft: boolean; count: number };

/**
 * Parses numkeys, the keys, LEFT or RIGHT, and COUNT from argument `i`; null after an error reply.
 * ZMPOP uses other names for the two sides.
 */
export function popOptionsOrReply(
  args: Args,
  i: number,
  reply: Reply,
  left = "LEFT",
  right = "RIGHT",
): PopOptions | null {
  const keys = positiveOrReply(args, i, reply, KEYS_NOT_POSITIVE);
  if (keys === 0) return null;
  const where = i + 1 + keys;
  const isLeft = sideOrReply(args, where, reply, left, right);
  if (isLeft === null) return null;
  let next = where + 1;
  let count = 1;
  if (next + 1 < args.count && args.is(next, "COUNT")) {
    count = positiveOrReply(args, next + 1, reply, COUNT_NOT_POSITIVE);
    if (count === 0) return null;
    next += 2;
  }
  if (next === args.count) return { firstKey: i + 1, keys, isLeft, count };
  reply.error(SYNTAX_ERROR);
  return null;
}

/** Parses argument `i` as a positive integer; 0 after an error reply. */
export function positiveOrReply(args: Args, i: number, reply: Reply, text: string): number {
  const n = countOrReply(args, i, reply, text);
  if (n > 0) return n;
  if (n === 0) reply.error(text);
  return 0;
}

/** True for LEFT, false for RIGHT; null after an error reply. */
export function sideOrReply(
  args: Args,
  i: number,
  reply: Reply,
  left = "LEFT",
  right = "RIGHT",
): boolean | null {
  if (i < args.count) {
    if (args.is(i, left)) return true;
    if (args.is(i, right)) return false;
  }
  reply.error(SYNTAX_ERROR);
  return null;
}

/**
 * Moves an element from an end of key 1's list to an end of key 2's, and replies with it. Returns
 * false, without a reply, if there is nothing to move. Blocking commands propagate as their
 * non-blocking form.
 */
export function moveOrReply(
  db: Database,
  args: Args,
  fromLeft: boolean,
  toLeft: boolean,
  reply: Reply,
): boolean {
  const p = db.findWrite(args, 1);
  if (p === 0) return false;
  if (!isList(db, p)) {
    reply.error(WRONGTYPE);
    return true;
  }
  const at = seek(db, p, fromLeft ? 0 : listLength(db, p) - 1);
  entry.copy(run.source, run.view, at);
  const pushed = toLeft ? "lpush" : "rpush";
  const popped = fromLeft ? "lpop" : "rpop";
  if (args.isSame(1, 2)) {
    if (fromLeft !== toLeft && !rotate(db, args, 1, p, fromLeft)) {
      reply.error(OOM);
      return true;
    }
    replyEntry(db.store.heap, entry.bytes, entry.view, 0, reply);
    db.changes.key(pushed, args, 2, popped);
  } else {
    const to = db.findWrite(args, 2);
    if (to !== 0 && !isList(db, to)) {
      reply.error(WRONGTYPE);
      return true;
    }
    if (addElements(db, args, 2, to, toLeft ? 0 : AFTER_ALL, TAKEN, TAKEN + 1) === 0) {
      reply.error(OOM);
      return true;
    }
    replyEntry(db.store.heap, entry.bytes, entry.view, 0, reply);
    db.changes.key(pushed, args, 2);
    const from = db.find(args, 1);
    passTaken(db, args, 1, from, fromLeft);
    const also = removeEnds(db, args, 1, from, fromLeft ? 1 : 0, fromLeft ? 0 : 1);
    db.changes.secondKey(popped, args, 1, also);
  }
  return true;
}

export const LMOVE: CommandSpec = {
  name: "LMOVE",
  boundedWords: 5,
  since: "6.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Takes an element from one end of a list and puts it at one end of another.",
  flags: ["write", "denyoom"],
  traits: { pops: true },
  args: [
    key(["RW", "access", "delete"], { name: "source" }),
    key(["RW", "insert"], { name: "destination" }),
    oneOf("wherefrom", token("LEFT"), token("RIGHT")),
    oneOf("whereto", token("LEFT"), token("RIGHT")),
  ],
  locks: "keys",
  run(db, args, reply) {
    const fromLeft = sideOrReply(args, 3, reply);
    const toLeft = fromLeft === null ? null : sideOrReply(args, 4, reply);
    if (fromLeft === null || toLeft === null) return;
    if (!moveOrReply(db, args, fromLeft, toLeft, reply)) reply.nil();
  },
};

export const LMPOP: CommandSpec = {
  name: "LMPOP",
  since: "7.0.0",
  complexity: "O(K+N) for K keys and N elements taken.",
  summary: "Takes elements from one end of the first list that has any.",
  flags: ["write"],
  traits: { pops: true },
  args: [
    int("numkeys"),
    multiple(key(["RW", "access", "delete"])),
    oneOf("where", token("LEFT"), token("RIGHT")),
    opt(token("COUNT", int("count"))),
  ],
  locks: "keys",
  run(db, args, reply) {
    const options = popOptionsOrReply(args, 1, reply);
    if (options === null) return;
    const { count, firstKey, isLeft, keys } = options;
    if (!popAnyOrReply(db, args, firstKey, keys, isLeft, count, reply)) reply.nilArray();
  },
};

export const LPOP: CommandSpec = {
  name: "LPOP",
  since: "1.0.0",
  complexity: "O(N) for N elements taken.",
  summary: "Takes elements from the head of a list.",
  flags: ["write", "fast"],
  boundedWords: 2,
  traits: { pops: true },
  args: [key(["RW", "access", "delete"]), opt(since("6.2.0", int("count")))],
  history: [["6.2.0", "Takes a count."]],
  locks: "keys",
  run: (db, args, reply) => pop(db, args, true, reply),
};

export const RPOP: CommandSpec = {
  name: "RPOP",
  since: "1.0.0",
  complexity: "O(N) for N elements taken.",
  summary: "Takes elements from the tail of a list.",
  flags: ["write", "fast"],
  boundedWords: 2,
  traits: { pops: true },
  args: [key(["RW", "access", "delete"]), opt(since("6.2.0", int("count")))],
  history: [["6.2.0", "Takes a count."]],
  locks: "keys",
  run: (db, args, reply) => pop(db, args, false, reply),
};

export const RPOPLPUSH: CommandSpec = {
  name: "RPOPLPUSH",
  boundedWords: 3,
  since: "1.2.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Takes the tail of a list and puts it at the head of another.",
  flags: ["write", "denyoom"],
  traits: { pops: true },
  args: [
    key(["RW", "access", "delete"], { name: "source" }),
    key(["RW", "insert"], { name: "destination" }),
  ],
  deprecated: { since: "6.2.0", replacedBy: "`LMOVE RIGHT LEFT`" },
  locks: "keys",
  run(db, args, reply) {
    if (!moveOrReply(db, args, false, true, reply)) reply.nil();
  },
};
