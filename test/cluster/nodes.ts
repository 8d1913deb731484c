/** Nodes of a Redis Cluster, ours and redis-server's, and redis-cli to drive them. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { requireTool } from "../support/environment.ts";
import { freePort, HIGHEST_WITH_BUS } from "../support/ports.ts";
import { textOf } from "../support/resp-parser.ts";
import {
  type Launch,
  type Options,
  runProgram,
  type Server,
  startRedis,
  startZeroHop,
} from "../support/servers.ts";

const LIMIT_MS = 60_000;
const POLL_MS = 50;
const MINUS = 45;
const COLON = 58;

export type Kind = "ours" | "theirs";

export async function startNode(
  kind: Kind,
  options: Options = {},
  launch: Launch = {},
): Promise<Server> {
  const all: Options = {
    port: await freePort(HIGHEST_WITH_BUS),
    "cluster-enabled": "yes",
    // The machine may be busy: a node that is held up is no failure.
    "cluster-node-timeout": 15_000,
    "repl-diskless-sync-delay": 0,
    "enable-debug-command": "yes",
    save: "",
    ...options,
  };
  return kind === "ours" ? startZeroHop({ threads: 2, ...all }, launch) : startRedis(all);
}

/** Runs `redis-cli --cluster` and returns what it says. It must be content. */
export async function clusterTool(...args: readonly (string | number)[]): Promise<string> {
  const words = ["--cluster", ...args.map(String)];
  const { code, stdout, stderr } = await runProgram(requireTool("redis-cli"), words);
  assert.equal(code, 0, `redis-cli ${words.join(" ")}:\n${stdout}\n${stderr}`);
  return stdout;
}

export function addressOf({ port }: Server): string {
  return `127.0.0.1:${port}`;
}

/** Makes a cluster of primaries with equal shares and waits until all serve. */
export async function createCluster(nodes: readonly Server[]): Promise<void> {
  await clusterTool("create", ...nodes.map(addressOf), "--cluster-replicas", 0, "--cluster-yes");
  await agreed(nodes);
}

/** One request of words without blanks; its reply as text, that of an error too. */
export async function ask(node: Server, line: string): Promise<string> {
  const client = await node.connect();
  const { raw, reply } = await client.call(...line.split(" "));
  client.close();
  const isLine = raw[0] === MINUS || raw[0] === COLON;
  return isLine ? raw.toString("latin1", 1, raw.length - 2) : textOf(reply);
}

/** The keys in memory, including those that DBSIZE hides as copies of another shard's. */
export async function storedKeys(node: Server): Promise<number> {
  return keysInStats(await ask(node, "DEBUG HTSTATS 0"));
}

/** The number of keys in the reply to DEBUG HTSTATS. */
export function keysInStats(stats: string): number {
  assert.match(stats, /\[Dictionary HT\]/);
  return Number(/number of elements: (\d+)/.exec(stats)?.[1] ?? 0);
}

/** Looks at all nodes again and again until each is as wanted. */
export async function untilAll(
  nodes: readonly Server[],
  isSo: (node: Server) => Promise<boolean>,
): Promise<void> {
  const endMs = Date.now() + LIMIT_MS;
  for (const node of nodes) {
    while (!(await isSo(node))) {
      if (Date.now() > endMs) {
        const state = `${await ask(node, "CLUSTER NODES")}\n${node.output().slice(-1500)}`;
        assert.fail(`${addressOf(node)} is not as wanted:\n${state}`);
      }
      await delay(POLL_MS);
    }
  }
}

/** Gives each node its slots ("first last"; "" for none) and waits until all know each other. */
export async function joinCluster(
  nodes: readonly Server[],
  ranges: readonly string[],
): Promise<void> {
  for (const [i, node] of nodes.entries()) {
    await ask(node, `CLUSTER SET-CONFIG-EPOCH ${i + 1}`);
    if (ranges[i]) await ask(node, `CLUSTER ADDSLOTSRANGE ${ranges[i]}`);
    for (const { port } of nodes.slice(0, i)) await ask(node, `CLUSTER MEET 127.0.0.1 ${port}`);
  }
  await agreed(nodes);
}

/**
 * Waits until all nodes serve, are connected to each other, and see the same roles and slots.
 * Before that, redis-cli refuses to work, and votes and published messages can get lost.
 */
export async function agreed(nodes: readonly Server[]): Promise<void> {
  const layout = async (node: Server): Promise<string> =>
    (await ask(node, "CLUSTER NODES"))
      .split("\n")
      .map((line) => line.replace(/myself,| \d+ \d+ \d+(?= connected)/g, ""))
      .sort()
      .join();
  await untilAll([nodes[0]!], async () => new Set(await Promise.all(nodes.map(layout))).size === 1);
  await untilUp(nodes);
}

export function untilLinked(replica: Server): Promise<void> {
  return untilAll([replica], async () => (await ask(replica, "INFO")).includes("link_status:up"));
}

export function untilUp(nodes: readonly Server[]): Promise<void> {
  return untilAll(nodes, async (node) => (await ask(node, "CLUSTER INFO")).includes("state:ok"));
}

/** Returns when the replica has the data and all `nodes` know of its role. */
export async function replicate(
  replica: Server,
  primary: Server,
  nodes: readonly Server[],
): Promise<void> {
  const [own, id] = [await ask(replica, "CLUSTER MYID"), await ask(primary, "CLUSTER MYID")];
  assert.equal(await ask(replica, `CLUSTER REPLICATE ${id}`), "OK");
  const line = new RegExp(`${own} .* ${id}`);
  await untilAll(nodes, async (node) => line.test(await ask(node, "CLUSTER NODES")));
  await untilLinked(replica);
}
