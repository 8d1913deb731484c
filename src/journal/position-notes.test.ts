import assert from "node:assert/strict";
import { test } from "node:test";
import { hasElectedData } from "./position-notes.ts";

test("data is from an elected owner if any part of it has a generation", () => {
  const has = (note: string) => hasElectedData(`#ZH-LOG 9\r\n#ZH-SEAT ab ${note}\r\n`);
  assert.deepEqual(["0 0", "0 17", "0 log"].map(has), [false, false, false]);
  // The last is that of a member that has followed the first primary without voting for it.
  assert.deepEqual(["2 17", "2 log", "0 log 1 0"].map(has), [true, true, true]);
});
