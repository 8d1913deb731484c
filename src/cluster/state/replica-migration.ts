/**
 * Moves a replica from a primary with the most replicas to one that has lost all of its own. The
 * candidate with the smallest ID moves.
 */
import { CLUSTER_ORPHANED_MS } from "../../limits.ts";
import { NODE_FAIL, NODE_MIGRATE_TO } from "../bus/packet.ts";
import type { ClusterNode } from "./node.ts";
import type { Role } from "./role.ts";
import type { View } from "./view.ts";

export class ReplicaMigration {
  readonly #view: View;
  readonly #role: Role;

  constructor(view: View, role: Role) {
    this.#view = view;
    this.#role = role;
  }

  step(): void {
    const { myself, settings, isOk, nowMs, nodes } = this.#view;
    const primaries = nodes.all.filter((node) => node.isPrimary && !node.is(NODE_FAIL));
    for (const node of primaries) {
      const isOrphan =
        node.slotCount > 0 && node.is(NODE_MIGRATE_TO) && workingReplicas(node) === 0;
      if (!isOrphan) node.orphanedMs = 0;
      else if (node.orphanedMs === 0) node.orphanedMs = nowMs;
    }
    if (!isOk || !settings.allowReplicaMigration || !myself.primary?.isWorking) return;
    const most = Math.max(...primaries.map(workingReplicas));
    const left = workingReplicas(myself.primary) - 1;
    // The replicas of a new primary take a moment to say that they follow it.
    const target = primaries.find(
      ({ orphanedMs }) => orphanedMs !== 0 && nowMs - orphanedMs > CLUSTER_ORPHANED_MS,
    );
    if (target === undefined || left < 1 || left + 1 < most || left < settings.migrationBarrier)
      return;
    // A shard needs one replica more than `min-sync-replicas` to survive a failure.
    if (left <= (this.#view.syncRecordOf(myself)?.needed ?? 0)) return;
    const candidates = primaries.filter((node) => workingReplicas(node) === most);
    const isSmaller = ({ replicas }: ClusterNode): boolean =>
      replicas.some((replica) => replica.isWorking && replica.id < myself.id);
    if (!candidates.some(isSmaller)) this.#role.follow(target);
  }
}

function workingReplicas(node: ClusterNode): number {
  return node.replicas.reduce((count, replica) => count + (replica.isWorking ? 1 : 0), 0);
}
