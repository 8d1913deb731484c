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
import { type Server, startReference, startZeroHop } from "../support/servers.ts";
import { Clients, showSteps, soon } from "./clients.ts";
import { transcript } from "./known-differences.ts";
import { CLIENTS, type Step, Steps } from "./steps.ts";

const SEEDS = isLong ? 250 : 8;
const STEPS = 400;
const EVERYONE = Array.from({ length: CLIENTS }, (_, n) => n);
const SETTINGS = {
  "enable-debug-command": "yes",
  "proto-max-bulk-len": "1mb",
  "notify-keyspace-events": "EA",
};

async function compareStep(
  step: Step,
  expired: string | null,
  redis: Clients,
  ours: Clients,
): Promise<void> {
  await Promise.all(
    [redis, ours].map(async (clients) => {
      await clients.send(step, true);
      await clients.settle();
      await clients.drain();
      if (step.expires) await clients.letExpire();
    }),
  );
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

async function compareRun(seed: number, servers: readonly Server[], comparable: Command[]) {
  const [redis, ours] = await Promise.all(
    servers.map(({ address }) => Clients.at(EVERYONE.map(() => address))),
  );
  const steps = new Steps(new Random(seed), { comparable, prefixes: EVERYONE.map(() => [""]) });
  const taken: Step[] = [];
  try {
    while (taken.length < STEPS) {
      const n = taken.length;
      taken.push(n < CLIENTS ? steps.greeting(n) : steps.next((one) => redis!.isWaiting(one)));
      await compareStep(taken.at(-1)!, steps.expired, redis!, ours!);
    }
    await Promise.all([redis!.leave(), ours!.leave()]);
  } catch (error) {
    assert.fail(`${showSteps(taken)}\n${(error as Error).message}\n${seedText(seed)}`);
  } finally {
    for (const clients of [redis, ours]) clients!.close();
  }
}

for (const threads of [1, 2]) {
  test(
    `clients are sent what Redis sends, with ${threads} threads`,
    needs("redis-8"),
    async (t) => {
      const servers = [
        await startReference(SETTINGS),
        await startZeroHop({ ...SETTINGS, threads }),
      ];
      t.after(() => Promise.all(servers.map((server) => server.stop())));
      const [redis, ours] = await Promise.all(servers.map((server) => server.connect()));
      const comparable = await comparableCommands(redis!);
      for (const seed of testSeeds(SEEDS, threads * 1000)) {
        // An expired key then goes in the step that meets it.
        for (const client of [redis!, ours!])
          await client.pipeline([["DEBUG", "SET-ACTIVE-EXPIRE", 0], ["FLUSHALL"]]);
        await compareRun(seed, servers, comparable);
        assert.deepEqual(await contents(ours!), await contents(redis!), seedText(seed));
        assert.equal(show((await ours!.call("DEBUG", "HEAP-CHECK")).reply), "+OK", seedText(seed));
      }
    },
  );
}
