/** No cumulative field of INFO and no counter among the metrics falls between two readings. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong, needsOurs } from "../support/environment.ts";
import { parseExposition } from "../support/exposition.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import type { RespClient } from "../support/resp.ts";
import { startZeroHop } from "../support/servers.ts";
import { firstCall, newRun, nextCalls } from "./calls.ts";
import { text } from "./support.ts";

const READINGS = isLong ? 5000 : 100;
const SECTIONS = ["stats", "cpu", "commandstats", "errorstats", "threads"];
/** Every other number in those sections must be cumulative, also one that is added later. */
const GAUGES =
  /^(instantaneous_|current_|pubsub|tracking_total_|arena_|threads_running)|(usec_per_call|js_heap_used|\.connections)$/;

type Reading = Map<string, number>;

async function readInfo(client: RespClient): Promise<Reading> {
  const reading: Reading = new Map();
  for (const line of (await text(client, "INFO", ...SECTIONS)).split("\r\n")) {
    const [name = "", values = ""] = line.split(":");
    for (const [, part, value] of values.matchAll(/(?:^|,)(?:(\w+)=)?(-?[\d.]+)/g)) {
      const field = part === undefined ? name : `${name}.${part}`;
      if (!GAUGES.test(field)) reading.set(field, Number(value));
    }
  }
  return reading;
}

async function readMetrics(address: string): Promise<Reading> {
  const page = await (await fetch(`http://${address}/metrics`)).text();
  const counters = [...parseExposition(page, false).values()].filter((f) => f.type === "counter");
  return new Map(
    counters.flatMap(({ name, samples }) =>
      samples.map(({ labels, value }) => [name + JSON.stringify(labels), value] as const),
    ),
  );
}

async function assertNeverFalls(read: () => Promise<Reading>): Promise<void> {
  let before: Reading = new Map();
  for (let n = 0; n < READINGS; n++) {
    const now = await read();
    for (const [name, was] of before)
      assert.ok((now.get(name) ?? 0) >= was, `${name} fell from ${was} to ${now.get(name)}`);
    before = now;
  }
  assert.ok([...before.values()].filter((value) => value > 0).length > 50);
}

const seed = testSeed(1);

test(`no counter falls while sessions move; ${seedText(seed)}`, needsOurs(), async () => {
  const server = await startZeroHop({
    threads: "shuffled",
    bind: "127.0.0.1",
    "admin-port": "auto",
    appendonly: "yes",
    maxmemory: "4mb",
    "maxmemory-policy": "allkeys-random",
  });
  const random = new Random(seed);
  const clients = await Promise.all(Array.from({ length: 6 }, () => server.connect()));
  const readers = clients.splice(0, 3);
  await readers[0]!.call(...firstCall());
  const run = newRun();
  let isLoading = true;
  const load = clients.map(async (client) => {
    while (isLoading) {
      await client.pipeline([
        ...nextCalls(random, run).map(({ words }) => words),
        ["SET", `fill${random.below(1000)}`, "x".repeat(random.below(100_000))],
        ["SET", "brief", "v", "PX", 1],
        ["EVAL", "return {err = 'E' .. ARGV[1] .. ' made up'}", 0, random.below(200)],
      ]);
    }
  });
  try {
    await Promise.all([
      assertNeverFalls(() => readInfo(random.pick(readers))),
      assertNeverFalls(() => readMetrics(server.listeners.get("admin")!)),
    ]);
  } finally {
    isLoading = false;
    await Promise.all(load);
    await server.stop();
  }
});
