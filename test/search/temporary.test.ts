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

test("every command that finds an index is a use, and FT._LIST is none", async (t) => {
  await using server = await startServer();
  const client = await connected(t, server.port);
  const cursors = new Map<string, number>();
  const uses: Record<string, (name: string, round: number) => [string, ...(string | number)[]]> = {
    read: (name) => ["FT.CURSOR", "READ", name, cursors.get(name)!],
    misnamed: (name) => ["FT.CURSOR", "READ", "other", cursors.get(name)!],
    info: (name) => ["FT.INFO", name],
    aliases: (name) => ["FT.ALIASLIST", name],
    alias: (name, round) => ["FT.ALIASADD", `alias${round}`, name],
    alter: (name, round) => ["FT.ALTER", name, "SCHEMA", "ADD", `n${round}`, "NUMERIC"],
    listed: () => ["FT._LIST"],
  };
  for (const name of Object.keys(uses)) {
    await client.callAny(...create(name, 100));
    for (let n = 0; n < 9; n++) await client.hset(`${name}:${n}`, "t", "text");
    const opened = await client.callAny("FT.AGGREGATE", name, "*", "WITHCURSOR", "COUNT", 1);
    cursors.set(name, (opened as [unknown, number])[1]);
  }
  for (let round = 0; round < 3; round++) {
    await server.advance(60_000);
    for (const [name, use] of Object.entries(uses)) await client.callAny(...use(name, round));
  }
  await eventually(async () => (await client.exists("listed:0")) === 0);
  assert.equal(await client.dbsize(), 9 * (cursors.size - 1));
});

test("any drop by a client deletes the documents, also on a replica", async (t) => {
  const store = open();
  const replica = await openReplica((await store.listen()).url);
  t.after(() => Promise.all([replica.close(), store.close()]));
  for (const [drop, ...rest] of [["FT.DROPINDEX"], ["FT.DROP", "KEEPDOCS"], ["FT._DROPINDEXIFX"]]) {
    store.call(...create("visit", 3600));
    store.hset("visit:1", "t", "private");
    store.set("visit:2", "no document");
    store.call(drop!, "visit", ...rest);
    await store.callAsync("WAIT", 1, 0);
    for (const one of [store, replica]) assert.deepEqual(one.keys("*"), ["visit:2"], drop);
  }
});

/** A folder whose append-only file has these commands. */
function folderWith(...commands: (string | number)[][]): string {
  const dir = temporaryFolder();
  const log = path.join(dir, "appendonlydir");
  mkdirSync(log);
  writeFileSync(
    path.join(log, "appendonly.aof.manifest"),
    "file appendonly.aof.1.incr.aof seq 1 type i\n",
  );
  const requests = commands.map((words) => requestBytes(words.map(String)));
  writeFileSync(path.join(log, "appendonly.aof.1.incr.aof"), Buffer.concat(requests));
  return dir;
}

test("a drop that 0.13.0 has logged keeps its keys", async (t) => {
  const stored = create("visit", 100).toSpliced(2, 0, "TEMPORARY", 100);
  const dir = folderWith(stored, ["HSET", "visit:1", "t", "kept"], ["FT.DROPINDEX", "visit"]);
  const server = await startServer({ appendonly: true, dir });
  t.after(() => server.stop().then(() => removeFolder(dir)));
  assert.deepEqual([server.store!.call("FT._LIST"), server.store!.keys("*")], [[], ["visit:1"]]);
});

test("an index from the files of 0.12.0 keeps its keys, also after a snapshot", async (t) => {
  const dir = folderWith(create("old", 100));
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

test("a cursor on any primary keeps an index that spans a cluster", async (t) => {
  const cluster = await startCluster();
  t.after(() => cluster.stop());
  const client = await connected(t, cluster.seeds[0]!.port);
  await client.callAny(...create("wide", 100));
  for (let n = 0; n < 9; n++) await client.hset(`wide:${n}`, "t", "text");
  const last = cluster.primaryOf("{a}").store;
  const opened = await last.callAsync("FT.AGGREGATE", "wide", "*", "WITHCURSOR", "COUNT", 1);
  for (let round = 0; round < 4; round++) {
    for (let step = 0; step < 4; step++) await cluster.advance(10_000);
    await last.callAsync("FT.CURSOR", "READ", "wide", (opened as [unknown, number])[1]);
  }
  assert.equal(await client.dbsize(), 9);
});

for (const way of ["atomically", "key by key"])
  test(`a node forgets the index of a slot that leaves ${way}, and no key goes with it`, async (t) => {
    const cluster = await startCluster({ replicas: 1, appendonly: true });
    t.after(() => cluster.stop());
    const [home, [replica]] = [cluster.primaryOf("{a}"), cluster.replicasOf("{a}")];
    const other = cluster.primaryOf("{b}");
    const slot = home.store.call("CLUSTER", "KEYSLOT", "{a}") as number;
    const moveByKey = async (from: typeof home, to: typeof home): Promise<void> => {
      await to.store.callAsync("CLUSTER", "SETSLOT", slot, "IMPORTING", from.id);
      await from.store.callAsync("CLUSTER", "SETSLOT", slot, "MIGRATING", to.id);
      await from.store.callAsync("MIGRATE", "127.0.0.1", to.port, "{a}:1", 0, 20_000);
      for (const { store } of [to, from])
        await store.callAsync("CLUSTER", "SETSLOT", slot, "NODE", to.id);
      await cluster.settled();
    };
    const indexes = ({ store }: typeof home): number => (store.call("FT._LIST") as []).length;
    home.store.call(...create("{a}", 100));
    home.store.hset("{a}:1", "t", "text");
    await home.store.callAsync("WAIT", 1, 0);
    if (way === "key by key") await moveByKey(home, other);
    else await other.store.callAsync("CLUSTER", "MIGRATION", "IMPORT", slot, slot);
    await eventually(() => indexes(home) + indexes(replica!) === 0);
    assert.equal(indexes(other), way === "atomically" ? 1 : 0);
    await moveByKey(other, home);
    await eventually(() => indexes(other) === 0);
    await cluster.advance(101_000);
    assert.equal(home.store.exists("{a}:1"), 1);
  });

test("a failover keeps an index with a hash tag, even without keys", async (t) => {
  const cluster = await startCluster({ replicas: 1 });
  t.after(() => cluster.stop());
  const [primary, [replica]] = [cluster.primaryOf("{a}"), cluster.replicasOf("{a}")];
  primary.store.call(...create("{a}", 100));
  await primary.store.callAsync("WAIT", 1, 0);
  await replica!.store.callAsync("CLUSTER", "FAILOVER");
  await eventually(() => cluster.primaryOf("{a}") === replica);
  await cluster.settled();
  for (const { store } of [primary, replica!]) assert.deepEqual(store.call("FT._LIST"), ["{a}"]);
});
