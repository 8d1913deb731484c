import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded, testSeed } from "../../test/support/random.ts";
import { ClientTable, clientTableBytes } from "./client-table.ts";

const ROWS = 40;

test("threads use no more rows than there have been clients at one time", () =>
  seeded(testSeed(1), (random) => {
    const buffer = new SharedArrayBuffer(clientTableBytes(ROWS));
    const tables = [new ClientTable(buffer), new ClientTable(buffer)];
    const taken = new Set<number>();
    let peak = 0;
    for (let step = 0; step < 3000; step++) {
      const thread = random.below(2);
      const table = tables[thread]!;
      if (taken.size > 0 && random.chance(0.45)) {
        const row = random.pick([...taken]);
        table.free(row);
        taken.delete(row);
      } else if (table.enter(ROWS)) {
        const row = table.claim(thread);
        assert.ok(row >= 0 && row < table.usedRows && !taken.has(row));
        peak = Math.max(peak, taken.add(row).size);
      } else assert.equal(table.claim(thread), -1);
      assert.equal(table.usedRows, peak);
    }
  }));
