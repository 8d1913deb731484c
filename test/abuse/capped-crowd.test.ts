/**
 * A seeded crowd of ordinary clients, on a cache in a container. The process lives, every client
 * that keeps reading gets its replies, and the witnesses see no harm. `ZEROHOP_CROWDS` is the
 * number of seeds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong, needs } from "../support/environment.ts";
import { seedText, testSeed } from "../support/random.ts";
import { HARSH_SEEDS, runCrowd } from "./crowd-run.ts";

const FIRST_SEED = testSeed(1);
const isRepeat = process.env["ZEROHOP_TEST_SEED"] !== undefined;
const COUNT = process.env["ZEROHOP_CROWDS"];
const SEEDS =
  isLong && !isRepeat && COUNT === undefined
    ? HARSH_SEEDS
    : Array.from({ length: Number(COUNT ?? 1) }, (_, n) => FIRST_SEED + n);

for (const seed of SEEDS) {
  const options = { ...needs("openssl"), timeout: 600_000 };
  test(`a crowd, ${seedText(seed)}`, options, async (t) => {
    assert.deepEqual(await runCrowd(t, seed), []);
  });
}
