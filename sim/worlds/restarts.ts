/**
 * Faults around the start of a node, for the storms: clients and expiries keep a node without a
 * role busy, and machines wake from a sleep.
 */
import { writersOf } from "../nodes/checks.ts";
import { type Fault, type Faults, nothing, OF_MACHINES, OF_MEMBERS } from "../nodes/faults.ts";
import type { SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";

/** Long, so that the log grows by more than a storm writes. */
const KEYS = Array.from({ length: 20 }, (_, n) => `{b}${"k".repeat(2000)}${n}`);
const MESSAGE = "m".repeat(40_000);

function start(server: SimServer, { time }: Stage): void {
  server.start();
  for (let ms = 0; ms < 1000 && server.phase === "loading"; ms += 5) time.run(5);
}

/**
 * It dies with stale caches and with keys that are about to expire. It returns while the primary
 * restarts, and clients use it at once.
 */
const busyStart: Fault = (server, stage, servers) => {
  const { random, time } = stage;
  const [writer] = writersOf(servers, "{b}");
  for (const key of KEYS) {
    writer?.askWithin(0, ["SET", key, 1, "PX", 500]);
    writer?.askWithin(0, ["PFADD", `${key}:count`, random.u32()]);
  }
  time.run(20);
  server.ask("SAVE");
  time.run(random.below(400));
  server.kill();
  time.run(random.below(600));
  for (const one of writersOf(servers, "{b}")) restart(one, stage);
  start(server, stage);
  server.askWithin(0, ["PUBLISH", "events", MESSAGE]);
  for (const key of KEYS) server.askWithin(0, ["PFCOUNT", `${key}:count`]);
  time.run(random.below(300));
  const restarts = server.phase === "running" && random.chance(0.5);
  return restarts ? OF_MEMBERS["restart"]!(server, stage, servers) : nothing;
};

function restart(server: SimServer, stage: Stage): void {
  server.kill();
  start(server, stage);
}

/** Its links come back a moment after the machine does. */
const sleep: Fault = (server, stage, servers) => {
  const isServer = (machine: unknown): boolean => servers.includes(machine as SimServer);
  const heal = stage.cut(
    (from, to) => (from === server || to === server) && isServer(from) && isServer(to),
  );
  const wake = server.sleep();
  return () => {
    wake();
    stage.time.run(stage.random.below(200));
    heal();
  };
};

export const OF_RESTARTS: Faults = { "busy start": busyStart, sleep, kill: OF_MACHINES["kill"]! };
