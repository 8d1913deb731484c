/**
 * Several clients mix all features, one step at a time, on our server and on Redis. After each
 * step, every client must have been sent the same by both. So the same step wakes it, too.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "../../src/commands/core/command.ts";
import { comparableCommands, contents } from "../fuzz/comparable.ts";
import { isLong, needs } from "../support/environment.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { show } from "../support/resp-parser.ts";
import { startReference, startZeroHop } from "../support/servers.ts";
import { Clients, showSteps, soon } from "./clients.ts";
import { hasMissedWakeUp, transcript } from "./known-differences.ts";
import { CLIENTS, type Step, Steps } from "./steps.ts";

const SEEDS = isLong ? 250 : 8;
const STEPS = 400;
const EVERYONE = Array.from({ length: CLIENTS }, (_, n) => n);
const SETTINGS = {
  "enable-debug-command": "yes",
  "proto-max-bulk-len": "1mb",
  "notify-keyspace-events": "EA",
};

async function take(step: Step, clients: Clients): Promise<void> {
  await clients.send(step, true);
  await clients.settle();
  await clients.drain();
  if (step.expires) await clients.letExpire();
}

async function compareHeard(redis: Clients, ours: Clients, expired: string | null): Promise<void> {
  for (const n of EVERYONE) {
    const expected = redis.heard(n).splice(0);
    const wanted = transcript(expected, expired);
    const actual = () => transcript(ours.heard(n), expired, expected);
    // Another thread may still be writing.
    const late = await soon(`client ${n} is sent as much as by Redis`, async () => {
      return actual().length >= wanted.length || ours.drain().then(() => false);
    }).catch((error: Error) => error.message);
    assert.deepEqual(actual(), wanted, late ?? `client ${n}`);
    ours.heard(n).length = 0;
  }
}

/** Returns false if a known difference has ended the run. */
async function compareRun(seed: number, redis: Clients, ours: Clients, comparable: Command[]) {
  const steps = new Steps(new Random(seed), { comparable, prefixes: EVERYONE.map(() => [""]) });
  const taken: Step[] = [];
  try {
    let isComparable = true;
    for (let n = 0; n < STEPS && isComparable; n++) {
      const step = n < CLIENTS ? steps.greeting(n) : steps.next((one) => redis.isWaiting(one));
      taken.push(step);
      await Promise.all([take(step, redis), take(step, ours)]);
      isComparable = !(await hasMissedWakeUp(step, redis));
      if (isComparable) await compareHeard(redis, ours, steps.expired);
    }
    await Promise.all([redis.leave(), ours.leave()]);
    return isComparable;
  } catch (error) {
    throw new Error(`${showSteps(taken)}\n${(error as Error).message}\n${seedText(seed)}`);
  } finally {
    for (const clients of [redis, ours]) clients.close();
  }
}

for (const threads of [1, 2]) {
  test(`clients hear what Redis tells, with ${threads} threads`, needs("redis-8"), async (t) => {
    const servers = [await startReference(SETTINGS), await startZeroHop({ ...SETTINGS, threads })];
    t.after(() => Promise.all(servers.map((server) => server.stop())));
    const [redis, ours] = [await servers[0]!.connect(), await servers[1]!.connect()];
    const comparable = await comparableCommands(redis);
    const clientsOf = (n: number) => Clients.at(EVERYONE.map(() => servers[n]!.address));
    let whole = 0;
    for (const seed of testSeeds(SEEDS, threads * 1000)) {
      // An expired key then goes in the step that meets it.
      for (const client of [redis, ours])
        await client.pipeline([["DEBUG", "SET-ACTIVE-EXPIRE", 0], ["FLUSHALL"]]);
      if (!(await compareRun(seed, await clientsOf(0), await clientsOf(1), comparable))) continue;
      whole++;
      assert.deepEqual(await contents(ours), await contents(redis), seedText(seed));
      assert.equal(show((await ours.call("DEBUG", "HEAP-CHECK")).reply), "+OK", seedText(seed));
    }
    t.diagnostic(`${whole} of ${SEEDS} runs were compared to their end`);
    assert.ok(whole > SEEDS / 2);
  });
}
