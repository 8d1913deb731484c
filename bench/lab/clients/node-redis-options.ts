/** The options of node-redis that docs/clients.md shows. */
import type { RedisClusterOptions, RedisSentinelOptions } from "redis";

export const sentinel: Partial<RedisSentinelOptions> = {
  scanInterval: 10_000,
  sentinelClientOptions: { pingInterval: 500, socket: { socketTimeout: 2000 } },
};

export const cluster: Partial<RedisClusterOptions> = {
  topologyRefreshOnReconnectionAttemptStrategy: 100,
};
