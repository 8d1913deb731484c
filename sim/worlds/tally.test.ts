import assert from "node:assert/strict";
import { test } from "node:test";
import { SAMPLES } from "./samples.ts";
import { judgeTallies, leastBatchesOf, reportTally, talliesIn } from "./tally.ts";

/** Judges batches of ten seeds that just meet the minimums except for `change`. */
function judged(world: string, batches: number, change: Record<string, number> = {}) {
  const least = Object.entries(SAMPLES[world]!.least).map(([what, count]) => [what, 10 * count]);
  const sums = { ...Object.fromEntries(least), ...change };
  const notes: string[] = [];
  const t = { diagnostic: (text: string) => void notes.push(text) };
  for (let n = 0; n < batches; n++) reportTally(t, { world, seeds: 10, sums });
  return judgeTallies(talliesIn(notes));
}

test("a minimum count is judged over all batches, once there are enough", () => {
  assert.deepEqual(judged("cluster", 10), { missed: [], unjudged: [] });
  const none = { "new writers": 0 };
  assert.deepEqual(judged("cluster", 2, none), { missed: [], unjudged: ["cluster, 20 seeds"] });
  assert.deepEqual(judged("cluster", 3, none).missed, []);
  assert.deepEqual(judged("cluster", 10, none).missed, [
    "cluster, 100 seeds: 0 new writers, 20 at least",
  ]);
});

test("a world may not excuse more than its share of the writes", () => {
  const excusing = (world: string, losses: number) =>
    judged(world, 3, { "judged writes": 1000, "excused losses": losses }).missed.length;
  assert.deepEqual([excusing("cluster", 19), excusing("cluster", 21)], [0, 1]);
  assert.equal(excusing("sync-cluster", 1), 1);
});

test("a search takes enough seeds of each world to judge it, and more where the world asks", () => {
  for (const [world, { fresh, freshMin = 0 }] of Object.entries(SAMPLES)) {
    const seeds = leastBatchesOf(world) * fresh;
    assert.ok(seeds >= freshMin, world);
    const { unjudged } = judgeTallies([{ world, seeds, sums: {} }]);
    assert.ok(!unjudged.includes(`${world}, ${seeds} seeds`), world);
  }
});
