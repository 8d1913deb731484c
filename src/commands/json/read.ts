/** Commands that tell something about each match of a path. */
import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { isSameValue } from "../../json/equality.ts";
import { clampIndex, exactNumber } from "../../json/operations.ts";
import { NO_PATH } from "../../json/print.ts";
import {
  countAt,
  elementAt,
  firstChild,
  type JsonType,
  NONE,
  nameOf,
  nextChild,
  stringAt,
  textAt,
  typeAt,
  valueAt,
} from "../../json/read.ts";
import { orReason } from "../../json/refuse.ts";
import { select } from "../../json/select.ts";
import { ITEM_COST, WorkBudget } from "../../json/work-budget.ts";
import type { Database } from "../../keyspace/database.ts";
import { wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { block, int, key, opt, str } from "../grammar.ts";
import { helpCommand } from "../help.ts";
import type { CommandSpec } from "../spec.ts";
import {
  BAD_INTEGER,
  type Failure,
  jsonCommand,
  jsonOf,
  NO_KEY,
  NOT_JSON,
  pathOf,
  replyNumber,
} from "./operands.ts";
import { documentOf, isJson } from "./value.ts";

/** Redis's commands differ in how they answer when something is missing: an error, or a reply. */
type Lack = string | ((reply: Reply) => void);

type Reading = {
  /** Other matches give null; with a legacy path, the error. */
  readonly only?: readonly [JsonType, error: string];
  readonly noKey: readonly [jsonPath: Lack, legacy: Lack];
  /** For a legacy path. */
  readonly noMatch: Lack;
  /** RESP3 has the answer inside another array. */
  readonly isWrapped?: true;
  put(reply: Reply, value: ByteRange, budget: WorkBudget): void;
};

const NIL: Lack = (reply) => reply.nil();
const EXPECTED = "WRONGTYPE wrong type of path value - expected";

function answer(
  db: Database,
  args: Args,
  i: number,
  reply: Reply,
  reading: Reading,
): Lack | undefined {
  const p = db.findRead(args, i);
  if (p !== 0 && !isJson(db, p)) return NOT_JSON;
  const path = pathOf(args, i + 1);
  if (typeof path === "string") return path;
  if (p === 0) return reading.noKey[path.isLegacy ? 1 : 0];
  const doc = documentOf(db, p);
  const budget = new WorkBudget();
  const matches = select(path, doc, budget);
  if (typeof matches === "string") return matches;
  if (!path.isLegacy) reply.array(matches.length);
  else if (matches.length === 0) return reading.noMatch;
  const { only } = reading;
  return orReason(() => {
    for (const at of path.isLegacy ? matches.slice(0, 1) : matches) {
      const value = valueAt(doc, at);
      budget.spend(value.end - at);
      if (only === undefined || typeAt(doc, at) === only[0]) reading.put(reply, value, budget);
      else if (path.isLegacy) return only[1];
      else reply.nil();
    }
    return undefined;
  });
}

/** The key is argument `i`, and the path follows it. */
function read(db: Database, args: Args, i: number, reply: Reply, reading: Reading): Failure {
  const mark = reply.length;
  if (reading.isWrapped && reply.proto === 3) reply.array(1);
  const lack = answer(db, args, i, reply, reading);
  if (typeof lack !== "string") return void lack?.(reply);
  reply.truncate(mark);
  return lack;
}

function readCommand(name: string, summary: string, reading: Reading): CommandSpec {
  const keyAt = name.split(" ").length;
  return jsonCommand({
    name,
    since: "1.0.0",
    summary,
    flags: ["readonly"],
    args: [key(["RO", "access"]), opt(str("path"))],
    run: (db, args, reply) => read(db, args, keyAt, reply, reading),
  });
}

function putCount(reply: Reply, value: ByteRange): void {
  reply.integer(countAt(value, value.start));
}

function putNames(reply: Reply, object: ByteRange, budget: WorkBudget): void {
  const { start } = object;
  const count = countAt(object, start);
  budget.spend(ITEM_COST * count);
  reply.array(count);
  for (let at = firstChild(object, start); at !== NONE; at = nextChild(object, start, at))
    reply.text(stringAt(object, nameOf(object, at)));
}

function putResp(reply: Reply, value: ByteRange, budget: WorkBudget): void {
  const { start, end } = value;
  const type = typeAt(value, start);
  budget.spend(ITEM_COST + end - start);
  if (type === "null") reply.nil();
  else if (type === "boolean") reply.simple(textAt(value, start));
  else if (type === "string") reply.text(stringAt(value, start));
  else if (type === "integer" || type === "number")
    replyNumber(reply, exactNumber(textAt(value, start)));
  else {
    reply.array(1 + countAt(value, start) * (type === "object" ? 2 : 1));
    reply.simple(type === "object" ? "{" : "[");
    for (let at = firstChild(value, start); at !== NONE; at = nextChild(value, start, at)) {
      if (type === "object") reply.text(stringAt(value, nameOf(value, at)));
      putResp(reply, valueAt(value, at), budget);
    }
  }
}

/** `to` is excluded, and 0 means the end. */
function indexOf(
  array: ByteRange,
  wanted: ByteRange,
  from: number,
  to: number,
  budget: WorkBudget,
): number {
  const count = countAt(array, array.start);
  const end = to > 0 ? Math.min(to, count) : count + to;
  let index = clampIndex(from, count);
  for (let at = elementAt(array, array.start, index); index < end; index++) {
    if (isSameValue(array, at, wanted, wanted.start, budget)) return index;
    at = nextChild(array, array.start, at);
  }
  return -1;
}

export const READ_COMMANDS: readonly CommandSpec[] = [
  readCommand("JSON.TYPE", "Names the types of the values at a path.", {
    noKey: [NIL, NIL],
    noMatch: NIL,
    isWrapped: true,
    put: (reply, value) => reply.text(typeAt(value, value.start)),
  }),
  readCommand("JSON.RESP", "Gives the values at a path as nested replies.", {
    noKey: [NIL, NIL],
    noMatch: NO_PATH,
    put: putResp,
  }),
  readCommand("JSON.STRLEN", "Counts the bytes of the strings at a path.", {
    only: ["string", `${EXPECTED} string`],
    noKey: [NO_KEY, NIL],
    noMatch: NO_PATH,
    put: (reply, value) => reply.integer(stringAt(value, value.start).length),
  }),
  readCommand("JSON.ARRLEN", "Counts the elements of the arrays at a path.", {
    only: ["array", `${NO_PATH} or not an array`],
    noKey: [NO_KEY, NIL],
    noMatch: NO_PATH,
    put: putCount,
  }),
  readCommand("JSON.OBJLEN", "Counts the members of the objects at a path.", {
    only: ["object", `${EXPECTED} object`],
    noKey: [`${NO_PATH} or not an object`, NIL],
    noMatch: NIL,
    put: putCount,
  }),
  readCommand("JSON.OBJKEYS", "Names the members of the objects at a path.", {
    only: ["object", `${NO_PATH} or not an object`],
    noKey: [NO_KEY, NIL],
    noMatch: NIL,
    put: putNames,
  }),
  jsonCommand({
    name: "JSON.ARRINDEX",
    since: "1.0.0",
    summary: "Finds a value in the arrays at a path.",
    flags: ["readonly"],
    args: [
      key(["RO", "access"]),
      str("path"),
      str("value"),
      opt(block("range", int("start"), opt(int("stop")))),
    ],
    run(db, args, reply) {
      if (args.count > 6) return wrongArity("json.arrindex");
      const from = args.count > 4 ? args.integer(4) : 0;
      const to = args.count > 5 ? args.integer(5) : 0;
      if (from === null || to === null) return BAD_INTEGER;
      const wanted = jsonOf(args, 3);
      if (typeof wanted === "string") return `ERR ${wanted}`;
      return read(db, args, 1, reply, {
        only: ["array", `${EXPECTED} array`],
        noKey: [NO_PATH, NO_PATH],
        noMatch: NO_PATH,
        put: (_reply, array, budget) => reply.integer(indexOf(array, wanted, from, to, budget)),
      });
    },
  }),
  {
    name: "JSON.DEBUG",
    since: "1.0.0",
    complexity: "That of the subcommand.",
    summary: "Groups the subcommands that inspect documents.",
    flags: ["module"],
    locks: "container",
  },
  helpCommand("JSON.DEBUG", { since: "1.0.0", flags: ["module"] }, [
    "MEMORY <key> [<path>]",
    "    Counts the bytes of the values at a path.",
  ]),
  readCommand("JSON.DEBUG MEMORY", "Counts the bytes of the text of the values at a path.", {
    noKey: [(reply) => reply.array(0), (reply) => reply.integer(0)],
    noMatch: NO_PATH,
    put: (reply, value) => reply.integer(value.end - value.start),
  }),
];
