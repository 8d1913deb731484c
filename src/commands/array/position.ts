/** Commands that use the insert position, which makes an array a log or a ring buffer. */
import { int64 } from "../../base/int64.ts";
import { claimObjects } from "../../base/working-memory.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import type { Database } from "../../keyspace/database.ts";
import { makeValue } from "../../keyspace/values/large-value.ts";
import { ARRAY_RANGE_MAX } from "../../limits.ts";
import { OOM, SYNTAX_ERROR, wrongArity } from "../../protocol/errors.ts";
import { ARRAY } from "../../structures/record.ts";
import { int, key, multiple, opt, str, token } from "../core/grammar.ts";
import { int64OrReply } from "../core/integer-arguments.ts";
import type { CommandSpec } from "../core/spec.ts";
import { addText, writes } from "./add.ts";
import {
  fromHalves,
  INDEX_END,
  type Index,
  indexOrReply,
  NO_INDEX,
  plus,
  remainder,
  replyIndex,
} from "./indexes.ts";
import {
  countOf,
  find,
  headOrReply,
  lengthOf,
  NO_ARRAY,
  positionOf,
  replyElement,
  setPosition,
  textOf,
} from "./value.ts";
import { endWritesOrReply } from "./write.ts";

/** The elements in front of `end`, the last one first and 0 for a gap. It wraps around. */
function* backFrom(store: StoreContext, head: number, end: Index): Generator<number, never> {
  const length = lengthOf(store, head);
  for (let index = end; ;) {
    index = plus(index === 0 ? length : index, -1);
    yield find(store, head, index);
  }
}

/** A ring has to be laid out anew if it shrinks, or if it grows after it has wrapped around. */
function isOfOtherSize(store: StoreContext, head: number, size: Index): boolean {
  const length = lengthOf(store, head);
  const position = positionOf(store, head);
  return size < length || (size > length && position !== 0 && position < length);
}

/** A pointer in an array that grows by copying. */
const KEPT_BYTES = 32;

/** A new array with the latest elements up to the first gap, from index 0 on; 0 without memory. */
function resized(db: Database, shard: number, head: number, size: Index): number {
  const { store } = db;
  const position = positionOf(store, head);
  const end = position === 0 ? 0 : plus(remainder(plus(position, -1), lengthOf(store, head)), 1);
  const kept: number[] = [];
  for (const element of backFrom(store, head, end)) {
    if (element === 0 || kept.length === size || kept.length === countOf(store, head)) break;
    claimObjects(KEPT_BYTES);
    kept.push(element);
  }
  const ring = makeValue(store.heap, shard, ARRAY);
  if (ring === 0) return 0;
  setPosition(store, ring, kept.length);
  const add = (element: number, index: number): boolean =>
    addText(store, shard, ring, index, textOf(store.heap, element));
  if (kept.reverse().every(add)) return ring;
  db.dropUnlinked(shard, ring);
  return 0;
}

export const ARRING: CommandSpec = {
  name: "ARRING",
  since: "8.8.0",
  complexity: "O(log(N)) for each value in a ring of N elements, and O(N*log(N)) to resize it.",
  summary: "Adds values to a ring buffer of a given size, over the oldest ones.",
  flags: ["write", "denyoom"],
  args: [key(["RW", "update"]), int("size"), multiple(str("value"))],
  locks: "keys",
  run(db, args, reply) {
    if (!int64OrReply(args, 2, reply, "ERR invalid size")) return;
    const size = int64.hi < 0 ? 0 : fromHalves(int64.hi, int64.lo);
    if (size === 0) {
      reply.error("ERR size must be positive");
      return;
    }
    const p = db.findWrite(args, 1);
    let head = headOrReply(db, p, reply);
    if (head === NO_ARRAY) return;
    const { store } = db;
    if (isOfOtherSize(store, head, size)) {
      head = resized(db, store.shardOf(args.slot[1]!), head, size);
      if (head === 0) {
        reply.error(OOM);
        return;
      }
    }
    let position = positionOf(store, head);
    writes.begin(db, args, head);
    for (let j = 3; j < args.count; j++) {
      const index = position === size ? 0 : remainder(position, size);
      writes.put(db, args, j, index, args.count - j > size);
      position = plus(index, 1);
    }
    if (!endWritesOrReply(db, args, p, "arring", args.count - 3, reply)) return;
    setPosition(store, writes.head, position);
    replyIndex(reply, plus(position, -1));
  },
};

export const ARINSERT: CommandSpec = {
  name: "ARINSERT",
  since: "8.8.0",
  complexity: "O(log(N)) for each value, in an array of N elements.",
  summary: "Sets the elements from the insert position on, and moves it behind them.",
  flags: ["write", "denyoom", "fast"],
  args: [key(["RW", "update"]), multiple(str("value"))],
  locks: "keys",
  run(db, args, reply) {
    const p = db.findWrite(args, 1);
    const head = headOrReply(db, p, reply);
    if (head === NO_ARRAY) return;
    const first = positionOf(db.store, head);
    const count = args.count - 2;
    const end = plus(first, count);
    if (typeof end === "bigint" && end > INDEX_END) {
      reply.error("ERR insert index overflow");
      return;
    }
    writes.begin(db, args, head);
    for (let n = 0; n < count; n++) writes.put(db, args, 2 + n, plus(first, n), false);
    if (!endWritesOrReply(db, args, p, "arinsert", count, reply)) return;
    setPosition(db.store, writes.head, end);
    replyIndex(reply, plus(end, -1));
  },
};

export const ARSEEK: CommandSpec = {
  name: "ARSEEK",
  since: "8.8.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Sets the insert position of an array that exists.",
  flags: ["write", "fast"],
  args: [key(["RW", "update"]), int("index")],
  locks: "keys",
  run(db, args, reply) {
    const index = indexOrReply(args, 2, reply, INDEX_END);
    if (index === NO_INDEX) return;
    const head = headOrReply(db, db.findWrite(args, 1), reply);
    if (head === NO_ARRAY) return;
    reply.integer(head === 0 ? 0 : 1);
    if (head === 0) return;
    setPosition(db.store, head, index);
    db.changes.key("arseek", args, 1);
  },
};

export const ARNEXT: CommandSpec = {
  name: "ARNEXT",
  since: "8.8.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Gives the insert position, or nil if no index is left.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"])],
  locks: "keys",
  run(db, args, reply) {
    const head = headOrReply(db, db.findRead(args, 1), reply);
    if (head === NO_ARRAY) return;
    const position = positionOf(db.store, head);
    if (position === INDEX_END) reply.nil();
    else replyIndex(reply, position);
  },
};

export const ARLASTITEMS: CommandSpec = {
  name: "ARLASTITEMS",
  since: "8.8.0",
  complexity: "O(log(N)) for each element that is listed, in an array of N.",
  summary: "Lists the elements in front of the insert position, the oldest first.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), int("count"), opt(token("REV"))],
  locks: "keys",
  run(db, args, reply) {
    const wanted = args.integer(2);
    if (wanted === null) return reply.error("ERR invalid COUNT");
    if (wanted <= 0) return reply.array(0);
    if (args.count > 4) return reply.error(wrongArity("arlastitems"));
    if (args.count === 4 && !args.is(3, "REV")) return reply.error(SYNTAX_ERROR);
    const head = headOrReply(db, db.findRead(args, 1), reply);
    if (head === NO_ARRAY) return;
    const { store } = db;
    const [size, position] = [lengthOf(store, head), positionOf(store, head)];
    const length = Math.min(wanted, Number(size));
    if (length > Math.max(ARRAY_RANGE_MAX, countOf(store, head)))
      return reply.error(`ERR count exceeds maximum of ${ARRAY_RANGE_MAX} items`);
    const isPastEnd = position > size;
    const latest = backFrom(store, head, isPastEnd ? 0 : position);
    const elements = Array.from({ length }, () => latest.next().value);
    if (args.count === 3) elements.reverse();
    reply.array(length);
    for (const element of elements) replyElement(store.heap, element, reply);
  },
};
