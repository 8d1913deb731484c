import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../../test/support/random.ts";
import { REGISTERS } from "./hash.ts";
import { Runs } from "./runs.ts";
import { emptySketch } from "./sketch.ts";

test("many changes of one copy give the bytes that a fresh copy for each change gives", () => {
  seeded(4, (random) => {
    const [kept, fresh] = [new Runs(), new Runs()];
    let source = emptySketch();
    kept.load({ source, start: 0, end: source.length });
    for (let i = 0; i < 2000; i++) {
      // Runs merge where equal values meet, here around the multiples of 256.
      const near = (256 * random.below(64) + random.between(-6, 6)) & (REGISTERS - 1);
      const register = random.chance(0.7) ? near : random.below(REGISTERS);
      const value = random.between(1, 2);
      fresh.load({ source, start: 0, end: source.length });
      assert.equal(kept.raise(register, value, 3000), fresh.raise(register, value, 3000));
      source = fresh.bytes.slice(0, fresh.length);
      assert.equal(Buffer.compare(kept.bytes.subarray(0, kept.length), source), 0, `change ${i}`);
    }
  });
});
