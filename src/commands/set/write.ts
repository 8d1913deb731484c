/** Commands that add, remove and move members of sets. */
import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { BATCHED_MIN, ElementBatch } from "../../keyspace/values/element-batch.ts";
import { OOM } from "../../protocol/errors.ts";
import { SET } from "../../structures/record.ts";
import { key, multiple, str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { Member } from "./member.ts";
import {
  addMember,
  addSought,
  createSet,
  hasMember,
  isSetOrReply,
  prepareSet,
  removeMember,
  setSize,
} from "./value.ts";

const member = new Member();
const batch = new ElementBatch();

/** Adds argument `i` to the set `p` of key 1, or makes one for it. 0 if out of memory. */
function addArgument(db: Database, args: Args, p: number, i: number): number {
  member.takeArgument(args, i);
  return p === 0
    ? createSet(db, args, 1, member, args.count - 2)
    : addMember(db, args, 1, p, member);
}

/** Like `addArgument`, for the batch's next argument and a large set. */
function addNext(db: Database, args: Args, p: number): number {
  return batch.findNext(db, p, args) === 0 ? addSought(db, args, 1, p) : p;
}

/** Propagates the addition of `added` members, all from arguments before `end`. */
function propagateAdded(db: Database, args: Args, added: number, end: number): void {
  if (added === 0) return;
  if (end < args.count) {
    const words = db.store.effects?.command("SADD", end);
    for (let i = 1; i < end; i++) words?.word(args.source(i), args.start[i]!, args.end[i]!);
  }
  db.changes.key("sadd", args, 1);
  db.changes.addCount(added - 1);
}

export const SADD: CommandSpec = {
  name: "SADD",
  since: "1.0.0",
  complexity: "O(1) for each member.",
  needsWorkingMemory: false,
  summary: "Puts members into a set and counts the new ones.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "insert"]), multiple(str("member"))],
  history: [["2.4.0", "Takes several members."]],
  locks: "keys",
  run(db, args, reply) {
    let p = db.findWrite(args, 1);
    if (!isSetOrReply(db, p, reply)) return;
    const before = p === 0 ? 0 : setSize(db, p);
    if (p !== 0) p = prepareSet(db, args, 1, p, args.count - 2);
    const isBatched = args.count >= 2 + BATCHED_MIN && p !== 0 && db.kindOf(p) === SET;
    if (isBatched) batch.begin(2, 1);
    let i = 2;
    for (; i < args.count; i++) {
      const q = isBatched ? addNext(db, args, p) : addArgument(db, args, p, i);
      if (q === 0) break;
      p = q;
    }
    const added = p === 0 ? 0 : setSize(db, p) - before;
    propagateAdded(db, args, added, i);
    if (i < args.count) reply.error(OOM);
    else reply.integer(added);
  },
};

/**
 * Moves `member` from key 1's set to `to`, the record just found for key 2 (0 if missing). False if
 * out of memory, with nothing changed.
 */
function moveMember(db: Database, args: Args, to: number): boolean {
  const before = to === 0 ? 0 : setSize(db, to);
  const target = to === 0 ? createSet(db, args, 2, member, 1) : addMember(db, args, 2, to, member);
  if (target === 0) return false;
  const isAdded = setSize(db, target) > before;
  // The cursor is on the destination, so look the source up again.
  const p = removeMember(db, args, 1, db.find(args, 1), member);
  const isEmpty = setSize(db, p) === 0;
  if (isEmpty) db.remove(args, 1, p);
  db.changes.key("srem", args, 1, isEmpty ? "del" : "");
  if (isAdded) db.changes.key("sadd", args, 2);
  return true;
}

export const SMOVE: CommandSpec = {
  name: "SMOVE",
  since: "1.0.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Transfers a member between two sets in one atomic step.",
  flags: ["write", "fast"],
  args: [
    key(["RW", "access", "delete"], { name: "source" }),
    key(["RW", "insert"], { name: "destination" }),
    str("member"),
  ],
  differs: "Adds the member before it removes it, so it can answer -OOM.",
  locks: "keys",
  run(db, args, reply) {
    const from = db.findWrite(args, 1);
    const to = db.findWrite(args, 2);
    if (from === 0) {
      reply.integer(0);
      return;
    }
    if (!isSetOrReply(db, from, reply) || !isSetOrReply(db, to, reply)) return;
    member.takeArgument(args, 3);
    if (!hasMember(db, from, member)) reply.integer(0);
    else if (from === to || moveMember(db, args, to)) reply.integer(1);
    else reply.error(OOM);
  },
};

export const SREM: CommandSpec = {
  name: "SREM",
  since: "1.0.0",
  complexity: "O(N) for N members.",
  summary: "Takes the given members out of a set. The key goes with its last member.",
  flags: ["write", "fast"],
  args: [key(["RW", "delete"]), multiple(str("member"))],
  history: [["2.4.0", "Takes several members."]],
  locks: "keys",
  run(db, args, reply) {
    let p = db.findWrite(args, 1);
    if (!isSetOrReply(db, p, reply)) return;
    const before = p === 0 ? 0 : setSize(db, p);
    let left = before;
    for (let i = 2; i < args.count && left > 0; i++) {
      member.takeArgument(args, i);
      p = removeMember(db, args, 1, p, member);
      left = setSize(db, p);
    }
    const removed = before - left;
    if (removed > 0) {
      if (left === 0) db.remove(args, 1, p);
      db.changes.key("srem", args, 1, left === 0 ? "del" : "");
      db.changes.addCount(removed - 1);
    }
    reply.integer(removed);
  },
};
