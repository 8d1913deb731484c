/** AROP: one figure for the elements in a range. */
import type { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { latin1 } from "../../base/bytes.ts";
import { int64, parseInt64 } from "../../base/int64.ts";
import {
  addLongDouble,
  formatLongDoublePrecise,
  isLessLongDouble,
  type LongDouble,
  parseLongDouble,
  truncateLongDouble,
} from "../../base/long-double.ts";
import { LongDoublePair } from "../../base/long-double-pair.ts";
import { wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, int, key, oneOf, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { highHalf, indexOrReply, lowHalf, NO_INDEX } from "./indexes.ts";
import { eachInRange, headOrReply, NO_ARRAY, safeIntegerOf, textOf } from "./value.ts";

/** An integer that `takesInteger` accepts is not turned into text, and not visited. */
type Each = (visit: (text: ViewedRange) => void, takesInteger?: (value: number) => boolean) => void;
type Operation = (each: Each, reply: Reply, args: Args) => void;

/** A text above this is not a number. */
const NUMBER_BYTES_MAX = 8192;

function numberOf({ source, start, end }: ViewedRange): LongDouble | undefined {
  if (parseInt64(source, start, end)) {
    const significand = (BigInt(int64.hi) << 32n) | BigInt(int64.lo >>> 0);
    return { kind: "finite", significand, exponent: 0 };
  }
  return end - start > NUMBER_BYTES_MAX ? undefined : parseLongDouble(latin1(source, start, end));
}

function integerOf(text: ViewedRange): bigint | undefined {
  const number = numberOf(text);
  const whole = number?.kind === "finite" ? truncateLongDouble(number) : undefined;
  return whole !== undefined && whole === BigInt.asIntN(64, whole) ? whole : undefined;
}

/** Skips the elements that `read` does not take, and replies nil if it takes none. */
function folding<T>(
  read: (text: ViewedRange) => T | undefined,
  combine: (a: T, b: T) => T,
  write: (result: T, reply: Reply) => void,
): Operation {
  return (each, reply) => {
    let result: T | undefined;
    each((text) => {
      const value = read(text);
      if (value !== undefined) result = result === undefined ? value : combine(result, value);
    });
    if (result === undefined) reply.nil();
    else write(result, reply);
  };
}

/** Works on pairs of doubles, and takes the slow `combine` only for the steps that they refuse. */
function arithmetic(
  combine: (a: LongDouble, b: LongDouble) => LongDouble,
  combinePairs: (result: LongDoublePair, next: LongDoublePair) => boolean,
): Operation {
  return (each, reply) => {
    const [pair, next] = [new LongDoublePair(), new LongDoublePair()];
    let result: LongDouble | LongDoublePair | undefined;
    const exact = (): LongDouble | undefined =>
      result instanceof LongDoublePair ? result.value : result;
    const takesInteger = (value: number): boolean => {
      next.high = value;
      next.low = 0;
      return result === pair && combinePairs(pair, next);
    };
    each((text) => {
      if (
        result === pair &&
        next.parse(text.source, text.start, text.end) &&
        combinePairs(pair, next)
      )
        return;
      const value = numberOf(text);
      if (value === undefined || (result === pair && next.set(value) && combinePairs(pair, next)))
        return;
      const combined = result === undefined ? value : combine(exact()!, value);
      result = pair.set(combined) ? pair : combined;
    }, takesInteger);
    if (result === undefined) reply.nil();
    else reply.text(formatLongDoublePrecise(exact()!));
  };
}

function bitwise(combine: (a: bigint, b: bigint) => bigint): Operation {
  return folding(integerOf, combine, (bits, reply) => reply.int64(highHalf(bits), lowHalf(bits)));
}

function counting(counts: (text: ViewedRange, args: Args) => boolean): Operation {
  return (each, reply, args) => {
    let count = 0;
    each((text) => {
      if (counts(text, args)) count++;
    });
    reply.integer(count);
  };
}

function isOperand({ source, start, end }: ViewedRange, args: Args): boolean {
  if (end - start !== args.length(5)) return false;
  const operand = args.source(5);
  const offset = args.start[5]! - start;
  for (let at = start; at < end; at++) if (source[at] !== operand[at + offset]) return false;
  return true;
}

const OPERATIONS: ReadonlyMap<string, Operation> = new Map([
  ["sum", arithmetic(addLongDouble, (sum, next) => sum.add(next))],
  [
    "min",
    arithmetic(
      (a, b) => (isLessLongDouble(b, a) ? b : a),
      (min, next) => min.keepExtreme(next, -1),
    ),
  ],
  [
    "max",
    arithmetic(
      (a, b) => (isLessLongDouble(a, b) ? b : a),
      (max, next) => max.keepExtreme(next, 1),
    ),
  ],
  ["and", bitwise((a, b) => a & b)],
  ["or", bitwise((a, b) => a | b)],
  ["xor", bitwise((a, b) => a ^ b)],
  ["match", counting(isOperand)],
  ["used", counting(() => true)],
]);

export const AROP: CommandSpec = {
  name: "AROP",
  since: "8.8.0",
  complexity: "O(log(N)+M) for M elements in the range, in an array of N.",
  summary: "Sums, counts or otherwise combines the elements in a range.",
  flags: ["readonly"],
  args: [
    key(["RO", "access"]),
    int("start"),
    int("end"),
    oneOf(
      "operation",
      ...["SUM", "MIN", "MAX", "AND", "OR", "XOR"].map((name) => token(name)),
      block("match", token("MATCH"), str("value")),
      token("USED"),
    ),
  ],
  locks: "keys",
  run(db, args, reply) {
    const from = indexOrReply(args, 2, reply);
    const to = from === NO_INDEX ? NO_INDEX : indexOrReply(args, 3, reply);
    if (to === NO_INDEX) return;
    const operation = OPERATIONS.get(args.lower(4));
    if (operation === undefined) return reply.error("ERR unknown operation");
    const isMatch = args.is(4, "MATCH");
    if (args.count !== (isMatch ? 6 : 5))
      return reply.error(isMatch ? "ERR MATCH requires a value argument" : wrongArity("arop"));
    const head = headOrReply(db, db.findRead(args, 1), reply);
    if (head === NO_ARRAY) return;
    const each: Each = (visit, takesInteger) =>
      eachInRange(db.store, head, from, to, (element) => {
        const value = safeIntegerOf(db.store.heap, element);
        if (Number.isNaN(value) || !takesInteger?.(value)) visit(textOf(db.store.heap, element));
        return true;
      });
    operation(each, reply, args);
  },
};
