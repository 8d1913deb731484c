import assert from "node:assert/strict";
import { test } from "node:test";
import { Random, seedText, testSeed } from "../../../test/support/random.ts";
import { TestServer } from "../../server/test-server.ts";

const MIB = 1 << 20;

for (const [least, most] of [
  [6000, 6000],
  [24_000, 24_000],
  [33_000, 48_000],
  [55_000, 55_000],
] as const) {
  const seed = testSeed(least);
  test(`values of ${least} to ${most} bytes fill their spans (${seedText(seed)})`, () => {
    const random = new Random(seed);
    const server = new TestServer({ settings: { "memory-chunk": String(128 * MIB), shards: "4" } });
    const client = server.connect();
    const figure = (name: string): number => Number(client.info("memory").get(name)) / MIB;
    const assertDense = (): void => {
      const gaps = figure("allocator_frag_bytes");
      assert.ok(gaps < 2 + figure("used_memory") / 16, `${gaps} MiB of gaps`);
      assert.equal(client.say("DEBUG HEAP-CHECK"), "+OK\r\n");
    };
    const offsets = Array.from(
      { length: (48 * MIB) / most },
      () => least + random.below(most - least + 1),
    );
    for (const [n, offset] of offsets.entries()) client.say(`SETRANGE ${n} ${offset} ${n}`);
    assertDense();
    const left = new Set([...offsets.keys()].filter(() => random.chance(0.4)));
    for (const n of offsets.keys()) if (!left.has(n)) client.say(`DEL ${n}`);
    for (const thread of server.host.servers) thread.tick();
    assertDense();
    for (const n of left)
      assert.equal(client.say(`GETRANGE ${n} ${offsets[n]} -1`).split("\r\n")[1], String(n));
  });
}
