import { test } from "node:test";
import { testSeed } from "../support/random.ts";
import { fuzz } from "./run.ts";
import { TARGETS } from "./targets/all.ts";

for (const target of Object.keys(TARGETS)) {
  test(`${target}: damaged input neither ends nor hangs the server`, () =>
    fuzz({ target, seed: testSeed(1), inputs: 1500 }));
}
