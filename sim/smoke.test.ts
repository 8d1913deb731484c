/** A few seeds of every world. The tests beside the worlds run many more. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runWorld, WORLDS } from "./worlds/all.ts";

for (const name of Object.keys(WORLDS)) {
  for (const seed of [1, 2]) {
    test(`npm run sim -- --world ${name} --seed ${seed}`, () => {
      assert.ifError(runWorld(name, seed).failure);
    });
  }
}
