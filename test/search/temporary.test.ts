/** Indexes with an idle time, which their primary drops once they are idle. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ClusterClient } from "../../src/entries/client.ts";
import { open, openReplica } from "../../src/entries/index.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { INDEXES_MAX } from "../../src/limits.ts";
import { eventually } from "../client/load.ts";

const create = (name: string, seconds: number): [string, ...(string | number)[]] => [
  "FT.CREATE",
  ...[name, "PREFIX", 1, `${name}:`, "TEMPORARY", seconds, "SCHEMA", "t", "TEXT"],
];

async function connected(t: TestContext, port: number): Promise<ClusterClient> {
  const client = await ClusterClient.connect("127.0.0.1", port);
  t.after(() => client.close());
  return client;
}

test("queries and writes keep an index, and its keys outlive it, also after a restart", async (t) => {
  const server = await startServer({ appendonly: true });
  t.after(() => server.stop());
  const client = await connected(t, server.port);
  const list = async (): Promise<string> =>
    ((await client.callAny("FT._LIST")) as string[]).sort().join();
  for (const name of ["idle", "read", "written"]) await client.callAny(...create(name, 100));
  await client.hset("idle:1", "t", "kept");
  for (let round = 0; round < 3; round++) {
    await server.advance(60_000);
    await client.callAny("FT.SEARCH", "read", "*");
    await client.hset("written:1", "t", round);
  }
  await eventually(async () => (await list()) === "read,written");
  await server.restart();
  assert.equal(await list(), "read,written");
  assert.equal(await client.hget("idle:1", "t"), "kept");
  await server.advance(101_000);
  await eventually(async () => (await list()) === "");
});

test("at the limit, the idlest makes room, on the replica too", async (t) => {
  const store = open();
  const replica = await openReplica((await store.listen()).url);
  t.after(() => Promise.all([replica.close(), store.close()]));
  store.call("FT.CREATE", "lasting", "SCHEMA", "t", "TEXT");
  for (let n = 1; n < INDEXES_MAX + 2; n++) store.call(...create(`i${n}`, 1e6));
  await store.callAsync("WAIT", 1, 0);
  const names = store.call("FT._LIST") as string[];
  assert.equal(names.length, INDEXES_MAX);
  assert.deepEqual(
    ["lasting", "i1", "i2", "i3", `i${INDEXES_MAX + 1}`].map((name) => names.includes(name)),
    [true, false, false, true, true],
  );
  assert.deepEqual(replica.call("FT._LIST"), names);
});

test("an index that spans a cluster goes from every node", async (t) => {
  const cluster = await startCluster();
  t.after(() => cluster.stop());
  const client = await connected(t, cluster.seeds[0]!.port);
  await client.callAny(...create("wide", 100));
  await client.call("{tag}", ...create("{tag}", 100));
  await cluster.advance(101_000);
  const left = (): unknown[] => cluster.nodes.flatMap(({ store }) => store.call("FT._LIST"));
  await eventually(() => left().length === 0);
});
