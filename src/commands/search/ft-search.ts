/** FT.SEARCH. */
import { formatPrecise } from "../../base/double.ts";
import { SEARCH_ROWS_MAX } from "../../limits.ts";
import { Columns, type Renaming, readRenamings, withoutAt } from "../../search/columns.ts";
import { boundOf, circleNode } from "../../search/conditions.ts";
import { type Definition, fieldNamed } from "../../search/definition.ts";
import { findPage, type Hit, type Page } from "../../search/hits.ts";
import {
  defaultSettings,
  parseQuery,
  type QuerySettings,
  readSlop,
} from "../../search/query-parser.ts";
import { allOf, NOTHING, type QueryNode } from "../../search/query-tree.ts";
import { readDirection } from "../../search/reducers.ts";
import { asText, type Value } from "../../search/row-values.ts";
import type { Steps } from "../../search/traversal.ts";
import { refuse, type WordReader } from "../../search/word-reader.ts";
import { block, int, oneOf, opt, str, token } from "../grammar.ts";
import type { CommandSpec } from "../spec.ts";
import { type Answer, noSuchIndex, queryCommand, type Request } from "./query-command.ts";
import { countedList, readSharedOption, SHARED_OPTIONS } from "./query-options.ts";
import { type ResultPart, replyResults, replyRow, replyValue } from "./result-reply.ts";

const FLAGS = ["NOCONTENT", "WITHSCORES", "WITHSORTKEYS", "INORDER"];

type Options = {
  readonly flags: string[];
  readonly filters: QueryNode[];
  offset: number;
  count: number;
  keys: ReadonlySet<string> | null;
  returned: readonly Renaming[] | null;
  sortBy: string | null;
  direction: number;
};

function readOptions(reader: WordReader, definition: Definition, settings: QuerySettings): Options {
  const options: Options = {
    flags: [],
    filters: [],
    offset: 0,
    count: 10,
    keys: null,
    returned: null,
    sortBy: null,
    direction: 1,
  };
  while (reader.hasMore) {
    if (FLAGS.includes(reader.peek())) options.flags.push(reader.keyword("FT.SEARCH"));
    else if (reader.take("LIMIT")) {
      options.offset = reader.integer("LIMIT");
      options.count = reader.integer("LIMIT");
      if (options.count > SEARCH_ROWS_MAX) refuse(`LIMIT exceeds maximum of ${SEARCH_ROWS_MAX}`);
      if (options.offset > SEARCH_ROWS_MAX) refuse(`OFFSET exceeds maximum of ${SEARCH_ROWS_MAX}`);
    } else if (reader.take("SORTBY")) {
      options.sortBy = withoutAt(reader.text("SORTBY"));
      options.direction = readDirection(reader);
    } else if (reader.take("INFIELDS")) {
      const names = new Set(reader.list("INFIELDS"));
      if (names.size > 0) settings.fields = definition.fields.filter(({ name }) => names.has(name));
    } else if (reader.take("RETURN")) options.returned = readRenamings(reader, "RETURN");
    else if (reader.take("INKEYS")) options.keys = new Set(reader.list("INKEYS"));
    else if (reader.take("SLOP")) settings.slop = readSlop(reader);
    else if (reader.take("FILTER")) options.filters.push(readFilter(reader, definition, false));
    else if (reader.take("GEOFILTER")) options.filters.push(readFilter(reader, definition, true));
    else readSharedOption(reader, settings);
  }
  return options;
}

function readFilter(reader: WordReader, definition: Definition, isGeo: boolean): QueryNode {
  const field = fieldNamed(definition, reader.text("FILTER"));
  const words = Array.from({ length: isGeo ? 4 : 2 }, () => reader.text("FILTER"));
  if (field?.type !== (isGeo ? "GEO" : "NUMERIC")) return NOTHING;
  return isGeo
    ? circleNode(field, words)
    : { kind: "range", field, low: boundOf(words[0]!), high: boundOf(words[1]!) };
}

export function* search({ index: { definition }, reader, traverse }: Request): Steps<Answer> {
  const text = reader.text("the query");
  const settings = defaultSettings(definition);
  const options = readOptions(reader, definition, settings);
  const { count, direction, filters, flags, keys, offset, returned, sortBy } = options;
  settings.inOrder = flags.includes("INORDER");
  const query = parseQuery(definition, text, settings);
  query.root = allOf([query.root, ...filters]);
  query.size += filters.length;
  const columns = new Columns(definition, query, settings.dialect);
  const sortKey =
    sortBy === null
      ? null
      : (columns.sortKey(sortBy) ?? refuse(`Property \`${sortBy}\` not loaded nor in schema`));
  for (const renaming of returned ?? []) columns.add(renaming);
  if (returned === null) {
    columns.hasAll = true;
    columns.addDistances();
    if (sortBy !== null && definition.isJson) columns.readings.set(sortBy, sortKey!);
  }
  const hasContent = !flags.includes("NOCONTENT") && returned?.length !== 0;
  const page = yield* findPage(traverse(query), {
    offset,
    count,
    keys,
    isScored:
      count > 0 && (flags.includes("WITHSCORES") || (sortKey === null && query.nearest === null)),
    sort: sortKey && { direction, keyOf: (document) => sortKey(document, 0) ?? null },
    load: hasContent ? (document, score) => columns.load(document, score) : null,
  });
  return answerOf(page, flags, hasContent);
}

function sortKeyText(key: Value): string | null {
  if (key === null) return null;
  return typeof key === "number" ? `#${formatPrecise(key)}` : `$${asText(key)}`;
}

function answerOf({ hits, total }: Page, flags: readonly string[], hasContent: boolean): Answer {
  return (reply) => {
    const parts: ResultPart<Hit>[] = [["id", ({ key }) => reply.text(key)]];
    if (flags.includes("WITHSCORES")) parts.push(["score", ({ score }) => reply.double(score)]);
    if (flags.includes("WITHSORTKEYS"))
      parts.push(["sortkey", ({ sortKey }) => replyValue(reply, sortKeyText(sortKey))]);
    if (hasContent) parts.push(["extra_attributes", ({ row }) => replyRow(reply, row!)]);
    replyResults(reply, total, hits, parts);
  };
}

export const FT_SEARCH: CommandSpec = queryCommand(
  {
    name: "FT.SEARCH",
    since: "8.0.0",
    complexity: "O(N) for N documents that meet the most selective condition.",
    summary: "Finds the documents of an index that match a query.",
    differs: "Only words count for the score, and ties are ordered by key.",
    args: [
      str("index"),
      str("query"),
      ...FLAGS.map((flag) => opt(token(flag))),
      countedList("RETURN", "field"),
      countedList("INKEYS", "name"),
      countedList("INFIELDS", "field"),
      opt(token("SLOP", int("slop"))),
      opt(
        block(
          "sortby",
          token("SORTBY", str("field")),
          opt(oneOf("order", token("ASC"), token("DESC"))),
        ),
      ),
      ...SHARED_OPTIONS,
    ],
  },
  search,
  noSuchIndex,
);
