/** Two shards with a replica each, whose failovers only the test starts. */
import type { TestContext } from "node:test";
import { ask, joinCluster, type Kind, replicate, startNode, untilAll } from "../cluster/nodes.ts";
import type { Server } from "../support/servers.ts";

export type TwoShards = Record<"from" | "to" | "fromReplica" | "toReplica", Server>;

/** `from` has the slots up to 8191. */
export async function startShards(t: TestContext, kind: Kind): Promise<TwoShards> {
  const options = { "cluster-node-timeout": 600_000, ...(kind === "ours" && { threads: 1 }) };
  const nodes: Server[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.end("SIGKILL"))));
  while (nodes.length < 4) nodes.push(await startNode(kind, options));
  const [from, to, fromReplica, toReplica] = nodes as [Server, Server, Server, Server];
  await joinCluster(nodes, ["0 8191", "8192 16383", "", ""]);
  await Promise.all([replicate(fromReplica, from, nodes), replicate(toReplica, to, nodes)]);
  return { from, to, fromReplica, toReplica };
}

/** Kills a primary once its replica knows all its slots, and has the replica take over. */
export async function replace(primary: Server, replica: Server): Promise<void> {
  const id = await ask(primary, "CLUSTER MYID");
  const slotsAt = async (node: Server) =>
    RegExp(`^${id} .*connected(.*)`, "m").exec(await ask(node, "CLUSTER NODES"))![1];
  await untilAll([replica], async () => (await slotsAt(replica)) === (await slotsAt(primary)));
  await primary.end("SIGKILL");
  await ask(replica, "CLUSTER FAILOVER TAKEOVER");
}
