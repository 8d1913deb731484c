/** FT.AGGREGATE. */
import {
  Aggregation,
  limitRows,
  readStep,
  type Step,
} from "../../search/aggregation/aggregation.ts";
import type { CursorOptions } from "../../search/aggregation/cursors.ts";
import { Columns } from "../../search/query/columns.ts";
import { parseQuery } from "../../search/query/query-parser.ts";
import type { ScoreOptions } from "../../search/query/scorers.ts";
import type { Traversal } from "../../search/query/traversal.ts";
import type { Steps } from "../../search/steps.ts";
import { refuse } from "../../search/word-reader.ts";
import { block, int, multiple, opt, str, token } from "../core/grammar.ts";
import { readCursorOptions, replyBatch } from "./ft-cursor.ts";
import {
  type Answer,
  noSuchIndex,
  type QueryCommand,
  queryCommand,
  type Request,
} from "./query-command.ts";
import { countedList, readSharedOption, SHARED_OPTIONS } from "./query-options.ts";
import { replyRows } from "./result-reply.ts";

export type AggregatePlan = {
  readonly aggregation: Aggregation;
  readonly traversal: Traversal;
  readonly scoring: ScoreOptions | null;
  readonly cursor: CursorOptions | null;
};

export function planAggregate({
  defaults,
  index: { definition },
  reader,
  traverse,
}: Request): AggregatePlan {
  const text = reader.text("the query");
  const settings = defaults();
  const steps: Step[] = [];
  let isScored = false;
  let cursor: CursorOptions | null = null;
  while (reader.hasMore) {
    if (reader.take("ADDSCORES")) isScored = true;
    else if (reader.take("WITHCURSOR")) cursor = readCursorOptions(reader);
    else if (["HIGHLIGHT", "SUMMARIZE"].includes(reader.peek()))
      refuse(`${reader.peek()} is not supported on FT.AGGREGATE`);
    else if (!readStep(reader, steps)) readSharedOption(reader, settings);
  }
  limitRows(steps, settings.aggregateRowsMax);
  const query = parseQuery(definition, text, settings);
  const columns = new Columns(definition, query, settings.dialect);
  columns.addDistances();
  if (isScored) columns.readings.set("__score", (_, score) => score);
  const traversal = traverse(query);
  const aggregation = new Aggregation(traversal, columns, settings.parameters);
  const { target } = settings;
  // The coordinator of Redis's cluster loads what a FILTER needs.
  for (const step of steps)
    aggregation.add(step, target !== null && !(target.isCluster && step.kind === "filter"));
  return { aggregation, traversal, cursor, scoring: isScored ? settings : null };
}

function* aggregate(request: Request): Steps<Answer> {
  const { aggregation, cursor, scoring, traversal } = planAggregate(request);
  const result = yield* aggregation.run(scoring);
  const { hasTimedOut, indexes } = traversal;
  if (cursor === null) return (reply) => replyRows(reply, { ...result, hasTimedOut });
  const batch = indexes.cursors.open(request.index.definition.name, result, cursor);
  return (reply) => replyBatch(reply, { ...batch, hasTimedOut });
}

export const FT_AGGREGATE: QueryCommand = queryCommand(
  {
    name: "FT.AGGREGATE",
    since: "8.0.0",
    complexity: "O(N) for N matches, and O(N log N) to sort them.",
    summary: "Groups, transforms and sorts the matches of a query.",
    differs:
      "A cursor holds all of its rows from the start. A missing value is null, and does not end the pipeline.",
    args: [
      str("index"),
      str("query"),
      opt(token("ADDSCORES")),
      countedList("LOAD", "field"),
      countedList("GROUPBY", "property"),
      opt(
        multiple(
          block(
            "reduce",
            token("REDUCE", str("function")),
            int("count"),
            opt(multiple(str("argument"))),
            opt(token("AS", str("name"))),
          ),
        ),
      ),
      opt(multiple(block("apply", token("APPLY", str("expression")), token("AS", str("name"))))),
      opt(token("FILTER", str("expression"))),
      countedList("SORTBY", "property-or-order"),
      opt(
        block(
          "cursor",
          token("WITHCURSOR"),
          opt(token("COUNT", int("rows"))),
          opt(token("MAXIDLE", int("milliseconds"))),
        ),
      ),
      ...SHARED_OPTIONS,
    ],
  },
  aggregate,
  noSuchIndex,
);
