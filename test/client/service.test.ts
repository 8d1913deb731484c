/** What a service needs of its client: signals, an early start, events, traces, names and bytes. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { tracingChannel } from "node:diagnostics_channel";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import {
  type CallTrace,
  ClusterClient,
  type ConnectOptions,
  createClient,
  type ReplyError,
} from "../../src/entries/client.ts";
import { open } from "../../src/entries/index.ts";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { eventually, figureOf } from "./load.ts";

async function start(t: TestContext, options: ConnectOptions = {}) {
  const server = await startServer();
  const client = await ClusterClient.connect(server.url, options);
  t.after(() => {
    client.close();
    return server.kill();
  });
  return { server, store: server.store, client };
}

interface User {
  name: string;
}

/** A write through each kind of method. */
function writesOf(client: ClusterClient, signal: AbortSignal | undefined): Promise<unknown>[] {
  const user: User = { name: "ada" };
  return [
    client.incr("n", { signal }),
    client.set("s", "v", { EX: 60, signal }) satisfies Promise<"OK" | null>,
    client.set("t", "v", { EX: 60 }, { signal }),
    client.hset("h", user, { signal }),
    client.mset(user, { signal }),
    client.xadd("x", user, { MAXLEN: 5, signal }),
    client.rpush("l", "a", "b", { signal }),
    client.lpop("none", { signal }) satisfies Promise<string | null>,
    client.del("a", "b", { signal }),
    client.jsonSet("j", "$", {}, { signal }),
    client.call("c", "SET", "c", 1, { signal }),
    client.runScript("return redis.call('INCR', 'r')", [], [], { signal }),
    client.multi().incr("m").exec({ signal }),
    client.publish("news", "m", { signal }),
  ];
}

test("a write that is aborted before it is sent does not run", async (t) => {
  const { client, server } = await start(t);
  const reason = new Error("gone");
  const isReason = (error: unknown): boolean => error === reason;
  for (const moment of ["before the call", "in its turn", "during an outage"]) {
    if (moment === "during an outage") await Promise.all([once(client, "error"), server.kill()]);
    const controller = new AbortController();
    if (moment === "before the call") controller.abort(reason);
    const kept = [client.rpush("kept", "before")];
    const aborted = writesOf(client, controller.signal);
    kept.push(client.rpush("kept", "after"));
    controller.abort(reason);
    await Promise.all(aborted.map((call) => assert.rejects(call, isReason, moment)));
    if (moment === "during an outage") await server.restart();
    assert.deepEqual(await Promise.all(kept), [1, 2], moment);
    assert.deepEqual([await client.keys("*"), await client.del("kept")], [["kept"], 1], moment);
  }
  await Promise.all([...writesOf(client, undefined), ...writesOf(client, t.signal)]);
  assert.equal(await client.get("n"), "2");
});

test("a write that is aborted later says that it may have run", async (t) => {
  const { client, server, store } = await start(t);
  server.cutOff();
  const signal = AbortSignal.timeout(50);
  const reads = [
    client.get("k", { signal }),
    client.ping({ signal }),
    client.dbsize({ signal }),
    client.scanIterator({ MATCH: "*", signal }).next(),
    client.watch("k", { signal }),
    client.subscribe("c", () => {}, { signal }),
    client.blpop("none", { signal }),
    Reflect.apply(client.blpop, client, ["none", { timeout: 0 }, { signal }]) as Promise<unknown>,
  ].map((call) => assert.rejects(call, { name: "TimeoutError" }));
  const writes = writesOf(client, signal).map((call) =>
    assert.rejects(call, (error: Error & { code: string }) => {
      return error.code === "LOST" && error.cause === signal.reason;
    }),
  );
  await Promise.all([...reads, ...writes]);
  server.heal();
  assert.equal(await client.incr("n"), 2);
  assert.deepEqual(store.call("PUBSUB", "CHANNELS"), []);
});

test("signal is an option only if its value is a signal", async (t) => {
  const { client } = await start(t);
  await client.hset("h", { signal: "weak" });
  await client.jsonSet("j", "$", { signal: undefined });
  assert.deepEqual([await client.hget("h", "signal"), await client.jsonGet("j")], ["weak", {}]);
  await assert.rejects(client.hset("h", { a: 1, signal: undefined } as never), TypeError);
  await assert.rejects(client.incr("n", { signal: 5 } as never), TypeError);
});

test("a client that is created before its server keeps the order of its calls", async (t) => {
  const server = await startServer();
  t.after(() => server.kill());
  await server.kill();
  const [client, impatient] = [
    createClient(server.url),
    createClient(server.url, { timeoutMs: 300 }),
  ];
  t.after(() => [client, impatient].map((each) => each.close()));
  const bytes = Buffer.from("2");
  const calls = [
    client.rpush("l", 1),
    client.multi().rpush("l", bytes).exec(),
    client.runScript("return redis.call('RPUSH', 'l', 3)"),
    client.session().rpush("l", 4),
    client.lrange("l", 0, -1),
  ];
  bytes.fill(0);
  await assert.rejects(client.rpush("l", 0, { signal: AbortSignal.timeout(10) }), {
    name: "TimeoutError",
  });
  await assert.rejects(impatient.get("k"), { code: "UNREACHABLE", command: "GET" });
  assert.equal(client.isReady, false);
  await server.restart();
  assert.deepEqual((await Promise.all(calls)).at(-1), ["1", "2", "3", "4"]);
  await eventually(() => impatient.isReady);
  assert.equal(await client.connect(), client);
});

test("a created client rejects at a refused login, and when it is closed", async (t) => {
  const server = await startServer({ requirepass: "right" });
  t.after(() => server.kill());
  const options = { password: "wrong" };
  const client = createClient(server.host, server.port, options);
  await assert.rejects(client.get("k"), { code: "WRONGPASS" });
  options.password = "right";
  assert.equal(await client.get("k"), null);
  client.close();
  const closed = createClient(server.host, server.port, options);
  const early = closed.get("k");
  closed.close();
  await assert.rejects(early, { code: "CLOSED" });
});

test("events tell of a restart, also to a client that makes no call", async (t) => {
  const server = await startServer();
  t.after(() => server.kill());
  const client = createClient(server.url);
  const heard: string[] = [];
  for (const name of ["topology", "connect", "ready", "disconnect", "reconnecting", "end"] as const)
    client.on(name, () => heard.at(-1) === name || heard.push(name));
  await once(client, "ready");
  await server.kill();
  await eventually(() => !client.isReady);
  await server.restart();
  await eventually(() => client.isReady);
  await client.quit();
  await eventually(() => heard.includes("end"));
  assert.equal(heard.join(" "), "topology connect ready disconnect reconnecting connect ready end");
});

test("a failover is a change of topology", async (t) => {
  const cluster = await startCluster({ primaries: 1, replicas: 1 });
  const client = await ClusterClient.connect(cluster.seeds[0]!);
  t.after(() => {
    client.close();
    return cluster.stop();
  });
  let primaries: string[] = [];
  client.on("topology", (topology) => ({ primaries } = topology));
  const next = cluster.replicasOf("k")[0]!;
  await cluster.failover(next);
  await eventually(async () => {
    await client.get("k");
    return primaries.join() === `127.0.0.1:${next.port}`;
  });
});

test("a trace has the command, its keys and its server, and no value", async (t) => {
  const { client, server } = await start(t, { name: "shop" });
  const traces: (CallTrace & { error?: Error })[] = [];
  const { asyncEnd } = tracingChannel("zerohop:command");
  const note = (trace: unknown): void => void traces.push(trace as CallTrace);
  asyncEnd.subscribe(note);
  t.after(() => asyncEnd.unsubscribe(note));
  await client.mset({ a: "secret", b: "secret" });
  await assert.rejects(client.incr("a"), { command: "INCR" });
  await client.multi().get("a").exec();
  assert.deepEqual(
    traces.map(({ args, error }) => [args.join(" "), error?.name]),
    [
      ["MSET a ? b ?", undefined],
      ["INCR a", "ReplyError"],
      ["EXEC", undefined],
    ],
  );
  const { clientName, serverAddress, serverPort } = traces[0]!;
  assert.deepEqual([clientName, serverAddress, serverPort], ["shop", "127.0.0.1", server.port]);
});

test("every connection has the name, and errors have their command", async (t) => {
  const { client, store } = await start(t, { name: "shop" });
  await client.subscribe("c", () => {});
  await client.blpop("none", { timeout: 0.01 });
  assert.equal(
    String(store.call("CLIENT", "LIST")).match(/name=shop .*lib-name=zerohop/g)?.length,
    3,
  );
  await client.set("text", "a");
  const error = (await client
    .multi()
    .incr("n")
    .incr("text")
    .get("n")
    .exec()
    .catch((e) => e)) as ReplyError;
  assert.deepEqual([error.command, error.errorIndexes], ["INCR", [1]]);
  assert.deepEqual(error.replies!.with(1, (error.replies![1] as ReplyError).code), [1, "ERR", "1"]);
  client.close();
  await assert.rejects(client.get("k"), { code: "CLOSED", command: "GET" });
  await assert.rejects(client.publish("c", "m"), { code: "CLOSED", command: "PUBLISH" });
});

test("messages and channels arrive as bytes", async (t) => {
  const store = open();
  const client = await ClusterClient.connect(await store.listen());
  t.after(() => {
    client.close();
    return store.close();
  });
  const [channel, message] = [Buffer.of(0xff, 0x00), Buffer.of(0x81, 0xa1, 0x6e, 0xcc, 0xc8)];
  const heard: Buffer[][] = [];
  const hear = (...pair: Buffer[]): void => void heard.push(pair);
  const pattern = Buffer.of(0xff, 0x2a);
  await client.subscribeBuffer([channel, Buffer.of(0xfe, 0x00)], hear);
  await client.psubscribeBuffer(pattern, hear);
  await client.ssubscribeBuffer(channel, hear);
  store.psubscribeBuffer(pattern, hear);
  store.ssubscribeBuffer(channel, hear);
  await Promise.all([client.publish(channel, message), client.spublish(channel, message)]);
  await eventually(() => heard.length === 5);
  assert.deepEqual(heard, Array(5).fill([message, channel]));
});

test("a script that returns a server's own text runs once", async (t) => {
  const cluster = await startCluster({ primaries: 1, replicas: 0 });
  const [node] = cluster.nodes;
  const client = await ClusterClient.connect(node!.url, { timeoutMs: 2000 });
  t.after(() => {
    client.close();
    return cluster.stop();
  });
  const body = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])";
  const library = `#!lua name=own\nredis.register_function('own', function(KEYS, ARGV) ${body} end)`;
  await client.callAny("FUNCTION", "LOAD", library);
  const texts = [
    "TRYAGAIN Multiple keys request during rehashing of slot",
    "LOADING Redis is loading the dataset in memory",
    "READONLY You can't write against a read only replica.",
    "NOSCRIPT No matching script. Please use EVAL.",
    `MOVED 1 127.0.0.1:${node!.port}`,
    "MISDIRECTED writer is 127.0.0.1:1",
  ];
  const sha = createHash("sha1").update(body).digest("hex");
  for (const message of texts) {
    // The server marks a quorum's refusal, since `Writers` sees only the text.
    const from = (name: unknown) => ({
      message: message.startsWith("MISDIRECTED") ? `${message} script: ${name}` : message,
    });
    await assert.rejects(client.runScript(body, ["runs"], [message]), from(sha));
    await assert.rejects(client.callAny("FCALL", "own", 1, "runs", message), from("own"));
    assert.equal(await client.getdel("runs"), "2", message);
  }
  assert.equal(figureOf(node!, "cmdstat_fcall:calls="), texts.length);
});

test("an aborted WAIT stops asking, and an aborted quit closes", async (t) => {
  const { client, server } = await start(t, { timeoutMs: 600_000 });
  const blocked = (): number => figureOf(server, "blocked_clients:");
  const first = new AbortController();
  const aborted = assert.rejects(client.callAny("WAIT", 1, 0, { signal: first.signal }));
  await eventually(() => blocked() === 1);
  first.abort();
  await aborted;
  let idleLooks = 0;
  await eventually(() => (idleLooks = blocked() === 0 ? idleLooks + 1 : 0) === 25);
  const pending = assert.rejects(client.callAny("WAIT", 1, 0));
  const second = new AbortController();
  const quitting = client.quit({ signal: second.signal });
  second.abort(new Error("enough"));
  await Promise.all([assert.rejects(quitting, /enough/), pending]);
});

test("a read from a stream's end misses no entry when it is sent again", async (t) => {
  const { client, server, store } = await start(t);
  store.xadd("old", { n: 0 });
  const read = client.xreadBlock({ old: "$", none: "$" }, { timeout: 20 });
  await eventually(() => figureOf(server, "blocked_clients:") === 1);
  store.call("CLIENT", "KILL", "TYPE", "normal");
  const ids = [store.xadd("old", { n: 1 }), store.xadd("none", { n: 1 })];
  assert.deepEqual(
    [...(await read).values()].flat().map(({ id }) => id),
    ids,
  );
  await client.set("text", "v");
  await assert.rejects(client.xreadBlock({ text: "$" }), { code: "WRONGTYPE", command: "XREAD" });
});

test("reads and PING pass a refused write of another key", async (t) => {
  const { client, server, store } = await start(t, { timeoutMs: 600_000 });
  await client.mset({ page: "hello", é: "1" });
  await store.callAsync("REPLICAOF", "127.0.0.1", server.port);
  const written = client.incr(Buffer.from("é"));
  await client.ping();
  const published = client.publish("news", "hello");
  const later = [client.get("é"), client.runScript("return redis.call('GET', 'é')")];
  const signal = AbortSignal.timeout(30_000);
  const behindScript = client.get("page");
  assert.equal(await client.ping({ signal }), "PONG");
  await store.callAsync("REPLICAOF", "NO", "ONE");
  const all = [written, published, ...later, behindScript];
  assert.deepEqual(await Promise.all(all), [2, 0, "2", "2", "hello"]);
  await store.callAsync("REPLICAOF", "127.0.0.1", server.port);
  client.incr("é").catch(() => {});
  await client.ping({ signal });
  client.publish("news", "hello").catch(() => {});
  assert.equal(await client.get("page", { signal }), "hello");
});

test("a read that has waited behind a refused write does not share its error", async (t) => {
  const { client, server, store } = await start(t, { timeoutMs: 500 });
  await client.set("k", "v");
  await store.callAsync("REPLICAOF", "127.0.0.1", server.port);
  const refused = assert.rejects(client.set("k", "w"), { code: "READONLY" });
  // This call leaves with the write, so its reply follows the refusal.
  await client.ping();
  const later = assert.rejects(client.set("k", "x"), { code: "READONLY" });
  assert.deepEqual(await Promise.all([client.get("k"), client.ping()]), ["v", "PONG"]);
  await Promise.all([refused, later]);
});
