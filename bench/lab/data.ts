/** The data of the experiments. Each value follows from its name, so all of it can be checked. */
import { ClusterClient } from "../../src/client/routing/cluster-client.ts";
import { Control, encode } from "../control.ts";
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
export const ELEMENT_BYTES = 32;
const WRITES_AT_ONCE = 1000;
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

/** How to add elements to a key of one type, and how to read them back. */
export type Kind = {
  readonly add: string;
  /** The words of element `n`. */
  words(n: number): string[];
  /** The most elements that one command adds. */
  readonly atOnce: number;
  read(client: ClusterClient, key: string): Promise<unknown>;
  readonly isOrdered: boolean;
};

function element(n: number): string {
  return `${n}:`.padEnd(ELEMENT_BYTES, ".");
}

export const LIST: Kind = {
  ...{ add: "RPUSH", atOnce: FIELDS_AT_ONCE, isOrdered: true },
  words: (n) => [element(n)],
  read: (client, key) => client.callAny("LRANGE", key, "0", "-1"),
};
export const SET: Kind = {
  ...{ add: "SADD", atOnce: FIELDS_AT_ONCE, isOrdered: false },
  words: (n) => [element(n)],
  read: (client, key) => client.callAny("SMEMBERS", key),
};
export const HASH: Kind = {
  ...{ add: "HSET", atOnce: FIELDS_AT_ONCE, isOrdered: false },
  words: (n) => [`field${n}`, element(n)],
  read: (client, key) => client.callAny("HVALS", key),
};
export const SORTED_SET: Kind = {
  ...{ add: "ZADD", atOnce: FIELDS_AT_ONCE, isOrdered: true },
  words: (n) => [`${n / 4}`, element(n)],
  read: (client, key) => client.callAny("ZRANGE", key, "0", "-1"),
};
export const STREAM: Kind = {
  ...{ add: "XADD", atOnce: 1, isOrdered: true },
  words: (n) => ["*", "job", element(n)],
  async read(client, key) {
    const entries = (await client.callAny("XRANGE", key, "-", "+")) as [string, string[]][];
    return entries.map(([, [, value]]) => value);
  },
};

function* additions(key: string, { add, atOnce, words }: Kind, size: number): Generator<string[]> {
  for (let first = 0; first < size; first += atOnce) {
    const some = Array.from({ length: Math.min(atOnce, size - first) }, (_, n) => words(first + n));
    yield [add, key, ...some.flat()];
  }
}

/** The keys take the kinds in turn, and have `size` elements each. */
export function collections(keys: readonly string[], kinds: readonly Kind[], size: number): Data {
  const kindOf = new Map(keys.map((key, i) => [key, kinds[i % kinds.length]!]));
  const countMissing = async (client: ClusterClient, key: string): Promise<number> => {
    const { isOrdered, read } = kindOf.get(key)!;
    const found = [...((await read(client, key)) as Iterable<string>)];
    if (!isOrdered) found.sort((a, b) => Number.parseInt(a, 10) - Number.parseInt(b, 10));
    const right = found.filter((value, n) => value === element(n)).length;
    return Math.max(size, found.length) - Math.min(size, right);
  };
  return {
    async load(port) {
      const control = await Control.connect(port);
      try {
        const commands = kindOf.entries().flatMap(([key, kind]) => additions(key, kind, size));
        const waiting: Promise<unknown>[] = [];
        for (const words of commands)
          if (waiting.push(control.call(...words)) === WRITES_AT_ONCE)
            await Promise.all(waiting.splice(0));
        await Promise.all(waiting);
      } finally {
        control.close();
      }
    },
    async countLost(client) {
      const count = (some: string[]) => Promise.all(some.map((key) => countMissing(client, key)));
      return ((await readAll(keys, count)) as number[]).reduce((sum, each) => sum + each, 0);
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
