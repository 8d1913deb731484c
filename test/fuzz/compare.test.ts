/**
 * Calls made from the command table, for every type, to us and to Redis: replies are compared as
 * they come, and all keys and our heap after each round.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runBatch } from "../differential/fuzz.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { show } from "../support/resp-parser.ts";
import { startReference, startZeroHop } from "../support/servers.ts";
import { Calls } from "./calls.ts";
import { comparableCommands, contents, isComparable } from "./comparable.ts";

const ROUNDS = isLong ? 500 : 20;
const CALLS_PER_ROUND = 600;
const SETTINGS = { "enable-debug-command": "yes", "proto-max-bulk-len": "1mb" };

test("every type answers as Redis does, whatever the arguments", needs("redis-8"), async (t) => {
  const oracle = await startReference(SETTINGS);
  const subject = await startZeroHop(SETTINGS, { environment: { ZEROHOP_CHECK: "1" } });
  t.after(() => Promise.all([oracle.stop(), subject.stop()]));
  const pair = { redis: await oracle.connect(), ours: await subject.connect() };
  const commands = await comparableCommands(pair.redis);
  for (let seed = testSeed(1), round = 0; round < ROUNDS; round++, seed++) {
    const random = new Random(seed);
    const groups = ["generic", random.pick(commands).spec.group, random.pick(commands).spec.group];
    const calls = new Calls(
      random,
      commands.filter(({ spec }) => groups.includes(spec.group)),
    );
    const history = Array.from({ length: CALLS_PER_ROUND }, () => calls.next()).filter(
      isComparable,
    );
    history.unshift(["HELLO", random.pick(["2", "3"])], ["FLUSHALL"]);
    const difference = await runBatch(pair, history);
    assert.equal(difference, undefined, `${seedText(seed)}: ${JSON.stringify(difference)}`);
    assert.deepEqual(await contents(pair.ours), await contents(pair.redis), seedText(seed));
    assert.equal(show((await pair.ours.call("DEBUG", "HEAP-CHECK")).reply), "+OK", seedText(seed));
  }
});
