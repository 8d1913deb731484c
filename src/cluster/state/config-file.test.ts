import assert from "node:assert/strict";
import { test } from "node:test";
import { seedText, testSeed } from "../../../test/support/random.ts";
import { createCluster, World } from "./test-world.ts";

/** The write that is under way and the next one, on the world's disk, and one step of `until`. */
const TWO_WRITES_MS = 50;

test("a primary that has just voted saves its demotion without delay", () => {
  for (let i = 0; i < 5; i++) {
    const seed = testSeed(i + 1);
    const world = new World(seed);
    createCluster(world, 3, 1);
    const { a, d } = world.named;
    d.must((run) => run.failover("default"));
    world.mustSoon("demoted", () => a.state.view.myself.isReplica, 5000);
    world.run(TWO_WRITES_MS);
    assert.match(a.disk, / myself,slave /, seedText(seed));
  }
});
