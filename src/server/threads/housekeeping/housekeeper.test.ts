import assert from "node:assert/strict";
import { test } from "node:test";
import { Housekeeper } from "./housekeeper.ts";

/** What is done until `endMs`, with its time, when it is always called as it asks. */
function run(endMs: number, options: { hz: number; behind?: number }): string[] {
  let now = 0;
  let behind = options.behind ?? 0;
  const done: string[] = [];
  const note = (what: string): boolean => {
    done.push(`${what} ${Math.round(now)}`);
    return behind-- > 0;
  };
  const keeper = new Housekeeper({
    tick: () => note("tick"),
    catchUp: () => note("catch up"),
    slowTick: () => void done.push(`slow ${Math.round(now)}`),
    nowMs: () => now,
    hz: () => options.hz,
  });
  while (now < endMs) now += Math.max(keeper.turn(), 0.5);
  return done;
}

test("ticks come as often as hz says, and the slow one each second", () => {
  assert.deepEqual(run(1001, { hz: 4 }), [
    "tick 250",
    "tick 500",
    "tick 750",
    "tick 1000",
    "slow 1000",
  ]);
});

test("what is behind goes on soon, until it is not", () => {
  assert.deepEqual(run(201, { hz: 10, behind: 2 }), [
    "tick 100",
    "catch up 103",
    "catch up 106",
    "tick 200",
  ]);
});

test("a thread that was away for long does each once", () => {
  let now = 0;
  const done: string[] = [];
  const keeper = new Housekeeper({
    tick: () => done.push("tick") === 0,
    catchUp: () => false,
    slowTick: () => void done.push("slow"),
    nowMs: () => now,
    hz: () => 10,
  });
  now = 60_000;
  assert.equal(keeper.turn(), 100);
  assert.deepEqual(done, ["tick", "slow"]);
});
