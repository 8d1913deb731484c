/** Row `commands`: CPU per command of every type. */
import { createHash } from "node:crypto";
import { besideRedis, cpuUsOf, pairCells, type Target } from "../measure.ts";
import { runWords } from "../redis-benchmark.ts";
import { progress, type Row } from "../row.ts";

const SCRIPT =
  "local v = redis.call('get', KEYS[1]) local n = 0 for i = 1, 20 do n = n + i end return redis.call('set', KEYS[1], n)";

/**
 * The default list of redis-benchmark and some more. Each pop follows its pushes. "#" is a random
 * number; the second column says how many plain requests one of these stands for.
 */
const REQUESTS: readonly (readonly [words: string, weight?: number])[] = [
  ["PING"],
  ["SET key:# xxx"],
  ["GET key:#"],
  ["INCR counter:#"],
  ["LPUSH list xxx"],
  ["RPUSH list xxx"],
  ["LRANGE list 0 99", 10],
  ["LRANGE list 0 299", 30],
  ["LRANGE list 0 599", 60],
  ["LINDEX list 500"],
  ["LPOP list"],
  ["RPOP list"],
  ["SADD set element:#"],
  ["SISMEMBER set element:#"],
  ["SPOP set"],
  ["HSET hash element:# xxx"],
  ["HGET hash element:#"],
  ["ZADD zset # element:#", 2],
  ["ZRANK zset element:#", 2],
  ["ZRANGE zset 500 509", 2],
  ["ZRANGEBYSCORE zset # +inf LIMIT 0 10", 4],
  ["ZPOPMIN zset"],
  ["XADD stream * field xxx", 2],
  ["XRANGE stream - + COUNT 10", 8],
  [`MSET${" key:# xxx".repeat(10)}`, 8],
  [`MGET${" key:#".repeat(10)}`, 5],
  [`SET large:# ${"x".repeat(1024)}`, 2],
  ["GET large:#", 2],
  [`EVALSHA ${createHash("sha1").update(SCRIPT).digest("hex")} 1 key:#`, 4],
];

/** What these take is put back before each run, else they would find nothing. */
const REFILLS: Readonly<Record<string, string>> = {
  SPOP: "SADD set element:#",
  ZPOPMIN: "ZADD zset # element:#",
};

function nameOf(words: string): string {
  return words
    .replace(/( key:#(?: xxx)?)\1{9}/, ", 10 keys")
    .replace(/ large:#.*/, ", 1 KiB")
    .replace(/ [0-9a-f]{40} .*/, "")
    .replace(/ \w*:?#| (?:xxx|list|hash|z?set|stream)\b/g, " ")
    .replace(/ +/g, " ")
    .trim();
}

export const commands: Row = {
  name: "commands",
  summary: "CPU per command of all types and of a script beside redis-server, pipeline 16",
  defaults: { pairs: 3, seconds: 0.4 },
  run: (options) =>
    besideRedis(options, 1, async (targets, cores) => {
      for (const { control } of targets) await control.call("SCRIPT", "LOAD", SCRIPT);
      const rows: string[][] = [];
      for (const [words, weight = 1] of REQUESTS) {
        progress(nameOf(words));
        const requests = options.smoke ? 800 : Math.ceil((options.seconds * 1e6) / weight);
        const once = async (target: Target): Promise<number> => {
          const plan = { port: target.server.port, requests, keys: options.keys[0]!, cores };
          const refill = REFILLS[words.split(" ")[0]!];
          if (refill !== undefined) await runWords({ ...plan, keys: 1e9 }, refill);
          return (await cpuUsOf(target, () => runWords(plan, words))) / requests;
        };
        rows.push([nameOf(words), ...(await pairCells(options, targets, once))]);
      }
      const columns = ["command", "us/cmd", "redis us/cmd", "ratio"];
      return {
        title: "CPU per command beside redis-server: one thread, pipeline 16",
        columns,
        rows,
        notes: [],
      };
    }),
};
