import assert from "node:assert/strict";
import { test } from "node:test";
import { mergeIndexes, parseCatalog } from "./indexes-aux.ts";

test("an index with a slot outranks an unusable one of the same name", () => {
  const inSlot = (slot: number): string => JSON.stringify([{ words: ["i"], aliases: [], slot }]);
  assert.equal(mergeIndexes(inSlot(-1), inSlot(7), new Set([7])), inSlot(7));
  assert.equal(mergeIndexes(inSlot(7), inSlot(-1), new Set([8])), inSlot(7));
  assert.equal(mergeIndexes(inSlot(-1), inSlot(7), new Set([8])), inSlot(-1));
});

test("a node with an earlier revision brings no dropped index back", () => {
  const copy = (history: string, number: number, name: string): string =>
    JSON.stringify({
      revision: [history, number],
      indexes: [{ words: [name], aliases: [], slot: -1 }],
    });
  const names = (a: string, b: string): string =>
    parseCatalog(mergeIndexes(a, b))
      .indexes.map(({ words }) => words[0])
      .join();
  assert.equal(names(copy("a", 1, "dropped"), copy("a", 2, "kept")), "kept");
  assert.equal(names(copy("a", 2, "kept"), copy("a", 1, "dropped")), "kept");
  assert.equal(names(copy("a", 1, "own"), copy("b", 2, "foreign")), "own,foreign");
});
