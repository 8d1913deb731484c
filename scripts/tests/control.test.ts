import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type Counts, reportCounts } from "../../test/support/counts.ts";
import { regressions } from "./control.ts";

function outcome(passed: string[], ...counts: Counts[]) {
  const notes: string[] = [];
  const t = { name: "crowd", diagnostic: (text: string) => void notes.push(text) };
  for (const one of counts) reportCounts(t as TestContext, one);
  return { passed, notes };
}

test("a test that only the control passes is listed, and one that only today passes is not", () => {
  assert.deepEqual(regressions(outcome(["a", "b"]), outcome(["b", "c"])), [
    "a: passed there, and not now",
  ]);
});

test("fewer served and more of anything else is worse, summed over a test's reports", () => {
  const control = outcome([], { served: 5, lost: 0, closed: 4 }, { served: 5, stuck: 0 });
  assert.deepEqual(regressions(control, outcome([], { served: 9, lost: 1, closed: 3 })), [
    "crowd: served 10 there, 9 now",
    "crowd: lost 0 there, 1 now",
    "crowd: stuck 0 there, not counted now",
  ]);
  assert.deepEqual(regressions(control, control), []);
});
