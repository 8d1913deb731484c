/** Commands that change each match of one type: numbers, strings, booleans and arrays. */

import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { orRefuse, refuse } from "../../base/refuse.ts";
import { claim, using } from "../../base/working-memory.ts";
import {
  type Arithmetic,
  appendString,
  CLEAR,
  calculate,
  exactNumber,
  insertElements,
  type Operation,
  type Outcome,
  operate,
  popElement,
  TOGGLE,
  trimElements,
} from "../../json/operations.ts";
import { LEGACY_ROOT, type Path } from "../../json/path.ts";
import { Outline } from "../../json/pieces/outline.ts";
import { operateOnPieces } from "../../json/pieces/path-edits.ts";
import { PieceTable } from "../../json/pieces/piece-table.ts";
import { NO_PATH } from "../../json/print.ts";
import { select } from "../../json/select.ts";
import { WorkBudget } from "../../json/work-budget.ts";
import type { Database } from "../../keyspace/database.ts";
import { dataError } from "../../protocol/data-errors.ts";
import { wrongArity } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { type Argument, block, double, int, key, multiple, opt, str } from "../core/grammar.ts";
import { beginPop, confirmPop } from "../core/pop-reply.ts";
import { put } from "../core/propagate.ts";
import type { CommandMeta, CommandSpec } from "../core/spec.ts";
import {
  BAD_INTEGER,
  commit,
  jsonCommand,
  jsonOf,
  NO_KEY,
  NOT_JSON,
  pathOf,
  replyNumber,
} from "./operands.ts";
import { documentOf, editableDocument, isJson, textLength } from "./value.ts";

type Answer<Result> = (
  reply: Reply,
  results: readonly (Result | undefined)[],
  isLegacy: boolean,
) => void;

type Commit<Result> = (
  db: Database,
  args: Args,
  p: number,
  results: readonly (Result | undefined)[],
  store: () => void,
) => void;

type Update<Result> = Pick<CommandMeta, "name" | "since" | "summary" | "flags"> & {
  /** The arguments after the key. */
  rest: readonly Argument[];
  path?(args: Args): Path | string;
  operation(args: Args): Operation<Result> | string;
  answer: Answer<Result>;
  /** The reply is the only copy of what it removes. */
  pops?: true;
  /** Calls `store`, and propagates a change whose request could replay to another result. */
  commit?: Commit<Result>;
};

function operateOnText<Result>(
  doc: ByteRange,
  path: Path,
  operation: Operation<Result>,
  budget: WorkBudget,
): Outcome<Result> | string {
  return operate(doc, orRefuse(select(path, doc, budget)), operation, budget);
}

function updateCommand<Result>(update: Update<Result>): CommandSpec {
  const { name, since, summary, flags, rest, pops = false } = update;
  const event = name.toLowerCase();
  return jsonCommand({
    name,
    since,
    summary,
    flags,
    traits: { pops },
    args: [key(["RW", "access", "update"]), ...rest],
    run(db, args, reply) {
      const operation = orRefuse(update.operation(args));
      const p = db.findWrite(args, 1);
      if (p === 0) refuse(NO_KEY);
      if (!isJson(db, p)) refuse(NOT_JSON);
      const path = orRefuse(update.path?.(args) ?? pathOf(args, 2));
      const doc = editableDocument(db, p);
      const budget = new WorkBudget();
      const outcome = orRefuse(
        doc instanceof PieceTable
          ? operateOnPieces(new Outline(doc, budget), path, operation)
          : operateOnText(doc, path, operation, budget),
      );
      const change = outcome.doc;
      const answersFirst = pops && change !== null;
      if (answersFirst) {
        beginPop(db, reply);
        update.answer(reply, outcome.results, path.isLegacy);
        confirmPop(reply);
      }
      if (change !== null) {
        const store = (): void => commit(db, args, 1, p, change, event);
        if (update.commit === undefined) store();
        else update.commit(db, args, p, outcome.results, store);
      }
      if (!answersFirst) update.answer(reply, outcome.results, path.isLegacy);
    },
  });
}

/** An array of all results; for a legacy path the last one, or an error that ends in `lack`. */
function each<Result>(
  lack: string,
  write: (reply: Reply, result: Result, isLegacy: boolean) => void,
): Answer<Result> {
  const noMatch = dataError(`${NO_PATH} or ${lack}`);
  return (reply, results, isLegacy) => {
    if (isLegacy) {
      const last = results.findLast((result) => result !== undefined);
      if (last === undefined) refuse(noMatch);
      write(reply, last, true);
      return;
    }
    reply.array(results.length);
    for (const result of results) {
      if (result === undefined) reply.nil();
      else write(reply, result, false);
    }
  };
}

const ARRAY_LENGTHS = each<number>("not an array", (reply, length) => reply.integer(length));
const NUMBERS = each<string>("does not contains a number", (reply, text, isLegacy) =>
  isLegacy ? reply.text(text) : replyNumber(reply, exactNumber(text)),
);

/**
 * A power of floats differs in its last bit between versions of Node, so it is propagated as
 * JSON.SET: of the same path if all its matches got one value, and else of the whole document.
 */
const commitPower: Commit<string> = (db, args, p, results, store) => {
  const { effects } = db.store;
  const isFloat = (text?: string): boolean =>
    text !== undefined && typeof exactNumber(text) === "number";
  const isAsRequested = effects === null || !results.some(isFloat);
  const isOneValue = results.every((text) => text === results[0]);
  // Once the document has changed, its copy must not be refused.
  if (!isAsRequested && !isOneValue) claim(textLength(db, p));
  store();
  if (isAsRequested) return;
  const whole = isOneValue ? null : using(null, () => documentOf(db, db.find(args, 1)));
  const words = effects.command("JSON.SET", 4);
  put(words, args, 1);
  if (whole === null) {
    put(words, args, 2);
    words.text(results[0]!);
  } else {
    words.text("$");
    words.word(whole.source, whole.start, whole.end);
  }
};

function arithmetic(name: string, kind: Arithmetic, summary: string): CommandSpec {
  return updateCommand({
    name,
    since: "1.0.0",
    summary,
    flags: ["write"],
    rest: [str("path"), double("value")],
    operation: (args) => calculate(kind, jsonOf(args, 3)),
    ...(kind === "power" && { commit: commitPower }),
    answer(reply, results, isLegacy) {
      if (reply.proto === 3) NUMBERS(reply, results, false);
      else if (isLegacy) NUMBERS(reply, results, true);
      else reply.text(`[${results.map((text) => text ?? "null").join()}]`);
    },
  });
}

function insertion(args: Args, first: number, index: number | "end" | null): Operation<number> {
  if (index === null) refuse(BAD_INTEGER);
  const elements: ByteRange[] = [];
  for (let i = first; i < args.count; i++) {
    const element = orRefuse(jsonOf(args, i));
    elements.push(element);
  }
  return orRefuse(insertElements(elements, index));
}

export const UPDATE_COMMANDS: readonly CommandSpec[] = [
  arithmetic("JSON.NUMINCRBY", "add", "Adds to the numbers at a path."),
  arithmetic("JSON.NUMMULTBY", "multiply", "Multiplies the numbers at a path."),
  arithmetic("JSON.NUMPOWBY", "power", "Raises the numbers at a path to a power."),
  updateCommand({
    name: "JSON.TOGGLE",
    since: "2.0.0",
    summary: "Inverts the booleans at a path.",
    flags: ["write"],
    rest: [str("path")],
    operation: () => TOGGLE,
    answer: each<boolean>("not a bool", (reply, isOn, isLegacy) =>
      isLegacy ? reply.text(String(isOn)) : reply.integer(Number(isOn)),
    ),
  }),
  updateCommand({
    name: "JSON.CLEAR",
    since: "2.0.0",
    summary: "Empties the arrays and objects at a path, and sets the numbers to 0.",
    flags: ["write"],
    rest: [opt(str("path"))],
    operation: (args) => (args.count > 3 ? refuse(wrongArity("json.clear")) : CLEAR),
    answer: (reply, results) => reply.integer(results.filter(Boolean).length),
  }),
  updateCommand({
    name: "JSON.STRAPPEND",
    since: "1.0.0",
    summary: "Adds to the end of the strings at a path.",
    flags: ["write", "denyoom"],
    rest: [opt(str("path")), str("value")],
    path: (args) => (args.count > 3 ? pathOf(args, 2) : LEGACY_ROOT),
    operation: (args) => appendString(jsonOf(args, args.count > 3 ? 3 : 2)),
    answer: each<number>("not a string", (reply, length) => reply.integer(length)),
  }),
  updateCommand({
    name: "JSON.ARRAPPEND",
    since: "1.0.0",
    summary: "Adds elements to the end of the arrays at a path.",
    flags: ["write", "denyoom"],
    rest: [str("path"), multiple(str("value"))],
    operation: (args) => insertion(args, 3, "end"),
    answer: ARRAY_LENGTHS,
  }),
  updateCommand({
    name: "JSON.ARRINSERT",
    since: "1.0.0",
    summary: "Inserts elements before an index of the arrays at a path.",
    flags: ["write", "denyoom"],
    rest: [str("path"), int("index"), multiple(str("value"))],
    operation: (args) => insertion(args, 4, args.integer(3)),
    answer: ARRAY_LENGTHS,
  }),
  updateCommand({
    name: "JSON.ARRPOP",
    since: "1.0.0",
    summary: "Removes and gives an element of the arrays at a path, by default the last.",
    flags: ["write"],
    pops: true,
    rest: [opt(block("path-index", str("path"), opt(int("index"))))],
    // Redis: an index that is no integer means the last element.
    operation: (args) => popElement((args.count > 3 ? args.integer(3) : null) ?? -1),
    answer: each<string | null>("not an array", (reply, text) =>
      text === null ? reply.nil() : reply.text(text),
    ),
  }),
  updateCommand({
    name: "JSON.ARRTRIM",
    since: "1.0.0",
    summary: "Keeps only a range of the arrays at a path.",
    flags: ["write"],
    rest: [str("path"), int("start"), int("stop")],
    operation(args) {
      const from = args.integer(3);
      const to = args.integer(4);
      return from === null || to === null ? refuse(BAD_INTEGER) : trimElements(from, to);
    },
    answer: ARRAY_LENGTHS,
  }),
];
