import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded, testSeed } from "../../test/support/random.ts";
import {
  addLongDouble,
  formatLongDoubleHuman,
  isLessLongDouble,
  type LongDouble,
  parseLongDouble,
} from "./long-double.ts";
import { LongDoublePair } from "./long-double-pair.ts";

const EDGES = [
  "0",
  "-0.0",
  "1",
  "-1",
  ".5",
  "2.",
  "0.99999999999999999995",
  "18446744073709551617",
  "-0.00000000000000000004",
];

function assertSame({ value }: LongDoublePair, exact: LongDouble, text: string): void {
  assert.ok(!isLessLongDouble(value, exact) && !isLessLongDouble(exact, value), text);
}

test("pairs round exactly as long doubles do, and rarely give up", () =>
  seeded(testSeed(1), (random) => {
    const digits = (limit: number): string =>
      Array.from({ length: 1 + random.below(limit) }, () => random.below(10)).join("");
    const [next, sum, max] = [new LongDoublePair(), new LongDoublePair(), new LongDoublePair()];
    let [added, formatted] = [0, 0];
    for (let n = 0; n < 30_000; n++) {
      const text = random.chance(0.2)
        ? random.pick(EDGES)
        : `${random.pick(["", "-"])}${digits(8)}.${digits(15)}`;
      const exact = parseLongDouble(text)!;
      if (!next.parse(Buffer.from(text), 0, text.length)) assert.ok(next.set(exact));
      assertSame(next, exact, text);
      const expected = addLongDouble(sum.value, exact);
      if (sum.add(next)) added++;
      else assert.ok(sum.set(expected));
      assertSame(sum, expected, text);
      const shown = sum.format();
      if (shown !== null) {
        assert.equal(shown, formatLongDoubleHuman(expected));
        formatted++;
      }
      const greater = isLessLongDouble(max.value, exact) ? exact : max.value;
      max.keepExtreme(next, 1);
      assertSame(max, greater, text);
      if (random.chance(0.3)) assert.ok(sum.set(exact) && max.set(exact));
    }
    assert.ok(added > 25_000 && formatted > 25_000, `${added} ${formatted}`);
  }));
