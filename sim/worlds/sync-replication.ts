/**
 * A primary with `min-sync-replicas` and plain replicas. The primary is lost in the middle of other
 * faults, and an operator promotes the replica with the greatest offset. No write is lost that was
 * acknowledged or shown.
 */
import { unequalReplica, unlinked, writersOf } from "../nodes/checks.ts";
import { SimClient } from "../nodes/client.ts";
import { type Faults, inflict, OF_MACHINES, OF_MEMBERS, OF_NETWORKS } from "../nodes/faults.ts";
import { PORT, SimServer } from "../nodes/server.ts";
import { threadsFor, withinReads } from "../nodes/slow-reads.ts";
import type { Stage } from "../nodes/stage.ts";
import { StrictSurvival, type SyncMode } from "../nodes/strict-survival.ts";

/** They leave every server its data and its offset. */
const DELAYS: Faults = { ...OF_NETWORKS, pause: OF_MACHINES["pause"]! };
const RESTARTS: Faults = {
  kill: OF_MACHINES["kill"]!,
  "kill and start": OF_MEMBERS["kill and start"]!,
};
/** A replica that restarts has no offset, so the operator cannot find its copy. */
const LOSSES: Faults = { ...RESTARTS, loss: OF_MEMBERS["loss of the data files"]! };
/** What a server has sent arrives within this time. */
const IN_FLIGHT_MS = 30;

export function syncReplicationWorld(stage: Stage, sync: SyncMode): void {
  const { random } = stage;
  const replicas = 1 + random.below(3);
  const needed = Math.min(replicas, random.pick([1, 2]));
  const rounds = random.pick([0, 0, 0, 1, 2]);
  const directives = {
    databases: 1,
    // These rounds may restart the primary.
    appendonly: rounds > 0 ? "yes" : "no",
    appendfsync: random.pick(["always", "everysec"]),
    "min-sync-replicas": sync.isOn ? needed : 0,
  };
  const servers = Array.from({ length: 1 + replicas }, (_, index) => {
    const replicaof = index === 0 ? "" : `10.0.0.1 ${PORT}`;
    return new SimServer(stage, index + 1, { ...directives, replicaof }, threadsFor(stage));
  });
  const first = servers[0]!;
  awaitReplicas(stage, servers, first);
  const client = new SimClient(stage, { servers, prefix: "c:", db: 0, replicas: 0, pauseMs: 60 });
  const survival = new StrictSurvival(stage, [client]);
  const faults = { ...DELAYS, ...RESTARTS };
  inflict(stage, servers, { faults, rounds, longestMs: 300, recover: null });
  awaitReplicas(stage, servers, first);
  let successor: SimServer | undefined;
  withinReads(stage, [client], (isHeldUp) => {
    lose(stage, servers, first, needed - 1);
    if (isHeldUp && random.chance(0.5)) successor = promote(stage, servers, first);
    if (isHeldUp) stage.time.run(random.below(random.pick([100, 4000])));
  });
  awaitReplicas(stage, servers, successor ?? promote(stage, servers, first));
  client.stop();
  survival.stop();
  stage.until(() => unequalReplica(servers));
  survival.check();
}

/** Offsets compare only within one history, and a primary that restarts begins another. */
function awaitReplicas(stage: Stage, servers: readonly SimServer[], primary: SimServer): void {
  stage.until(() => {
    const linked = Number(primary.replication("connected_slaves"));
    if (linked < servers.length - 1) return "a replica is missing";
    const vacancy = writersOf([primary], "c:").length > 0 ? null : "nobody writes";
    const histories = (): Set<string> =>
      new Set(servers.map((server) => server.replication("master_replid")));
    return vacancy ?? unlinked(servers) ?? (histories().size > 1 ? "the histories differ" : null);
  });
}

/** Destroys the primary, and before it the copies of up to so many replicas. */
function lose(stage: Stage, servers: readonly SimServer[], primary: SimServer, more: number): void {
  const { network, random, time } = stage;
  const ends: (() => void)[] = [];
  let left = more;
  for (const server of servers.filter((one) => one !== primary)) {
    time.run(random.below(150));
    if (random.chance(0.15)) continue;
    const faults = random.chance(0.4) && left-- > 0 ? LOSSES : DELAYS;
    const name = random.pick(Object.keys(faults));
    stage.note(`=== ${server.name}: ${name}`);
    ends.push(faults[name]!(server, stage, servers));
  }
  time.run(random.below(200));
  if (random.chance(0.5)) ends.push(OF_NETWORKS["mute"]!(primary, stage, servers));
  time.run(random.below(150));
  stage.note(`=== ${primary.name} is lost`);
  for (const link of network.links) if (link.machine === primary) link.reset();
  primary.kill();
  primary.disk.erase(() => true);
  for (const end of ends) end();
}

/** The lost primary comes back as a replica. Returns its successor. */
function promote(stage: Stage, servers: readonly SimServer[], lost: SimServer): SimServer {
  const left = servers.filter((server) => server !== lost);
  stage.until(() => (left.every(({ phase }) => phase === "running") ? null : "a replica loads"));
  stage.time.run(IN_FLIGHT_MS);
  const offsets = left.map((server) => Number(server.replication("slave_repl_offset")));
  const successor = left[offsets.indexOf(Math.max(...offsets))]!;
  stage.note(`=== ${successor.name} is promoted, of the offsets ${offsets.join(" ")}`);
  if (new Set(offsets).size > 1) stage.count("unequal offsets");
  for (const server of servers) {
    const replicaof = server === successor ? "" : `${successor.host} ${PORT}`;
    server.directives = { ...server.directives, replicaof };
    server.ask("REPLICAOF", ...(replicaof || "NO ONE").split(" "));
  }
  lost.start();
  return successor;
}
