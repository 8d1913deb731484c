import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../test/support/random.ts";
import { SPAN_BYTES } from "../limits.ts";
import { H_LARGE_UNITS, H_SPANS_LIMIT, H_SPANS_USED, UNIT_MASK } from "./layout.ts";
import { blockSize } from "./size-classes.ts";
import { newHeaps } from "./test-heap.ts";

const newHeap = () => newHeaps(1, { shards: 1, chunkBytes: 64 << 20, checked: false })[0]!;

test("blocks of one size take at most a quarter more spans than their bytes", () => {
  for (let bytes = SPAN_BYTES + 8; bytes < 1 << 20; bytes += 8192) {
    const heap = newHeap();
    for (let n = 0; n < 8; n++) heap.allocLarge(bytes / 8);
    assert.ok(heap.control[H_SPANS_USED]! * SPAN_BYTES <= 1.25 * 8 * bytes, `${bytes} bytes`);
  }
});

test("large blocks never overlap, are all found, and return all their spans", () => {
  seeded(1, (random) => {
    const heap = newHeap();
    // So few that some blocks find no room for a group.
    heap.control[H_SPANS_LIMIT] = 100;
    const model = new Map<number, number>();
    for (let step = 0; step < 5000; step++) {
      const units = random.between(8193, 40_000);
      const p = random.chance(0.55) ? heap.allocLarge(units) : 0;
      if (p !== 0) {
        assert.equal(heap.blockUnits(p), blockSize(units));
        for (const [q, size] of model) assert.ok(p + blockSize(units) <= q || q + size <= p);
        if (random.chance(0.1)) heap.large.shrink(p, random.between(8193, units));
        model.set(p, heap.blockUnits(p));
        const at = (p & UNIT_MASK) * 8 + random.below(heap.blockUnits(p) * 8);
        assert.equal(heap.held.blockAt(heap.u8[0]!, at), p);
      } else if (model.size > 0) {
        const old = random.pick([...model.keys()]);
        model.delete(old);
        heap.freeLarge(old);
      }
    }
    const found: number[] = [];
    heap.large.each((p) => found.push(p));
    assert.deepEqual(new Set(found), new Set(model.keys()));
    for (const p of found) heap.freeLarge(p);
    assert.deepEqual([heap.control[H_SPANS_USED], heap.control[H_LARGE_UNITS]], [0, 0]);
  });
});
