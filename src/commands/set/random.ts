/** Random members: SRANDMEMBER and SPOP. */
import type { Args } from "../../base/args.ts";
import { moveBytes } from "../../base/bytes.ts";
import { claim } from "../../base/working-memory.ts";
import type { Database } from "../../keyspace/database.ts";
import type { CommandWriter } from "../../keyspace/effects.ts";
import { V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import { UNIT_BYTES } from "../../limits.ts";
import { SYNTAX_ERROR } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { entryEnd } from "../../structures/entry.ts";
import { SET, SET_INTS } from "../../structures/record.ts";
import { randomRecord, randomRecords } from "../../structures/table-samples.ts";
import { int, key, opt, since } from "../core/grammar.ts";
import { countOrReply, symmetricOrReply } from "../core/integer-arguments.ts";
import { beginPop, confirmPop } from "../core/pop-reply.ts";
import type { CommandSpec } from "../core/spec.ts";
import { Member } from "./member.ts";
import { INTS_AT, loadMember, PACK_AT, SetMembers } from "./members.ts";
import { isSetOrReply, removeMember, setSize } from "./value.ts";

/** Maximum members per propagated command. */
const TOLD_MAX = 1024;

const members = new SetMembers();
const member = new Member();

/** Loads a uniformly random member into `member`. */
function drawMember(db: Database, p: number): void {
  const { elements, heap, random, below } = db.store;
  if (db.kindOf(p) === SET) {
    const root = valueWord(heap, db.blockOf(p), V_TABLE);
    loadMember(db, 0, randomRecord(elements.table, root, below), member);
    return;
  }
  const index = random.below(setSize(db, p));
  const u8 = db.bytesOf(p);
  const start = db.valueAt(p);
  let at = PACK_AT;
  if (db.kindOf(p) === SET_INTS) at = INTS_AT + index * u8[start]!;
  else for (let i = 0; i < index; i++) at = entryEnd(u8, start + at) - start;
  loadMember(db, p, at, member);
}

/** Replies with `count` distinct members. `count` must be below the set's size. */
function replySome(db: Database, p: number, count: number, reply: Reply): void {
  const { elements, heap, below } = db.store;
  if (db.kindOf(p) === SET) {
    const root = valueWord(heap, db.blockOf(p), V_TABLE);
    randomRecords(elements.table, root, count, below, (element) => {
      loadMember(db, 0, element, member);
      member.reply(reply);
    });
    return;
  }
  members.begin(db, p);
  let left = setSize(db, p);
  for (let wanted = count; wanted > 0 && members.next(member); left--) {
    if (below(left) >= wanted) continue;
    wanted--;
    member.reply(reply);
  }
}

function replyAll(db: Database, p: number, reply: Reply): void {
  members.begin(db, p);
  while (members.next(member)) member.reply(reply);
}

export const SRANDMEMBER: CommandSpec = {
  name: "SRANDMEMBER",
  since: "1.0.0",
  complexity: "O(N) for N members returned.",
  summary: "Picks members of a set at random and leaves them in it.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), opt(since("2.6.0", int("count")))],
  tips: ["nondeterministic_output"],
  history: [["2.6.0", "Takes a count."]],
  locks: "keys",
  run(db, args, reply) {
    if (args.count > 3) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    const count = args.count === 3 ? symmetricOrReply(args, 2, reply) : 0;
    if (Number.isNaN(count)) return;
    const p = db.findRead(args, 1);
    if (!isSetOrReply(db, p, reply)) return;
    if (args.count === 2) {
      if (p === 0) {
        reply.nil();
        return;
      }
      drawMember(db, p);
      member.reply(reply);
      return;
    }
    const size = p === 0 ? 0 : setSize(db, p);
    if (count >= size || size === 0) {
      reply.array(size);
      if (size > 0) replyAll(db, p, reply);
    } else if (count >= 0) {
      reply.array(count);
      replySome(db, p, count, reply);
    } else {
      reply.array(-count);
      for (let n = count; n < 0 && !reply.isOverflown; n++) {
        drawMember(db, p);
        member.reply(reply);
      }
    }
  },
};

/** The journal command that collects SPOP's removed members. */
let words: CommandWriter | null = null;

/** Replies with `member`, the n-th of SPOP's `count`, and propagates its removal. */
function pop(db: Database, args: Args, n: number, count: number, reply: Reply): void {
  member.reply(reply);
  const { effects } = db.store;
  if (effects === null) return;
  if (n % TOLD_MAX === 0) {
    words = effects.command("SREM", 2 + Math.min(count - n, TOLD_MAX));
    words.word(args.source(1), args.start[1]!, args.end[1]!);
  }
  member.toText();
  words?.word(member.source, member.start, member.end);
}

/** Takes members out of a large set. */
function popFromTable(db: Database, args: Args, p: number, count: number, reply: Reply): void {
  for (let n = 0; n < count; n++) {
    drawMember(db, p);
    pop(db, args, n, count, reply);
    removeMember(db, args, 1, p, member);
  }
}

/** Takes members out of a small set in one walk: those that stay move to the front. */
function popFromSmall(db: Database, args: Args, p: number, count: number, reply: Reply): void {
  const u8 = db.bytesOf(p);
  const view = db.viewOf(p);
  const start = db.valueAt(p);
  const size = setSize(db, p);
  const end = db.valueLength(p);
  const width = db.kindOf(p) === SET_INTS ? u8[start]! : 0;
  let to = width > 0 ? INTS_AT : PACK_AT;
  let popped = 0;
  for (let at = to, left = size; at < end; left--) {
    const next = width > 0 ? at + width : entryEnd(u8, start + at) - start;
    if (db.store.below(left) < count - popped) {
      loadMember(db, p, at, member);
      pop(db, args, popped++, count, reply);
    } else {
      moveBytes(u8, view, start + to, start + at, next - at);
      to += next - at;
    }
    at = next;
  }
  if (width === 0) view.setUint16(start, size - count, true);
  db.writer.splice(args, 1, p, to, end - to, 0);
}

/** Reserves working memory for SPOP's reply and its journal entry. */
function claimPop(db: Database, p: number, count: number, size: number): void {
  if (count <= 1 || count === size || db.store.effects === null) return;
  claim(3 * count * Math.floor((db.unitsAfter(p) * UNIT_BYTES) / size));
}

export const SPOP: CommandSpec = {
  name: "SPOP",
  since: "1.0.0",
  complexity: "O(N) for N members taken.",
  summary: "Takes members out of a set at random.",
  flags: ["write", "fast"],
  boundedWords: 2,
  traits: { pops: true },
  args: [key(["RW", "access", "delete"]), opt(since("3.2.0", int("count")))],
  tips: ["nondeterministic_output"],
  history: [["3.2.0", "Takes a count."]],
  locks: "keys",
  run(db, args, reply) {
    if (args.count > 3) {
      reply.error(SYNTAX_ERROR);
      return;
    }
    const hasCount = args.count === 3;
    const wanted = hasCount ? countOrReply(args, 2, reply) : 1;
    if (Number.isNaN(wanted)) return;
    const p = db.findWrite(args, 1);
    if (!isSetOrReply(db, p, reply)) return;
    const size = p === 0 ? 0 : setSize(db, p);
    const count = Math.min(wanted, size);
    claimPop(db, p, count, size);
    if (hasCount) reply.set(count);
    else if (size === 0) reply.nil();
    if (count === 0) return;
    beginPop(db, reply);
    if (count === size) replyAll(db, p, reply);
    else
      reply.expect(count * Math.ceil((db.unitsAfter(p) * UNIT_BYTES + db.valueLength(p)) / size));
    confirmPop(reply);
    // Members are removed as they are drawn, so their reply must not fail if the estimate was low.
    reply.isBinding = true;
    if (count === size) {
      db.store.effects?.command("DEL", 2).word(args.source(1), args.start[1]!, args.end[1]!);
      db.remove(args, 1, p);
    } else if (db.kindOf(p) === SET) {
      popFromTable(db, args, p, count, reply);
    } else {
      popFromSmall(db, args, p, count, reply);
    }
    reply.isBinding = false;
    db.changes.key("spop", args, 1, count === size ? "del" : "");
    db.changes.addCount(count - 1);
  },
};
