/**
 * Several clients mix all features, also those of chance and the clock, and often at once. The
 * primary, its replicas and its reloaded AOF must stay equal, without another full sync.
 */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { Store } from "../../src/entries/index.ts";
import { figure, say, until } from "../replication/support.ts";
import { isLong } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import { Random, seedText, testSeeds } from "../support/random.ts";
import { RespClient } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";
import { Clients, showSteps } from "./clients.ts";
import { assertEqualCopies } from "./dataset.ts";
import { DEPLOYMENTS, type Deployment } from "./deployments.ts";
import { CLIENTS, type Step, Steps } from "./steps.ts";

const SEEDS = isLong ? 63 : 3;
const ROUNDS = 8;
const STEPS_PER_ROUND = 120;

/** The store's own API takes the calls of a step. It refuses those that need a connection. */
function callDirectly(store: Store, { calls }: Step): void {
  for (const [name, ...words] of calls) {
    try {
      store.call(name!, ...words.map((word) => Buffer.from(word, "latin1")));
    } catch (error) {
      if (!/^(?:Reply|Store)Error$/.test((error as Error).name)) throw error;
    }
  }
}

async function untilRewritten(client: RespClient): Promise<void> {
  await until("no rewrite is under way", async () => {
    const info = await say(client, "INFO", "persistence");
    return !/aof_rewrite_(?:in_progress|scheduled):1/.test(info);
  });
}

async function assertEqualAof(client: RespClient, folder: string): Promise<void> {
  await untilRewritten(client);
  const dir = temporaryFolder();
  try {
    cpSync(path.join(folder, "appendonlydir"), path.join(dir, "appendonlydir"), {
      recursive: true,
    });
    const options = { dir, threads: 1, appendonly: "yes", "enable-debug-command": "yes", save: "" };
    const reloaded = await startZeroHop(options);
    try {
      await assertEqualCopies("the primary and its AOF", [client, await reloaded.connect()]);
    } finally {
      await reloaded.stop();
    }
  } finally {
    removeFolder(dir);
  }
}

/** Leaves no keys or indexes, and an AOF without the last run. */
async function reset({ writers }: Deployment, copies: readonly RespClient[]): Promise<void> {
  for (const { address } of writers) {
    const client = await RespClient.connect(address);
    await client.call("FLUSHALL");
    // Of several writers, each can remove only its own keys.
    await client.call("EVAL", REMOVE_OWN_KEYS, 0);
    client.close();
  }
  await copies[0]!.call("BGREWRITEAOF");
}

const REMOVE_OWN_KEYS = `
  for _, name in ipairs(redis.call('FT._LIST')) do redis.pcall('FT.DROPINDEX', name.ok or name) end
  for database = 0, 2 do
    redis.call('SELECT', database)
    for _, key in ipairs(redis.call('KEYS', '*')) do redis.pcall('DEL', key) end
  end`;

async function run(seed: number, deployment: Deployment, copies: readonly RespClient[]) {
  const { folder, store, writers } = deployment;
  const random = new Random(seed);
  const places = Array.from({ length: CLIENTS }, (_, n) => writers[n % writers.length]!);
  const steps = new Steps(random, { prefixes: places.map(({ prefixes }) => prefixes) });
  const clients = await Clients.at(places.map(({ address }) => address));
  const fullSyncs = () => Promise.all(copies.map((copy) => figure(copy, "sync_full")));
  const before = await fullSyncs();
  const together = random.pick([0, 0.5, 0.8]);
  const taken: Step[] = [];
  try {
    while (taken.length < ROUNDS * STEPS_PER_ROUND) {
      const n = taken.length;
      const step = n < CLIENTS ? steps.greeting(n) : steps.next((one) => clients.isWaiting(one));
      taken.push(step);
      if (store !== undefined && n >= CLIENTS && random.chance(0.2)) callDirectly(store, step);
      await clients.send(step, together === 0);
      if (clients.isWaiting(0) || !random.chance(together)) await clients.settle();
      if (taken.length % STEPS_PER_ROUND === 0) await assertEqualCopies("the copies", copies);
    }
    await clients.settle();
    await clients.leave();
    // An eviction after the AOF is copied would look like a difference.
    for (const copy of copies) await copy.call("CONFIG", "SET", "maxmemory", 0);
    await assertEqualCopies("the copies", copies);
    assert.deepEqual(await fullSyncs(), before, "a replica took a full sync");
    await assertEqualAof(copies[0]!, folder);
    for (const copy of copies) assert.equal(await say(copy, "DEBUG", "HEAP-CHECK"), "+OK");
  } catch (error) {
    assert.fail(`${showSteps(taken)}\n${(error as Error).message}\n${seedText(seed)}`);
  } finally {
    clients.close();
  }
}

for (const [index, kind] of Object.keys(DEPLOYMENTS).entries()) {
  for (const threads of [1, 2]) {
    test(`the copies of a ${kind} stay equal, with ${threads} threads`, async (t) => {
      const deployment = await DEPLOYMENTS[kind]!(t, threads);
      const copies = await Promise.all(deployment.copies.map((at) => RespClient.connect(at)));
      t.after(() => {
        for (const copy of copies) copy.close();
      });
      for (const copy of copies) await copy.call("READONLY");
      // Each deployment takes other seeds, unless one is asked for.
      for (const seed of testSeeds(SEEDS, (2 * index + threads) * 1000)) {
        await reset(deployment, copies);
        await assertEqualCopies("the empty copies", copies);
        await run(seed, deployment, copies);
      }
    });
  }
}
