/**
 * The only events are clean stops and starts: of any servers, at any times, under writes and
 * without `min-sync-replicas`. Signals may repeat, and clients may be slow. No acknowledged write
 * may be lost, and there are no excuses. Expired keys and fields must be gone too.
 *
 * In the end some servers stop for good, perhaps with stalled streams. The others have every write,
 * and must serve again.
 */
import assert from "node:assert/strict";
import { checkHeaps, difference, unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { checkExpiry } from "../nodes/expiry-check.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { addSlowClient } from "../nodes/slow-client.ts";
import type { Stage } from "../nodes/stage.ts";
import { discord, found } from "./cluster.ts";
import { DIRECTIVES, peersOf } from "./quorum.ts";

const SHORT_TIMEOUT_MS = 1000;
/** A hand-over, `shutdown-timeout`, and the files. */
const STOP_MS_MAX = 17_000;
/** What a slow client may add. */
const DRAIN_MS = 5000;
/** The share of seeds with the default timeouts. They have one round, since time costs CPU. */
const DEFAULT_TIMEOUTS = 0.2;
const ROUNDS = 3;
/** The share of rounds that follow one which is aimed at a writer. */
const AIMED = 0.5;

const PERSISTENCE: readonly Directives[] = [
  { appendonly: "yes", appendfsync: "always" },
  { appendonly: "yes", appendfsync: "everysec" },
  { appendonly: "no", save: "3600 1" },
];

/** The simulator's own defaults for these are shorter. */
const REPLICATION_DEFAULTS: Directives = { "repl-ping-replica-period": 10, "repl-timeout": 60 };

type Plan = {
  readonly servers: readonly SimServer[];
  readonly prefixes: readonly string[];
  /** The prefixes that are scopes with a fallback. */
  readonly scopes?: readonly string[];
  readonly timeoutMs: number;
  /** Why the servers do not agree yet, or null. */
  unrest(): string | null;
  /** The servers that hold the keys with this prefix, or can stand in for those that do. */
  copiesOf(prefix: string): readonly SimServer[];
  /** How many of them can go for good. */
  spareOf(copies: readonly SimServer[]): number;
};

class Operator {
  private readonly stage: Stage;
  private readonly servers: readonly SimServer[];
  private readonly timeoutMs: number;
  /** Long enough for an election without the servers that are down. */
  private readonly electionMs: number;
  /** When each server that was told to stop must have exited. */
  private readonly stopping = new Map<SimServer, number>();

  constructor(stage: Stage, { servers, timeoutMs }: Plan) {
    this.stage = stage;
    this.servers = servers;
    this.timeoutMs = timeoutMs;
    this.electionMs = timeoutMs + 2000;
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
    this.pass(random.pick([0, 300, this.electionMs, this.electionMs]) * random.float());
  }

  /** Restarts the owner of a scope while all members are in step. No election may be needed. */
  deploy(prefix: string): void {
    const { servers, stage } = this;
    // The owner must have heard of the copies.
    this.pass(600);
    stage.until(() => (writersOf(servers, prefix).length === 1 ? null : "nobody writes"));
    const [owner] = writersOf(servers, prefix);
    stage.note(`=== ${owner!.name}: SIGTERM for a deployment`);
    this.stopping.set(owner!, stage.time.nowMs + STOP_MS_MAX);
    owner!.terminate();
    this.awaitExit(owner!);
    assert.equal(writersOf(servers, prefix).length, 1, `${prefix} was not handed over`);
    stage.count("scope hand-overs");
    owner!.start();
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
    this.pass(2 * this.electionMs);
    if (writer) this.start(writer);
  }

  /**
   * `count` writers of the prefix stop for good, each as soon as it has taken over. If no client
   * writes, the other copies may be down meanwhile. Returns the servers that are left.
   */
  lastRound(
    prefix: string,
    copies: readonly SimServer[],
    count: number,
    isIdle: boolean,
  ): SimServer[] {
    const { servers, stage } = this;
    const { random } = stage;
    const gone: SimServer[] = [];
    let writer = writersOf(servers, prefix)[0];
    // In a quorum these would be the majority.
    const mayBeAbsent = isIdle && count === 1 && copies.length < servers.length;
    const absent = mayBeAbsent && random.chance(0.5) ? copies.filter((one) => one !== writer) : [];
    for (const server of absent) this.stop(server);
    for (const server of absent) this.awaitExit(server);
    if (isIdle && count === 1 && random.chance(0.4)) this.stallStreams(writer!);
    while (writer !== undefined && gone.length < count) {
      const elections = stage.elections.length;
      gone.push(writer);
      this.stop(writer);
      stage.count("never returns");
      const successor = (): SimServer | undefined =>
        copies.find(
          (one) =>
            !gone.includes(one) &&
            stage.elections.slice(elections).some(({ server }) => server === one),
        );
      for (let ms = 0; ms < 300 && gone.length < count && !successor(); ms++) this.pass(1);
      this.pass(random.float() * random.pick([0, 5, 200]));
      writer = successor();
    }
    for (const server of gone) this.awaitExit(server);
    const left = servers.filter((one) => !gone.includes(one));
    if (isIdle && random.chance(0.5)) {
      stage.count("restarts of the rest");
      // The last announcement is still on its way.
      this.pass(25);
      for (const server of left) this.stop(server, true);
      for (const server of left) this.awaitExit(server);
    }
    for (const server of left) if (server.phase === "down") server.start();
    return left;
  }

  /** Its followers miss what it logs from now on, which on an idle server is no write. */
  private stallStreams({ host, name }: SimServer): void {
    const { servers, stage } = this;
    stage.note(`=== ${name}: its streams stall`);
    stage.network.addFault({
      effect: "silence",
      strikes: ({ machine, remote }) =>
        remote === `${host}:${PORT}` && servers.includes(machine as SimServer),
    });
    this.pass(stage.random.below(1500));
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
    const longestMs = random.pick([0, 30, 600, 600, 2 * this.timeoutMs]);
    for (const [index, server] of order.entries()) {
      if (random.chance(share) && act(server))
        this.pass(random.float() * random.pick([longestMs, longestMs, 5]));
      if (index === early) this.pass(this.electionMs);
    }
  }

  /** With `isPlain`, the server neither hands over nor has a slow client. */
  private stop(server: SimServer, isPlain = false): boolean {
    const { stage } = this;
    const { random, time } = stage;
    if (server.phase === "down" || this.stopping.has(server)) return false;
    const hasSlowClient = !isPlain && random.chance(0.1);
    if (hasSlowClient) {
      stage.count("slow clients");
      addSlowClient(stage, server);
    }
    const handsOver = !isPlain && random.chance(0.7);
    const slow = hasSlowClient ? ", with a slow client" : "";
    stage.note(
      `=== ${server.name}: ${handsOver ? "SIGTERM" : "SHUTDOWN"} (${server.phase}${slow})`,
    );
    stage.count("stops");
    this.stopping.set(server, time.nowMs + STOP_MS_MAX + (hasSlowClient ? DRAIN_MS : 0));
    if (this.servers.every((one) => one.phase === "down" || this.stopping.has(one)))
      stage.count("stops of all");
    if (handsOver) server.terminate();
    else server.open(0).send([["SHUTDOWN"]]);
    if (!isPlain && random.chance(0.25)) this.signalAgain(server);
    return true;
  }

  private signalAgain(server: SimServer): void {
    const { stage } = this;
    const { node } = server;
    stage.time.after(stage.random.float() * stage.random.pick([2, 20, 300]), () => {
      if (server.node !== node) return;
      stage.note(`=== ${server.name}: another SIGTERM`);
      stage.count("repeated signals");
      server.terminate();
    });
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
    for (const [server, dueMs] of this.stopping) {
      if (server.hasExited) this.stopping.delete(server);
      else assert(time.nowMs < dueMs, `${server.name} does not stop`);
    }
  }
}

function judge(stage: Stage, client: SimClient, writer: SimServer): void {
  const { prefix } = client.plan;
  const numbers = client.writesOn(writer);
  for (const [number, { atMs, server }] of client.acknowledged) {
    const when = `${server.name} at ${stage.elapsed(atMs)}`;
    assert(numbers.has(number), `write ${number} of ${prefix} is lost, acknowledged by ${when}`);
    stage.count("judged writes");
  }
  client.check(writer);
}

function newClient(stage: Stage, { servers, timeoutMs }: Plan, prefix: string): SimClient {
  const pauseMs = timeoutMs > SHORT_TIMEOUT_MS ? 200 : 40;
  return new SimClient(stage, { servers, prefix, db: 0, replicas: 0, pauseMs });
}

function run(stage: Stage, plan: Plan): void {
  const { prefixes, servers, timeoutMs, unrest } = plan;
  const vacancy = (): string | null => {
    const prefix = prefixes.find((each) => writersOf(servers, each).length !== 1);
    return unlinked(servers) ?? (prefix === undefined ? null : `nobody writes ${prefix}`);
  };
  stage.until(() => vacancy() ?? unrest());
  const clients = prefixes.map((prefix) => newClient(stage, plan, prefix));
  const operator = new Operator(stage, plan);
  stage.time.run(300);
  if (plan.scopes?.length) operator.deploy(stage.random.pick(plan.scopes));
  // Such a server is often stopped while it loads or syncs.
  for (const { disk } of servers) if (stage.random.chance(0.15)) disk.state = "slow";
  if (timeoutMs > SHORT_TIMEOUT_MS) stage.count("default timeouts");
  for (let left = timeoutMs > SHORT_TIMEOUT_MS ? 1 : ROUNDS; left > 0; left--) {
    if (stage.random.chance(AIMED)) {
      const client = stage.random.pick(clients);
      const copies = plan.copiesOf(client.plan.prefix);
      operator.aimedRound(
        client,
        servers.filter((one) => !copies.includes(one)),
      );
    }
    operator.round(left === 1);
  }
  for (const { disk } of servers) disk.state = "sound";
  stage.until(vacancy);
  for (const client of clients) client.stop();
  stage.until(() => unrest() ?? vacancy());
  for (const client of clients) judge(stage, client, writersOf(servers, client.plan.prefix)[0]!);
  checkExpiry(stage, servers, prefixes[0]!, () => {
    stage.until(vacancy);
    return writersOf(servers, prefixes[0]!)[0]!;
  });
  stage.until(() => unrest() ?? vacancy());
  checkHeaps(servers);
  loseServers(stage, plan, operator, clients);
}

/** Every copy has every write when this begins. */
function loseServers(stage: Stage, plan: Plan, operator: Operator, earlier: SimClient[]): void {
  const { random } = stage;
  const prefix = random.pick(plan.prefixes);
  const copies = plan.copiesOf(prefix);
  const spare = plan.spareOf(copies);
  if (spare === 0) return;
  const count = random.pick([1, spare]);
  // A successor's writes may be on no other copy yet, so only a single server goes under writes.
  const late = count === 1 && random.chance(0.3) ? [newClient(stage, plan, `${prefix}late`)] : [];
  stage.time.run(late.length * 300);
  const left = operator.lastRound(prefix, copies, count, late.length === 0);
  const vacancy = (): string | null => {
    const vacant = plan.prefixes.find((each) => writersOf(left, each).length !== 1);
    return vacant === undefined
      ? null
      : `nobody serves ${vacant}, though a majority has every write`;
  };
  stage.until(vacancy);
  for (const client of late) client.stop();
  stage.time.run(100);
  stage.until(vacancy);
  for (const client of [...earlier, ...late])
    judge(stage, client, writersOf(left, client.plan.prefix)[0]!);
}

export function quorumStopsWorld(stage: Stage, scopes = ""): void {
  const { random } = stage;
  const size = random.pick(scopes === "" ? [2, 3, 3, 3, 4, 5, 5] : [3, 3, 5]);
  const numbers = Array.from({ length: size }, (_, index) => index + 1);
  const hasDefaults = random.chance(DEFAULT_TIMEOUTS);
  const timings = hasDefaults && {
    ...REPLICATION_DEFAULTS,
    "quorum-heartbeat-ms": 200,
    "quorum-down-after-ms": 5000,
    "quorum-election-timeout-ms": 3000,
  };
  const persistence = random.pick(PERSISTENCE);
  const shared: Directives = {
    ...DIRECTIVES,
    ...timings,
    ...persistence,
    "quorum-peers": peersOf(numbers),
  };
  // Such a member votes in scopes whose keys it does not have.
  const bystander = scopes !== "" && random.chance(0.4) ? random.pick(numbers) : 0;
  const servers = numbers.map((number) => {
    const own = { "quorum-node-id": `n${number}`, scopes };
    const follows = number === bystander && { "scope-follow": "none" };
    return new SimServer(stage, number, { ...shared, ...own, ...follows });
  });
  const [first, ...others] = servers.filter((_, index) => index + 1 !== bystander);
  run(stage, {
    servers,
    prefixes: scopes === "" ? ["x:"] : ["x:", "p:", "q:"],
    scopes: scopes === "" ? [] : ["p:", "q:"],
    timeoutMs: Number(shared["quorum-down-after-ms"]),
    unrest: () =>
      others.reduce<string | null>((reason, one) => reason ?? difference(first!, one), null),
    copiesOf: () => servers,
    // A scope has only one fallback.
    spareOf: () => (scopes === "" ? (size - 1) >> 1 : 1),
  });
}

export function scopesStopsWorld(stage: Stage): void {
  quorumStopsWorld(stage, "p:=n1|n2,q:=n3|n1");
}

export function clusterStopsWorld(stage: Stage): void {
  const { random } = stage;
  const hasDefaults = random.chance(DEFAULT_TIMEOUTS);
  const timeoutMs = hasDefaults ? 15_000 : SHORT_TIMEOUT_MS;
  const directives = {
    "cluster-enabled": "yes",
    "cluster-node-timeout": timeoutMs,
    "cluster-allow-reads-when-down": "yes",
    "cluster-allow-replica-migration": "no",
    "cluster-require-full-coverage": random.pick(["yes", "no"]),
    // With 0, a replica stands however old its data is.
    "cluster-replica-validity-factor": random.pick([0, 0, 10]),
    // With 1, a rewrite is due at most starts.
    "auto-aof-rewrite-min-size": random.pick([1, 64 << 20, 64 << 20]),
    ...(hasDefaults && REPLICATION_DEFAULTS),
    ...random.pick(PERSISTENCE),
  };
  const length = random.pick([4, 5, 5, 6, 7]);
  const servers = Array.from({ length }, (_, index) => new SimServer(stage, index + 1, directives));
  // From six nodes on, every shard has a replica and a writer.
  const prefixes = length < 6 ? ["{b}"] : ["{b}", "{c}", "{a}"];
  const shardOf = (index: number): number => (index < 3 || length >= 6 ? index % 3 : 0);
  if (length >= 6) stage.count("writers on every shard");
  found(stage, servers, (replica) => shardOf(replica + 3));
  run(stage, {
    ...{ servers, prefixes, timeoutMs },
    unrest: () => unequalReplica(servers) ?? discord(servers),
    copiesOf: (prefix) => servers.filter((_, index) => prefixes[shardOf(index)] === prefix),
    spareOf: (copies) => copies.length - 1,
  });
}
