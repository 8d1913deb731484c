/** Commands that list the names in a vector set. */
import type { Args } from "../../base/args.ts";
import { refuse } from "../../base/refuse.ts";
import { claimObjects, MAP_ENTRY_BYTES } from "../../base/working-memory.ts";
import { V_TREE } from "../../keyspace/values/large-value.ts";
import { wrongArity } from "../../protocol/errors.ts";
import { PROBE } from "../../structures/order-tree.ts";
import { int, key, opt, str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { integerIn, replyRange, setIn, vectorCommand } from "./arguments.ts";
import type { VectorSet } from "./value.ts";

/** The optional count in argument `i`, the last one. */
function countIn(args: Args, i: number, error: string): number | null {
  if (args.count > i + 1) refuse(wrongArity(args.lower(0)));
  return args.count === i ? null : integerIn(args, i, -Infinity, Infinity, error);
}

export const VRANDMEMBER: CommandSpec = vectorCommand(
  {
    name: "VRANDMEMBER",
    since: "8.0.0",
    complexity: "O(M*log(N)) for M of N elements.",
    summary: "Picks elements of a vector set at random. A negative count allows repeats.",
    flags: ["readonly"],
    args: [key(["RO", "access"]), opt(int("count"))],
    tips: ["nondeterministic_output"],
  },
  (db, args, reply) => {
    const count = countIn(args, 2, "ERR COUNT value is not an integer");
    const set = setIn(db, args, db.findRead(args, 1));
    if (set === null) return count === null ? reply.nil() : reply.array(0);
    const { below } = db.store;
    const name = (rank: number): void => replyRange(reply, set.nameOf(set.nodeAt(rank)));
    if (count === null) return name(below(set.count));
    const wanted =
      count < 0 ? Math.min(-count, Number.MAX_SAFE_INTEGER) : Math.min(count, set.count);
    reply.array(wanted);
    // A shuffle of the ranks that remembers only those it has moved.
    const moved = new Map<number, number>();
    for (let n = 0; n < wanted && !reply.isOverflown; n++) {
      if (count < 0 || wanted === set.count) {
        name(count < 0 ? below(set.count) : n);
        continue;
      }
      const rank = n + below(set.count - n);
      name(moved.get(rank) ?? rank);
      claimObjects(MAP_ENTRY_BYTES);
      moved.set(rank, moved.get(n) ?? n).delete(n);
    }
  },
);

function checkBound(args: Args, i: number, which: string): void {
  const isBound = args.length(i) === 1 ? /^[-+]/ : /^[[(]/;
  if (!isBound.test(args.head(i, 1))) refuse(`ERR invalid ${which} range format`);
}

/** The number of names in front of the bound in argument `i`, or also equal to it. */
function rankOf(set: VectorSet, args: Args, i: number, countsEqual: boolean): number {
  if (args.length(i) === 1) return args.is(i, "-") ? 0 : set.count;
  const { elements } = set.store;
  const { scoreTree } = set.store.ordered;
  elements.seek(args.source(i), args.viewOf(i), args.start[i]! + 1, args.end[i]!);
  const last = scoreTree.find(set.get(V_TREE), 0, PROBE);
  const isEqual = last !== 0 && elements.compareMeant(last) === 0;
  return scoreTree.rank() + (isEqual && !countsEqual ? 0 : 1);
}

export const VRANGE: CommandSpec = vectorCommand(
  {
    name: "VRANGE",
    since: "8.4.0",
    complexity: "O(M*log(N)) for M of N elements.",
    summary: "Lists the elements of a vector set between two names, in the order of their bytes.",
    flags: ["readonly"],
    args: [key(["RO", "access"]), str("start"), str("end"), opt(int("count"))],
  },
  (db, args, reply) => {
    const most = countIn(args, 4, "ERR invalid COUNT value") ?? -1;
    checkBound(args, 2, "start");
    checkBound(args, 3, "end");
    if (args.is(2, "+") || args.is(3, "-"))
      refuse("ERR '-' can only be used as first argument, '+' only as second");
    const set = setIn(db, args, db.findRead(args, 1));
    if (set === null) return reply.array(0);
    const first = rankOf(set, args, 2, args.head(2, 1) === "(");
    const all = Math.max(rankOf(set, args, 3, args.head(3, 1) === "[") - first, 0);
    const count = most < 0 ? all : Math.min(all, most);
    reply.array(count);
    for (let n = 0; n < count; n++) replyRange(reply, set.nameOf(set.nodeAt(first + n)));
  },
);
