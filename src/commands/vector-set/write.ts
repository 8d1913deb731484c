/** Commands that change vector sets. As in Redis, they send no key events. */
import type { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { equalBytes } from "../../base/bytes.ts";
import { refuse } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { settleValue } from "../../keyspace/values/large-value.ts";
import { VECTOR_SET_LINKS_MAX, VECTOR_SET_PROJECTION_MAX } from "../../limits.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { OOM, wrongArity } from "../../protocol/errors.ts";
import { block, double, int, key, multiple, oneOf, opt, str, token } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import {
  BAD_VECTOR,
  CANDIDATES_MAX,
  fitted,
  integerIn,
  refuseDimensions,
  setIn,
  vectorCommand,
  vectorIn,
} from "./arguments.ts";
import { BYTES, encode, QUANTIZATIONS, writeProjection } from "./encoding.ts";
import { Graph, levelFor } from "./graph.ts";
import { bytesIn, PROJECTION, type Shape, VectorSet } from "./value.ts";

export const LINKS_DEFAULT = 16;
export const LINKS_MIN = 4;
const CANDIDATES_DEFAULT = 200;

const ABOVE_LIMIT = "ERR cannot store a value above the limit of";
const OTHER_QUANTIZATION = dataError("ERR asked quantization mismatch with existing vector set");
const OTHER_LINKS = dataError("ERR asked M value mismatch with existing vector set");
const NO_PROJECTION = dataError("ERR cannot add projection to existing set without projection");

type Addition = {
  readonly shape: Shape;
  readonly vector: Float32Array;
  readonly name: ViewedRange;
  /** Null leaves them as they are. */
  readonly attributes: ViewedRange | null;
  readonly candidates: number;
};

function additionOf(args: Args): Addition {
  const reduced = args.is(2, "REDUCE") ? integerIn(args, 3, 1, Infinity, BAD_VECTOR) : 0;
  const [vector, nameAt] = vectorIn(args, reduced === 0 ? 2 : 4);
  if (reduced > vector.length) refuse(BAD_VECTOR);
  if (nameAt === args.count) refuse(wrongArity("vadd"));
  let [quantization, links, candidates] = [BYTES, LINKS_DEFAULT, CANDIDATES_DEFAULT];
  let attributes: ViewedRange | null = null;
  for (let i = nameAt + 1; i < args.count; i++) {
    const named = QUANTIZATIONS.find(({ option }) => args.is(i, option));
    const option = i + 1 < args.count ? args.lower(i) : "";
    if (named !== undefined) quantization = named;
    else if (option === "setattr") attributes = args.range(++i);
    else if (option === "ef")
      candidates = integerIn(args, ++i, 1, CANDIDATES_MAX, "ERR invalid EF");
    else if (option === "m")
      links = integerIn(args, ++i, LINKS_MIN, VECTOR_SET_LINKS_MAX, "ERR invalid M");
    else if (!args.is(i, "CAS")) refuse("ERR invalid option after element");
  }
  const [dimensions, inputDimensions] =
    reduced === 0 ? [vector.length, 0] : [reduced, vector.length];
  const shape = { dimensions, inputDimensions, links, quantization };
  return { shape, vector, name: args.range(nameAt), attributes, candidates };
}

function checkShape(set: VectorSet, { shape, vector }: Addition): void {
  if (shape.quantization !== set.quantization) refuse(OTHER_QUANTIZATION);
  if (shape.links !== set.links) refuse(OTHER_LINKS);
  if (shape.inputDimensions !== 0 && set.inputDimensions === 0) refuse(NO_PROJECTION);
  if (
    shape.dimensions !== set.dimensions ||
    (shape.inputDimensions === 0 && set.inputDimensions !== 0)
  )
    refuseDimensions(set, vector.length);
}

function newSet(db: Database, shard: number, shape: Shape): VectorSet {
  const { dimensions, inputDimensions } = shape;
  if (dimensions * inputDimensions > VECTOR_SET_PROJECTION_MAX)
    refuse(`${ABOVE_LIMIT} ${VECTOR_SET_PROJECTION_MAX} entries for a projection`);
  const set = VectorSet.create(db.store, shard, shape) ?? refuse(OOM);
  if (inputDimensions !== 0) {
    const { view, start } = bytesIn(set.heap, set.get(PROJECTION));
    writeProjection(view, start, dimensions, inputDimensions);
  }
  return set;
}

/** False when memory runs out, and nothing has changed. */
function put(set: VectorSet, { attributes, candidates, name, vector }: Addition): boolean {
  const encoded = encode(set.quantization, fitted(set, vector));
  const old = set.find(name);
  const node = old || set.add(levelFor(name, set.links), set.lastId + 1, 0);
  if (node === 0) return false;
  if (attributes !== null && !set.setAttributes(node, attributes)) {
    if (old === 0) set.remove(node);
    return false;
  }
  const { bytes } = encoded;
  const before = old === 0 ? null : set.vectorOf(old);
  const stays =
    before?.range === encoded.range &&
    equalBytes(before.bytes, 0, bytes.length, bytes, 0, bytes.length);
  const graph = new Graph(set);
  if (old !== 0 && !stays) graph.disconnect(node);
  set.setVector(node, encoded);
  if (!stays) graph.connect(node, candidates);
  return true;
}

export const VADD: CommandSpec = vectorCommand(
  {
    name: "VADD",
    since: "8.0.0",
    complexity: "O(log(N)) for N elements.",
    summary: "Adds an element with its vector to a vector set, or gives it another vector.",
    flags: ["write", "denyoom"],
    args: [
      key(["RW", "update"]),
      opt(token("REDUCE", int("dim"))),
      oneOf(
        "vector",
        token("FP32", str("blob")),
        block("values", token("VALUES", int("count")), multiple(double("value"))),
      ),
      str("element"),
      opt(token("CAS")),
      opt(oneOf("quantization", ...QUANTIZATIONS.map(({ option }) => token(option)))),
      opt(token("EF", int("build-exploration-factor"))),
      opt(token("SETATTR", str("attributes"))),
      opt(token("M", int("numlinks"))),
    ],
  },
  (db, args, reply) => {
    const addition = additionOf(args);
    const slot = args.slot[1]!;
    const existing = setIn(db, args, db.findWrite(args, 1));
    if (existing !== null) checkShape(existing, addition);
    const set = existing ?? newSet(db, db.store.shardOf(slot), addition.shape);
    const { count, head, heap } = set;
    const before = heap.balance;
    let isDone = put(set, addition);
    if (existing !== null) {
      db.writer.settle(slot, head, before);
    } else {
      settleValue(heap, head, before);
      isDone &&= db.writer.writeValue(args, 1, 0, head, NO_EXPIRY_MS) !== 0;
      if (!isDone) db.dropUnlinked(set.shard, head);
    }
    if (!isDone) refuse(OOM);
    db.changes.key("", args, 1);
    reply.boolean(set.count > count);
  },
);

export const VREM: CommandSpec = vectorCommand(
  {
    name: "VREM",
    since: "8.0.0",
    complexity: "O(log(N)) for N elements.",
    summary: "Removes an element from a vector set.",
    flags: ["write"],
    args: [key(["RW", "delete"]), str("element")],
  },
  (db, args, reply) => {
    const p = db.findWrite(args, 1);
    const set = setIn(db, args, p);
    const node = set?.find(args.range(2)) ?? 0;
    reply.boolean(node !== 0);
    if (set === null || node === 0) return;
    if (set.count === 1) {
      db.remove(args, 1, p);
    } else {
      const before = set.heap.balance;
      new Graph(set).disconnect(node);
      set.remove(node);
      db.writer.settle(args.slot[1]!, set.head, before);
    }
    db.changes.key("", args, 1);
  },
);

export const VSETATTR: CommandSpec = vectorCommand(
  {
    name: "VSETATTR",
    since: "8.0.0",
    complexity: "O(1)",
    summary: "Sets the JSON attributes of an element. An empty string removes them.",
    flags: ["write", "fast"],
    args: [key(["RW", "update"]), str("element"), str("json")],
  },
  (db, args, reply) => {
    const set = setIn(db, args, db.findWrite(args, 1));
    const node = set?.find(args.range(2)) ?? 0;
    if (set !== null && node !== 0) {
      const before = set.heap.balance;
      if (!set.setAttributes(node, args.range(3))) refuse(OOM);
      db.writer.settle(args.slot[1]!, set.head, before);
      db.changes.key("", args, 1);
    }
    reply.boolean(node !== 0);
  },
);
