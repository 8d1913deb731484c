import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../test/support/random.ts";
import { makeWasmMemory } from "../env/webassembly.ts";
import { CHUNK_BYTES_MIN } from "../limits.ts";
import { CHUNK_SHIFT } from "../memory/layout.ts";
import { NO_EXPIRY } from "./segment.ts";
import { prefetchByKernel, prefetchPlainly } from "./table-prefetch.ts";
import { TableModel } from "./test-table-model.ts";

const COUNT = 64;

function both({ heap }: TableModel, roots: Int32Array, hashes: Int32Array) {
  return [prefetchByKernel, prefetchPlainly].map((prefetch) => {
    const [near, found] = [roots.slice(), new Int32Array(COUNT)];
    assert.notEqual(prefetch(heap, near, hashes, found, COUNT), false);
    return { near, found };
  });
}

function newModel(): TableModel {
  return new TableModel((hash) => hash, false, { chunkBytes: CHUNK_BYTES_MIN, makeWasmMemory });
}

test("the kernel finds what its twin finds, in a table of any size and across chunks", () => {
  seeded(1, (random) => {
    const model = newModel();
    const keyOf = (n: number) => `key${n}`.padEnd(200, ".");
    const chunks = new Set<number>();
    for (let size = 1; size < 60_000; size++) {
      assert.ok(model.insert(keyOf(size), NO_EXPIRY));
      if (size > 600 && size % 500 !== 0) continue;
      const keys = Array.from({ length: COUNT }, () => keyOf(random.below(1.2 * size + 1)));
      const roots = Int32Array.from(keys, () => (random.chance(0.1) ? 0 : model.root));
      const hashes = Int32Array.from(keys, (key) => model.hashOfKey(key));
      const [kernel, twin] = both(model, roots, hashes);
      assert.deepEqual(kernel, twin);
      const right = keys.filter((key, n) => roots[n] === 0 || model.find(key) === twin!.near[n]);
      assert.ok(right.length > 0.75 * COUNT);
      for (const p of twin!.near) chunks.add(p >>> CHUNK_SHIFT);
    }
    assert.ok(chunks.size > 2);
  });
});

test("no stale word makes the kernel fail or change the heap", () => {
  seeded(1, (random) => {
    const model = newModel();
    model.insert("key", NO_EXPIRY);
    const words = model.heap.i32[0]!;
    const units = words.length / 2;
    const pointer = () =>
      random.pick([random.u32(), random.below(units), units - random.below(4), units + 1]);
    for (let at = 0; at < words.length; at++) words[at] = pointer();
    const before = words.slice();
    for (let round = 0; round < 2000; round++) {
      const roots = Int32Array.from({ length: COUNT }, pointer);
      const hashes = Int32Array.from({ length: COUNT }, () => random.u32());
      assert.ok(prefetchByKernel(model.heap, roots, hashes, new Int32Array(COUNT), COUNT));
    }
    assert.ok(before.every((word, at) => word === words[at]));
  });
});
