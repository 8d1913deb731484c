/** The client's cache as a program sees it. `test/cache/` looks for stale reads. */
import assert from "node:assert/strict";
import { tracingChannel } from "node:diagnostics_channel";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { CODECS } from "../../src/api/methods.ts";
import { CACHED_READS } from "../../src/client/cache/cached-reads.ts";
import {
  type CallTrace,
  ClusterClient,
  type ConnectOptions,
  createClient,
} from "../../src/entries/client.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { Random, seedText, testSeed } from "../support/random.ts";
import { startZeroHop } from "../support/servers.ts";
import { eventually, figureOf } from "./load.ts";
import { drawProgram, runProgram } from "./typed-programs.ts";

/** No stall of the machine ends an entry. */
const LONG = { maxStaleMs: 600_000 };

async function connect(t: TestContext, url: string, options: ConnectOptions = {}) {
  const client = await ClusterClient.connect(url, options);
  t.after(() => client.close());
  return client;
}

async function setUp(t: TestContext, clientSideCache: ConnectOptions["clientSideCache"] = LONG) {
  const server = await startServer();
  t.after(() => server.stop());
  const client = await connect(t, server.url, { clientSideCache });
  const calls = (name: string): number => figureOf(server, `cmdstat_${name}:calls=`);
  return { server, store: server.store!, client, calls };
}

test("a repeated read is answered from memory until its key changes", async (t) => {
  const { calls, client, store } = await setUp(t);
  store.set("ä", "1");
  for (let i = 0; i < 3; i++) assert.equal(await client.get("ä"), "1");
  for (let i = 0; i < 2; i++) assert.deepEqual(await client.getBuffer("ä"), Buffer.from("1"));
  const { bytes, ...counts } = client.cacheStats();
  assert.deepEqual(counts, { hits: 3, misses: 2, invalidations: 0, keys: 1 });
  assert.ok(bytes > 0);
  assert.equal(calls("get"), 2);
  store.set("ä", "2");
  await eventually(() => client.cacheStats().invalidations === 1);
  assert.equal(client.cacheStats().bytes, 0);
  assert.equal(await client.get("ä"), "2");
});

test("drawn programs get the same results with and without the cache", async (t) => {
  const seed = testSeed(1);
  t.diagnostic(seedText(seed));
  const random = new Random(seed);
  const { client, server } = await setUp(t);
  const plain = await connect(t, server.url, { db: 1 });
  for (let round = 0; round < 10; round++) {
    const program = drawProgram(random, 100).flatMap((step) => [step, step]);
    assert.deepEqual(await runProgram(client, program), await runProgram(plain, program));
  }
  assert.ok(client.cacheStats().misses > 0);
});

test("every cached command has a typed method, only reads, and begins with a key", async (t) => {
  const { client } = await setUp(t);
  const typed = new Set(Object.values(CODECS).map(({ command }) => command));
  // Such a method has a new reading for each call, and so would never hit.
  const withArgs = Object.values(CODECS).filter(({ needsArgs }) => needsArgs);
  assert.ok(!withArgs.some(({ command }) => CACHED_READS.has(command)));
  for (const name of CACHED_READS.keys()) {
    const [info] = (await client.callAny("COMMAND", "INFO", name)) as string[][][];
    assert.ok(typed.has(name as string) && info![2]!.includes("readonly"), String(name));
    assert.equal(info![3], 1, String(name));
  }
});

test("a caller may change what it gets, also from a long reply", async (t) => {
  const { client, store } = await setUp(t);
  const long = "é".repeat(10_000);
  store.hset("h", { a: "1" });
  store.set("long", long);
  for (let i = 0; i < 3; i++) {
    const [one, two] = await Promise.all([client.hgetall("h"), client.hgetall("h")]);
    one["a"] = "changed";
    assert.deepEqual({ ...two }, { a: "1" });
    (await client.getBuffer("long"))!.fill(0);
    assert.equal(await client.get("long"), long);
  }
  assert.equal(client.cacheStats().hits, 8);
});

test("requests that differ only in where their words end are different entries", async (t) => {
  const { client, store } = await setUp(t);
  store.mset({ a: "1", b: "2", "a 1:b": "3", é: "4" });
  assert.deepEqual(await client.mget("a", "b"), ["1", "2"]);
  assert.deepEqual(await client.mget("a 1:b"), ["3"]);
  assert.equal(await client.get("é"), "4");
  assert.equal(await client.get(Buffer.from("é", "latin1")), null);
});

test("a read of several keys ends with any of them", async (t) => {
  const { client, store } = await setUp(t);
  const binary = Buffer.of(255);
  for (const key of ["a", "b", binary]) {
    const before = client.cacheStats();
    for (let i = 0; i < 2; i++) await client.mget("a", "b", binary);
    assert.ok(client.cacheStats().hits > before.hits);
    store.set(key, "new");
    await eventually(() => client.cacheStats().invalidations > before.invalidations);
    assert.deepEqual(await client.mget("a", "b", binary), store.mget("a", "b", binary));
  }
  assert.equal(await client.get(Buffer.of(254)), null);
});

test("concurrent misses share one request, which one abort does not end", async (t) => {
  const { calls, client, store } = await setUp(t);
  store.set("k", "v");
  const controller = new AbortController();
  const aborted = client.get("k", { signal: controller.signal });
  const others = [client.get("k"), client.get("k", { signal: new AbortController().signal })];
  controller.abort(new Error("mine"));
  await assert.rejects(aborted, /mine/);
  assert.deepEqual(await Promise.all(others), ["v", "v"]);
  assert.equal(calls("get"), 1);
});

test("a request that all its callers have aborted is not sent, and not joined", async (t) => {
  const { calls, client } = await setUp(t);
  const controller = new AbortController();
  const { signal } = controller;
  const aborted = [client.get("k", { signal }), client.get("k", { signal })];
  controller.abort(new Error("mine"));
  const later = client.get("k");
  await Promise.all(aborted.map((each) => assert.rejects(each, /mine/)));
  assert.equal(await later, null);
  assert.equal(calls("get"), 1);
});

test("errors, and reads that depend on time or chance, are not cached", async (t) => {
  const { calls, client, store } = await setUp(t);
  store.sadd("s", "a");
  for (let i = 0; i < 2; i++) {
    await assert.rejects(client.get("s"), { code: "WRONGTYPE", command: "GET" });
    await Promise.all([client.ttl("s"), client.srandmember("s"), client.callAny("SCARD", "s")]);
    await Promise.all([client.multi().scard("s").exec(), client.session().scard("s")]);
  }
  assert.deepEqual(["get", "ttl", "srandmember", "scard"].map(calls), [2, 2, 2, 6]);
  assert.equal(client.cacheStats().keys, 0);
});

test("with prefixes, other keys are neither cached nor tracked", async (t) => {
  const { calls, client, server, store } = await setUp(t, { ...LONG, prefixes: ["a:", "ü:"] });
  for (let i = 0; i < 2; i++) {
    for (const key of ["a:1", "ü:1", "b:1"]) await client.get(key);
    await client.mget("a:1", "b:1");
  }
  assert.deepEqual([calls("get"), calls("mget")], [4, 2]);
  await eventually(() => figureOf(server, "tracking_total_keys:") === 2);
  store.set("ü:1", "new");
  await eventually(() => client.cacheStats().invalidations === 1);
});

test("renewals keep entries beyond maxStaleMs, and an unused cache sends nothing", async (t) => {
  const { calls, client, store } = await setUp(t, { maxStaleMs: 200 });
  store.set("hot", "1");
  store.hset("cold", { a: "1" });
  await eventually(async () => {
    for (let i = 0; i < 2; i++) await client.hgetall("cold");
    for (const endMs = Date.now() + 300; Date.now() < endMs; await delay(5))
      await client.get("hot");
    const before = calls("hgetall");
    await client.hgetall("cold");
    return calls("hgetall") === before;
  });
  await client.ping();
  const renewals = calls("exists");
  await delay(300);
  assert.equal(calls("exists"), renewals);
});

test("entries end with their connection, and a closed client serves none", async (t) => {
  const { client, server } = await setUp(t);
  await client.get("k");
  await server.restart();
  await eventually(() => client.cacheStats().keys === 0);
  await client.get("k");
  client.close();
  await assert.rejects(client.get("k"), { code: "CLOSED" });
});

test("in a cluster, each slot's part of a read is an entry", async (t) => {
  const cluster = await startCluster({ replicas: 0, data: { a: "1", b: "2" } });
  t.after(() => cluster.stop());
  const client = createClient(cluster.seeds[0]!.url, { clientSideCache: LONG });
  t.after(() => client.close());
  for (let i = 0; i < 2; i++) assert.deepEqual(await client.mget("a", "b"), ["1", "2"]);
  assert.equal(client.cacheStats().hits, 2);
  await assert.rejects(client.sinter("a", "b"), { code: "CROSSSLOT" });
  await client.set("a", "3");
  assert.deepEqual(await client.mget("a", "b"), ["3", "2"]);
  await cluster.restore();
  assert.equal(await client.get("a"), "1");
});

test("the kit's advance and restore leave no stale entry", async (t) => {
  const { client, server } = await setUp(t);
  await client.callAny("CONFIG", "SET", "hz", 1);
  await client.set("k", "v", { EX: 60 });
  await client.get("k");
  await server.advance(60_001);
  assert.equal(await client.get("k"), null);
  await client.set("k", "v");
  await client.get("k");
  await server.restore();
  assert.equal(await client.get("k"), null);
});

test("the tracing channel marks hits and misses", async (t) => {
  const { client, server } = await setUp(t);
  const seen: unknown[] = [];
  const note = (trace: unknown): void => {
    const { cache, serverPort } = trace as CallTrace;
    seen.push([cache, serverPort]);
  };
  const { asyncEnd } = tracingChannel("zerohop:command");
  asyncEnd.subscribe(note);
  t.after(() => asyncEnd.unsubscribe(note));
  for (const read of [client.get, client.get, client.ttl]) await read("k");
  const { port } = server;
  assert.deepEqual(seen, [
    ["miss", port],
    ["hit", undefined],
    [undefined, port],
  ]);
});

for (const denied of ["client|tracking", "command"])
  test(`without ${denied}, nothing is cached, and the client warns`, async (t) => {
    const { server, store } = await setUp(t, false);
    store.call("ACL", "SETUSER", "default", `-${denied}`);
    const warned = once(process, "warning");
    const client = await connect(t, server.url, { clientSideCache: LONG });
    for (let i = 0; i < 3; i++) assert.equal(await client.get("k"), null);
    assert.match((await warned)[0].message, /caches no reads of a server that refuses/);
    assert.equal(figureOf(server, "cmdstat_get:calls="), 3);
  });

for (const prefixes of [undefined, ["k"]])
  test(`the cache outlasts a busy server, with prefixes ${prefixes}`, async (t) => {
    const server = await startZeroHop({ threads: 1, "busy-reply-threshold": 1, "warm-up": "no" });
    t.after(() => server.end("SIGKILL"));
    const url = `127.0.0.1:${server.port}`;
    const client = await connect(t, url, { clientSideCache: { ...LONG, prefixes } });
    const [runner, operator] = [await connect(t, url), await connect(t, url)];
    await Promise.all([client, runner, operator].map((each) => each.ping()));
    if (prefixes) await client.get("k0");
    const killed = assert.rejects(runner.runScript("while true do end"), /killed/);
    await eventually(async () => (await operator.get("k").catch(({ code }) => code)) === "BUSY");
    await assert.rejects(client.get("k"), { code: "BUSY" });
    await Promise.all([operator.callAny("SCRIPT", "KILL"), killed]);
    for (let i = 0; i < 2; i++) assert.equal(await client.get("k"), null);
    assert.equal(client.cacheStats().hits, 1);
    await operator.set("k", "new");
    await eventually(async () => (await client.get("k")) === "new");
  });

test("a refusal by the client itself is not shared with a later read", async (t) => {
  const server = await startZeroHop({ "shard-owners": 2, "warm-up": "no" });
  t.after(() => server.end("SIGKILL"));
  const client = await connect(t, `127.0.0.1:${server.ownerPorts[0]}`, { clientSideCache: LONG });
  await assert.rejects(client.sunion("a", "b"), { code: "CROSSSLOT" });
  await client.callAny("CONFIG", "SET", "shard-owners-cross-slot", "yes");
  assert.deepEqual(await client.sunion("a", "b"), []);
});

test("a getter of the login is read only for a new connection", async (t) => {
  const { calls, server, store } = await setUp(t, false);
  store.call("ACL", ..."SETUSER app on >pw ~* +@all".split(" "));
  let isAvailable = true;
  const client = await ClusterClient.connect(server.url, {
    clientSideCache: { maxStaleMs: 50 },
    username: "app",
    get password() {
      return isAvailable ? "pw" : assert.fail("the secret is not available");
    },
  });
  t.after(() => client.close());
  await client.set("k", "v");
  isAvailable = false;
  await eventually(async () => (await client.get("k")) === "v" && calls("exists") > 2);
});

test("a user with few rights gets hits, and is refused only once", async (t) => {
  const { server, store } = await setUp(t, false);
  store.call("ACL", ..."SETUSER app on >pw ~a* +@all -@admin".split(" "));
  const login = { username: "app", password: "pw" };
  const client = await connect(t, server.url, { ...login, clientSideCache: { maxStaleMs: 50 } });
  await client.set("a", "1");
  await eventually(async () => {
    await client.get("a");
    return client.cacheStats().hits > 3 && client.cacheStats().misses > 3;
  });
  const stats = String(store.call("INFO", "commandstats"));
  assert.match(stats, /^cmdstat_acl\|getuser:calls=0,.*rejected_calls=1,/m);
});

test("a reply that would displace too much is not kept", async (t) => {
  const { client, store } = await setUp(t, { ...LONG, maxBytes: 80_000 });
  store.mset({ small: "v", large: "v".repeat(10_000) });
  await Promise.all([client.get("small"), client.get("large")]);
  assert.equal(client.cacheStats().keys, 1);
});

test("wrong options are refused by name", () => {
  const refusals: [object, RegExp][] = [
    [{ clientSideCache: "yes" }, /clientSideCache is a string/],
    [{ clientSideCache: { ttl: 5 } }, /clientSideCache\.ttl is unknown: use maxStaleMs/],
    [{ clientSideCache: { maxStaleMs: 0 } }, /maxStaleMs must be a whole number/],
    [{ clientSideCache: { maxBytes: Infinity } }, /maxBytes must be a whole number/],
    [{ clientSideCache: { prefixes: "a" } }, /prefixes must be an array/],
    [{ clientSideCache: { prefixes: [] } }, /prefixes must be an array/],
    [{ clientSideCache: true, readFrom: "replica" }, /needs readFrom "primary"/],
  ];
  for (const [options, message] of refusals)
    assert.throws(() => createClient("127.0.0.1:1", options), { name: "TypeError", message });
});
