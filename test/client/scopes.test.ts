/** Clients and the console in front of real scoped writers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { Watcher } from "../../src/console/feed/watcher.ts";
import { ClusterClient, Writers } from "../../src/entries/client.ts";
import { startTrio, writerFirst } from "../quorum/members.ts";
import { eventually, whileCounting } from "./load.ts";

test("MOVE-SCOPE under three clients loses and doubles no write", async (t) => {
  const [a, b, c] = await startTrio(t, {
    threads: 1,
    scopes: "bill:=a|b",
    "quorum-down-after-ms": 5000,
  });
  await a.untilSays("DEL bill:0", ":0");
  const [, follower] = await writerFirst([a, b, c]);
  const own = await ClusterClient.connect("127.0.0.1", follower.port, { timeoutMs: 60_000 });
  const io = new Writers(c.address, (address) => new Redis(`redis://${address}`));
  const node = new Writers(b.address, (address) =>
    createClient({ url: `redis://${address}` }).connect(),
  );
  const watcher = new Watcher({}, b.address, false);
  const ways: Record<string, (key: string) => Promise<unknown>> = {
    unscoped: (key) => own.incr(key),
    "bill:own": (key) => own.incr(key),
    "bill:own-multi": async (key) => (await own.multi().incr(key).exec())[0],
    "bill:io": (key) => io.write("bill:", (redis) => redis.incr(key)),
    "bill:io-multi": async (key) =>
      (await io.write("bill:", (redis) => redis.multi().incr(key).exec()))![0]![1],
    "bill:node": (key) => node.write("bill:", (redis) => redis.incr(key)),
    "bill:node-multi": async (key) =>
      (await node.write("bill:", (redis) => redis.multi().incr(key).exec()))[0],
  };
  try {
    await whileCounting(
      Object.keys(ways),
      (key) => ways[key]!(key),
      async () => {
        for (const [from, to] of [
          [a, c],
          [c, b],
          [b, c],
        ] as const) {
          await from.untilSays(`MOVE-SCOPE bill: FROM ${from.id} TO ${to.id}`, "+OK");
          const count = await own.get("bill:own");
          await eventually(async () => (await own.get("bill:own")) !== count);
        }
      },
    );
    await eventually(async () => (await watcher.picture).scopes[0]?.["owner"] === "c");
    assert.deepEqual((await watcher.picture).nodes.map(({ name }) => name).sort(), ["a", "b", "c"]);
  } finally {
    own.close();
    watcher.stop();
    await io.close((redis) => redis.disconnect());
    await node.close((redis) => redis.destroy());
  }
});
