/**
 * Redis's own stream of writes with bad arguments replays on a replica, to the same data as on a
 * replica of Redis. The primary can differ from both: it does not propagate a BITFIELD that
 * creates or extends its key while all of its writes overflow.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WRITES } from "../../sim/replay/bad-calls.ts";
import { requestsFor } from "../../sim/replay/requests.ts";
import type { Request } from "../../src/testing/exchange.ts";
import { needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { textOf } from "../support/resp-parser.ts";
import { startReference, startZeroHop } from "../support/servers.ts";
import { digests, figure, follow } from "./support.ts";

const SEED = testSeed(1);
/** Only Valkey has the first. The others would remove the keys of all earlier commands. */
const LEFT_OUT = ["delifeq", "flushall", "flushdb"];
const END = "end of the requests";

/** Runs a command on each key of a type whose name matches a pattern. */
const EACH_KEY = `local found = {}
  for db = 0, 15 do
    redis.call('SELECT', db)
    local keys = redis.call('KEYS', ARGV[2])
    for _, key in ipairs(keys) do
      if redis.call('TYPE', key).ok == ARGV[1] then
        found[#found + 1] = cjson.encode({ db, key, redis.call(ARGV[3], key, unpack(ARGV, 4)) })
      end
    end
  end
  return table.concat(found, '\\n')`;
const ARRAYS = ["array", "*"];
const PLACES = ["zset", "*}geo*"];

async function eachKey(client: RespClient, ...words: string[]): Promise<string[]> {
  const { reply } = await client.call("EVAL", EACH_KEY, 0, ...words);
  return textOf(reply).split("\n").sort();
}

/** Redis's digest takes a step for every gap, so arrays are compared by their elements. */
function arraysOf(client: RespClient): Promise<string[]> {
  return eachKey(client, ...ARRAYS, "ARSCAN", "0", `${2n ** 64n - 2n}`);
}

/** The last bit of a stored distance depends on the math library, so fractions are rounded. */
async function placesOf(client: RespClient): Promise<string[]> {
  const lines = await eachKey(client, ...PLACES, "ZRANGE", "0", "-1", "WITHSCORES");
  const rounded = (text: string): string => Number(text).toPrecision(12);
  return lines.map((line) => line.replace(/\d+\.\d+(?:e[-+]\d+)?/g, rounded));
}

/** Redis leaves a set's members with equal weights in the set's own order, which is undefined. */
function withoutTiedSets(requests: readonly Request[]): Request[] {
  const sets = new Set(requests.filter(([name]) => name === "SADD").map(([, key]) => key));
  return requests.filter((words) => {
    const at = words.indexOf("sort");
    return at < 0 || !(sets.has(words[at + 1]) && words.includes("BY") && words.includes("ALPHA"));
  });
}

/** Replies cannot be counted: Redis answers a SET with GET and a malformed digest twice. */
async function sendAll(client: RespClient, requests: readonly Request[]): Promise<void> {
  const replies = await client.pipeline(
    [...requests, ["ECHO", END]].map((words) => words.map((w) => Buffer.from(`${w}`, "latin1"))),
  );
  for (let last = replies.at(-1)!; !last.raw.includes(END);) last = await client.next();
}

test(
  `a replica follows Redis through every write (${seedText(SEED)})`,
  needs("redis-8"),
  async (t) => {
    const options = { "enable-debug-command": "yes", "repl-diskless-sync-delay": 0 };
    const servers = await Promise.all([
      startReference({ ...options, "proto-max-bulk-len": 1 << 20 }),
      startZeroHop(options),
      startReference(options),
    ]);
    t.after(() => Promise.all(servers.map((server) => server.stop())));
    const [primary, replica] = [await servers[0].connect(), await servers[1].connect()];
    const control = await servers[2].connect();
    await follow(replica, servers[0]);
    await follow(control, servers[0]);
    const commands = WRITES.filter(
      ({ name, spec }) => !spec.flags.includes("module") && !LEFT_OUT.includes(name),
    );
    await sendAll(primary, withoutTiedSets(requestsFor(new Random(SEED), commands)));
    await primary.call("WAIT", 2, 0);
    const arrays = await arraysOf(primary);
    assert.ok(arrays.length > 10, `${arrays}`);
    assert.deepEqual(await arraysOf(replica), arrays);
    const places = await placesOf(control);
    assert.ok(places.length > 10, `${places}`);
    assert.deepEqual(await placesOf(replica), places);
    for (const keys of [ARRAYS, PLACES]) await eachKey(primary, ...keys, "DEL");
    await primary.call("WAIT", 2, 0);
    const [theirs, ours] = await digests(control, replica);
    assert.equal(await figure(replica, "unexpected_error_replies"), "0", servers[1].output());
    assert.equal(await figure(primary, "sync_full"), "2");
    assert.equal(ours, theirs);
  },
);
