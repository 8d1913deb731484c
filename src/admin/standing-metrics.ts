/** Metrics that say whether the data is safe: files, replicas, the cluster and the quorum. */
import { scopeFollowers } from "../commands/server/shown-role.ts";
import { rosterOf } from "../config/roster.ts";
import type { Standing } from "../server/threads/main/role-view.ts";
import { PRIMARY_GROUP } from "../topology/group-map.ts";
import { leaseLeftMs, nodeLeases, SERVING_LEASE } from "../topology/lease.ts";
import type { Figures } from "./figures.ts";
import { type Emit, type Metric, many } from "./metric.ts";

type Value = (standing: Standing, figures: Figures) => number | boolean | null;

/** Has no sample while `value` is null, so that no alert fires for a feature that is off. */
function gauge(name: string, help: string, value: Value): Metric {
  return many("gauge", `zerohop_${name}`, help, [], (figures, emit) => {
    const found = value(figures.source.standing, figures);
    if (found !== null) emit({}, Number(found));
  });
}

function replicasOf({ replicationStatus, source }: Figures) {
  const members = scopeFollowers(rosterOf(source.config), replicationStatus);
  return [...source.standing.replication.replicas, ...members];
}

function readReplicas(figures: Figures, emit: Emit): void {
  for (const { address, port, state, name, row } of replicasOf(figures)) {
    const labels = { slave_ip: address, slave_port: port, slave_state: state, name };
    emit(labels, figures.replicationStatus.shownOffset(row));
  }
}

export function isClusterUp({ control, source }: Figures): boolean {
  const [leases, { clock }] = [nodeLeases(control.buffer), source];
  return leaseLeftMs(leases, SERVING_LEASE, clock.monotonicMs(), clock.unixUsec() / 1000) > 0;
}

/** A member with scopes follows no primary, even if it owns none of them. */
function takesWrites({ primary, scopeStates }: Standing["replication"]): boolean {
  const isOwner = scopeStates.includes("serving") || scopeStates.includes("gathering");
  return primary === null && (isOwner || scopeStates.length === 0);
}

export const STANDING_ROWS: readonly Metric[] = [
  gauge(
    "rdb_last_save_timestamp_seconds",
    "Time of the last snapshot, or else of the start.",
    (_, { files }) => files.get("saved_at"),
  ),
  gauge(
    "rdb_last_bgsave_status",
    "0 if the last snapshot could not be written, else 1.",
    (_, { files }) => files.get("save_failed") === 0,
  ),
  gauge(
    "aof_last_write_status",
    "0 while the append-only file cannot be written, else 1.",
    (_, { files }) => files.get("log_failed") === 0,
  ),
  gauge(
    "writes_stalled",
    "1 once writes have hung, or been refused for a local reason, for a timeout.",
    (_, { replicationStatus }) => replicationStatus.stall !== "none",
  ),
  gauge(
    "master_link_up",
    "On a replica: 1 while its primary's changes arrive.",
    ({ replication: { primary } }) => primary && primary.state === "connected",
  ),
  gauge(
    "master_repl_offset",
    "Bytes of changes in the history of the data.",
    (_, { replicationStatus }) => replicationStatus.get("log_end"),
  ),
  gauge(
    "connected_slaves",
    "Replicas, including those that still copy the data.",
    (_, figures) => replicasOf(figures).length,
  ),
  many(
    "gauge",
    "zerohop_connected_slave_offset_bytes",
    "The offset that a replica has acknowledged.",
    ["slave_ip", "slave_port", "slave_state", "name"],
    readReplicas,
  ),
  gauge(
    "min_sync_replicas",
    "The replicas that must have each write.",
    (_, { source }) => source.config.number("min-sync-replicas") || null,
  ),
  gauge(
    "sync_replicas",
    "On a primary with min-sync-replicas: the replicas that count for it.",
    ({ replication }, { replicationStatus, source }) =>
      takesWrites(replication) && source.config.number("min-sync-replicas") > 0
        ? replicationStatus.get("sync_replicas")
        : null,
  ),
  gauge(
    "cluster_state",
    "In a cluster: 1 while this node serves keys.",
    ({ nodes }, figures) => nodes && isClusterUp(figures),
  ),
  gauge(
    "cluster_known_nodes",
    "Nodes of the cluster, including this one.",
    ({ nodes }) => nodes?.length ?? null,
  ),
  gauge(
    "cluster_failed_nodes",
    "Nodes that a majority cannot reach.",
    ({ nodes }) => nodes?.filter(({ hasFailed }) => hasFailed).length ?? null,
  ),
  gauge(
    "quorum_members",
    "In a quorum: its members.",
    (_, { source }) => rosterOf(source.config)?.members.length ?? null,
  ),
  gauge(
    "quorum_alive",
    "Members that this one hears, including itself.",
    ({ groups }) => groups?.election.alive ?? null,
  ),
  gauge(
    "quorum_lagging",
    "Members that lack what the primary, or the owner of a scope, had two timeouts ago.",
    ({ groups }) => groups?.election.lagging.length ?? null,
  ),
  gauge(
    "quorum_epoch",
    "Grows with each election of a primary.",
    ({ groups }) => groups?.rows[PRIMARY_GROUP]?.epoch ?? null,
  ),
  gauge(
    "quorum_is_primary",
    "1 on the elected primary.",
    ({ groups }) => groups && groups.election.role === "primary",
  ),
];
