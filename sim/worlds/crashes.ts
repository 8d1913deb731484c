/**
 * A quorum with the default timings, in which a crash costs a second, under the faults that look
 * like one. A member acknowledges no write once its successor has, even one that changes nothing,
 * and no write is lost that WAIT has counted on a majority. Pauses below the timeout and slow links
 * cause no election or error.
 */
import assert from "node:assert/strict";
import type { MemoryLink } from "../../src/testing/machine/memory-network.ts";
import { difference, writersOf } from "../nodes/checks.ts";
import type { Faults } from "../nodes/faults.ts";
import { type Console, PORT, SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { DIRECTIVES, peersOf } from "./quorum.ts";

const TIMEOUT_MS = 5000;
const PAUSE_MS = 80;
const ROUND_TRIP_MS = 400;
const PREFIX = "p:";

/** Resets and refuses the connections of a member to some others. Its clients go on. */
function resets(strikes: "all links" | "heartbeats", isOneWay: boolean): Faults[string] {
  return (server, stage, servers) => {
    const { network, random } = stage;
    const others = servers.filter((one) => one !== server && random.chance(0.85));
    const isBetween = (a: unknown, b: unknown): boolean =>
      a === server && others.includes(b as SimServer);
    const isStruck = ({ local, machine, peer, remote }: MemoryLink): boolean =>
      (isBetween(machine, peer.machine) || isBetween(peer.machine, machine)) &&
      (strikes === "all links" || ![local, remote].some((end) => end.endsWith(`:${PORT}`)));
    if (server.takesWrite(PREFIX)) stage.count("resets of a live primary");
    // In one direction, the member's own ends stay open, and hear nothing more.
    const struck = [...network.links].filter(
      (link) => isOneWay && link.machine === server && isStruck(link),
    );
    const heal = network.addFault({ effect: "silence", strikes: (link) => struck.includes(link) });
    for (const link of struck) link.peer.reset();
    const isNew = (link: MemoryLink): boolean =>
      !struck.includes(link) && !struck.includes(link.peer);
    const mend = network.addFault({
      effect: "reset",
      strikes: (one) => isStruck(one) && isNew(one),
    });
    return () => {
      mend();
      heal();
    };
  };
}

function slowLinks({ network }: Stage): () => void {
  const { delayMs } = network;
  network.delayMs = () => ROUND_TRIP_MS / 2;
  return () => (network.delayMs = delayMs);
}

const CALM: Faults = {
  pause(server) {
    server.pause();
    return () => server.resume();
  },
  "slow links": (_, stage) => slowLinks(stage),
};

const FAULTS: Faults = {
  ...CALM,
  kill(server) {
    server.kill();
    return () => server.start();
  },
  "kill and restart"(server, { random, time }) {
    server.kill();
    time.run(random.below(1200));
    server.start();
    return () => {};
  },
  /** The successor's first heartbeats are answered late. */
  "kill on slow links"(server, stage) {
    const end = slowLinks(stage);
    server.kill();
    return () => {
      end();
      server.start();
    };
  },
  resets: resets("all links", false),
  "resets of heartbeats": resets("heartbeats", false),
  "resets in one direction": resets("all links", true),
};

type Ledger = { readonly confirmed: string[]; readonly problems: string[]; stop(): void };

/** A client's requests for a new key, and the reply that acknowledges them. */
type Writes = { requests(key: string): (string | number)[][]; readonly acknowledgement: unknown };

const UNLOCK = "return redis.call('GET', KEYS[1]) and redis.call('DEL', KEYS[1]) or 0";

const WRITES_IN_VAIN: readonly Writes[] = [
  { requests: (key) => [["DEL", key]], acknowledgement: "0" },
  { requests: (key) => [["SET", key, 1, "XX"]], acknowledgement: null },
  { requests: (key) => [["BLPOP", key, 0.5]], acknowledgement: null },
  { requests: (key) => [["EVAL", `#!lua\n${UNLOCK}`, 1, key]], acknowledgement: "0" },
];

/** A client of each member writes all the time. A WAIT after a write adds its key to the ledger. */
function writeOnAll(
  stage: Stage,
  servers: readonly SimServer[],
  group: string,
  { acknowledgement, requests }: Writes,
  isOn: () => boolean,
): Ledger {
  const ledger = { confirmed: [] as string[], problems: [] as string[] };
  const lines = new Map<SimServer, { line: Console; start: number; key: string | null }>();
  const majority = servers.length >> 1;
  let latest = -1;
  const acknowledged = (server: SimServer): void => {
    const elections = stage.elections.filter((one) => one.group === group);
    const own = elections.findLastIndex((one) => one.server === server);
    // After a hand-over, the successor has the last writes.
    if (own < latest && elections[own + 1]!.cause === "failure")
      ledger.problems.push(`two writers: ${server.name} acknowledges a write after its successor`);
    latest = Math.max(latest, own);
    stage.count("writes");
  };
  const open = (server: SimServer): void => {
    const state = { line: server.open(0), start: server.starts, key: null as string | null };
    const { line } = state;
    let isTaken = false;
    lines.set(server, state);
    line.onReply = () => {
      for (const reply of line.values.splice(0)) {
        if (reply === acknowledgement) acknowledged(server);
        if (reply === "PONG") state.key = null;
        else if (isTaken && Number(reply) >= majority) ledger.confirmed.push(state.key!);
        if (/^-NOREPLICAS/.test(String(reply))) stage.count("errors");
        isTaken = reply === "OK";
      }
    };
  };
  const stop = stage.time.timers.every(PAUSE_MS, () => {
    for (const server of servers.filter(({ phase }) => phase === "running")) {
      const known = lines.get(server);
      const isClosed = known?.line.isEnded || known?.line.isDestroyed;
      if (isClosed) stage.count("errors");
      if (known?.start !== server.starts || isClosed) open(server);
      const state = lines.get(server)!;
      if (state.key !== null || !isOn()) continue;
      stage.count("requests");
      state.key = `${PREFIX}${stage.counts.get("requests")}`;
      state.line.send([...requests(state.key), ["PING"]]);
    }
  });
  return { ...ledger, stop };
}

export function crashesWorld(stage: Stage): void {
  const { random, time } = stage;
  const numbers = random.chance(0.3) ? [1, 2, 3, 4, 5] : [1, 2, 3];
  const group = random.pick(["", PREFIX]);
  const servers = numbers.map((number) => {
    const directives = {
      ...DIRECTIVES,
      "quorum-peers": peersOf(numbers),
      "quorum-node-id": `n${number}`,
      "quorum-heartbeat-ms": 200,
      "quorum-down-after-ms": TIMEOUT_MS,
      "quorum-election-timeout-ms": 3000,
      scopes: group && `${group}=n1|n2`,
    };
    return new SimServer(stage, number, directives, 1);
  });
  const recover = (): SimServer => {
    const inequality = (): string | null =>
      servers.reduce<string | null>((found, one) => found ?? difference(servers[0]!, one), null);
    stage.until(() => (writersOf(servers, PREFIX).length === 1 ? inequality() : "no one writer"));
    return writersOf(servers, PREFIX)[0] ?? recover();
  };
  recover();
  time.run(1000);
  const isCalm = random.chance(0.3);
  const faults = isCalm ? CALM : FAULTS;
  const before = stage.elections.length;
  // A change that waits for the lease holds up all later replies, which would hide a missing check.
  let changes = true;
  const set = (...more: (string | number)[][]): Writes => ({
    requests: (key) => [["SET", key, 1], ...more],
    acknowledgement: "OK",
  });
  const ledgers = [
    writeOnAll(stage, servers, group, set(), () => changes),
    writeOnAll(stage, servers, group, set(["WAIT", numbers.length >> 1, 2000]), () => changes),
    writeOnAll(stage, servers, group, random.pick(WRITES_IN_VAIN), () => true),
  ];
  for (let round = 0; round < 3; round++) {
    changes = random.chance(0.6);
    const name = random.pick(Object.keys(faults));
    const [writer = servers[0]!] = writersOf(servers, PREFIX);
    const server = random.chance(0.75) ? writer : random.pick(servers);
    const [beganMs, elections] = [time.nowMs, stage.elections.length];
    stage.note(`=== ${server.name}: ${name}`);
    const end = faults[name]!(server, stage, servers);
    time.run(300 + random.below(name === "pause" || isCalm ? 3700 : 7000));
    end();
    stage.note(`=== ${server.name} is left in peace`);
    const wonMs = stage.elections[elections]?.atMs ?? Number.POSITIVE_INFINITY;
    if (wonMs - beganMs < TIMEOUT_MS / 2) stage.count("early elections");
    time.run(isCalm ? 1000 : 1000 + random.below(7000));
  }
  for (const { problems, stop } of ledgers) {
    stop();
    assert.equal(problems.length, 0, problems[0]);
  }
  const writer = recover();
  for (const key of ledgers[1]!.confirmed)
    assert.equal(writer.ask("GET", key), "1", `${key} is lost`);
  if (!isCalm) return;
  stage.count("calm runs");
  assert.deepEqual([stage.elections.length, stage.counts.get("errors")], [before, undefined]);
}
