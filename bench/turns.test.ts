import assert from "node:assert/strict";
import { test } from "node:test";
import { msUntilTurn } from "./turns.ts";

const TIMES = Array.from({ length: 800 }, (_, ms) => ms);

test("two generators get equal time and never the same, and each wait ends in a turn", () => {
  const [first, second] = [0, 1].map((index) => {
    const wait = (ms: number): number => msUntilTurn({ index, count: 2 }, ms);
    for (const ms of TIMES) assert.equal(wait(ms + wait(ms)), 0);
    return TIMES.filter((ms) => wait(ms) === 0);
  });
  assert.equal(first!.length, second!.length);
  assert.ok(!first!.some((ms) => second!.includes(ms)));
});

test("a single generator never waits", () => {
  for (const ms of TIMES) assert.equal(msUntilTurn({ index: 0, count: 1 }, ms), 0);
});
