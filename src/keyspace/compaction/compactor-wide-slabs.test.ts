import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { TestServer } from "../../server/test-server.ts";

const MIB = 1 << 20;

/** Fills a heap, deletes most values and compacts. Returns the usage before and after. */
function thinOut(least: number, most: number, seed: number, checked: boolean) {
  const random = new Random(seed);
  const settings = { "memory-chunk": String(128 * MIB), shards: "4" };
  const server = new TestServer({ checked, settings });
  const client = server.connect();
  const figure = (name: string): number => Number(client.info("memory").get(name)) / MIB;
  const usage = () => {
    assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
    return { gaps: figure("allocator_frag_bytes"), used: figure("used_memory") };
  };
  const offsets = Array.from(
    { length: (48 * MIB) / most },
    () => least + random.below(most - least + 1),
  );
  for (const [n, offset] of offsets.entries()) client.say(`SETRANGE ${n} ${offset} ${n}`);
  const before = usage();
  const left = new Set([...offsets.keys()].filter(() => random.chance(0.4)));
  for (const n of offsets.keys()) if (!left.has(n)) client.say(`DEL ${n}`);
  for (const thread of server.host.servers) thread.tick();
  const after = usage();
  for (const n of left)
    assert.equal(client.say(`GETRANGE ${n} ${offsets[n]} -1`).split("\r\n")[1], String(n));
  return [before, after];
}

for (const [least, most] of [
  [6000, 6000],
  [24_000, 24_000],
  [33_000, 48_000],
  [55_000, 55_000],
] as const) {
  const seed = testSeed(least);
  const values = `values of ${least} to ${most} bytes`;
  test(`${values} are moved safely (${seedText(seed)})`, () => {
    thinOut(least, most, seed, true);
  });
  // A checked heap frees blocks late, which opens gaps in slabs that compaction has just filled.
  test(`${values} fill their spans (${seedText(seed)})`, () => {
    for (const { gaps, used } of thinOut(least, most, seed, false))
      assert.ok(gaps < 2 + used / 16, `${gaps} MiB of gaps`);
  });
}
