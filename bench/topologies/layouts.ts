/** The set-ups of row `topologies`, each with the one that it is compared with. */
import { fileURLToPath } from "node:url";
import { OWNERS_MAX, QUORUM_MEMBERS_MAX, SCOPES_MAX, SLOTS } from "../../src/limits.ts";
import type { Target } from "../measure.ts";
import { HOST } from "../rows/cluster.ts";
import { until } from "../rows/until.ts";
import { freePort, type ServerPlan } from "../server.ts";
import type { Writer } from "./loads.ts";

export type Layout = {
  /** The plans of the processes, from that of one of our servers. */
  plans(ours: ServerPlan): Promise<ServerPlan[]>;
  /** Joins the running processes, if their options have not. */
  form?(nodes: readonly Target[]): Promise<void>;
  writers(ports: readonly number[]): Writer[];
  /** The processes after the first that have a copy of its keys. */
  readonly followers: number;
  readonly isEmbeddedWriter?: boolean;
};

/** In the first scope, and in slot 0, which the first owner or node has. */
const KEY = "s0:{06S}";
const CLUSTER_NODES = 24;

function firstWrites([port]: readonly number[]): Writer[] {
  return [{ port: port!, keys: [KEY] }];
}

function having(plan: ServerPlan, ...words: (string | number)[]): ServerPlan {
  return { ...plan, extra: (port) => [...plan.extra(port), ...words.map(String)] };
}

function asRedis(plan: ServerPlan): ServerPlan {
  return { ...plan, kind: "redis-server" };
}

function asEmbedded(plan: ServerPlan): ServerPlan {
  const suffix = import.meta.url.endsWith(".ts") ? ".ts" : ".js";
  const host = fileURLToPath(new URL(`./embedded-node${suffix}`, import.meta.url));
  return { ...plan, host };
}

function owners(count: number): Layout {
  return {
    plans: async (ours) => [{ ...having(ours, "--shard-owners", count), morePorts: count }],
    writers: ([port]) => firstWrites([port! + 1]),
    followers: 0,
  };
}

function replicated(followers: number, asPrimary = asRedis, asReplica = asPrimary): Layout {
  return {
    async plans(ours) {
      const port = await freePort(0);
      const replica = having(asReplica(ours), "--replicaof", `${HOST} ${port}`);
      return [{ ...asPrimary(ours), port }, ...Array.from({ length: followers }, () => replica)];
    },
    writers: firstWrites,
    followers,
  };
}

/** The second node is a replica of the first, and all others are primaries. */
function cluster(size: number, as = (plan: ServerPlan): ServerPlan => plan): Layout {
  const extra = (port: number): string[] => ["--cluster-port", String(port + 1)];
  return {
    plans: async (ours) => {
      const node = { ...having(as(ours), "--cluster-enabled", "yes"), morePorts: 1 };
      return Array(size).fill({
        ...node,
        extra: (at: number) => [...node.extra(at), ...extra(at)],
      });
    },
    async form(nodes) {
      const ask = (i: number, ...words: (string | number)[]): Promise<string> =>
        nodes[i]!.control.call("CLUSTER", ...words.map(String)).then(String, String);
      const { port } = nodes[0]!.server;
      const edge = (n: number): number => Math.floor((n * SLOTS) / (size - 1));
      for (let n = 0; n < size - 1; n++) {
        await ask(n && n + 1, "SET-CONFIG-EPOCH", n + 1);
        await ask(n && n + 1, "ADDSLOTSRANGE", edge(n), edge(n + 1) - 1);
      }
      for (let i = 1; i < size; i++) await ask(i, "MEET", HOST, port, port + 1);
      const id = await ask(0, "MYID");
      await until("the replica follows", async () => (await ask(1, "REPLICATE", id)) === "OK");
      for (let i = 0; i < size; i++)
        await until("the cluster is up", async () => /state:ok/.test(await ask(i, "INFO")));
    },
    writers: firstWrites,
    followers: 1,
  };
}

type QuorumShape = {
  readonly members?: number;
  readonly scopes?: number;
  /** The first members own the scopes in turn, and all scopes are written. */
  readonly spread?: number;
  readonly sync?: number;
  readonly isEmbeddedWriter?: boolean;
};

function quorum(shape: QuorumShape): Layout {
  const { isEmbeddedWriter = false, members = 3, scopes = 0, spread, sync = 0 } = shape;
  const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);
  const idOf = (n: number): string => `m${String(n % members).padStart(2, "0")}`;
  const ownerOf = (scope: number): number => scope % (spread ?? 1);
  const list = numbers(scopes).map((n) => `s${n}:=${idOf(ownerOf(n))}|${idOf(ownerOf(n) + 1)}`);
  return {
    async plans(ours) {
      const first = await freePort(2 * members);
      const portOf = (n: number): number => first + 2 * n;
      const peers = numbers(members).map((n) => `${idOf(n)}@${HOST}:${portOf(n)}@${portOf(n) + 1}`);
      const shared = having(ours, "--quorum-peers", peers.join(), "--scopes", list.join());
      return numbers(members).map((n) => ({
        ...having(
          n === 0 && isEmbeddedWriter ? asEmbedded(shared) : shared,
          ...["--quorum-node-id", idOf(n), "--quorum-port", portOf(n) + 1],
          // On a saturated machine, another member could win the first election.
          ...(scopes === 0 && n > 0 ? ["--replica-priority", 0] : []),
          ...(sync > 0 ? ["--min-sync-replicas", sync] : []),
        ),
        port: portOf(n),
      }));
    },
    writers: (ports) =>
      spread === undefined
        ? firstWrites(ports)
        : numbers(spread).map((owner) => ({
            port: ports[owner]!,
            keys: numbers(scopes).flatMap((n) => (ownerOf(n) === owner ? [`s${n}:`] : [])),
          })),
    followers: members - 1,
    isEmbeddedWriter,
  };
}

export type Comparison = {
  readonly name: string;
  readonly layout: Layout;
  readonly peerName: string;
  readonly peer: Layout;
};

function compare(name: string, layout: Layout, peerName: string, peer: Layout): Comparison {
  return { name, layout, peerName, peer };
}

const same = (plan: ServerPlan): ServerPlan => plan;

export const COMPARISONS: readonly Comparison[] = [
  compare("scopes-2", quorum({ scopes: 2 }), "no scopes", quorum({})),
  compare("scopes-20", quorum({ scopes: 20 }), "no scopes", quorum({})),
  compare("scopes-20-to-2", quorum({ scopes: 20 }), "2 scopes", quorum({ scopes: 2 })),
  compare("scopes-most", quorum({ scopes: SCOPES_MAX }), "no scopes", quorum({})),
  compare("scopes-spread", quorum({ scopes: 20, spread: 3 }), "no scopes", quorum({})),
  compare("scopes-sync", quorum({ scopes: 20, sync: 1 }), "no scopes", quorum({ sync: 1 })),
  compare("quorum", quorum({}), "Redis", replicated(2)),
  compare(
    "members-most",
    quorum({ members: QUORUM_MEMBERS_MAX }),
    "Redis",
    replicated(QUORUM_MEMBERS_MAX - 1),
  ),
  compare("owners-4", owners(4), "1 owner", owners(1)),
  compare("owners-most", owners(OWNERS_MAX), "1 owner", owners(1)),
  compare("cluster", cluster(4), "Redis", cluster(4, asRedis)),
  compare(
    `cluster-${CLUSTER_NODES}`,
    cluster(CLUSTER_NODES),
    "Redis",
    cluster(CLUSTER_NODES, asRedis),
  ),
  compare(
    "embedded-writer",
    quorum({ scopes: 2, isEmbeddedWriter: true }),
    "a server",
    quorum({ scopes: 2 }),
  ),
  compare("embedded-replica", replicated(1, same, asEmbedded), "a server", replicated(1, same)),
];
