/** The tests that every world has. Together the worlds run a thousand seeds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isLong } from "../../test/support/environment.ts";
import { runWorld } from "./all.ts";

/** `least`: how often things must happen in a seed, on average, or the runs show nothing. */
export function testSeeds(name: string, seeds: number, least: Record<string, number>): void {
  const last = isLong ? 25 * seeds : seeds;

  test(`${name}: ${last} seeds break no invariant`, () => {
    const sums = new Map<string, number>();
    for (let seed = 1; seed <= last; seed++) {
      const { counts, events, failure } = runWorld(name, seed);
      if (failure !== null) {
        assert.fail(
          `npm run sim -- --world ${name} --seed ${seed}\n${events.slice(-50).join("\n")}\n${failure.stack}`,
        );
      }
      for (const [what, count] of counts) sums.set(what, (sums.get(what) ?? 0) + count);
    }
    for (const [what, share] of Object.entries(least)) {
      assert.ok((sums.get(what) ?? 0) >= share * last, `only ${sums.get(what)} ${what}`);
    }
  });

  test(`${name}: a seed runs the same way twice`, () => {
    assert.deepEqual(runWorld(name, 3), runWorld(name, 3));
  });
}

const SEARCHED_SEEDS = 200;

type Search = { readonly symptom?: RegExp; readonly from?: number };

/**
 * For a test that has planted a fault. One with several symptoms names the one that it wants.
 * `from` only saves time: the search begins at that seed, and wraps around.
 */
export function firstFailure(name: string, { symptom = /./, from = 1 }: Search = {}): string {
  for (let n = 0; n < SEARCHED_SEEDS; n++) {
    const { failure } = runWorld(name, 1 + ((from - 1 + n) % SEARCHED_SEEDS));
    if (failure !== null && symptom.test(failure.message)) return failure.message;
  }
  return "no seed has found it";
}
