/** A cluster for a test: whole nodes with a bus, replicas and elections. */

import { StoreError } from "../api/errors.ts";
import type { Text } from "../api/words.ts";
import { toBinary } from "../base/bytes.ts";
import type { Sandbox } from "../env/sandbox.ts";
import { readSettings, takeSnapshot } from "./checkpoints.ts";
import { type Dataset, datasetOf, slotOf, writeDataset } from "./dataset.ts";
import { found, founderOf } from "./founding.ts";
import { ownLine, savedNodes } from "./own-line.ts";
import { HOST, type Runner, type Site } from "./runner.ts";
import { type Origin, type Purpose, running, Server, siteOf } from "./server.ts";
import { needsReplicas, unrest, until } from "./settling.ts";
import { TrafficMethods } from "./traffic-methods.ts";
import type {
  Address,
  ClusterOptions,
  MoveStage,
  Snapshot,
  TestCluster,
  TestNode,
} from "./types.ts";

export const NODES_MAX = 64;
const STAGES: readonly MoveStage[] = ["importing", "migrating", "half", "done"];
const MIGRATE_MS = 30_000;

/** `program` is the server's executable, for `process: true`. */
export async function startCluster(
  options: ClusterOptions = {},
  program = "",
  sandbox: Sandbox = globalThis,
  purpose: Purpose = "test",
): Promise<Cluster> {
  const { data, dir, minSyncReplicas = 0, port, requirepass } = options;
  if (!Number.isInteger(minSyncReplicas) || minSyncReplicas < 0)
    throw new StoreError("OPTION min-sync-replicas: a whole number");
  const { primaries = 3, replicas = minSyncReplicas + 1, ...rest } = options;
  const count = countNodes(primaries, replicas);
  if (replicas < minSyncReplicas)
    throw new StoreError(`OPTION replicas: min-sync-replicas needs at least ${minSyncReplicas}`);
  const { site, words } = siteOf(
    { masterauth: requirepass, clusterAnnounceIp: HOST, ...rest, clusterEnabled: true },
    program,
    sandbox,
    purpose,
  );
  const valueOf = (flag: string): string | undefined =>
    words.findLast((_, index) => words[index - 1] === flag);
  // The password may come from package.json. Any later `masterauth` overrides this one.
  words.unshift("--masterauth", valueOf("--requirepass") ?? "");
  const dataset = await datasetOf(data ?? {});
  const nodesFile = valueOf("--cluster-config-file");
  const runners = Array.from({ length: count }, (_, index) =>
    site.newRunner(dir === undefined ? null : `${dir}/node-${index + 1}`, nodesFile),
  );
  const wordsOf = (index: number): string[] => [...words, ...countedPorts(options, index)];
  try {
    const starts = runners.map((runner, index) =>
      runner.start([...wordsOf(index), ...portWords(runner, port ? port + index : 0)]),
    );
    await Promise.allSettled(starts);
    await Promise.all(starts);
    const founders = await Promise.all(runners.map(founderOf));
    const isNew = founders.every((founder) => founder.isNew);
    if (isNew) await found(site, founders, primaries);
    else if (founders.some((founder) => founder.isNew))
      throw new StoreError(`OPTION dir: ${dir} holds a cluster of fewer than ${count} nodes`);
    await until(site, () => unrest(runners));
    const settings = await readSettings(runners[0]!);
    const origins = founders.map(({ runner, busPort }, index) => ({
      site,
      runner,
      dataset,
      settings,
      words: [...wordsOf(index), "--cluster-port", String(busPort)],
    }));
    const cluster = new Cluster(
      site,
      origins,
      founders.map(({ id }) => id),
    );
    if (data !== undefined) await cluster.restore();
    return cluster;
  } catch (error) {
    await Promise.all(runners.map((runner) => runner.stop()));
    throw error;
  }
}

function countNodes(primaries: number, replicas: number): number {
  if (!Number.isInteger(primaries) || primaries < 1 || primaries > NODES_MAX) {
    throw new StoreError(`OPTION primaries: a whole number from 1 to ${NODES_MAX}`);
  }
  const most = Math.floor(NODES_MAX / primaries) - 1;
  if (!Number.isInteger(replicas) || replicas < 0 || replicas > most) {
    throw new StoreError(`OPTION replicas: a whole number from 0 to ${most}, for each primary`);
  }
  return primaries * (1 + replicas);
}

/** The nodes count up from each of these ports. */
function countedPorts({ adminPort, httpPort }: ClusterOptions, index: number): string[] {
  return Object.entries({ "--admin-port": adminPort, "--http-port": httpPort }).flatMap(
    ([name, first]) => (Number(first) > 0 ? [name, String(Number(first) + index)] : []),
  );
}

/** A node that was in a cluster goes back to its ports: the others look for it there. */
function portWords(runner: Runner, port: number): string[] {
  const line = ownLine(runner);
  if (line === undefined || (line.slots.length === 0 && savedNodes(runner).length === 1))
    return ["--port", String(port || "auto")];
  return ["--port", String(line.tcpPort), "--cluster-port", String(line.busPort)];
}

class ClusterServer extends Server implements TestNode {
  readonly id: string;
  readonly #runner: Runner;

  constructor(origin: Origin, id: string) {
    super(origin);
    this.id = id;
    this.#runner = origin.runner;
  }

  get isPrimary(): boolean {
    return ownLine(this.#runner)?.primaryId === "";
  }

  protected override async replaceData(dataset: Dataset): Promise<void> {
    if (!this.isPrimary) return;
    const slots = new Set(ownLine(this.#runner)!.slots);
    await writeDataset(this.#runner, dataset, (key) => slots.has(slotOf(key)));
  }
}

export class Cluster extends TrafficMethods implements TestCluster {
  readonly nodes: readonly TestNode[];
  readonly #site: Site;
  readonly #origins: readonly Origin[];
  /** Nodes that no group of the partition names are together on side -1. */
  #groups: readonly Runner[][] = [];

  constructor(site: Site, origins: readonly Origin[], ids: readonly string[]) {
    super(
      site,
      origins.map(({ runner }) => runner),
    );
    this.#site = site;
    this.#origins = origins;
    this.nodes = origins.map((origin, index) => new ClusterServer(origin, ids[index]!));
  }

  get seeds(): Address[] {
    return this.nodes.map(({ host, password, port, url }) => ({
      host,
      port,
      url,
      ...(password && { password }),
    }));
  }

  /** What the first node answers to CLUSTER NODES. */
  async describe(): Promise<string> {
    return String(await this.#origins[0]!.runner.send([["CLUSTER", "NODES"]]));
  }

  #runnerOf(node: TestNode): Runner {
    const origin = this.#origins[this.nodes.indexOf(node)];
    if (origin === undefined) throw new TypeError("expected one of cluster.nodes");
    return origin.runner;
  }

  #sideOf(runner: Runner): number {
    return this.#groups.findIndex((group) => group.includes(runner));
  }

  /** The running nodes on the side of the partition that has most primaries. */
  #reachable(): TestNode[] {
    const up = this.nodes.filter((node) => this.#runnerOf(node).phase === "running");
    const sides = [-1, ...this.#groups.keys()].map((side) =>
      up.filter((node) => this.#sideOf(this.#runnerOf(node)) === side),
    );
    const weight = (side: TestNode[]): number => side.filter((node) => node.isPrimary).length;
    return sides.sort((a, b) => weight(b) - weight(a))[0]!;
  }

  primaryOf(key: Text): TestNode {
    const slot = slotOf(toBinary(key));
    const epochs = this.#origins.map(({ runner }) => {
      const line = ownLine(runner);
      return line?.slots.includes(slot) ? Number(line.configEpoch) : -1;
    });
    const newest = Math.max(...epochs);
    if (newest < 0) throw new StoreError(`CLUSTERDOWN No node has slot ${slot}`);
    return this.nodes[epochs.indexOf(newest)]!;
  }

  replicasOf(key: Text): TestNode[] {
    const { id } = this.primaryOf(key);
    return this.nodes.filter((node) => ownLine(this.#runnerOf(node))?.primaryId === id);
  }

  settled(): Promise<void> {
    return until(this.#site, () => unrest(this.#reachable().map((node) => this.#runnerOf(node))));
  }

  async move(key: Text, to: TestNode, stage: MoveStage = "done"): Promise<void> {
    if (!STAGES.includes(stage))
      throw new TypeError(`a move stops at one of: ${STAGES.join(", ")}`);
    const from = this.primaryOf(key);
    if (from === to) return;
    const source = running(this.#runnerOf(from));
    const target = running(this.#runnerOf(to));
    const slot = slotOf(toBinary(key));
    if (stage === "done" && (await needsReplicas(source))) {
      await target.send([["CLUSTER", "MIGRATION", "IMPORT", slot, slot]]);
      await until(this.#site, async () => (this.primaryOf(key) === to ? null : "the slot moves"));
      await this.settled();
      return;
    }
    const password = this.#origins[0]!.settings.directives.get("requirepass");
    const migrate = [
      "MIGRATE",
      HOST,
      to.port,
      "",
      0,
      MIGRATE_MS,
      ...(password ? ["AUTH", password] : []),
      "KEYS",
    ];
    await target.send([["CLUSTER", "SETSLOT", slot, "IMPORTING", from.id]]);
    if (stage === "importing") return;
    await source.send([["CLUSTER", "SETSLOT", slot, "MIGRATING", to.id]]);
    if (stage === "migrating") return;
    for (let keys = [toBinary(key)]; keys.length > 0;) {
      const values = await source.send([
        [...migrate, ...keys],
        ["CLUSTER", "GETKEYSINSLOT", slot, 1000],
      ]);
      if (stage === "half") return;
      keys = values[1] as string[];
    }
    for (const end of [target, source])
      await end.send([["CLUSTER", "SETSLOT", slot, "NODE", to.id]]);
    await this.settled();
  }

  async failover(to: TestNode): Promise<void> {
    const runner = running(this.#runnerOf(to));
    await this.settled();
    if (to.isPrimary) return;
    await runner.send([["CLUSTER", "FAILOVER"]]);
    await until(this.#site, async () => (to.isPrimary ? null : `${to.port} was not elected`));
    await this.settled();
  }

  partition(...groups: TestNode[][]): void {
    const sides = groups.map((group) => group.map((node) => this.#runnerOf(node)));
    this.#site.partition((runner) => this.#sideOf(runner));
    this.#groups = sides;
  }

  heal(): void {
    if (this.#groups.length > 0) this.partition();
    for (const node of this.nodes) node.heal();
  }

  snapshot(): Promise<Snapshot> {
    const primaries = this.#reachable().filter((node) => node.isPrimary);
    return takeSnapshot(
      this.#site,
      primaries.map((node) => this.#runnerOf(node)),
    );
  }

  async restore(snapshot?: Snapshot): Promise<void> {
    this.heal();
    for (const node of this.nodes) {
      node.resume();
      if (this.#runnerOf(node).phase === "down") await node.restart();
    }
    await this.settled();
    for (const node of this.nodes) {
      const runner = this.#runnerOf(node);
      const { importing, migrating } = ownLine(runner)!;
      await runner.send(
        [...importing, ...migrating].map(([slot]) => ["CLUSTER", "SETSLOT", slot, "STABLE"]),
      );
      await node.restore(snapshot);
    }
    await this.settled();
  }

  advance(ms: number): Promise<void> {
    return this.nodes[0]!.advance(ms);
  }

  async stop(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
}
