/** Commands that read elements by index, and describe an array. */

import type { Args } from "../../base/args.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import { ARRAY_RANGE_MAX } from "../../limits.ts";
import { NO_SUCH_KEY, NOT_AN_INTEGER, SYNTAX_ERROR, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { int, key, multiple, opt, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import {
  areIndexesOrReply,
  INDEX_END,
  type Index,
  indexOf,
  indexOrReply,
  NO_INDEX,
  replyIndex,
} from "./indexes.ts";
import {
  countOf,
  eachInRange,
  find,
  headOrReply,
  indexHere,
  lengthOf,
  NO_ARRAY,
  positionOf,
  replyElement,
  seekForward,
} from "./value.ts";

/** Redis stores an array in slices of so many indexes, and ARINFO counts those. */
const SLICE_SIZE = 4096n;

function distance(a: Index, b: Index): number {
  const isSmall = typeof a === "number" && typeof b === "number";
  return Math.abs(isSmall ? a - b : Number(BigInt(a) - BigInt(b)));
}

/** The value of LIMIT; 0 once it has replied with an error. */
export function limitOrReply(args: Args, i: number, reply: Reply): number {
  const limit = args.integer(i);
  if (limit !== null && limit > 0) return limit;
  reply.error(limit === null ? NOT_AN_INTEGER : "ERR LIMIT must be positive");
  return 0;
}

export const ARGET: CommandSpec = {
  name: "ARGET",
  since: "8.8.0",
  complexity: "O(log(N)) for N elements.",
  summary: "Gives the element at an index.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), int("index")],
  locks: "keys",
  run(db, args, reply) {
    const head = headOrReply(db, db.findRead(args, 1), reply);
    const index = head === NO_ARRAY ? NO_INDEX : indexOrReply(args, 2, reply);
    if (index !== NO_INDEX) replyElement(db.store.heap, find(db.store, head, index), reply);
  },
};

export const ARMGET: CommandSpec = {
  name: "ARMGET",
  since: "8.8.0",
  complexity: "O(log(N)) for each index, in an array of N elements.",
  summary: "Gives the elements at several indexes.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"]), multiple(int("index"))],
  locks: "keys",
  run(db, args, reply) {
    const head = headOrReply(db, db.findRead(args, 1), reply);
    if (head === NO_ARRAY || !areIndexesOrReply(args, 2, 1, reply)) return;
    reply.array(args.count - 2);
    for (let i = 2; i < args.count; i++)
      replyElement(db.store.heap, find(db.store, head, indexOrReply(args, i, reply)), reply);
  },
};

export const ARGETRANGE: CommandSpec = {
  name: "ARGETRANGE",
  since: "8.8.0",
  complexity: "O(log(N)+M) for M indexes, in an array of N elements.",
  summary: "Lists a range of indexes in either direction, with nil for each gap.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), int("start"), int("end")],
  locks: "keys",
  run(db, args, reply) {
    const from = indexOrReply(args, 2, reply);
    const to = from === NO_INDEX ? NO_INDEX : indexOrReply(args, 3, reply);
    const head = to === NO_INDEX ? NO_ARRAY : headOrReply(db, db.findRead(args, 1), reply);
    if (head === NO_ARRAY) return;
    const count = distance(from, to) + 1;
    if (count > ARRAY_RANGE_MAX) {
      reply.error(`ERR range exceeds maximum of ${ARRAY_RANGE_MAX} items`);
      return;
    }
    reply.array(count);
    let done = 0;
    eachInRange(db.store, head, from, to, (element, index) => {
      for (const at = distance(from, index); done < at; done++) reply.nil();
      replyElement(db.store.heap, element, reply);
      return ++done < count;
    });
    for (; done < count; done++) reply.nil();
  },
};

export const ARSCAN: CommandSpec = {
  name: "ARSCAN",
  since: "8.8.0",
  complexity: "O(log(N)+M) for M elements listed, in an array of N.",
  summary: "Lists the elements in a range with their indexes, without the gaps.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), int("start"), int("end"), opt(token("LIMIT", int("limit")))],
  locks: "keys",
  run(db, args, reply) {
    const from = indexOrReply(args, 2, reply);
    const to = from === NO_INDEX ? NO_INDEX : indexOrReply(args, 3, reply);
    if (to === NO_INDEX) return;
    if (args.count !== 4 && args.count !== 6) return reply.error(wrongArity("arscan"));
    if (args.count === 6 && !args.is(4, "LIMIT")) return reply.error(SYNTAX_ERROR);
    const limit = args.count === 6 ? limitOrReply(args, 5, reply) : Infinity;
    const head = limit === 0 ? NO_ARRAY : headOrReply(db, db.findRead(args, 1), reply);
    if (head === NO_ARRAY) return;
    const mark = reply.beginArray();
    let count = 0;
    eachInRange(db.store, head, from, to, (element, index) => {
      reply.array(2);
      replyIndex(reply, index);
      replyElement(db.store.heap, element, reply);
      return ++count < limit;
    });
    reply.endArray(mark, count);
  },
};

export const ARCOUNT: CommandSpec = {
  name: "ARCOUNT",
  since: "8.8.0",
  complexity: "O(1)",
  needsWorkingMemory: false,
  summary: "Counts the elements of an array, without the gaps.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"])],
  locks: "keys",
  run(db, args, reply) {
    const head = headOrReply(db, db.findRead(args, 1), reply);
    if (head !== NO_ARRAY) reply.integer(countOf(db.store, head));
  },
};

export const ARLEN: CommandSpec = {
  name: "ARLEN",
  since: "8.8.0",
  complexity: "O(log(N)) for N elements.",
  summary: "Gives the highest index of an array plus one.",
  flags: ["readonly", "fast"],
  args: [key(["RO", "access"])],
  locks: "keys",
  run(db, args, reply) {
    const head = headOrReply(db, db.findRead(args, 1), reply);
    if (head !== NO_ARRAY) replyIndex(reply, lengthOf(db.store, head));
  },
};

function slicesOf(store: StoreContext, head: number): number {
  let slices = 0;
  for (let from = 0n; from < INDEX_END && seekForward(store, head, indexOf(from)) !== 0; slices++)
    from = (BigInt(indexHere(store)) / SLICE_SIZE + 1n) * SLICE_SIZE;
  return slices;
}

export const ARINFO: CommandSpec = {
  name: "ARINFO",
  since: "8.8.0",
  complexity: "O(S*log(N)) for N elements in S slices.",
  summary: "Gives an array's count, length and insert position, and how its elements are spread.",
  flags: ["readonly"],
  args: [key(["RO", "access"]), opt(token("FULL"))],
  locks: "keys",
  run(db, args, reply) {
    const isFull = args.count === 3 && args.is(2, "FULL");
    if (args.count > 2 && !isFull) return reply.error(SYNTAX_ERROR);
    const head = headOrReply(db, db.findRead(args, 1), reply);
    if (head === NO_ARRAY) return;
    if (head === 0) return reply.error(NO_SUCH_KEY);
    const { store } = db;
    const position = positionOf(store, head);
    const slices = slicesOf(store, head);
    const integers = Object.entries({
      count: countOf(store, head),
      len: lengthOf(store, head),
      "next-insert-index": position === INDEX_END ? 0 : position,
      slices,
      "directory-size": slices,
      "super-dir-entries": 0,
      "slice-size": Number(SLICE_SIZE),
      // In Redis's terms, all slices are sparse here: each element is stored with its index.
      ...(isFull ? { "dense-slices": 0, "sparse-slices": slices } : {}),
    });
    const averages = Object.entries({
      "avg-dense-size": 0,
      "avg-dense-fill": 0,
      "avg-sparse-size": countOf(store, head) / slices,
    }).filter(() => isFull);
    reply.map(integers.length + averages.length);
    for (const [name, value] of integers) {
      reply.text(name);
      replyIndex(reply, value);
    }
    for (const [name, value] of averages) {
      reply.text(name);
      reply.double(value);
    }
  },
};
