/**
 * An operator changes a cluster with `min-sync-replicas 1` through the tool. Meanwhile nodes crash,
 * one at a time for good, also in shards that have no slots yet. The operator then does only what
 * `check` and the refusals advise. Every slot must answer within a bound, and no write may be lost.
 */
import assert from "node:assert/strict";
import { slotOf } from "../../src/testing/dataset.ts";
import { unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { StrictSurvival } from "../nodes/strict-survival.ts";
import { findProblems, runVerb } from "../nodes/tool.ts";
import { discord, found } from "./cluster.ts";

const TIMEOUT_MS = 1000;
const REPAIR_MS = 90_000;
const ROUNDS = 2;
const MACHINES = 18;
const PREFIX = "{b}";
const DIRECTIVES = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": TIMEOUT_MS,
  "cluster-allow-replica-migration": "no",
  "min-sync-replicas": 1,
  appendonly: "yes",
  appendfsync: "always",
};

const addressOf = ({ host }: SimServer): string => `${host}:${PORT}`;

class Operator {
  readonly machines: readonly SimServer[];
  /** The nodes that were started, and are not lost. */
  readonly nodes: SimServer[] = [];
  private readonly stage: Stage;

  constructor(stage: Stage) {
    this.stage = stage;
    const monotonicMs = (): number => stage.time.nowMs;
    this.machines = Array.from({ length: MACHINES }, (_, index) => {
      const machine = { host: `10.0.0.${index + 1}`, checked: true, monotonicMs };
      return new SimServer(stage, index + 1, DIRECTIVES, 1, machine);
    });
  }

  startNode(): SimServer {
    const node =
      this.machines.find(({ starts }) => starts === 0) ?? assert.fail("no machine is left");
    node.start();
    this.nodes.push(node);
    this.stage.until(() => unlinked([node]));
    return node;
  }

  private get seed(): string {
    return addressOf(this.nodes.find(({ phase }) => phase === "running")!);
  }

  private verb(name: string, ...words: string[]): Promise<string> {
    return runVerb(this.stage, [name, this.seed, ...words]);
  }

  private shardOf(primary: SimServer): SimServer[] {
    return [
      primary,
      ...this.nodes.filter((one) => one.replication("master_host") === primary.host),
    ];
  }

  private async addShard(): Promise<SimServer> {
    const primary = this.startNode();
    await this.verb("add", addressOf(primary));
    const replicas = Array.from({ length: 1 + this.stage.random.below(2) }, () => this.startNode());
    await this.verb("add", ...replicas.map(addressOf), "--replica-of", addressOf(primary));
    await this.followAdvice();
    this.stage.count("shards without slots");
    return primary;
  }

  /** Runs one verb, during which nodes of the shards that it changes crash. */
  async change(): Promise<void> {
    const { random } = this.stage;
    const owner = writersOf(this.nodes, PREFIX)[0]!;
    const shard = this.shardOf(owner);
    const replica = addressOf(random.pick(shard.slice(1)));
    const kind = random.pick(["failover", "rejoin", "reshard", "scale out"]);
    if (kind === "rejoin") {
      const seed = addressOf(owner);
      await runVerb(this.stage, ["remove", seed, replica]);
      await runVerb(this.stage, ["add", seed, replica, "--replica-of", seed]);
      await this.followAdvice();
      this.crash(shard);
    } else if (kind === "failover") {
      await this.crashDuring(shard, () => this.verb("failover", replica));
    } else {
      const others = this.nodes.filter(
        (one) => one !== owner && one.replication("role") === "master",
      );
      const target = kind === "reshard" ? random.pick(others) : await this.addShard();
      await this.crashDuring(random.pick([shard, this.shardOf(target)]), () =>
        this.verb("reshard", "--to", addressOf(target), "--slots", String(slotOf(PREFIX))),
      );
    }
    this.stage.time.run(random.below(3 * TIMEOUT_MS));
    // Without `--force`, this is safe at any time.
    await this.verb("fix");
    for (const node of this.nodes) if (node.phase === "down") node.start();
  }

  private async crashDuring(
    shard: readonly SimServer[],
    verb: () => Promise<unknown>,
  ): Promise<void> {
    const { counts, random, time } = this.stage;
    const steps = counts.get("steps");
    let leftMs = random.below(random.pick([50, 400]));
    const stop = time.timers.every(1, () => {
      if (counts.get("steps") !== steps && leftMs-- === 0) this.crash(shard);
    });
    await verb();
    stop();
    if (leftMs >= 0) this.crash(shard);
  }

  /** One copy is destroyed, with its machine or without. Other nodes of the shard may crash too. */
  private crash(shard: readonly SimServer[]): void {
    const { nodes, stage } = this;
    const victim = stage.random.pick([shard[0]!, ...shard]);
    const isLost = stage.random.chance(0.7);
    const killed = shard.filter((one) => one === victim || stage.random.chance(0.4));
    const fate = isLost ? "never returns" : "loses its data";
    stage.note(`=== kill: ${killed.map(({ name }) => name)}; ${victim.name} ${fate}`);
    stage.count(fate);
    for (const node of killed) node.kill();
    victim.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
    if (isLost) nodes.splice(nodes.indexOf(victim), 1);
    else victim.start();
  }

  async followAdvice(): Promise<void> {
    const { nodes, stage } = this;
    for (const endMs = stage.time.nowMs + REPAIR_MS; ;) {
      stage.time.run(TIMEOUT_MS);
      const problems = await findProblems(stage, this.seed);
      const unrest = problems[0]?.what ?? unlinked(nodes) ?? discord(nodes);
      if (unrest === null) return;
      assert(stage.time.nowMs < endMs, `the advice does not help: ${unrest}`);
      for (const { what, why } of problems) stage.note(`check: ${what} ${why}`);
      const command = problems.find(({ mend }) => mend !== undefined)?.mend;
      const advice = command
        ? await runVerb(stage, command)
        : problems.map(({ why }) => why).join("\n");
      // The operator has started every node that can be started.
      const words = /zerohop cluster (.*)/.exec(advice)?.[1]?.split(" ");
      if (words === undefined) continue;
      await runVerb(
        stage,
        words.map((word) => (word === "NEW" ? addressOf(this.startNode()) : word)),
      );
    }
  }
}

export async function operatorWorld(stage: Stage): Promise<void> {
  const operator = new Operator(stage);
  const { machines: servers, nodes } = operator;
  for (let left = stage.random.pick([6, 7]); left > 0; left--) operator.startNode();
  found(stage, nodes);
  stage.until(() => unlinked(nodes) ?? discord(nodes));
  const client = new SimClient(stage, {
    servers,
    prefix: PREFIX,
    db: 0,
    replicas: 1,
    pauseMs: 100,
  });
  const survival = new StrictSurvival(stage, [client]);
  for (let round = 0; round < ROUNDS; round++) {
    stage.time.run(TIMEOUT_MS);
    await operator.change();
    await operator.followAdvice();
  }
  client.stop();
  stage.until(() => unequalReplica(nodes) ?? discord(nodes));
  survival.stop();
  survival.check();
}
