import assert from "node:assert/strict";
import { test } from "node:test";
import { pickShare } from "./shedding.ts";

function picked(weights: number[], share: number, pinned = -1): number[] {
  return pickShare(new Map(weights.entries()), share, (item) => item !== pinned);
}

test("sessions are picked by their time, and only if that evens the load", () => {
  assert.deepEqual(picked([1], 0.5), []);
  assert.deepEqual(picked([1, 1], 0.5), [0]);
  assert.deepEqual(picked([1, 1], 0.15), []);
  assert.deepEqual(picked([1, 1, 1, 1, 1, 1], 0.5), [0, 1, 2]);
  assert.deepEqual(picked([1, 50, 1, 48], 0.5), [1]);
  assert.deepEqual(picked([1, 97, 1, 1], 0.5), [0, 2, 3]);
  assert.deepEqual(picked([1, 50, 1, 48], 0.5, 1), [3, 0, 2]);
});
