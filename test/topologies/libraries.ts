/** The client libraries behind one interface, with their default options. */
import { Cluster, Redis } from "ioredis";
import { createCluster, createSentinel, type RedisClusterType as NodeRedisCluster } from "redis";
import { bundledClient } from "../client/load.ts";

const HOST = "127.0.0.1";

/** How clients find the servers: by the cluster's map, or by asking Sentinels for a name. */
export type Access = { readonly ports: readonly number[]; readonly sentinelName?: string };

export type Client = {
  push(key: string, item: string): Promise<unknown>;
  items(key: string): Promise<string[]>;
  publish(channel: string, message: string): Promise<unknown>;
  subscribe(channel: string, heard: (message: string) => void): Promise<unknown>;
  close(): unknown;
};

/** The libraries report each lost connection, and connect again by themselves. */
export function ignore(): void {}

export function ioredis(
  { ports, sentinelName: name }: Access,
  { enableReadyCheck = true }: { enableReadyCheck?: boolean } = {},
): Redis | Cluster {
  const nodes = ports.map((port) => ({ host: HOST, port }));
  if (name === undefined) return new Cluster(nodes, { enableReadyCheck }).on("error", ignore);
  // BullMQ demands this option.
  return new Redis({ name, sentinels: nodes, maxRetriesPerRequest: null }).on("error", ignore);
}

export function nodeRedisCluster({ ports }: Access): Promise<NodeRedisCluster> {
  const rootNodes = ports.map((port) => ({ socket: { host: HOST, port } }));
  return createCluster({ rootNodes }).on("error", ignore).connect();
}

function nodeRedisSentinel(name: string, { ports }: Access) {
  const sentinelRootNodes = ports.map((port) => ({ host: HOST, port }));
  return createSentinel({ name, sentinelRootNodes }).on("error", ignore).connect();
}

export type Library = "ioredis" | "node-redis" | "ClusterClient";

export const LIBRARIES: Record<Library, (access: Access) => Promise<Client>> = {
  async ioredis(access: Access): Promise<Client> {
    const client = ioredis(access);
    await client.ping();
    return {
      push: (key, item) => client.rpush(key, item),
      items: (key) => client.lrange(key, 0, -1),
      publish: (channel, message) => client.publish(channel, message),
      subscribe(channel, heard) {
        client.on("message", (_channel: string, message: string) => heard(message));
        return client.subscribe(channel);
      },
      close: () => client.disconnect(),
    };
  },

  async "node-redis"(access: Access): Promise<Client> {
    const { sentinelName: name } = access;
    const client = await (name === undefined
      ? nodeRedisCluster(access)
      : nodeRedisSentinel(name, access));
    return {
      push: (key, item) => client.rPush(key, item),
      items: (key) => client.lRange(key, 0, -1),
      publish: (channel, message) => client.publish(channel, message),
      subscribe: (channel, heard) => client.subscribe(channel, heard),
      close: () => client.destroy(),
    };
  },

  async ClusterClient({ ports: [first, ...others] }: Access): Promise<Client> {
    const seeds = others.map((port) => `${HOST}:${port}`);
    const client = await (await bundledClient()).connect(HOST, first!, { seeds });
    return {
      push: (key, item) => client.rpush(key, item),
      items: (key) => client.lrange(key, 0, -1),
      publish: (channel, message) => client.publish(channel, message),
      subscribe: (channel, heard) => client.subscribe(channel, heard),
      close: () => client.close(),
    };
  },
};
