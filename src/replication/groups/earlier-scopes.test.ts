import assert from "node:assert/strict";
import { test } from "node:test";
import { keyOf } from "../../journal/position-notes.ts";
import { WHOLE_KEY } from "./earlier-scopes.ts";

test("the key of an undivided dataset is that of the empty prefix", () => {
  assert.equal(WHOLE_KEY, keyOf(""));
});
