import assert from "node:assert/strict";
import { test } from "node:test";
import { withSourcePositions } from "./source-positions.ts";

test("a stack names the line of the source, and keeps what has no map", () => {
  assert.match(withSourcePositions(new Error().stack!), /source-positions\.test\.ts:6:\d+/);
  assert.equal(withSourcePositions("at file:///absent.js:1:2"), "at file:///absent.js:1:2");
});
