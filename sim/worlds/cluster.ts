/**
 * Three primaries with one or two replicas each. No slot ever has two writers, no election loses a
 * write that it could have kept, and in the end all nodes agree.
 */
import assert from "node:assert/strict";
import { SLOTS } from "../../src/limits.ts";
import { slotOf } from "../../src/testing/dataset.ts";
import { fieldOf } from "../../src/testing/exchange.ts";
import { checkHeaps, unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import {
  type Fault,
  type Faults,
  inflict,
  nothing,
  OF_MACHINES,
  OF_MEMBERS,
  OF_NETWORKS,
  OF_PROCESSES,
} from "../nodes/faults.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { threadsFor } from "../nodes/slow-reads.ts";
import type { Stage } from "../nodes/stage.ts";
import { StrictSurvival, type SyncMode, sparing } from "../nodes/strict-survival.ts";
import { clusterRules, Survival } from "../nodes/survival.ts";
import { writeEverywhere } from "../nodes/table-writer.ts";

/** One in the slots of each primary. */
const PREFIXES = ["{b}", "{c}", "{a}"];
const TIMEOUT_MS = 1000;
const DIRECTIVES = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": TIMEOUT_MS,
  "cluster-allow-reads-when-down": "yes",
  appendonly: "yes",
};

const OF_OPERATORS: Faults = {
  failover(server) {
    server.ask("CLUSTER", "FAILOVER");
    return nothing;
  },
  move(server, stage) {
    const slot = slotOf(stage.random.pick(PREFIXES));
    stage.note(`    slot ${slot}: ${server.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)}`);
    return nothing;
  },
};

/** Strikes one end of a slot move around its hand-over. */
function duringMove(fault: Fault): Fault {
  return (server, stage, servers) => {
    const head = servers.find(({ host }) => host === server.replication("master_host")) ?? server;
    const others = servers.filter((one) => one !== head && one.replication("role") === "master");
    const prefix = stage.random.pick(PREFIXES);
    const slot = slotOf(prefix);
    const isSource = head.takesWrite(`${prefix}probe`) && others.length > 0;
    const dest = isSource ? stage.random.pick(others) : head;
    stage.note(
      `    slot ${slot} to ${dest.name}: ${dest.ask("CLUSTER", "MIGRATION", "IMPORT", slot, slot)}`,
    );
    const stateOf = (): string => String(dest.ask("CLUSTER", "MIGRATION", "STATUS", "ALL"));
    // A stalled node takes a second for each question that it does not answer.
    const endMs = stage.time.nowMs + 5 * TIMEOUT_MS;
    for (let ms = 0; ms < 400 && stage.time.nowMs < endMs; ms += 2) {
      if (/wait-stream-eof|takeover/.test(stateOf())) break;
      stage.time.run(2);
    }
    stage.time.run(stage.random.float() * stage.random.pick([5, 30, 100]));
    return server.phase === "running" ? fault(server, stage, servers) : nothing;
  };
}

const OF_MOVES: Faults = {
  "kill in a move": duringMove(OF_MACHINES["kill"]!),
  "pause in a move": duringMove(OF_MACHINES["pause"]!),
  "busy in a move": duringMove(OF_MEMBERS["busy first thread"]!),
  "cut in a move": duringMove(OF_NETWORKS["cut"]!),
};

export function clusterWorld(stage: Stage, sync?: SyncMode): void {
  const { random } = stage;
  const directives = { ...DIRECTIVES, appendfsync: random.pick(["always", "everysec"]) };
  const length = random.pick(sync ? [6, 7, 7, 7, 8] : [6, 7, 7]);
  const servers = Array.from({ length }, (_, index) => {
    // Of eight nodes, the first shard has four.
    const needed = length === 8 && (index % 3 === 0 || index === 7) ? 2 : 1;
    const own = { ...directives, "min-sync-replicas": sync?.isOn ? needed : 0 };
    return new SimServer(stage, index + 1, own, threadsFor(stage));
  });
  const recover = (): void => stage.until(() => unlinked(servers) ?? discord(servers));
  found(stage, servers);
  recover();
  const clients = PREFIXES.map(
    (prefix) => new SimClient(stage, { servers, prefix, db: 0, replicas: 1, pauseMs: 150 }),
  );
  const isLossless = random.chance(0.2);
  const isCalm = isLossless || random.chance(0.15);
  const survival = sync
    ? new StrictSurvival(stage, clients)
    : new Survival(stage, clients, clusterRules(TIMEOUT_MS, isLossless));
  const stopWriting = random.chance(0.3) ? writeEverywhere(stage, servers, PREFIXES) : nothing;
  // Faults that meet in one shard are the ones that leave stale copies at an election.
  const shard = servers.filter((_, index) => index % 3 === 0);
  const all = { ...OF_MACHINES, ...OF_NETWORKS, ...OF_MEMBERS, ...OF_OPERATORS };
  const chosen = random.pick([all, { ...all, ...OF_MOVES }, OF_MOVES]);
  inflict(stage, servers, {
    faults: sync ? sparing(chosen, 1) : isLossless ? OF_PROCESSES : chosen,
    clients,
    victims: random.pick([servers, shard]),
    rounds: isCalm ? 4 : 7,
    longestMs: random.pick([600, 3500]),
    recover: isCalm ? recover : null,
    beforeFault: () => survival.readCopies(),
  });
  recover();
  stopWriting();
  for (const client of clients) client.stop();
  stage.until(() => unequalReplica(servers) ?? discord(servers));
  survival.stop();
  survival.check();
  checkHeaps(servers);
}

/** The first three become primaries; `primaryOf` tells which of them the nth replica follows. */
export function found(
  stage: Stage,
  servers: readonly SimServer[],
  primaryOf: (replica: number) => number = (replica) => (replica < 3 ? replica : 0),
): void {
  const first = (index: number): number => Math.round((index * SLOTS) / 3);
  stage.until(() => unlinked(servers));
  for (const [index, server] of servers.entries()) {
    assert.equal(server.ask("CLUSTER", "SET-CONFIG-EPOCH", index + 1), "OK");
    if (index < 3) server.ask("CLUSTER", "ADDSLOTSRANGE", first(index), first(index + 1) - 1);
    if (index > 0) server.ask("CLUSTER", "MEET", servers[0]!.host, PORT);
  }
  for (const [index, server] of servers.slice(3).entries()) {
    const id = String(servers[primaryOf(index)]!.ask("CLUSTER", "MYID"));
    stage.until(() =>
      server.ask("CLUSTER", "REPLICATE", id) === "OK" ? null : "they do not meet",
    );
  }
}

/** Null if all nodes serve, see the same roles and slots, and suspect nobody. */
export function discord(servers: readonly SimServer[]): string | null {
  const views = new Set<string>();
  for (const server of servers) {
    if (fieldOf(server.ask("CLUSTER", "INFO"), "cluster_state") !== "ok")
      return `${server.name} is down`;
    const table = String(server.ask("CLUSTER", "NODES"));
    if (/fail|handshake|\[/.test(table)) return `${server.name} sees\n${table}`;
    const rows = table.split("\n").map((line) => line.split(" "));
    views.add(
      rows
        .map((row) => `${row[0]} ${row[3]} ${row.slice(8)}`)
        .sort()
        .join("\n"),
    );
  }
  if (views.size > 1) return `the nodes disagree:${[...views].join("\n")}`;
  return PREFIXES.every((prefix) => writersOf(servers, prefix).length === 1)
    ? null
    : "a slot has no writer";
}
