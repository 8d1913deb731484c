/** The directives of Redis 8's modules for search and time series. */
import type { DirectiveSpec } from "../directive.ts";
import { INT64_MAX, integer, oneOf, optionalText, yesNo } from "../value-types.ts";
import { type Row, specsOf } from "./newer.ts";

const number = integer(-1, INT64_MAX);
const SCORERS =
  "BM25STD BM25STD.NORM BM25STD.TANH BM25 TFIDF TFIDF.DOCNORM DISMAX DOCSCORE HAMMING";

/** They tune Redis's own structures, or set limits on answers that ZeroHop gives in full. */
const WITHOUT_EFFECT: readonly Row[] = [
  ["search-_bg-index-mem-pct-thr", number, "100"],
  ["search-_bg-index-oom-pause-time", number, "0"],
  ["search-_free-resource-on-thread", yesNo, "yes"],
  ["search-_info-on-zero-indexes", yesNo, "no"],
  ["search-_numeric-ranges-parents", number, "0"],
  ["search-_print-profile-clock", yesNo, "yes"],
  ["search-_prioritize-intersect-union-children", yesNo, "no"],
  ["search-bg-index-sleep-duration-us", number, "1"],
  ["search-bg-index-sleep-gap", number, "100"],
  ["search-conn-per-shard", number, "0"],
  ["search-connect-timeout", number, "10000"],
  ["search-cursor-max-idle", number, "300000"],
  ["search-cursor-reply-threshold", number, "1"],
  ["search-enable-unstable-features", yesNo, "no"],
  ["search-fork-gc-clean-threshold", number, "100"],
  ["search-fork-gc-retry-interval", number, "5"],
  ["search-fork-gc-run-interval", number, "30"],
  ["search-fork-gc-sleep-before-exit", number, "0"],
  ["search-gc-scan-size", number, "100"],
  ["search-index-cursor-limit", number, "128"],
  ["search-indexer-yield-every-ops", number, "1000"],
  ["search-io-threads", number, "1"],
  ["search-max-aggregate-groups", number, "1000000"],
  ["search-max-doctablesize", number, "1000000"],
  ["search-max-prefix-expansions", number, "200"],
  ["search-min-operation-workers", number, "4"],
  ["search-no-gc", yesNo, "no"],
  ["search-no-mem-pools", yesNo, "no"],
  ["search-on-oom", oneOf(["return", "fail", "ignore"]), "return"],
  ["search-partial-indexed-docs", yesNo, "no"],
  ["search-raw-docid-encoding", yesNo, "no"],
  ["search-threads", number, "20"],
  ["search-tiered-hnsw-buffer-limit", number, "1024"],
  ["search-timeout", number, "500"],
  ["search-topology-validation-timeout", number, "30000"],
  ["search-union-iterator-heap", number, "20"],
  ["search-vss-max-resize", number, "0"],
  ["search-workers", number, "0"],
  ["search-workers-priority-bias-threshold", number, "1"],
  ["ts-libmr-protocol", oneOf(["INTERNAL", "GEARS"]), "INTERNAL"],
  ["ts-num-threads", number, "3"],
];

/** They change which documents match, or what is stored: only the default works. */
const NOT_SUPPORTED: readonly Row[] = [
  ["search-_numeric-compress", yesNo, "no"],
  ["search-ext-load", optionalText, ""],
  ["search-friso-ini", optionalText, ""],
  ["search-min-phonetic-term-len", number, "3"],
  ["search-min-stem-len", number, "4"],
  ["search-monitor-expiration", yesNo, "yes"],
  ["search-multi-text-slop", number, "100"],
];

/** A limit on results is no limit if it is negative, or at least this. */
export const UNLIMITED_RESULTS: number = 2 ** 31;

export const SEARCH: readonly DirectiveSpec[] = [
  {
    name: "search-default-dialect",
    type: integer(1, 4),
    default: "1",
    summary: "The dialect of a query without `DIALECT`.",
  },
  {
    name: "search-default-scorer",
    type: oneOf(SCORERS.toLowerCase().split(" ")),
    default: "bm25std",
    summary: "The scorer of a query without `SCORER`.",
  },
  {
    name: "search-bm25std-tanh-factor",
    type: integer(1, 10_000),
    default: "4",
    summary: "How much the scorer `BM25STD.TANH` stretches its scores.",
  },
  {
    name: "search-min-prefix",
    type: integer(1, INT64_MAX),
    default: "1",
    summary: "A prefix, suffix or infix with fewer bytes matches nothing.",
    differs: "Redis's default is 2.",
  },
  {
    name: "search-max-search-results",
    type: number,
    default: "1000000",
    summary: "The last match that `FT.SEARCH` can return; a larger `LIMIT` is refused.",
    differs: "Values above the default, and -1, act like the default.",
  },
  {
    name: "search-max-aggregate-results",
    type: number,
    default: String(UNLIMITED_RESULTS),
    summary:
      "The last row that `FT.AGGREGATE` can return; a larger `LIMIT` is refused. -1 is no limit.",
  },
  {
    name: "search-on-timeout",
    type: oneOf(["return", "fail", "return-strict"]),
    default: "return",
    summary: "Whether a query that reaches its `TIMEOUT` returns the hits so far, or fails.",
    differs: "`return-strict` acts like `return`.",
  },
  ...specsOf(WITHOUT_EFFECT, "accepted"),
  ...specsOf(NOT_SUPPORTED, "default"),
];
