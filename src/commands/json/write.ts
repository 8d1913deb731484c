/** Commands that set, merge and remove values of any type. */
import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { assign, type Condition, findTargets, merge } from "../../json/assign.ts";
import { BF16, type FloatFormat, FP16, FP32, FP64 } from "../../json/narrow-floats.ts";
import { isEmpty } from "../../json/read.ts";
import { removeMatches } from "../../json/removal.ts";
import { roundArrays } from "../../json/round-arrays.ts";
import { select } from "../../json/select.ts";
import { WorkBudget } from "../../json/work-budget.ts";
import type { Database } from "../../keyspace/database.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { SYNTAX_ERROR, wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, key, multiple, oneOf, opt, str, token } from "../grammar.ts";
import { propagateRequest } from "../propagate.ts";
import type { CommandSpec } from "../spec.ts";
import { commit, type Failure, jsonCommand, jsonOf, NOT_JSON, pathOf } from "./operands.ts";
import { documentOf, isJson } from "./value.ts";

const NOT_AT_ROOT = dataError("ERR new objects must be created at the root");
const FORMATS: Readonly<Record<string, FloatFormat>> = { FP16, BF16, FP32, FP64 };

type Options = { condition: Condition; format: FloatFormat | null };

function parseOptions(args: Args, isMerge: boolean): Options | string {
  const options: Options = { condition: "always", format: null };
  for (let i = 4; i < args.count; i++) {
    if (args.is(i, "FORMAT")) {
      if (++i === args.count) return wrongArity(isMerge ? "json.merge" : "json.set");
      if (!args.is(i, "JSON") && !args.is(i, "STRING")) return "ERR wrong format";
    } else if (isMerge) {
      return SYNTAX_ERROR;
    } else if (args.is(i, "FPHA")) {
      if (++i === args.count) return wrongArity("json.set");
      const name = Object.keys(FORMATS).find((one) => args.is(i, one));
      if (name === undefined) return "ERR invalid FPHA type";
      options.format = FORMATS[name]!;
    } else if (options.condition === "always" && (args.is(i, "NX") || args.is(i, "XX"))) {
      options.condition = args.is(i, "NX") ? "NX" : "XX";
    } else {
      return SYNTAX_ERROR;
    }
  }
  return options;
}

/** The document after JSON.SET or JSON.MERGE; null if it stays as it is. */
function newDocument(
  db: Database,
  args: Args,
  p: number,
  isMerge: boolean,
): ByteRange | null | string {
  const options = parseOptions(args, isMerge);
  if (typeof options === "string") return options;
  if (p !== 0 && !isJson(db, p)) return NOT_JSON;
  const { condition, format } = options;
  const given = jsonOf(args, 3);
  const value = typeof given === "string" || format === null ? given : roundArrays(given, format);
  if (typeof value === "string") return value;
  const path = pathOf(args, 2);
  const isRoot = typeof path !== "string" && path.steps.length === 0;
  if (p === 0) return condition === "XX" ? null : isRoot ? value : NOT_AT_ROOT;
  if (typeof path === "string") return path;
  if (isRoot && !isMerge) return condition === "NX" ? null : value;
  const doc = documentOf(db, p);
  const budget = new WorkBudget();
  const targets = findTargets(doc, path, condition, budget);
  return typeof targets === "string"
    ? targets
    : (isMerge ? merge : assign)(doc, targets, value, budget);
}

function write(db: Database, args: Args, reply: Reply, event: "json.set" | "json.merge"): Failure {
  const p = db.findWrite(args, 1);
  const doc = newDocument(db, args, p, event === "json.merge");
  if (typeof doc === "string") return doc;
  if (doc === null) return void reply.nil();
  return commit(db, args, 1, p, doc, event) ?? void reply.ok();
}

export const JSON_SET: CommandSpec = jsonCommand({
  name: "JSON.SET",
  since: "1.0.0",
  summary: "Writes a document, replaces the matches of a path, or adds a member.",
  differs: "FPHA rounds the numbers, but they are stored as text.",
  flags: ["write", "denyoom"],
  args: [
    key(["RW", "update"]),
    str("path"),
    str("value"),
    opt(oneOf("condition", token("NX"), token("XX"))),
    opt(token("FPHA", oneOf("fpha-type", ...Object.keys(FORMATS).map((name) => token(name))))),
  ],
  run: (db, args, reply) => write(db, args, reply, "json.set"),
});

export const JSON_MERGE: CommandSpec = jsonCommand({
  name: "JSON.MERGE",
  since: "2.6.0",
  summary: "Applies a merge patch (RFC 7396) to the matches of a path.",
  flags: ["write", "denyoom"],
  arity: -4,
  args: [key(["RW", "update"]), str("path"), str("value")],
  run: (db, args, reply) => write(db, args, reply, "json.merge"),
});

/**
 * The document after each triple of JSON.MSET, or null where it sets nothing. Redis: every path
 * refers to the document as it was before the command.
 */
function planWrites(db: Database, args: Args): (ByteRange | null)[] | string {
  const planned: (ByteRange | null)[] = [];
  const latest = new Map<number, ByteRange>();
  const budget = new WorkBudget();
  for (let i = 1; i < args.count; i += 3) {
    const p = db.find(args, i);
    if (p !== 0 && !isJson(db, p)) return NOT_JSON;
    const path = pathOf(args, i + 1);
    if (typeof path === "string") return path;
    let result: ByteRange | null | string = jsonOf(args, i + 2);
    if (path.steps.length > 0 && typeof result !== "string") {
      if (p === 0) return NOT_AT_ROOT;
      const doc = documentOf(db, p);
      const targets = findTargets(doc, path, "always", budget);
      if (typeof targets === "string") return targets;
      result = assign(latest.get(p) ?? doc, targets, result, budget);
    }
    if (typeof result === "string") return result;
    if (result !== null) latest.set(p, result);
    planned.push(result);
  }
  return planned;
}

export const JSON_MSET: CommandSpec = jsonCommand({
  name: "JSON.MSET",
  since: "2.6.0",
  summary: "Sets paths of several documents in one atomic step.",
  flags: ["write", "denyoom"],
  args: [multiple(block("triplet", key(["RW", "update"]), str("path"), str("value")))],
  run(db, args, reply) {
    if (args.count % 3 !== 1) return wrongArity("json.mset");
    const planned = planWrites(db, args);
    if (typeof planned === "string") return planned;
    let hasWritten = false;
    for (const [n, doc] of planned.entries()) {
      if (doc === null) continue;
      const i = 1 + 3 * n;
      const failure = commit(db, args, i, db.findWrite(args, i), doc, "json.mset");
      if (failure !== undefined) {
        if (hasWritten) propagateRequest(db, args, "JSON.MSET", i, []);
        return failure;
      }
      hasWritten = true;
    }
    return void reply.ok();
  },
});

export const JSON_DEL: CommandSpec = jsonCommand({
  name: "JSON.DEL",
  since: "1.0.0",
  summary: "Removes the matches of a path, and the key if nothing is left.",
  flags: ["write"],
  args: [key(["RW", "delete"]), opt(str("path"))],
  run(db, args, reply) {
    const p = db.findWrite(args, 1);
    if (p === 0) return void reply.integer(0);
    if (!isJson(db, p)) return NOT_JSON;
    const path = pathOf(args, 2);
    const old = documentOf(db, p);
    const budget = new WorkBudget();
    const matches = typeof path === "string" ? path : select(path, old, budget);
    const removal = typeof matches === "string" ? matches : removeMatches(old, matches, budget);
    if (typeof removal === "string") return removal;
    const { count, doc } = removal;
    if (count === 0) return void reply.integer(0);
    if (doc !== null && !isEmpty(doc))
      return commit(db, args, 1, p, doc, "json.del") ?? void reply.integer(count);
    db.remove(args, 1, p);
    db.changes.key("json.del", args, 1);
    return void reply.integer(count);
  },
});

export const JSON_FORGET: CommandSpec = {
  ...JSON_DEL,
  name: "JSON.FORGET",
  summary: "Another name of JSON.DEL.",
};
