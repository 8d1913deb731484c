/** Real clients with the options that the manual advises, and a steady load for them. */
import assert from "node:assert/strict";
import { Cluster, Redis } from "ioredis";
import { createCluster, createSentinel } from "redis";
import { eventually } from "../../client/load.ts";
import type { StatefulSet } from "./stateful-set.ts";

export const SOCKET_TIMEOUT_MS = 5000;
/** One in each shard. */
const KEYS = ["a", "b", "c"];
const WRITE_MS = 100;

export type Client = {
  readonly errors: Error[];
  add(key: string, member: string): Promise<unknown>;
  members(key: string): Promise<string[]>;
  close(): unknown;
};

function seedsOf({ pods }: StatefulSet): { host: string; port: number }[] {
  return pods.map(({ host }) => ({ host, port: 6379 }));
}

export async function ioredis(set: StatefulSet): Promise<Client> {
  const options = { password: set.secret["password"]!, socketTimeout: SOCKET_TIMEOUT_MS };
  const sentinel = {
    name: "mymaster",
    sentinels: seedsOf(set),
    sentinelPassword: options.password,
  };
  const redis =
    set.kind === "cluster"
      ? new Cluster(seedsOf(set), { redisOptions: options })
      : new Redis({ ...options, ...sentinel });
  const errors: Error[] = [];
  for (const event of ["error", "node error"])
    redis.on(event, (error) => errors.push(error as Error));
  return {
    errors,
    add: (key, member) => redis.sadd(key, member),
    members: (key) => redis.smembers(key),
    close: () => redis.disconnect(),
  };
}

export async function nodeRedis(set: StatefulSet): Promise<Client> {
  const login = { password: set.secret["password"]! };
  const redis =
    set.kind === "cluster"
      ? createCluster({ rootNodes: seedsOf(set).map((socket) => ({ socket })), defaults: login })
      : createSentinel({
          name: "mymaster",
          sentinelRootNodes: seedsOf(set),
          nodeClientOptions: login,
          sentinelClientOptions: login,
          scanInterval: 10_000,
        });
  const errors: Error[] = [];
  redis.on("error", (error) => errors.push(error));
  await redis.connect();
  return {
    errors,
    add: (key, member) => redis.sAdd(key, member),
    members: (key) => redis.sMembers(key),
    close: () => redis.destroy(),
  };
}

let lastMember = 0;

/** Adds new members to sets at a fixed rate, without waiting for replies. */
export class Load {
  client: Client;
  private readonly acknowledged: number[][] = KEYS.map(() => []);

  constructor(client: Client) {
    this.client = client;
    setInterval(() => {
      // A write that fails has promised nothing.
      for (const i of KEYS.keys()) this.write(i).catch(() => {});
    }, WRITE_MS);
  }

  private async write(i: number): Promise<void> {
    const member = ++lastMember;
    await this.client.add(KEYS[i]!, String(member));
    this.acknowledged[i]!.push(member);
  }

  /** Waits until every shard has acknowledged a write that is sent `ms` from now, or later. */
  flows(ms = 0): Promise<void> {
    const least = lastMember + (KEYS.length * ms) / WRITE_MS;
    return eventually(() => this.acknowledged.every((members) => (members.at(-1) ?? 0) > least));
  }

  /** Returns the number of acknowledged writes. */
  async assertNoneLost(): Promise<number> {
    await this.flows();
    for (const [i, key] of KEYS.entries()) {
      const expected = [...this.acknowledged[i]!];
      const found = new Set((await this.client.members(key)).map(Number));
      assert.deepEqual(
        expected.filter((member) => !found.has(member)),
        [],
      );
    }
    return this.acknowledged.flat().length;
  }
}
