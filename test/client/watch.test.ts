/** Optimistic transactions of the client. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type ClientOptions, ClusterClient } from "../../src/entries/client.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";

async function connect(
  t: TestContext,
  port: number,
  options: ClientOptions = {},
): Promise<ClusterClient> {
  const client = await ClusterClient.connect("127.0.0.1", port, { timeoutMs: 60_000, ...options });
  t.after(() => client.close());
  return client;
}

async function increment(client: ClusterClient, key: string): Promise<void> {
  for (;;) {
    const watch = await client.watch(key);
    const next = String(Number(await client.get(key)) + 1);
    if ((await watch.multi().set(key, next).exec()) !== null) return;
  }
}

test("a watch belongs to one caller and one connection", async (t) => {
  const server = await startServer();
  t.after(() => server.stop());
  const client = await connect(t, server.port);

  const [first, second] = await Promise.all([client.watch("a"), client.watch("b")]);
  await client.multi().set("a", "other").exec();
  assert.deepEqual(await second.multi().set("b", "1").incr("b").exec(), ["OK", 2]);
  assert.equal(await first.multi().set("a", "mine").exec(), null);
  await assert.rejects(first.multi().set("a", "mine").exec(), /watch has ended/);

  (await client.watch("a")).unwatch();
  await client.callAny("PING");
  const reused = await Promise.all([client.watch("b"), client.watch("b")]);
  await client.append("a", "!");
  for (const watch of reused) assert.deepEqual(await watch.multi().get("b").exec(), ["2"]);

  const cut = await client.watch("a");
  await client.callAny("CLIENT", "KILL", "TYPE", "normal");
  const result = await cut
    .multi()
    .set("a", "mine")
    .exec()
    .catch((error) => error.code);
  assert.ok(result === null || result === "LOST", String(result));
  assert.equal(await client.get("a"), "other!");

  await assert.rejects(client.watch(), TypeError);
  const last = await client.watch("a");
  client.close();
  await assert.rejects(last.multi().del("a").exec(), { code: "CLOSED" });
});

test("a transaction that stays refused ends with the refusal", async (t) => {
  const server = await startServer();
  t.after(() => server.stop());
  const client = await connect(t, server.port);
  await client.callAny("REPLICAOF", "127.0.0.1", server.port);
  const impatient = await connect(t, server.port, { timeoutMs: 1500 });
  await assert.rejects(increment(impatient, "a"), { code: "READONLY" });
});

test("no update is lost in a cluster, although reads prefer replicas", async (t) => {
  const cluster = await startCluster({ replicas: 1, clusterNodeTimeout: 30_000 });
  t.after(() => cluster.stop());
  const client = await connect(t, cluster.seeds[0]!.port, { readFrom: "replica" });
  const plain = await connect(t, cluster.seeds[0]!.port);
  const keys = ["a", "b", "c"];
  await Promise.all(keys.flatMap((key) => Array.from({ length: 8 }, () => increment(client, key))));
  assert.deepEqual(await plain.mget(...keys), ["8", "8", "8"]);

  await assert.rejects(client.watch("a", "b"), { code: "CROSSSLOT" });
  await assert.rejects((await client.watch("a")).multi().del("b").exec(), { code: "CROSSSLOT" });

  const before = await client.watch("a");
  await cluster.move("a", cluster.primaryOf("b"));
  assert.equal(await before.multi().set("a", "stale").exec(), null);
  await increment(client, "a");
  const replaced = await client.watch("a");
  await cluster.failover(cluster.replicasOf("a")[0]!);
  assert.equal(await replaced.multi().set("a", "stale").exec(), null);
  await increment(client, "a");
  assert.equal(await plain.get("a"), "10");
});
