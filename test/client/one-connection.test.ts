/** On one healthy server: what needs a connection of its own keeps the order, and reuses them. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ClusterClient } from "../../src/entries/client.ts";
import { type ServerOptions, startServer } from "../../src/entries/testing.ts";
import { needs } from "../support/environment.ts";
import { startReference } from "../support/servers.ts";

async function connect(t: TestContext, port: number): Promise<ClusterClient> {
  const client = await ClusterClient.connect("127.0.0.1", port, { timeoutMs: 60_000 });
  t.after(() => client.close());
  return client;
}

async function start(t: TestContext, options: ServerOptions = {}): Promise<ClusterClient> {
  const server = await startServer(options);
  t.after(() => server.stop());
  return connect(t, server.port);
}

async function infoField(client: ClusterClient, name: string): Promise<number> {
  return Number(new RegExp(`${name}:(\\d+)`).exec(String(await client.callAny("INFO")))![1]);
}

async function untilBlocked(client: ClusterClient, count: number): Promise<void> {
  while ((await infoField(client, "blocked_clients")) !== count);
}

test("the blocking methods see earlier calls, and delay no later one", async (t) => {
  const client = await start(t);
  void client.rpush("l", "stale");
  void client.del("l");
  const popped = client.blpop(["none", "l"]);
  void client.xgroupCreate("s", "block", "$", { MKSTREAM: true });
  const read = client.xreadgroupBlock("block", "c", { s: ">" });
  await untilBlocked(client, 2);
  await Promise.all([client.rpush("l", ..."abcdef"), client.xadd("s", { f: "v" })]);
  assert.deepEqual(await popped, ["l", "a"]);
  assert.equal((await read).get("s")![0]!.fields!["f"], "v");
  assert.deepEqual(await client.brpopBuffer("l"), [Buffer.from("l"), Buffer.from("f")]);
  assert.equal(await client.blmove("l", "m", "LEFT", "LEFT"), "b");
  assert.deepEqual(await client.blmpop(["l"], "LEFT", 2), { key: "l", elements: ["c", "d"] });
  await client.zadd("z", { a: 1, b: 2 });
  assert.deepEqual(await client.bzpopmax("z"), ["z", "b", 2]);
  assert.deepEqual(await client.bzmpop(["z"], "MIN"), ["z", [["a", 1]]]);
  assert.equal(await client.bzpopmin("z", { timeout: 0.01 }), null);
  assert.deepEqual(await client.xreadBlock({ s: "$" }, { timeout: 0.01 }), new Map());
  await assert.rejects(client.blpop("l", 5 as never), /as in blpop\(key, \{ timeout: 5 \}\)/);
});

for (const target of ["", "memorystore"])
  test(`an abort loses no element${target && `, also under ${target}`}`, async (t) => {
    const client = await start(t, { target });
    const reason = new Error("enough");
    await assert.rejects(client.blpop("l", { signal: AbortSignal.abort(reason) }), reason);
    for (const isPushed of [false, true, true, false]) {
      const controller = new AbortController();
      const popped = client.blpop("l", { signal: controller.signal }).catch((error) => error);
      await untilBlocked(client, 1);
      if (isPushed) void client.rpush("l", "job");
      controller.abort(reason);
      assert.deepEqual(await popped, isPushed ? ["l", "job"] : reason);
    }
    await untilBlocked(client, 0);
    await assert.rejects(client.callAny("CLIENT", "REPLY", "OFF"), TypeError);
  });

test("an abort also ends a call that is being retried", async (t) => {
  const server = await startServer();
  const client = await ClusterClient.connect(server.url, { timeoutMs: 3000 });
  t.after(() => client.close());
  await server.stop();
  const controller = new AbortController();
  const popped = client.blpop("l", { signal: controller.signal });
  controller.abort();
  await assert.rejects(popped, { name: "AbortError" });
});

test("workers, watches and subscriptions reuse their connections", async (t) => {
  const client = await start(t);
  const before = await infoField(client, "total_connections_received");
  await client.rpush("jobs", ...Array<string>(200).fill("job"));
  const workers = 20;
  for (let round = 0; round < 10; round++) {
    await Promise.all(Array.from({ length: workers }, () => client.blpop("jobs")));
    void client.incr("n");
    assert.deepEqual(await (await client.watch("n")).multi().incr("m").exec(), [round + 1]);
    (await client.subscribe("once", () => {})).close();
  }
  const names = Array.from({ length: 200 }, (_, i) => `c${i % 100}`);
  const all = await Promise.all(names.map((name) => client.subscribe(name, () => {})));
  assert.equal(await client.publish("c0", "m"), 1);
  for (const subscriber of all) subscriber.close();
  while ((await infoField(client, "pubsub_channels")) > 0);
  const opened = (await infoField(client, "total_connections_received")) - before;
  assert.ok(opened <= workers + 1, `${opened} connections`);
});

test("subscriptions that share a connection do not disturb each other", async (t) => {
  const client = await start(t);
  await client.callAny("ACL", "SETUSER", "default", "resetchannels", "&a*");
  const heard: string[] = [];
  let wake = (): void => {};
  const listener = (who: string) => (message: string, channel: string) => {
    heard.push(`${who} ${channel} ${message}`);
    if (who === "pattern") wake();
  };
  const publish = (message: string): Promise<void> =>
    new Promise((resolve) => {
      wake = resolve;
      void client.publish("a", message);
    });
  const [first, second] = await Promise.all([
    client.subscribe("a", listener("first")),
    client.subscribe("a", listener("second")),
    assert.rejects(client.subscribe(["a", "b"], listener("refused")), { code: "NOPERM" }),
    client.psubscribe("a*", listener("pattern")),
  ]);
  await publish("1");
  first.close();
  const gap = new Promise((resolve) => second.on("gap", resolve));
  await client.callAny("CLIENT", "KILL", "TYPE", "pubsub");
  await gap;
  while ((await infoField(client, "pubsub_patterns")) === 0);
  await publish("2");
  assert.deepEqual(heard, ["first a 1", "second a 1", "pattern a 1", "second a 2", "pattern a 2"]);
});

test("WAIT counts all earlier writes, and delays no later call", needs("redis-8"), async (t) => {
  const primary = await startReference({ "repl-diskless-sync-delay": 0 });
  const replica = await startReference({ replicaof: ["127.0.0.1", primary.port] });
  const client = await connect(t, primary.port);
  t.after(async () => {
    replica.child.kill("SIGCONT");
    await Promise.all([replica.stop(), primary.stop()]);
  });
  const wait = (ms: number): Promise<unknown> => client.callAny("WAIT", 1, ms);
  const writes: (() => Promise<unknown>)[] = [
    async () => void client.incr("n"),
    () => client.blpop("l"),
    async () => (await client.watch("n")).multi().incr("n").exec(),
  ];
  await client.rpush("l", "a");
  assert.equal(await wait(0), 1);
  for (const write of writes) {
    await replica.freeze();
    await write();
    assert.equal(await wait(20), 0);
    const first = wait(0);
    // This call moves the client to another connection, which has written nothing.
    assert.equal(await client.exists("n"), 1);
    assert.equal(await wait(20), 0);
    const second = wait(0);
    replica.child.kill("SIGCONT");
    assert.deepEqual(await Promise.all([first, second]), [1, 1]);
  }
  await client.callAny("CLIENT", "SETNAME", "own");
  await wait(0);
  assert.equal(await client.callAny("CLIENT", "GETNAME"), "own");
  const counts = Array.from({ length: 30 }, () => [client.incr("m"), wait(0)]).flat();
  assert.deepEqual(
    await Promise.all(counts),
    counts.map((_, i) => (i % 2 === 0 ? i / 2 + 1 : 1)),
  );
});

test(
  "WAIT counts a write whose connection other calls could reuse",
  needs("redis-8"),
  async (t) => {
    const primary = await startReference({ "repl-diskless-sync-delay": 0 });
    const replica = await startReference({ replicaof: ["127.0.0.1", primary.port] });
    t.after(async () => {
      replica.child.kill("SIGCONT");
      await Promise.all([replica.stop(), primary.stop()]);
    });
    type Step = (client: ClusterClient) => Promise<unknown>;
    const writes: Step[] = [
      (client) => client.blpop("l"),
      (client) => client.xreadgroupBlock("g", "c", { s: ">" }),
      async (client) => (await client.watch("n")).multi().incr("n").exec(),
      async (client) => void (await client.watch("n")).multi().incr("n").exec(),
    ];
    const reuses: Step[] = [
      async () => {},
      (client) => client.watch("n"),
      async (client) => {
        await client.blpop("none", { timeout: 0.001 });
        client.blpop("none").catch(() => {});
        await untilBlocked(client, 1);
      },
    ];
    for (const write of writes)
      for (const reuse of reuses) {
        const client = await connect(t, primary.port);
        await client.flushall();
        await client.xgroupCreate("s", "g", "$", { MKSTREAM: true });
        await Promise.all([client.rpush("l", "a"), client.xadd("s", { f: "v" })]);
        assert.equal(await client.callAny("WAIT", 1, 0), 1);
        await untilBlocked(client, 0);
        await replica.freeze();
        await write(client);
        await reuse(client);
        // Each read moves the client to a connection that has written nothing.
        for (let i = 0; i < 8; i++) {
          const [count] = await Promise.all([client.callAny("WAIT", 1, 1), client.get("n")]);
          assert.equal(count, 0, `${write}, then ${reuse}`);
        }
        const waiting = client.callAny("WAIT", 1, 0);
        replica.child.kill("SIGCONT");
        assert.equal(await waiting, 1);
        client.close();
      }
  },
);

test("a worker that writes, watches and waits keeps a few connections", async (t) => {
  const client = await start(t);
  const before = await infoField(client, "total_connections_received");
  await client.xgroupCreate("s", "g", "$", { MKSTREAM: true });
  for (let round = 0; round < 30; round++) {
    await Promise.all([client.blpop("l"), client.callAny("WAIT", 0, 0), client.rpush("l", "a")]);
    await (await client.watch("n")).multi().incr("n").exec();
    await client.xreadgroupBlock("g", "c", { s: "0" });
    await client.xreadBlock({ s: "$" }, { timeout: 0.001 });
  }
  const opened = (await infoField(client, "total_connections_received")) - before;
  assert.ok(opened <= 5, `${opened} connections`);
});

test("calls that overtake a WAIT keep a few connections", async (t) => {
  const client = await start(t);
  const before = await infoField(client, "total_connections_received");
  for (let round = 0; round < 40; round++)
    await Promise.all([client.callAny("WAIT", 1, 1), client.incr("n")]);
  const opened = (await infoField(client, "total_connections_received")) - before;
  assert.ok(opened <= 8, `${opened} connections`);
});

test("the stack of a call's error names the function that awaits it", async (t) => {
  const client = await start(t);
  await client.set("text", "a");
  const calls = [
    () => client.incr("text"),
    () => client.callAny("NOSUCH"),
    () => client.multi().incr("text").exec(),
    () => client.runScript("return redis.error_reply('no')"),
    () => client.blpop("text"),
    () => Promise.all([client.incr("n"), client.close()]),
  ];
  for (const call of calls) {
    const checkout = async () => void (await call());
    await assert.rejects(checkout(), { stack: /^(?:Reply|Connection)Error: .*at async checkout/s });
  }
});
