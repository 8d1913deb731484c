/** Commands that describe indexes. */

import { attempt, Refusal } from "../../base/refuse.ts";
import { INDEX_CURSORS_MAX } from "../../limits.ts";
import type { Reply } from "../../protocol/reply.ts";
import {
  type Definition,
  FIELD_FLAGS,
  type Field,
  fieldNamed,
} from "../../search/definitions/definition.ts";
import { encodeIndexes } from "../../search/definitions/index-catalog.ts";
import { type IndexReport, reportOn } from "../../search/index/index-report.ts";
import { queryOfAll } from "../../search/query/query-tree.ts";
import { findTagValues } from "../../search/query/tag-values.ts";
import type { Steps } from "../../search/steps.ts";
import { ENGLISH } from "../../search/text/languages.ts";
import { refuse } from "../../search/word-reader.ts";
import { ZEROHOP_ONLY } from "../core/availability.ts";
import { str } from "../core/grammar.ts";
import type { CommandSpec } from "../core/spec.ts";
import { checkPermission } from "./index-access.ts";
import {
  type Answer,
  type QueryCommand,
  queryCommand,
  type Request,
  unknownIndex,
} from "./query-command.ts";

/** A number is an integer. */
type InfoValue =
  string | number | Answer | readonly InfoValue[] | { readonly [name: string]: InfoValue };

function replyValue(reply: Reply, value: InfoValue): void {
  if (typeof value === "string") reply.text(value);
  else if (typeof value === "number") reply.integer(value);
  else if (typeof value === "function") value(reply);
  else {
    if (Array.isArray(value)) reply.array(value.length);
    else reply.map(Object.keys(value).length);
    for (const one of Array.isArray(value) ? value : Object.entries(value).flat())
      replyValue(reply, one);
  }
}

/** Most describe parts of Redis. All hold their places, since node-redis 4 reads by position. */
const STRUCTURE_FIELDS =
  "max_doc_id num_terms num_records inverted_sz_mb vector_index_sz_mb " +
  "total_inverted_index_blocks offset_vectors_sz_mb doc_table_size_mb sortable_values_size_mb " +
  "key_table_size_mb records_per_doc_avg bytes_per_record_avg offsets_per_term_avg " +
  "offset_bits_per_record_avg";
const COLLECTOR_FIELDS =
  "bytes_collected total_ms_run total_cycles average_cycle_time_ms last_run_time_ms " +
  "gc_numeric_trees_missed gc_blocks_denied";

/** Sizes and averages are doubles, or redis_exporter skips the index. */
function zeros(names: string): Record<string, InfoValue> {
  const zeroOf = (name: string): InfoValue => (/_(?:mb|avg)$/.test(name) ? double(0) : 0);
  return Object.fromEntries(names.split(" ").map((name) => [name, zeroOf(name)]));
}

function double(x: number): Answer {
  return (reply) => reply.double(x);
}

function describeField(field: Field): Answer {
  const { identifier, name, shape, type } = field;
  const flags = FIELD_FLAGS[type].filter((flag) => field.flags.has(flag));
  const properties = {
    identifier,
    attribute: name,
    type,
    ...(type === "TEXT" && { WEIGHT: double(field.weight) }),
    ...(type === "TAG" && { SEPARATOR: field.separator }),
    ...(shape && {
      algorithm: shape.algorithm,
      data_type: shape.type,
      dim: shape.dimensions,
      distance_metric: shape.metric,
    }),
    ...(shape?.algorithm === "HNSW" && {
      M: shape.links,
      ef_construction: shape.construction,
      ef_runtime: shape.effort,
    }),
    ...(shape?.algorithm === "SVS-VAMANA" && {
      graph_max_degree: shape.links,
      construction_window_size: shape.construction,
      compression: "NO_COMPRESSION",
      ...shape.hints,
    }),
  };
  return (reply) =>
    replyValue(
      reply,
      reply.proto === 2
        ? [...Object.entries(properties).flat(), ...flags]
        : { ...properties, flags },
    );
}

function describeKeys(definition: Definition): InfoValue {
  const { filter, language, languageField, payloadField, scoreField } = definition;
  return {
    key_type: definition.isJson ? "JSON" : "HASH",
    prefixes: definition.prefixes,
    ...(filter && { filter: filter.text }),
    ...(language !== ENGLISH && { default_language: language.name }),
    ...(languageField && { language_field: languageField.identifier }),
    default_score: double(definition.score),
    ...(scoreField && { score_field: scoreField.identifier }),
    ...(payloadField && { payload_field: payloadField.identifier }),
  };
}

function* info(request: Request): Steps<Answer> {
  return infoAnswer(request, yield* reportOn(request.traverse(queryOfAll())));
}

export function infoAnswer(
  { countCursors, index: { definition } }: Request,
  report: IndexReport,
): Answer {
  const [cursors, ownCursors] = countCursors();
  const { bytes, documents, failures, lastFailure, progress, scannedShards } = report;
  return (reply) =>
    replyValue(reply, {
      index_name: definition.name,
      index_options: definition.options,
      index_definition: describeKeys(definition),
      attributes: definition.fields.map(describeField),
      num_docs: documents,
      ...zeros(STRUCTURE_FIELDS),
      num_terms: report.terms,
      num_records: report.records,
      vector_index_sz_mb: double(report.vectorBytes / 2 ** 20),
      records_per_doc_avg: double(report.records / (documents || 1)),
      hash_indexing_failures: failures,
      indexing: Number(progress < 1),
      percent_indexed: double(progress),
      gc_stats: zeros(COLLECTOR_FIELDS),
      cursor_stats: {
        global_idle: cursors,
        global_total: cursors,
        index_capacity: INDEX_CURSORS_MAX,
        index_total: ownCursors,
      },
      ...(definition.hasOwnStopwords && { stopwords_list: [...definition.stopwords] }),
      total_index_memory_sz_mb: double(bytes / 2 ** 20),
      scanned_shards: scannedShards,
      "Index Errors": {
        "indexing failures": failures,
        "last indexing error": lastFailure?.reason ?? "N/A",
        "last indexing error key": lastFailure?.key ?? "N/A",
      },
    });
}

export const FT_INFO: QueryCommand = queryCommand(
  {
    name: "FT.INFO",
    since: "8.0.0",
    complexity: "O(N) for N shards.",
    summary: "Describes an index.",
    differs:
      "`num_terms` counts a term once in each shard. Always 0: `max_doc_id`, `gc_stats`, " +
      "`total_inverted_index_blocks`, all averages except `records_per_doc_avg`, and all sizes " +
      "except `vector_index_sz_mb` and `total_index_memory_sz_mb`.",
    args: [str("index")],
  },
  info,
  unknownIndex,
);

export function replySet(reply: Reply, texts: readonly string[]): void {
  reply.set(texts.length);
  for (const text of texts) reply.text(text);
}

export function* findTags({ index, reader, traverse }: Request): Steps<string[]> {
  const field = fieldNamed(index.definition, reader.text("the field")) ?? refuse("No such field");
  if (field.type !== "TAG") refuse("Not a tag field");
  return yield* findTagValues(traverse(queryOfAll()), field);
}

function* tagValues(request: Request): Steps<Answer> {
  const tags = yield* findTags(request);
  return (reply) => replySet(reply, tags.sort());
}

export const FT_TAGVALS: QueryCommand = queryCommand(
  {
    name: "FT.TAGVALS",
    since: "8.0.0",
    complexity: "O(N) for N values in each shard.",
    summary: "Lists the distinct values of a tag field.",
    args: [str("index"), str("field")],
  },
  tagValues,
  unknownIndex,
);

export const FT_LIST: CommandSpec = {
  name: "FT._LIST",
  since: "8.0.0",
  complexity: "O(N) for N indexes.",
  summary: "Lists the names of the indexes.",
  flags: ["readonly", "module"],
  locks: "none",
  run({ server }, _args, reply) {
    replySet(
      reply,
      server.services.indexes.catalog.all.map(({ definition }) => definition.name),
    );
  },
};

export const FT_DUMP: CommandSpec = {
  name: "FT._DUMP",
  since: "8.0.0",
  availability: ZEROHOP_ONLY,
  complexity: "O(N) for N indexes.",
  summary: "Returns the definitions of all indexes, for FT._RESTORE.",
  differs: "Only ZeroHop has it.",
  system: true,
  flags: ["admin", "module"],
  locks: "none",
  run(session, _args, reply) {
    const outcome = attempt(() => checkPermission(session, "ft._dump", { prefixes: [""] }, "read"));
    if (outcome instanceof Refusal) reply.error(outcome.text);
    else reply.text(encodeIndexes(session.server.services.indexes.catalog.all));
  },
};
