/**
 * One lasting fault at a time, on the primary or a replica. Beside safety this checks progress:
 * with a healthy majority and a replica in step, writes are back within a few timeouts while the
 * fault lasts, a stalled server says so, and a fault that leaves the primary serving deposes
 * nobody.
 */

import assert from "node:assert/strict";
import { mark } from "../../src/base/mark.ts";
import { checkHeaps, difference, unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { breakStreams, OF_CALLS, OF_MACHINES } from "../nodes/faults.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { StrictSurvival } from "../nodes/strict-survival.ts";
import { clusterRules, quorumRules, Survival } from "../nodes/survival.ts";
import { clusterWorld, discord, found } from "./cluster.ts";
import { DIRECTIVES, quorumWorld, scopesWorld } from "./quorum.ts";
import { clusterStormWorld, quorumStormWorld } from "./storms.ts";

const PREFIX = "{b}";
const TIMEOUT_MS = 1000;
/** Longer than `repl-timeout`. */
const MINUTES_MS = 120_000;
const ROUNDS = 3;
/** Three timeouts, and the second or two by which elections and retries do not scale with them. */
const BACK_MS: number = 3 * TIMEOUT_MS + 2000;

type Scene = {
  readonly stage: Stage;
  readonly servers: readonly SimServer[];
  /** Those that may be the writer. */
  readonly shard: readonly SimServer[];
  readonly client: SimClient;
  readonly primary: SimServer;
  readonly replica: SimServer;
  readCopies(): void;
};

/** Waits for an acknowledgement by a server other than `ill`. */
function assertServed({ client, stage }: Scene, ill: SimServer): void {
  const sinceMs = stage.time.nowMs;
  const line = (writer: SimServer): boolean =>
    writer !== ill && writer.askWithin(100, ["SET", `${PREFIX}served`, 1]) === "OK";
  do {
    assert(stage.time.nowMs - sinceMs < BACK_MS, `no write while ${ill.name} is ill`);
    stage.time.run(100);
  } while (!writersOf(client.plan.servers, PREFIX).some(line));
  stage.count("recoveries");
}

function assertStays({ primary, servers, shard, stage }: Scene, ms: number): void {
  stage.time.run(ms);
  assert.deepEqual(
    writersOf(shard, PREFIX).map(({ name }) => name),
    [primary.name],
    "a needless failover",
  );
  const stalled = servers.find((one) => one.disk.state === "sound" && stallOf(one) !== "none");
  assert(stalled === undefined, `${stalled?.name} reports a stall without a cause`);
}

/** What `/readyz/data` goes by. It is read as the admin port does, without asking a thread. */
function stallOf({ node }: SimServer): string {
  return node?.servers[0]?.context.replicationStatus.stall ?? "none";
}

/** The world samples the stalls, and a hand-over can be complete before the next sample. */
export function assertReported({ counts }: Stage, server: SimServer, stall: string): void {
  if (counts.has(`${server.name} ${stall}`)) return;
  mark("a stall is seen before the next sample");
  assert(stallOf(server) === stall, `${server.name} never reported ${stall}`);
}

function ofPrimary(name: string, stall?: string): (scene: Scene) => void {
  return (scene) => {
    const { primary, servers, stage } = scene;
    const end = { ...OF_MACHINES, ...OF_CALLS }[name]!(primary, stage, servers);
    // The clock of a stall starts with the first write that meets the fault.
    if (stall !== undefined) primary.open(0).send([["SET", `${PREFIX}first`, 1]]);
    assertServed(scene, primary);
    if (stall !== undefined) assertReported(stage, primary, stall);
    stage.time.run(stage.random.pick([0, 2000, stage.random.chance(0.1) ? MINUTES_MS : 0]));
    end();
  };
}

function ofReplica(name: string): (scene: Scene) => void {
  return (scene) => {
    const { replica, servers, stage } = scene;
    const end = { ...OF_MACHINES, ...OF_CALLS }[name]!(replica, stage, servers);
    assertStays(scene, 4 * TIMEOUT_MS);
    assertServed(scene, replica);
    end();
  };
}

const OUTAGES: Readonly<Record<string, (scene: Scene) => void>> = {
  "primary: hung disk": ofPrimary("hung disk", "disk"),
  "primary: failing disk": ofPrimary("failing disk", "aof-error"),
  "primary: full disk": ofPrimary("full disk", "aof-error"),
  "primary: kill": ofPrimary("kill"),
  "primary: pause": ofPrimary("pause"),
  "primary: broken heartbeats": ofPrimary("broken heartbeats"),
  "primary: silent heartbeats": ofPrimary("silent heartbeats"),
  "primary: blocked write"(scene) {
    const { primary } = scene;
    primary.open(0).send([["SET", `${PREFIX}first`, 1]]);
    primary.blockInWrite(400, () => assertServed(scene, primary));
  },
  "primary: slow disk"(scene) {
    const { primary, servers, stage } = scene;
    const end = OF_MACHINES["slow disk"]!(primary, stage, servers);
    assertStays(scene, 4 * TIMEOUT_MS);
    assert.equal(stallOf(primary), "none");
    end();
  },
  "replica: hung disk": ofReplica("hung disk"),
  "replica: failing disk": ofReplica("failing disk"),
  "replica: broken streams": ofReplica("broken streams"),
  "replica: silent streams": ofReplica("silent streams"),
  "replica: silent heartbeats": ofReplica("silent heartbeats"),
  "replica: refusing disk": ofReplica("refusing disk"),
  "all streams broken, and a kill"({ primary, readCopies, shard, stage }) {
    const mends = shard.filter((one) => one !== primary).map((one) => breakStreams(stage, one));
    stage.time.run(stage.random.float() * 20 * TIMEOUT_MS);
    readCopies();
    primary.kill();
    for (const mend of mends) mend();
    stage.time.run(4 * TIMEOUT_MS);
    primary.start();
  },
};

function deploy(stage: Stage, directives: Directives) {
  const mode = stage.random.pick(["cluster", "quorum", "scopes"]);
  stage.note(`=== ${mode}: ${JSON.stringify(directives)}`);
  if (mode === "cluster") {
    const all = {
      "cluster-enabled": "yes",
      "cluster-node-timeout": TIMEOUT_MS,
      "cluster-allow-reads-when-down": "yes",
      "cluster-allow-replica-migration": "no",
      ...directives,
    };
    const servers = [1, 2, 3, 4, 5].map(
      // The other two shards have no replicas.
      (n) => new SimServer(stage, n, n === 2 || n === 3 ? { ...all, "min-sync-replicas": 0 } : all),
    );
    found(stage, servers, () => 0);
    const unrest = (): string | null => unequalReplica(servers) ?? discord(servers);
    const shard = [servers[0]!, ...servers.slice(3)];
    return { servers, shard, unrest, rules: clusterRules(TIMEOUT_MS) };
  }
  const scopes = mode === "scopes" ? `${PREFIX}=n1|n2` : "";
  const servers = [1, 2, 3].map(
    (n) =>
      new SimServer(stage, n, { ...DIRECTIVES, ...directives, scopes, "quorum-node-id": `n${n}` }),
  );
  const [first, ...others] = servers;
  const unrest = (): string | null => {
    const [writer] = writersOf(servers, PREFIX);
    const isHome = writer !== undefined && (scopes === "" || writer === first);
    const unequal = others.map((other) => difference(first!, other)).find((one) => one !== null);
    return unlinked(servers) ?? unequal ?? (isHome ? null : "the writer is missing");
  };
  return { servers, shard: servers, unrest, rules: quorumRules(TIMEOUT_MS, 3) };
}

export function outagesWorld(stage: Stage): void {
  const { random, time } = stage;
  const isSync = random.chance(0.4);
  const durable = { appendonly: "yes", appendfsync: "always", "repl-timeout": 60 };
  const { rules, servers, shard, unrest } = deploy(stage, {
    ...durable,
    "min-sync-replicas": Number(isSync),
  });
  const isWell = (): string | null =>
    servers.every((one) => stallOf(one) === "none") ? null : "a stall";
  const rest = (): void => {
    stage.until(() => isWell() ?? unrest());
    // Long enough for the others to hear that all are well, and for the gap between two votes.
    time.run(3 * TIMEOUT_MS);
    stage.until(() => isWell() ?? unrest());
  };
  rest();
  const client = new SimClient(stage, {
    servers: shard,
    prefix: PREFIX,
    db: 0,
    replicas: 1,
    pauseMs: 300,
  });
  const survival = isSync
    ? new StrictSurvival(stage, [client])
    : new Survival(stage, [client], rules);
  const readCopies = (): void => survival.readCopies();
  const stopWatching = time.timers.every(50, () => {
    for (const one of shard)
      if (stallOf(one) !== "none") stage.count(`${one.name} ${stallOf(one)}`);
  });
  for (let round = 0; round < ROUNDS; round++) {
    time.run(random.below(1000));
    const name = random.pick(Object.keys(OUTAGES));
    const primary = writersOf(shard, PREFIX)[0] ?? assert.fail("a writer is lost without a fault");
    const replica = random.pick(shard.filter((one) => one !== primary));
    readCopies();
    stage.note(`=== ${name}; the primary is ${primary.name}, the replica ${replica.name}`);
    stage.count(name);
    OUTAGES[name]!({ stage, servers, shard, client, primary, replica, readCopies });
    stage.note("=== the outage is over");
    rest();
  }
  client.stop();
  stopWatching();
  stage.until(unrest);
  survival.stop();
  survival.check();
  checkHeaps(servers);
}

const STORMY: readonly ((stage: Stage) => void)[] = [
  clusterWorld,
  quorumWorld,
  scopesWorld,
  clusterStormWorld,
  quorumStormWorld,
  (stage) => clusterWorld(stage, { isOn: true }),
  (stage) => quorumWorld(stage, { isOn: true }),
  (stage) => scopesWorld(stage, { isOn: true }),
];

/** One of the other worlds, in which half of the faults are calls that fail or do not return. */
export function outageStormWorld(stage: Stage): void {
  stage.hasFaultyCalls = true;
  stage.random.pick(STORMY)(stage);
}
