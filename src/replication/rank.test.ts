import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { testSeed } from "../../test/support/random.ts";
import { messageWords, parseMessage } from "../quorum/wire.ts";
import { compareRanks, NOTHING, type Rank, RankWatch } from "./rank.ts";

const WORST_FIRST = [
  "unknown-follower",
  "unknown-owner",
  0,
  "foreign",
  "incomplete",
  "complete",
  14,
  2 ** 52,
] as const;
const offset = fc.oneof(fc.constantFrom(...WORST_FIRST), fc.nat(5));
const OF_QUORUM: fc.Arbitrary<Rank> = fc.record({ generation: fc.nat(2), offset });
const OF_CLUSTER: fc.Arbitrary<Rank> = fc.record({
  generation: fc.nat(2),
  startedMs: fc.nat(2),
  offset,
});
const RANK = fc.oneof(OF_QUORUM, OF_CLUSTER);

test("ranks are in a total order, in which the generation comes first", async () => {
  const isLawful = fc.property(RANK, RANK, RANK, (a, b, c) => {
    assert.equal(Math.sign(compareRanks(a, b)) + Math.sign(compareRanks(b, a)), 0);
    if (compareRanks(a, b) >= 0 && compareRanks(b, c) >= 0) assert.ok(compareRanks(a, c) >= 0);
    if (a.generation > b.generation) assert.ok(compareRanks(a, b) > 0);
  });
  await fc.assert(isLawful, { numRuns: 2000, seed: testSeed(1) });
});

test("the kinds of copy within one generation have a fixed order", () => {
  const ranks = WORST_FIRST.map((one) => ({ generation: 1, offset: one }));
  for (let i = 1; i < ranks.length; i++) assert.ok(compareRanks(ranks[i]!, ranks[i - 1]!) > 0);
});

test("a rank that has crossed the wire ties with the original", async () => {
  const ties = fc.property(OF_QUORUM, (rank) => {
    const { message } = parseMessage(messageWords(0, { verb: "OFFER", epoch: 1, rank }))!;
    assert.ok(message.verb === "OFFER" && compareRanks(message.rank, rank) === 0);
  });
  await fc.assert(ties, { seed: testSeed(1) });
});

test("once the files are loaded, a reason allows one fall", () => {
  const watch = new RankWatch();
  watch.check({ generation: 0, offset: 50 });
  watch.check(NOTHING);
  watch.allowFall("files loaded");
  watch.check({ generation: 2, offset: 50 });
  watch.allowFall("history changed");
  watch.check({ generation: 1, offset: 90 });
  assert.throws(() => watch.check(NOTHING), /a rank falls/);
});
