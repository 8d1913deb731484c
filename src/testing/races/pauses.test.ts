import assert from "node:assert/strict";
import { test } from "node:test";
import { Pauses } from "./pauses.ts";

test("the scale follows the longest pause, however rare, but not a stall", () => {
  const pauses = new Pauses(100);
  const scale = () => pauses.scaleOf(["ada", "bob"]);
  for (const ms of [5, 180, 6, 5])
    pauses.measure({ actor: "ada", place: "often", beforeMs: 0 }, ms);
  assert.deepEqual(scale(), { pauseMs: 5, spansMs: [5, 0] });
  pauses.measure({ actor: "ada", place: "rare", beforeMs: 5 }, 20);
  assert.deepEqual(scale(), { pauseMs: 20, spansMs: [25, 0] });
  assert.equal(pauses.limitMs, 360);
});
