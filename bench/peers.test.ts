import assert from "node:assert/strict";
import { test } from "node:test";
import { ratioToBest } from "./peers.ts";
import { inTurns } from "./stats.ts";

test("a ratio is to one peer, the one with the best median, and not to each round's best", () => {
  const rounds = [
    [4, 4, 4],
    [1, 8, 8],
    [2, 2, 16],
  ];
  const { max, median, min } = ratioToBest(rounds);
  assert.deepEqual([min, median, max], [0.25, 2, 2]);
  assert.equal(ratioToBest(rounds, "higher").median, 0.5);
});

test("each server goes first in its turn, and keeps its own figures", async () => {
  let order = "";
  const figures = await inTurns(["a", "b", "c"], 3, async (name, round) => {
    order += name;
    return name + round;
  });
  assert.equal(order, "abcbcacab");
  assert.deepEqual(figures[1], ["b0", "b1", "b2"]);
});
