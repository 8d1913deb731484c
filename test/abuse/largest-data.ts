/**
 * For `capped-commands.test.ts`: large values of each type, and the arguments that reach all of
 * one.
 */
import { createHash } from "node:crypto";

export type Dataset = {
  readonly title: string;
  /** The groups of the command table that work on it. */
  readonly groups: readonly string[];
  /** Calls before and after the growth. */
  readonly before?: readonly string[];
  readonly after?: readonly string[];
  /** The arguments of a `redis.call` that adds part `i`. It repeats until the data is large. */
  readonly add?: string;
  /** Arguments by name. Each variant is used. */
  readonly values?: Readonly<Record<string, readonly string[]>>;
  /** Calls that the grammar cannot produce. */
  readonly calls?: readonly string[];
};

export const DATA_BYTES: number = 16 << 20;
export const MOST = "2000000000";

export const SCRIPT = "return redis.call('KEYS', '*')";
export const LIBRARY: string = `#!lua name=all
redis.register_function{
  function_name = 'keys', flags = {'no-writes'}, callback = function() ${SCRIPT} end
}`;

const TEXT = "string.rep('x', 20) .. i";
const PLANET = { radius: ["30000"], width: ["50000"], height: ["50000"], unit: ["km"] };
const SERIES = {
  "from-timestamp": ["0"],
  "to-timestamp": ["9000000000000"],
  timestamp: ["8000000000000"],
  filter: ["all=1"],
  label: ["all", "own"],
  reducer: ["avg"],
  aggregators: ["avg"],
  "start-mid-or-end": ["+"],
  size: ["1048576"],
  "retention-period": ["0"],
  min: ["0"],
  max: [MOST],
};
const ITEM = `'{"n":1,"b":true,"l":[1,2],"s":"${"x".repeat(200)}"}'`;
const AGGREGATE = "FT.AGGREGATE idx *";

export const DATASETS: readonly Dataset[] = [
  {
    title: "a long string",
    groups: ["string", "bitmap"],
    before: [`SETRANGE k ${DATA_BYTES} x`],
    values: { end: ["-1"], offset: ["1", "125000000", "500000000"], encoding: ["u8"] },
    calls: [
      "LCS to k",
      "BITOP NOT to k",
      ...["INCR", "DECR", "INCREX"].map((name) => `${name} to`),
    ],
  },
  {
    title: "a HyperLogLog",
    groups: ["hyperloglog"],
    before: ["PFADD k a"],
    values: { subcommand: ["GETREG"] },
  },
  { title: "a hash", groups: ["hash"], add: `'HSET', 'k', i, ${TEXT}` },
  {
    title: "a list",
    groups: ["list"],
    add: `'RPUSH', 'k', ${TEXT}, i, i`,
    values: { stop: ["-1", "1"] },
  },
  { title: "a set", groups: ["set"], add: `'SADD', 'k', ${TEXT}` },
  {
    title: "a sorted set",
    groups: ["sorted-set", "geo"],
    add: "'GEOADD', 'k', i % 170, i % 79, i",
    values: { ...PLANET, aggregate: ["SUM"], min: ["-inf", "-"], max: ["+inf", "+"], stop: ["-1"] },
  },
  {
    title: "a stream",
    groups: ["stream"],
    add: `'XADD', 'k', i, 'f', ${TEXT} .. ${TEXT}`,
    after: ["XGROUP CREATE k 1 0", "XREADGROUP GROUP 1 1 COUNT 50000 STREAMS k >"],
    values: {
      start: ["-"],
      end: ["+"],
      id: ["0", ">"],
      "min-idle-time": ["0"],
      "last-id": [MOST],
      milliseconds: ["1"],
    },
    calls: ["XGROUP CREATE k new 0", "XADD k * f v"],
  },
  {
    title: "an array",
    groups: ["array"],
    add: `'ARINSERT', 'k', ${TEXT}`,
    values: { end: ["999999", MOST], size: ["999999"], pattern: ["x*"] },
  },
  {
    title: "a JSON document",
    groups: ["json"],
    before: ['JSON.SET k $ {"a":[]}'],
    add: `'JSON.ARRAPPEND', 'k', '.a', ${Array(20).fill(ITEM)}`,
    values: { path: ["$..*", "$.a[*].n", "$.a"], value: ["1", '"x"'], stop: ["-2"] },
  },
  {
    title: "a vector set",
    groups: ["vectorset"],
    add: "'VADD', 'k', 'VALUES', 2, i % 997, i % 991, i, 'M', 4, 'EF', 4, 'SETATTR', '{\"a\":\"' .. string.rep('x', 600) .. '\"}'",
    values: { start: ["-"], end: ["+"], json: ["{}"], expression: [".a"] },
    calls: [
      "VADD k VALUES 2 1 1 new M 4 EF 1000000",
      `VSIM k ELE 1 COUNT ${MOST} TRUTH WITHATTRIBS`,
    ],
  },
  {
    title: "a Bloom filter",
    groups: ["bf"],
    before: [`BF.RESERVE k 0.001 ${DATA_BYTES / 2}`],
    calls: ["BF.RESERVE to 0.001 200000000"],
  },
  {
    title: "a Cuckoo filter",
    groups: ["cf"],
    before: [`CF.RESERVE k ${DATA_BYTES}`],
    calls: ["CF.RESERVE to 200000000"],
  },
  {
    title: "a count-min sketch",
    groups: ["cms"],
    before: [`CMS.INITBYDIM k ${DATA_BYTES / 16} 4`],
    calls: ["CMS.INITBYDIM to 20000000 4", "CMS.INITBYPROB to 0.0000001 0.1", "CMS.MERGE k 2 k k"],
  },
  {
    title: "a top-k list",
    groups: ["topk"],
    before: ["TOPK.RESERVE k 75000 350000 5 0.9"],
    calls: ["TOPK.RESERVE to 1000000 9000000 5 0.9"],
  },
  {
    title: "a t-digest",
    groups: ["tdigest"],
    before: [
      "TDIGEST.CREATE k COMPRESSION 100000",
      `TDIGEST.ADD k ${[...Array(100_000).keys()].join(" ")}`,
    ],
    values: { compression: ["100000"], low_cut_quantile: ["0"] },
    calls: ["TDIGEST.CREATE to COMPRESSION 100000"],
  },
  {
    title: "long time series",
    groups: ["timeseries"],
    before: [
      "TS.CREATE k LABELS all 1 own 1",
      "EVAL for\ti=1,75000\tdo\tredis.call('TS.ADD','k',i*1000,i%50)end 0",
    ],
    add: "'COPY', 'k', i",
    values: SERIES,
    calls: [
      "TS.RANGE k - + AGGREGATION avg 20 EMPTY",
      "TS.MRANGE - + FILTER all=1 GROUPBY all REDUCE avg",
      "TS.CREATE to",
      "TS.CREATERULE k 1 AGGREGATION avg 9",
      "TS.DELETERULE k 1",
    ],
  },
  {
    title: "many time series",
    groups: ["timeseries"],
    before: ["TS.ADD k 1 1"],
    add: "'TS.ADD', i, i, i, 'LABELS', 'all', 1, 'own', i",
    values: SERIES,
    calls: [
      "TS.MRANGE - + FILTER all=1 GROUPBY own REDUCE avg",
      "TS.CREATE to",
      "TS.CREATERULE k 1 AGGREGATION avg 9",
      "TS.DELETERULE k 1",
    ],
  },
  {
    title: "an index",
    groups: ["search"],
    before: [
      "FT.CREATE idx PREFIX 1 d: SCHEMA n NUMERIC g TAG t TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
    ],
    add: "'HSET', 'd:' .. i, 'n', i, 'g', i, 't', 'word w' .. i, 'v', 'AAAABBBB'",
    values: {
      index: ["idx"],
      query: ["word"],
      num: ["1000000"],
      count: ["1"],
      field: ["n"],
      property: ["@n"],
      "property-or-order": ["@n"],
    },
    calls: [
      `${AGGREGATE} GROUPBY 1 @n REDUCE COUNT 0 REDUCE AVG 1 @n REDUCE TOLIST 1 @t LIMIT 0 10`,
      `${AGGREGATE} GROUPBY 0 REDUCE COUNT_DISTINCT 1 @t REDUCE QUANTILE 2 @n 0.5`,
      `${AGGREGATE} LOAD * WITHCURSOR COUNT 100 MAXIDLE 1`,
      `${AGGREGATE} LOAD * SORTBY 1 @t MAX 1000000`,
      "FT.SEARCH idx word HIGHLIGHT SORTBY t LIMIT 0 1000000",
      "FT.SEARCH idx *=>[KNN\t1000000\t@v\t$v] PARAMS 2 v AAAABBBB LIMIT 0 1000000 DIALECT 2",
      "FT.HYBRID idx SEARCH word VSIM @v $v KNN 2 K 1000000 COMBINE RRF 2 WINDOW 1000000 LOAD * LIMIT 0 1000000 PARAMS 2 v AAAABBBB",
      "FT.TAGVALS idx g",
      "FT.CREATE other PREFIX 1 d: SCHEMA t TEXT",
      "FT.ALTER idx SCHEMA ADD more TAG",
    ],
  },
  {
    title: "many keys",
    groups: ["generic", "server", "connection", "transactions", "pubsub", "scripting", "cluster"],
    before: ["SET k 1", "SCRIPT LOAD $script", "FUNCTION LOAD $library"],
    add: `'SET', ${TEXT} .. ${TEXT} .. ${TEXT}, i`,
    values: {
      script: ["$script"],
      sha1: [createHash("sha1").update(SCRIPT).digest("hex")],
      function: ["keys"],
      "function-code": ["$library"],
      "serialized-value": ["$compressed"],
      ttl: ["0"],
      milliseconds: ["100000000"],
      section: ["everything"],
    },
    calls: [
      "DEBUG DIGEST",
      "FUNCTION RESTORE $libraries REPLACE",
      "CLUSTER SYNCSLOTS CONF",
      "HOTKEYS START METRICS 1 CPU",
    ],
  },
];
