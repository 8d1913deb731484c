/** What the probes say. Data counts as current only once the server knows that it is. */
import { rosterOf } from "../config/roster.ts";
import { hasElectedData } from "../journal/position-notes.ts";
import { LAGGING } from "../replication/lag-watch.ts";
import { PRIMARY_GROUP } from "../topology/group-map.ts";
import type { Figures } from "./figures.ts";
import { isClusterUp } from "./standing-metrics.ts";

export class Readiness {
  private readonly figures: Figures;
  /** Since its start, the server has been seen with current data. */
  private hasRejoined = false;

  constructor(figures: Figures) {
    this.figures = figures;
  }

  /**
   * Why the server has not caught up since its start or its change of primary, or null. A node that
   * waits to form a cluster or quorum has nothing to catch up with.
   */
  lacksFirstSync(): string | null {
    const { replicationStatus, source } = this.figures;
    const { hasLinked, replication, wasMember } = source.standing;
    const lack = this.lacksData();
    this.hasRejoined ||= lack === null;
    // A member that has never voted has saved no epoch.
    const mustRejoin = !this.hasRejoined && (wasMember || hasElectedData(replication.notes));
    if (replication.primary === null) return mustRejoin ? lack : null;
    if (replication.primary.state === "connected") return null;
    return hasLinked && replicationStatus.get("has_primary_data") !== 0 ? null : "syncing";
  }

  /**
   * Like `lacksFirstSync`, but a cluster's primary does not wait for the other shards, and a replica
   * fails again if it has long been unable to link to a live primary.
   */
  lacksOwnSync(): string | null {
    const lack = this.lacksFirstSync();
    if (lack !== null && lack !== "clusterdown") return lack;
    return this.figures.replicationStatus.get("is_shut_out") === 0 ? null : LAGGING;
  }

  /** Why the server has no current data to serve, or null. */
  lacksData(): string | null {
    const { files, source } = this.figures;
    const { nodes, replication } = source.standing;
    if (replication.primary !== null && replication.primary.state !== "connected") return "syncing";
    if (files.get("loading_since") !== 0) return "loading";
    if (nodes === null) return replication.primary === null ? this.lacksQuorum() : null;
    if (!isClusterUp(this.figures)) return "clusterdown";
    const isReplica = (nodes.find(({ index }) => index === 0)?.primary ?? -1) !== -1;
    return isReplica && replication.primary === null ? "syncing" : null;
  }

  /** Why the server has been unable to serve for a timeout, or null. */
  stall(): string | null {
    const { replicationStatus, source } = this.figures;
    const { stall } = replicationStatus;
    // A replica without a snapshot still follows its primary.
    const isHarmless = stall === "rdb-error" && source.standing.replication.primary !== null;
    return stall === "none" || isHarmless ? null : `stalled: ${stall}`;
  }

  /** For a server that follows no primary. */
  private lacksQuorum(): string | null {
    const { config, standing } = this.figures.source;
    const roster = rosterOf(config);
    if (roster === null) return null;
    const { groups, replication } = standing;
    if (groups === null || 2 * groups.election.alive <= roster.members.length) return "noquorum";
    const { isOpen, owner } = groups.rows[PRIMARY_GROUP]!;
    if (owner === "") return "noquorum";
    const hasScopes = config.text("scopes") !== "";
    const isCurrent = hasScopes ? replication.tornGroups.length === 0 : isOpen;
    return isCurrent ? null : "syncing";
  }
}
