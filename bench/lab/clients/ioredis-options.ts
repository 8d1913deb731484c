/** The options of ioredis that docs/clients.md shows. */
import type { ClusterOptions, Redis, RedisOptions } from "ioredis";

export const plain: RedisOptions = {
  socketTimeout: 5000,
  maxRetriesPerRequest: 0,
  reconnectOnError: (error) => error.message.includes("READONLY"),
};

export const sentinel: RedisOptions = { ...plain, sentinelCommandTimeout: 2000 };

export const cluster: ClusterOptions = {
  slotsRefreshInterval: 2000,
  enableReadyCheck: false,
  maxRedirections: 1000,
  retryDelayOnMoved: 50,
};

/** Outside a cluster, a subscriber needs a request for `socketTimeout` to time. */
export function keepPinging(subscriber: Redis): NodeJS.Timeout {
  return setInterval(() => subscriber.ping().catch(() => {}), 1000).unref();
}
