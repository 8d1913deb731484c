/** What a test can do to the kit's servers: kill, pause, cut, move, restore, and push the clock. */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { Cluster, Redis } from "ioredis";
import { block } from "../../src/env/system.ts";
import { startCluster } from "../../src/testing/cluster.ts";
import { startServer } from "../../src/testing/server.ts";
import type { Address } from "../../src/testing/types.ts";
import { executable } from "../support/build.ts";
import { freeNodePorts, freePort } from "../support/ports.ts";

async function owned<T extends { stop(): Promise<void> }>(
  t: TestContext,
  start: Promise<T>,
): Promise<T> {
  const started = await start;
  t.after(() => started.stop());
  return started;
}

function clientOf(t: TestContext, address: Address & { password?: string }): Redis {
  const redis = new Redis(address).on("error", () => {});
  t.after(() => redis.disconnect());
  return redis;
}

describe("a server", () => {
  test("restores data, settings, users and functions, and keeps its clients", async (t) => {
    const data = { é: "ü", list: ["a", "b"], set: new Set(["m"]), hash: { f: "v" }, none: [] };
    const server = await owned(t, startServer({ data }));
    const redis = clientOf(t, server);
    const id = await redis.client("ID");
    assert.deepEqual(await Promise.all(Object.keys(data).map((key) => redis.type(key))), [
      "string",
      "list",
      "set",
      "hash",
      "none",
    ]);
    await redis.set("brief", 1, "EX", 1000);
    server.store!.db(2).set("other", "x");
    await redis.config("SET", "maxmemory", "50000000");
    await redis.acl("SETUSER", "ada", "on", ">pw", "(~a* +get)");
    await redis.function(
      "LOAD",
      "#!lua name=l\nredis.register_function('f', function() return 7 end)",
    );
    const snapshot = await server.snapshot();
    await server.advance(2_000_000);
    await redis.config("SET", "requirepass", "locked");
    await server.restore();
    assert.equal(await clientOf(t, server).get("é"), "ü");
    assert.equal(server.store!.db(2).dbsize(), 0);
    assert.deepEqual(await redis.config("GET", "maxmemory"), ["maxmemory", "0"]);
    assert.deepEqual(await redis.acl("USERS"), ["default"]);
    await assert.rejects(redis.fcall("f", 0), /not found/);
    await server.restore(snapshot);
    assert.ok((await redis.ttl("brief")) > 900);
    assert.deepEqual(await redis.config("GET", "maxmemory"), ["maxmemory", "50000000"]);
    assert.deepEqual(await redis.acl("USERS"), ["ada", "default"]);
    assert.equal(await redis.fcall("f", 0), 7);
    assert.equal(await redis.client("ID"), id);
    const copy = await owned(t, startServer({ data: Uint8Array.from(snapshot) }));
    assert.equal(copy.store!.db(2).get("other"), "x");
    await assert.rejects(copy.restore(snapshot.subarray(0, 120)), { code: "DATA" });
  });

  test("advance ends keys and waits at their time", async (t) => {
    const server = await owned(t, startServer());
    const redis = clientOf(t, server);
    await redis.set("session", "ada", "EX", 86_400);
    const waited = redis.blpop("jobs", 80_000);
    await server.advance(86_000_000);
    assert.equal(await waited, null);
    assert.equal(await redis.get("session"), "ada");
    await server.advance(410_000);
    assert.equal(await redis.dbsize(), 0);
  });

  test("restore sets the clock back to the start, or to the snapshot", async (t) => {
    const server = await owned(t, startServer());
    const daysAhead = (): number => {
      const [seconds] = server.store!.call("TIME") as string[];
      return Math.abs(Math.round((Number(seconds) - Date.now() / 1000) / 86_400));
    };
    await server.advance(86_400_000);
    const snapshot = await server.snapshot();
    await server.restore();
    assert.equal(daysAhead(), 0);
    await server.restore(snapshot);
    assert.equal(daysAhead(), 1);
  });

  test("a process starts whatever becomes of its log, and its probes and metrics follow the data", async (t) => {
    const options = { process: true, logfile: "log", loglevel: "warning", adminPort: "auto" };
    const server = await owned(t, startServer(options, await executable()));
    const redis = clientOf(t, server);
    const [, port] = (await redis.config("GET", "admin-port")) as string[];
    const get = async (path: string): Promise<string> =>
      await (await fetch(`http://127.0.0.1:${port}${path}`)).text();
    const unsaved = /^zerohop_rdb_changes_since_last_save\{thread="0"\} (\d+)$/m;
    await redis.mset("a", 1, "b", 2);
    await redis.save();
    await redis.set("c", 3);
    assert.equal(unsaved.exec(await get("/metrics"))?.[1], "1");
    assert.equal(await get("/readyz/data"), "ok\n");
    const primary = await owned(t, startServer({ replDisklessSyncDelay: 600 }));
    await redis.replicaof(primary.host, primary.port);
    while ((await get("/readyz/data")) === "ok\n") await redis.time();
    assert.deepEqual([await get("/readyz"), await get("/readyz/data")], ["syncing\n", "syncing\n"]);
    const other = await owned(t, startServer({ replDisklessSyncDelay: 0 }));
    await redis.replicaof(other.host, other.port);
    while ((await get("/readyz/data")) !== "ok\n") await redis.time();
    await other.kill();
    while ((await get("/readyz/data")) === "ok\n") await redis.time();
    assert.equal(await get("/readyz"), "ok\n", "a replica that has a copy stays ready");
  });

  test("a restart finds what was saved, and nothing else", async (t) => {
    const server = await owned(t, startServer({ port: await freePort(), data: { saved: "1" } }));
    const store = server.store!;
    assert.equal(store.call("SAVE"), "OK");
    store.set("unsaved", "1");
    await server.kill();
    assert.throws(() => store.get("saved"), { code: "CLOSED" });
    await assert.rejects(server.snapshot(), /is down: restart\(\) it first/);
    await server.restart();
    assert.deepEqual(await clientOf(t, server).keys("*"), ["saved"]);
  });

  test("runs what came during a pause when it resumes", async (t) => {
    const server = await owned(t, startServer());
    const redis = clientOf(t, server);
    await redis.ping();
    server.pause();
    const replies = [redis.incr("n"), clientOf(t, server).ping()];
    await server.advance(1000);
    assert.equal(server.store!.get("n"), null);
    server.resume();
    assert.deepEqual(await Promise.all(replies), [1, "PONG"]);
  });
});

describe("a cluster", () => {
  test("an order survives the death of its primary", async (t) => {
    const cluster = await owned(t, startCluster());
    const redis = new Cluster(cluster.seeds, { maxRedirections: 600 }).on("error", () => {});
    t.after(() => redis.disconnect());
    await redis.set("order:1", "paid");
    await cluster.settled();
    await cluster.primaryOf("order:1").kill();
    assert.equal(await redis.get("order:1"), "paid");
  });

  for (const process of [false, true]) {
    test(`kill, restart and failover ${process ? "of processes" : "in this thread"}`, async (t) => {
      const options = {
        process,
        port: await freeNodePorts(6),
        data: { k: "v" },
        requirepass: "pw",
        ...(process ? { clusterNodeTimeout: 5000 } : {}),
      };
      const cluster = await owned(t, startCluster(options, await executable()));
      const first = cluster.primaryOf("k");
      const [second] = cluster.replicasOf("k");
      await first.kill();
      await cluster.settled();
      assert.equal(cluster.primaryOf("k"), second);
      await first.restart();
      await cluster.settled();
      assert.deepEqual(cluster.replicasOf("k"), [first]);
      await cluster.failover(first);
      assert.equal(await clientOf(t, { ...first, password: "pw" }).get("k"), "v");
      await cluster.move("k", cluster.nodes[0]!);
      assert.equal(await clientOf(t, { ...cluster.seeds[0]!, password: "pw" }).get("k"), "v");
    });
  }

  test("a slot that is half moved answers ASK and TRYAGAIN", async (t) => {
    const cluster = await owned(t, startCluster({ data: { "{k}a": "1", "{k}b": "2" } }));
    const source = clientOf(t, cluster.primaryOf("k"));
    const to = cluster.nodes[0]!;
    await cluster.move("{k}a", to, "half");
    await assert.rejects(source.get("{k}a"), new RegExp(`ASK 7629 127.0.0.1:${to.port}`));
    await assert.rejects(source.mget("{k}a", "{k}b"), /TRYAGAIN/);
    await cluster.restore();
    assert.deepEqual(await source.mget("{k}a", "{k}b", "{k}c"), ["1", "2", null]);
    await cluster.move("{k}a", to, "migrating");
    await cluster.move("{k}a", to);
    await assert.rejects(source.get("{k}b"), /MOVED/);
    assert.equal(cluster.replicasOf("k")[0]!.store!.get("{k}b"), "2");
  });

  test("a primary that is cut off or paused is replaced, and restore brings all back", async (t) => {
    const cluster = await owned(t, startCluster({ port: await freeNodePorts(6) }));
    const first = cluster.primaryOf("k");
    first.store!.set("k", "v");
    const snapshot = await cluster.snapshot();
    cluster.partition([first]);
    await cluster.settled();
    await assert.rejects(clientOf(t, first).set("k", "lost"), /CLUSTERDOWN/);
    cluster.heal();
    await cluster.settled();
    assert.equal(first.isPrimary, false);
    cluster.primaryOf("k").pause();
    await cluster.advance(20_000);
    assert.equal(cluster.primaryOf("k"), first);
    await first.kill();
    await assert.rejects(cluster.settled(), /does not settle: \d+ says that it is down/);
    await cluster.restore(snapshot);
    assert.equal(cluster.replicasOf("k")[0]!.store!.get("k"), "v");
  });

  test("advance ends waits at their time, and no others", async (t) => {
    const cluster = await owned(t, startCluster());
    const node = cluster.primaryOf("jobs");
    const [brief, endless] = [30, 0].map((seconds) => clientOf(t, node).blpop("jobs", seconds));
    const redis = clientOf(t, node);
    while (!(await redis.info("clients")).includes("blocked_clients:2"));
    await cluster.advance(60_000);
    await redis.lpush("jobs", "one");
    assert.deepEqual(await Promise.all([brief, endless]), [null, ["jobs", "one"]]);
  });

  test("serves on after a blocked thread, a faked Date and a year", async (t) => {
    const cluster = await owned(t, startCluster());
    const redis = clientOf(t, cluster.primaryOf("k"));
    await redis.set("k", 1, "EX", 3600);
    block(1200);
    assert.equal(await redis.incr("k"), 2);
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 3_601_000 });
    assert.equal(await redis.incr("k"), 1);
    await cluster.advance(365 * 86_400_000);
    assert.equal(await redis.incr("k"), 2);
  });

  test("replaces a silent primary in time, although Date runs ahead of its clock", async (t) => {
    const cluster = await owned(t, startCluster());
    const first = cluster.primaryOf("k");
    first.store!.set("k", "v");
    await cluster.settled();
    first.pause();
    t.mock.timers.enable({ apis: ["Date"], now: Date.now() + 3_600_000 });
    await cluster.advance(10_000);
    assert.notEqual(cluster.primaryOf("k").id, first.id);
    assert.equal(cluster.primaryOf("k").store!.get("k"), "v");
  });
});
