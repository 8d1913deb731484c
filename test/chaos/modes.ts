/** The four ways to deploy, each with the operations that only it has. */
import { setTimeout as delay } from "node:timers/promises";
import { show, textsOf } from "../support/resp-parser.ts";
import { type Action, type Deployment, type Mode, type Round, TIMEOUT_MS } from "./deployment.ts";
import { relink } from "./faults.ts";
import type { ChaosNode, Directives } from "./node.ts";

const HOST = "127.0.0.1";
const TRIO = [[0, 1, 2]];

function someLane({ deployment, owners, random }: Round): [lane: string, owner: ChaosNode] {
  const lane = random.pick(deployment.mode.lanes);
  return [lane, owners.get(lane)!];
}

async function order(round: Round, node: ChaosNode, ...words: (string | number)[]): Promise<void> {
  round.note(`${node.name}> ${words.join(" ")}: ${await node.ask(...words)}`);
}

/** Makes all other nodes follow this one, now and after a restart. */
async function followOnly(deployment: Deployment, primary: ChaosNode): Promise<void> {
  delete primary.directives["replicaof"];
  for (const node of deployment.peersOf(primary)) {
    node.directives["replicaof"] = [HOST, primary.publicPort];
    await node.ask("REPLICAOF", HOST, primary.publicPort);
  }
}

const SWITCH_OVER: Action = {
  name: "FAILOVER",
  isExclusive: true,
  async run(round) {
    const { deployment, random } = round;
    const [, primary] = someLane(round);
    const heir = random.pick(deployment.peersOf(primary));
    relink(round, primary);
    await order(round, primary, "FAILOVER", "TO", HOST, heir.publicPort);
    await deployment.until(async () =>
      (await heir.info("role")) === "master" ? null : `${heir.name} is not promoted`,
    );
    await followOnly(deployment, heir);
  },
};

const PROMOTE: Action = {
  name: "kill the primary and promote a replica",
  isExclusive: true,
  async run(round) {
    const { deployment, history, random } = round;
    const [, primary] = someLane(round);
    const heir = random.pick(deployment.peersOf(primary));
    const incident = history.add(primary.index, "down");
    await primary.end("SIGKILL");
    await deployment.until(async () =>
      (await heir.info("master_link_status")) === "down" ? null : `${heir.name} is still linked`,
    );
    await order(round, heir, "REPLICAOF", "NO", "ONE");
    await followOnly(deployment, heir);
    await primary.start();
    incident.toMs = performance.now();
  },
};

const REPLICAS: Mode = {
  groups: TRIO,
  lanes: ["a:"],
  databases: 3,
  elects: false,
  operations: [SWITCH_OVER, PROMOTE],
  directivesOf: (node, [first]) => ({
    "replica-announce-port": node.publicPort,
    ...(node === first ? {} : { replicaof: [HOST, first!.publicPort] }),
  }),
};

function quorumDirectives(node: ChaosNode, nodes: readonly ChaosNode[]): Directives {
  const entries = nodes.map((one) => `${one.name}@${HOST}:${one.publicPort}@${one.publicPeerPort}`);
  return {
    "quorum-node-id": node.name,
    "quorum-peers": entries.join(),
    "quorum-port": node.peerPort,
    "quorum-heartbeat-ms": 100,
    "quorum-down-after-ms": TIMEOUT_MS,
    "quorum-election-timeout-ms": 1000,
  };
}

const QUORUM: Mode = {
  groups: TRIO,
  lanes: ["a:"],
  databases: 3,
  elects: true,
  operations: [
    {
      name: "FAILOVER",
      run(round) {
        const [, primary] = someLane(round);
        const { publicPort } = round.random.pick(round.deployment.peersOf(primary));
        relink(round, primary);
        return order(round, primary, "FAILOVER", "TO", HOST, publicPort, "TIMEOUT", TIMEOUT_MS);
      },
    },
  ],
  directivesOf: quorumDirectives,
};

const SCOPES: Mode = {
  groups: TRIO,
  // The last lane is in no scope.
  lanes: ["a:", "b:", "rest:"],
  databases: 3,
  elects: true,
  operations: [
    {
      name: "MOVE-SCOPE",
      run(round) {
        const lane = round.random.pick(["a:", "b:"]);
        const owner = round.owners.get(lane)!;
        const { name } = round.random.pick(round.deployment.peersOf(owner));
        relink(round, owner);
        const words = ["MOVE-SCOPE", lane, "FROM", owner.name, "TO", name];
        return order(round, owner, ...words, "TIMEOUT", TIMEOUT_MS);
      },
    },
  ],
  directivesOf: (node, nodes) => ({
    ...quorumDirectives(node, nodes),
    scopes: "a:=node0|node1,b:=node1|node2",
  }),
  async unrest({ nodes }) {
    for (const node of nodes) {
      const list = show((await node.send([["SCOPE", "LIST"]]))[0]!);
      if (/"(copying|quiescing|returning)"|"state" ."fallback"/.test(list)) return list;
    }
    return null;
  },
};

/** The owner of a lane's slot, and a primary of another shard. */
export async function planMove(
  round: Round,
): Promise<{ lane: string; slot: string; from: ChaosNode; to: ChaosNode }> {
  const { deployment, random } = round;
  const [lane, from] = someLane(round);
  const others = deployment.mode.groups.filter((group) => !group.includes(from.index));
  const group = random.pick(others).map((index) => deployment.nodes[index]!);
  const roles = await Promise.all(group.map((node) => node.info("role")));
  const to = group[Math.max(0, roles.indexOf("master"))]!;
  return { lane, from, to, slot: await to.ask("CLUSTER", "KEYSLOT", lane) };
}

const IMPORT: Action = {
  name: "CLUSTER MIGRATION",
  async run(round) {
    const { lane, slot, to } = await planMove(round);
    const move = { lane, to, fromMs: performance.now(), toMs: Number.POSITIVE_INFINITY };
    round.moves.push(move);
    await order(round, to, "CLUSTER", "MIGRATION", "IMPORT", slot, slot);
    for (let n = 0; n < 40 && move.toMs === Number.POSITIVE_INFINITY; n++) {
      await delay(50);
      if (!(await to.ask("EXISTS", lane)).startsWith("-")) move.toMs = performance.now();
    }
  },
};

const MIGRATE: Action = {
  name: "MIGRATE key by key",
  isExclusive: true,
  async run(round) {
    const { from, slot, to } = await planMove(round);
    await order(round, to, "CLUSTER", "SETSLOT", slot, "IMPORTING", from.id);
    await order(round, from, "CLUSTER", "SETSLOT", slot, "MIGRATING", to.id);
    for (;;) {
      const keys = textsOf((await from.send([["CLUSTER", "GETKEYSINSLOT", slot, 100]]))[0]!);
      if (keys.length === 0) break;
      const reply = await from.ask("MIGRATE", HOST, to.port, "", 0, 60_000, "KEYS", ...keys);
      if (reply.startsWith("-")) throw new Error(`MIGRATE to ${to.name} gets ${reply}`);
    }
    for (const node of [to, from])
      await order(round, node, "CLUSTER", "SETSLOT", slot, "NODE", to.id);
  },
};

const CLUSTER: Mode = {
  // The first of each group begins as its primary, and owns the slot of one lane.
  groups: [[0, 3, 4], [1, 5], [2]],
  lanes: ["{b}", "{c}", "{a}"],
  databases: 1,
  elects: true,
  operations: [
    IMPORT,
    IMPORT,
    MIGRATE,
    {
      name: "CLUSTER FAILOVER",
      run(round, node) {
        const heir = round.random.pick([node, ...round.deployment.peersOf(node)]);
        relink(round, heir);
        return order(round, heir, "CLUSTER", "FAILOVER");
      },
    },
  ],
  directivesOf: (node) => ({
    "cluster-enabled": "yes",
    "cluster-port": node.peerPort,
    "cluster-announce-port": node.publicPort,
    "cluster-announce-bus-port": node.publicPeerPort,
    "cluster-node-timeout": TIMEOUT_MS,
    "cluster-allow-replica-migration": "no",
    "cluster-require-full-coverage": "no",
  }),
  async form(deployment) {
    const { mode, nodes } = deployment;
    const firstSlot = (shard: number): number => Math.round((shard * 16384) / mode.groups.length);
    for (const node of nodes) {
      const { index } = node;
      node.id = await node.ask("CLUSTER", "MYID");
      await node.ask("CLUSTER", "SET-CONFIG-EPOCH", index + 1);
      if (index < mode.groups.length)
        await node.ask("CLUSTER", "ADDSLOTSRANGE", firstSlot(index), firstSlot(index + 1) - 1);
      for (const { publicPeerPort, publicPort } of nodes.slice(0, index))
        await node.ask("CLUSTER", "MEET", HOST, publicPort, publicPeerPort);
    }
    for (const [primary, ...replicas] of mode.groups) {
      for (const index of replicas) {
        await deployment.until(async () => {
          const reply = await nodes[index]!.ask("CLUSTER", "REPLICATE", nodes[primary!]!.id);
          return reply === "OK" ? null : reply;
        });
      }
    }
  },
  async unrest({ mode, nodes }) {
    const replicas = nodes.length - mode.groups.length;
    for (const node of nodes) {
      const info = await node.ask("CLUSTER", "INFO");
      const view = await node.ask("CLUSTER", "NODES");
      const isCalm = info.includes("cluster_state:ok") && !info.includes("migration_active_tasks");
      const isWhole =
        view.split("slave").length === replicas + 1 && !/fail|disconnected/.test(view);
      if (!isCalm || !isWhole) return `${node.name} says\n${info}${view}`;
    }
    return null;
  },
};

export const MODES: Readonly<Record<string, Mode>> = {
  replicas: REPLICAS,
  cluster: CLUSTER,
  quorum: QUORUM,
  scopes: SCOPES,
};
