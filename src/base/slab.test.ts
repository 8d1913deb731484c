import assert from "node:assert/strict";
import { test } from "node:test";
import { Slab } from "./slab.ts";

test("arrays of every length are zeros, never overlap, and keep alive a bounded buffer", () => {
  const slab = new Slab(64);
  const arrays = Array.from({ length: 250 }, (_, n) => {
    const bytes = slab.take((7 * n) % 20);
    assert.deepEqual([...bytes], new Array((7 * n) % 20).fill(0));
    assert.equal(bytes.buffer.byteLength, bytes.length > 16 ? bytes.length : n === 0 ? 0 : 64);
    return bytes.fill(n + 1);
  });
  for (const [n, bytes] of arrays.entries()) assert.ok(bytes.every((byte) => byte === n + 1));
});
