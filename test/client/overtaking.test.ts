/**
 * Drawn reads and writes are made while a server refuses writes, or everything, and while it
 * recovers. Whichever calls pass each other, every result must be that of a run in their order.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { ClusterClient } from "../../src/entries/client.ts";
import { startServer } from "../../src/entries/testing.ts";
import { withSeed } from "../persistence/support.ts";
import { isLong } from "../support/environment.ts";
import type { Random } from "../support/random.ts";
import { Wiretap } from "./wiretap.ts";

const KEYS = ["a", "b", "c", "d", "e", "é"];
const ROUNDS = isLong ? 200 : 16;

type Model = Map<string, string>;

/** Makes one call, and returns its result beside the model's. */
function drawCall(
  client: ClusterClient,
  model: Model,
  random: Random,
): [Promise<unknown>, unknown] {
  const [key, other, value] = [random.pick(KEYS), random.pick(KEYS), String(random.below(1e9))];
  const [before, others] = [model.get(key) ?? null, model.get(other) ?? null];
  const word = random.chance(0.5) ? key : Buffer.from(key);
  const kind = random.below(20);
  if (kind < 10) return [client.get(word), before];
  if (kind < 12) return [client.multi().get(word).get(other).exec(), [before, others]];
  if (kind < 13) return [client.runScript("return redis.call('GET', ARGV[1])", [], [key]), before];
  model.set(key, value);
  return [client.set(word, value, { GET: true }), before];
}

test("reads and writes give the results of their order", (t) =>
  withSeed(async (random) => {
    const server = await startServer();
    const wiretap = new Wiretap(() => 0);
    await wiretap.add(t, server.port);
    const client = await ClusterClient.connect("127.0.0.1", server.port, {
      addressMap: wiretap.addressMap,
    });
    t.after(() => {
      client.close();
      return server.kill();
    });
    const faults = [
      async (isOn: boolean) => (wiretap.at(server).isLoading = isOn),
      (isOn: boolean) =>
        server.store.callAsync("REPLICAOF", ...(isOn ? ["127.0.0.1", server.port] : ["NO", "ONE"])),
    ];
    const model: Model = new Map();
    for (let round = 0; round < ROUNDS; round++) {
      const fault = random.pick(faults);
      await fault(true);
      // Calls that are sent before the client knows of a refusal may overtake the refused one.
      const first = fault === faults[0] ? client.get("none") : client.set("first", round);
      await client.ping();
      const calls: [Promise<unknown>, unknown][] = [];
      const endAt = random.between(1, random.pick([3, 30]));
      for (let step = 0; step < endAt + 10; step++, await delay(random.below(6))) {
        if (step === endAt) await fault(false);
        for (let left = random.below(4); left > 0; left--)
          calls.push(drawCall(client, model, random));
      }
      const [, ...results] = await Promise.all([first, ...calls.map(([result]) => result)]);
      assert.deepEqual(
        results,
        calls.map(([, expected]) => expected),
      );
    }
  }));
