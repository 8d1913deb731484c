import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../base/random.ts";
import { rangesOf, slotsIn } from "../../base/slot-ranges.ts";
import { SLOTS } from "../../limits.ts";
import { sum } from "../wording.ts";
import { balance, type Carrier } from "./balance.ts";

const one = (): number => 1;
const carrier = (first: number, last: number, weight = 1): Carrier => ({
  weight,
  slots: slotsIn([[first, last]]),
});

/** Applies the plan, and checks that each slot moves at most once, away from its owner. */
function balanced(carriers: readonly Carrier[], loadOf: (slot: number) => number): Carrier[] {
  const kept = carriers.map(({ slots }) => new Set(slots));
  const got = carriers.map((): number[] => []);
  for (const { from, to, slots } of balance(carriers, loadOf)) {
    assert.notEqual(from, to);
    for (const slot of slots) assert.ok(kept[from]!.delete(slot));
    got[to]!.push(...slots);
  }
  return carriers.map(({ weight }, i) => ({ weight, slots: [...kept[i]!, ...got[i]!] }));
}

function randomCluster(random: Random, count: number): Carrier[] {
  const cuts = [0, ...Array.from({ length: count - 1 }, () => random.below(SLOTS)), SLOTS].sort(
    (a, b) => a - b,
  );
  return cuts
    .slice(1)
    .map((end, i) =>
      carrier(cuts[i]!, end - 1, i === 0 ? 1 : [0, 0.3, 1, 1, 1, 2][random.below(6)]!),
    );
}

test("by slots, every node ends within one slot of its share, and a second plan is empty", () => {
  for (let seed = 1; seed <= 40; seed++) {
    const after = balanced(randomCluster(new Random(seed), seed > 37 ? 1000 : seed), one);
    const unit = SLOTS / sum(after, ({ weight }) => weight);
    for (const { weight, slots } of after)
      assert.ok(
        Math.abs(slots.length - weight * unit) <= Math.min(1, weight * unit),
        `seed ${seed}`,
      );
    assert.deepEqual(balance(after, one), [], `seed ${seed}`);
  }
});

test("with uneven loads, no node ends above its share by more than the heaviest slot", () => {
  for (let seed = 1; seed <= 30; seed++) {
    const random = new Random(seed);
    const loads = Array.from({ length: SLOTS }, () =>
      random.below(random.below(2000) === 0 ? 20_000 : 20),
    );
    const loadOf = (slot: number): number => loads[slot]!;
    const after = balanced(randomCluster(random, seed + 1), loadOf);
    const unit = sum(loads, Number) / sum(after, ({ weight }) => weight);
    const heaviest = Math.max(...loads);
    for (const { weight, slots } of after) {
      assert.ok(
        weight === 0 ? slots.length === 0 : sum(slots, loadOf) <= weight * unit + heaviest,
        `seed ${seed}`,
      );
    }
  }
});

test("a new node gets one range from each old one", () => {
  const plan = balance([carrier(0, 8191), carrier(8192, 16383), carrier(0, -1, 2)], one);
  assert.deepEqual(
    plan.map(({ slots }) => rangesOf(slots)),
    [[[4096, 8191]], [[12288, 16383]]],
  );
});

test("one giant slot stays where it is, and two are parted", () => {
  const nodes = [carrier(0, 99), carrier(100, 199), carrier(200, 299)];
  assert.deepEqual(balanced(nodes, (slot) => (slot === 7 ? 1e6 : 1))[0]!.slots, [7]);
  const parted = balanced(nodes, (slot) => (slot < 2 ? 1e6 - slot : 1));
  assert.deepEqual(
    parted.slice(0, 2).map(({ slots }) => slots),
    [[0], [1]],
  );
});

test("a node that keeps all gives nothing, however full it is", () => {
  const plan = balance(
    [{ ...carrier(0, 999), keepsAll: true }, carrier(1000, 1009), carrier(1010, 1019, 0)],
    one,
  );
  assert.deepEqual(
    plan.map(({ from, to, slots }) => [from, to, slots.length]),
    [[2, 1, 10]],
  );
});
