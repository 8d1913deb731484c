/**
 * The directives that stand for the settings of kevy and IronCache.
 * `npm run docs` prints this in the reference.
 */

type OtherName = readonly [theirs: string, ours: string, note: string];

export const KEVY_NAMES: readonly OtherName[] = [
  [
    "`--cluster`, `KEVY_CLUSTER`, `[cluster] enabled`",
    "`shard-owners yes`",
    "Not `cluster-enabled`, which makes a node of [a cluster of processes](../cluster.md).",
  ],
  ["`--threads`", "`threads`", ""],
  ["`port_base`", "`shard-owners-port`", "It is the first owner's port, so add 1."],
  [
    "`DBSIZE`, `KEYS` and `SCAN` see all keys on any port",
    "`shard-owners-keyspace all`",
    "By default they see one owner's keys.",
  ],
  ["commands may span slots", "`shard-owners-cross-slot yes`", "By default they get `CROSSSLOT`."],
  [
    '`role = "replica"`, `upstream`',
    "`replicaof HOST PORT`",
    "Name the clients' port; there is no `listen_port_base`.",
  ],
  ["`replication_buffer_size`", "`repl-backlog-size`", "It covers the process, not a shard."],
  ["`replica_read_only`", "`replica-read-only`", ""],
  ["`replica_max_staleness_ms`", "`replica-max-staleness-ms`", ""],
  ["`min_replicas_to_write`", "`min-replicas-to-write`", ""],
  ["`min_replicas_max_lag_ms`", "`min-replicas-max-lag`", "It is in seconds."],
  ["`node_id`", "`quorum-node-id`", ""],
  [
    "`peers`, as `id@host:elect_port:client_port`",
    "`quorum-peers`",
    "Write `id@host:port@quorum-port`, with the clients' port first.",
  ],
  ["`elect_port_base`", "`quorum-port`", ""],
  [
    "`hb_interval`, `down_after`, `election_timeout`",
    "`quorum-heartbeat-ms`, `quorum-down-after-ms`, `quorum-election-timeout-ms`",
    "The defaults are kevy's constants.",
  ],
  ["`scopes`", "`scopes`", "Every writer and fallback must be a peer."],
  ["`REPL.TOKEN`, `REPL.WAIT`", "`REPL TOKEN`, `REPL WAIT`", ""],
  ["`Store::open_replica`", "[`openReplica(url)`](../embed.md#follow-a-server)", ""],
  [
    "`with_replica_id`, `with_replica_reconnect`",
    "`replica-name`, `repl-reconnect-min-ms`, `repl-reconnect-max-ms`",
    "A store takes directives in camelCase.",
  ],
  ["`with_embed_writer`", "[`store.listen()`](../embed.md#let-clients-in-and-replicate)", ""],
];

export const IRONCACHE_NAMES: readonly OtherName[] = [
  [
    '`cluster_mode = "shard-owners"`, `shards = N`',
    "`shard-owners N`",
    "Leave `cluster-enabled` off. To put the first owner on `port`, set `shard-owners-port` to it.",
  ],
  [
    '`cluster_mode = "static"` or `"raft"`',
    "`cluster-enabled yes`",
    "[The cluster tool](../cluster.md#the-cluster-tool) replaces `cluster_topology`.",
  ],
  ["`shards`", "`threads`", "ZeroHop's `shards` are locks, and need no setting."],
  ["`runtime`", "[`ZEROHOP_IO`](../operate.md#io-paths)", "By default the server chooses."],
  ["`maxmemory_policy`", "`maxmemory-policy`", "The default is `noeviction`, not `allkeys-lru`."],
  [
    "`data_dir`",
    "`dir`",
    "It holds [snapshots](../keep-data.md), and an AOF only with `appendonly yes`.",
  ],
  ["`save_interval_secs`, `save_min_changes`", "`save SECONDS CHANGES`", ""],
  ["`failover_timeout_secs`", "`cluster-node-timeout`", "It is in milliseconds."],
  ["`tcp_keepalive_secs`", "`tcp-keepalive`", ""],
  [
    "`query_buffer_limit`, `output_buffer_limit`",
    "`client-query-buffer-limit`, `client-output-buffer-limit`",
    "",
  ],
  ["`--metrics-addr`", "`admin-bind`, `admin-port`", "It is off by default."],
  [
    "`tls`, `tls_cert_path`, `tls_key_path`",
    "`tls-port`, `tls-cert-file`, `tls-key-file`",
    "Set `port 0` for TLS only.",
  ],
  ["`cluster_tls`, `cluster_ca_path`", "`tls-cluster`, `tls-replication`, `tls-ca-cert-file`", ""],
];
