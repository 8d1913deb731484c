/** Clients and the console in front of real scoped writers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { Watcher } from "../../src/console/feed/watcher.ts";
import { ClusterClient, Writers } from "../../src/entries/client.ts";
import { listen, startTrio, untilEqual, writerFirst } from "../quorum/members.ts";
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

for (const owners of ["no", 2]) {
  test(`messages, events and deletions follow a scope, with shard-owners ${owners}`, async (t) => {
    const members = await startTrio(t, {
      threads: 1,
      scopes: "bill:=b|c",
      "shard-owners": owners,
      "notify-keyspace-events": "E$gx",
      "quorum-down-after-ms": 5000,
    });
    const [a, b, c] = members;
    await writerFirst([b], "bill:0");
    await writerFirst([a]);
    await Promise.all([a.say("SET k 1"), b.say("SET bill:k 1")]);
    await untilEqual(members);
    // This seed says that it is a primary too.
    const client = await ClusterClient.connect("127.0.0.1", b.port, { timeoutMs: 60_000 });
    t.after(() => client.close());
    const heard = await Promise.all(members.map((member) => listen(t, member, "bill:news")));
    const own: string[] = [];
    await client.subscribe("bill:news", (message) => own.push(message));
    await client.ssubscribe("bill:news", (message) => own.push(message));
    const events: string[] = [];
    let gaps = 0;
    const keyspace = await client.subscribeKeyspace("__keyevent@0__:*", (key, channel) =>
      events.push(`${channel.split(":")[1]} ${key}`),
    );
    keyspace.on("gap", () => gaps++);
    const sent: string[] = [];
    const publish = async (tag: string): Promise<void> => {
      const script = "redis.call('PUBLISH', 'bill:news', ARGV[1])";
      await client.spublish("bill:news", `${tag} shard`);
      await client.multi().exists("bill:1").publish("bill:news", `${tag} multi`).exec();
      await client.runScript(script, ["bill:1"], [`${tag} script`]);
      await client.publish("bill:news", `${tag} plain`);
      sent.push(...["shard", "multi", "script", "plain"].map((way) => `${tag} ${way}`));
      await eventually(() => [own, ...heard].every(({ length }) => length >= sent.length));
    };
    const expire = async (key: string): Promise<void> => {
      await client.set(key, 1, { PX: 1 });
      await eventually(async () => (await client.get(key)) === null);
      await eventually(() => events.includes(`expired ${key}`));
    };
    await publish("before");
    await expire("bill:before");
    await expire("outside");
    assert.equal(gaps, 0);
    await b.untilSays("MOVE-SCOPE bill: FROM b TO c", "+OK");
    await c.untilSays("WAIT 2 100", ":2");
    await publish("after");
    await eventually(() => gaps > 0);
    await expire("bill:after");
    for (const one of [own, ...heard]) assert.deepEqual(one.toSorted(), sent.toSorted());
    assert.deepEqual(
      events,
      ["bill:before", "outside", "bill:after"].flatMap((key) =>
        ["set", "expire", "expired"].map((event) => `${event} ${key}`),
      ),
    );
    assert.equal(await client.del("k", "bill:k", "missing"), 2);
  });
}
