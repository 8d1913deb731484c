/** Reads all that a node holds, and compares the copies of a group key by key. */
import type { Argument, RespClient } from "../support/resp.ts";
import { show, textsOf } from "../support/resp-parser.ts";
import type { ChaosNode } from "./node.ts";

const READ_LIMIT_MS = 30_000;
const SHOWN_MAX = 5;

export type Dataset = {
  /** By "database key": the digest of its value, its expiry and the groups of a stream. */
  readonly keys: Map<string, string>;
  /** The ledger's list of each lane. */
  readonly elements: Map<string, string[]>;
};

export function listOf(lane: string): string {
  return `${lane}list`;
}

/** Only noise has what the digest of a value leaves out. */
function detailsOf(key: string): Argument[][] {
  const digest = ["DEBUG", "DIGEST-VALUE", key];
  if (!key.includes("noise:")) return [digest];
  return [digest, ["PEXPIRETIME", key], ["XINFO", "GROUPS", key]];
}

async function readDatabase(client: RespClient, index: number, into: Dataset): Promise<void> {
  await client.call("SELECT", index);
  const names = textsOf((await client.call("KEYS", "*")).reply);
  for (let first = 0; first < names.length; first += 1000) {
    const some = names.slice(first, first + 1000);
    const details = await Promise.all(some.map((key) => client.pipeline(detailsOf(key))));
    for (const [i, key] of some.entries()) {
      const [digest, ...more] = details[i]!.map(({ reply }) => reply);
      const shown = more.filter(({ mark }) => mark !== "-").map(show);
      into.keys.set(`${index} ${key}`, [...textsOf(digest!), ...shown].join(" "));
    }
  }
}

export async function readDataset(node: ChaosNode, lanes: readonly string[]): Promise<Dataset> {
  const dataset: Dataset = { keys: new Map(), elements: new Map() };
  const client = await node.connect(READ_LIMIT_MS);
  try {
    await client.call("READONLY");
    for (const lane of lanes) {
      const { reply } = await client.call("LRANGE", listOf(lane), 0, -1);
      // In a cluster, the lane may belong to another shard.
      if (!show(reply).includes("MOVED")) dataset.elements.set(lane, textsOf(reply));
    }
    const libraries = (await client.call("FUNCTION", "LIST", "WITHCODE")).raw.toString("latin1");
    dataset.keys.set("functions", (libraries.match(/redis\.register.*/g) ?? []).sort().join());
    for (const [, index] of (await node.ask("INFO", "keyspace")).matchAll(/^db(\d+):/gm)) {
      await readDatabase(client, Number(index), dataset);
    }
  } finally {
    client.close();
  }
  return dataset;
}

/** The first keys in which two datasets differ, or null. */
export function difference(a: Dataset, b: Dataset): string | null {
  const names = [...new Set([...a.keys.keys(), ...b.keys.keys()])];
  const unequal = names.filter((name) => a.keys.get(name) !== b.keys.get(name));
  const lines = unequal
    .slice(0, SHOWN_MAX)
    .map((name) => `\n  ${JSON.stringify(name)}: ${a.keys.get(name)} against ${b.keys.get(name)}`);
  return unequal.length === 0 ? null : `${unequal.length} keys${lines.join("")}`;
}
