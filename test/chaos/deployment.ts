/** The nodes of a chaos run, and what all four modes have in common. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { testThreads } from "../support/environment.ts";
import { removeFolder } from "../support/ports.ts";
import type { Random } from "../support/random.ts";
import { show } from "../support/resp-parser.ts";
import type { History } from "./history.ts";
import { Network } from "./network.ts";
import { ChaosNode, type Directives } from "./node.ts";

/** The silence after which a node is replaced. */
export const TIMEOUT_MS = 3000;
const SETTLE_LIMIT_MS = 90_000;
const EXPLAIN_EVERY_MS = 10_000;

/** A lane that has changed its group of nodes. `toMs` is when that was known to be done. */
export type LaneMove = {
  readonly lane: string;
  readonly to: ChaosNode;
  readonly fromMs: number;
  readonly toMs: number;
};

/** What a fault or an operation works with. */
export type Round = {
  readonly deployment: Deployment;
  /** Its own, so that the timing of others does not change its choices. */
  readonly random: Random;
  readonly history: History;
  readonly moves: LaneMove[];
  /** The node that took the writes of each lane when the round began. */
  readonly owners: ReadonlyMap<string, ChaosNode>;
  note(text: string): void;
};

export type Action = {
  readonly name: string;
  /** It runs in a round of its own, as an operator would not do it during a failure. */
  readonly isExclusive?: boolean;
  run(round: Round, node: ChaosNode): Promise<void>;
};

export type Mode = {
  /** Indices of the nodes that hold the same keys. */
  readonly groups: readonly (readonly number[])[];
  /** Key prefixes. All keys of one have the same owner at any time. */
  readonly lanes: readonly string[];
  readonly databases: number;
  /** False if only an operator replaces a primary. */
  readonly elects: boolean;
  readonly operations: readonly Action[];
  directivesOf(node: ChaosNode, nodes: readonly ChaosNode[]): Directives;
  /** Joins the nodes after their first start. */
  form?(deployment: Deployment): Promise<void>;
  /** What is still under way, or null. */
  unrest?(deployment: Deployment): Promise<string | null>;
};

function commonDirectives({ name }: ChaosNode, random: Random): Directives {
  return {
    bind: "127.0.0.1",
    threads: testThreads(random.between(2, 3)),
    save: "",
    appendonly: "yes",
    appendfsync: random.pick(["always", "everysec", "no"]),
    "enable-debug-command": "yes",
    "proto-max-bulk-len": "1mb",
    "repl-diskless-sync-delay": 0,
    "repl-diskless-sync": random.pick(["yes", "no"]),
    "repl-diskless-load": random.pick(["disabled", "swapdb"]),
    // A small backlog turns a cut into a full sync.
    "repl-backlog-size": random.pick(["16kb", "10mb"]),
    "shutdown-timeout": 1,
    // The proxies tell by this name who has connected.
    masteruser: name,
    masterauth: "chaos",
  };
}

export class Deployment {
  readonly mode: Mode;
  readonly nodes: ChaosNode[] = [];
  readonly network: Network = new Network((head) =>
    this.nodes.findIndex(({ id, name }) => head.includes(name) || (id && head.startsWith(id, 40))),
  );

  private readonly say: (line: string) => void;

  constructor(mode: Mode, say: (line: string) => void) {
    this.mode = mode;
    this.say = say;
  }

  async start(random: Random): Promise<void> {
    const { mode, network, nodes } = this;
    for (const index of mode.groups.flat().keys())
      nodes.push(await ChaosNode.create(index, network));
    for (const node of nodes) {
      const acl = nodes.map(({ name }) => `user ${name} on >chaos ~* &* +@all\n`).join("");
      writeFileSync(join(node.dir, "users.acl"), acl);
      const own = mode.directivesOf(node, nodes);
      node.directives = { ...commonDirectives(node, random), aclfile: "users.acl", ...own };
    }
    await Promise.all(nodes.map((node) => node.start()));
    await mode.form?.(this);
  }

  async stop(keepsFiles: boolean): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.end("SIGKILL")));
    for (const { dir, index } of this.nodes) {
      this.network.reset(index);
      if (!keepsFiles) removeFolder(dir);
    }
  }

  /** The other nodes of a node's group. */
  peersOf(node: ChaosNode): ChaosNode[] {
    const group = this.mode.groups.find((indices) => indices.includes(node.index))!;
    return group.filter((index) => index !== node.index).map((index) => this.nodes[index]!);
  }

  /** Waits until `obstacle` gives null. Fails with its last answer, or when a node has crashed. */
  async until(obstacle: () => Promise<string | null>): Promise<void> {
    const endMs = performance.now() + SETTLE_LIMIT_MS;
    let explainAtMs = performance.now() + EXPLAIN_EVERY_MS;
    for (;;) {
      const found = await obstacle();
      const crash = this.nodes.find((node) => node.crash !== null)?.crash;
      if (crash) throw new Error(crash);
      if (found === null) return;
      if (performance.now() > endMs) throw new Error(`after ${SETTLE_LIMIT_MS} ms: ${found}`);
      if (performance.now() > explainAtMs) {
        explainAtMs += EXPLAIN_EVERY_MS;
        this.say(`still waiting: ${found}`);
      }
      await delay(100);
    }
  }

  /** Waits until each lane has one owner whose writes reach all its peers, and returns those. */
  async settle(): Promise<Map<string, ChaosNode>> {
    const owners = new Map<string, ChaosNode>();
    await this.until(async () => {
      const unrest = (await this.mode.unrest?.(this)) ?? null;
      if (unrest !== null) return unrest;
      for (const lane of this.mode.lanes) {
        const owner = await this.probe(lane);
        if (typeof owner === "string") return owner;
        owners.set(lane, owner);
      }
      return null;
    });
    return owners;
  }

  private async probe(lane: string): Promise<ChaosNode | string> {
    const set = ["SET", `${lane}probe`, 1];
    const replies = await Promise.all(this.nodes.map((node) => node.ask(...set)));
    const [owner, second] = this.nodes.filter(({ index }) => replies[index] === "OK");
    if (owner === undefined || second !== undefined) return `${lane} gets ${replies.join(", ")}`;
    const wanted = this.peersOf(owner).length;
    const confirmed = show((await owner.send([set, ["WAIT", wanted, 500]]))[1]!);
    return confirmed === `:${wanted}` ? owner : `WAIT ${wanted} on ${owner.name} gets ${confirmed}`;
  }
}
