/** The client gives the store's values for the same typed calls, and those of the last release. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { ClusterClient } from "../../src/entries/client.ts";
import { open } from "../../src/entries/index.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { withSeed } from "../persistence/support.ts";
import type { Random } from "../support/random.ts";
import { needsHistory, withLastRelease } from "../support/releases.ts";
import { drawProgram, runProgram } from "./typed-programs.ts";

const CALLS = 1500;

async function compareOnOneServer(random: Random, Client: typeof ClusterClient): Promise<void> {
  const program = drawProgram(random, CALLS);
  const [store, server] = [open(), await startServer()];
  const client = await Client.connect(server.host, server.port);
  try {
    assert.deepEqual(await runProgram(client, program), await runProgram(store, program));
  } finally {
    client.close();
    await Promise.all([store.close(), server.stop()]);
  }
}

test("pipelined on one server", () =>
  withSeed((random) => compareOnOneServer(random, ClusterClient)));

test("with the last release's client", needsHistory(), () =>
  withLastRelease((entry) =>
    withSeed((random) =>
      compareOnOneServer(random, createRequire(entry)("./client.cjs").ClusterClient),
    ),
  ),
);

test("in a cluster, through moves of slots and lost connections", (t) =>
  withSeed(async (random) => {
    const [store, cluster] = [open(), await startCluster({ replicas: 0 })];
    const client = await ClusterClient.connect("127.0.0.1", cluster.seeds[0]!.port);
    t.after(async () => {
      client.close();
      await Promise.all([store.close(), cluster.stop()]);
    });
    for (const item of drawProgram(random, CALLS / 3)) {
      if (random.chance(0.03))
        await cluster.move(`{${random.pick(["a", "b", "é"])}}`, random.pick(cluster.nodes));
      if (random.chance(0.02)) {
        await client.callAll("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "no").catch(() => {});
        // A read finds out that its connection is gone, and is sent again.
        await client.dbsize();
      }
      assert.deepEqual(await runProgram(client, [item]), await runProgram(store, [item]));
    }
  }));
