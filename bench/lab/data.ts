/** The data of the experiments. Each value follows from its name, so all of it can be checked. */
import { ClusterClient } from "../../src/client/routing/cluster-client.ts";
import { encode } from "../control.ts";
import { fill } from "../fill.ts";
import type { Target } from "../measure.ts";
import { HOST } from "../rows/cluster.ts";

export type Data = {
  /** Writes it to the port that serves it. */
  load(port: number): Promise<void>;
  /** Counts the values that are missing or changed. */
  countLost(client: ClusterClient): Promise<number>;
};

export const VALUE_BYTES = 64;
const READS_AT_ONCE = 2000;
const FIELDS_AT_ONCE = 100;

function valueOf(name: string): string {
  return name.padEnd(VALUE_BYTES, ".");
}

export function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${prefix}${n}`);
}

/** Reads all `names` in batches. */
export async function readAll(
  names: readonly string[],
  read: (batch: string[]) => Promise<unknown>,
): Promise<unknown[]> {
  const values: unknown[] = [];
  for (let at = 0; at < names.length; at += READS_AT_ONCE)
    values.push(...((await read(names.slice(at, at + READS_AT_ONCE))) as unknown[]));
  return values;
}

function countWrong(names: readonly string[], values: readonly unknown[], right = valueOf): number {
  return names.filter((name, i) => values[i] !== right(name)).length;
}

export function strings(keys: readonly string[], value: (key: string) => string = valueOf): Data {
  const text = (i: number): string => encode(["SET", keys[i]!, value(keys[i]!)]).toString();
  return {
    load: (port) => fill(port, { reply: "+OK\r\n", text }, 0, keys.length),
    countLost: async (client) =>
      countWrong(keys, await readAll(keys, (batch) => client.mget(...batch)), value),
  };
}

/** `count` is a multiple of 100. */
export function hash(key: string, count: number): Data {
  const fields = (): string[] => numbered("field", count);
  return {
    load(port) {
      const all = fields();
      const text = (i: number): string => {
        const some = all.slice(i * FIELDS_AT_ONCE, (i + 1) * FIELDS_AT_ONCE);
        return encode(["HSET", key, ...some.flatMap((name) => [name, valueOf(name)])]).toString();
      };
      return fill(port, { reply: `:${FIELDS_AT_ONCE}\r\n`, text }, 0, count / FIELDS_AT_ONCE);
    },
    async countLost(client) {
      const all = fields();
      return countWrong(all, await readAll(all, (some) => client.callAny("HMGET", key, ...some)));
    },
  };
}

/** Runs `use` with a new client, which finds the other nodes through this one. */
export async function withClient<T>(
  { server }: Target,
  use: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  const client = await ClusterClient.connect(HOST, server.port);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}
