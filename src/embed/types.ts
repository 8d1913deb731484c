export type OptionValue = string | number | boolean;

/** Which keys to evict at `maxmemory`. The default, "noeviction", refuses writes instead. */
export type EvictionPolicy =
  | "noeviction"
  | "allkeys-lru"
  | "allkeys-lfu"
  | "allkeys-lrm"
  | "allkeys-random"
  | "volatile-lru"
  | "volatile-lfu"
  | "volatile-lrm"
  | "volatile-random"
  | "volatile-ttl";

/** Directives in camelCase, with the values and units of redis.conf; yes and no may be booleans. */
export type StoreOptions = {
  /** The memory limit, such as "256mb", at which `maxmemoryPolicy` applies. 0 (default) is none. */
  maxmemory?: OptionValue | undefined;
  maxmemoryPolicy?: EvictionPolicy | undefined;
  maxmemorySamples?: number | undefined;
  /** The number of databases; 16 by default. */
  databases?: number | undefined;
  /** The number of shards, each with its own lock: a power of two from 4 to 1024, or "auto". */
  shards?: number | "auto" | undefined;
  /** The size of the buffers in which memory is allocated. Smaller ones are freed more readily. */
  memoryChunk?: OptionValue | undefined;
  /** The size limit of a string, and of an argument from a client of `listen`. */
  protoMaxBulkLen?: OptionValue | undefined;
  /**
   * The folder that keeps the data, however the program ends. It is created if it is missing.
   * Without `dir`, nothing is written.
   */
  dir?: string | undefined;
  /** When to save, as pairs of seconds and changes: "300 100 60 10000". "" turns this off. */
  save?: string | undefined;
  /**
   * Logs every change in `dir`; on by default, except in `openReplica`. With `false`, only the
   * snapshots at save points and at `close` keep the data.
   */
  appendonly?: boolean | "yes" | "no" | undefined;
  /** With "always", a call returns only once its change is on disk. The default is "everysec". */
  appendfsync?: "always" | "everysec" | "no" | undefined;
  /** An address, such as "0.0.0.0:6379", on which to serve clients, replicas and quorum members. */
  listen?: string | undefined;
  /** This store's name among `quorumPeers`. A member needs `dir` and `listen`. */
  quorumNodeId?: string | undefined;
  /** All members, this one included: "a@10.0.0.1:6379,b@10.0.0.2:6379,c@10.0.0.3:6379". */
  quorumPeers?: string | undefined;
  /** The writer of each prefix, and its fallback: "billing:=a|b". */
  scopes?: string | undefined;
  /** The most connections that `listen` accepts; 1000 by default. */
  maxclients?: number | undefined;
  /** Seconds after which an idle connection of `listen` is closed; 0 is never. */
  timeout?: number | undefined;
  /** False lets `listen` serve clients of other hosts without `requirepass`. */
  protectedMode?: boolean | "yes" | "no" | undefined;
  /** Whether DEBUG is allowed. "local" allows it for local connections and for direct calls. */
  enableDebugCommand?: boolean | "yes" | "no" | "local" | undefined;
} & { [name in OtherOption]?: OptionValue | undefined };

/** Further directives that the embedded store takes. */
export type OtherOption =
  | "appendfilename"
  | "appenddirname"
  | "aofLoadTruncated"
  | "autoAofRewritePercentage"
  | "autoAofRewriteMinSize"
  | "requirepass"
  | "replicaof"
  | "masterauth"
  | "masteruser"
  | "replicaServeStaleData"
  | "replicaPriority"
  | "replicaName"
  | "replicaMaxStalenessMs"
  | "replicaAnnounceIp"
  | "replicaAnnouncePort"
  | "minReplicasToWrite"
  | "minReplicasMaxLag"
  | "replTimeout"
  | "shutdownTimeout"
  | "replPingReplicaPeriod"
  | "replBacklogSize"
  | "replReconnectMinMs"
  | "replReconnectMaxMs"
  | "replDisklessLoad"
  | "tlsReplication"
  | "tlsCertFile"
  | "tlsKeyFile"
  | "tlsKeyFilePass"
  | "tlsCaCertFile"
  | "quorumPort"
  | "quorumBind"
  | "quorumSecret"
  | "quorumHeartbeatMs"
  | "quorumDownAfterMs"
  | "quorumElectionTimeoutMs"
  | "scopeQuiesceMs"
  | "scopeFollow"
  | "dbfilename"
  | "rdbcompression"
  | "reportedRedisVersion"
  | "unixsocketperm"
  | "tcpBacklog"
  | "tcpKeepalive"
  | "clientOutputBufferLimit"
  | "clientQueryBufferLimit"
  | "maxmemoryEvictionTenacity"
  | "activeExpireEffort"
  | "streamIdmpDuration"
  | "streamIdmpMaxsize"
  | "commandlogRequestLargerThan"
  | "commandlogLargeRequestMaxLen"
  | "commandlogReplyLargerThan"
  | "commandlogLargeReplyMaxLen"
  | "hz"
  | "dynamicHz"
  | "activerehashing"
  | "lfuLogFactor"
  | "lfuDecayTime"
  | "lazyfreeLazyEviction"
  | "lazyfreeLazyExpire"
  | "lazyfreeLazyServerDel"
  | "lazyfreeLazyUserDel"
  | "lazyfreeLazyUserFlush"
  | "trackingTableMaxKeys"
  | "notifyKeyspaceEvents"
  | "activedefrag"
  | "activeDefragCycleMin"
  | "activeDefragCycleMax"
  | "activeDefragThresholdLower"
  | "activeDefragThresholdUpper"
  | "activeDefragIgnoreBytes"
  | "activeDefragMaxScanFields"
  | "jemallocBgThread"
  | "ioThreads"
  | "ioThreadsDoReads"
  | "hashMaxListpackEntries"
  | "hashMaxListpackValue"
  | "listMaxListpackSize"
  | "listCompressDepth"
  | "setMaxIntsetEntries"
  | "setMaxListpackEntries"
  | "setMaxListpackValue"
  | "zsetMaxListpackEntries"
  | "zsetMaxListpackValue"
  | "hllSparseMaxBytes"
  | "streamNodeMaxBytes"
  | "streamNodeMaxEntries"
  | "enableProtectedConfigs"
  | "latencyMonitorThreshold"
  | "latencyTracking"
  | "latencyTrackingInfoPercentiles";

export type ReplicaOptions = StoreOptions & {
  /** This replica's name in the primary's INFO. */
  name?: string | undefined;
  /** The first and the longest delay between connection attempts; 100 and 5000 ms by default. */
  reconnect?: { minMs?: number | undefined; maxMs?: number | undefined } | undefined;
  /** If false, resolves at once, and the store is empty until the primary's data arrives. */
  waitForSync?: boolean | undefined;
  /** How long `waitForSync` tries to reach the primary; 10,000 by default. */
  timeoutMs?: number | undefined;
};

/** An opaque object to send to another thread, which passes it to `open({ handle })`. */
export type StoreHandle = {
  /** The package's version, which must be the same in all threads that share a store. */
  readonly zerohop: string;
};

export type OpenOptions =
  | (StoreOptions & {
      /** The initial data: the result of `snapshot()`, or the bytes of a dump.rdb. */
      data?: Uint8Array | undefined;
    })
  | { handle: StoreHandle };

/** Where to listen: on `path` if it is given, and otherwise on `host` and `port`. */
export type ListenOptions = {
  /** With 0, the default, the system chooses a free port. */
  port?: number | undefined;
  /** "127.0.0.1" by default. */
  host?: string | undefined;
  /** The path of a Unix socket. A stale socket file is removed. */
  path?: string | undefined;
};

/** Options for ioredis, and for BullMQ's `connection`. Spread them to add others. */
export type IoredisOptions = {
  /** The result is typed so that it fits every version of ioredis. */
  readonly Connector: new (
    options: unknown,
  ) => never;
};

export type ListenAddress = {
  /** Empty for a unix socket. */
  readonly host: string;
  /** 0 for a unix socket. */
  readonly port: number;
  /** Set only for a Unix socket. */
  readonly path?: string;
  /** The URL for clients: redis://host:port or unix:///path. */
  readonly url: string;
};
