import assert from "node:assert/strict";
import { test } from "node:test";
import { brand } from "./error-brand.ts";

function loadCopy() {
  class Failure extends Error {}
  class Fatal extends Failure {}
  brand(Failure, "Failure");
  brand(Fatal, "Fatal");
  return { Failure, Fatal };
}

test("errors match the classes of another copy, and no others", () => {
  const [one, other] = [loadCopy(), loadCopy()];
  class Own extends other.Failure {}
  const matches = (value: unknown): boolean[] =>
    [other.Failure, other.Fatal, Own].map((type) => value instanceof type);
  assert.deepEqual(matches(new one.Failure()), [true, false, false]);
  assert.deepEqual(matches(new one.Fatal()), [true, true, false]);
  assert.deepEqual(matches(new Own()), [true, false, true]);
  for (const value of [new Error(), null, "text"])
    assert.deepEqual(matches(value), [false, false, false]);
});
