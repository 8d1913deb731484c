/** The calls of row `width`: some of each family, as words and as a typed method. */
import type { RedisClientType } from "redis";
import type { ClusterClient } from "../src/entries/client.ts";
import type { Store } from "../src/entries/index.ts";

export type Size = { readonly name: string; readonly bytes: number; readonly count: number };

export type Call = {
  readonly words: string[];
  readonly writes: boolean;
  typed(by: Store | ClusterClient): unknown;
  /** node-redis's method, where that has more to do than to send the words. */
  readonly peer?: ((by: RedisClientType) => unknown) | undefined;
};

export const SIZES: readonly Size[] = [
  { name: "small", bytes: 40, count: 8 },
  { name: "large", bytes: 30_000, count: 400 },
];

const SCRIPT = "return redis.call('GET', KEYS[1])";

const item = (n: number): string => `item:${(n * 7919).toString(36)}`;

function write(typed: Call["typed"], ...words: string[]): Call {
  return { typed, words, writes: true };
}

function read(typed: Call["typed"], ...words: string[]): Call {
  return { typed, words, writes: false };
}

type Data = Readonly<Record<"fields", Record<string, string>>> & {
  items: string[];
  vector: number[];
};

function peerOf(name: string, { fields, items, vector }: Data): Call["peer"] {
  const members = items.map((value, n) => ({ value, score: n / 4 }));
  const peers: Record<string, Call["peer"]> = {
    MSET: (by) => by.mSet(fields),
    MGET: (by) => by.mGet(items),
    HSET: (by) => by.hSet("hash", fields),
    HGETALL: (by) => by.hGetAll("hash"),
    SADD: (by) => by.sAdd("set", items),
    ZADD: (by) => by.zAdd("zset", members),
    ZRANGE: (by) => by.zRangeWithScores("zset", 0, -1),
    XADD: (by) => by.xAdd("log", "*", fields, { TRIM: { strategy: "MAXLEN", threshold: 10 } }),
    XRANGE: (by) => by.xRange("stream", "-", "+"),
    "JSON.SET": (by) => by.json.set("json", "$", fields),
    "JSON.GET": (by) => by.json.get("json"),
    "TS.RANGE": (by) => by.ts.range("series", "-", "+"),
    VADD: (by) => by.vAdd("vectors", vector, "a"),
  };
  return peers[name];
}

/** Each write comes before the reads of its key, and leaves the same data when it is repeated. */
export function callsOf({ bytes, count }: Size): Call[] {
  const value = "v".repeat(bytes);
  const items = Array.from({ length: count }, (_, n) => item(n));
  const fields = Object.fromEntries(items.map((item) => [item, `${item} of a user`]));
  const pairs = Object.entries(fields).flat();
  const scores = Object.fromEntries(items.map((item, n) => [item, n / 4]));
  const scored = items.flatMap((item, n) => [String(n / 4), item]);
  const vector = items.map((_, n) => Math.sin(n + 1));
  const components = ["VALUES", String(count), ...vector.map(String)];
  return [
    write((by) => by.set("string", value, { EX: 9000 }), "SET", "string", value, "EX", "9000"),
    read((by) => by.get("string"), "GET", "string"),
    read((by) => by.bitcount("string"), "BITCOUNT", "string"),
    write((by) => by.incr("counter"), "INCR", "counter"),
    write((by) => by.mset(fields), "MSET", ...pairs),
    read((by) => by.mget(items), "MGET", ...items),
    read((by) => by.exists(items), "EXISTS", ...items),
    write((by) => by.hset("hash", fields), "HSET", "hash", ...pairs),
    read((by) => by.hgetall("hash"), "HGETALL", "hash"),
    write((by) => by.lset("list", -1, "last"), "LSET", "list", "-1", "last"),
    read((by) => by.lrange("list", 0, -1), "LRANGE", "list", "0", "-1"),
    write((by) => by.sadd("set", items), "SADD", "set", ...items),
    read((by) => by.smembers("set"), "SMEMBERS", "set"),
    write((by) => by.zadd("zset", scores), "ZADD", "zset", ...scored),
    read(
      (by) => by.zrange("zset", 0, -1, { WITHSCORES: true }),
      "ZRANGE",
      "zset",
      "0",
      "-1",
      "WITHSCORES",
    ),
    write(
      (by) => by.xadd("log", fields, { MAXLEN: 10 }),
      "XADD",
      "log",
      "MAXLEN",
      "10",
      "*",
      ...pairs,
    ),
    read((by) => by.xrange("stream"), "XRANGE", "stream", "-", "+"),
    read((by) => by.geohash("places", items), "GEOHASH", "places", ...items),
    write((by) => by.pfadd("visitors", items), "PFADD", "visitors", ...items),
    write((by) => by.arset("array", 0, items), "ARSET", "array", "0", ...items),
    read(
      (by) => by.argetrange("array", 0, count - 1),
      "ARGETRANGE",
      "array",
      "0",
      String(count - 1),
    ),
    write((by) => by.jsonSet("json", "$", fields), "JSON.SET", "json", "$", JSON.stringify(fields)),
    read((by) => by.jsonGet("json"), "JSON.GET", "json"),
    write((by) => by.bfMadd("filter", items), "BF.MADD", "filter", ...items),
    read((by) => by.tsRange("series", "-", "+"), "TS.RANGE", "series", "-", "+"),
    write((by) => by.vadd("vectors", "a", vector), "VADD", "vectors", ...components, "a"),
    read((by) => by.runScript(SCRIPT, ["string"]), "EVAL", SCRIPT, "1", "string"),
    read((by) => by.publish("news", value), "PUBLISH", "news", value),
  ].map((call) => ({ ...call, peer: peerOf(call.words[0]!, { fields, items, vector }) }));
}

/** The keys that no call makes. */
export function fixtureOf({ count }: Size): string[][] {
  const numbers = Array.from({ length: count }, (_, n) => n);
  return [
    ["FLUSHALL"],
    ["RPUSH", "list", ...numbers.map(item)],
    ["GEOADD", "places", ...numbers.flatMap((n) => [`${n / 10}`, `${n / 20}`, item(n)])],
    ...numbers.map((n) => ["XADD", "stream", `${n + 1}-0`, "user", item(n), "action", "click"]),
    ...numbers.map((n) => ["TS.ADD", "series", `${1000 * n}`, `${n / 4}`]),
  ];
}
