/** What can go wrong with a machine. Each fault begins at once and returns what ends it. */
import type { LinkFault, Machine, MemoryLink } from "../../src/testing/machine/memory-network.ts";
import { writersOf } from "./checks.ts";
import type { SimClient } from "./client.ts";
import type { FaultyDisk } from "./disk.ts";
import { PORT, type SimServer } from "./server.ts";
import { causeShortages } from "./shortages.ts";
import { withinReads } from "./slow-reads.ts";
import type { Stage } from "./stage.ts";

export type Fault = (server: SimServer, stage: Stage, servers: readonly SimServer[]) => () => void;
export type Faults = Readonly<Record<string, Fault>>;

export function nothing(): void {}

function diskIs(state: FaultyDisk["state"]): Fault {
  return ({ disk }) => {
    disk.state = state;
    return () => (disk.state = "sound");
  };
}

/** Cuts between the server and some or all of the others. Clients still reach everybody. */
function cut(isOut: boolean, isIn: boolean): Fault {
  return (server, stage, servers) => {
    const share = stage.random.pick([0.5, 1]);
    const others: Machine[] = servers.filter(
      (other) => other !== server && stage.random.chance(share),
    );
    stage.note(`    with ${others.map(({ host }) => host)}`);
    return stage.cut(
      (from, to) =>
        (isOut && from === server && others.includes(to)) ||
        (isIn && to === server && others.includes(from)),
    );
  };
}

/** A wall clock steps either way by seconds, minutes, hours or days, and later steps back. */
const CLOCK_SCALES = [1, 60, 3600, 86_400];

export const OF_MACHINES: Faults = {
  kill(server) {
    server.kill();
    return () => server.start();
  },
  "power cut"(server) {
    server.cutPower();
    return () => server.start();
  },
  pause(server) {
    server.pause();
    return () => server.resume();
  },
  "clock jump"(server, { random }) {
    const ms = random.below(10_000) - 5000;
    server.skewMs = ms * CLOCK_SCALES[ms & 3]!;
    return () => (server.skewMs = 0);
  },
  "slow disk": diskIs("slow"),
  "full disk": diskIs("full"),
  rewrite(server, { random }) {
    server.ask(random.pick(["BGSAVE", "BGREWRITEAOF"]));
    return nothing;
  },
};

export const OF_NETWORKS: Faults = {
  cut: cut(true, true),
  mute: cut(true, false),
  deaf: cut(false, true),
  split(server, stage, servers) {
    const side: Machine[] = servers.filter((other) => other === server || stage.random.chance(0.3));
    const isServer = (machine: Machine): boolean => servers.includes(machine as SimServer);
    stage.note(`    with ${side.map(({ host }) => host)}`);
    return stage.cut(
      (from, to) => isServer(from) && isServer(to) && side.includes(from) !== side.includes(to),
    );
  },
  reset(server, { network }) {
    for (const link of network.links) if (link.machine === server) link.reset();
    return nothing;
  },
};

/** Resets the connections between two machines, and refuses new ones. */
export function firewall({ network }: Stage, one: Machine, other: Machine): () => void {
  const isBetween = (a: Machine, b: Machine): boolean =>
    (a === one && b === other) || (a === other && b === one);
  network.isRefused = isBetween;
  for (const link of network.links) if (isBetween(link.machine, link.peer.machine)) link.reset();
  return () => {
    if (network.isRefused === isBetween) network.isRefused = () => false;
  };
}

/**
 * Breaks the replication links and feeds from the other servers to this one, while heartbeats and
 * clients still get through. Returns the function that mends them.
 */
export function breakStreams(
  { network }: Stage,
  server: SimServer,
  effect: LinkFault["effect"] = "reset",
): () => void {
  const strikes = ({ machine, remote }: MemoryLink): boolean =>
    machine === server && remote.endsWith(`:${PORT}`);
  return network.addFault({ effect, strikes });
}

/** The reverse: only the cluster bus, or the links of a quorum, between this server and others. */
function breakHeartbeats(effect: LinkFault["effect"]): Fault {
  return (server, stage, servers) => {
    const isMembers = (a: Machine, b: Machine): boolean =>
      a === server && servers.includes(b as SimServer);
    const strikes = ({ local, machine, peer, remote }: MemoryLink): boolean =>
      isMembers(machine, peer.machine) && ![local, remote].some((end) => end.endsWith(`:${PORT}`));
    const mend = stage.network.addFault({ effect, strikes });
    stage.unheard.add(isMembers);
    return () => {
      stage.unheard.delete(isMembers);
      mend();
    };
  };
}

/** For servers that elect each other. */
export const OF_MEMBERS: Faults = {
  restart(server, stage) {
    server.askWithin(0, ["SHUTDOWN"]);
    // A shutdown may wait for replicas, or refuse.
    for (let ms = 0; ms < 1500 && server.phase !== "down"; ms += 10) stage.time.run(10);
    server.kill();
    return () => server.start();
  },
  "kill and start"(server, { random, time }) {
    server.kill();
    time.run(random.below(100));
    server.start();
    return nothing;
  },
  "loss of the data files"(server, { random, time }) {
    server.kill();
    server.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
    time.run(random.below(100));
    server.start();
    return nothing;
  },
  "return to an earlier log"(server, { random, time }) {
    server.kill();
    server.cutLog((_, size) => random.below(size + 1));
    time.run(random.below(100));
    server.start();
    return nothing;
  },
  "busy first thread": (server) => server.occupyFirstThread(),
  firewall(server, stage, servers) {
    const other = stage.random.pick(servers.filter((one) => one !== server));
    stage.note(`    with ${other.host}`);
    return firewall(stage, server, other);
  },
};

/** Calls to the outside that fail or do not return, while the others go on. */
export const OF_CALLS: Faults = {
  "failing disk": diskIs("failing"),
  "refusing disk": diskIs("refusing"),
  "hung disk": diskIs("hung"),
  "blocked write"(server, { random, time }) {
    const ms = random.float() * 4000;
    if (!server.isStalled) server.blockInWrite(400, () => time.run(ms));
    return nothing;
  },
  "broken streams": (server, stage) => breakStreams(stage, server),
  "silent streams": (server, stage) => breakStreams(stage, server, "silence"),
  "broken heartbeats": breakHeartbeats("reset"),
  "silent heartbeats": breakHeartbeats("silence"),
};

/** One at a time, these lose no acknowledged write at all. */
export const OF_PROCESSES: Faults = {
  kill: OF_MACHINES["kill"]!,
  restart: OF_MEMBERS["restart"]!,
  "kill and start": OF_MEMBERS["kill and start"]!,
};

/** Longer than a node timeout. */
const STALL_MS = 1600;

export type Weather = {
  readonly faults: Faults;
  /** The servers that faults strike; all by default. */
  readonly victims?: readonly SimServer[];
  /** Some faults happen while a script of one of these, or a read of its keys, stands still. */
  readonly clients?: readonly SimClient[];
  readonly rounds: number;
  readonly longestMs: number;
  /** Waits for the servers to recover after each fault. Null lets faults overlap. */
  readonly recover: (() => void) | null;
  beforeFault?(): void;
};

/** The names of so many faults and, if the stage has them, of as many from `OF_CALLS`. */
export function drawKinds(stage: Stage, faults: Faults, length: number): string[] {
  return (stage.hasFaultyCalls ? [faults, OF_CALLS] : [faults]).flatMap((kinds) =>
    Array.from({ length }, () => stage.random.pick(Object.keys(kinds))),
  );
}

/** Draws faults, from a few kinds only so that rare combinations run pure, and ends them all. */
export function inflict(stage: Stage, servers: readonly SimServer[], weather: Weather): void {
  const { random, time } = stage;
  const { clients = [], victims = servers } = weather;
  const names = drawKinds(stage, weather.faults, 2 + random.below(5));
  const faults = { ...weather.faults, ...OF_CALLS };
  const ends = new Map<SimServer, () => void>();
  const end = (server: SimServer): void => {
    if (!ends.has(server)) return;
    stage.note(`=== ${server.name} is left in peace`);
    ends.get(server)!();
    ends.delete(server);
  };
  const strike = (server: SimServer): void => {
    const name = random.pick(names);
    end(server);
    stage.until(() => (server.phase === "running" ? null : `${server.name} is ${server.phase}`));
    time.run(random.below(200));
    withinScript(stage, servers, clients, (isStalled) => {
      weather.beforeFault?.();
      stage.note(`=== ${server.name}: ${name}`);
      stage.count(name);
      ends.set(server, faults[name]!(server, stage, servers));
      const longestMs = isStalled ? STALL_MS : weather.longestMs;
      time.run(random.float() * random.pick([30, longestMs, longestMs]));
      // A script cannot go on in a process that is stopped.
      if ((isStalled || server.isStalled) && server.phase === "paused") end(server);
    });
  };
  const endShortages = stage.hasShortages ? causeShortages(stage, servers) : nothing;
  for (let round = 0; round < weather.rounds; round++) {
    const server = random.pick(victims);
    let afterReadsMs = 0;
    withinReads(stage, clients, (isHeldUp) => {
      strike(server);
      if (!isHeldUp) return;
      // The reads outlast the fault, or meet another one, or end first.
      if (random.chance(0.3)) end(server);
      if (weather.recover === null && random.chance(0.4)) strike(random.pick(victims));
      afterReadsMs = random.float() * random.pick([30, weather.longestMs]);
    });
    if (afterReadsMs > 0) time.run(afterReadsMs);
    end(weather.recover === null ? random.pick(victims) : server);
    weather.recover?.();
  }
  endShortages();
  for (const server of servers) end(server);
}

/** Now and then, `run` happens in the middle of a script on a server with several threads. */
function withinScript(
  { random }: Stage,
  servers: readonly SimServer[],
  clients: readonly SimClient[],
  run: (isStalled: boolean) => void,
): void {
  const client = clients.length > 0 && random.chance(0.4) ? random.pick(clients) : null;
  const [writer] = client === null ? [] : writersOf(servers, client.plan.prefix);
  if (writer === undefined || writer.threads === 1 || writer.isStalled) run(false);
  else client!.writeSlowly(writer, () => run(true));
}
