import assert from "node:assert/strict";
import { test } from "node:test";
import { type Random, seeded, testSeed } from "../../test/support/random.ts";
import { Regex } from "./regex.ts";
import { WorkBudget } from "./work-budget.ts";

function randomPattern(random: Random, depth: number): string {
  const piece = (): string => {
    if (random.chance(0.2)) return random.pick(["^", "$", "|"]);
    const atom =
      depth > 0 && random.chance(0.3)
        ? `(${randomPattern(random, depth - 1)})`
        : random.pick(["a", "b", ".", "[^a]", "[a-b1]", "\\d", "\\.", "😀"]);
    return atom + random.pick(["", "", "", "*", "+?", "?", "{2}", "{1,2}", "{2,}"]);
  };
  return Array.from({ length: random.below(4) }, piece).join("");
}

/** Node 26 finds no `[^a]$` in "😀😀", so its engine gets a letter of one code unit instead. */
function matchesInJavaScript(pattern: string, text: string): boolean {
  return new RegExp(pattern.replaceAll("😀", "é"), "u").test(text.replaceAll("😀", "é"));
}

test("it matches what JavaScript's engine matches", () => {
  seeded(testSeed(1), (random) => {
    for (let round = 0; round < 500; round++) {
      const pattern = randomPattern(random, 2);
      const regex = new Regex(pattern, new WorkBudget());
      for (let length = 0; length < 7; length++) {
        const text = Array.from({ length }, () => random.pick([..."aab1.😀"])).join("");
        assert.equal(regex.test(text), matchesInJavaScript(pattern, text), `${pattern} ${text}`);
      }
    }
  });
});

test("it does not backtrack", () => {
  assert.equal(new Regex("^(a+)+$", new WorkBudget()).test(`${"a".repeat(5000)}b`), false);
});
