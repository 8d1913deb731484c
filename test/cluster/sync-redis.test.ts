/** A node of Redis in a cluster with `min-sync-replicas`. */
import assert from "node:assert/strict";
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { needs } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import { runZeroHop, type Server, startReference } from "../support/servers.ts";
import { addressOf, ask, joinCluster, replicate, startNode, untilAll } from "./nodes.ts";

async function startRedisNode(dir: string): Promise<Server> {
  const port = await freePort(HIGHEST_WITH_BUS);
  return startReference({ port, dir, "cluster-enabled": "yes", save: "", loglevel: "verbose" });
}

test("Redis follows, is named by check, and reads our nodes.conf", needs("redis-8"), async (t) => {
  const dirs = [temporaryFolder(), temporaryFolder(), temporaryFolder()] as const;
  const nodes: Server[] = [];
  t.after(async () => {
    for (const node of nodes) await node.end("SIGKILL");
    for (const dir of dirs) removeFolder(dir);
  });
  const sync = { "min-sync-replicas": 1, threads: 1 };
  nodes.push(await startNode("ours", { ...sync, dir: dirs[0] }));
  nodes.push(await startNode("ours", sync));
  nodes.push(await startRedisNode(dirs[1]));
  const [primary, replica, redis] = nodes as [Server, Server, Server];
  const says = (node: Server, line: string, wanted: RegExp): Promise<void> =>
    untilAll([node], async () => wanted.test(await ask(node, line)));
  await joinCluster(nodes, ["0 16383"]);

  // While the primary looks for replicas that count, it asks Redis too.
  await replicate(redis, primary, nodes);
  await says(redis, "CLUSTER INFO", /cluster_stats_messages_module_received:\d/);
  assert.match(await ask(primary, "SET k v"), /^NOREPLICAS/);
  await replicate(replica, primary, nodes);
  await says(primary, "SET k v", /^OK/);
  await says(redis, "DBSIZE", /^1$/);
  assert.match(await ask(primary, "INFO replication"), /sync_replicas:1\r\nsync_waits/);
  assert.doesNotMatch(redis.output(), /invalid|bad message|unknown packet|dropping packet/i);

  const { code, stdout } = await runZeroHop(["cluster", "check", addressOf(primary)]);
  assert.match(stdout, new RegExp(`${redis.port} runs Redis, which cannot keep the min-sync`));
  assert.notEqual(code, 0);

  const id = await ask(primary, "CLUSTER MYID");
  for (const node of nodes.splice(0)) await node.end("SIGKILL");
  assert.match(readFileSync(join(dirs[0], "nodes.conf"), "latin1"), / sync:/);
  copyFileSync(join(dirs[0], "nodes.conf"), join(dirs[2], "nodes.conf"));
  nodes.push(await startRedisNode(dirs[2]));
  assert.equal(await ask(nodes[0]!, "CLUSTER MYID"), id);
  assert.match(await ask(nodes[0]!, "CLUSTER NODES"), /myself,master .* 0-16383/);
});
