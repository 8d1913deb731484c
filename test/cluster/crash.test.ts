/** A primary that is killed is replaced at once; one that is silent, after the node timeout. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { needs, needsOurs } from "../support/environment.ts";
import type { Server } from "../support/servers.ts";
import { Ledger } from "./ledger.ts";
import {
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

for (const threads of [1, 2]) {
  test(
    `an endless read on a replica with ${threads} threads does not hold up a failover`,
    NEEDS,
    async () => {
      const options = { ...NEVER, threads, "busy-reply-threshold": 200 };
      const nodes = await Promise.all([0, 1, 2, 3].map(() => startNode("ours", options)));
      const [primary, replica] = [nodes[0]!, nodes[3]!];
      await joinCluster(nodes, ["2 16383", "0 0", "1 1"]);
      await replicate(replica, primary, nodes);
      const reader = await replica.connect();
      await reader.call("READONLY");
      const read = reader.call("EVAL_RO", "while true do end", 1, "ledger");
      await untilAll([replica], async () => /Slow script detected/.test(replica.output()));
      assert.equal(await ask(primary, "RPUSH ledger 1"), "1");
      await primary.end("SIGKILL");
      assert.equal(await ask(await successorOf([replica]), "LLEN ledger"), "1");
      assert.match((await read).raw.toString(), /Script killed/);
      reader.close();
      for (const node of nodes.slice(1)) await node.end("SIGKILL");
    },
  );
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

test("in a takeover the clients of both nodes are served or redirected", NEEDS, async () => {
  const nodes = await start(["ours", "ours", "ours", "ours"]);
  for (const node of nodes) await ask(node, "CONFIG SET repl-diskless-sync-delay 0");
  const writes = Array.from({ length: 200 }, () => ["SET", "ledger", "x".repeat(1000)]);
  const replies = new Set<string>();
  const writeUntil = async (node: Server, last: string): Promise<void> => {
    const client = await node.connect();
    for (let reply = ""; reply !== last;) {
      for (const { raw } of await client.pipeline(writes)) {
        reply = String(raw).split(/\s/)[0]!;
        replies.add(reply);
      }
    }
  };
  let [primary, replica] = [nodes[0]!, nodes[3]!];
  for (let round = 0; round < 10; round++) {
    const writers = [writeUntil(primary, "-MOVED"), writeUntil(replica, "+OK")];
    await Promise.all([...writers, ask(replica, "CLUSTER FAILOVER TAKEOVER")]);
    [primary, replica] = [replica, primary];
    await untilLinked(replica);
  }
  assert.deepEqual([...replies].sort(), ["+OK", "-MOVED"]);
  for (const node of nodes) await node.end("SIGKILL");
});
