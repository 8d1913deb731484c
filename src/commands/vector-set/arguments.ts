/** What the commands of vector sets share. Their handlers refuse a call by `refuse`. */
import type { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { parseDouble } from "../../base/double.ts";
import { orReason, refuse } from "../../base/refuse.ts";
import type { Database } from "../../keyspace/database.ts";
import { VECTOR_SET_DIMENSIONS_MAX } from "../../limits.ts";
import { dataErrorAbout } from "../../protocol/data-errors.ts";
import { WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { VECTOR_SET } from "../../structures/record.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";
import { project } from "./encoding.ts";
import { bytesIn, PROJECTION, VectorSet } from "./value.ts";

export const BAD_VECTOR = "ERR invalid vector specification";
/** EF, in VADD and VSIM. */
export const CANDIDATES_MAX = 1_000_000;

const otherDimensions = dataErrorAbout("ERR Vector dimension mismatch - ", "");
const otherInput = dataErrorAbout("ERR Input dimension mismatch for projection - ", "");

export function vectorCommand(
  meta: CommandMeta,
  run: (db: Database, args: Args, reply: Reply) => void,
): CommandSpec {
  return {
    ...meta,
    flags: [...meta.flags, "module"],
    locks: "keys",
    run(db, args, reply) {
      const reason = orReason(() => run(db, args, reply));
      if (typeof reason === "string") reply.error(reason);
    },
  };
}

/** The set in the record of argument 1; null without a record. */
export function setIn(db: Database, args: Args, p: number): VectorSet | null {
  if (p === 0) return null;
  if (db.kindOf(p) !== VECTOR_SET) refuse(WRONGTYPE);
  return new VectorSet(db.store, db.store.shardOf(args.slot[1]!), db.blockOf(p));
}

export function integerIn(args: Args, i: number, min: number, max: number, error: string): number {
  const value = i < args.count ? args.integer(i) : null;
  return value !== null && value >= min && value <= max ? value : refuse(error);
}

export function doubleIn(args: Args, i: number, error: string): number {
  const value = parseDouble(args.source(i), args.start[i]!, args.end[i]!);
  return value === undefined || Number.isNaN(value) ? refuse(error) : value;
}

/** Reads FP32 or VALUES at argument `i`. Returns the vector and the argument after it. */
export function vectorIn(args: Args, i: number): [vector: Float32Array, next: number] {
  if (i + 1 >= args.count) refuse(BAD_VECTOR);
  if (args.is(i, "FP32")) {
    const length = args.length(i + 1) / 4;
    if (!Number.isInteger(length) || length === 0 || length > VECTOR_SET_DIMENSIONS_MAX)
      refuse(BAD_VECTOR);
    const vector = new Float32Array(length);
    new Uint8Array(vector.buffer).set(
      args.source(i + 1).subarray(args.start[i + 1]!, args.end[i + 1]!),
    );
    return [vector, i + 2];
  }
  if (!args.is(i, "VALUES")) refuse(BAD_VECTOR);
  const max = Math.min(args.count - i - 2, VECTOR_SET_DIMENSIONS_MAX);
  const count = integerIn(args, i + 1, 1, max, BAD_VECTOR);
  const vector = new Float32Array(count).map((_, n) => doubleIn(args, i + 2 + n, BAD_VECTOR));
  return [vector, i + 2 + count];
}

export function refuseDimensions(set: VectorSet, given: number): never {
  return refuse(otherDimensions(`got ${given} but set has ${set.dimensions}`));
}

/** Applies the set's projection, if it has one. */
export function fitted(set: VectorSet, vector: Float32Array): Float32Array {
  const { length } = vector;
  if (set.inputDimensions === 0)
    return length === set.dimensions ? vector : refuseDimensions(set, length);
  if (length !== set.inputDimensions)
    refuse(otherInput(`got ${length} but projection expects ${set.inputDimensions}`));
  const { view, start } = bytesIn(set.heap, set.get(PROJECTION));
  return project(view, start, set.dimensions, vector);
}

export function replyRange(reply: Reply, range: ViewedRange | null): void {
  if (range === null) reply.nil();
  else reply.bulk(range.source, range.start, range.end);
}
