/**
 * A primary and two replicas, side by side or in a chain, through faults that overlap and an
 * operator who promotes another one. In the end all three have the same data, and so have their
 * files.
 *
 * Nobody is elected here, and replicas follow whatever their primary comes back with. So an
 * acknowledged write may vanish only with the primary's own copies of it, or if the operator
 * promotes a replica that lacks it.
 */
import { fieldOf } from "../../src/testing/exchange.ts";
import { checkHeaps, unequalReplica, unlinked } from "../nodes/checks.ts";
import { REPLY_MS, SimClient } from "../nodes/client.ts";
import {
  type Fault,
  type Faults,
  inflict,
  nothing,
  OF_MACHINES,
  OF_NETWORKS,
} from "../nodes/faults.ts";
import { checkSnapshots, pressOnMemory } from "../nodes/pressure.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { threadsFor } from "../nodes/slow-reads.ts";
import type { Stage } from "../nodes/stage.ts";
import { writeEverything } from "../nodes/table-writer.ts";

/** A second, the tick that notices its end, and two syncs of a slow disk. */
const EVERYSEC_LOSS_MS = 1700;

/** Commands at a bad moment. None of them may cost an acknowledged write. */
const OF_OPERATORS: Faults = {
  shutdown(server) {
    server.ask("SHUTDOWN");
    return () => restart(server);
  },
  "aborted shutdown"(server, { random, time }) {
    server.askWithin(random.below(10), ["SHUTDOWN", "SAVE"]);
    const isAborted = server.ask("SHUTDOWN", "ABORT") === "OK";
    time.run(1000);
    if (server.phase === "down") server.start();
    // The abort may come before the shutdown, which may then still wait for a script or a replica.
    else if (!isAborted && (server.isStalled || isShuttingDown(server)))
      return () => restart(server);
    return nothing;
  },
  "full sync": says("DEBUG CHANGE-REPL-ID", "CLIENT KILL TYPE replica"),
  "swap twice": says("MULTI", "SWAPDB 0 1", "SWAPDB 0 1", "EXEC"),
  "client pause": says("CLIENT PAUSE 300 WRITE"),
  reload: says("DEBUG RELOAD"),
};

function isShuttingDown(server: SimServer): boolean {
  return server.node?.servers[0]?.context.isFrozen === true;
}

function restart(server: SimServer): void {
  server.kill();
  server.start();
}

function says(...commands: string[]): Fault {
  return (server) => {
    for (const command of commands) if (server.ask(...command.split(" ")) === undefined) break;
    return nothing;
  };
}

export function replicationWorld(stage: Stage): void {
  const { random } = stage;
  const isLogged = random.chance(0.6);
  const directives = {
    appendonly: isLogged ? "yes" : "no",
    appendfsync: random.pick(["always", "everysec"]),
    "repl-backlog-size": random.pick([16 << 10, 1 << 20]),
    "repl-diskless-sync": random.pick(["yes", "no"]),
    "repl-diskless-load": random.pick(["disabled", "on-empty-db", "swapdb"]),
    "rdb-key-save-delay": random.pick([0, 5000]),
    "key-load-delay": random.pick([0, 20_000]),
    databases: 5,
    save: random.pick(["", "1 1"]),
  };
  const servers = [1, 2, 3].map((n) => new SimServer(stage, n, directives, threadsFor(stage)));
  stage.until(() => notServing(servers));
  let primary = random.pick(servers);
  const clients = [0, 1].map(
    (db) => new SimClient(stage, { servers, prefix: `c${db}:`, db, replicas: 0, pauseMs: 80 }),
  );
  const attach = (): void => {
    arrange(stage, servers, primary);
    stage.time.run(random.below(100));
  };
  // The first replica may come while a script runs that has begun without a journal.
  if (primary.threads > 1) clients[0]!.writeSlowly(primary, attach);
  else attach();
  const stopWriting = writeEverything(stage, 2, () => primary);
  const stopPressing = random.chance(0.3) ? pressOnMemory(stage, [3, 4], () => primary) : null;
  for (const server of servers) {
    server.onDown = (isPowerCut) => {
      if (server === primary) forgiveDestroyed(stage, server, isPowerCut, clients);
    };
  }
  const weather = {
    faults: { ...OF_MACHINES, ...OF_NETWORKS, ...OF_OPERATORS },
    clients,
    rounds: 3,
    longestMs: random.pick([500, 500, 4000]),
    recover: null,
  };
  inflict(stage, servers, weather);
  if (random.chance(0.5)) primary = promote(stage, servers, clients);
  inflict(stage, servers, { ...weather, rounds: random.below(3) });
  stage.until(() => unlinked(servers));
  if (stopPressing !== null) checkSnapshots(stage, primary);
  stopPressing?.();
  stopWriting();
  for (const client of clients) client.stop();
  stage.until(() => unequalReplica(servers));
  for (const client of clients) client.check(primary);
  checkHeaps(servers);
  if (isLogged) checkFiles(stage, servers);
  for (const event of stage.events)
    if (event.includes("Successful partial")) stage.count("partial resyncs");
}

/** A replica that loads beside its old data answers PING, but refuses REPLICAOF. */
function notServing(servers: readonly SimServer[]): string | null {
  const serves = (server: SimServer): boolean =>
    server.phase === "running" &&
    server.ask("PING") === "PONG" &&
    fieldOf(server.ask("INFO", "persistence"), "async_loading") === "0";
  return servers.every(serves) ? null : "not all serve";
}

/** Makes `first` the primary, with the others beside each other or in a chain. */
function arrange(stage: Stage, servers: readonly SimServer[], first: SimServer): void {
  const [second, third] = servers.filter((server) => server !== first);
  follow(stage, first, null);
  follow(stage, second!, first);
  follow(stage, third!, stage.random.pick([first, second!]));
}

/** Makes any server the primary. */
function promote(
  stage: Stage,
  servers: readonly SimServer[],
  clients: readonly SimClient[],
): SimServer {
  stage.until(() => notServing(servers));
  const first = stage.random.pick(servers);
  const isPromoted = first.replication("role") !== "master";
  const copies = clients.map((client) => client.writesOn(first));
  const wasWhole = first.replication("master_sync_in_progress") !== "1";
  arrange(stage, servers, first);
  if (!isPromoted) return first;
  const atMs = stage.time.nowMs;
  // The old primary's last replies are still on their way.
  stage.time.run(REPLY_MS);
  for (const [i, client] of clients.entries()) {
    const numbers = new Set([...(wasWhole ? copies[i]! : []), ...client.writesOn(first)]);
    client.forgivePromotion(first, atMs, numbers);
  }
  // What a replica has applied is safe in its own file only after this.
  if (first.directives["appendonly"] === "yes")
    stage.until(() => (String(first.ask("WAITAOF", 1, 0, 100)).startsWith("1") ? null : "no file"));
  return first;
}

/** The primary goes down: forgives the writes that its files do not promise to keep. */
function forgiveDestroyed(
  { time }: Stage,
  { directives, hasExited }: SimServer,
  isPowerCut: boolean,
  clients: readonly SimClient[],
): void {
  const isLogged = directives["appendonly"] === "yes";
  if (isLogged && !(isPowerCut && directives["appendfsync"] === "everysec")) return;
  if (hasExited && directives["save"] !== "") return;
  const sinceMs = isLogged ? time.nowMs - EVERYSEC_LOSS_MS : 0;
  for (const client of clients) client.forgiveCrash(sinceMs);
}

function follow(stage: Stage, server: SimServer, primary: SimServer | null): void {
  const place = primary === null ? "" : `${primary.host} ${PORT}`;
  stage.note(`=== ${server.name} follows ${primary?.name ?? "nobody"}`);
  server.directives = { ...server.directives, replicaof: place };
  server.ask("REPLICAOF", ...(place || "NO ONE").split(" "));
}

/** A server that starts alone from its files has what it had. */
function checkFiles(stage: Stage, servers: readonly SimServer[]): void {
  const server = stage.random.pick(servers);
  // Longer than a clock jump keeps a key alive, and than a failed rewrite waits.
  stage.time.run(12_000);
  for (const one of servers) one.stoppedAtMs = server.unixMs;
  stage.time.run(2000);
  const digest = server.ask("DEBUG", "DIGEST");
  server.cutPower();
  server.directives = { ...server.directives, replicaof: "" };
  server.start();
  stage.until(() =>
    server.ask("DEBUG", "DIGEST") === digest ? null : `the files of ${server.name} lack data`,
  );
}
