/** Faults between clients and the kit's servers, and recordings. */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster, Redis } from "ioredis";
import { createClient } from "redis";
import { startCluster } from "../../src/testing/cluster.ts";
import { startServer } from "../../src/testing/server.ts";
import type { CommandSelector, Fault, ServerOptions, TestServer } from "../../src/testing/types.ts";
import { until } from "../replication/support.ts";
import { executable } from "../support/build.ts";
import { needs } from "../support/environment.ts";
import { RespClient } from "../support/resp.ts";
import { show } from "../support/resp-parser.ts";
import { startReference } from "../support/servers.ts";
import { faultyProxy } from "./faulty-proxy.ts";

async function start(t: TestContext, options: ServerOptions = {}) {
  const server = await startServer(options);
  const redis = new Redis(server).on("error", () => {});
  t.after(() => {
    redis.disconnect();
    return server.stop();
  });
  return { redis, server, store: server.store! };
}

type Send = (...words: string[]) => Promise<unknown>;

const CLIENTS: Readonly<Record<string, (t: TestContext, port: number) => Promise<Send>>> = {
  async ioredis(t, port) {
    const redis = new Redis(port, "127.0.0.1", { lazyConnect: true }).on("error", () => {});
    t.after(() => redis.disconnect());
    await redis.connect();
    return (name, ...words) => redis.call(name, words);
  },
  async "node-redis"(t, port) {
    const redis = createClient({ socket: { host: "127.0.0.1", port } }).on("error", () => {});
    t.after(() => redis.destroy());
    await redis.connect();
    return (...words) => redis.sendCommand(words);
  },
};

const EFFECTS: readonly Fault[] = [
  { error: "READONLY You can't write against a read only replica." },
  { delay: 100 },
  ...(["before", "after"] as const).flatMap((when) => [{ close: when }, { silence: when }]),
];

/** Each is sent at once, and the fault selects its INCR. */
const PIPELINES = ["INCR n", "SET a 1; INCR n; APPEND a 2", "MULTI; SET a 1; INCR n; EXEC"];
/** Far longer than a client takes to connect again. */
const SILENT_MS = 3000;

async function outcomes(send: Send, lines: string, fault: Fault): Promise<unknown[]> {
  const calls = lines.split("; ").map((line) => send(...line.split(" ")).catch(String));
  if (fault.silence === undefined) return Promise.all(calls);
  return Promise.all(calls.map((call) => Promise.race([call, delay(SILENT_MS, "silent")])));
}

describe("as through a proxy to Redis", { ...needs("redis-8"), concurrency: true }, () => {
  for (const [name, connect] of Object.entries(CLIENTS))
    for (const effect of EFFECTS)
      test(`${name}: ${JSON.stringify(effect)}`, async (t) => {
        const fault = { ...effect, command: "incr" };
        const reference = await startReference();
        t.after(() => reference.stop());
        const witness = await reference.connect();
        for (const lines of PIPELINES) {
          await witness.call("FLUSHALL");
          const server = await startServer();
          t.after(() => server.stop());
          server.fault(fault);
          const ports = [await faultyProxy(t, reference.address, fault), server.port];
          const [theirs, ours] = await Promise.all(
            ports.map(async (port) => outcomes(await connect(t, port), lines, fault)),
          );
          assert.deepEqual(ours, theirs, lines);
          const values = server.store!.mget("a", "n").map((value) => value && `"${value}"`);
          const data = `*[${values.map((value) => `$${value ?? "nil"}`).join(" ")}]`;
          assert.equal(data, show((await witness.call("MGET", "a", "n")).reply), lines);
        }
      });
});

describe("a rule", () => {
  test("selects by command, key and function, for so many times", async (t) => {
    const { redis, server, store } = await start(t);
    const results = (...keys: string[]) =>
      Promise.all(keys.map((key) => redis.incr(key).catch((error: Error) => error.message)));
    const twice = server.fault({ command: ["get", "INCR"], key: "é:*", error: "ERR é", times: 2 });
    assert.deepEqual(await results("a", "é:1", "é:2", "é:3"), [1, "ERR é", "ERR é", 1]);
    assert.equal(twice.hits, 2);
    const when = ({ args }: { args: readonly string[] }) => store.get(args[0]!) === "1";
    const always = server.fault({ key: /^[ab]$/g, when, error: "ERR", times: Infinity });
    assert.deepEqual(await results("a", "a", "b", "b", "c"), ["ERR", "ERR", 1, "ERR", 1]);
    always.remove();
    assert.deepEqual(await results("a"), [2]);
    server.fault({ when: () => assert.fail("mine"), delay: 1 });
    await assert.rejects(redis.get("a"), /has thrown: .*mine/);
  });

  test("selects writes, a connection by its name, and a script by either command", async (t) => {
    const { redis, server } = await start(t);
    const named = redis.duplicate({ connectionName: "mail-1" });
    t.after(() => named.disconnect());
    const sha = String(await redis.script("LOAD", "return 1"));
    const refused = async (selector: CommandSelector): Promise<boolean[]> => {
      const rule = server.fault({ ...selector, error: "ERR", times: Infinity });
      const calls = [redis.get("a"), redis.del("a"), named.get("a"), redis.evalsha(sha, 0)];
      const results = await Promise.allSettled(calls);
      rule.remove();
      return results.map(({ status }) => status === "rejected");
    };
    assert.deepEqual(await refused({ write: true }), [false, true, false, true]);
    assert.deepEqual(await refused({ write: false }), [true, false, true, false]);
    assert.deepEqual(await refused({ connectionName: "mail-*" }), [false, false, true, false]);
    assert.deepEqual(await refused({ command: "eval" }), [false, false, false, true]);
  });

  test("drops a subscriber, and idle() waits until it is back", async (t) => {
    const { redis, server } = await start(t);
    const subscriber = redis.duplicate().on("error", () => {});
    t.after(() => subscriber.disconnect());
    const heard: string[] = [];
    await subscriber.on("message", (_, text) => heard.push(text)).subscribe("news");
    server.fault({ command: "publish", close: "subscribers" });
    for (const text of ["lost", "heard"]) {
      await redis.publish("news", text);
      await server.idle();
    }
    assert.deepEqual(heard, ["heard"]);
  });

  test("spares handshakes, scripts, the store and replicas, and outlasts a restart", async (t) => {
    const { server, store } = await start(t, { requirepass: "secret" });
    const rule = server.fault({ command: ["auth", "info", "set"], error: "ERR", times: Infinity });
    store.set("k", "v");
    await server.restart();
    const redis = new Redis(server);
    t.after(() => redis.disconnect());
    assert.equal(await redis.eval("return redis.call('set', 'k', 'w')", 0), "OK");
    const replica = await start(t, { replicaof: `127.0.0.1 ${server.port}`, masterauth: "secret" });
    assert.equal(await redis.wait(1, 0), 1);
    assert.deepEqual([replica.store.get("k"), rule.hits], ["w", 0]);
    await assert.rejects(redis.info());
  });

  test("spares a replica that connects later, in this process or in its own", async (t) => {
    const { server, store } = await start(t, { data: { k: "v" } });
    const rule = server.fault({ error: "ERR", times: Infinity });
    for (const process of [false, true]) {
      const options = { process, replicaof: `127.0.0.1 ${server.port}` };
      const replica = await startServer(options, await executable());
      t.after(() => replica.stop());
    }
    const isSynced = () => String(store.call("INFO")).match(/state=online/g)?.length === 2;
    await until("the replicas are online", async () => rule.hits > 0 || isSynced());
    assert.equal(rule.hits, 0);
  });

  test("takes a connection's opening PING only if it names the command", async (t) => {
    const { server } = await start(t);
    const pings = async (): Promise<string[]> => {
      const client = await RespClient.connect({ host: server.host, port: server.port });
      t.after(() => client.close());
      return [String((await client.call("PING")).raw), String((await client.call("PING")).raw)];
    };
    server.fault({ error: "ERR" });
    assert.deepEqual(await pings(), ["+PONG\r\n", "-ERR\r\n"]);
    server.fault({ command: "ping", error: "ERR" });
    assert.deepEqual(await pings(), ["-ERR\r\n", "+PONG\r\n"]);
  });

  test("delays by the server's clock, and only its own reply and the later ones", async (t) => {
    const { redis, server, store } = await start(t, { appendonly: true });
    await redis.ping();
    server.fault({ command: "get", delay: 3_600_000 });
    const order: unknown[] = [];
    const calls = [redis.set("k", "v".repeat(200_000)), redis.get("k"), redis.incr("n")];
    for (const [n, call] of calls.entries()) void call.then(() => order.push(n));
    await calls[0];
    await server.advance(3_000_000);
    assert.deepEqual([order, store.get("n")], [[0], "1"]);
    await server.advance(600_000);
    assert.equal(String(await calls[1]).length, 200_000);
    await calls[2];
    assert.deepEqual(order, [0, 1, 2]);
  });

  test("loses the element of a blocking pop", async (t) => {
    const { redis, server, store } = await start(t);
    const recording = server.record();
    server.fault({ command: "blpop", close: "after" });
    const popped = redis.blpop("jobs", 0);
    for (const job of ["lost", "kept"]) {
      await recording.next({ command: "blpop" });
      store.rpush("jobs", job);
    }
    assert.deepEqual(await popped, ["jobs", "kept"]);
  });

  test("ends with restore, and so do its delays and silences", async (t) => {
    const { redis, server } = await start(t);
    const recording = server.record();
    for (const effect of [{ delay: 3_600_000 }, { silence: "before" }] as const) {
      server.fault({ ...effect, times: Infinity });
      const reply = redis.echo("heard");
      await recording.next();
      await server.restore();
      assert.equal(await reply, "heard");
    }
  });

  test("that makes no sense is refused, and so is any for a process", async (t) => {
    const { server } = await start(t);
    const wrong = [
      ...[{}, null, { error: "a\r\n+OK" }, { delay: -1 }, { close: true }, { delay: 1, times: 0 }],
      ...[
        { error: "ERR", delay: 1 },
        { delay: 1, comand: "get" },
        { delay: 1, command: "gett" },
      ],
    ];
    for (const fault of wrong) assert.throws(() => server.fault(fault as Fault), /Type|Range/);
    const apart: TestServer = await startServer({ process: true }, await executable());
    t.after(() => apart.stop());
    assert.throws(() => apart.fault({ delay: 1 }), /needs servers in the test's own process/);
  });
});

test("clients that are cut off get their replies and messages after the heal", async (t) => {
  const { redis, server, store } = await start(t);
  const worker = redis.duplicate();
  t.after(() => worker.disconnect());
  const recording = server.record();
  const heard: unknown[] = [];
  const calls = [worker.blpop("jobs", 0)];
  await recording.next();
  server.cutOff();
  store.rpush("jobs", "mail");
  const late = redis.duplicate();
  t.after(() => late.disconnect());
  const all = [...calls, redis.incr("a"), late.incr("b")];
  for (const call of all) void call.then((result) => heard.push(result));
  await server.advance(1000);
  assert.deepEqual([heard, store.dbsize()], [[], 0]);
  server.heal();
  assert.deepEqual(await Promise.all(all), [["jobs", "mail"], 1, 1]);
});

test("another server of the process is not cut off, and not recorded", async (t) => {
  const { server, store } = await start(t, { data: { k: "v" } });
  const recording = server.record();
  server.cutOff();
  const source = await start(t, { data: { moved: "w" } });
  assert.equal(await source.redis.migrate("127.0.0.1", server.port, "moved", 0, 5000), "OK");
  const replica = await start(t, { replicaof: `127.0.0.1 ${server.port}` });
  await until("the replica has the keys", async () => replica.store.get("moved") === "w");
  assert.deepEqual([store.dbsize(), recording.commands], [2, []]);
});

test("a replica in another process is not cut off once it follows", async (t) => {
  const { server, store } = await start(t);
  server.cutOff();
  const options = { process: true, replicaof: `127.0.0.1 ${server.port}` };
  const replica = await startServer(options, await executable());
  const redis = new Redis(replica).on("error", () => {});
  t.after(() => {
    redis.disconnect();
    return replica.stop();
  });
  const isHeld = async () => /cmd=ping/.test(String(store.call("CLIENT", "LIST")));
  await until("the replica's first request is held up", isHeld);
  server.heal();
  await until("it follows", async () => /state=online/.test(String(store.call("INFO"))));
  server.cutOff();
  store.set("k", "v");
  await until("it has the write", async () => (await redis.get("k").catch(String)) === "v");
});

test("idle() waits for a chain of commands, but not for a blocked one or for ever", async (t) => {
  const { redis, server, store } = await start(t);
  const worker = await createClient(server).connect();
  void worker.blPop("never", 0).catch(() => {});
  await redis.ping();
  let last = 500;
  const count = async () => {
    while ((await redis.incr("n")) < last);
  };
  void count();
  await server.idle({ timeoutMs: 60_000 });
  assert.equal(store.get("n"), "500");
  last = Infinity;
  const endless = count();
  await assert.rejects(server.idle({ timeoutMs: 20 }), /not idle after 20 ms/);
  last = 0;
  await endless;
  worker.destroy();
});

test("a recording is bounded, has no password, and hands out each command once", async (t) => {
  const { redis, server } = await start(t);
  const recording = server.record({ limit: 3 });
  await redis.set("old", "v");
  await redis.select(1);
  await redis.config("SET", "requirepass", "secret");
  await redis.mset("é", 1, "b", 2);
  const client = await redis.client("ID");
  assert.deepEqual(
    recording.commands.slice(0, 2),
    [
      { command: "CONFIG SET", args: ["requirepass", "(redacted)"], keys: [] },
      { command: "MSET", args: ["é", "1", "b", "2"], keys: ["é", "b"] },
    ].map((sent) => ({ ...sent, db: 1, client, port: server.port })),
  );
  assert.equal(recording.dropped, 2);
  assert.equal((await recording.next({ key: "b" })).command, "MSET");
  await assert.rejects(recording.next({ key: "b" }, { timeoutMs: 10 }), /within 10 ms.*MSET/);
  const waiting = recording.next({ command: "get" });
  recording.stop();
  await assert.rejects(waiting, /before the recording stopped/);
});

test("a cluster's nodes share its rules, and each can have its own", async (t) => {
  const cluster = await startCluster();
  const redis = new Cluster(cluster.seeds, { redisOptions: { disconnectTimeout: 0 } });
  t.after(() => {
    redis.disconnect();
    return cluster.stop();
  });
  const results = () => Promise.all(["a", "b", "c"].map((key) => redis.incr(key).catch(() => 0)));
  const recording = cluster.record();
  cluster.fault({ command: "incr", error: "ERR", times: 3 });
  assert.deepEqual(await results(), [0, 0, 0]);
  cluster.primaryOf("b").fault({ error: "ERR", times: Infinity });
  assert.deepEqual(await results(), [1, 0, 1]);
  assert.equal(new Set(recording.commands.map(({ port }) => port)).size, 3);
  await cluster.restore();
  const node = cluster.primaryOf("a");
  node.cutOff();
  const held = redis.incr("a");
  await cluster.advance(5000);
  assert.deepEqual([node.isPrimary, node.store!.get("a")], [true, null]);
  cluster.heal();
  assert.equal(await held, 1);
  const body = async () => assert.equal(await redis.incr("a"), 2);
  await assert.rejects(cluster.tryFaults(body, { timeoutMs: 60_000 }), /reply to INCR a is lost/);
});
