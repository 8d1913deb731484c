/**
 * A quorum with `min-sync-replicas 1` whose members crash again and again, and take longer to write
 * the base of a log than to elect a primary. In the end all crash, and the primary loses its files.
 * No write may be lost.
 */
import { writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { StrictSurvival } from "../nodes/strict-survival.ts";
import { DIRECTIVES } from "./quorum.ts";

const ROUNDS = 4;

export function slowBasesWorld(stage: Stage): void {
  const { random, time } = stage;
  const directives = {
    ...DIRECTIVES,
    "min-sync-replicas": 1,
    "repl-timeout": 60,
    appendfsync: random.pick(["always", "everysec"]),
  };
  const servers = [1, 2, 3].map(
    (n) => new SimServer(stage, n, { ...directives, "quorum-node-id": `n${n}` }),
  );
  const client = new SimClient(stage, { servers, prefix: "x:", db: 0, replicas: 1, pauseMs: 150 });
  const survival = new StrictSurvival(stage, [client]);
  const delayKeys = (server: SimServer, ms: number): void =>
    void server.askWithin(0, ["CONFIG", "SET", "rdb-key-save-delay", ms * 1000]);
  // The snapshots of full syncs stay quick.
  const stopSlowing = time.timers.every(100, () => {
    for (const server of servers) {
      const { files, replication } = server.node?.servers[0]?.context ?? {};
      delayKeys(server, replication?.primary || files?.isLogWhole === false ? 2000 : 0);
    }
  });
  for (let round = 0; round < ROUNDS; round++) {
    time.run(1500 + random.below(2500));
    const victims = random.chance(0.3) ? servers : servers.filter(() => random.chance(0.5));
    stage.note(`=== kill: ${victims.map(({ name }) => name)}`);
    for (const server of victims) server.kill();
    time.run(random.below(500));
    for (const server of victims) server.start();
  }
  stage.until(() => (writersOf(servers, "x:").length > 0 ? null : "nobody writes"));
  time.run(500);
  const [writer] = writersOf(servers, "x:");
  stage.note(`=== all are killed, and ${writer?.name} loses its files`);
  for (const server of servers) server.kill();
  writer?.disk.erase((path) => /\.(rdb|aof|manifest)$/.test(path));
  for (const server of servers) server.start();
  stopSlowing();
  time.run(500);
  for (const server of servers) delayKeys(server, 0);
  time.run(3000);
  client.stop();
  survival.stop();
  survival.check();
}
