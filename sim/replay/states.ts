/**
 * What the replay property knows of each group of commands: the states in which a key can be, and
 * values that make a call valid. The commands and their arguments come from the command table.
 */
import type { Group } from "../../src/commands/core/flags.ts";

export type Fixture = {
  /** Each state is a list of calls in which K is the key. A key can also be missing. */
  readonly states: readonly (readonly string[])[];
  /** Usual values of arguments by their names, where those of the fuzzer make no valid call. */
  readonly values?: Readonly<Record<string, readonly string[]>>;
  /** Valid calls that are always sent, since chance would seldom make them. */
  readonly calls?: readonly string[];
};

const INT64_MAX = "9223372036854775807";
const LAST_ID = "18446744073709551615-18446744073709551615";
const FAR = "4000000000000";
const STREAM = [
  ...["1-1", "2-1", "3-1", "3-2"].map((id) => `XADD K ${id} a 1`),
  "XGROUP CREATE K a 0",
  "XREADGROUP GROUP a a COUNT 3 STREAMS K >",
];
const FIELDS = ["a", "b", "c"];
const DOCUMENT = '{"n":1,"s":"a","t":true,"l":[1,2,3],"o":{"n":2,"l":[],"s":5}}';
const INDEX = "FT.CREATE K PREFIX 1 K SCHEMA a TAG";
const LIBRARY = "#!lua\tname=lib\nredis.register_function('f',function()end)";

export const FIXTURES: Readonly<Partial<Record<Group, Fixture>>> = {
  string: {
    states: [["SET K 1"], [`SET K a PXAT ${FAR}`], [`SET K ${INT64_MAX}`], ["SET K 1e308"]],
    calls: ["DELIFEQ K 1"],
  },
  bitmap: {
    states: [["SET K abc"]],
    calls: ["BITFIELD K OVERFLOW FAIL INCRBY u8 0 200 SET i8 8 1"],
  },
  generic: { states: [["SET K 1"], ["RPUSH K 2 1 a", `PEXPIREAT K ${FAR}`], ["SADD K 2 1"]] },
  hash: {
    states: [
      ["HSET K a 1 b 2 c x"],
      [`HSET K a ${INT64_MAX} b 1e308 c 1`, `HPEXPIREAT K ${FAR} FIELDS 3 a b c`],
    ],
    values: { field: FIELDS },
  },
  list: {
    states: [["RPUSH K a"], ["RPUSH K a b c d 1 2 a"]],
    values: { element: FIELDS, pivot: FIELDS },
    calls: ["LMOVEM K K LEFT RIGHT COUNT 3 OBO", "BLMOVEM K K RIGHT LEFT 1 EXACTLY 2 BULK"],
  },
  array: {
    states: [["ARSET K 0 a 1 2.5", "ARSET K 18446744073709551614 b"], ["ARRING K 3 a b c d"]],
    calls: ["ARRING K 2 a b c", "ARRING K 5 a", "ARSEEK K 18446744073709551615"],
  },
  set: { states: [["SADD K 1 2"], ["SADD K a b c d 1"]], values: { member: FIELDS } },
  "sorted-set": {
    states: [["ZADD K 0 a 0 b 0 c"], ["ZADD K -inf a 1 b inf c 2.5 d"]],
    values: { member: FIELDS },
  },
  geo: {
    states: [["GEOADD K 1 1 a 2 2 b 180 85 c"]],
    values: { member: FIELDS },
    calls: ["GEORADIUS K 1 1 500 km COUNT 2 STORE K", "GEORADIUSBYMEMBER K a 500 km STOREDIST K"],
  },
  hyperloglog: { states: [["PFADD K a b"], ["SET K HYLL"]], values: { subcommand: ["TODENSE"] } },
  stream: {
    states: [STREAM, [...STREAM, `XADD K ${LAST_ID} a 1`], [...STREAM, "XDEL K 1-1 2-1"]],
    values: { "min-idle-time": ["0"], threshold: ["1", "2"], "stream-id": ["1-1"] },
    calls: ["XREADGROUP GROUP a b COUNT 2 STREAMS K >", "XAUTOCLAIM K a b 0 0 COUNT 2"],
  },
  json: {
    states: [
      [`JSON.SET K $ ${DOCUMENT}`],
      [`JSON.SET K $ ${DOCUMENT.replace("2,", `1e308,`).replace("1,", `${INT64_MAX},`)}`],
    ],
    values: {
      path: ["$", "$..n", "$..l", "$..s", "$..*", ".t", ".l", "$.new"],
      value: ["2", '"x"', '{"n":null}'],
    },
  },
  bf: {
    states: [
      ["BF.RESERVE K 0.01 2 NONSCALING", "BF.ADD K x"],
      ["BF.RESERVE K 0.01 1 NONSCALING", "BF.ADD K x"],
      ["BF.RESERVE K 0.01 1 EXPANSION 2000000000", "BF.ADD K x"],
      ["BF.ADD K x"],
    ],
    calls: ["BF.MADD K a b c"],
    values: { error: ["0.1"], error_rate: ["0.1"], iterator: ["2"], data: ["a"] },
  },
  cf: {
    states: [
      ["CF.RESERVE K 4 EXPANSION 0", "CF.INSERT K ITEMS a a a b b c"],
      ["CF.RESERVE K 2 BUCKETSIZE 1 EXPANSION 1", `CF.INSERT K ITEMS${" a".repeat(70)}`],
      ["CF.ADD K a"],
    ],
    values: { item: FIELDS, capacity: ["16"], iterator: ["2"], data: ["a"] },
  },
  cms: {
    states: [["CMS.INITBYDIM K 4 2"], ["CMS.INITBYDIM K 4 2", "CMS.INCRBY K a 4294967294"]],
    calls: ["CMS.INCRBY K b 1 a 5 c 1"],
    values: { item: FIELDS, error: ["0.5"], probability: ["0.5"] },
  },
  topk: {
    states: [["TOPK.RESERVE K 2"], ["TOPK.RESERVE K 1 1 1 0.9", "TOPK.INCRBY K a 5"]],
    calls: ["TOPK.INCRBY K a 1 b 2 c 3"],
    values: { decay: ["0.9"] },
  },
  tdigest: {
    states: [["TDIGEST.CREATE K COMPRESSION 1", "TDIGEST.ADD K 1 2 3 1e308"], ["TDIGEST.CREATE K"]],
  },
  vectorset: {
    states: [
      ["VADD K VALUES 2 1 2 a"],
      ["VADD K VALUES 2 1 2 a SETATTR 1", "VADD K VALUES 2 0 0 b"],
    ],
    values: { element: FIELDS },
    calls: [
      "VADD K VALUES 2 3 inf c",
      "VADD K REDUCE 1 VALUES 2 1 2 a BIN",
      "VADD K FP32 12345678 a",
    ],
  },
  timeseries: {
    states: [
      ["TS.CREATE K", "TS.CREATE K:sum"],
      ["TS.ADD K 1 1 RETENTION 100 IGNORE 1 1 LABELS a b", "TS.ADD K 200 nan"],
      [
        ...["TS.CREATE K CHUNK_SIZE 48 ENCODING UNCOMPRESSED", "TS.CREATE K:sum"],
        "TS.CREATERULE K K:sum AGGREGATION twa 10",
        "TS.MADD K 1 1 K 2 2 K 11 3 K 12 4 K 25 5",
      ],
    ],
    calls: [
      "TS.ADD K * 1 LABELS a b",
      "TS.ADD K 2 7 ON_DUPLICATE SUM",
      "TS.MADD K 30 1 K 3 2 K:sum * 1",
      "TS.INCRBY K 1.5 TIMESTAMP 25",
      "TS.DEL K 2 25",
      "TS.CREATERULE K K:sum AGGREGATION sum 10 3",
      "TS.DELETERULE K K:sum",
    ],
  },
  search: {
    states: [
      [INDEX, "HSET K a x"],
      [INDEX.replace(" K ", " K:i "), "FT.ALIASADD K K:i"],
    ],
    calls: [
      ...["FT.CREATE", "FT._CREATEIFNX"].map((name) => `${name} K ON HASH SCHEMA a TAG b TEXT`),
      ...["FT.ALTER", "FT._ALTERIFNX"].map((name) => `${name} K SCHEMA ADD b TEXT c NUMERIC`),
      ...["FT.ALIASADD", "FT._ALIASADDIFNX", "FT.ALIASUPDATE"].map((name) => `${name} K:new K`),
      ...["FT.DROPINDEX", "FT._DROPINDEXIFX"].map((name) => `${name} K DD`),
      ...["FT.DROP K", "FT.DROP K KEEPDOCS"],
      ...["FT.ALIASDEL K", "FT._ALIASDELIFX K"],
    ],
  },
  scripting: {
    states: [["FUNCTION FLUSH"], [`FUNCTION LOAD REPLACE ${LIBRARY}`]],
    values: { "library-name": ["lib"], "function-code": [LIBRARY] },
  },
  server: { states: [["SET K 1"]], values: { index1: ["0"], index2: ["1"] } },
};
