/** SORT in a full container. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { LARGE_BYTES } from "../../base/memory-budget.ts";
import { testBudget } from "../../base/test-budget.ts";
import { OOM } from "../../protocol/errors.ts";
import { COMMANDS } from "../all.ts";
import { bulk, error, TestStore } from "../test-store.ts";

test("SORT with STORE keeps its destination if a value of GET cannot be copied", () => {
  const budget = testBudget({ residentBytes: () => 512 << 20 });
  const t = new TestStore({ commands: COMMANDS, shards: 4, budget });
  t.call("RPUSH", "ids", "1", "2");
  t.call("MSET", "v1", "small", "v2", "x".repeat(LARGE_BYTES), "to", "old");
  assert.equal(t.call("SORT", "ids", "GET", "v*", "STORE", "to"), error(OOM));
  assert.equal(t.call("GET", "to"), bulk("old"));
  t.check();
});
