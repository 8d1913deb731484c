/** One seed of every world. The tests beside the worlds run many more. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runWorld, WORLDS } from "./worlds/all.ts";

// Those without `min-sync-replicas` that have its rule must fail; `planted.test.ts` shows that.
for (const name of Object.keys(WORLDS).filter((one) => !one.startsWith("unsynced-"))) {
  test(`npm run sim -- --world ${name} --seed 1`, async () => {
    assert.ifError((await runWorld(name, 1)).failure);
  });
}
