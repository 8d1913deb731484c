/**
 * Where our configuration and that of the reference differ, and why. A line that no
 * difference needs fails the test.
 */

/** Names that Redis 8.8 does not show: those of Valkey and of modules, and one of older servers. */
export const OTHER_NAMES: readonly string[] = [
  ...["ts-retention-policy", "ts-chunk-size-bytes", "ts-duplicate-policy", "ts-encoding"],
  ...["ts-ignore-max-time-diff", "ts-ignore-max-val-diff", "ts-compaction-policy"],
  ...["bf-error-rate", "bf-initial-size", "bf-expansion-factor", "cf-initial-size"],
  ...["cf-bucket-size", "cf-max-iterations", "cf-expansion-factor", "cf-max-expansions"],
  ...["search-default-dialect", "search-default-scorer", "search-bm25std-tanh-factor"],
  ...["search-min-prefix", "search-max-search-results", "search-max-aggregate-results"],
  "search-on-timeout",
  "commandlog-execution-slower-than",
  "commandlog-slow-execution-max-len",
  "primaryauth",
  "primaryuser",
  "unixsocketgroup",
  "commandlog-request-larger-than",
  "commandlog-large-request-max-len",
  "commandlog-reply-larger-than",
  "commandlog-large-reply-max-len",
  "availability-zone",
  ...["ipv4", "ipv6", "port", "tls-port"].map((part) => `cluster-announce-client-${part}`),
  "log-format",
  "log-timestamp-format",
  "io-threads-do-reads",
  "tls-auto-reload-interval",
];

/** Names of our own. */
export const OURS: readonly string[] = [
  "cluster-readiness-peers",
  "cluster-wait-for-last-writes",
  "failover-on-crash",
  "admin-bind",
  "rdb-format",
  ...["scripts-stay-in-slot", "snapshot-on-shutdown", "rdb-skip-unsupported", "warm-up"],
  "refuse-conflicting-files",
  "reported-redis-version",
  "target",
  ...["threads", "shards", "memory-chunk", "admin-port", "admin-console", "rdb-write-version"],
  ...["shard-owners", "shard-owners-port", "shard-owners-announce-port"],
  ...[
    "shard-owners-cross-slot",
    "shard-owners-keyspace",
    "script-busy-scope",
    "script-failover-threshold",
    "shard-owners-tls-port",
    "shard-owners-announce-tls-port",
    "snapshot-copy-limit",
  ],
  ...["replica-max-staleness-ms", "replica-name", "min-sync-replicas"],
  ...["repl-reconnect-min-ms", "repl-reconnect-max-ms", "http-port", "http-tls-port"],
  ...["http-allow-origin", "http-page-token", "rdb-save-redis-indexes"],
  ...["quorum-node-id", "quorum-peers", "quorum-port", "quorum-bind", "quorum-secret"],
  ...["quorum-heartbeat-ms", "quorum-down-after-ms", "quorum-election-timeout-ms", "tls-quorum"],
  ...["quorum-name", "sentinel-port", "scopes", "scope-quiesce-ms", "scope-follow"],
  "scope-sentinel-names",
];

/** Directives whose value is another one without anything said, with the reason. */
export const DEFAULTS: { readonly [name: string]: string } = {
  bind: "the test's redis-server is told to listen on loopback only",
  dir: "each is started in a folder of its own",
  port: "the test's redis-server is told a free port",
};

/** Values of every kind. */
export const PROBES: readonly string[] = [
  ...["", "0", "1", "-1", "7", "07", " 7", "300", "1.5", "x", "a b", "a/b"],
  ...["yes", "NO", "no", "local", "default", "nosave now", "save nosave", "Save"],
  ...["1k", "1MB", "3gb", "1tb", "2mb", "kb", "-1mb"],
  ...["2147483647", "2147483648", "-2147483648", "4294967295", "4294967296"],
  ...["9223372036854775807", "9223372036854775808", "18446744073709551615"],
  ...["99999999999999999999", "-9223372036854775809"],
  ...["5%", "60 1", "60 1 30 2", "60 1  30 2", "0 1", "1 2 3", "1 2 3000"],
  ...["normal 1mb 2k 3", "Replica 1gb 1 +7 pubsub 0 0 0", "normal 0 0", "normal 0 0 x", "x 0 0 0"],
  ...["KEA", "gxE$lshzetdmn", "VIhTSK", "{title} {port}", "{x}", "{{x}", "{title}", "host.name-1"],
  ...["50 99.900 0.1000001", "101", "always", "EVERYSEC", "allkeys-lru", "notice", "warning"],
];

/** Directives that are not tried out on a redis-server, with the reason. */
export const UNPROBED: { readonly [name: string]: string } = {
  activedefrag: "depends on how redis-server was built",
  appendonly: "starts the log",
  bind: "closes the connection",
  "locale-collate": "depends on the locales of the system",
  "cluster-announce-human-nodename": "takes what Redis 7.2 took, so that older files load",
  "cluster-announce-ip": "takes what Redis 7.2 took, so that older files load",
  maxclients: "depends on the system's limit of open files",
  "maxmemory-clients": "disconnects the client that sets it",
  "oom-score-adj": "needs rights",
  "oom-score-adj-values": "needs rights",
  port: "listens elsewhere; fixed here",
  "tls-port": "needs certificates",
  "tls-cluster": "needs certificates",
  "tls-replication": "needs certificates",
};
