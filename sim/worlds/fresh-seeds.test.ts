/** Seeds that no earlier code has met. The fault of one that fails becomes a story. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { codeHash } from "../../test/support/code-hash.ts";
import { ownParts } from "../../test/support/environment.ts";
import { testSeed } from "../../test/support/random.ts";
import { SAMPLES } from "./samples.ts";
import { assertFewExcuses, runSeeds, seedsFrom } from "./seeds.ts";

for (const world of ownParts(Object.keys(SAMPLES))) {
  test(`${world}: fresh seeds break no invariant`, async (t) => {
    const seeds = seedsFrom(testSeed(codeHash()), SAMPLES[world]!.fresh);
    const totals = await runSeeds(t, world, seeds);
    assert.ok(totals.count("writes") > 0);
    assertFewExcuses(world, seeds.length, totals);
  });
}
