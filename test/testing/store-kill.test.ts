/** A call of `server.store` returns only once the replicas' links have its write. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startCluster } from "../../src/entries/testing.ts";
import type { TestStore } from "../../src/testing/types.ts";

const WRITES: Record<string, (store: TestStore) => unknown> = {
  set: (store) => store.set("k", "v"),
  multi: (store) => store.multi().set("k", "v").exec(),
  callAsync: (store) => store.callAsync("SET", "k", "v"),
};

for (const [name, write] of Object.entries(WRITES)) {
  test(`a write by ${name} outlives a kill of its primary in the same turn`, async (t) => {
    const cluster = await startCluster();
    t.after(() => cluster.stop());
    const primary = cluster.primaryOf("k");
    await write(primary.store!);
    await primary.kill();
    await cluster.settled();
    assert.equal(cluster.primaryOf("k").store!.get("k"), "v");
  });
}
