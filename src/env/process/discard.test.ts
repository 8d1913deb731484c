import assert from "node:assert/strict";
import { test } from "node:test";
import { systemCalls } from "../linux/native.ts";
import { discardPages, wholePages } from "./discard.ts";

test("only whole pages within a range are chosen, whatever their size", () => {
  for (const page of [4096, 16_384, 65_536]) {
    for (const offset of [0, 16, 4096, 16_384, page - 1]) {
      for (const bytes of [1, page - 1, page, page + 4096, 3 * page]) {
        const address = BigInt(2 ** 40 + offset);
        const { start, end } = wholePages(address, bytes, page);
        const [before, after] = [start - address, address + BigInt(bytes) - end].map(Number);
        assert.deepEqual([start % BigInt(page), end % BigInt(page)], [0n, 0n]);
        assert.ok([before!, after!].every((gap) => gap >= 0 && gap < page));
      }
    }
  }
});

test("the bytes around a discarded range stay, where pages can be discarded", () => {
  const all = new Uint8Array(1 << 20).fill(1);
  const [start, end] = [70_001, 700_001];
  assert.equal(discardPages(all.subarray(start, end)), systemCalls() !== null);
  assert.ok(!all.subarray(0, start).includes(0) && !all.subarray(end).includes(0));
  assert.equal(all[400_000], systemCalls() === null ? 1 : 0);
});
