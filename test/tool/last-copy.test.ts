/** Without `--force`, no verb of `zerohop cluster` gives up data. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { askMember } from "../../src/client/cluster-view.ts";
import { Peers } from "../../src/client/peers.ts";
import { itemsOf } from "../../src/client/reply-values.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { done, tool } from "./driver.ts";

const clusterNodeTimeout = 2000;

async function shardOf(t: TestContext, options: Parameters<typeof startCluster>[0]) {
  const cluster = await startCluster({ clusterNodeTimeout, replicas: 1, ...options });
  t.after(() => cluster.stop());
  const [primary, replica] = [cluster.primaryOf("foo"), cluster.replicasOf("foo")[0]!];
  const { port } = cluster.nodes[0]!;
  await cluster.settled();
  const refuses = async (line: string, reason: RegExp): Promise<void> => {
    const { code, text } = await tool(`${line} --yes`);
    assert.equal(code, 2, text);
    assert.match(text, reason);
  };
  return { cluster, port, primary, refuses, replica };
}

for (const minSyncReplicas of [0, 1]) {
  test(`fix promotes an empty replica only with --force, min-sync-replicas ${minSyncReplicas}`, async (t) => {
    const { cluster, port, primary, refuses, replica } = await shardOf(t, { minSyncReplicas });
    await replica.kill();
    await primary.kill();
    await replica.restart();
    await cluster.advance(3 * clusterNodeTimeout);
    await refuses(`fix ${port}`, /Start it\..*--force/s);
    assert.equal(replica.isPrimary, false);
    assert.match((await tool(`fix ${port} --force --dry-run`)).text, /giving up the writes/);
  });
}

test("the replica of a dead primary is in step, and is neither removed nor moved", async (t) => {
  const options = { clusterReplicaNoFailover: true };
  const { cluster, port, primary, refuses, replica } = await shardOf(t, options);
  await primary.kill();
  await cluster.advance(7 * clusterNodeTimeout);
  const { text } = await tool(`check ${port}`);
  assert.match(text, /no link for \d+ s/);
  assert.doesNotMatch(text, /behind|losing writes/);
  await refuses(`remove ${port} ${replica.id}`, /may have the last copy/);
  await refuses(`add ${port} ${replica.port} --replica-of ${port}`, /may have the last copy/);
});

test("a replica that its primary waits for is given up only by fix --force", async (t) => {
  const { cluster, port, primary, refuses, replica } = await shardOf(t, { minSyncReplicas: 1 });
  await replica.kill();
  await primary.kill();
  await primary.restart();
  await cluster.advance(4 * clusterNodeTimeout);
  assert.match((await tool(`check ${port}`)).text, /waits for it/);
  await refuses(`remove ${port} ${replica.id}`, /may have the last copy/);
  await refuses(`fix ${port}`, /waits for .*--force/s);
  assert.match(await done(`fix ${port} --force`), /Make the cluster forget/);
});

test("add gives the functions to a primary that has no replica yet", async (t) => {
  const { cluster, port } = await shardOf(t, { primaries: 1, minSyncReplicas: 1 });
  const fresh = await startServer({ clusterEnabled: true, minSyncReplicas: 1 });
  const peers = new Peers({}, 60_000);
  t.after(() => Promise.all([peers.close(), fresh.stop()]));
  const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
  await peers.call(`127.0.0.1:${cluster.primaryOf("foo").port}`, "FUNCTION", "LOAD", library);
  await done(`add ${port} ${fresh.port}`);
  const address = `127.0.0.1:${fresh.port}`;
  assert.equal(itemsOf(await peers.call(address, "FUNCTION", "LIST")).length, 1);
  assert.equal((await askMember(peers, address)).info["min_sync_replicas"], "1");
});
