import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../test/support/random.ts";
import { SLOTS } from "../limits.ts";
import { rangesOf } from "./slot-ranges.ts";
import { SlotSet } from "./slot-set.ts";

test("a set of slots has the fewest ranges after any change, also at both ends", () => {
  seeded(1, (random) => {
    const [set, model] = [new SlotSet(), new Set<number>()];
    const draw = () => (SLOTS - 12 + random.below(24)) % SLOTS;
    for (let step = 0; step < 3000; step++) {
      const [slots, other] = [Array.from({ length: random.below(12) }, draw), draw()];
      const action = step % 500 === 0 ? "clear" : random.below(2) ? "add" : "delete";
      set[action](slots);
      if (action === "clear") model.clear();
      else for (const slot of slots) model[action](slot);
      assert.deepEqual(set.without([other]), rangesOf([...model].filter((n) => n !== other)));
      assert.deepEqual(set.ranges, rangesOf([...model]));
      assert.equal(set.has(other), model.has(other));
    }
  });
});
