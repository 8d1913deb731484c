import assert from "node:assert/strict";
import { test } from "node:test";
import { styleOf } from "./drawn-style.ts";

test("any 36 consecutive seeds start an actor in every 4 ms of another's 40", () => {
  const spansMs = [40, 8];
  for (let first = 0; first < 2 ** 32; first += 9_999_991) {
    const windows = new Set<string>();
    for (let seed = first; seed < first + 36; seed++) {
      const { lateness, starts } = styleOf(seed, spansMs);
      const spanMs = spansMs[lateness.indexOf(null)]!;
      const window = lateness.map((share) => share && Math.floor((share * spanMs) / 4));
      if (starts === "by time") windows.add(JSON.stringify(window));
    }
    assert.equal(windows.size, 12, `from the seed ${first}`);
  }
});
