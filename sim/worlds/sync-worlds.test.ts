import assert from "node:assert/strict";
import { test } from "node:test";
import { needsLong } from "../../test/support/environment.ts";
import { firstFailure, testSeeds } from "./seeds.ts";

testSeeds("sync-replication", 10, { writes: 3, reads: 3, "unequal offsets": 0.1 });
testSeeds("sync-cluster", 1, { writes: 10, reads: 10 });
testSeeds("sync-failovers", 1, { writes: 5, "new writers": 2 });
testSeeds("sync-quorum", 1, { writes: 3, reads: 3 });
testSeeds("sync-scopes", 1, { writes: 10, reads: 10 });

for (const mode of ["replication", "cluster", "quorum", "scopes"]) {
  const world = `unsynced-${mode}`;
  test(`${world}: the rule of min-sync-replicas fails without the directive`, needsLong(), () => {
    assert.match(firstFailure(world, { symptom: /is lost/ }), /is lost/);
  });
}
