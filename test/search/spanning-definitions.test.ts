/** The definitions of indexes that span a cluster, through its life; and who may use them. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { ClusterOptions } from "../../src/testing/types.ts";
import { until } from "../replication/support.ts";
import { needsOurs } from "../support/environment.ts";
import type { RespClient } from "../support/resp.ts";
import { connectTo, openCluster, said } from "./kit-cluster.ts";

const CREATE = "FT.CREATE i PREFIX 1 d: SCHEMA g TAG";
const COUNT = "FT.SEARCH i @g:{x} LIMIT 0 0";
const ALL = "*[:30]";
const OK = "+OK";

async function start(t: TestContext, options: ClusterOptions) {
  const opened = await openCluster(t, options);
  for (let n = 0; n < 30; n++) await opened.write("HSET", `d:${n}`, "g", "x", "n", `${n}`);
  assert.equal(await said(opened.clients.at(-1)!, CREATE), OK);
  return { ...opened, three: opened.clients as [RespClient, RespClient, RespClient] };
}

test("with version 8 reported, a missing index has Redis 8's text", needsOurs(), async (t) => {
  const { clients } = await openCluster(t, { target: "redis-8.12" });
  for (const line of ["INFO i", "TAGVALS i g", "DROPINDEX i", "ALTER i SCHEMA ADD n NUMERIC"])
    assert.match(await said(clients[0]!, `FT.${line}`), /^-i: no such index/, line);
});

test("any node defines, changes, queries and drops an index", needsOurs(), async (t) => {
  const { clients, three, write } = await start(t, { requirepass: "secret" });
  const [a, b, c] = three;
  for (const client of clients) {
    assert.equal(await said(client, COUNT), ALL);
    assert.match(await said(client, CREATE), /^-Index already exists/);
    assert.match(await said(client, "FT.INFO none"), /^-Unknown index name/);
  }
  assert.equal(await said(clients[4]!, "FT.ALTER i SCHEMA ADD n NUMERIC"), OK);
  assert.equal(await said(b, "FT.ALIASADD alias i"), OK);
  assert.equal(await said(c, "FT.SEARCH alias", "@n:[0 9]", "LIMIT", 0, 0), "*[:10]");
  assert.equal(await said(a, "FT.CREATE new PREFIX 1 d: SKIPINITIALSCAN SCHEMA g TAG"), OK);
  assert.equal(await said(c, "FT.ALIASUPDATE alias new"), OK);
  await write("HSET", "d:0", "g", "y");
  assert.equal(await said(b, "FT.SEARCH alias * NOCONTENT"), '*[:1 $"d:0"]');

  assert.equal(await said(a, "FT.CREATE local PREFIX 1 {b} SCHEMA g TAG"), OK);
  assert.match(await said(b, "FT.SEARCH local *"), /no such index on this node: .* hash tag/);
  assert.match(await said(b, "FT.CREATE local SCHEMA g TAG"), /^-Index already exists/);
  assert.match(await said(a, "FT.ALIASUPDATE alias local"), /spans several primaries/);
  for (const line of [COUNT, "FT.DROPINDEX i"]) {
    const script = "return redis.call(unpack(ARGV))";
    assert.match(await said(a, "EVAL", script, 0, ...line.split(" ")), /not allowed in trans/);
    for (const queued of ["MULTI", line]) await said(a, queued);
    assert.match(await said(a, "EXEC"), /not allowed in trans/);
  }

  assert.equal(await said(b, "FT.DROPINDEX i DD"), OK);
  for (const client of three) {
    assert.equal(await said(client, "DBSIZE"), ":0");
    assert.match(await said(client, COUNT), /no such index/);
  }
});

test("changes at several nodes at once have one order", needsOurs(), async (t) => {
  const { three } = await start(t, { replicas: 0 });
  const create = (name: (n: number) => string) =>
    Promise.all(three.map((client, n) => said(client, `FT.CREATE ${name(n)} SCHEMA f${n} TAG`)));
  assert.deepEqual(await create((n) => `own${n}`), [OK, OK, OK]);
  assert.equal((await create(() => "same")).filter((reply) => reply === OK).length, 1);
  const dumps = await Promise.all(three.map((client) => said(client, "FT._DUMP")));
  assert.equal(new Set(dumps).size, 1);
  assert.equal((await said(three[0], "FT._LIST")).split("$").length - 1, 5);
});

test("of many changes at once, each succeeds exactly once", needsOurs(), async (t) => {
  const { cluster } = await openCluster(t, { replicas: 0 });
  const clients = await Promise.all(
    Array.from({ length: 60 }, (_, n) => connectTo(t, cluster.nodes[n % 3]!)),
  );
  const successes = async (line: (n: number) => string): Promise<number> => {
    const replies = await Promise.all(clients.map((client, n) => said(client, line(n))));
    for (const reply of replies) assert.match(reply, /^\+OK|already exists|Unknown Index/);
    return replies.filter((reply) => reply === OK).length;
  };
  assert.equal(await successes(() => CREATE), 1);
  assert.equal(await successes(() => "FT.DROPINDEX i"), 1);
  assert.equal(await successes((n) => `FT.CREATE i${n} SCHEMA g TAG`), clients.length);
});

test("repeating an unfinished change completes it, without a second OK", needsOurs(), async (t) => {
  const { clients } = await openCluster(t, { replicas: 0 });
  const indexes = [{ words: CREATE.split(" ").slice(1), aliases: [] }];
  await said(clients[0]!, "FT._RESTORE", JSON.stringify({ revision: ["first", 1], indexes }));
  assert.match(await said(clients[1]!, CREATE), /^-Index already exists/);
  for (const client of clients) assert.match(await said(client, "FT._DUMP"), /SCHEMA/);
});

test("a missing definition is sent again, and a dropped one stays away", needsOurs(), async (t) => {
  const { three } = await start(t, { replicas: 0 });
  const [a, b, c] = three;
  await said(b, "FT._RESTORE []");
  for (const client of three)
    assert.match(await said(client, COUNT), /^-ERR The primary \S+ lacks the definition of i/);
  assert.equal(await said(c, CREATE), OK);
  assert.equal(await said(b, COUNT), ALL);

  // A node that returns with the files of an earlier time.
  const revise = async (revision: unknown, indexes: unknown, client = a) =>
    assert.equal(await said(client, "FT._RESTORE", JSON.stringify({ revision, indexes })), OK);
  for (const client of three) await revise(["first", 5], [], client);
  assert.equal(await said(a, CREATE), OK);
  const indexes = [{ words: CREATE.split(" ").slice(1), aliases: [] }];
  assert.equal(await said(a, "FT.DROPINDEX i"), OK);
  await revise(["first", 6], indexes);
  assert.match(await said(a, COUNT), /no such index/);
  assert.equal(await said(a, "FT._LIST"), "*[]");

  // A node that comes from another cluster.
  assert.equal(await said(a, CREATE), OK);
  await revise(["other", 99], []);
  assert.equal(await said(b, COUNT), ALL);

  for (const client of three) {
    await said(client, "FLUSHALL");
    await said(client, COUNT);
  }
  for (const client of three) assert.equal(await said(client, "FT._LIST"), "*[]");
});

test("an index lives through a failover, restarts and a snapshot", needsOurs(), async (t) => {
  const { clients, cluster } = await start(t, { appendonly: true });
  await said(clients[0]!, "FT.CREATE dropped SCHEMA g TAG");
  await said(clients[0]!, "FT.DROPINDEX dropped");
  const check = async (): Promise<void> => {
    await cluster.settled();
    for (const node of cluster.nodes) {
      const client = await connectTo(t, node);
      assert.equal(await said(client, COUNT), ALL);
      assert.equal(await said(client, "FT._LIST"), '*[$"i"]');
    }
  };
  await cluster.failover(cluster.nodes[3]!);
  await check();
  await said(clients[1]!, "BGREWRITEAOF");
  for (const node of cluster.nodes) await node.kill();
  for (const node of cluster.nodes) await node.restart();
  await check();
  await cluster.restore(await cluster.snapshot());
  await check();
});

test("a primary that hangs or is gone is named in an error", needsOurs(), async (t) => {
  const { cluster, three } = await start(t, { replicas: 0, clusterNodeTimeout: 1000 });
  const named = new RegExp(
    `^-CLUSTERDOWN The primary 127.0.0.1:${cluster.nodes[2]!.port} does not`,
  );
  cluster.nodes[2]!.pause();
  assert.match(await said(three[0], COUNT), named);
  await cluster.nodes[2]!.kill();
  await until("it has failed", async () => /fail /.test(await said(three[1], "CLUSTER NODES")));
  for (const line of [COUNT, "FT.DROPINDEX i"]) assert.match(await said(three[1], line), named);
});

test("the caller's permissions count on every primary", needsOurs(), async (t) => {
  const { cluster, three } = await start(t, { replicas: 0 });
  const [a, b, c] = three;
  const allow = (client: RespClient, keys: string) =>
    said(client, `ACL SETUSER app reset on >pw +@search ${keys}`);
  for (const client of [a, b]) await allow(client, "%R~d:*");
  const app = await connectTo(t, cluster.nodes[0]!);
  await said(app, "AUTH app pw");
  assert.match(await said(app, COUNT), /^-NOPERM The user does not exist here \(primary/);
  await allow(c, "~other:*");
  assert.match(await said(app, COUNT), /^-NOPERM/);
  await allow(c, "%R~d:*");
  for (const client of three) await said(client, "ACL SETUSER default off");
  assert.equal(await said(app, COUNT), ALL);
  for (const line of ["FT.DROPINDEX i DD", "FT.CREATE all SCHEMA g TAG", "FT._REPAIR"])
    assert.match(await said(app, line), /^-NOPERM/);
  for (const line of [
    "FT._PART default FT.SEARCH i digest _ *",
    "FT._DEFINITIONS default",
    "FT._ADOPT default FIRST null []",
    "FT._DELETEDOCS default i digest",
    "FT._CURSOR default READ 1",
  ])
    for (const client of [app, a]) assert.match(await said(client, line), /only the nodes/);
  assert.match(await said(app, `NODEAUTH ${cluster.nodes[0]!.id} guess`), /^-WRONGPASS/);
  assert.match(await said(app, "AUTH", "internal connection", ""), /^-WRONGPASS/);
});

test("FT.DROP acts on all primaries, and needs only its own right", needsOurs(), async (t) => {
  const { cluster, three } = await start(t, {});
  for (const client of three) await said(client, "ACL SETUSER app on >pw +ft.drop ~d:*");
  const app = await connectTo(t, cluster.nodes[1]!);
  await said(app, "AUTH app pw");
  assert.equal(await said(app, "FT.DROP i KEEPDOCS"), OK);
  assert.equal(await said(three[0], CREATE), OK);
  await until("all documents are indexed", async () => (await said(three[2], COUNT)) === ALL);
  assert.equal(await said(app, "FT.DROP i"), OK);
  for (const client of three) {
    assert.equal(await said(client, "DBSIZE"), ":0");
    assert.match(await said(client, COUNT), /no such index/);
  }
});

test("any node lists the aliases, and samples all primaries", needsOurs(), async (t) => {
  const { clients, three } = await start(t, {});
  assert.equal(await said(three[0], "FT.ALIASADD a i"), OK);
  const sample = (size: number): string =>
    `FT.AGGREGATE i * LOAD 1 @n GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @n ${size} AS s`;
  for (const client of clients) {
    assert.equal(await said(client, "FT.ALIASLIST i"), '*[$"a"]');
    for (const size of [7, 30])
      assert.equal(new Set((await said(client, sample(size))).match(/"\d+"/g)).size, size);
  }
});
