/**
 * Many faults among the copies of one dataset, each aimed at a step of the election or the sync
 * that the last one has caused. The rule is that of `Survival`, with any kind of files.
 */
import { checkHeaps, difference, unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import {
  drawKinds,
  type Faults,
  nothing,
  OF_CALLS,
  OF_MACHINES,
  OF_MEMBERS,
  OF_NETWORKS,
} from "../nodes/faults.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { clusterRules, quorumRules, Survival, type SurvivalRules } from "../nodes/survival.ts";
import { discord, found } from "./cluster.ts";
import { peersOf, DIRECTIVES as QUORUM } from "./quorum.ts";

const PREFIX = "{b}";
const ROUNDS = 14;
/** Some storms begin with a calm, after which the snapshots are too old to be elected. */
const AGING_MS = 15_000;
const STEP = /failed|vote|won|taken over|elect|resync|sync:|loaded|is up|is a replica|writes/i;
const FILES: readonly Directives[] = [
  { appendonly: "yes", appendfsync: "always" },
  { appendonly: "yes", appendfsync: "everysec" },
  { appendonly: "no", save: "3 1" },
  { appendonly: "no", save: "3600 1" },
  { appendonly: "no", save: "" },
];
/** The default. It bounds the wait for a busy or loading copy, which `Survival` does not excuse. */
const PATIENT: Directives = { "repl-timeout": 60 };
export const FAULTS: Faults = {
  ...OF_MACHINES,
  ...OF_NETWORKS,
  ...OF_MEMBERS,
  "slow start"(server, stage) {
    const { directives } = server;
    server.kill();
    server.directives = { ...directives, "key-load-delay": 1e9 };
    server.start();
    server.directives = directives;
    stage.time.run(stage.random.below(3000));
    return () => void server.ask("CONFIG", "SET", "key-load-delay", 0);
  },
};

type Storm = {
  readonly servers: readonly SimServer[];
  /** Those that hold the dataset. */
  readonly victims: readonly SimServer[];
  readonly faults: Faults;
  readonly rules: SurvivalRules;
  /** Null once the servers are at rest. */
  unrest(): string | null;
};

export function clusterStormWorld(stage: Stage, faults: Faults = FAULTS): void {
  const { random } = stage;
  const timeoutMs = random.pick([1000, 1000, 3000, 7000]);
  const limitsAge = random.chance(0.5);
  const directives = {
    "cluster-enabled": "yes",
    "cluster-node-timeout": timeoutMs,
    "cluster-allow-reads-when-down": "yes",
    ...(!limitsAge && { "cluster-replica-validity-factor": 0 }),
    "cluster-allow-replica-migration": "no",
    ...PATIENT,
    "failover-on-crash": random.pick(["yes", "yes", "no"]),
    ...random.pick(FILES),
  };
  const length = random.pick([4, 5, 5, 6]);
  const servers = Array.from({ length }, (_, n) => new SimServer(stage, n + 1, directives));
  found(stage, servers, () => 0);
  const failover = (server: SimServer): (() => void) => {
    server.ask("CLUSTER", "FAILOVER");
    return nothing;
  };
  run(stage, {
    servers,
    victims: [servers[0]!, ...servers.slice(3)],
    faults: { ...faults, failover },
    rules: {
      ...clusterRules(timeoutMs),
      ...(!limitsAge && { lossMsMax: Number.POSITIVE_INFINITY }),
    },
    unrest: () => unlinked(servers) ?? unequalReplica(servers) ?? discord(servers),
  });
}

export function quorumStormWorld(stage: Stage, faults: Faults = FAULTS): void {
  const numbers = stage.random.chance(0.4) ? [1, 2, 3, 4, 5] : [1, 2, 3];
  const directives = {
    ...QUORUM,
    ...PATIENT,
    ...stage.random.pick(FILES),
    "quorum-peers": peersOf(numbers),
  };
  const servers = numbers.map(
    (n) => new SimServer(stage, n, { ...directives, "quorum-node-id": `n${n}` }),
  );
  const [first, ...others] = servers;
  run(stage, {
    servers,
    victims: servers,
    faults,
    rules: quorumRules(Number(QUORUM["quorum-down-after-ms"]), numbers.length),
    unrest: () =>
      unlinked(servers) ??
      others.map((other) => difference(first!, other)).find((one) => one !== null) ??
      (writersOf(servers, PREFIX).length === 0 ? "nobody writes" : null),
  });
}

function run(stage: Stage, storm: Storm): void {
  const { random } = stage;
  const { rules, servers, unrest, victims } = storm;
  const faults = { ...storm.faults, ...OF_CALLS };
  stage.until(unrest);
  const plan = { servers: victims, prefix: PREFIX, db: 0, replicas: 1, pauseMs: 150 };
  const client = new SimClient(stage, plan);
  const survival = new Survival(stage, [client], rules);
  const names = drawKinds(stage, storm.faults, 2 + random.below(4));
  const ends = new Map<SimServer, () => void>();
  const end = (server: SimServer): void => {
    if (!ends.has(server)) return;
    stage.note(`=== ${server.name} is left in peace`);
    ends.get(server)!();
    ends.delete(server);
  };
  if (rules.lossMsMax < AGING_MS && random.chance(0.25)) {
    stage.count("old snapshots");
    for (const server of victims) server.ask("SAVE");
    stage.time.run(AGING_MS);
    survival.readCopies();
    if (random.chance(0.5)) crashAll(stage, storm);
  }
  for (let round = 0; round < ROUNDS; round++) {
    awaitSteps(stage, rules.timeoutMs);
    const [writer] = random.chance(0.4) ? writersOf(victims, PREFIX) : [];
    const server = writer ?? random.pick(victims);
    if (ends.has(server)) end(server);
    else if (server.phase === "running") {
      const name = random.pick([...names, "kill"]);
      survival.readCopies();
      stage.note(`=== ${server.name}: ${name}`);
      stage.count(name);
      ends.set(server, faults[name]!(server, stage, servers));
    }
  }
  for (const server of victims) end(server);
  client.stop();
  stage.until(unrest);
  survival.stop();
  survival.check();
  checkHeaps(servers);
}

/** The writer starts last, once the others have had time for an election. */
function crashAll(stage: Stage, { rules, victims }: Storm): void {
  const [writer] = writersOf(victims, PREFIX);
  stage.note("=== all crash");
  stage.count("crash of all");
  for (const server of victims) server.kill();
  for (const server of victims) if (server !== writer) server.start();
  stage.time.run(4 * rules.timeoutMs);
  writer?.start();
}

/** Lets time pass until the servers have logged a few steps, or for a while. */
function awaitSteps({ events, random, time }: Stage, timeoutMs: number): void {
  const endMs = time.nowMs + random.float() * random.pick([300, 3000, 3 * timeoutMs]);
  let left = random.chance(0.3) ? Number.POSITIVE_INFINITY : 1 + random.below(6);
  for (let seen = events.length; left > 0 && time.nowMs < endMs; time.run(2))
    for (; seen < events.length; seen++) if (STEP.test(events[seen]!)) left--;
}
