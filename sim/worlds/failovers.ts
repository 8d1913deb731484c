/**
 * A shard with `min-sync-replicas 1` and two replicas loses its primary again and again. The other
 * worlds soon end each fault; here it lasts until a replica serves, while the rest stutters.
 */
import { unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { SimServer } from "../nodes/server.ts";
import type { Stage } from "../nodes/stage.ts";
import { StrictSurvival } from "../nodes/strict-survival.ts";
import { discord, found } from "./cluster.ts";

const TIMEOUT_MS = 1000;
const FAILOVERS = 4;

export function failoversWorld(stage: Stage): void {
  const { random, time } = stage;
  const servers = [1, 2, 3, 4, 5].map(
    (number) =>
      new SimServer(stage, number, {
        "cluster-enabled": "yes",
        "cluster-node-timeout": TIMEOUT_MS,
        "cluster-allow-replica-migration": "no",
        appendonly: "yes",
        appendfsync: random.pick(["always", "everysec"]),
        "repl-backlog-size": random.pick([16 << 10, 1 << 20]),
        "repl-timeout": random.pick([3, 60]),
        "min-sync-replicas": number === 2 || number === 3 ? 0 : 1,
      }),
  );
  const shard = [servers[0]!, servers[3]!, servers[4]!];
  const counted = (): string | null =>
    shard.some((server) => server.replication("sync_replicas") === "2")
      ? null
      : "one does not count";
  const recover = (): void => stage.until(() => unlinked(servers) ?? discord(servers) ?? counted());
  found(stage, servers, () => 0);
  recover();
  const client = new SimClient(stage, {
    servers: shard,
    prefix: "{b}",
    db: 0,
    replicas: 1,
    pauseMs: 150,
  });
  const survival = new StrictSurvival(stage, [client]);
  for (let round = 0; round < FAILOVERS; round++) {
    const old = writersOf(shard, "{b}")[0]!;
    const isDeaf = random.chance(0.5);
    const others = servers.filter((server) => server !== old);
    stage.note(`=== ${old.name} is ${isDeaf ? "cut off" : "mute"}`);
    const repair = stage.cut(
      (from, to) => from !== client && to !== client && (from === old || (isDeaf && to === old)),
    );
    time.run(random.below(500));
    if (random.chance(0.3)) old.kill();
    stutter(stage, others);
    stage.until(() => (writersOf(others, "{b}").length > 0 ? null : "no replica takes over"));
    repair();
    if (old.phase === "down") old.start();
    stutter(stage, servers);
    recover();
  }
  client.stop();
  stage.until(() => unequalReplica(servers) ?? discord(servers));
  survival.stop();
  survival.check();
}

/** As on a machine that is overloaded, servers stand still and their disks are slow. */
function stutter(stage: Stage, servers: readonly SimServer[]): void {
  const { random, time } = stage;
  for (let left = random.below(8); left > 0; left--) {
    const server = random.pick(servers);
    time.run(random.below(400));
    if (server.phase !== "running") continue;
    const ms = random.below(random.pick([200, 1.5 * TIMEOUT_MS]));
    stage.note(`=== ${server.name} stutters for ${ms} ms`);
    if (random.chance(0.3)) server.disk.state = "slow";
    else server.pause();
    time.run(ms);
    server.disk.state = "sound";
    server.resume();
  }
}
