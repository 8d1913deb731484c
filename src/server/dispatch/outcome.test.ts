import assert from "node:assert/strict";
import { test } from "node:test";
import { LATER, type MemoryVerdict } from "../../protocol/parser.ts";
import { type Outcome, PARKED, POSTPONED } from "./outcome.ts";

test("only the type checker tells a verdict on memory from the outcome of a request", () => {
  // @ts-expect-error: a verdict is no outcome.
  const outcome: Outcome = LATER;
  // @ts-expect-error: an outcome is no verdict.
  const verdict: MemoryVerdict = PARKED;
  assert.deepEqual([outcome, verdict], [POSTPONED, 1]);
});
