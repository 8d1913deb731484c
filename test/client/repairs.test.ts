/** The client repairs its connections by itself, and one failed node holds up no other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ClusterClient, createClient } from "../../src/entries/client.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { eventually, figureOf } from "./load.ts";

for (const fault of ["kill", "pause"] as const)
  test(`a subscription is repaired beside a shard that fails by a ${fault}`, async (t) => {
    const settings = { clusterRequireFullCoverage: false, notifyKeyspaceEvents: "KEA" };
    const cluster = await startCluster({ replicas: 0, ...settings });
    // In the first and the last shard.
    const [dead, healthy] = [cluster.primaryOf("b"), cluster.primaryOf("a")];
    const client = await ClusterClient.connect(healthy.url, { timeoutMs: 600_000 });
    t.after(() => {
      client.close();
      return Promise.all(cluster.nodes.map((node) => node.kill()));
    });
    const [heard, gaps] = [new Set<string>(), new Set<string>()];
    const listener = (_: string, channel: string): void => void heard.add(channel);
    const events = "__keyevent@0__:set";
    for (const subscriber of [
      await client.ssubscribe(["b", "a"], listener),
      await client.subscribeKeyspace(events, listener),
    ])
      subscriber.on("gap", ({ channel }) => gaps.add(channel));
    await dead[fault]();
    healthy.store!.call("CLIENT", "KILL", "TYPE", "pubsub");
    await eventually(() => gaps.size >= 2);
    healthy.store!.call("SPUBLISH", "a", "hello");
    healthy.store!.set("a", 1);
    await eventually(() => heard.size === 2);
    assert.deepEqual([...gaps].sort(), [events, "a"]);
  });

test("a refused login is tried again slowly, without a call", async (t) => {
  const server = await startServer({ requirepass: "right" });
  const options = { host: server.host, port: server.port, password: "right" };
  const client = await ClusterClient.connect(options);
  t.after(() => server.kill());
  t.after(() => client.close());
  await client.subscribe("c", () => {});
  await client.ping();
  const refusals = (): number => figureOf(server, "acl_access_denied_auth:");
  server.store.call("CONFIG", "SET", "requirepass", "other");
  server.store.call("CLIENT", "KILL", "USER", "default");
  const late = createClient(options);
  t.after(() => late.close());
  const startMs = performance.now();
  await eventually(() => !client.isReady && refusals() >= 7);
  assert.ok(performance.now() - startMs > 4000, "the logins came too soon");
  server.store.call("CONFIG", "SET", "requirepass", "right");
  await eventually(() => client.isReady && late.isReady);
  await eventually(() => server.store.call("PUBLISH", "c", "hello") === 1);
});

test("a client is not ready while its primary is silent, also without a call", async (t) => {
  const server = await startServer();
  const client = await ClusterClient.connect(server.url, { timeoutMs: 600_000 });
  t.after(() => server.kill());
  t.after(() => client.close());
  await client.ping();
  assert.equal(client.isReady, true);
  server.pause();
  await eventually(() => !client.isReady);
  const ready = new Promise<void>((resolve) => client.once("ready", resolve));
  const written = client.incr("n");
  server.resume();
  assert.deepEqual([await written, await ready, client.isReady], [1, undefined, true]);
});
