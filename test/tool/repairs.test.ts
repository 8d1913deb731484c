/** `zerohop cluster` with dead nodes, passwords and uneven data, against the test kit. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startCluster, startServer } from "../../src/testing.ts";
import { done, keysIn, tool } from "./driver.ts";

const clusterNodeTimeout = 10_000;

test("fix promotes the replica of a dead primary; without one it needs --force", async (t) => {
  const cluster = await startCluster({ clusterNodeTimeout, clusterReplicaNoFailover: true });
  t.after(() => cluster.stop());
  const { port } = cluster.nodes[0]!;
  const [primary, replica] = [cluster.primaryOf("foo"), cluster.replicasOf("foo")[0]!];
  // One slot is enough to lose.
  await done(`reshard ${port} --to ${port} --slots 10923-12181,12183-16383`);
  primary.store!.set("foo", "kept");
  await cluster.settled();
  await primary.kill();
  await cluster.advance(3 * clusterNodeTimeout);
  await done(`fix ${port}`);
  assert.deepEqual([replica.isPrimary, replica.store!.get("foo")], [true, "kept"]);
  await replica.kill();
  await cluster.advance(3 * clusterNodeTimeout);
  assert.match(
    (await tool(`fix ${port} --yes`)).text,
    /^Refused: .* no replica has its 1 slot.*--force\n$/s,
  );
  assert.match(await done(`fix ${port} --force`), /slot 12182, without the dead node's keys/);
  await done(`remove ${port} ${primary.id} ${replica.id}`);
  await done(`check ${port}`);
});

test("with a password: create with replicas, add while a node is dead, rebalance by memory", async (t) => {
  const options = { clusterEnabled: true, requirepass: "pw", masterauth: "pw", clusterNodeTimeout };
  const nodes = await Promise.all(Array.from({ length: 5 }, () => startServer(options)));
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  const [a, b, c, d, e] = nodes.map(({ port }) => port);
  const asked = { isTyped: true, question: async () => "pw" };
  assert.match(
    await done(`create ${a} ${b} ${c} ${d} --replicas 1`, asked),
    /2 primaries and 2 replicas/,
  );
  await nodes[3]!.kill();
  assert.match(
    await done(`add ${a} ${e} --replica-of ${b}`, asked),
    new RegExp(`${d} does not answer`),
  );
  const store = nodes[0]!.store!;
  store.set("bar", "x".repeat(200_000));
  for (const key of keysIn(8100, 8191, 50)) store.set(key, "x".repeat(500));
  const text = await done(`rebalance ${a} --by memory`, { variable: () => "pw" });
  assert.match(text, /Slot 5061 alone is more than a node's share .* the key "bar"/);
  assert.deepEqual([store.keys("*"), nodes[1]!.store!.dbsize()], [["bar"], 50]);
});
