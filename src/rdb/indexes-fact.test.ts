import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeIndexes } from "./indexes-fact.ts";

test("an index with a slot outranks an unusable one of the same name", () => {
  const inSlot = (slot: number): string => JSON.stringify([{ words: ["i"], aliases: [], slot }]);
  assert.equal(mergeIndexes(inSlot(-1), inSlot(7), new Set([7])), inSlot(7));
  assert.equal(mergeIndexes(inSlot(7), inSlot(-1), new Set([8])), inSlot(7));
  assert.equal(mergeIndexes(inSlot(-1), inSlot(7), new Set([8])), inSlot(-1));
});
