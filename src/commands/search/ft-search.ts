/** FT.SEARCH. */
import { formatPrecise } from "../../base/double.ts";
import { SEARCH_ROWS_MAX } from "../../limits.ts";
import { checkLimit } from "../../search/aggregation/aggregation.ts";
import { readDirection } from "../../search/aggregation/reducers.ts";
import { type Definition, fieldNamed } from "../../search/definitions/definition.ts";
import type { Document } from "../../search/index/document.ts";
import { Columns, type Renaming, readRenamings, withoutAt } from "../../search/query/columns.ts";
import { boundOf, circleNode } from "../../search/query/conditions.ts";
import {
  type Highlight,
  Highlighter,
  readHighlight,
  readSummary,
  type Summary,
} from "../../search/query/highlighting.ts";
import { findPage, type Hit, type Page, type Selection } from "../../search/query/hits.ts";
import { parseQuery, type QuerySettings, readSlop } from "../../search/query/query-parser.ts";
import { allOf, NOTHING, type QueryNode } from "../../search/query/query-tree.ts";
import type { Traversal } from "../../search/query/traversal.ts";
import { asText, plain, type Row, type Value } from "../../search/row-values.ts";
import type { Steps } from "../../search/steps.ts";
import { refuse, unsupported, type WordReader } from "../../search/word-reader.ts";
import { block, int, oneOf, opt, str, token } from "../core/grammar.ts";
import {
  type Answer,
  noSuchIndex,
  type QueryCommand,
  queryCommand,
  type Request,
} from "./query-command.ts";
import { countedList, readSharedOption, SHARED_OPTIONS } from "./query-options.ts";
import { type ResultPart, replyResults, replyRow, replyValue } from "./result-reply.ts";

const FLAGS = ["NOCONTENT", "WITHSCORES", "WITHPAYLOADS", "WITHSORTKEYS", "INORDER"];
/** The name under which a hit's row carries its payload. No binary string equals it. */
export const PAYLOAD = "\u0100";

type Options = {
  readonly flags: string[];
  readonly filters: QueryNode[];
  offset: number;
  count: number;
  keys: ReadonlySet<string> | null;
  returned: readonly Renaming[] | null;
  sortBy: string | null;
  direction: number;
  highlight: Highlight | null;
  summary: Summary | null;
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
    highlight: null,
    summary: null,
  };
  while (reader.hasMore) {
    if (FLAGS.includes(reader.peek())) options.flags.push(reader.keyword("FT.SEARCH"));
    else if (reader.take("LIMIT")) {
      options.offset = reader.integer("LIMIT");
      options.count = reader.integer("LIMIT");
      checkLimit(options, settings.searchRowsMax);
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
    else if (reader.take("HIGHLIGHT")) options.highlight = readHighlight(reader, definition);
    else if (reader.take("SUMMARIZE")) options.summary = readSummary(reader, definition);
    else if (reader.take("WITHCURSOR")) unsupported("WITHCURSOR of FT.SEARCH");
    else readSharedOption(reader, settings);
  }
  if (settings.searchRowsMax < SEARCH_ROWS_MAX)
    options.count = Math.min(options.count, settings.searchRowsMax - options.offset);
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

export type SearchPlan = {
  readonly traversal: Traversal;
  readonly selection: Selection;
  readonly flags: readonly string[];
  readonly hasContent: boolean;
};

export function planSearch({
  defaults,
  index: { definition },
  reader,
  traverse,
}: Request): SearchPlan {
  const text = reader.text("the query");
  const settings = defaults();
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
    if (sortBy !== null) columns.addSortKey(sortBy);
  }
  const hasContent = !flags.includes("NOCONTENT") && returned?.length !== 0;
  const isScored =
    count > 0 && (flags.includes("WITHSCORES") || (sortKey === null && query.nearest === null));
  const hasPayloads = flags.includes("WITHPAYLOADS");
  const traversal = traverse(query);
  const highlighter = (options.highlight ?? options.summary) && new Highlighter(traversal, options);
  const load = (document: Document, score: number): Row => {
    const row: Row = hasContent ? columns.load(document, score) : new Map();
    highlighter?.apply(row, document);
    return hasPayloads ? row.set(PAYLOAD, settings.payloadOf(document)) : row;
  };
  const selection: Selection = {
    offset,
    count,
    keys,
    scoring: isScored ? settings : null,
    sort: sortKey && {
      direction,
      field: columns.orderedField(sortBy!),
      quickOrder: columns.quickOrder(sortBy!),
      keyOf: (document) => plain(sortKey(document, 0) ?? null),
    },
    load: hasContent || hasPayloads ? load : null,
  };
  return { traversal, selection, flags, hasContent };
}

export function* search(request: Request): Steps<Answer> {
  const { flags, hasContent, selection, traversal } = planSearch(request);
  const page = yield* findPage(traversal, selection);
  return answerOf({ ...page, hasTimedOut: traversal.hasTimedOut }, flags, hasContent);
}

function sortKeyText(key: Value): string | null {
  if (key === null) return null;
  return typeof key === "number" ? `#${formatPrecise(key)}` : `$${asText(key)}`;
}

export function answerOf(
  page: Page & { hasTimedOut: boolean },
  flags: readonly string[],
  hasContent: boolean,
): Answer {
  return (reply) => {
    const parts: ResultPart<Hit>[] = [["id", ({ key }) => reply.text(key)]];
    if (flags.includes("WITHSCORES")) parts.push(["score", ({ score }) => reply.double(score)]);
    const takePayload = ({ row }: Hit): void => {
      replyValue(reply, row!.get(PAYLOAD)!);
      row!.delete(PAYLOAD);
    };
    if (flags.includes("WITHPAYLOADS")) parts.push(["payload", takePayload]);
    if (flags.includes("WITHSORTKEYS"))
      parts.push(["sortkey", ({ sortKey }) => replyValue(reply, sortKeyText(sortKey))]);
    if (hasContent) parts.push(["extra_attributes", ({ row }) => replyRow(reply, row!)]);
    replyResults(reply, page, page.hits, parts);
  };
}

export const FT_SEARCH: QueryCommand = queryCommand(
  {
    name: "FT.SEARCH",
    since: "8.0.0",
    complexity: "O(N) for N documents that meet the most selective condition.",
    summary: "Finds the documents of an index that match a query.",
    args: [
      str("index"),
      str("query"),
      ...FLAGS.map((flag) => opt(token(flag))),
      countedList("RETURN", "field"),
      countedList("INKEYS", "name"),
      countedList("INFIELDS", "field"),
      opt(
        block(
          "summarize",
          token("SUMMARIZE"),
          countedList("FIELDS", "field"),
          opt(token("FRAGS", int("count"))),
          opt(token("LEN", int("words"))),
          opt(token("SEPARATOR", str("separator"))),
        ),
      ),
      opt(
        block(
          "highlight",
          token("HIGHLIGHT"),
          countedList("FIELDS", "field"),
          opt(block("tags", token("TAGS", str("open")), str("close"))),
        ),
      ),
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
