/** What each kind of client must do under `zerohop/register`: CommonJS tests for any runner. */

/** Globals that the suites use. It also runs under node:test, which has none of its own. */
export const PRELUDE = `const assert = require("node:assert/strict");
const { once } = require("node:events");
const { serverAt } = require("zerohop/testing");
const it = globalThis.it ?? require("node:test").it;
const port = Number(process.env.REAL_PORT);
const next = (emitter, event) =>
  new Promise((done) => emitter.once(event, (...values) => done(values)));
`;

/** For ioredis and its forks. */
export function ioredisSuite(name: string): string {
  return `{
  const Redis = require("${name}").default, { Cluster } = require("${name}");
  const host = "${name}.invalid";
  it("${name}: any address, login and TLS", async () => {
    const redis = new Redis({ host, port, password: "secret" });
    assert.equal(await redis.incr("files"), 1);
    const same = [new Redis("rediss://app:secret@" + host + ":" + port), redis.duplicate()];
    for (const other of same) assert.equal(await other.get("files"), "1");
    for (const other of [new Redis(port), new Redis(), new Redis("/nowhere/redis.sock")])
      assert.equal(await other.get("files"), null);
    assert.equal(serverAt({ host, port }).store.get("files"), "1");
    assert.equal(await redis.quit(), "OK");
  });
  it("${name}: a cluster", async () => {
    const seeds = [{ host, port: 7000 }, { host: "other." + host, port: 7001 }, { port }];
    const options = { redisOptions: { password: "x", tls: {} }, slotsRefreshTimeout: 60000 };
    const [a, b] = [new Cluster(seeds, options), new Cluster(seeds.slice(1), options)];
    assert.equal(await a.incr("${name}"), 1);
    assert.equal(await b.get("${name}"), "1");
    await assert.rejects(a.mget("a", "b"), /CROSSSLOT/);
    assert.equal(serverAt(seeds).store.get("${name}"), "1");
    await b.subscribe("news");
    const [heard] = await Promise.all([next(b, "message"), a.publish("news", "hello")]);
    assert.equal(String(heard), "news,hello");
    a.disconnect();
    b.disconnect();
  });
  it("${name}: Sentinels", async () => {
    const options = { sentinels: [{ host, port: 26379 }], name: "${name}", password: "x", sentinelPassword: "y" };
    assert.equal(await new Redis(options).incr("n"), 1);
    assert.equal(await new Redis({ ...options, sentinels: [{ port }], role: "slave" }).get("n"), "1");
    assert.equal(await new Redis({ ...options, name: "other-${name}" }).get("n"), null);
    assert.equal(serverAt(options).store.get("n"), "1");
  });
  it("${name}: a server that goes down and comes back", async () => {
    const server = serverAt(host + ":7100");
    const redis = new Redis({ host, port: 7100, retryStrategy: () => 1 }).on("error", () => {});
    await redis.set("k", "v");
    const failed = next(redis, "error");
    await server.kill();
    assert.equal((await failed)[0].code, "ECONNREFUSED");
    await server.restart();
    assert.equal(await redis.get("k"), null);
  });
}`;
}

/** For node-redis from version 4 on. */
export function nodeRedisSuite(name: string): string {
  return `{
  const { createClient, createCluster, createSentinel } = require("${name}");
  const host = "${name}.invalid";
  const connect = async (client) => (await client.on("error", () => {}).connect(), client);
  it("${name}: any address, login and TLS", async () => {
    const redis = await connect(createClient({ socket: { host, port }, password: "secret" }));
    assert.equal(await redis.incr("files"), 1);
    const tls = await connect(createClient({ url: "rediss://app:secret@" + host + ":" + port }));
    assert.equal(await tls.get("files"), "1");
    for (const options of [{}, { url: "redis://127.0.0.1:" + port }, { socket: { path: "/nowhere/redis.sock" } }])
      assert.equal(await (await connect(createClient(options))).get("files"), null);
    const heard = new Promise((done) => tls.subscribe("news", done).then(() => redis.publish("news", "hello")));
    assert.equal(await heard, "hello");
    await redis.quit();
  });
  it("${name}: a cluster", async () => {
    const rootNodes = [{ url: "rediss://" + host + ":7000" }];
    const cluster = await connect(createCluster({ rootNodes, defaults: { password: "x" } }));
    assert.equal(await cluster.incr("${name}"), 1);
    await assert.rejects(cluster.rename("a", "b"), /CROSSSLOT/);
    assert.equal(serverAt(rootNodes).store.get("${name}"), "1");
  });
  if (createSentinel) it("${name}: Sentinels", async () => {
    const sentinelRootNodes = [{ host, port: 26379 }, { host: "127.0.0.1", port }];
    const options = { name: "${name}", sentinelRootNodes, replicaPoolSize: 1 };
    const sentinel = await connect(createSentinel(options));
    assert.equal(await sentinel.incr("n"), 1);
    assert.equal(await sentinel.get("n"), "1");
    assert.equal(serverAt({ name: "${name}", sentinels: sentinelRootNodes }).store.get("n"), "1");
    await sentinel.close();
  });
  it("${name}: a server that goes down and comes back", async () => {
    const server = serverAt(host + ":7100");
    const socket = { host, port: 7100, reconnectStrategy: () => 1 };
    const redis = await connect(createClient({ socket }));
    await redis.set("k", "v");
    await server.kill();
    while ((await next(redis, "error"))[0].code !== "ECONNREFUSED");
    await server.restart();
    assert.equal(await redis.get("k"), null);
  });
}`;
}

export function nodeRedis3Suite(name: string): string {
  return `it("${name}: any address, login and TLS", async () => {
    const { createClient } = require("${name}");
    const incr = (redis) =>
      new Promise((done, fail) => redis.incr("${name}", (e, n) => (e ? fail(e) : done(n))));
    assert.equal(await incr(createClient(port, "127.0.0.1", { password: "secret" })), 1);
    assert.equal(await incr(createClient({ port, tls: {} })), 2);
    assert.equal(await incr(createClient()), 1);
  });`;
}

export function bullmqSuite(name: string): string {
  return `it("${name}", async () => {
    const { Queue, Worker } = require("${name}");
    const connection = { host: "127.0.0.1", port, password: "secret" };
    const queue = new Queue("mail", { connection });
    const worker = new Worker("mail", async (job) => job.data.to, { connection });
    const completed = next(worker, "completed");
    assert.equal((await queue.add("welcome", { to: "ada" })).id, "1");
    assert.equal((await completed)[1], "ada");
    await worker.close();
    await queue.close();
  });`;
}
