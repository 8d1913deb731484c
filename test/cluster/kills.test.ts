/** A 3+3 cluster under ioredis is resharded, and then loses primaries and a disk. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster } from "ioredis";
import { until } from "../replication/support.ts";
import { needsLong } from "../support/environment.ts";
import { faultyDisk } from "../support/faulty-disk.ts";
import { reportFigure } from "../support/figures.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import { type Options, runZeroHop, type Server } from "../support/servers.ts";
import { agreed, ask, joinCluster, replicate, startNode, untilLinked } from "./nodes.ts";

const WRITERS = 12;
const KILLS = 20;
/** Each node has the threads of a machine with eight processors. */
const NODE = { threads: 8, "cluster-ping-interval": 200 };
/** One in the slots of each primary, and outside those that move. */
const PROBES = ["{b}probe", "{c}probe", "{a}probe"];

/** Sets ever new keys in all slots, and remembers those that were acknowledged. */
function startWriting(client: Cluster) {
  const acknowledged: string[] = [];
  let [next, isOver] = [0, false];
  const writers = Array.from({ length: WRITERS }, async () => {
    while (!isOver) {
      const key = `key:${next++}`;
      if ((await client.set(key, key).catch(() => null)) === "OK") acknowledged.push(key);
      await delay(2);
    }
  });
  return {
    acknowledged,
    async more() {
      const wanted = acknowledged.length + 500;
      await until("writes go on", async () => acknowledged.length >= wanted);
    },
    async stop() {
      isOver = true;
      await Promise.all(writers);
    },
  };
}

async function lostOf(client: Cluster, acknowledged: readonly string[]): Promise<string[]> {
  const lost: string[] = [];
  for (let at = 0; at < acknowledged.length; at += 1000) {
    const keys = acknowledged.slice(at, at + 1000);
    const values = await Promise.all(keys.map((key) => client.get(key)));
    lost.push(...keys.filter((key, i) => values[i] !== key));
  }
  return lost;
}

async function planNodes(t: TestContext, options: Options, count = 6): Promise<Options[]> {
  const plans: Options[] = [];
  for (let i = 0; i < count; i++) {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    plans.push({ ...options, dir, port: await freePort(HIGHEST_WITH_BUS) });
  }
  return plans;
}

/** Node i + 3 becomes the replica of node i. The writes go on until the test ends. */
async function reshardUnderWrites(t: TestContext, nodes: Server[]) {
  await joinCluster(nodes, ["0 5460", "5461 10922", "10923 16383"]);
  for (const i of [0, 1, 2]) await replicate(nodes[i + 3]!, nodes[i]!, nodes);
  const seeds = nodes.map(({ port }) => ({ host: "127.0.0.1", port }));
  const client = new Cluster(seeds).on("error", () => {});
  const writing = startWriting(client);
  t.after(() => writing.stop().then(() => client.disconnect()));
  await writing.more();
  const move = `cluster reshard ${nodes[0]!.port} --to ${nodes[2]!.port} --slots 0-2000 --yes`;
  const moved = await runZeroHop(move.split(" "));
  assert.equal(moved.code, 0, moved.stdout + moved.stderr);
  await agreed(nodes);
  return { client, writing };
}

test("a reshard and twenty kills lose no acknowledged write", needsLong(), async (t) => {
  const plans = await planNodes(t, NODE);
  const nodes = await Promise.all(plans.map((plan) => startNode("ours", plan)));
  const { client, writing } = await reshardUnderWrites(t, nodes);

  const failovers: number[] = [];
  for (let round = 0; round < KILLS; round++) {
    const [victim, successor] = [round % 6, (round + 3) % 6];
    await writing.more();
    const killedMs = performance.now();
    await nodes[victim]!.end("SIGKILL");
    while ((await ask(nodes[successor]!, `SET ${PROBES[round % 3]} 1`)) !== "OK") await delay(5);
    failovers.push(Math.round(performance.now() - killedMs));
    await writing.more();
    nodes[victim] = await startNode("ours", plans[victim]);
    await untilLinked(nodes[victim]);
    await agreed(nodes);
  }
  await writing.stop();
  const { acknowledged } = writing;
  t.diagnostic(`${acknowledged.length} writes; the failovers took ${failovers.join(", ")} ms`);
  assert.deepEqual(await lostOf(client, acknowledged), []);
  for (const node of nodes) await node.end("SIGKILL");
});

test("with synchronous replicas, a reshard, a kill and hung disks lose no write", async (t) => {
  const timeoutMs = 3000;
  const durable = { appendonly: "yes", appendfsync: "always", "min-sync-replicas": 1 };
  const plans = await planNodes(t, { ...durable, "cluster-node-timeout": timeoutMs }, 7);
  const disks = plans.map(() => faultyDisk(t));
  const start = (i: number) => startNode("ours", plans[i], disks[i]!.launch);
  const nodes = await Promise.all([0, 1, 2, 3, 4, 5].map(start));
  const { client, writing } = await reshardUnderWrites(t, nodes);
  const outages: number[] = [];
  /** Times a fault, less its repair, until ioredis gets a write into the shard acknowledged. */
  const survive = async (shard: number, fault: () => unknown, repair = (): unknown => null) => {
    const beganMs = performance.now();
    await fault();
    const successor = () => ask(nodes[shard + 3]!, "INFO replication");
    await until("a successor", async () => (await successor()).includes("role:master"));
    const repairBeganMs = performance.now();
    await repair();
    const repairMs = performance.now() - repairBeganMs;
    const write = () => client.set(PROBES[shard]!, 1).catch(() => null);
    await until("writes are back", async () => (await write()) === "OK");
    outages.push(Math.round(performance.now() - beganMs - repairMs));
    await writing.more();
  };

  // With one replica, a successor takes writes only once the old primary can follow it.
  const restart = async () => (nodes[0] = await start(0));
  await survive(0, () => nodes[0]!.end("SIGKILL"), restart);
  await agreed(nodes);
  await survive(1, disks[1]!.hang, disks[1]!.heal);
  await agreed(nodes);

  // With a second replica, the disk need not come back.
  nodes.push(await start(6));
  await ask(nodes[6]!, `CLUSTER MEET 127.0.0.1 ${nodes[2]!.port}`);
  await agreed(nodes);
  await ask(nodes[6]!, "CONFIG SET cluster-replica-no-failover yes");
  await replicate(nodes[6]!, nodes[2]!, nodes);
  await survive(2, disks[2]!.hang, () =>
    ask(nodes[6]!, "CONFIG SET cluster-replica-no-failover no"),
  );
  const checked = await runZeroHop(["cluster", "check", String(nodes[3]!.port)]);
  assert.equal(checked.code, 1);
  assert.match(checked.stdout, /cannot serve writes/);

  await writing.stop();
  t.diagnostic(`${writing.acknowledged.length} writes; back after ${outages.join(", ")} ms`);
  assert.deepEqual(await lostOf(client, writing.acknowledged), []);
  // The simulator bounds these times in every run; a busy machine cannot.
  reportFigure(t, "outage after a kill in a cluster", Math.max(...outages));
  for (const node of nodes) await node.end("SIGKILL");
});
