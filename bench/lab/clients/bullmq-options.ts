/** The options of BullMQ that docs/clients.md shows. */
import type { RedisOptions } from "ioredis";

export const plain: RedisOptions = {
  socketTimeout: 15_000,
  reconnectOnError: (error) => error.message.includes("READONLY"),
};

export const sentinel: RedisOptions = { ...plain, sentinelCommandTimeout: 2000 };

export const clusterWorker: { drainDelay: number } = { drainDelay: 60 };
