import assert from "node:assert/strict";
import { test } from "node:test";
import { JUDGED_WITH_AOF } from "../nodes/survival.ts";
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

test("a storm must judge writes with an AOF, and may lose any share that has a cause", () => {
  assert.deepEqual(judged("quorum-storm", 3, { "excused losses": 1e6 }).missed, []);
  assert.match(judged("quorum-storm", 3, { [JUDGED_WITH_AOF]: 0 }).missed.join(), /with an AOF/);
});

test("a search takes enough seeds of each world to judge it", () => {
  for (const [world, { fresh }] of Object.entries(SAMPLES)) {
    const seeds = leastBatchesOf(world) * fresh;
    const { unjudged } = judgeTallies([{ world, seeds, sums: {} }]);
    assert.ok(!unjudged.includes(`${world}, ${seeds} seeds`), world);
  }
});
