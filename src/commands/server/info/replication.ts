/** INFO's Replication section: what this server follows, and who follows it. */
import { scopeFollowers, shownPrimary } from "../shown-role.ts";
import { family, field, type Section } from "./section.ts";
import type { InfoView } from "./view.ts";

function secondsSince(unixMs: number, { server }: InfoView): number {
  return Math.max(0, Math.floor((server.store.clock.unixMs - unixMs) / 1000));
}

/** Progress of a snapshot transfer from the primary. */
function syncLines(view: InfoView): string[] {
  const { replicationStatus: status } = view.server;
  const whole = status.get("sync_bytes");
  const received = status.get("sync_received");
  const isKnown = whole > 0;
  return [
    `master_sync_total_bytes:${isKnown ? whole : 0}`,
    `master_sync_read_bytes:${received}`,
    `master_sync_left_bytes:${isKnown ? whole - received : -received}`,
    `master_sync_perc:${isKnown ? ((100 * received) / whole).toFixed(2) : "0.00"}`,
    `master_sync_last_io_seconds_ago:${secondsSince(status.get("primary_heard_at"), view)}`,
  ];
}

function primaryLines(view: InfoView): string[] {
  const { config, replication, replicationStatus: status } = view.server;
  const primary = shownPrimary(view.server);
  if (primary === null) return [];
  const isUp = primary.state === "connected";
  const isSyncing = primary.state === "sync";
  const downSince = status.get("primary_down_since");
  const offset = status.get("log_end");
  const isHeard = isUp && replication.primary !== null;
  return [
    `master_host:${primary.host}`,
    `master_port:${primary.port}`,
    `master_link_status:${isUp ? "up" : "down"}`,
    `master_last_io_seconds_ago:${isHeard ? secondsSince(status.get("primary_heard_at"), view) : -1}`,
    `master_sync_in_progress:${isSyncing ? 1 : 0}`,
    `slave_read_repl_offset:${offset}`,
    `slave_repl_offset:${offset}`,
    ...(isSyncing ? syncLines(view) : []),
    ...(isUp
      ? []
      : [`master_link_down_since_seconds:${downSince === 0 ? -1 : secondsSince(downSince, view)}`]),
    ...(primary.unsupported === undefined
      ? []
      : [`master_unsupported_feature:${primary.unsupported}`]),
    `slave_priority:${config.number("replica-priority")}`,
    `slave_read_only:${config.flag("replica-read-only") ? 1 : 0}`,
    `replica_announced:${config.flag("replica-announced") ? 1 : 0}`,
  ];
}

function replicasOf({ server: { groups, replication, replicationStatus } }: InfoView) {
  return [...replication.replicas, ...scopeFollowers(groups?.roster ?? null, replicationStatus)];
}

function replicaLines(view: InfoView): string[] {
  const { config, replicationStatus: status } = view.server;
  const lines: string[] = [];
  if (config.number("min-replicas-to-write") > 0 && config.number("min-replicas-max-lag") > 0) {
    lines.push(`min_slaves_good_slaves:${status.get("good_replicas")}`);
  }
  replicasOf(view).forEach(({ address, name, port, row, state }, i) => {
    const named = name === "" ? "" : `,name=${name}`;
    const lag = state === "online" ? secondsSince(status.heardAt(row), view) : 0;
    lines.push(
      `slave${i}:ip=${address},port=${port},state=${state},offset=${status.shownOffset(row)},lag=${lag}${named}`,
    );
  });
  return lines;
}

function minSyncLines({ server }: InfoView): string[] {
  const { replicationStatus: status, stats, syncGuard } = server;
  if (syncGuard.needed === 0) return [];
  return [
    `min_sync_replicas:${syncGuard.needed}`,
    `sync_state:${syncGuard.state}`,
    `sync_replicas:${syncGuard.isOn ? status.get("sync_replicas") : 0}`,
    `sync_waits:${stats.sum("sync_waits")}`,
    `sync_wait_usec:${stats.sum("sync_wait_usec")}`,
    `sync_disconnections:${stats.sum("sync_disconnections")}`,
  ];
}

export function keptLogBytes({ server }: InfoView): number {
  const { replication, replicationStatus: status } = server;
  return replication.hasBacklog ? status.get("log_end") - status.get("log_start") : 0;
}

export const REPLICATION: Section = {
  title: "Replication",
  names: ["replication"],
  inDefault: true,
  about: "Whom this server follows, and who follows it.",
  entries: [
    field(
      "role",
      "`master`, or `slave` while it follows another server or is a member of a quorum that is not elected.",
      ({ server }) => (shownPrimary(server) === null ? "master" : "slave"),
    ),
    family(
      "master_<figure>, slave_<figure>, replica_announced",
      "On a replica: its primary, the link to it, and how far it has come. " +
        "`master_unsupported_feature` names the module or the limit that stops it.",
      primaryLines,
    ),
    field(
      "connected_slaves",
      "Replicas, those that are not level yet included, and the members that follow all of this one's scopes.",
      (view) => String(replicasOf(view).length),
    ),
    family(
      "slave<i>, min_slaves_good_slaves",
      "Each replica, its offset and the seconds since it was heard of; and how many of them count " +
        "for `min-replicas-to-write`.",
      replicaLines,
    ),
    family(
      "min_sync_replicas, sync_<figure>",
      "With `min-sync-replicas`: `sync_state` is `ok`, `no-replicas`, `no-lease` or `replica`; the " +
        "replicas that count; how often and how long replies have waited; and the clients closed.",
      minSyncLines,
    ),
    field(
      "commit_held_by",
      "What the replies to writes wait for: `none`, `aof`, `aof-base` (a rewrite), `sockets` (of " +
        "replicas), `sync-replicas`, `lease`, or for a moment `lag-notice` or `settings`.",
      ({ server }) => server.replicationStatus.commitHeldBy,
    ),
    field(
      "writes_stalled_by",
      "Why writes have hung or been refused for a timeout: `none`, `disk` (a call does not " +
        "return), `aof-error`, `rdb-error`, `script` or `read-script`. A primary then steps aside.",
      ({ server }) => server.replicationStatus.stall,
    ),
    field(
      "journal_lock_usec",
      "With several threads, the microseconds for which one has had the journal to itself. " +
        "Writes stop scaling as this nears a million a second.",
      ({ server }) => Math.round(1000 * server.replicationStatus.get("journal_lock_ms")),
    ),
    field(
      "master_failover_state",
      "How far a FAILOVER is.",
      ({ server }) => server.replication.failover,
    ),
    field(
      "promoted_without_link",
      "1 if this server had lost its primary when it was last promoted.",
      ({ server }) => server.replicationStatus.get("promoted_without_link"),
    ),
    field(
      "master_replid",
      "Name of the history of the data.",
      ({ server }) => server.replication.id,
    ),
    field(
      "master_replid2",
      "Name of the history that it has gone on from.",
      ({ server }) => server.replication.previousId,
    ),
    field("master_repl_offset", "Bytes of changes in that history.", ({ server }) =>
      server.replicationStatus.get("log_end"),
    ),
    field(
      "second_repl_offset",
      "Where the other history ends for this one, -1 without one.",
      ({ server }) => server.replication.previousEnd,
    ),
    field("repl_backlog_active", "1 if changes are kept for replicas that come back.", (view) =>
      view.server.replication.hasBacklog ? 1 : 0,
    ),
    field("repl_backlog_size", "Bytes that are kept at least.", ({ server }) =>
      server.config.number("repl-backlog-size"),
    ),
    field("repl_backlog_first_byte_offset", "The first of those that are there.", ({ server }) =>
      server.replication.hasBacklog ? server.replicationStatus.get("log_start") + 1 : 0,
    ),
    field("repl_backlog_histlen", "Bytes that are there.", keptLogBytes),
    field(
      "repl_temp_file_bytes",
      "Size of the temporary file with the writes that replicas lack.",
      ({ server }) => server.replicationStatus.get("spilled_bytes"),
    ),
  ],
};
