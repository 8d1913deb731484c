import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { testSeed } from "../../../test/support/random.ts";
import { type ReportedRank, rankOrder } from "./reported-rank.ts";

const ours = (epoch: number, offset: number): ReportedRank => ({
  generation: [epoch, 1, 0],
  offset,
});
const ofRedis = (offset: number): ReportedRank => ({ generation: null, offset });
/** A replica of Redis, which has dated that history by its own first link. */
const copied = (epoch: number, offset: number): ReportedRank => ({
  generation: [epoch, 1, 7],
  offset,
});

const small = fc.nat(3);
const RANK: fc.Arbitrary<ReportedRank> = fc.record({
  generation: fc.option(fc.tuple(small, small, small), { freq: 4 }),
  offset: small,
});

test("the copies of any shard are in a total order", async () => {
  await fc.assert(
    fc.property(fc.array(RANK, { minLength: 3, maxLength: 6 }), (copies) => {
      const compare = rankOrder(copies);
      for (const a of copies) {
        for (const b of copies) {
          assert.equal(Math.sign(compare(a, b)) + Math.sign(compare(b, a)), 0);
          for (const c of copies)
            if (compare(a, b) >= 0 && compare(b, c) >= 0) assert.ok(compare(a, c) >= 0);
        }
      }
    }),
    { numRuns: 2000, seed: testSeed(1) },
  );
});

const BEST_FIRST: Record<string, readonly ReportedRank[]> = {
  "a later generation beats a greater offset": [ours(2, 10), ours(2, 9), ours(1, 100)],
  "Redis counts as in the latest generation": [ofRedis(50), ours(2, 10), ofRedis(5), ours(1, 100)],
  "an empty Redis is the least": [ours(2, 10), ours(1, 100), ofRedis(0)],
  "copies of one history of Redis go by offset": [copied(1, 100), copied(3, 50), ours(2, 200)],
};

for (const [name, copies] of Object.entries(BEST_FIRST)) {
  test(name, () => {
    const compare = rankOrder(copies);
    for (const [i, better] of copies.entries())
      for (const worse of copies.slice(i + 1)) assert.ok(compare(better, worse) > 0);
  });
}
