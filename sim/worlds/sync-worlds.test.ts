import assert from "node:assert/strict";
import { test } from "node:test";
import { needsLong } from "../../test/support/environment.ts";
import { runWorld } from "./all.ts";
import { firstFailure, testSeeds } from "./seeds.ts";

testSeeds("sync-replication", 10, { writes: 3, reads: 3, "unequal offsets": 0.1 });
testSeeds("sync-cluster", 1, { writes: 10, reads: 10 });
testSeeds("sync-failovers", 1, { writes: 5, "new writers": 2 });
testSeeds("sync-quorum", 1, { writes: 3, reads: 3 });
testSeeds("sync-scopes", 1, { writes: 10, reads: 10 });

test("a replaced primary that completes an import follows its successor", () => {
  // In this seed it is paused between recording the import and claiming the slot.
  const { counts, failure } = runWorld("sync-cluster", 7706016);
  assert.equal(failure, null);
  assert.ok(counts.has("pause in a move") && !counts.has("slow reads"), "the seed has changed");
});

for (const mode of ["replication", "cluster", "quorum", "scopes"]) {
  const world = `unsynced-${mode}`;
  test(`${world}: the rule of min-sync-replicas fails without the directive`, needsLong(), () => {
    assert.match(firstFailure(world, /is lost/), /is lost/);
  });
}
