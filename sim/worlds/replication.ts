/**
 * A primary and two replicas, side by side or in a chain, through faults that overlap and an
 * operator who promotes another one. In the end all three have the same data, and so have their
 * files.
 */
import { checkHeaps, unequalReplica, unlinked } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import {
  type Fault,
  type Faults,
  inflict,
  nothing,
  OF_MACHINES,
  OF_NETWORKS,
} from "../nodes/faults.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";

/** Commands at a bad moment. None of them may cost an acknowledged write. */
const OF_OPERATORS: Faults = {
  shutdown(server) {
    server.ask("SHUTDOWN");
    return () => {
      server.kill();
      server.start();
    };
  },
  "aborted shutdown"(server, { random, time }) {
    server.askWithin(random.below(10), ["SHUTDOWN", "SAVE"]);
    server.ask("SHUTDOWN", "ABORT");
    time.run(1000);
    if (server.phase === "down") server.start();
    return nothing;
  },
  "full sync": says("DEBUG CHANGE-REPL-ID", "CLIENT KILL TYPE replica"),
  "swap twice": says("MULTI", "SWAPDB 0 1", "SWAPDB 0 1", "EXEC"),
  "client pause": says("CLIENT PAUSE 300 WRITE"),
  reload: says("DEBUG RELOAD"),
};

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
    save: random.pick(["", "1 1"]),
  };
  const servers = [1, 2, 3].map((number) => new SimServer(stage, number, directives));
  const arrange = (): SimServer => {
    stage.until(() =>
      servers.every((server) => server.phase === "running" && server.ask("PING") === "PONG")
        ? null
        : "not all serve",
    );
    const first = random.pick(servers);
    const [second, third] = servers.filter((server) => server !== first);
    follow(stage, first, null);
    follow(stage, second!, first);
    follow(stage, third!, random.pick([first, second!]));
    return first;
  };
  let primary = arrange();
  const clients = [0, 1].map(
    (db) => new SimClient(stage, { servers, prefix: `c${db}:`, db, replicas: 0, pauseMs: 80 }),
  );
  const weather = {
    faults: { ...OF_MACHINES, ...OF_NETWORKS, ...OF_OPERATORS },
    rounds: 3,
    longestMs: random.pick([500, 500, 4000]),
    recover: null,
  };
  inflict(stage, servers, weather);
  const isPromoted = random.chance(0.5);
  if (isPromoted) primary = arrange();
  inflict(stage, servers, { ...weather, rounds: random.below(3) });
  stage.until(() => unlinked(servers));
  for (const client of clients) client.stop();
  stage.until(() => unequalReplica(servers));
  for (const client of clients) {
    if (isPromoted || !isLogged || directives.appendfsync !== "always") client.forgiveSince(0);
    client.check(primary);
  }
  checkHeaps(servers);
  if (isLogged) checkFiles(stage, random.pick(servers));
  for (const event of stage.events)
    if (event.includes("Successful partial")) stage.count("partial resyncs");
}

function follow(stage: Stage, server: SimServer, primary: SimServer | null): void {
  const place = primary === null ? "" : `${primary.host} ${PORT}`;
  stage.note(`=== ${server.name} follows ${primary?.name ?? "nobody"}`);
  server.directives = { ...server.directives, replicaof: place };
  server.ask("REPLICAOF", ...(place || "NO ONE").split(" "));
}

/** A server that starts alone from its files has what it had. */
function checkFiles(stage: Stage, server: SimServer): void {
  // Longer than a clock jump keeps a key alive, and than a failed rewrite waits.
  stage.time.run(12_000);
  const digest = server.ask("DEBUG", "DIGEST");
  server.cutPower();
  server.directives = { ...server.directives, replicaof: "" };
  server.start();
  stage.until(() =>
    server.ask("DEBUG", "DIGEST") === digest ? null : `the files of ${server.name} lack data`,
  );
}
