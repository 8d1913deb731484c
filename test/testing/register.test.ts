/** `zerohop/register` in a plain process: what it takes and leaves, and its servers. */
import assert from "node:assert/strict";
import path from "node:path";
import { before, test } from "node:test";
import { buildSync } from "esbuild";
import { bullmqSuite, ioredisSuite, nodeRedisSuite, PRELUDE } from "./client-suites.ts";
import { Project } from "./project.ts";

const project = new Project();

before(async () => {
  await project.install("bullmq", "ioredis", "redis");
  project.copyIoredis("second");
  project.copyIoredis("fork", "fork");
});

/** No client is closed, and the program must end all the same. */
async function runs(body: string, dials = 0, entry = "zerohop/register"): Promise<void> {
  project.write({
    "program.cjs": `${PRELUDE}
      const net = require("node:net"), Redis = require("ioredis"), kit = require("zerohop/testing");
      const ask = async (socket, text = "PING\\r\\n") => {
        socket.write(text);
        return String((await once(socket, "data"))[0]);
      };
      (async () => { ${body}; console.log("done"); })();`,
  });
  assert.equal(await project.run(["--import", entry, "program.cjs"], dials), "done\n");
}

test("it serves ioredis, a fork of it, node-redis and BullMQ", async () => {
  const suites = [ioredisSuite("ioredis"), ioredisSuite("fork"), nodeRedisSuite("redis")];
  project.write({ "all.cjs": [PRELUDE, ...suites, bullmqSuite("bullmq")].join("\n") });
  const words = ["--import", "zerohop/register", "--test-reporter=tap", "all.cjs"];
  assert.match(await project.run(words), /# pass 13\n# fail 0/);
});

test("a file that never connects does not load the engine", () =>
  runs(
    `assert.deepEqual(Object.keys(require.cache).filter((file) => /engine\\.cjs$/.test(file)), [])`,
  ));

test("other traffic is untouched, also from within a client's listener", () =>
  runs(
    `const web = require("node:http").createServer((_, reply) => reply.end("web")).listen(0, "127.0.0.1").unref();
    await once(web, "listening");
    process.env.REDIS_URL = "http://127.0.0.1:" + web.address().port;
    assert.equal(await (await fetch(process.env.REDIS_URL)).text(), "web");
    const found = await require("node:util").promisify(require("node:dns").lookup)("localhost", 4);
    assert.equal(found.address, "127.0.0.1");
    const client = require("redis").createClient({ url: "redis://127.0.0.1:" + port });
    const dialed = new Promise((done) => client.once("connect", () => done(net.connect(port))));
    await client.connect();
    assert.equal(await ask(await dialed), "+REAL\\r\\n");
    assert.equal(await ask(new net.Socket().connect(port, "127.0.0.1")), "+REAL\\r\\n")`,
    2,
  ));

test("an unknown client is taken by its address", () =>
  runs(`
    const sockets = [
      net.connect(6379), net.createConnection({ host: "db.invalid", port: "6379" }), net.connect(26379, "db.invalid"),
      new net.Socket().connect(6379, "db.invalid"), require("node:tls").connect(6379, "db.invalid", {}),
    ];
    for (const socket of sockets) assert.equal(await ask(socket), "+PONG\\r\\n");
    const closed = once(sockets[3], "close");
    assert.equal(await ask(sockets[3], "QUIT\\r\\n"), "+OK\\r\\n");
    await closed;
    await new Promise((done) => sockets[3].connect(6379, done));
    assert.equal(await ask(sockets[3]), "+PONG\\r\\n");
    const environments = [
      { CACHE: "rediss://app:p@ss@127.0.0.1:" + port + "/1" }, { REDIS_URL: "localhost:" + port },
      { JOBS_REDIS_HOST: "127.0.0.1", JOBS_REDIS_PORT: port }, { VALKEY_PORT: port },
    ];
    for (const variables of environments) {
      Object.assign(process.env, variables);
      assert.equal(await ask(net.connect(port)), "+PONG\\r\\n");
      for (const name in variables) delete process.env[name];
    }
    kit.intercept(port, "db.invalid:*");
    for (const socket of [net.connect(port), net.connect(1, "db.invalid")])
      assert.equal(await ask(socket), "+PONG\\r\\n")`));

test("a bundled client is taken by its address", async () => {
  project.write({ "app.cjs": 'module.exports = require("ioredis");' });
  const [from, outfile] = ["app.cjs", "bundle.cjs"].map((name) => path.join(project.folder, name));
  buildSync({
    entryPoints: [from!],
    outfile: outfile!,
    bundle: true,
    minify: true,
    platform: "node",
  });
  await runs(`const Bundled = require("./bundle.cjs");
    process.env.REDIS_URL = "redis://127.0.0.1:" + port;
    assert.equal(await new Bundled(process.env.REDIS_URL).incr("n"), 1);
    assert.equal(await new Bundled().incr("n"), 1);
    assert.equal(await new Bundled.Cluster([{ host: "db.invalid", port: 6379 }]).incr("n"), 1)`);
});

test("the package's own client stays in memory", () =>
  runs(`const client = await require("zerohop/client").ClusterClient.connect("127.0.0.1", port, { password: "secret" });
    await client.set("k", "v");
    assert.equal(serverAt().store.get("k"), "v")`));

test("the kit's servers and the addresses that a test names are let through", () =>
  runs(
    `const cluster = await kit.startCluster({ replicas: 0 });
    const patient = { slotsRefreshTimeout: 60000, clusterRetryStrategy: null };
    await new Redis.Cluster(cluster.seeds, patient).on("error", () => {}).set("k", "v");
    assert.equal(cluster.primaryOf("k").store.get("k"), "v");
    await cluster.stop();
    for (const options of [{}, { process: true }]) {
      const server = await kit.startServer({ ...options, data: { k: "kit" } });
      const redis = new Redis(server.url, { retryStrategy: () => 1 }).on("error", () => {});
      assert.equal(await redis.get("k"), "kit");
      const child = 'new (require("ioredis"))(' + server.port + ').get("k")' +
        '.then((v) => { console.log(v); process.exit(); })';
      const run = require("node:util").promisify(require("node:child_process").execFile);
      assert.equal((await run(process.execPath, ["--import", "zerohop/register", "-e", child])).stdout, "kit\\n");
      await server.stop();
      while ((await next(redis, "error"))[0].message !== "connect ECONNREFUSED 127.0.0.1:" + server.port);
      redis.disconnect();
    }
    kit.passThrough("redis://localhost:" + port);
    await next(new Redis(port, "127.0.0.1", { retryStrategy: null }).on("error", () => {}), "end")`,
    1,
  ));

test("a folder that a test names is let through", () =>
  runs(`kit.passThrough({ dir: "real" });
    const server = await require("zerohop").ensureServer({ dir: "real" });
    globalThis.ownPort = server.port;
    const redis = new Redis(server);
    const pid = Number(/process_id:(\\d+)/.exec(await redis.info("server"))[1]);
    assert.notEqual(pid, process.pid);
    assert.ok(require("node:fs").existsSync("real/appendonlydir"));
    await redis.quit();
    await server.close();
    process.kill(pid, "SIGKILL")`));

test("a server without clients sets no timer, and expires its keys when one returns", () =>
  runs(`const redis = new Redis(7000);
    await redis.set("k", "v", "PX", 1);
    await Promise.all([redis.quit(), next(redis, "end")]);
    const { setTimeout: sleep } = require("node:timers/promises");
    let timers = 0;
    const init = (_, type) => void (timers += type === "Timeout");
    const hook = require("node:async_hooks").createHook({ init }).enable();
    await sleep(350);
    hook.disable();
    assert.equal(timers, 1);
    assert.equal(await new Redis(7000).get("k"), null)`));

test("servers that have long had no client free their memory, and keep their state", () =>
  runs(`require("node:v8").setFlagsFromString("--expose-gc");
    const gc = require("node:vm").runInNewContext("gc");
    const DropIn = require("zerohop/ioredis");
    const visit = async (port, use) => {
      const redis = new (port % 2 ? Redis : DropIn)(port);
      await use(redis);
      await Promise.all([redis.quit(), next(redis, "end")]);
    };
    let sha;
    await visit(7000, async (redis) => (sha = await redis.script("LOAD", "return 1")));
    for (let port = 7001; port <= 7040; port++)
      await visit(port, async (redis) => {
        await redis.multi().select(1).set("k", port, "EX", 3600).exec();
        await redis.config("SET", "maxmemory", port + "mb");
      });
    // Each running server has reserved about 100 MiB.
    const running = () => process.memoryUsage().arrayBuffers / (100 << 20);
    for (const endMs = Date.now() + 30_000; running() > 15 && Date.now() < endMs; gc())
      await require("node:timers/promises").setTimeout(10);
    assert.ok(running() <= 15, running() + " servers");
    await visit(7000, async (redis) => assert.equal(await redis.evalsha(sha, 0), 1));
    assert.equal(serverAt(7001).store.db(1).get("k"), "7001");
    for (let port = 7001; port <= 7040; port++)
      await visit(port, async (redis) => {
        await redis.select(1);
        assert.equal(await redis.get("k"), String(port));
        assert.ok((await redis.ttl("k")) > 0);
        assert.equal((await redis.config("GET", "maxmemory"))[1], String(port * 2 ** 20));
      })`));

test("a test seeds, reads, resets and pauses the server", () =>
  runs(`process.env.REDIS_URL = "redis://cache.invalid:7000";
    const server = serverAt();
    assert.equal(server.url, process.env.REDIS_URL);
    server.store.set("k", "seed", { EX: 60 });
    const redis = new Redis(server);
    assert.equal(await redis.get("k"), "seed");
    const snapshot = await server.snapshot();
    await server.advance(61_000);
    assert.equal(await redis.get("k"), null);
    await server.restore(snapshot);
    assert.equal(await redis.get("k"), "seed");
    await redis.config("SET", "maxmemory", "1gb");
    await server.restore();
    assert.deepEqual([await redis.dbsize(), (await redis.config("GET", "maxmemory"))[1]], [0, "0"]);
    server.pause();
    const impatient = { commandTimeout: 20, retryStrategy: null };
    await assert.rejects(new Redis(server.url, impatient).on("error", () => {}).ping());
    server.resume();
    assert.equal(serverAt(), server);
    await new Redis(7001).set("k", "v");
    assert.throws(() => serverAt(), /name one of this file's servers: cache.invalid:7000, localhost:7001/);
    for (const bad of ["", "http://db.invalid", 70000, null, [], "db.invalid:*", "redis://db.invalid/-1", { db: 16 }])
      assert.throws(() => serverAt(bad), /OPTION address/);
    const cluster = new Redis.Cluster([{ port: 7002 }], { slotsRefreshTimeout: 60000 });
    cluster.on("error", () => {});
    await cluster.set("k", "v");
    await serverAt(7002).restart();
    assert.equal(await cluster.get("k"), null)`));

test("logins count once the test has set them", () =>
  runs(`const admin = new Redis();
    await admin.acl("SETUSER", "reader", "on", ">pw", "~*", "+@all", "-set");
    const login = (options) => new Redis({ ...options, retryStrategy: null }).on("error", () => {});
    await assert.rejects(login({ username: "reader", password: "pw" }).set("k", "v"), /NOPERM/);
    await admin.config("SET", "requirepass", "right");
    for (const protocol of [2, 3]) {
      assert.equal(await login({ protocol, password: "right" }).get("k"), null);
      for (const username of [undefined, "nobody", "reader"])
        await assert.rejects(login({ protocol, username, password: "wrong" }).get("k"), /WRONGPASS/);
    }`));

test("a handshake may arrive in pieces of any size", () =>
  runs(`const text = "*2\\r\\n$4\\r\\nauth\\r\\n$1\\r\\nx\\r\\n*1\\r\\n$4\\r\\nPING\\r\\n*2\\r\\n$4\\r\\nECHO\\r\\n$3\\r\\nend\\r\\n";
    for (let size = 1; size <= text.length; size++) {
      const socket = net.connect(6379);
      for (let at = 0; at < text.length; at += size) socket.write(text.slice(at, at + size));
      socket.end();
      assert.equal((await socket.toArray()).join(""), "+OK\\r\\n+PONG\\r\\n$3\\r\\nend\\r\\n");
    }
    assert.match(await ask(net.connect(6379), "*1\\r\\n$x\\r\\nPING\\r\\n"), /^-ERR Protocol error/)`));

test("a loop of awaited commands starves no timer", () =>
  runs(`for (const redis of [new Redis(), new (require("zerohop/ioredis"))()]) {
      await redis.ping();
      let isDue = false;
      setTimeout(() => (isDue = true), 1);
      while (!isDue) await redis.incr("n");
    }`));

test("zerohop/ioredis/register covers every copy of ioredis, and all other clients", () =>
  runs(
    `const Second = require("second");
    await new Redis(port, { data: { k: "v" } }).ping();
    assert.equal(await new Second(port, { password: "x" }).get("k"), "v");
    await new Redis.Cluster([{ host: "db.invalid", port }]).set("k", "cluster");
    assert.equal(await new Second.Cluster([{ host: "db.invalid", port }]).get("k"), "cluster");
    assert.equal(serverAt(port).store.get("k"), "v");
    assert.equal(await new (require("fork"))(port, "127.0.0.1").get("k"), "v");
    const client = await require("redis").createClient({ socket: { port } }).connect();
    assert.equal(await client.get("k"), "v")`,
    0,
    "zerohop/ioredis/register",
  ));

test("a preset keeps a client with a fixed address in memory, and serves REDIS_URL", () =>
  runs(
    `await new Redis(port).set("k", "fixed");
    const redis = new Redis(process.env.REDIS_URL);
    await redis.set("k", "preset");
    redis.disconnect();
    assert.deepEqual([serverAt(port), kit.globalServer()].map(({ store }) => store.get("k")), ["fixed", "preset"])`,
    0,
    "zerohop/setup",
  ));

test("a second line keeps the data and the routes of the first", () =>
  runs(
    `kit.passThrough(port);
    serverAt(7000).store.set("k", "v");
    await import("zerohop/setup");
    require("zerohop/ioredis/register");
    assert.equal(serverAt(7000).store.get("k"), "v");
    assert.equal(await ask(net.connect(port)), "+REAL\\r\\n");
    await next(new Redis(port, "127.0.0.1", { retryStrategy: null }).on("error", () => {}), "end")`,
    2,
  ));

test("clusters share their data only if they have a seed in common", () =>
  runs(`const patient = { slotsRefreshTimeout: 60000 }, host = "db.invalid";
    const Fork = require("fork").Cluster;
    const clients = [
      (ports) => new Redis.Cluster(ports.map((port) => "redis://" + host + ":" + port), patient),
      (ports) => new Fork(ports.map((port) => ({ host, port })), patient),
      (ports) => require("redis")
        .createCluster({ rootNodes: ports.map((port) => ({ socket: { host, port } })) }).connect(),
    ];
    for (const [index, first] of clients.entries()) {
      const seeds = [0, 1, 2].map((node) => 7000 + 10 * index + node);
      assert.equal(await (await first(seeds)).incr("n"), 1);
      for (const [node, other] of clients.entries())
        assert.equal(await (await other([seeds[node]])).incr("n"), node + 2);
      assert.equal(serverAt(["db.invalid:" + seeds[1]]).store.get("n"), "4");
    }`));

test("a plain import of the drop-in redirects nothing else", () =>
  runs(
    `assert.throws(() => kit.passThrough(port), /needs "zerohop\\/register"/);
    await next(new Redis(port, "127.0.0.1", { retryStrategy: null }).on("error", () => {}), "end")`,
    1,
    "zerohop/ioredis",
  ));

test("passThrough under zerohop/ioredis/register lets the drop-in and other copies through", () =>
  runs(
    `kit.passThrough(port);
    for (const Client of [Redis, require("second")])
      await next(new Client(port, "127.0.0.1", { retryStrategy: null }).on("error", () => {}), "end");
    const cluster = new Redis.Cluster([{ host: "127.0.0.1", port }], { clusterRetryStrategy: null });
    await next(cluster.on("error", () => {}), "end");
    assert.equal(await new Redis(port, "db.invalid").ping(), "PONG")`,
    3,
    "zerohop/ioredis/register",
  ));

test("an address names the same server and database for serverAt as for its client", () =>
  runs(`const { createClient, createCluster, createSentinel } = require("redis");
    const sentinels = [{ host: "s.invalid", port: 26379 }];
    const ofIoredis = [
      7000, "7000", "a.invalid", "a.invalid:7000", "a.invalid:7000?db=3", "app:pw@a.invalid:7001",
      "//a.invalid:7000/2", "redis://A.invalid/2", "rediss://:pw@a.invalid:7000/2?db=4", "redis://a.invalid/?db=5",
      "redis://a.invalid?port=7002", "redis://[::1]:7000/1", "0.0.0.0:7000", "/tmp/none.sock", "/tmp/none.sock?db=2",
      {}, { db: 1 }, { password: "pw" }, { port: "7000", db: "2" }, { path: "/tmp/none.sock", db: 3 },
      { sentinels, name: "main", db: 2 },
    ];
    const ofNodeRedis = [
      { database: 2 }, { url: "redis://b.invalid:7000/2", database: 3 }, { url: "redis://b.invalid", database: 3 },
      { socket: { host: "b.invalid", port: 7001 }, database: 1 }, { socket: { port: 7003 } },
      { socket: { path: "/tmp/none.sock" } }, { url: "unix:///tmp/no%20ne.sock?db=4" },
      { url: "redis://b.invalid", socket: { port: 7004 } },
    ];
    const forms = [
      ...ofIoredis.map((address) => [address, async () => new Redis(address)]),
      ...ofNodeRedis.map((address) => [
        address, () => createClient(structuredClone(address)).connect(),
      ]),
    ];
    const ofCluster = { rootNodes: [{ socket: { host: "c.invalid", port: 7000 } }] };
    const ofSentinel = { sentinelRootNodes: sentinels, name: "other", nodeClientOptions: { database: 2 } };
    forms.push([ofCluster, () => createCluster(ofCluster).connect()]);
    forms.push([ofSentinel, () => createSentinel(ofSentinel).connect()]);
    for (const [address, connect] of forms) {
      const key = JSON.stringify(address), server = serverAt(address);
      server.store.set(key, "seed");
      const client = await connect();
      assert.equal(await client.get(key), "seed", key);
      if (address === ofSentinel) await client.destroy();
      assert.equal(await new Redis(server).get(key), "seed", key);
      assert.equal(await new Redis(server.url).get(key), "seed", key);
    }`));

test("without an address, serverAt has the database of REDIS_URL", () =>
  runs(`process.env.REDIS_URL = "redis://a.invalid/2";
    serverAt().store.set("k", "v");
    assert.equal(await new Redis(process.env.REDIS_URL).get("k"), "v");
    assert.equal(serverAt().store.get("k"), "v");
    assert.equal(serverAt().store.db(0).get("k"), null)`));

test("restore brings back a server that was killed or paused, but not one that was stopped", () =>
  runs(`for (const server of [serverAt(), await kit.startServer({ data: { k: "v" } })]) {
      const size = server.store.dbsize();
      for (const fault of ["kill", "pause"]) {
        server.store.set("other", "v");
        await server[fault]();
        await server.restore();
        const redis = new Redis(server);
        assert.equal(await redis.dbsize(), size);
        redis.disconnect();
      }
      await server.stop();
      await assert.rejects(server.restore(), /is down/);
    }`));

test("a killed server refuses with the error of a closed port", () =>
  runs(`const closed = net.createServer().listen(0, "127.0.0.1");
    await once(closed, "listening");
    const at = closed.address().port;
    await once(closed.close(), "close");
    const refusal = async () => {
      const [error] = await once(net.connect(at, "127.0.0.1"), "error");
      return { ...error, message: error.message };
    };
    const real = await refusal();
    kit.intercept(at);
    await kit.serverAt(at).kill();
    assert.deepEqual(await refusal(), real)`));

test("the process waits for a request that a rule selects", () =>
  runs(`const server = kit.serverAt();
    for (const redis of [new Redis(), new (require("zerohop/ioredis"))()]) {
      for (const appendonly of ["no", "yes"]) {
        await redis.config("SET", "appendonly", appendonly, "appendfsync", "always");
        server.fault({ command: "get", error: "ERR chosen" });
        await Promise.all([redis.set("k", "v"), assert.rejects(redis.get("k"), /chosen/)]);
        server.fault({ delay: 20 });
        assert.equal(await redis.get("k"), "v");
      }
    }`));

test("a subscriber does not count once it has quit", () =>
  runs(`for (const redis of [new Redis(), new (require("zerohop/ioredis"))()]) {
      const subscriber = redis.duplicate();
      await Promise.all([subscriber.subscribe("c"), redis.ping()]);
      await subscriber.quit();
      assert.equal(await redis.publish("c", "x"), 0);
    }`));

test("with real timers a command of the drop-in takes one turn of the event loop", () =>
  runs(`const DropIn = require("zerohop/ioredis");
    const clients = [
      () => new DropIn(), () => new DropIn({ enableAutoPipelining: true }),
      () => new DropIn.Cluster([7000]),
    ];
    for (const connect of clients) {
      const redis = connect();
      for (let round = 0; round < 3; round++) {
        const order = [];
        setImmediate(() => order.push("before"));
        redis.get("k").then(() => order.push("reply"));
        await new Promise((done) => setImmediate(done));
        assert.deepEqual(order, ["before", "reply"], connect + " in round " + round);
      }
      let isDue = false;
      setImmediate(() => (isDue = true));
      await redis.pipeline().get("k").exec();
      assert.ok(isDue);
    }`));
