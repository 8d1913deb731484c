/** The cache's memory stays within `maxBytes`, as V8 counts it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { ClusterClient } from "../../src/entries/client.ts";
import { startZeroHop } from "../support/servers.ts";

const MAX_BYTES = 16 * 1024 * 1024;
const BATCH = 500;

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function usedBytes(): number {
  // The first collection only queues the release of Buffers.
  collect();
  collect();
  const { arrayBuffers, heapUsed } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

type Shape = [name: string, reads: number, read: (client: ClusterClient, n: number) => unknown];

const twice = (read: () => Promise<unknown>): Promise<unknown> => read().then(read);
const SHAPES: Shape[] = [
  ["a million keys", 1_000_000, (client, n) => client.get(`user:${n}`)],
  ["long keys", 40_000, (client, n) => client.get(`${"ключ".repeat(50)}${n}`)],
  ["several keys in a read", 20_000, (client, n) => client.mget([..."abcdefgh"].map((c) => c + n))],
  ["entries with an expiry", 40_000, (client, n) => twice(() => client.get(`text${n}`))],
  ["long replies", 10_000, (client, n) => client.getBuffer(`long${n}`)],
  ["many reads of each key", 60_000, (client, n) => client.hget(`hash${n % 100}`, `field${n}`)],
];

test("the heap grows by less than the bound", async (t) => {
  const server = await startZeroHop({ threads: 1, "warm-up": "no" });
  t.after(() => server.stop());
  const fill = (name: string, count: number, bytes: number): string =>
    `for n = 0, ${count} do redis.call("SET", "${name}" .. n, string.rep("v", ${bytes})) end`;
  const filler = await server.connect();
  await filler.call("EVAL", `${fill("text", 40_000, 100)} ${fill("long", 10_000, 5000)}`, 0);
  for (const [name, reads, read] of SHAPES)
    await t.test(name, async (t) => {
      const clientSideCache = { maxBytes: MAX_BYTES };
      await using client = await ClusterClient.connect("127.0.0.1", server.port, {
        clientSideCache,
      });
      const before = usedBytes();
      for (let done = 0; done < reads; done += BATCH)
        await Promise.all(Array.from({ length: BATCH }, (_, i) => read(client, done + i))).then(
          () => {},
        );
      const grown = usedBytes() - before;
      const { bytes, keys } = client.cacheStats();
      t.diagnostic(`${name}: ${keys} keys, ${bytes} bytes counted, ${grown} used`);
      assert.ok(bytes > 0.9 * MAX_BYTES && bytes <= MAX_BYTES, `${bytes} bytes counted`);
      assert.ok(grown <= MAX_BYTES, `${grown} bytes used`);
    });
});
