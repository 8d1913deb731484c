/** The directive `target`. `test/differential/targets` compares it with the real servers. */
import assert from "node:assert/strict";
import { before, type TestContext, test } from "node:test";
import { Queue, QueueEvents, Worker } from "bullmq";
import { Cluster, Redis } from "ioredis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { open } from "../../src/entries/index.ts";
import { startCluster } from "../../src/testing/cluster.ts";
import { startServer } from "../../src/testing/server.ts";
import type { ServerOptions } from "../../src/testing/types.ts";
import { Project } from "./project.ts";

const project = new Project();

before(() => project.install("ioredis", "redis"));

async function serving(t: TestContext, target: string, options: ServerOptions = {}) {
  const server = await startServer({ ...options, target });
  const redis = new Redis(server);
  t.after(async () => {
    redis.disconnect();
    await server.stop();
  });
  const say = (line: string): Promise<string> => {
    const [name, ...words] = line.split(" ");
    return redis.call(name!, ...words).then(String, ({ message }: Error) => message);
  };
  return { redis, say, server };
}

test("a plain DEL of two keys fails under elasticache-serverless", async (t) => {
  const { redis, say } = await serving(t, "elasticache-serverless");
  assert.equal(
    await say("DEL a b"),
    "CROSSSLOT Keys in request don't hash to the same slot (ZeroHop target: elasticache-serverless)",
  );
  assert.equal(await say("DEL {a}1 {a}2"), "0");
  assert.match(await say("KEYS *"), /^ERR unknown command 'keys'/i);
  assert.match(await say("CLIENT LIST"), /^ERR unknown subcommand/);
  assert.match(await say("SELECT 1"), /not allowed in cluster mode/);
  await assert.rejects(redis.eval("return 1", 0), /without any input keys/);
  await assert.rejects(redis.multi().set("a", 1).set("b", 1).exec(), /CROSSSLOT/);
  assert.equal(await say("GET a"), "null");
});

test("a script that leaves its slot fails on the serverless cache, and warns on a cluster", async (t) => {
  const script = "return redis.call('incr', KEYS[1] .. ':at')";
  const { redis } = await serving(t, "elasticache-serverless");
  assert.equal(await redis.eval(script, 1, "{a}"), 1);
  await assert.rejects(redis.eval(script, 1, "a"), /same slot/);
  const warn = t.mock.method(process, "emitWarning", () => {});
  const cluster = await serving(t, "cluster");
  for (const count of [1, 2]) assert.equal(await cluster.redis.eval(script, 1, "a"), count);
  assert.equal(warn.mock.callCount(), 1);
});

test("the serverless cache limits arguments, and is one node for cluster clients", async (t) => {
  const { redis, server } = await serving(t, "elasticache-serverless");
  assert.equal(await redis.rpush("l", ...Array(3998).fill(0)), 3998);
  await assert.rejects(redis.rpush("l", ...Array(3999).fill(0)), /3999 arguments/);
  const cluster = new Cluster([server.url], { slotsRefreshTimeout: 60_000 });
  assert.equal(await cluster.llen("l").finally(() => cluster.disconnect()), 3998);
});

test("each target refuses its own commands, options and forms", async (t) => {
  const rows = [
    ["redis-6.0", "GETDEL k", /^ERR unknown command `/],
    ["redis-6.0", "LPOP l 2", /^ERR wrong number/],
    ["redis-6.0", "ZADD z GT 1 m", /^ERR syntax error/],
    ["redis-6.0", "XRANGE s (1-1 +", /^ERR Invalid stream ID/],
    ["redis-6.0", "SET GET v KEEPTTL", /^OK$/],
    ["redis-7.2", "JSON.GET j", /^ERR unknown command/],
    ["redis-7.2", "MODULE LIST", /^$/],
    ["redis-7.2 modules", "JSON.GET j", /^null$/],
    ["redis-7.2 modules", "COMMAND INFO ft.hybrid", /^$/],
    ["redis-8.0", "MODULE LIST", /ReJSON/],
    ["redis-8.0", "DELIFEQ k v", /^ERR unknown command/],
    ["redis-8.0 valkey-8.1", "HTTL h FIELDS 1 f", /^ERR unknown command/],
    ["redis-8.0 valkey-8.1", "SET k v IFEQ w", /^ERR syntax error/],
    ["valkey-8.1", "SET k v IFEQ w", /^null$/],
    ["valkey-8.1", "INFO server", /redis_version:7\.2\.4.*valkey_version:8\.1\.0/s],
    ["azure-cache", "GETDEL k", /^ERR unknown command/],
    ["azure-cache", "INFO server", /redis_version:6\.0\.0/],
    ["elasticache", "CONFIG GET", /^ERR unknown command/],
    ["elasticache", "DEL a b", /^0$/],
    ["elasticache", "JSON.SET j $ 1", /^OK$/],
    ["elasticache", "BF.ADD b x", /^1$/],
    ["elasticache", "FT._LIST", /^$/],
    ["elasticache", "TS.ADD t 1 1", /^ERR unknown command/],
    ["elasticache", "CF.ADD c x", /^ERR unknown command/],
    ["elasticache modules", "TS.ADD t 1 1", /^1$/],
    ["redis-7.1 elasticache", "BF.ADD b x", /^ERR unknown command/],
    ["redis:7.2.4", "INFO server", /redis_version:7\.2\.0/],
    ["redis:7.2-alpine3.21", "INFO server", /redis_version:7\.2\.0/],
    ["docker.io/valkey/valkey:8.1", "INFO server", /valkey_version:8\.1\./],
    ["redis-7", "INFO server", /redis_version:7\.4\.0/],
    ["memorystore", "client id", /^ERR unknown command 'client'/],
    ["memorystore", "CONFIG GET port", /^NOPERM/],
  ] as const;
  for (const target of new Set(rows.map(([name]) => name))) {
    const { say } = await serving(t, target);
    for (const [, line, reply] of rows.filter(([name]) => name === target))
      assert.match(await say(line), reply, `${target}: ${line}`);
  }
});

test("scripts and transactions are refused the same", async (t) => {
  const { redis } = await serving(t, "redis-6.2");
  await assert.rejects(
    redis.eval("return redis.call('httl', 'h', 'fields', 1, 'f')", 0),
    /Unknown Redis command.*redis-6\.2/,
  );
  await assert.rejects(redis.eval("return server.call('ping')", 0), /'server'.*redis-6\.2/);
  await assert.rejects(redis.multi().set("k", "v").expire("k", 9, "NX").exec(), /EXECABORT/);
  const replies = await redis.multi().set("k", "v", "NX", "GET").incr("n").exec();
  assert.match(String(replies), /syntax error \(ZeroHop target: redis-6\.2\),,1$/);
});

test("reported-redis-version wins, even at its default", async (t) => {
  const { say } = await serving(t, "redis-6.2", { reportedRedisVersion: "8.8.0" });
  assert.match(await say("INFO server"), /redis_version:8\.8\.0/);
});

test("errors of search and snapshots follow only a version that is set", async (t) => {
  for (const [options, error, writer] of [
    [{}, "Unknown index name", "7.4.2"],
    [{ reportedRedisVersion: "8.8.0" }, "none: no such index", "8.8.0"],
  ] as const) {
    const { say } = await serving(t, "", options);
    assert.match(await say("INFO server"), /redis_version:8\.8\.0/);
    assert.equal(await say("FT.INFO none"), error);
    using store = open(options);
    assert.ok(store.snapshot().includes(`redis-ver\x05${writer}`));
  }
});

test("an unknown word lists the known ones", () =>
  assert.rejects(startServer({ target: "redis-7.3" }), /'redis-7\.3'.*redis-7\.0.*memorystore/));

test("the store, the kit's methods and replication are not restricted", async (t) => {
  const target = "redis-6.0 elasticache-serverless";
  const { say, server } = await serving(t, target, { data: { a: 1, b: 2 } });
  assert.deepEqual(server.store!.mget("a", "b"), ["1", "2"]);
  await server.restore(await server.snapshot());
  assert.equal(await say("GET a"), "1");
  const cluster = await startCluster({ target, primaries: 2, data: { a: 1 } });
  t.after(() => cluster.stop());
  await cluster.failover(cluster.replicasOf("a")[0]!);
  await cluster.move("a", cluster.primaryOf("b"));
  assert.equal(cluster.primaryOf("b").store!.get("a"), "1");
});

for (const target of [
  "redis-6.2",
  "azure-cache",
  "elasticache",
  "elasticache-serverless",
  "memorystore",
])
  test(`BullMQ and rate-limiter-flexible work under ${target}`, async (t) => {
    const { redis, server } = await serving(t, target);
    const connection = { host: server.host, port: server.port };
    const queue = new Queue("{mail}", { connection });
    const worker = new Worker("{mail}", async (job) => job.data.to, { connection });
    const events = new QueueEvents("{mail}", { connection, lastEventId: "0" });
    const completed = new Promise((done, fail) => {
      worker.on("error", fail);
      events.on("completed", ({ returnvalue }) => done(returnvalue)).on("error", fail);
    });
    await queue.add("welcome", { to: "ada" }, { delay: 1, priority: 1 });
    assert.equal(await completed, "ada");
    await Promise.all([worker.close(), events.close(), queue.close()]);
    const limiter = new RateLimiterRedis({ storeClient: redis, points: 1, duration: 60 });
    await limiter.consume("ada");
    await assert.rejects(limiter.consume("ada"), { remainingPoints: 0 });
  });

test("package.json sets it for test servers, and the variable and an option override that", async () => {
  project.write({
    "package.json": '{ "zerohop": { "target": "redis-6.2 elasticache-serverless" } }',
    "version.cjs": `module.exports = async (redis) => {
        const version = /redis_version:(\\S+)/.exec(await redis.info())[1];
        redis.disconnect();
        return version;
      };
      if (require.main === module) module.exports(new (require("ioredis"))(process.env.REDIS_URL)).then(console.log);`,
    "all.cjs": `const assert = require("node:assert/strict"), version = require("./version.cjs");
      const Redis = require("ioredis"), { startServer } = require("zerohop/testing");
      (async () => {
        const apart = await startServer({ process: true, data: { a: 1, b: 2 } });
        await apart.restore(await apart.snapshot());
        const clients = [new Redis(process.env.REDIS_URL), new Redis(7000), new Redis(apart)];
        clients.push(new (require("zerohop/ioredis"))(7001));
        clients.push(new Redis({ sentinels: [{ port: 26379 }], name: "main" }));
        clients.push(new Redis.Cluster([7002], { slotsRefreshTimeout: 60000 }));
        for (const redis of clients) assert.equal(await version(redis), "6.2.0");
        await apart.stop();
        process.env.ZEROHOP_TARGET = "redis-7.0";
        assert.equal(await version(new Redis(7003)), "7.0.0");
        assert.equal(await version(new Redis(await startServer({ target: "" }))), "8.8.0");
      })();`,
  });
  await project.run(["--import", "zerohop/register", "--import", "zerohop/setup", "all.cjs"]);
  for (const flags of [[], ["--redirect"]]) {
    const words = [
      "node_modules/zerohop/dist/main.js",
      "run",
      ...flags,
      process.execPath,
      "version.cjs",
    ];
    assert.equal(
      await project.run(words),
      "6.2.0\nzerohop run: target redis-6.2 elasticache-serverless\n",
    );
  }
  project.write({ "package.json": '{ "zerohop": { "target": "redis6" } }' });
  await assert.rejects(
    project.run(["--import", "zerohop/register", "-e", "0"]),
    /package\.json: target: unknown word/,
  );
});

test("package.json sets directives, apart from the target, and options override them", async () => {
  const manifest = (directives: unknown) => JSON.stringify({ zerohop: { directives } });
  project.write({
    "package.json": '{ "zerohop": { "target": "redis-7.0", "directives": { "hz": 50 } } }',
    "app/package.json": manifest({
      "notify-keyspace-events": "Ex",
      maxmemoryPolicy: "allkeys-lru",
    }),
    "app/plain/package.json": '{ "zerohop": { "target": "" } }',
    "app/show.cjs": `const Redis = require("ioredis"), { startServer } = require("zerohop/testing");
      const show = async (redis) => {
        const [, policy] = await redis.config("GET", "maxmemory-policy"), [, hz] = await redis.config("GET", "hz");
        console.log(/redis_version:(\\S+)/.exec(await redis.info())[1], policy, hz);
        redis.disconnect();
      };
      (async () => {
        await show(new Redis(process.env.REDIS_URL));
        if (!process.argv[2]) return;
        await show(new Redis(7000));
        await show(new Redis(await startServer({ maxmemoryPolicy: "volatile-ttl" })));
      })();`,
  });
  const setUps = ["--import", "zerohop/register", "--import", "zerohop/setup"];
  assert.equal(
    await project.run([...setUps, "show.cjs", "all"], 0, "app"),
    "7.0.0 allkeys-lru 10\n7.0.0 allkeys-lru 10\n7.0.0 volatile-ttl 10\n",
  );
  const run = ["../../node_modules/zerohop/dist/main.js", "run", "--redirect", process.execPath];
  assert.equal(
    await project.run([...run, "../show.cjs"], 0, "app/plain"),
    "8.8.0 allkeys-lru 10\n",
  );
  for (const wrong of [{ maxmemry: 1 }, { maxmemory: "much" }, { port: 1 }, { dir: "." }, ["hz"]]) {
    project.write({ "app/package.json": manifest(wrong) });
    await assert.rejects(
      project.run(["--import", "zerohop/register", "-e", "0"], 0, "app"),
      /app.package\.json: directives: /,
    );
  }
});

test("a cluster's replicas log in with the password of package.json", async () => {
  project.write({
    "locked/package.json": '{ "zerohop": { "directives": { "requirepass": "secret" } } }',
    "locked/start.cjs": `require("zerohop/testing").startCluster({ primaries: 1 })
      .then(({ nodes, seeds }) => console.log(String(nodes.length), seeds[0].password))`,
  });
  assert.equal(await project.run(["start.cjs"], 0, "locked"), "2 secret\n");
});
