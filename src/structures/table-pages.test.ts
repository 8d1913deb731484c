import assert from "node:assert/strict";
import { test } from "node:test";
import { seeded } from "../../test/support/random.ts";
import { NO_EXPIRY } from "./segment.ts";
import { scanPage } from "./table-pages.ts";
import { HASH_END, scanTable } from "./table-walks.ts";
import { filledTable } from "./test-table-model.ts";

test("a page has the records and the cursor of an ordered scan", () => {
  seeded(1, (random) => {
    for (const hash of [(h: number) => h, (h: number) => h & 0x3fffff, () => 99]) {
      for (const size of [1, 16, 17, 61, 1500]) {
        const { root, table } = filledTable(size, () => NO_EXPIRY, hash);
        for (let from = random.pick([0, 0, random.below(1 << 30)]); from < HASH_END;) {
          const count = random.pick([1, 10, size, 100]);
          const [ours, ordered] = [scanPage, scanTable].map((scan) => {
            const records: number[] = [];
            return {
              next: scan(table, root, from, count, (p) => records.push(p)),
              records: records.sort(),
            };
          });
          assert.deepEqual(ours, ordered);
          from = ours!.next;
        }
      }
    }
  });
});
