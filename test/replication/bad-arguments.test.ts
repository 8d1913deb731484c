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
import { startReference, startZeroHop } from "../support/servers.ts";
import { digests, figure, follow } from "./support.ts";

const SEED = testSeed(1);
/** Only Valkey has the first. The others would remove the keys of all earlier commands. */
const LEFT_OUT = ["delifeq", "flushall", "flushdb"];
const END = "end of the requests";

/** Redis's digest takes a step for every gap, so arrays are compared by their elements. */
const EACH_ARRAY = `local found = {}
  for db = 0, 15 do
    redis.call('SELECT', db)
    local keys = redis.call('KEYS', '*')
    for _, key in ipairs(keys) do
      if redis.call('TYPE', key).ok == 'array' then
        found[#found + 1] = cjson.encode({ db, key, redis.call(ARGV[1], key, unpack(ARGV, 2)) })
      end
    end
  end
  return table.concat(found, '\\n')`;

async function arraysOf(client: RespClient): Promise<string[]> {
  const { raw } = await client.call("EVAL", EACH_ARRAY, 0, "ARSCAN", 0, `${2n ** 64n - 2n}`);
  return raw.toString("latin1").split(/\r?\n/).sort();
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
  for (let last = replies.at(-1)!; !last.raw.includes(END); ) last = await client.next();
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
    await primary.call("EVAL", EACH_ARRAY, 0, "DEL");
    await primary.call("WAIT", 2, 0);
    const [theirs, ours] = await digests(control, replica);
    assert.equal(await figure(replica, "unexpected_error_replies"), "0", servers[1].output());
    assert.equal(await figure(primary, "sync_full"), "2");
    assert.equal(ours, theirs);
  },
);
