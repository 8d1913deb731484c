/** Several threads write and load a large snapshot. */
import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { describe, type TestContext, test } from "node:test";
import { digests, figure, follow, say, until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import { everyType } from "../support/every-type.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Options } from "../support/servers.ts";
import { digest, start } from "./support.ts";

const SHARED = "The load goes on in 3 threads";
const OPTIONS = { threads: 3, save: "", loglevel: "verbose", rdbcompression: "no" };

async function run(t: TestContext, options: Options = {}, dir = temporaryFolder()) {
  const server = await start(dir, { ...OPTIONS, "repl-diskless-sync-delay": 0, ...options });
  t.after(async () => {
    await server.end("SIGKILL");
    removeFolder(dir);
  });
  return { client: await server.connect(), dir, server };
}

async function runFilled(t: TestContext, megabytes: number) {
  const node = await run(t);
  for (const database of [5, 0]) {
    await node.client.pipeline([
      ["SELECT", database],
      ["DEBUG", "POPULATE", megabytes * 500, "key", 1000],
      ["SET", "larger than a batch", "x".repeat(500_000)],
      ...everyType("typed"),
    ]);
  }
  return node;
}

describe("threads in bulk work", needsOurs(), () => {
  const skip = availableParallelism() < 2 && "needs two cores";

  test("an idle server saves with several, and starts with all", { skip }, async (t) => {
    const { client, dir, server } = await runFilled(t, 34);
    const before = await digest(client);
    await client.call("CONFIG", "SET", "rdb-key-save-delay", 1000);
    await client.call("BGSAVE");
    await until("a second thread walks", async () => server.output().includes("its thread 2"));
    await client.call("CONFIG", "SET", "rdb-key-save-delay", 0);
    await client.call("FLUSHDB");
    await until("it ends", async () => (await figure(client, "rdb_bgsave_in_progress")) === "0");
    assert.equal(await say(client, "DEBUG", "HEAP-CHECK"), "+OK");
    await server.end("SIGKILL");
    const next = await run(t, {}, dir);
    assert.equal(await digest(next.client), before);
    assert.ok(next.server.output().includes(SHARED));
    assert.equal(await say(next.client, "DEBUG", "HEAP-CHECK"), "+OK");
  });

  for (const [way, left] of [
    ["flushdb", 0],
    ["swapdb", 1],
  ] as const) {
    test(`a replica breaks off a load and then loads all, repl-diskless-load ${way}`, async (t) => {
      const options = { "repl-diskless-load": way, "key-load-delay": 1000 };
      const [primary, { client, server }] = await Promise.all([runFilled(t, 20), run(t, options)]);
      await client.call("SET", "old", "data");
      await client.call("REPLICAOF", "127.0.0.1", primary.server.port);
      await until("all threads load", async () => server.output().includes(SHARED));
      await primary.client.call("CONFIG", "SET", "requirepass", "not now");
      await primary.client.call("CLIENT", "KILL", "TYPE", "replica");
      await until("the load ends", async () => server.output().includes("it broke off"));
      assert.equal(await say(client, "DBSIZE"), `:${left}`);
      await client.call("CONFIG", "SET", "key-load-delay", 0);
      await primary.client.call("CONFIG", "SET", "requirepass", "");
      await follow(client, primary.server);
      const [ours, theirs] = await digests(primary.client, client);
      assert.equal(theirs, ours);
      assert.equal(await say(client, "DEBUG", "HEAP-CHECK"), "+OK");
    });
  }
});
