/** Runs many seeds of a world, for a test. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { EXCUSES, excusedBy } from "../nodes/excuses.ts";
import { runWorld } from "./all.ts";
import { reportTally } from "./tally.ts";

export type Totals = {
  count(what: string): number;
  /** The number of seeds in which it has happened. */
  seedsWith(what: string): number;
};

function seedsFrom(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first + i);
}

/** Runs each seed as a subtest, and prints how many lost writes the rule has excused. */
export async function runSeeds(
  t: TestContext,
  world: string,
  seeds: readonly number[],
): Promise<Totals> {
  const sums = new Map<string, number>();
  const count = (what: string): number => sums.get(what) ?? 0;
  const hits = new Map<string, number>();
  const seedsWith = (what: string): number => hits.get(what) ?? 0;
  const runSeed = async (seed: number): Promise<void> => {
    const { counts, events, failure } = await runWorld(world, seed);
    if (failure !== null) {
      const command = `npm run sim -- --world ${world} --seed ${seed}`;
      assert.fail([command, ...events.slice(-50), failure.stack].join("\n"));
    }
    for (const [what, more] of counts) {
      sums.set(what, count(what) + more);
      hits.set(what, seedsWith(what) + 1);
    }
  };
  for (const seed of seeds) await t.test(`seed ${seed}`, () => runSeed(seed));
  reportTally(t, { world, seeds: seeds.length, sums: Object.fromEntries(sums) });
  const [excused, judged] = [count("excused losses"), count("judged writes")];
  const range = `${world}: ${seeds.length} seeds from ${seeds[0]}`;
  t.diagnostic(judged === 0 ? range : `${range}; ${excused} of ${judged} writes lost and excused`);
  for (const key of EXCUSES.map(excusedBy).filter(seedsWith))
    t.diagnostic(`${key}: ${count(key)} writes in ${seedsWith(key)} seeds`);
  return { count, seedsWith };
}

const SEARCHED_SEEDS = 200;

/**
 * For a test that has planted a fault. A change to the code can make its pinned seed miss it; then
 * the other seeds are searched, and the test prints the one to pin.
 */
export async function assertFound(
  t: TestContext,
  world: string,
  pinned: number,
  symptom: RegExp,
): Promise<void> {
  const others = seedsFrom(1, SEARCHED_SEEDS).filter((seed) => seed !== pinned);
  for (const seed of [pinned, ...others]) {
    // Lets the reporter print the results so far.
    await new Promise(setImmediate);
    const { failure } = await runWorld(world, seed);
    if (!symptom.test(failure?.message ?? "")) continue;
    if (seed !== pinned) t.diagnostic(`${t.name}: pin seed ${seed} in place of ${pinned}`);
    return;
  }
  assert.fail(`no seed of ${world} fails with ${symptom}`);
}
