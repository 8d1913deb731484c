/** A primary that is killed is replaced at once; one that is silent, after the node timeout. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needs, needsLong, needsOurs } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS, removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Options, Server } from "../support/servers.ts";
import { Ledger } from "./ledger.ts";
import {
  agreed,
  ask,
  joinCluster,
  type Kind,
  replicate,
  startNode,
  untilAll,
  untilLinked,
} from "./nodes.ts";

const NEEDS = { ...needsOurs(), ...needs("redis-server") };
/** Longer than any wait of a test: only proof of a crash can bring a failover about. */
const NEVER = { "cluster-node-timeout": 600_000, "cluster-ping-interval": 200 };

/** Three primaries, then replicas of the first, which has the key "ledger". */
async function start(kinds: readonly Kind[]): Promise<Server[]> {
  const { "cluster-node-timeout": timeout } = NEVER;
  const nodes = await Promise.all(
    kinds.map((kind) =>
      startNode(kind, kind === "ours" ? NEVER : { "cluster-node-timeout": timeout }),
    ),
  );
  await joinCluster(nodes, ["2 16383", "0 0", "1 1"]);
  for (const replica of nodes.slice(3)) await replicate(replica, nodes[0]!, nodes);
  return nodes;
}

async function successorOf(replicas: readonly Server[]): Promise<Server> {
  let found: Server | undefined;
  await untilAll([replicas[0]!], async () => {
    for (const node of replicas) if (/^\d/.test(await ask(node, "LLEN ledger"))) found = node;
    return found !== undefined;
  });
  return found!;
}

/** Redis cannot prove a crash, so where it has a say the node timeout applies. */
const CASES: Record<string, readonly Kind[]> = {
  "two replicas of ours": ["ours", "ours", "ours", "ours", "ours"],
  "a replica of ours, voters of redis-server": ["ours", "theirs", "theirs", "ours"],
  "a replica of redis-server, voters of ours": ["theirs", "ours", "ours", "theirs"],
};

for (const [name, kinds] of Object.entries(CASES)) {
  test(`kill -9 loses no write that WAIT 1 has confirmed: ${name}`, NEEDS, async (t) => {
    const nodes = await start(kinds);
    if (kinds.includes("theirs"))
      for (const node of nodes) await ask(node, "CONFIG SET cluster-node-timeout 2000");
    const ledger = new Ledger([nodes[0]!.port], "ledger", 1);
    t.after(() => ledger.stop());
    await ledger.more();
    await nodes.shift()!.end("SIGKILL");
    await ledger.check(await successorOf(nodes.slice(2)));
    for (const node of nodes) await node.end("SIGKILL");
  });
}

test(
  "a stopped primary is replaced by the timeout, and follows when it goes on",
  NEEDS,
  async () => {
    const nodes = await start(["ours", "theirs", "ours", "ours"]);
    const [old, , , replica] = nodes as [Server, Server, Server, Server];
    for (const node of nodes) await ask(node, "CONFIG SET cluster-node-timeout 2000");
    // The lease is as long as the former timeout until the next tick, which also sends the pings.
    const pings = async () => /ping_sent:\d+/.exec(await ask(old, "CLUSTER INFO"))![0];
    const before = await pings();
    await untilAll([old], async () => (await pings()) !== before);
    old.child.kill("SIGSTOP");
    await successorOf([replica]);
    assert.doesNotMatch(replica.output(), /refuse connections/);
    const late = ask(old, "RPUSH ledger late");
    old.child.kill("SIGCONT");
    assert.match(await late, /^CLUSTERDOWN|^MOVED/);
    await untilLinked(old);
    for (const node of nodes) await node.end("SIGKILL");
  },
);

test("twenty kills in a row lose no acknowledged write", needsLong(), async (t) => {
  const plans: Options[] = [];
  for (let i = 0; i < 6; i++) {
    const dir = temporaryFolder();
    t.after(() => removeFolder(dir));
    plans.push({ ...NEVER, dir, port: await freePort(HIGHEST_WITH_BUS) });
  }
  const nodes = await Promise.all(plans.map((plan) => startNode("ours", plan)));
  await joinCluster(nodes, ["2 16383", "0 0", "1 1"]);
  for (const i of [0, 1, 2]) await replicate(nodes[i + 3]!, nodes[i]!, nodes);
  const ledger = new Ledger([nodes[0]!.port, nodes[3]!.port], "ledger");
  t.after(() => ledger.stop());
  const pauses: number[] = [];
  for (let round = 0; round < 20; round++) {
    const victim = round % 2 === 0 ? 0 : 3;
    await ledger.more();
    const before = ledger.acknowledged.size;
    await nodes[victim]!.end("SIGKILL");
    await ledger.more();
    const times = [...ledger.acknowledged.values()].slice(before - 1);
    pauses.push(Math.max(...times.slice(1).map((ms, i) => ms - times[i]!)));
    nodes[victim] = await startNode("ours", plans[victim]);
    await untilLinked(nodes[victim]);
    await agreed(nodes);
  }
  t.diagnostic(`writes stopped for ${pauses.join(", ")} ms`);
  await ledger.check(nodes[0]!);
  for (const node of nodes) await node.end("SIGKILL");
});
