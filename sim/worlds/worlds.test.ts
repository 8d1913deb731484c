/** A few fixed seeds of each world, or in a search a batch of fresh ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ownParts } from "../../test/support/environment.ts";
import { testSeed, testSeeds } from "../../test/support/random.ts";
import { EXCUSES, excusedBy } from "../nodes/excuses.ts";
import { runWorld } from "./all.ts";
import { SAMPLES } from "./samples.ts";
import { runSeeds } from "./seeds.ts";

const DOUBTFUL = EXCUSES.slice(EXCUSES.indexOf("holder cut from others"));
const isFixed = testSeed(1) === 1;

for (const world of ownParts(Object.keys(SAMPLES))) {
  const { fixed, fresh } = SAMPLES[world]!;

  test(`${world} breaks no invariant`, async (t) => {
    const seeds = testSeeds(isFixed ? fixed : fresh);
    const totals = await runSeeds(t, world, seeds);
    assert.ok(totals.count("writes") > 0);
    for (const excuse of isFixed ? DOUBTFUL : [])
      assert.equal(totals.seedsWith(excusedBy(excuse)), 0, excuse);
  });

  test(`${world}: a seed runs the same way twice`, async () => {
    const seed = testSeed(3);
    assert.deepEqual(await runWorld(world, seed), await runWorld(world, seed));
  });
}
