import assert from "node:assert/strict";
import { test } from "node:test";
import { sourceOf } from "../scripts/tests/jobs.ts";
import { TARGETS, targetsTable } from "./targets.ts";

test("the worst value decides, and a missing figure is an error", () => {
  const [move, pause] = ["move of a scope of 1 GiB", "pause in that move"] as const;
  const figures = [
    [move, 10_000],
    [pause, 20],
    [pause, 240],
  ] as const;
  const verdicts = targetsTable([move, pause], figures).rows.map((row) => row.slice(2));
  assert.deepEqual(verdicts, [
    ["10,000", "10,000", "met"],
    ["240.0", "100.0", "MISSED"],
  ]);
  assert.throws(() => targetsTable([move], []), { name: "MissingFigure" });
  assert.throws(() => targetsTable([move], [[move, Number.NaN]]), { name: "MissingFigure" });
});

test("each target names tests that report its figure", () => {
  for (const [name, { tests }] of Object.entries(TARGETS)) {
    const call = name.includes("witness") ? "reportWitness(" : `"${name}"`;
    for (const file of tests) assert.ok(sourceOf(`test/${file}.test.ts`).includes(call), name);
  }
});
