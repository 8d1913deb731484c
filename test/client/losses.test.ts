/** What the client does about silent, replaced and full servers, and how it ends. */
import assert from "node:assert/strict";
import path from "node:path";
import { Readable } from "node:stream";
import { type TestContext, test } from "node:test";
import { setTimeout as delay, setImmediate } from "node:timers/promises";
import { inspect } from "node:util";
import type { ClusterClient, ConnectOptions } from "../../src/entries/client.ts";
import { type ServerOptions, startServer, type TestServer } from "../../src/entries/testing.ts";
import { block } from "../../src/env/system.ts";
import { executable } from "../support/build.ts";
import { needs } from "../support/environment.ts";
import { runProgram, startReference } from "../support/servers.ts";
import { bundledClient, eventually, figureOf, follow } from "./load.ts";
import { deadPort, stableAddress } from "./stable-address.ts";

const Client = await bundledClient();
/** A hang fails its test alone. */
const LIMIT = { timeout: 40_000 };

async function start(t: TestContext, options: ServerOptions = {}): Promise<TestServer> {
  const server = await startServer(options);
  t.after(() => server.kill());
  return server;
}

async function connect(
  t: TestContext,
  { port }: { readonly port: number },
  options: ConnectOptions = {},
): Promise<ClusterClient> {
  const client = await Client.connect("127.0.0.1", port, options);
  t.after(() => client.close());
  return client;
}

function untilBlocked(server: TestServer, count: number): Promise<void> {
  return eventually(() => figureOf(server, "blocked_clients:") === count);
}

test("at a silent server, only a call without a timeout goes on", LIMIT, async (t) => {
  const server = await start(t);
  const client = await connect(t, server, { timeoutMs: 1000 });
  const endless = client.blpop("l");
  const timed = [
    client.blpop("none", { timeout: 1 }),
    client.blmpop(["none"], "LEFT", 1, { timeout: 1 }),
    client.xreadBlock({ s: "$" }, { timeout: 1 }),
    client.callAny("WAIT", 1, 1000),
  ];
  await untilBlocked(server, 5);
  server.pause();
  await Promise.all(timed.map((call) => assert.rejects(call, { name: "ConnectionError" })));
  server.resume();
  await client.rpush("l", "job");
  assert.deepEqual(await endless, ["l", "job"]);
});

const LATE_POPS: Readonly<Record<string, readonly (string | number)[]>> = {
  BLPOP: ["none", "l", 0.1],
  BRPOP: ["l", 0.1],
  BLMPOP: [0.1, 2, "none", "l", "right", "COUNT", 2],
  BZPOPMAX: ["z", 0.1],
  BZMPOP: [0.1, 1, "z", "MIN", "COUNT", 2],
};

test("what arrives after a call's deadline goes back to its place", LIMIT, async (t) => {
  const pop = async ([name, words]: [string, readonly (string | number)[]]) => {
    const server = await start(t);
    const store = server.store!;
    const address = await stableAddress(t, server.port);
    const client = await connect(t, address, { timeoutMs: 1000 });
    store.multi().rpush("l", "a", "b", "c").zadd("z", { a: 0.1, b: 2, c: Infinity }).exec();
    const data = () => JSON.stringify([store.lrange("l", 0, -1), store.call("DUMP", "z")]);
    const before = data();
    address.holdRepliesFrom(name);
    await assert.rejects(client.callAny(name, ...words), { code: "LOST" });
    assert.notEqual(data(), before);
    address.releaseReplies();
    await eventually(() => data() === before);
    await eventually(() => address.sockets.size <= 2);
  };
  await Promise.all(Object.entries(LATE_POPS).map(pop));
});

test("an element that is on its way to an aborted call goes back", LIMIT, async (t) => {
  const server = await start(t);
  const address = await stableAddress(t, server.port);
  const client = await connect(t, address, { timeoutMs: 1000 });
  const controller = new AbortController();
  const popped = client.blpop("l", { signal: controller.signal });
  await untilBlocked(server, 1);
  address.holdReplies();
  server.store!.rpush("l", "job");
  controller.abort();
  await assert.rejects(popped, { name: "AbortError" });
  address.releaseReplies();
  await eventually(() => server.store!.llen("l") === 1);
});

test("only so many connections wait for late replies", LIMIT, async (t) => {
  const server = await start(t);
  const address = await stableAddress(t, server.port);
  const client = await connect(t, address, { timeoutMs: 2000 });
  const calls = Array.from({ length: 140 }, () => client.blpop("none", { timeout: 4 }));
  await untilBlocked(server, calls.length);
  address.holdReplies();
  await Promise.all(calls.map((call) => assert.rejects(call, { code: "LOST" })));
  // One more is the directory's.
  await eventually(() => address.sockets.size <= 128 + 1);
  assert.ok(address.sockets.size >= 128);
});

test("the client's own questions use up no call's time", LIMIT, async (t) => {
  const server = await start(t);
  const address = await stableAddress(t, server.port);
  const timeoutMs = 3000;
  const client = await connect(t, address, { timeoutMs });
  client.blpop("none", { timeout: 1 }).catch(() => {});
  await untilBlocked(server, 1);
  address.holdReplies();
  await eventually(() => figureOf(server, "cmdstat_ping:calls=") > 0);
  // Half of the time that the PING has passes before the call.
  await delay(timeoutMs / 2);
  const began = performance.now();
  await assert.rejects(client.incr("n"), { code: "LOST" });
  assert.ok(performance.now() - began >= timeoutMs * 0.9);
});

test("fake timers trip no deadline", LIMIT, async (t) => {
  const server = await start(t);
  const client = await connect(t, server, { timeoutMs: 10_000 });
  t.mock.timers.enable({ apis: ["setInterval", "setTimeout"] });
  const popped = client.blpop("l", { timeout: 30 });
  while (figureOf(server, "blocked_clients:") === 0) await setImmediate();
  for (let second = 0; second < 60; second++) t.mock.timers.tick(1000);
  t.mock.timers.reset();
  server.store!.rpush("l", "job");
  assert.deepEqual(await popped, ["l", "job"]);
});

test("a late reply is awaited while an older connection answers", LIMIT, async (t) => {
  const server = await start(t, { data: { l: ["job"] } });
  const client = await connect(t, server, { timeoutMs: 1000 });
  await client.callAny("CLIENT", "PAUSE", 2500, "WRITE");
  assert.deepEqual(await client.blpop("l", { timeout: 0.1 }), ["l", "job"]);
});

test("a worker that only blocks also outlasts a pause after a loss", LIMIT, async (t) => {
  const server = await start(t);
  const store = server.store!;
  const client = await connect(t, server, { timeoutMs: 2000 });
  await client.callAny("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "no");
  const roles = figureOf(server, "cmdstat_role:calls=");
  const first = client.blpop("l");
  await eventually(() => figureOf(server, "cmdstat_role:calls=") > roles);
  store.rpush("l", "first", "second");
  await first;
  await (await connect(t, server)).callAny("CLIENT", "PAUSE", 4000, "WRITE");
  assert.deepEqual(await client.blpop("l", { timeout: 0.1 }), ["l", "second"]);
});

test("a refused login ends the questions of a blocked worker", LIMIT, async (t) => {
  const server = await start(t, { requirepass: "old" });
  const client = await connect(t, server, { password: "old" });
  await client.blpop("l", { timeout: 0.01 });
  await client.callAny("CONFIG", "SET", "requirepass", "new");
  assert.equal(await client.blpop("l", { timeout: 5 }), null);
  assert.ok(figureOf(server, "acl_access_denied_auth:") <= 1);
});

test("a client that was loaded under fake timers has its deadlines", LIMIT, async (t) => {
  const server = await start(t);
  server.pause();
  const bundle = JSON.stringify(path.join(path.dirname(await executable()), "client.cjs"));
  const program = `const { timers } = require("node:test").mock;
    timers.enable({ apis: ["setTimeout", "setInterval"] });
    const { ClusterClient } = require(${bundle});
    timers.reset();
    ClusterClient.connect(${server.port}, { timeoutMs: 500 })
      .catch(({ code }) => console.log(code));`;
  const { stdout } = await runProgram(process.execPath, ["-e", program], { limitMs: 30_000 });
  assert.equal(stdout, "UNREACHABLE\n");
});

test("a loss leads later calls to the new server, and disturbs no other", LIMIT, async (t) => {
  const [old, fresh] = [await start(t), await start(t, { data: { k: "fresh" } })];
  const address = await stableAddress(t, old.port);
  const client = await connect(t, address);
  const heard: string[] = [];
  await client.subscribe("c", (message) => heard.push(message));
  const watch = await client.watch("w");
  const killed = client.blpop("killed");
  await untilBlocked(old, 1);
  const id = /id=(\d+).* flags=b/.exec(String(await client.callAny("CLIENT", "LIST")))![1]!;
  const controller = new AbortController();
  const [kept, aborted] = [client.blpop("l"), client.blpop("none", { signal: controller.signal })];
  await untilBlocked(old, 3);
  address.to = fresh.port;
  const killing = client.callAny("CLIENT", "KILL", "ID", id);
  await assert.rejects(killed, { code: "LOST" });
  assert.deepEqual([await killing, await client.get("k")], [1, "fresh"]);
  controller.abort();
  await assert.rejects(aborted, { name: "AbortError" });
  assert.equal(figureOf(fresh, "cmdstat_client\\|unblock:calls="), 0);
  old.store!.multi().rpush("l", "job").publish("c", "news").exec();
  assert.deepEqual([await kept, await watch.multi().incr("w").exec()], [["l", "job"], [1]]);
  await eventually(() => heard.includes("news"));
  await eventually(() => address.sockets.size === 2);
});

test("READONLY leads to the new primary behind the address", LIMIT, async (t) => {
  const [old, fresh] = [await start(t, { replicaAnnouncePort: await deadPort(t) }), await start(t)];
  const address = await stableAddress(t, old.port);
  const client = await connect(t, address, { timeoutMs: 5000 });
  await client.blpop("l", { timeout: 0.01 });
  await follow(old, fresh);
  address.to = fresh.port;
  await client.rpush("l", "job");
  assert.deepEqual(await client.blpop("l", { timeout: 1 }), ["l", "job"]);
});

test(
  "a connection that the server has closed unseen costs no error",
  needs("redis-8"),
  async (t) => {
    const server = await startReference({ timeout: 1 });
    const client = await connect(t, server);
    t.after(() => server.stop());
    await client.blpop("l", { timeout: 0.01 });
    block(2500);
    assert.equal(await client.blpop("l", { timeout: 0.01 }), null);
  },
);

test("a refused login is read anew", LIMIT, async (t) => {
  const server = await start(t);
  server.store!.call("ACL", "SETUSER", "app", "on", ">first", "~*", "+@all");
  const options = { username: "app", password: "first", timeoutMs: 5000 };
  const client = await connect(t, server, options);
  await client.callAny("ACL", "SETUSER", "app", ">second", "<first");
  await assert.rejects(client.blpop("l", { timeout: 0.01 }), { code: "WRONGPASS" });
  options.password = "second";
  assert.equal(await client.blpop("l", { timeout: 0.01 }), null);
});

test("changed options change the login only after a refusal", LIMIT, async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const server = await start(t);
  const acl = (...words: string[]) => server.store!.call("ACL", ...words);
  for (const user of ["reader", "admin"]) acl("SETUSER", user, "on", `>${user}`, "~*", "+@all");
  const options = { username: "reader", password: "reader" };
  const client = await connect(t, server, options);
  const userOfNewConnection = async () => {
    await client.callAny("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "no");
    await eventually(
      () => !/user=(?:reader|admin)/.test(String(server.store!.call("CLIENT", "LIST"))),
    );
    await client.get("k");
    return client.callAny("ACL", "WHOAMI");
  };
  options.password = "***";
  assert.equal(await userOfNewConnection(), "reader");
  // A login that is refused too does not replace the copy.
  acl("SETUSER", "reader", "off");
  await assert.rejects(client.blpop("l", { timeout: 0.01 }), { code: "WRONGPASS" });
  acl("SETUSER", "reader", "on");
  Object.assign(options, { username: "admin", password: "admin" });
  assert.deepEqual([await userOfNewConnection(), mock.callCount()], ["reader", 0]);
  acl("SETUSER", "reader", "off");
  assert.deepEqual([await userOfNewConnection(), mock.callCount()], ["admin", 1]);
});

test("a getter gives the login of each new connection", LIMIT, async (t) => {
  const server = await start(t);
  server.store!.call("ACL", "SETUSER", "app", "on", ">first", "~*", "+@all");
  let password = "first";
  class Options {
    username = "app";
    get password() {
      return password;
    }
  }
  const client = await connect(t, server, new Options());
  password = "second";
  await client.callAny("ACL", "SETUSER", "app", ">second", "<first");
  assert.equal(await client.blpop("l", { timeout: 0.01 }), null);
  assert.equal(figureOf(server, "acl_access_denied_auth:"), 0);
});

test("a worker takes one connection, and a full server's reason is shown", LIMIT, async (t) => {
  const server = await start(t);
  const client = await connect(t, server, { timeoutMs: 1000 });
  await client.rpush("l", Array<string>(20).fill("job"));
  const before = figureOf(server, "total_connections_received:");
  for (let i = 0; i < 20; i++) await client.blpop("l");
  assert.equal(figureOf(server, "total_connections_received:") - before, 1);
  await client.callAny("CONFIG", "SET", "maxclients", 1);
  client.blpop("l").catch(() => {});
  await assert.rejects(client.blpop("l"), {
    code: "UNREACHABLE",
    message: /max number of clients/,
  });
});

test("a blocked worker learns of a later replica, and follows it", LIMIT, async (t) => {
  const [primary, replica] = [await start(t), await start(t)];
  const client = await connect(t, primary);
  const entry = client.xreadBlock({ s: "0" });
  await follow(replica, primary);
  await eventually(() => figureOf(replica, "cmdstat_role:calls=") > 0);
  await primary.kill();
  await replica.store!.callAsync("REPLICAOF", "NO", "ONE");
  replica.store!.xadd("s", { f: "v" });
  assert.equal((await entry).size, 1);
});

test("a further subscription gets no earlier message", LIMIT, async (t) => {
  const client = await connect(t, await start(t));
  await client.subscribe("c", () => {});
  for (let i = 0; i < 30; i++) {
    const heard: string[] = [];
    await client.publish("c", "earlier");
    const subscriber = await client.subscribe("c", (message) => heard.push(message));
    await client.publish("c", "later");
    await eventually(() => heard.includes("later"));
    subscriber.close();
    assert.deepEqual(heard, ["later"]);
  }
});

test("a message that arrives with the confirmation is heard", needs("redis-8"), async (t) => {
  const server = await startReference({});
  const client = await connect(t, server);
  t.after(() => server.stop());
  await client.subscribe("other", () => {});
  const publisher = await server.connect();
  const heard: string[] = [];
  await server.freeze();
  const subscribing = client.subscribe("c", (message) => heard.push(message));
  await setImmediate();
  server.child.kill("SIGCONT");
  // The confirmation and the message both wait in the socket while this process is busy.
  block(300);
  const publishing = publisher.call("PUBLISH", "c", "first");
  block(300);
  await Promise.all([subscribing, publishing]);
  await client.publish("c", "second");
  await eventually(() => heard.includes("second"));
  assert.deepEqual(heard, ["first", "second"]);
});

test(
  "quit waits for earlier calls, aborts blocking ones, and refuses later ones",
  LIMIT,
  async (t) => {
    const server = await start(t);
    const client = await connect(t, server);
    assert.equal(await client.ping(), "PONG");
    const blocked = assert.rejects(client.blpop("l"), { code: "CLOSED" });
    await untilBlocked(server, 1);
    const earlier = [client.incr("n"), client.runScript("return redis.call('incr', 'n')")];
    const quitting = client.quit();
    await assert.rejects(client.incr("n"), { code: "CLOSED" });
    assert.deepEqual(await Promise.all([...earlier, quitting, client.quit()]), [1, 2, "OK", "OK"]);
    await blocked;
    const other = await connect(t, server);
    void other.incr("n");
    await other[Symbol.asyncDispose]();
    assert.equal(server.store!.get("n"), "3");
    await assert.rejects(other.ping(), { code: "CLOSED" });
  },
);

test("close tells a write that has not left from one that may have run", LIMIT, async (t) => {
  const server = await start(t);
  const client = await connect(t, server);
  await client.ping();
  const sent = assert.rejects(client.incr("sent"), { code: "LOST" });
  await null;
  const unsent = assert.rejects(client.incr("unsent"), { code: "CLOSED" });
  client.close();
  await Promise.all([sent, unsent]);
  await eventually(() => server.store!.get("sent") === "1");
  assert.equal(server.store!.get("unsent"), null);
});

test("a short Buffer is sent as it was at the call, and long words in their place", async (t) => {
  const client = await connect(t, await start(t));
  await client.ping();
  const bytes = Buffer.from("before");
  const long = ["é".repeat(70_000), Buffer.alloc(2 << 20, "y")] as const;
  const writes = [client.rpush("l", bytes, ...long, 7), client.rpush("l", "last")];
  bytes.fill(0);
  assert.deepEqual(await Promise.all(writes), [4, 5]);
  assert.deepEqual(await client.lrange("l", 0, -1), ["before", ...long.map(String), "7", "last"]);
});

test("names, foreign options, a Set of arguments and a stream's callback", async (t) => {
  const { mock } = t.mock.method(process, "emitWarning", () => {});
  const { host, port, url } = await start(t);
  const client = await Client.connect({ host, port, url, close() {} } as ConnectOptions);
  t.after(() => client.close());
  assert.deepEqual(
    [inspect(client), inspect(client.session())],
    ["ClusterClient {}", "ClientSession {}"],
  );
  assert.equal(await client.runScript("return #ARGV", [], new Set([1, 2]) as never), 2);
  await Readable.from(["k"]).forEach(client.get as () => Promise<never>);
  assert.equal(mock.callCount(), 0);
  const config = { prefix: "/api", path: "/health", url: "https://app.invalid", db: 1 };
  await assert.rejects(connect(t, { port }, config), TypeError);
});
