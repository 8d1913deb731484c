/** JSON.MSET, which plans all of its writes before it makes one. */
import type { Args } from "../../base/args.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { orRefuse, refuse } from "../../base/refuse.ts";
import { assign, findTargets } from "../../json/assign.ts";
import type { JsonDocument } from "../../json/document.ts";
import type { Path } from "../../json/path.ts";
import { Outline } from "../../json/pieces/outline.ts";
import { assignInPieces } from "../../json/pieces/path-edits.ts";
import { PieceTable } from "../../json/pieces/piece-table.ts";
import { SpliceSequence } from "../../json/pieces/splice-sequence.ts";
import { WorkBudget } from "../../json/work-budget.ts";
import type { Database } from "../../keyspace/database.ts";
import { wrongArity } from "../../protocol/errors.ts";
import { block, key, multiple, str } from "../core/grammar.ts";
import { propagateRequest } from "../core/propagate.ts";
import type { CommandSpec } from "../core/spec.ts";
import {
  type Change,
  commit,
  jsonCommand,
  jsonOf,
  NOT_AT_ROOT,
  NOT_JSON,
  pathOf,
} from "./operands.ts";
import { documentOf, editableDocument, isJson } from "./value.ts";

/** The triples of JSON.MSET for one document. Redis: every path refers to it as it was before. */
class WritePlan {
  readonly #doc: JsonDocument;
  readonly #budget: WorkBudget;
  #latest: ByteRange | null = null;
  #sequence: SpliceSequence | null = null;

  constructor(doc: JsonDocument, budget: WorkBudget) {
    this.#doc = doc;
    this.#budget = budget;
  }

  /** Undefined if the write depends on an earlier one, and must be planned on the whole text. */
  add(path: Path, value: ByteRange): Change | null | string | undefined {
    const doc = this.#doc;
    const budget = this.#budget;
    if (doc instanceof PieceTable) {
      const splices = assignInPieces(new Outline(doc, budget), path, "always", value, false);
      if (splices === null) return null;
      if (typeof splices === "string") return this.#sequence === null ? splices : undefined;
      this.#sequence ??= new SpliceSequence(doc.length);
      return this.#sequence.next(splices) ?? undefined;
    }
    const targets = findTargets(doc, path, "always", budget);
    if (typeof targets === "string") return targets;
    const result = assign(this.#latest ?? doc, targets, value, budget);
    if (typeof result !== "string") this.#latest = result ?? this.#latest;
    return result;
  }

  /** False if the earlier and later triples must be planned on the whole text. */
  replace(value: ByteRange): boolean {
    this.#latest = value;
    return !(this.#doc instanceof PieceTable);
  }
}

/** The change of each triple of JSON.MSET, or null where it sets nothing. */
function planWrites(
  db: Database,
  args: Args,
  open: (db: Database, p: number) => JsonDocument,
): (Change | null)[] {
  const planned: (Change | null)[] = [];
  const plans = new Map<number, WritePlan>();
  const replaced = new Map<number, ByteRange>();
  const budget = new WorkBudget();
  for (let i = 1; i < args.count; i += 3) {
    const p = db.find(args, i);
    if (p !== 0 && !isJson(db, p)) refuse(NOT_JSON);
    const path = orRefuse(pathOf(args, i + 1));
    const value = orRefuse(jsonOf(args, i + 2));
    if (path.steps.length === 0) {
      replaced.set(p, value);
      planned.push(value);
      continue;
    }
    if (p === 0) refuse(NOT_AT_ROOT);
    const plan = plans.getOrInsertComputed(p, () => new WritePlan(open(db, p), budget));
    const root = replaced.get(p);
    replaced.delete(p);
    const change = root === undefined || plan.replace(root) ? plan.add(path, value) : undefined;
    if (change === undefined) return planWrites(db, args, documentOf);
    planned.push(orRefuse(change));
  }
  return planned;
}

export const JSON_MSET: CommandSpec = jsonCommand({
  name: "JSON.MSET",
  writes: "each key",
  since: "2.6.0",
  summary: "Sets paths of several documents in one atomic step.",
  flags: ["write", "denyoom"],
  args: [multiple(block("triplet", key(["RW", "update"]), str("path"), str("value")))],
  run(db, args, reply) {
    if (args.count % 3 !== 1) refuse(wrongArity("json.mset"));
    const planned = planWrites(db, args, editableDocument);
    let hasWritten = false;
    for (const [n, doc] of planned.entries()) {
      if (doc === null) continue;
      const i = 1 + 3 * n;
      try {
        commit(db, args, i, db.findWrite(args, i), doc, "json.mset");
      } catch (thrown) {
        if (hasWritten) propagateRequest(db, args, "JSON.MSET", i, []);
        throw thrown;
      }
      hasWritten = true;
    }
    reply.ok();
  },
});
