import assert from "node:assert/strict";
import { test } from "node:test";
import { beginRead, beginWrite, endWrite, isIntact } from "./memory-order.ts";

test("a read is intact only if no write has overlapped it, also when the version wraps", () => {
  for (const first of [0, 2 ** 31 - 2, -2]) {
    const words = Int32Array.of(first);
    const before = beginRead(words, 0);
    assert.ok(isIntact(words, 0, before));
    beginWrite(words, 0);
    const during = beginRead(words, 0);
    assert.ok(!isIntact(words, 0, before) && !isIntact(words, 0, during));
    endWrite(words, 0);
    assert.ok(!isIntact(words, 0, before) && !isIntact(words, 0, during));
    assert.ok(isIntact(words, 0, beginRead(words, 0)));
  }
});
