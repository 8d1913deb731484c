/** Reads all that a node holds, and compares the copies of a group key by key. */
import type { RespClient } from "../support/resp.ts";
import { show, textsOf } from "../support/resp-parser.ts";
import { checkedIndexes } from "./indexes.ts";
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

/** What the digest of a value leaves out: its expiry, and the groups of a stream. */
async function detailsOf(client: RespClient, key: string): Promise<string> {
  const frames = await client.pipeline([
    ["PEXPIRETIME", key],
    ["XINFO", "GROUPS", key],
  ]);
  return frames.map(({ reply }) => (reply.mark === "-" ? "" : show(reply))).join(" ");
}

async function readDatabase(
  client: RespClient,
  index: number,
  lanes: readonly string[],
  into: Dataset,
): Promise<void> {
  await client.call("SELECT", index);
  const names = textsOf((await client.call("KEYS", "*")).reply);
  for (const key of names) into.keys.set(`${index} ${key}`, "in no lane");
  // In a cluster, one command takes keys of one slot.
  for (const lane of lanes) {
    const own = names.filter((key) => key.startsWith(lane));
    if (own.length === 0) continue;
    const digests = textsOf((await client.call("DEBUG", "DIGEST-VALUE", ...own)).reply);
    const details = await Promise.all(
      own.map((key) => (key.includes("noise:") ? detailsOf(client, key) : "")),
    );
    for (const [i, key] of own.entries()) {
      into.keys.set(`${index} ${key}`, `${digests[i]} ${details[i]}`);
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
    dataset.keys.set("indexes", await checkedIndexes(client, [...dataset.elements.keys()]));
    for (const [, index] of (await node.ask("INFO", "keyspace")).matchAll(/^db(\d+):/gm)) {
      await readDatabase(client, Number(index), lanes, dataset);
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
