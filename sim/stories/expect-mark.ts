import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { timesMarked } from "../../src/base/mark.ts";

/** Fails the test unless the code reaches this mark between now and the test's end. */
export function expectMark(t: Pick<TestContext, "after">, name: string): void {
  const before = timesMarked(name);
  t.after(() => assert(timesMarked(name) > before, `the story has not reached "${name}"`));
}
