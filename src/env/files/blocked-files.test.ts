import assert from "node:assert/strict";
import { test } from "node:test";
import { despiteBlocks } from "./blocked-files.ts";

/** A call that fails with these codes in turn, and then returns how often it has run. */
function failing(...codes: string[]): () => number {
  let calls = 0;
  return () => {
    const code = codes[calls++];
    if (code === undefined) return calls;
    throw Object.assign(new Error(code), { code });
  };
}

test("a blocked call is repeated until it works", () => {
  assert.equal(despiteBlocks(failing("EBUSY", "EPERM", "EACCES"), undefined, 100), 4);
});

test("another error, or a block that lasts, is the caller's", () => {
  assert.throws(() => despiteBlocks(failing("EBUSY", "ENOSPC"), undefined, 100), /ENOSPC/);
  assert.throws(() => despiteBlocks(failing(...Array(9).fill("EBUSY")), undefined, 3), /EBUSY/);
});
