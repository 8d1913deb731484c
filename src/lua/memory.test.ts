import assert from "node:assert/strict";
import { test } from "node:test";
import { headroom, limitHeadroom } from "../base/headroom.ts";
import { checkMemory, OutOfMemory } from "./memory.ts";

test("a script's interrupts cause no collection until memory runs out", () => {
  const limitBytes = 256 << 20;
  let [resident, collections] = [0, 0];
  limitHeadroom({
    limitBytes,
    residentBytes: () => resident,
    objectBytesLeft: () => limitBytes,
    collectGarbage: () => void collections++,
    discardIdle() {},
    shrink() {},
    promised: new Int32Array(1),
    soon() {},
  });
  for (let n = 0; n < 1000; n++) checkMemory(1);
  headroom!.tend();
  assert.equal(collections, 0);
  resident = limitBytes;
  assert.throws(() => checkMemory(1), OutOfMemory);
});
