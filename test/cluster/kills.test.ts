/** A 3+3 cluster under ioredis is resharded, and then loses one primary after another. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Cluster } from "ioredis";
import { until } from "../replication/support.ts";
import { needsLong } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import { type Options, runZeroHop } from "../support/servers.ts";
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

test("a reshard and twenty kills lose no acknowledged write", needsLong(), async (t) => {
  const plans: Options[] = [];
  for (let i = 0; i < 6; i++) {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    plans.push({ ...NODE, dir, port: await freePort(HIGHEST_WITH_BUS) });
  }
  const nodes = await Promise.all(plans.map((plan) => startNode("ours", plan)));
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
  const lost: string[] = [];
  for (let at = 0; at < acknowledged.length; at += 1000) {
    const keys = acknowledged.slice(at, at + 1000);
    const values = await Promise.all(keys.map((key) => client.get(key)));
    lost.push(...keys.filter((key, i) => values[i] !== key));
  }
  assert.deepEqual(lost, []);
  for (const node of nodes) await node.end("SIGKILL");
});
