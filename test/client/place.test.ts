/** When the client leaves a primary outside a cluster, and for which server. */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Redis } from "ioredis";
import { ClusterClient, Writers } from "../../src/entries/client.ts";
import { startServer, type TestServer } from "../../src/entries/testing.ts";
import { startZeroHop } from "../support/servers.ts";
import { eventually, figureOf, follow } from "./load.ts";

async function startPair(t: TestContext, timeoutMs: number) {
  const [primary, replica] = [await startServer({ replDisklessSyncDelay: 0 }), await startServer()];
  await follow(replica, primary);
  const client = await ClusterClient.connect(primary.url, { timeoutMs });
  t.after(() => {
    client.close();
    return Promise.all([primary.kill(), replica.kill()]);
  });
  return { primary, replica, client };
}

function untilTopology(client: ClusterClient, primary: TestServer, replicas = 0): Promise<void> {
  return new Promise((resolve) =>
    client.on("topology", (now) => {
      if (now.primaries[0]!.endsWith(`:${primary.port}`) && now.replicas.length === replicas)
        resolve();
    }),
  );
}

/** Kills the primary, and resolves when the client has written to the promoted replica. */
async function failOver(client: ClusterClient, primary: TestServer, replica: TestServer) {
  await primary.kill();
  await eventually(() => /link_status:down/.test(String(replica.store!.call("INFO"))));
  await replica.store!.callAsync("REPLICAOF", "NO", "ONE");
  await eventually(() => client.set("k", "away").then(Boolean, () => false));
}

test("it stays with a promoted replica when the old primary is back", async (t) => {
  const { client, primary, replica } = await startPair(t, 2000);
  await client.subscribe("c", () => {});
  await failOver(client, primary, replica);
  await eventually(() => replica.store.call("PUBLISH", "c", "away") === 1);
  await primary.restart();
  // The client looks at its primary twice.
  const looks = figureOf(replica, "cmdstat_role:calls=");
  await eventually(async () => {
    await client.incr("n");
    return figureOf(replica, "cmdstat_role:calls=") >= looks + 2 || primary.store.exists("n") > 0;
  });
  await replica.kill();
  await eventually(() => !client.isReady);
  await assert.rejects(client.incr("n"), { code: "UNREACHABLE", message: /has been replaced/ });
  assert.equal(primary.store.get("n"), null);
});

test("a replaced primary counts again once it has been its successor's replica", async (t) => {
  const { client, primary, replica } = await startPair(t, 2000);
  await failOver(client, primary, replica);
  await primary.restart();
  await Promise.all([untilTopology(client, replica, 1), follow(primary, replica)]);
  await failOver(client, replica, primary);
  await client.set("k", "home");
  assert.equal(primary.store.get("k"), "home");
});

test("it leaves a frozen primary, and closes its connections", async (t) => {
  const { client, primary, replica } = await startPair(t, 8000);
  await client.set("k", "home");
  primary.pause();
  const sent = assert.rejects(client.incr("n"), { code: "LOST" });
  await Promise.all([
    untilTopology(client, replica),
    replica.store.callAsync("REPLICAOF", "NO", "ONE"),
  ]);
  primary.resume();
  await client.set("k", "away");
  await sent;
  assert.deepEqual([primary.store.get("k"), replica.store.get("k")], ["home", "away"]);
});

test("a replica that was detached while the primary ran never takes its place", async (t) => {
  const { client, primary, replica } = await startPair(t, 1000);
  const noticed = untilTopology(client, primary);
  await replica.store.callAsync("REPLICAOF", "NO", "ONE");
  await noticed;
  await primary.kill();
  await eventually(() => !client.isReady);
  await assert.rejects(client.set("k", "v"), { code: "UNREACHABLE", message: /was detached/ });
  assert.equal(replica.store.dbsize(), 0);
});

test("it follows a failover to a replica that denies INFO", async (t) => {
  const { client, primary, replica } = await startPair(t, 2000);
  const admin = new Redis(replica.port);
  t.after(() => admin.disconnect());
  await admin.acl("SETUSER", "default", "-info");
  const followed = untilTopology(client, replica, 1);
  await primary.store.callAsync("FAILOVER");
  await followed;
  await client.set("k", "v");
  assert.equal(await admin.get("k"), "v");
});

test("a successor that restarts with new IDs is used again", async (t) => {
  const { client, primary, replica } = await startPair(t, 2000);
  await failOver(client, primary, replica);
  await replica.kill();
  await replica.restart();
  await client.get("k");
  assert.equal(await client.set("k", "v"), "OK");
});

test("it stays with a successor through a crash with an AOF", async (t) => {
  const config = { threads: 1, appendonly: "yes", "repl-diskless-sync-delay": 0 };
  const dir = mkdtempSync(join(tmpdir(), "zh-"));
  const [primary, first] = [await startZeroHop(config), await startZeroHop({ ...config, dir })];
  const admin = new Redis(first.port).on("error", () => {});
  let successor = first;
  t.after(() => {
    admin.disconnect();
    return successor.stop().finally(() => rmSync(dir, { recursive: true }));
  });
  const link = (state: string): Promise<void> =>
    eventually(async () => (await admin.info("replication")).includes(`link_status:${state}`));
  await admin.replicaof("127.0.0.1", primary.port);
  await link("up");
  const client = await ClusterClient.connect("127.0.0.1", primary.port);
  t.after(() => client.close());
  await primary.end("SIGKILL");
  await link("down");
  await admin.replicaof("NO", "ONE");
  assert.match(await admin.info("replication"), /promoted_without_link:1/);
  await client.set("k", "v");
  await first.end("SIGKILL");
  successor = await startZeroHop({ ...config, dir, port: first.port });
  assert.equal(await client.get("k"), "v");
});

test("Writers never repeats a script, whatever error that returns", async (t) => {
  const server = await startServer();
  const writers = new Writers(`127.0.0.1:${server.port}`, (at) => new Redis(`redis://${at}`));
  t.after(() => writers.close((redis) => redis.disconnect()).then(() => server.kill()));
  const script = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])";
  for (const error of [
    `MISDIRECTED writer is 127.0.0.1:${server.port}`,
    `QUIESCED migrating to 127.0.0.1:${server.port}`,
    "NOREPLICAS primary lost quorum; writes fenced",
  ]) {
    const written = writers.write("", (redis) => redis.eval(script, 1, error, error));
    await assert.rejects(written, ({ message }: Error) => message.startsWith(error));
    assert.equal(server.store.get(error), "1");
  }
});

test("shard owners stay with their primary too, and follow its failover", async (t) => {
  const config = { "shard-owners": 2, threads: 1, "repl-diskless-sync-delay": 0 };
  const [primary, replica] = [await startZeroHop(config), await startZeroHop(config)];
  const [home, copy] = [new Redis(primary.port), new Redis(replica.port)];
  t.after(() => {
    for (const each of [home, copy]) each.disconnect();
    return Promise.all([primary.stop(), replica.stop()]);
  });
  const attach = async (): Promise<void> => {
    await copy.replicaof("127.0.0.1", primary.port);
    await eventually(async () => /link_status:up/.test(await copy.info("replication")));
  };
  await attach();
  const client = await ClusterClient.connect("127.0.0.1", primary.port);
  t.after(() => client.close());
  await copy.replicaof("NO", "ONE");
  const set = (key: string) => eventually(() => client.set(key, 1).then(Boolean, () => false));
  for (const key of ["a", "b", "c", "d"]) {
    await client.get(key);
    await home.call("CLIENT", "KILL", "TYPE", "normal");
    await set(key);
  }
  assert.deepEqual([await home.dbsize(), await copy.dbsize()], [4, 0]);
  await attach();
  await home.call("FAILOVER");
  await eventually(async () => /role:master/.test(await copy.info("replication")));
  await set("e");
  assert.equal(await copy.get("e"), "1");
});
