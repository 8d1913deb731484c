import assert from "node:assert/strict";
import { test } from "node:test";
import { CASES, caseOf, type Facts } from "./next-move.ts";

const VALUES = {
  hasSteps: [false, true],
  hasRunningActors: [false, true],
  isShared: [false, true],
  pause: ["none", "lasting", "ending"],
  wait: ["none", "open", "met"],
  expectsStep: [false, true],
} satisfies { [Name in keyof Facts]: Facts[Name][] };

const ALL = Object.entries(VALUES).reduce<object[]>(
  (all, [name, values]) => all.flatMap((some) => values.map((one) => ({ ...some, [name]: one }))),
  [{}],
) as Facts[];

test("every case decides some facts", () => {
  assert.deepEqual(new Set(ALL.map(caseOf)), new Set(CASES));
});

test("a race passes over a pause only if its order may also wait", () => {
  for (const facts of ALL) {
    const { move } = caseOf(facts);
    const text = JSON.stringify(facts);
    if (move === "step") assert.ok(facts.hasSteps && facts.pause === "none", text);
    if (move === "step or wait") assert.ok(facts.hasSteps && facts.isShared, text);
    assert.equal(move === "end", !facts.hasSteps && !facts.hasRunningActors, text);
    if (move === "wait" && facts.hasSteps)
      assert.ok(facts.pause !== "none" || facts.expectsStep, text);
  }
});
