/** `redis-cli --cluster` chooses between an atomic move and one by keys from each node's INFO. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startCluster, startServer } from "../../src/entries/testing.ts";
import { figure, say, until } from "../replication/support.ts";
import { needs } from "../support/environment.ts";
import { removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Server } from "../support/servers.ts";
import { ask, joinCluster, startNode } from "./nodes.ts";

type Store = { call(command: string, ...words: (string | number)[]): unknown };

const shownBy = (store: Store): string =>
  /^redis_version:(\S+)/m.exec(String(store.call("INFO", "server")))![1]!;

test("a node with a password and no masterauth reports 8.2.0, except to scripts", async () => {
  await using cluster = await startCluster({ primaries: 1, replicas: 0 });
  const { store } = cluster.nodes[0]!;
  assert.equal(shownBy(store), "8.8.0");
  store.call("ACL", "SETUSER", "default", ">secret");
  assert.equal(shownBy(store), "8.2.0");
  assert.equal(store.call("EVAL", "return redis.REDIS_VERSION", 0), "8.8.0");
  store.call("CONFIG", "SET", "masterauth", "secret");
  assert.equal(shownBy(store), "8.8.0");
});

test("a chosen version stays, and so does that of a server outside a cluster", async () => {
  await using cluster = await startCluster({ primaries: 1, reportedRedisVersion: "8.8.0" });
  await using server = await startServer();
  for (const store of [cluster.nodes[0]!.store, server.store!]) {
    store.call("CONFIG", "SET", "requirepass", "secret");
    assert.equal(shownBy(store), "8.8.0");
  }
});

test("a silent ZeroHop primary changes nothing, also after a restart", async () => {
  await using cluster = await startCluster({ replicas: 0 });
  const [node, other] = cluster.nodes;
  await other!.kill();
  await node!.restart();
  assert.equal(shownBy(node!.store), "8.8.0");
});

test("a Redis primary counts until it is forgotten", needs("redis-server"), async (t) => {
  const options = { threads: 1, dir: temporaryFolder() };
  const nodes = await Promise.all([startNode("theirs"), startNode("ours", options)]);
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.end("SIGKILL")));
    removeFolder(options.dir);
  });
  const [redis, ours] = nodes;
  const versionOf = async (node: Server): Promise<string> => {
    const client = await node.connect();
    return figure(client, "redis_version").finally(() => client.close());
  };
  assert.equal(await versionOf(ours), "8.8.0");
  await joinCluster(nodes, ["0 8000", "8001 16383"]);
  await until("the lower version", async () => (await versionOf(ours)) === "8.2.0");
  assert.match(await say(await ours.connect(), "HELLO"), /8\.8\.0/);
  const id = await ask(redis, "CLUSTER MYID");
  await redis.end("SIGKILL");
  await ours.end("SIGTERM");
  const again = await startNode("ours", options);
  nodes.push(again);
  assert.equal(await versionOf(again), "8.2.0");
  await ask(again, `CLUSTER FORGET ${id}`);
  await until("the own version", async () => (await versionOf(again)) === "8.8.0");
});
