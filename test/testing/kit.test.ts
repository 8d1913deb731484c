/** `zerohop/testing` as it is published, with the clients that its users have. */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";
import path from "node:path";
import { createInterface } from "node:readline";
import { before, describe, mock, test } from "node:test";
import { pathToFileURL } from "node:url";
import { Cluster, Redis } from "ioredis";
import { createClient, createCluster } from "redis";
import { executable } from "../support/build.ts";
import { needsOurs } from "../support/environment.ts";

type Kit = typeof import("../../src/entries/testing.ts");

let kit: Kit;
let kitUrl: string;

before(async () => {
  kitUrl = pathToFileURL(path.join(path.dirname(await executable()), "testing.cjs")).href;
  kit = (await import(kitUrl)) as Kit;
});

describe("startServer", needsOurs(), () => {
  for (const isApart of [false, true]) {
    test(isApart ? "in a process of its own" : "in this thread", async () => {
      const server = await kit.startServer(isApart ? { process: true } : {});
      const redis = new Redis(server);
      const other = await createClient(server).connect();
      assert.equal(await redis.set("greeting", "hello"), "OK");
      assert.equal(await other.get("greeting"), "hello");
      assert.equal(server.store?.get("greeting"), isApart ? undefined : "hello");
      await redis.select(3);
      await redis.set("elsewhere", "1");
      await server.restore();
      assert.equal(await redis.dbsize(), 0);
      assert.equal(await other.dbSize(), 0);
      redis.disconnect();
      await other.close();
      await server.stop();
      await assert.rejects(once(connect(server.port, server.host), "connect"), /ECONNREFUSED/);
    });
  }

  test("with a password, each way to connect logs in", async (t) => {
    const server = await kit.startGlobalServer({ requirepass: "p@ss:/wörd%" });
    t.after(() => server.stop());
    const { REDIS_PASSWORD: password, REDIS_URL: url } = process.env;
    const ways = [server, url, server.ioredisOptions(), { port: server.port, password }];
    for (const way of ways) {
      const redis = new Redis(way as never);
      assert.equal(await redis.set("k", "v"), "OK");
      redis.disconnect();
    }
    const other = await createClient(server).connect();
    assert.equal(await other.get("k"), "v");
    await other.close();
  });

  test("the seeds of a cluster have its password", async (t) => {
    const cluster = await kit.startCluster({ requirepass: "p@ss", replicas: 0 });
    const redis = new Cluster(cluster.seeds, { clusterRetryStrategy: () => null });
    t.after(() => redis.disconnect());
    t.after(() => cluster.stop());
    for (const key of ["a", "b", "c"]) assert.equal(await redis.incr(key), 1);
  });

  test("options are directives", async () => {
    const near = await kit.startServer({ databases: 2 });
    const redis = new Redis(near);
    redis.on("error", () => {});
    await assert.rejects(redis.select(2), /DB index is out of range/);
    redis.disconnect();
    await near.stop();
    const apart = await kit.startServer({ process: true, requirepass: "secret", save: "" });
    const guest = new Redis({ port: apart.port, password: "secret" });
    assert.deepEqual(await guest.config("GET", "save"), ["save", ""]);
    guest.disconnect();
    const redisApart = new Redis({ port: apart.port, password: "secret" });
    await redisApart.set("k", "v");
    await apart.restore();
    assert.equal(await redisApart.dbsize(), 0);
    redisApart.disconnect();
    await apart.stop();
    await assert.rejects(kit.startServer({ process: true, maxmemory: "much" }), /maxmemory/);
    await assert.rejects(kit.startServer({ port: near.port, databases: 0 }), /databases/);
  });

  test("the kit and the store work with the globals of jsdom and of fake timers", async () => {
    const folder = JSON.stringify(path.dirname(await executable()));
    const source = `
      for (const name of ["TextEncoder", "TextDecoder", "setImmediate", "clearImmediate"])
        delete globalThis[name];
      globalThis.performance = { now: () => 0, timeOrigin: 0 };
      globalThis.setTimeout = globalThis.setInterval = () => 1;
      const store = require(${folder} + "/index.cjs").open();
      require(${folder} + "/testing.cjs").startServer().then(async (server) => {
        console.log(store.incr("n") + server.store.incr("n") + " writes");
        await Promise.all([store.close(), server.stop()]);
        console.log("closed");
      });`;
    const printed = execFileSync(process.execPath, ["-e", source], { encoding: "utf8" });
    assert.equal(printed, "2 writes\nclosed\n");
  });

  test("data takes numbers, as the store does", async () => {
    const server = await kit.startServer({ data: { n: 5, list: [1.5, 2n] } });
    assert.deepEqual(
      [server.store?.get("n"), server.store?.lrange("list", 0, -1)],
      ["5", ["1.5", "2"]],
    );
    await server.stop();
  });

  test("a faked Date reaches the server", async () => {
    const server = await kit.startServer();
    const redis = new Redis(server);
    mock.timers.enable({ apis: ["Date"], now: Date.now() });
    try {
      await redis.set("session", "ada", "EX", 3600);
      mock.timers.setTime(Date.now() + 3_599_000);
      assert.equal(await redis.get("session"), "ada");
      mock.timers.setTime(Date.now() + 2000);
      assert.equal(await redis.get("session"), null);
    } finally {
      mock.timers.reset();
      redis.disconnect();
      await server.stop();
    }
  });
});

describe("startCluster", needsOurs(), () => {
  test("ioredis and node-redis find every node, and each key's own", async () => {
    const cluster = await kit.startCluster({ primaries: 4 });
    const ioredis = new Cluster(cluster.seeds);
    const redis = await createCluster({ rootNodes: cluster.seeds }).connect();
    for (let i = 0; i < 100; i++) await ioredis.set(`key:${i}`, i);
    for (let i = 0; i < 100; i++) assert.equal(await redis.get(`key:${i}`), String(i));
    assert.equal(ioredis.nodes("master").length, 4);
    assert.equal(redis.masters.length, 4);
    await assert.rejects(ioredis.mget("key:1", "key:2"), /CROSSSLOT|same slots/);
    for (const key of ["key:1", "{user}:1", "é"]) {
      const node = new Redis(cluster.primaryOf(key));
      assert.equal(await node.set(key, "here"), "OK");
      assert.equal(await node.cluster("MYID"), cluster.primaryOf(key).id);
      node.disconnect();
    }
    await cluster.restore();
    for (const node of cluster.nodes) assert.equal(node.store?.dbsize(), 0);
    ioredis.disconnect();
    await redis.close();
    await cluster.stop();
  });

  test("a number of primaries that cannot be is refused", async () => {
    for (const primaries of [0, 1.5, 257]) {
      await assert.rejects(kit.startCluster({ primaries }), /OPTION primaries: a whole number/);
    }
  });

  test("a snapshot has each index as the owner of its slot defines it", async (t) => {
    const cluster = await kit.startCluster({ primaries: 2, replicas: 0 });
    const owner = new Redis(cluster.primaryOf("{a}"));
    t.after(() => owner.disconnect());
    t.after(() => cluster.stop());
    for (const name of ["altered", "dropped"])
      await owner.call("FT.CREATE", name, "PREFIX", 1, "{a}", "SCHEMA", "g", "TAG");
    await cluster.restore(await cluster.snapshot());
    await owner.call("FT.ALTER", "altered", "SCHEMA", "ADD", "n", "NUMERIC");
    await owner.call("FT.DROPINDEX", "dropped");
    const definitions = await owner.call("FT._DUMP");
    await cluster.restore(await cluster.snapshot());
    assert.equal(await owner.call("FT._DUMP"), definitions);
  });

  test("knows the roles when nodes.conf has another name", async () => {
    const cluster = await kit.startCluster({ clusterConfigFile: "mine.conf" });
    const roles = cluster.nodes.map(({ isPrimary }) => isPrimary);
    await cluster.stop();
    assert.deepEqual(roles, [true, true, true, false, false, false]);
  });
});

/** Runs a module that has the kit's functions, and returns the running process. */
function program(source: string): ReturnType<typeof spawn> {
  const text = `import { startServer, startCluster } from ${JSON.stringify(kitUrl)};\n${source}`;
  return spawn(process.execPath, ["--input-type=module", "--eval", text], {
    stdio: ["ignore", "pipe", "inherit"],
  });
}

describe("the process of the test", needsOurs(), () => {
  test("ends though nobody has stopped the servers", async () => {
    const child = program(
      "await startServer(); await startCluster();\nawait startServer({ process: true });",
    );
    assert.deepEqual(await once(child, "exit"), [0, null]);
  });

  test("takes its servers along when it is killed", async () => {
    const child = program(
      "const { port } = await startServer({ process: true });\nconsole.log(port);\nsetInterval(() => {}, 1000);",
    );
    const [line] = await once(createInterface(child.stdout!), "line");
    const probe = connect({ port: Number(line), host: "127.0.0.1" });
    // A connection that the server has not accepted yet would be reset, not closed.
    probe.write("PING\r\n");
    await once(probe, "data");
    child.kill("SIGKILL");
    // The server closes its connections when it ends; nothing else does.
    probe.resume();
    await once(probe, "close");
  });
});
