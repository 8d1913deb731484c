import assert from "node:assert/strict";
import { test } from "node:test";
import { testBudget } from "../base/test-budget.ts";
import { checkMemory, claimFrom, OutOfMemory } from "./memory.ts";

test("a script's interrupts cause no collection until memory runs out", (t) => {
  const limitBytes = 256 << 20;
  let [resident, collections] = [0, 0];
  const budget = testBudget({
    limitBytes,
    residentBytes: () => resident,
    collectGarbage: () => void collections++,
  });
  const outer = claimFrom(budget);
  t.after(() => claimFrom(outer));
  for (let n = 0; n < 1000; n++) checkMemory(1);
  budget.tend();
  assert.equal(collections, 0);
  resident = limitBytes;
  assert.throws(() => checkMemory(1), OutOfMemory);
});
