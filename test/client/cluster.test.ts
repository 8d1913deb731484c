/** ClusterClient against the test kit's servers. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { CommandInfo, keysOf } from "../../src/client/command-info.ts";
import { Connection } from "../../src/client/connection.ts";
import { itemsOf, stringOf } from "../../src/client/reply-values.ts";
import { ClusterClient } from "../../src/entries/client.ts";
import { open } from "../../src/entries/index.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { startZeroHop } from "../support/servers.ts";
import { eventually, whileCounting } from "./load.ts";

const KEYS = Array.from({ length: 60 }, (_, i) => `key:${i}`).sort();

async function connect(t: TestContext, port: number, options = {}): Promise<ClusterClient> {
  const client = await ClusterClient.connect("127.0.0.1", port, { timeoutMs: 60_000, ...options });
  t.after(() => client.close());
  return client;
}

async function start(t: TestContext, replicas: number) {
  const cluster = await startCluster({ replicas, clusterNodeTimeout: 30_000 });
  const client = await connect(t, cluster.seeds[0]!.port);
  t.after(() => cluster.stop());
  return { cluster, client };
}

async function collect<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all.sort();
}

async function checkKeyspace(client: ClusterClient): Promise<void> {
  await Promise.all(KEYS.map((key) => client.set(key, key)));
  assert.equal(await client.dbsize(), 60);
  assert.deepEqual(await client.mget(...KEYS, "none", KEYS[0]!), [...KEYS, null, KEYS[0]]);
  assert.deepEqual((await client.keys("*")).sort(), KEYS);
  assert.deepEqual(await collect(client.scanIterator({ COUNT: 7 })), KEYS);
  assert.ok(KEYS.includes((await client.randomkey())!));
  assert.equal(await client.del(...KEYS.slice(10)), 50);
  await client.flushall();
  assert.equal(await client.exists(...KEYS), 0);
}

test("typed methods return what the embedded store returns", async (t) => {
  const { client } = await start(t, 0);
  const store = open();
  t.after(() => store.close());
  const calls: [string, ...unknown[]][] = [
    ["set", "s", "é", { EX: 100 }],
    ["setnx", "s", "x"],
    ["get", "s"],
    ["getBuffer", "s"],
    ["get", "none"],
    ["incrby", "n", 2n ** 60n],
    ["hset", "h", { a: "1" }],
    ["hgetall", "h"],
    ["rpush", "l", "a", "b"],
    ["lpop", "l", 2],
    ["sadd", "t", "a"],
    ["smembers", "t"],
    ["zincrby", "z", -Infinity, "m"],
    ["zpopmin", "z"],
    ["xadd", "x", { f: "v" }, { ID: "1-1" }],
    ["xrange", "x", "-", "+"],
    ["objectEncoding", "h"],
  ];
  for (const [name, ...args] of calls) {
    const on = (target: object): unknown => Reflect.apply(Reflect.get(target, name), target, args);
    assert.deepEqual(await on(client), on(store), name);
  }
  const typed: [string | null, string[] | null] = [
    await client.lpop("l"),
    await client.lpop("l", 2),
  ];
  assert.deepEqual(typed, [null, store.lpop("l", 2)]);
  assert.deepEqual(await collect(client.sscanIterator("t")), ["a"]);
  assert.equal(
    await client.runScript("return redis.call('get', KEYS[1]) .. ARGV[1]", ["s"], [1]),
    "é1",
  );
  await assert.rejects(client.incr("h"), { code: "WRONGTYPE" });
  await assert.rejects(client.callAny("SELECT", 1), TypeError);
  await assert.rejects(client.callAny("GET", {} as string), TypeError);
  await assert.rejects(
    client.rename("foo", "bar"),
    /"foo" is in slot 12182, "bar" is in slot 5061/,
  );
  client.close();
  await assert.rejects(client.get("s"), { code: "CLOSED" });
});

test("the whole keyspace: of a cluster, of one server, of shard owners", async (t) => {
  await checkKeyspace((await start(t, 1)).client);
  const server = await startServer({ requirepass: "secret" });
  t.after(() => server.stop());
  await checkKeyspace(await connect(t, server.port, { password: "secret" }));
  const owners = await startZeroHop({ threads: 1, "shard-owners": 3 });
  const client = await connect(t, owners.port);
  await checkKeyspace(client);
  await client.callAny(
    "CONFIG",
    "SET",
    "shard-owners-keyspace",
    "all",
    "shard-owners-cross-slot",
    "yes",
  );
  await checkKeyspace(await connect(t, owners.ownerPorts[1]!));
  await owners.stop();
});

test("keys are found where COMMAND GETKEYS finds them", async (t) => {
  const server = await startServer();
  t.after(() => server.stop());
  const connection = await Connection.open(server);
  const info = new CommandInfo(await connection.call("COMMAND"));
  for (const line of [
    "memory usage a",
    "mset a 1 b 2",
    "blpop a b 0",
    "xread count 1 streams a b 0 0",
    "eval s 2 a b c",
    "zunionstore a 2 b c weights 1 2",
    "bitop and a b",
    "georadius a 0 0 1 m store b",
  ]) {
    const words = line.split(" ");
    assert.deepEqual(
      keysOf(info.of(words), words),
      itemsOf(await connection.call("COMMAND", "GETKEYS", ...words)).map(stringOf),
    );
  }
});

test("commands, transactions, waiting calls and shard channels follow a slot", async (t) => {
  const { cluster, client } = await start(t, 0);
  const heard: string[] = [];
  const subscriber = await client.ssubscribe(["foo", "bar", "hello"], (message) =>
    heard.push(message),
  );
  subscriber.on("gap", ({ channel }) => heard.push(`gap ${channel}`));
  const popped = client.callAny("BLPOP", "{foo}list", 0);
  const incr = async (key: string) =>
    key === "foo" ? (await client.multi().incr(key).exec())[0] : client.incr(key);
  await whileCounting(["foo", "{foo}2", "bar"], incr, async () => {
    for (const stage of ["migrating", "half", "done"] as const) {
      await cluster.move("foo", cluster.nodes[1]!, stage);
      const count = await client.get("foo");
      await eventually(async () => (await client.get("foo")) !== count);
    }
  });
  await client.rpush("{foo}list", "x");
  assert.deepEqual(await popped, ["{foo}list", "x"]);
  await eventually(() => heard.includes("gap foo"));
  for (const channel of ["foo", "bar"]) await client.spublish(channel, channel);
  await eventually(() => heard.includes("foo") && heard.includes("bar"));
});

test("reads, writes and subscriptions go on after the seed dies", async (t) => {
  const { cluster, client } = await start(t, 1);
  for (const { store } of cluster.nodes)
    store!.call("CONFIG", "SET", "notify-keyspace-events", "E$");
  const heard = new Set<string>();
  const note = (text: string) => heard.add(text);
  (await client.subscribe("news", note)).on("gap", () => note("gap 1"));
  (await client.subscribeKeyspace("__keyevent@0__:*", note)).on("gap", () => note("gap 2"));
  await client.set("bar", "1");
  await cluster.settled();
  await cluster.primaryOf("bar").kill();
  assert.equal((await Promise.all([client.get("bar"), cluster.settled()]))[0], "1");
  await eventually(() => heard.has("gap 1") && heard.has("gap 2"));
  await Promise.all([
    client.set("hello", "1"),
    client.set("foo", "1"),
    client.publish("news", "extra"),
  ]);
  await eventually(() => ["hello", "foo", "extra"].every((text) => heard.has(text)));
});

test("a session reads its own writes from a replica, or from the primary if the replica is cut off", async (t) => {
  const { cluster, client } = await start(t, 1);
  const replica = cluster.replicasOf("k")[0]!;
  const session = client.session();
  for (let n = 1; n <= 30; n++) {
    if (n === 29) cluster.partition([replica]);
    await session.incr("k");
    assert.equal(await session.get("k"), String(n));
  }
  assert.match(String(replica.store!.call("INFO", "commandstats")), /cmdstat_get:calls=[1-9]/);
  assert.notEqual(replica.store!.get("k"), "30");
});
