/** What snapshots and loads do with tables: unordered scans, and sizing ahead. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_EXPIRY } from "./segment.ts";
import { depthOf, HASH_END, scanUnordered } from "./table-walks.ts";
import { filledTable, TableModel } from "./test-table-model.ts";

test("an unordered scan visits each record once, within the range that it reports", () => {
  for (const hash of [(h: number) => h, () => 99]) {
    const model = filledTable(1500, () => NO_EXPIRY, hash);
    for (const bytes of [1, 1000, 1 << 20]) {
      const keys: string[] = [];
      for (let from = 0; from < HASH_END;) {
        const met: number[] = [];
        const next = scanUnordered(model.table, model.root, from, bytes, (p) => met.push(p));
        assert.ok(next > from);
        for (const p of met) {
          const at = model.table.hashOf(p) >>> 0;
          assert.ok(at >= from && at < next);
          keys.push(model.keyOf(p));
        }
        from = next;
      }
      assert.deepEqual(keys.sort(), [...model.entries.keys()].sort());
    }
  }
});

test("a table that is split ahead takes its entries, and shrinks to nothing again", () => {
  const model = new TableModel((h) => h, true);
  const keys = Array.from({ length: 1500 }, (_, i) => `key:${i}`);
  assert.ok(model.table.beginExactly(0, model.cells, 1, keys.length));
  assert.equal(depthOf(model.table, model.root), 2);
  for (const key of keys) assert.ok(model.insert(key, NO_EXPIRY));
  model.check();
  for (const key of keys) model.remove(key);
  model.check();
  assert.equal(model.root, 0);
});
