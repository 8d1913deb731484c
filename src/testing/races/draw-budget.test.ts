import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultVerdict } from "./draw-budget.ts";

/** Draws runs of actors with pauses, on a machine that is so many times slower than an idle one. */
function drawn(runMs: number, slowdown: number, leftMs: number) {
  let isOvertime = false;
  for (let runs = 0; ; runs++) {
    const progress = { runs, realMs: runs * runMs * slowdown, servedMs: runs * runMs };
    const verdict = defaultVerdict(progress, true, leftMs);
    if (verdict === "enough") return { ...progress, isOvertime };
    isOvertime ||= verdict === "overtime";
  }
}

test("an idle machine draws for at most 3 s, and ends before the test's timeout", () => {
  for (const runMs of [1, 40, 300])
    for (const leftMs of [1700, 2500, 5000, Infinity]) {
      const { isOvertime, realMs } = drawn(runMs, 1, leftMs);
      assert.ok(realMs >= 1000 && realMs <= Math.min(3000, leftMs), `${realMs} of ${leftMs} ms`);
      assert.equal(isOvertime, false);
    }
});

test("a busy machine takes longer", () => {
  assert.equal(drawn(20, 10, Infinity).runs, 60);
  assert.equal(drawn(100, 10, Infinity).runs, 20);
});

test("the test's timeout cuts the runs only down to a minimum", () => {
  assert.deepEqual(drawn(20, 10, 5000), {
    runs: 21,
    realMs: 4200,
    servedMs: 420,
    isOvertime: false,
  });
  assert.deepEqual(drawn(20, 30, 5000), {
    runs: 20,
    realMs: 12_000,
    servedMs: 400,
    isOvertime: true,
  });
});
