/**
 * The only events are clean stops and starts: of any servers, at any times, under writes and
 * without `min-sync-replicas`. No acknowledged write may be lost, and there are no excuses. In the
 * end, expired keys and fields must be gone too.
 */
import assert from "node:assert/strict";
import { checkHeaps, difference, unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { checkExpiry } from "../nodes/expiry-check.ts";
import { type Directives, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { discord, found } from "./cluster.ts";
import { DIRECTIVES, peersOf } from "./quorum.ts";

const TIMEOUT_MS = 1000;
/** Long enough for an election without the servers that are down. */
const ELECTION_MS = 3000;
/** A hand-over, `shutdown-timeout`, and the files. */
const STOP_MS_MAX = 17_000;
const ROUNDS = 3;
/** The share of rounds that follow one which is aimed at a writer. */
const AIMED = 0.5;

const PERSISTENCE: readonly Directives[] = [
  { appendonly: "yes", appendfsync: "always" },
  { appendonly: "yes", appendfsync: "everysec" },
  { appendonly: "no", save: "3600 1" },
];

class Operator {
  private readonly stage: Stage;
  private readonly servers: readonly SimServer[];
  /** When each running server was told to stop. */
  private readonly stopping = new Map<SimServer, number>();

  constructor(stage: Stage, servers: readonly SimServer[]) {
    this.stage = stage;
    this.servers = servers;
  }

  /** Stops some or all servers, and starts some or all, each in any order and at any pace. */
  round(isLast: boolean): void {
    const { random } = this.stage;
    const order = this.shuffled();
    this.inTurn(order, random.pick([0.5, 1, 1]), -1, (server) => this.stop(server));
    // The last servers to stop have the most data. They are apt to miss an election.
    const early = random.pick([
      -1,
      random.below(order.length),
      order.length >> 1,
      order.length - 2,
    ]);
    const share = isLast ? 1 : random.pick([0.7, 1]);
    const starts = random.chance(0.7) ? order : this.shuffled();
    this.inTurn(starts, share, early, (server) => this.start(server));
    this.pass(random.pick([0, 300, ELECTION_MS, ELECTION_MS]) * random.float());
  }

  /**
   * The most dangerous order. The writer goes on while the others stop, and stops last. They return
   * first, and have time for an election. `voters` hold no copy, and mostly keep running.
   */
  aimedRound(client: SimClient, voters: readonly SimServer[]): void {
    const { stage, servers } = this;
    const { random } = stage;
    const writers = (): SimServer[] => writersOf(servers, client.plan.prefix);
    for (const server of this.shuffled()) this.start(server);
    stage.until(() => unlinked(servers) ?? (writers().length === 1 ? null : "nobody writes"));
    const idleAt = client.acknowledged.size;
    stage.until(() => (client.acknowledged.size > idleAt ? null : "the client does not write"));
    const [writer] = writers();
    const others = this.shuffled().filter((one) => one !== writer);
    const copies = others.filter((one) => !voters.includes(one));
    const order = [
      ...copies,
      ...others.filter((one) => voters.includes(one) && random.chance(0.3)),
    ];
    const before = client.acknowledged.size;
    for (const server of [...order, ...(writer ? [writer] : [])]) {
      this.stop(server);
      if (random.chance(0.8)) this.awaitExit(server);
      this.pass(50 + random.below(300));
    }
    if (client.acknowledged.size > before) stage.count("stale starts");
    for (const server of order) this.start(server);
    this.pass(2 * ELECTION_MS);
    if (writer) this.start(writer);
  }

  private shuffled(): SimServer[] {
    const { random } = this.stage;
    const left = [...this.servers];
    return this.servers.map(() => left.splice(random.below(left.length), 1)[0]!);
  }

  /** There is time for an election after the server with the index `early`. */
  private inTurn(
    order: readonly SimServer[],
    share: number,
    early: number,
    act: (server: SimServer) => boolean,
  ): void {
    const { random } = this.stage;
    const longestMs = random.pick([0, 30, 600, 600, 2 * TIMEOUT_MS]);
    for (const [index, server] of order.entries()) {
      if (random.chance(share) && act(server))
        this.pass(random.float() * random.pick([longestMs, longestMs, 5]));
      if (index === early) this.pass(ELECTION_MS);
    }
  }

  private stop(server: SimServer): boolean {
    const { stage } = this;
    if (server.phase === "down" || this.stopping.has(server)) return false;
    const handsOver = stage.random.chance(0.7);
    stage.note(`=== ${server.name}: ${handsOver ? "SIGTERM" : "SHUTDOWN"} (${server.phase})`);
    stage.count("stops");
    this.stopping.set(server, stage.time.nowMs);
    if (this.servers.every((one) => one.phase === "down" || this.stopping.has(one)))
      stage.count("stops of all");
    if (handsOver) server.terminate();
    else server.open(0).send([["SHUTDOWN"]]);
    return true;
  }

  private start(server: SimServer): boolean {
    const { random } = this.stage;
    this.awaitExit(server);
    if (server.phase !== "down") return false;
    this.stage.note(`=== ${server.name}: start`);
    server.start();
    if (!random.chance(0.1)) return true;
    this.pass(random.float() * random.pick([2, 200]));
    this.stop(server);
    return this.start(server);
  }

  private awaitExit(server: SimServer): void {
    while (this.stopping.has(server)) this.pass(10);
  }

  private pass(ms: number): void {
    const { time } = this.stage;
    time.run(ms);
    for (const [server, sinceMs] of this.stopping) {
      if (server.hasExited) this.stopping.delete(server);
      else assert(time.nowMs - sinceMs < STOP_MS_MAX, `${server.name} does not stop`);
    }
  }
}

function run(
  stage: Stage,
  servers: readonly SimServer[],
  prefixes: readonly string[],
  unrest: () => string | null,
  voters: readonly SimServer[] = [],
): void {
  const vacancy = (): string | null => {
    const prefix = prefixes.find((each) => writersOf(servers, each).length !== 1);
    return unlinked(servers) ?? (prefix === undefined ? null : `nobody writes ${prefix}`);
  };
  stage.until(() => vacancy() ?? unrest());
  const clients = prefixes.map(
    (prefix) => new SimClient(stage, { servers, prefix, db: 0, replicas: 0, pauseMs: 40 }),
  );
  const operator = new Operator(stage, servers);
  stage.time.run(300);
  // Such a server is often stopped while it loads or syncs.
  for (const { disk } of servers) if (stage.random.chance(0.15)) disk.state = "slow";
  for (let round = 1; round <= ROUNDS; round++) {
    if (stage.random.chance(AIMED)) operator.aimedRound(stage.random.pick(clients), voters);
    operator.round(round === ROUNDS);
  }
  for (const { disk } of servers) disk.state = "sound";
  stage.until(vacancy);
  for (const client of clients) client.stop();
  stage.until(() => unrest() ?? vacancy());
  for (const client of clients) {
    const { prefix } = client.plan;
    const writer = writersOf(servers, prefix)[0]!;
    const numbers = client.writesOn(writer);
    for (const [number, { atMs, server }] of client.acknowledged) {
      const when = `${server.name} at ${stage.elapsed(atMs)}`;
      assert(numbers.has(number), `write ${number} of ${prefix} is lost, acknowledged by ${when}`);
      stage.count("judged writes");
    }
    client.check(writer);
  }
  checkExpiry(stage, servers, prefixes[0]!, () => {
    stage.until(vacancy);
    return writersOf(servers, prefixes[0]!)[0]!;
  });
  stage.until(unrest);
  checkHeaps(servers);
}

export function quorumStopsWorld(stage: Stage, scopes = ""): void {
  const { random } = stage;
  const size = random.pick(scopes === "" ? [2, 3, 3, 3, 4, 5, 5] : [3, 3, 5]);
  const numbers = Array.from({ length: size }, (_, index) => index + 1);
  const shared = { ...DIRECTIVES, ...random.pick(PERSISTENCE), "quorum-peers": peersOf(numbers) };
  // Such a member votes in scopes whose keys it does not have.
  const bystander = scopes !== "" && random.chance(0.4) ? random.pick(numbers) : 0;
  const servers = numbers.map((number) => {
    const own = { "quorum-node-id": `n${number}`, scopes };
    const follows = number === bystander && { "scope-follow": "none" };
    return new SimServer(stage, number, { ...shared, ...own, ...follows });
  });
  const [first, ...others] = servers.filter((_, index) => index + 1 !== bystander);
  const unrest = (): string | null =>
    others.reduce<string | null>((reason, one) => reason ?? difference(first!, one), null);
  run(stage, servers, scopes === "" ? ["x:"] : ["x:", "p:", "q:"], unrest);
}

export function scopesStopsWorld(stage: Stage): void {
  quorumStopsWorld(stage, "p:=n1|n2,q:=n3|n1");
}

export function clusterStopsWorld(stage: Stage): void {
  const { random } = stage;
  const directives = {
    "cluster-enabled": "yes",
    "cluster-node-timeout": TIMEOUT_MS,
    "cluster-allow-reads-when-down": "yes",
    "cluster-allow-replica-migration": "no",
    "cluster-require-full-coverage": random.pick(["yes", "no"]),
    // With 0, a replica stands however old its data is.
    "cluster-replica-validity-factor": random.pick([0, 0, 0, 10]),
    ...random.pick(PERSISTENCE),
  };
  const servers = Array.from(
    { length: random.pick([4, 5]) },
    (_, index) => new SimServer(stage, index + 1, directives),
  );
  found(stage, servers, () => 0);
  run(
    stage,
    servers,
    ["{b}"],
    () => unequalReplica(servers) ?? discord(servers),
    servers.slice(1, 3),
  );
}
