/** The worlds of whole servers, by name. */

import { collectGarbage } from "../../src/env/system.ts";
import { Stage } from "../nodes/stage.ts";
import { clusterWorld } from "./cluster.ts";
import { crashesWorld } from "./crashes.ts";
import { failoversWorld } from "./failovers.ts";
import { foldersWorld } from "./folders.ts";
import { journalWorld } from "./journal.ts";
import { keyMovesWorld } from "./key-moves.ts";
import { lostMemberWorld } from "./lost-member.ts";
import { operatorWorld } from "./operator.ts";
import { outageStormWorld, outagesWorld } from "./outages.ts";
import { quorumWorld, scopesWorld } from "./quorum.ts";
import { replicationWorld } from "./replication.ts";
import { OF_RESTARTS } from "./restarts.ts";
import { slowBasesWorld } from "./slow-bases.ts";
import { clusterPodsWorld, quorumPodsWorld } from "./stateful-set.ts";
import { clusterStopsWorld, quorumStopsWorld, scopesStopsWorld } from "./stops.ts";
import { clusterStormWorld, quorumStormWorld } from "./storms.ts";
import { syncReplicationWorld } from "./sync-replication.ts";

/** A world whose servers also run short of memory and of disk space. */
function withShortages(world: (stage: Stage) => void): (stage: Stage) => void {
  return (stage) => {
    stage.hasShortages = true;
    world(stage);
  };
}

export const WORLDS: Readonly<Record<string, (stage: Stage) => void | Promise<void>>> = {
  journal: journalWorld,
  folders: foldersWorld,
  replication: replicationWorld,
  cluster: clusterWorld,
  quorum: quorumWorld,
  scopes: scopesWorld,
  "key-moves": keyMovesWorld,
  "cluster-storm": clusterStormWorld,
  "quorum-storm": quorumStormWorld,
  "cluster-restarts": (stage) => clusterStormWorld(stage, OF_RESTARTS),
  "quorum-restarts": (stage) => quorumStormWorld(stage, OF_RESTARTS),
  "quorum-crashes": crashesWorld,
  "cluster-pods": clusterPodsWorld,
  "quorum-pods": quorumPodsWorld,
  "cluster-stops": clusterStopsWorld,
  "quorum-stops": quorumStopsWorld,
  "scopes-stops": scopesStopsWorld,
  "replication-shortages": withShortages(replicationWorld),
  "cluster-shortages": withShortages(clusterWorld),
  "quorum-shortages": withShortages(quorumWorld),
  outages: outagesWorld,
  "outage-storm": outageStormWorld,
  "sync-replication": (stage) => syncReplicationWorld(stage, { isOn: true }),
  "sync-cluster": (stage) => clusterWorld(stage, { isOn: true }),
  "sync-quorum": (stage) => quorumWorld(stage, { isOn: true }),
  "sync-scopes": (stage) => scopesWorld(stage, { isOn: true }),
  "sync-failovers": failoversWorld,
  "sync-slow-bases": slowBasesWorld,
  "sync-operator": operatorWorld,
  "sync-lost-member": lostMemberWorld,
  // The same rule without the directive, which must fail.
  "unsynced-replication": (stage) => syncReplicationWorld(stage, { isOn: false }),
  "unsynced-cluster": (stage) => clusterWorld(stage, { isOn: false }),
  "unsynced-quorum": (stage) => quorumWorld(stage, { isOn: false }),
  "unsynced-scopes": (stage) => scopesWorld(stage, { isOn: false }),
};

export const WORLDS_WITH_ELECTIONS: readonly string[] = Object.keys(WORLDS).filter(
  (name) => !/^unsynced-|journal|folders|replication/.test(name),
);

/** V8 does not count the shared memory of servers that have ended. */
const COLLECT_FROM_BYTES = 500 << 20;
/** The resident size may stay above that, and a collection takes longer than a short run. */
const COLLECT_EVERY_SEEDS = 10;

export type Outcome = Pick<Stage, "counts" | "events"> & { readonly failure: Error | null };

export async function runWorld(name: string, seed: number): Promise<Outcome> {
  if (seed % COLLECT_EVERY_SEEDS === 0 && process.memoryUsage.rss() > COLLECT_FROM_BYTES)
    collectGarbage();
  const stage = new Stage(`${name} ${seed}`);
  const { counts, events } = stage;
  try {
    await WORLDS[name]!(stage);
    if (stage.votes.problem !== null) throw new Error(stage.votes.problem);
    return { counts, events, failure: null };
  } catch (error) {
    stage.note("failed");
    return { counts, events, failure: error as Error };
  }
}
