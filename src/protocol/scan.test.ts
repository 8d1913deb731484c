import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../test/support/random.ts";
import { Args } from "../base/args.ts";
import { ODD, SHORT_ARGS_MAX, scan, scanShort } from "./scan.ts";
import { requestText } from "./test-request.ts";

const seed = testSeed(1);
const LENGTHS = [0, 1, 9, 10, 99, 100, 1000];

test(`both scanners agree on whole, cut and damaged requests (${seedText(seed)})`, () => {
  const random = new Random(seed);
  const [args, ranges] = [new Args(), new Int32Array(2 + 2 * SHORT_ARGS_MAX)];
  const outcomes = new Set<boolean>();
  for (let round = 0; round < 20_000; round++) {
    const lengths = Array.from({ length: 1 + random.below(17) }, () => random.pick(LENGTHS));
    if (round < 2) lengths.splice(1, lengths.length, 65536 + round);
    const whole = Buffer.from(`xy${requestText(lengths.map((n) => "1".repeat(n)))}`, "latin1");
    const damage = round < 2 ? 0 : random.below(3);
    const at = 2 + random.below(Math.min(whole.length - 2, random.pick([12, 1e6])));
    if (damage === 1) whole[at] = random.pick([..."\r\n$*-/019:"]).charCodeAt(0);
    // A copy that ends with the input, so that a read beyond it throws.
    const bytes = Uint8Array.from(damage === 2 ? whole.subarray(0, at) : whole);
    const after = scan(bytes, 2, bytes.length, args, SHORT_ARGS_MAX);
    assert.equal(scanShort(new DataView(bytes.buffer), 2, bytes.length, ranges, 1), after);
    outcomes.add(after === ODD);
    if (after === ODD) continue;
    const expected = Array.from({ length: args.count }, (_, i) => [args.start[i], args.end[i]]);
    assert.deepEqual([...ranges.subarray(1, 2 + 2 * args.count)], [args.count, ...expected.flat()]);
  }
  assert.equal(outcomes.size, 2);
});
