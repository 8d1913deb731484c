/**
 * Three static members, with or without scopes. No key ever has two writers, and in the end all
 * have the same data. Where faults come one at a time, no write is lost that WAIT has confirmed.
 */
import { checkHeaps, difference, unlinked, watchWriters, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { type Fault, inflict, nothing, OF_MACHINES, OF_NETWORKS } from "../nodes/faults.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";

const NUMBERS = [1, 2, 3];
export const DIRECTIVES: Directives = {
  "quorum-peers": NUMBERS.map((number) => `n${number}@10.0.0.${number}:${PORT}`).join(","),
  "quorum-heartbeat-ms": 100,
  "quorum-down-after-ms": 1000,
  "quorum-election-timeout-ms": 500,
  "quorum-secret": "secret",
  appendonly: "yes",
  appendfsync: "always",
};

export function quorumWorld(stage: Stage): void {
  run(stage, "", ["x:"]);
}

export function scopesWorld(stage: Stage): void {
  run(stage, "p:=n1|n2,q:=n3|n1", ["x:", "p:", "q:"]);
}

function run(stage: Stage, scopes: string, prefixes: readonly string[]): void {
  const servers = NUMBERS.map(
    (number) =>
      new SimServer(stage, number, { ...DIRECTIVES, scopes, "quorum-node-id": `n${number}` }),
  );
  const vacancy = (): string | null => {
    const prefix = prefixes.find((each) => writersOf(servers, each).length === 0);
    return unlinked(servers) ?? (prefix === undefined ? null : `nobody writes ${prefix}`);
  };
  const inequality = (): string | null =>
    difference(servers[0]!, servers[1]!) ?? difference(servers[0]!, servers[2]!);
  const recover = (): void => stage.until(() => inequality() ?? vacancy());
  const handOver: Fault = (server) => {
    const prefix = stage.random.pick(prefixes);
    const [writer] = writersOf(servers, prefix);
    const request =
      prefix === "x:"
        ? ["FAILOVER", "TO", server.host, PORT, "TIMEOUT", 2000]
        : ["MOVE-SCOPE", prefix, "FROM", writer?.name ?? "", "TO", server.name, "ASYNC"];
    stage.note(`    ${request.join(" ")}: ${writer?.ask(...request)}`);
    return nothing;
  };
  const stopWatching = watchWriters(stage, servers, prefixes);
  recover();
  const clients = prefixes.map(
    (prefix, index) =>
      new SimClient(stage, { servers, prefix, db: index % 2, replicas: 1, pauseMs: 150 }),
  );
  const isCalm = stage.random.chance(0.5);
  const faults = { ...OF_MACHINES, ...OF_NETWORKS, "hand-over": handOver };
  inflict(stage, servers, {
    faults,
    rounds: isCalm ? 4 : 7,
    longestMs: 3000,
    recover: isCalm ? recover : null,
  });
  for (const client of clients) client.stop();
  recover();
  stopWatching();
  for (const client of clients) {
    if (!isCalm) client.forgiveSince(0);
    client.check(servers[0]!);
  }
  checkHeaps(servers);
}
