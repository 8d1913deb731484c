export type OptionValue = string | number | boolean;

/** Which keys go at `maxmemory`; "noeviction", the default, refuses writes instead. */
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
  /** Bytes for data ("256mb"); beyond it `maxmemoryPolicy` decides. 0 or nothing: no bound. */
  maxmemory?: OptionValue | undefined;
  maxmemoryPolicy?: EvictionPolicy | undefined;
  maxmemorySamples?: number | undefined;
  /** Databases that `db` and SELECT can reach; 16 if not said. */
  databases?: number | undefined;
  /** Locks over ranges of slots, a power of two from 4 to 1024 or "auto". */
  shards?: number | "auto" | undefined;
  /** Bytes of the shared buffers that memory is taken in; a small one gives more back. */
  memoryChunk?: OptionValue | undefined;
  /** Longest string, and longest argument of a connection of `listen`. */
  protoMaxBulkLen?: OptionValue | undefined;
  /**
   * Folder of a snapshot of the data: read when the store is opened, written when its first or last
   * handle is closed, and in between as `save` says. Without it nothing is written.
   */
  dir?: string | undefined;
  /** "300 100 60 10000": after so many seconds if there were so many changes; "" is never. */
  save?: string | undefined;
  /** Logs every change in `dir`, so that the data outlives a crash. */
  appendonly?: boolean | "yes" | "no" | undefined;
  /** With "always" a call returns when its change is on the disk; "everysec" is the default. */
  appendfsync?: "always" | "everysec" | "no" | undefined;
  /** "0.0.0.0:6379": serves clients, replicas and other members there from the start. */
  listen?: string | undefined;
  /** This store's name among `quorumPeers`. A member needs `dir` and `listen`. */
  quorumNodeId?: string | undefined;
  /** All members, this one included: "a@10.0.0.1:6379,b@10.0.0.2:6379,c@10.0.0.3:6379". */
  quorumPeers?: string | undefined;
  /** The writer of each prefix, and its fallback: "billing:=a|b". */
  scopes?: string | undefined;
  /** Connections of `listen`; 1000 if not said. */
  maxclients?: number | undefined;
  /** Seconds after which an idle connection of `listen` is closed; 0 is never. */
  timeout?: number | undefined;
  /** False lets `listen` serve clients of other hosts without `requirepass`. */
  protectedMode?: boolean | "yes" | "no" | undefined;
  /** Whether DEBUG is served; "local": to connections of this machine, of which a handle is one. */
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
  /** What the primary's INFO calls this replica. */
  name?: string | undefined;
  /** The first and the longest pause between two attempts to connect: 100 and 5000. */
  reconnect?: { minMs?: number | undefined; maxMs?: number | undefined } | undefined;
  /** False resolves at once, with a store that is empty until the primary's data has come. */
  waitForSync?: boolean | undefined;
  /** How long `waitForSync` tries to reach the primary; 10,000 by default. */
  timeoutMs?: number | undefined;
};

/** Goes to other threads as it is; what is in it is the store's own business. */
export type StoreHandle = {
  /** Version of the package; threads of one store must have the same. */
  readonly zerohop: string;
};

export type OpenOptions =
  | (StoreOptions & {
      /** What the store begins with: the result of `snapshot()`, or the bytes of a dump.rdb. */
      data?: Uint8Array | undefined;
    })
  | { handle: StoreHandle };

/** Where `listen` is to listen: on `path` if it is given, else on `host` and `port`. */
export type ListenOptions = {
  /** 0, and if not said: a port that the system chooses. */
  port?: number | undefined;
  /** "127.0.0.1" if not said. */
  host?: string | undefined;
  /** Path of a unix socket; one that nobody listens on any more is removed. */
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
  /** Of a unix socket only. */
  readonly path?: string;
  /** redis://host:port or unix:///path, as clients take it. */
  readonly url: string;
};
