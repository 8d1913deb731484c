/** The processes of one storm. They listen on loopback, and all their files are in one folder. */
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import path from "node:path";
import { CLUSTER_PORT_OFFSET } from "../../src/limits.ts";
import { ask, joinCluster, untilAll } from "../cluster/nodes.ts";
import { freeNodePorts, removeFolder, temporaryFolder } from "../support/ports.ts";
import type { Random } from "../support/random.ts";
import { type Options, type Server, startZeroHop } from "../support/servers.ts";

export const HOST = "127.0.0.1";
export const MEMBER_IDS: readonly string[] = ["a", "b", "c"];
export const SCOPE = "{b}";
const OWNERS = 2;

/** A cluster has two primaries, a replica and a spare node. A pair has shard owners. */
export type Layout = "cluster" | "quorum" | "pair";

/** What an order is drawn for. */
export type Scene = { readonly fleet: Fleet; readonly node: Node; readonly random: Random };

export class Node {
  readonly port: number;
  readonly folder: string;
  readonly options: Options;
  server!: Server;
  /** The last one that it has reported as a node of a cluster. */
  id: string = "0".repeat(40);
  /** How the operator has ordered the current process to end. */
  ordered: "nothing" | "stop" | "crash" = "nothing";
  /** The directives that the operator has tried to change. */
  readonly changed: Set<string> = new Set();
  /** Resolves when the process that has last ended is replaced. */
  restarted: Promise<void> = Promise.resolve();

  constructor(port: number, root: string, options: Options) {
    this.port = port;
    this.folder = path.join(root, String(port));
    this.options = { ...options, port, dir: this.folder };
    mkdirSync(path.join(this.folder, "other"), { recursive: true });
  }

  get address(): string {
    return `${HOST}:${this.port}`;
  }

  get busPort(): number {
    return this.port + CLUSTER_PORT_OFFSET;
  }

  get isRunning(): boolean {
    const { exitCode, signalCode } = this.server.child;
    return exitCode === null && signalCode === null;
  }
}

function commonOptions(random: Random): Options {
  return {
    ...{ bind: HOST, threads: 2, save: "", appendonly: random.pick(["yes", "no"]) },
    ...{ "enable-debug-command": "yes", "enable-protected-configs": "yes" },
    ...{ "repl-diskless-sync-delay": 0, "shutdown-timeout": 1 },
  };
}

function optionsOf(layout: Layout, first: number, random: Random): Options[] {
  if (layout === "cluster") {
    const options = {
      "cluster-enabled": "yes",
      "cluster-node-timeout": random.pick([1000, 15_000]),
      "cluster-require-full-coverage": random.pick(["yes", "no", "no"]),
    };
    return [options, options, options, options];
  }
  if (layout === "pair") {
    return [0, 1].map((i) => ({
      ...{ "shard-owners": OWNERS, "shard-owners-port": first + 2 + i * OWNERS },
      ...(i > 0 && { replicaof: [HOST, first] }),
    }));
  }
  const quorumPort = (i: number): number => first + i + CLUSTER_PORT_OFFSET;
  const peers = MEMBER_IDS.map((id, i) => `${id}@${HOST}:${first + i}@${quorumPort(i)}`).join();
  const scopes = random.chance(0.7) ? { scopes: `${SCOPE}=b|c` } : {};
  return MEMBER_IDS.map((id, i) => ({
    ...{ "quorum-node-id": id, "quorum-port": quorumPort(i), "quorum-peers": peers, ...scopes },
    ...{ "quorum-secret": "storm", "quorum-heartbeat-ms": 50, "quorum-down-after-ms": 1000 },
    "quorum-election-timeout-ms": 200,
  }));
}

export class Fleet {
  readonly layout: Layout;
  readonly folder: string = temporaryFolder();
  readonly nodes: Node[] = [];
  /** Crashes and hangs. */
  readonly faults: string[] = [];
  #isEnding = false;

  constructor(layout: Layout) {
    this.layout = layout;
  }

  async start(random: Random): Promise<void> {
    const { folder, layout, nodes } = this;
    const first = await freeNodePorts(2 + 2 * OWNERS);
    const common = commonOptions(random);
    for (const [i, options] of optionsOf(layout, first, random).entries())
      nodes.push(new Node(first + i, folder, { ...common, ...options }));
    await Promise.all(nodes.map((node) => this.#launch(node)));
    const servers = nodes.map(({ server }) => server);
    if (layout === "cluster") {
      // A short timeout would end the handshakes on a busy machine.
      for (const server of servers) await ask(server, "CONFIG SET cluster-node-timeout 60000");
      await joinCluster(servers.slice(0, 3), ["0 8191", "8192 16383"]);
      for (const node of nodes) {
        node.id = await ask(node.server, "CLUSTER MYID");
        const timeout = node.options["cluster-node-timeout"];
        await ask(node.server, `CONFIG SET cluster-node-timeout ${timeout}`);
      }
      assert.equal(await ask(servers[2]!, `CLUSTER REPLICATE ${nodes[0]!.id}`), "OK");
    } else {
      const hasLink = async (server: Server): Promise<boolean> =>
        /link_status:up|connected_slaves:[12]/.test(await ask(server, "INFO replication"));
      await untilAll(servers, hasLink);
    }
  }

  /** Like a supervisor, restarts a process that was ordered to end. */
  async #launch(node: Node): Promise<void> {
    const server = await startZeroHop(node.options);
    node.server = server;
    node.ordered = "nothing";
    void server.exited.then(({ code, signal }) => {
      if (this.#isEnding) return;
      if (node.ordered === "crash" || (node.ordered === "stop" && code === 0))
        node.restarted = this.#launch(node).catch(({ message }) => this.report(node, message));
      else this.report(node, `ended with ${code ?? signal}`);
    });
  }

  report(node: Node, what: string): void {
    if (!this.#isEnding)
      this.faults.push(`${node.address} ${what}\n${node.server.output().slice(-3000)}`);
  }

  async kill(): Promise<void> {
    this.#isEnding = true;
    for (const node of this.nodes) await node.restarted;
    await Promise.all(this.nodes.map(({ server }) => server?.end("SIGKILL")));
  }

  removeFiles(): void {
    removeFolder(this.folder);
  }
}
