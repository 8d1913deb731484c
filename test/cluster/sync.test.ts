/** `min-sync-replicas` in the test kit's cluster. The simulator has the faults. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startCluster } from "../../src/testing/cluster.ts";

test("a cluster with minSyncReplicas serves through a kill and a slot move", async (t) => {
  await assert.rejects(
    startCluster({ minSyncReplicas: 2, replicas: 1 }),
    /min-sync-replicas needs/,
  );
  const cluster = await startCluster({ minSyncReplicas: 1, data: { "{b}old": "1" } });
  t.after(() => cluster.stop());
  const first = cluster.primaryOf("{b}");
  assert.equal(cluster.replicasOf("{b}").length, 2);
  first.store!.set("{b}new", "2");
  await first.kill();
  await cluster.settled();
  const other = cluster.primaryOf("{a}");
  await assert.rejects(cluster.move("{b}", other, "half"), /cannot keep min-sync-replicas/);
  await cluster.move("{b}", other);
  assert.deepEqual(other.store!.call("MGET", "{b}old", "{b}new"), ["1", "2"]);
});
