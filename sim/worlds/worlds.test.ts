/** The fixed seeds of each world. They show that it does what it is meant to test. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong, ownParts } from "../../test/support/environment.ts";
import { EXCUSES, excusedBy } from "../nodes/excuses.ts";
import { runWorld } from "./all.ts";
import { SAMPLES } from "./samples.ts";
import { assertFewExcuses, runSeeds, seedsFrom } from "./seeds.ts";

const DOUBTFUL = EXCUSES.slice(EXCUSES.indexOf("holder cut from others"));

for (const world of ownParts(Object.keys(SAMPLES))) {
  const { excusedMax = 0, fixed, least } = SAMPLES[world]!;
  const seeds = isLong ? 25 * fixed : fixed;

  test(`${world}: ${seeds} seeds break no invariant`, async (t) => {
    const totals = await runSeeds(t, world, seedsFrom(1, seeds));
    const { count, excusedShare, seedsWith } = totals;
    assertFewExcuses(world, seeds, totals);
    for (const excuse of isLong ? [] : DOUBTFUL)
      assert.equal(seedsWith(excusedBy(excuse)), 0, excuse);
    for (const [what, share] of Object.entries(least))
      assert.ok(count(what) >= share * seeds, `only ${count(what)} ${what}`);
    assert.ok(excusedShare <= excusedMax, `the rule excuses ${excusedShare} of all writes`);
  });

  test(`${world}: a seed runs the same way twice`, async () => {
    assert.deepEqual(await runWorld(world, 3), await runWorld(world, 3));
  });
}
