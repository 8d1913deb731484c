/**
 * Static members, with or without scopes. No key ever has two writers, no election loses a
 * write that it could have kept, and in the end all have the same data.
 */
import assert from "node:assert/strict";
import { checkHeaps, difference, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import {
  type Fault,
  inflict,
  nothing,
  OF_MACHINES,
  OF_MEMBERS,
  OF_NETWORKS,
  OF_PROCESSES,
} from "../nodes/faults.ts";
import { publishEverywhere } from "../nodes/publishers.ts";
import { type Directives, PORT, SimServer } from "../nodes/server.ts";
import { threadsFor } from "../nodes/slow-reads.ts";
import type { Stage } from "../nodes/stage.ts";
import { StrictSurvival, type SyncMode, sparing } from "../nodes/strict-survival.ts";
import { quorumRules, Survival } from "../nodes/survival.ts";
import { writeEverywhere } from "../nodes/table-writer.ts";

const NUMBERS = [1, 2, 3];
const TIMEOUT_MS = 1000;
const SCOPES_MOST = 20;
export const DIRECTIVES: Directives = {
  "quorum-peers": peersOf(NUMBERS),
  "quorum-heartbeat-ms": 100,
  "quorum-down-after-ms": TIMEOUT_MS,
  "quorum-election-timeout-ms": 500,
  "quorum-secret": "secret",
  appendonly: "yes",
  appendfsync: "always",
};

export function peersOf(numbers: readonly number[]): string {
  return numbers.map((number) => `n${number}@10.0.0.${number}:${PORT}`).join(",");
}

export function quorumWorld(stage: Stage, sync?: SyncMode): void {
  run(stage, "", ["x:"], sync);
}

export function scopesWorld(stage: Stage, sync?: SyncMode): void {
  // One scope for all keys is replicated as a whole.
  if (sync && stage.random.chance(0.1)) run(stage, "=n1|n2", [""], sync);
  else {
    const { random } = stage;
    const count = random.pick([1, 2, 2, 3, 5, 1 + random.below(SCOPES_MOST)]);
    // Clients write three scopes at most. The others share their streams, and fail over with them.
    const prefixes = Array.from({ length: count }, (_, n) => ["p:", "q:", "r:"][n] ?? `s${n}:`);
    const owners = ["n1|n2", "n3|n1", "n1|n3", "n2|n3"];
    const scopes = prefixes.map((one, n) => `${one}=${n === 0 ? owners[0] : random.pick(owners)}`);
    run(stage, scopes.join(), ["x:", ...prefixes.slice(0, 3)], sync);
  }
}

/** Each server runs by itself first, and one of them may get data. Returns that one. */
function runAlone(
  stage: Stage,
  servers: readonly SimServer[],
  prefixes: readonly string[],
): SimServer | null {
  const founder = stage.random.chance(0.3) ? stage.random.pick(servers) : null;
  stage.until(() => unlinked(servers));
  for (const prefix of prefixes) founder?.ask("SET", `${prefix}old`, 1);
  for (const server of servers) server.kill();
  return founder;
}

function handOver(prefixes: readonly string[]): Fault {
  return (server, stage, servers) => {
    const prefix = stage.random.pick(prefixes);
    const [writer] = writersOf(servers, prefix);
    const request =
      prefix === "x:"
        ? ["FAILOVER", "TO", server.host, PORT, "TIMEOUT", 2000]
        : ["MOVE-SCOPE", prefix, "FROM", writer?.name ?? "", "TO", server.name, "ASYNC"];
    stage.note(`    ${request.join(" ")}: ${writer?.ask(...request)}`);
    return nothing;
  };
}

function run(stage: Stage, scopes: string, prefixes: readonly string[], sync?: SyncMode): void {
  const { random } = stage;
  const numbers = random.chance(0.4) ? [1, 2, 3, 4, 5] : NUMBERS;
  const needed = numbers === NUMBERS ? 1 : random.pick([1, 2]);
  const alone = { appendonly: "yes", appendfsync: "always" };
  const servers = numbers.map((number) => new SimServer(stage, number, alone, threadsFor(stage)));
  const founder = runAlone(stage, servers, prefixes);
  const appendfsync = random.pick(["always", "everysec"]);
  for (const server of servers) {
    const own = { "quorum-node-id": server.name, "min-sync-replicas": sync?.isOn ? needed : 0 };
    server.directives = {
      ...DIRECTIVES,
      "quorum-peers": peersOf(numbers),
      appendfsync,
      scopes,
      // An election awaits a slow command only so long, and `Survival` excuses no loss for one.
      ...(!sync && { "repl-timeout": 15 }),
      ...own,
    };
    server.start();
  }
  const vacancy = (): string | null => {
    const prefix = prefixes.find((each) => writersOf(servers, each).length === 0);
    return unlinked(servers) ?? (prefix === undefined ? null : `nobody writes ${prefix}`);
  };
  const inequality = (): string | null =>
    servers
      .slice(1)
      .reduce<string | null>((found, one) => found ?? difference(servers[0]!, one), null);
  const recover = (): void => stage.until(() => inequality() ?? vacancy());
  recover();
  for (const prefix of founder === null ? [] : prefixes) {
    for (const server of servers)
      assert.equal(server.ask("GET", `${prefix}old`), "1", `the data of ${founder!.name} is lost`);
  }
  const clients = prefixes.map(
    (prefix, index) =>
      new SimClient(stage, { servers, prefix, db: index % 2, replicas: 1, pauseMs: 150 }),
  );
  const isLossless = random.chance(0.2);
  const isCalm = isLossless || random.chance(0.15);
  const survival = sync
    ? new StrictSurvival(stage, clients)
    : new Survival(stage, clients, quorumRules(TIMEOUT_MS, numbers.length, isLossless));
  const stopWriting =
    isCalm || random.chance(0.5) ? nothing : writeEverywhere(stage, servers, prefixes);
  const checkMessages = prefixes.length > 1 ? publishEverywhere(stage, servers) : nothing;
  stage.time.run(1000);
  const all = { ...OF_MACHINES, ...OF_NETWORKS, ...OF_MEMBERS, "hand-over": handOver(prefixes) };
  inflict(stage, servers, {
    faults: sync ? sparing(all, needed) : isLossless ? OF_PROCESSES : all,
    clients,
    rounds: isCalm ? 4 : 7,
    longestMs: random.pick([600, 3000, 3000]),
    recover: isCalm ? recover : null,
    beforeFault: () => survival.readCopies(),
  });
  stopWriting();
  checkMessages();
  for (const client of clients) client.stop();
  recover();
  survival.stop();
  survival.check();
  checkHeaps(servers);
}
