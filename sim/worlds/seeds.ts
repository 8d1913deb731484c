/** Runs many seeds of a world, for a test. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { runWorld } from "./all.ts";

export type Totals = { readonly excusedShare: number; count(what: string): number };

export function seedsFrom(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, i) => first + i);
}

/** Fails at the first violation, and prints how many lost writes the rule has excused. */
export async function runSeeds(
  t: TestContext,
  world: string,
  seeds: readonly number[],
): Promise<Totals> {
  const sums = new Map<string, number>();
  const count = (what: string): number => sums.get(what) ?? 0;
  for (const seed of seeds) {
    const { counts, events, failure } = await runWorld(world, seed);
    if (failure !== null) {
      const command = `npm run sim -- --world ${world} --seed ${seed}`;
      assert.fail([command, ...events.slice(-50), failure.stack].join("\n"));
    }
    for (const [what, more] of counts) sums.set(what, count(what) + more);
  }
  const [excused, judged] = [count("excused losses"), count("judged writes")];
  const range = `${world}: ${seeds.length} seeds from ${seeds[0]}`;
  t.diagnostic(judged === 0 ? range : `${range}; ${excused} of ${judged} writes lost and excused`);
  return { count, excusedShare: judged === 0 ? 0 : excused / judged };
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
    const { failure } = await runWorld(world, seed);
    if (!symptom.test(failure?.message ?? "")) continue;
    if (seed !== pinned) t.diagnostic(`${t.name}: pin seed ${seed} in place of ${pinned}`);
    return;
  }
  assert.fail(`no seed of ${world} fails with ${symptom}`);
}
