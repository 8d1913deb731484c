import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import {
  assertReasoned,
  type Budgets,
  compareMetric,
  type GateRow,
  gateCells,
  overall,
  parseBudgets,
} from "./gate-compare.ts";
import { UsageError } from "./options.ts";
import { findRoot } from "./server.ts";
import { MissingFigure } from "./stats.ts";

const budgets: Budgets = parseBudgets(
  readFileSync(join(findRoot(), "bench", "budgets.json"), "utf8"),
);

function thrice(value: number): number[] {
  return [value, value, value];
}

const speed = (base: readonly number[] | undefined, head: readonly number[]): GateRow =>
  compareMetric("plain mix", base, head, budgets.speed);
const bytes = (head: number): GateRow =>
  compareMetric("bytes_per_key_int", [40], [head], budgets.bytes_per_key_int);

const steady = [99_000, 100_000, 101_000];

test("equal and better figures pass", () => {
  for (const row of [speed(steady, steady), speed(steady, thrice(150_000)), bytes(40), bytes(20)])
    assert.equal(row.verdict, "PASS");
});

test("speed: within the band PASS, beyond it WARN, beyond the budget FAIL", () => {
  const verdicts = [96_000, 95_000, 93_000, 92_900].map((n) => speed(steady, thrice(n)).verdict);
  assert.deepEqual(verdicts, ["PASS", "WARN", "WARN", "FAIL"]);
});

test("on a drifting machine one disturbed round neither makes a drop nor hides one", () => {
  const drifting = [70_000, 100_000, 130_000];
  assert.equal(speed(drifting, [70_000, 60_000, 130_000]).verdict, "PASS");
  assert.equal(speed(drifting, [63_000, 100_000, 117_000]).verdict, "FAIL");
});

test("bytes: beyond half a percent WARN, beyond the budget FAIL", () => {
  const verdicts = [40.2, 40.3, 42, 42.1].map((n) => bytes(n).verdict);
  assert.deepEqual(verdicts, ["PASS", "WARN", "WARN", "FAIL"]);
});

test("without a base everything is WARN, never PASS", () => {
  const cells = ["plain mix", "none", "100,000", "none", "+/-4.00%", "drop <= 7.00%", "WARN"];
  assert.deepEqual(gateCells(speed(undefined, steady)), cells);
});

test("a missing or non-numeric figure on either side is an error, not a verdict", () => {
  for (const bad of [[], [Number.NaN], [100_000, Number.NaN, 100_000], [0], [-1], ["9" as never]]) {
    assert.throws(() => speed(steady, bad), MissingFigure);
    assert.throws(() => speed(bad, steady), MissingFigure);
  }
  assert.throws(() => overall([]), MissingFigure);
});

test("the printed row has base, head, change, band, budget and verdict", () => {
  assert.deepEqual([speed(steady, thrice(94_000)), bytes(40.1)].map(gateCells), [
    ["plain mix", "100,000", "94,000", "-6.00%", "+/-4.00%", "drop <= 7.00%", "WARN"],
    ["bytes_per_key int", "40.0", "40.1", "+0.25%", "+/-0.50%", "rise <= 5.00%", "PASS"],
  ]);
});

test("budgets without a reason, out of range, missing or unknown are refused", () => {
  const good = JSON.parse(JSON.stringify(rawBudgets())) as Record<string, object>;
  const broken: unknown[] = [
    [],
    null,
    { ...good, speed: undefined },
    { ...good, p99: { rise: 0.1, reason: "a metric that is not judged" } },
    { ...good, speed: { drop: 0.15 } },
    { ...good, speed: { drop: 0.15, reason: "short" } },
    { ...good, speed: { rise: 0.15, reason: "the wrong direction" } },
    { ...good, speed: { drop: 15, reason: "percent instead of a fraction" } },
    { ...good, speed: { drop: "0.15", reason: "text instead of a number" } },
  ];
  for (const one of broken) {
    assert.throws(() => parseBudgets(JSON.stringify(one)), UsageError, JSON.stringify(one));
  }
  assert.throws(() => parseBudgets("{"), UsageError);
});

test("a budget may change only together with its reason", () => {
  const text = JSON.stringify(rawBudgets());
  const same = parseBudgets(text);
  const wider = { limit: 0.2, reason: same.speed.reason };
  assert.throws(() => assertReasoned(text, { ...same, speed: wider }), UsageError);
  assertReasoned(text, { ...same, speed: { limit: 0.2, reason: "records carry a checksum now" } });
  assertReasoned(text, same);
});

function rawBudgets(): object {
  return {
    speed: { drop: 0.15, reason: "room for a shared machine" },
    bytes_per_key_int: { rise: 0.05, reason: "counted, not timed" },
    bytes_per_key_embstr: { rise: 0.05, reason: "counted, not timed" },
    bytes_per_key_raw: { rise: 0.05, reason: "counted, not timed" },
  };
}
