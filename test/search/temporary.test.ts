/** Indexes with an idle time, which their primary drops once they are idle. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { ClusterClient } from "../../src/entries/client.ts";
import { open, openReplica } from "../../src/entries/index.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { INDEXES_MAX } from "../../src/limits.ts";
import { requestBytes } from "../../src/protocol/request.ts";
import { eventually } from "../client/load.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";

const create = (name: string, seconds: number): [string, ...(string | number)[]] => [
  "FT.CREATE",
  ...[name, "PREFIX", 1, `${name}:`, "TEMPORARY", seconds, "SCHEMA", "t", "TEXT"],
];

async function connected(t: TestContext, port: number): Promise<ClusterClient> {
  const client = await ClusterClient.connect("127.0.0.1", port);
  t.after(() => client.close());
  return client;
}

test("queries and writes keep an index, which then takes its keys along, also after a restart", async (t) => {
  const server = await startServer({ appendonly: true });
  t.after(() => server.stop());
  const client = await connected(t, server.port);
  const list = async (): Promise<string> =>
    ((await client.callAny("FT._LIST")) as string[]).sort().join();
  for (const name of ["idle", "read", "written"]) await client.callAny(...create(name, 100));
  await client.hset("idle:1", "t", "gone");
  await client.set("idle:2", "no document");
  for (let round = 0; round < 3; round++) {
    await server.advance(60_000);
    await client.callAny("FT.SEARCH", "read", "*");
    await client.hset("written:1", "t", round);
  }
  await eventually(async () => (await list()) === "read,written");
  await server.restart();
  assert.equal(await list(), "read,written");
  assert.deepEqual((await client.keys("*")).sort(), ["idle:2", "written:1"]);
  await server.advance(101_000);
  await eventually(async () => (await list()) === "");
  assert.deepEqual(await client.keys("*"), ["idle:2"]);
});

test("an index from the files of 0.12.0 keeps its keys, also after a snapshot", async (t) => {
  const dir = temporaryFolder();
  const log = path.join(dir, "appendonlydir");
  mkdirSync(log);
  writeFileSync(
    path.join(log, "appendonly.aof.manifest"),
    "file appendonly.aof.1.incr.aof seq 1 type i\n",
  );
  writeFileSync(
    path.join(log, "appendonly.aof.1.incr.aof"),
    requestBytes(create("old", 100).map(String)),
  );
  const logged = await startServer({ appendonly: true, dir });
  logged.store!.call(...create("new", 100));
  for (const name of ["old", "new"]) {
    logged.store!.call("FT.ALTER", name, "SCHEMA", "ADD", "n", "NUMERIC");
    logged.store!.hset(`${name}:1`, "t", "text");
  }
  const copy = await startServer({ data: await logged.snapshot() });
  t.after(() => Promise.all([logged.stop(), copy.stop()]).then(() => removeFolder(dir)));
  for (const server of [logged, copy]) {
    await server.advance(101_000);
    await eventually(() => (server.store!.call("FT._LIST") as string[]).length === 0);
    assert.deepEqual(server.store!.keys("*"), ["old:1"]);
  }
});

test("at the limit, a new index is refused, and a replica has the same ones", async (t) => {
  const store = open();
  const replica = await openReplica((await store.listen()).url);
  t.after(() => Promise.all([replica.close(), store.close()]));
  for (let n = 0; n < INDEXES_MAX; n++) store.call(...create(`i${n}`, 1e6));
  assert.throws(() => store.call(...create("more", 1e6)), /limited to 1024 indexes/);
  store.call("FT.DROPINDEX", "i7");
  store.call("FT.ALIASADD", "eight", "i8");
  await store.callAsync("WAIT", 1, 0);
  assert.equal((store.call("FT._LIST") as string[]).length, INDEXES_MAX - 1);
  assert.equal(replica.call("FT._DUMP"), store.call("FT._DUMP"));
});

test("only a user who may write the keys can have them deleted", async (t) => {
  await using server = await startServer();
  server.store!.call("ACL", "SETUSER", "default", "resetkeys", "%R~*");
  const client = await connected(t, server.port);
  await assert.rejects(client.callAny(...create("idle", 100)), /NOPERM/);
});

test("an index that spans a cluster goes from every node", async (t) => {
  const cluster = await startCluster();
  t.after(() => cluster.stop());
  const client = await connected(t, cluster.seeds[0]!.port);
  await client.callAny(...create("wide", 100));
  await client.call("{tag}", ...create("{tag}", 100));
  const [first, other] = ["wide:a", "wide:b", "wide:c", "wide:d"].filter(
    (key) => cluster.primaryOf(key) !== cluster.nodes[0],
  );
  for (const key of [first!, other!, first!, other!]) {
    await client.hset(key, "t", "only another primary sees this");
    for (let step = 0; step < 4; step++) await cluster.advance(10_000);
  }
  assert.equal(await client.exists(first!), 1);
  await cluster.advance(101_000);
  const left = (): unknown[] => cluster.nodes.flatMap(({ store }) => store.call("FT._LIST"));
  await eventually(() => left().length === 0);
  await eventually(() => cluster.nodes.every(({ store }) => store.dbsize() === 0));
});
