/** What each slot holds and costs: from CLUSTER SLOT-STATS where a node has it, else estimated. */
import { figure, keyCount, type Member } from "../../client/cluster-view.ts";
import type { Peers, Request } from "../../client/peers.ts";
import type { ServerReply } from "../../client/reply-reader.ts";
import { bytesOf, checked, itemsOf, mapOf, numberOf } from "../../client/reply-values.ts";
import { SLOTS } from "../../limits.ts";
import { sum } from "../wording.ts";

export type Loads = {
  readonly keys: Float64Array;
  readonly memory: Float64Array;
  /** Microseconds of commands since the node began to count. */
  readonly calls: Float64Array;
  /** The nodes whose `memory` is an estimate, and those that count no `calls`. */
  readonly estimated: Member[];
  readonly uncounted: Member[];
};

const PIPELINE = 512;
const SAMPLES_PER_SLOT = 16;

/** Sends many requests in parts, so that the node serves its clients in between. */
export async function inParts(
  peers: Peers,
  node: Member,
  requests: readonly Request[],
): Promise<ServerReply[]> {
  const replies: ServerReply[] = [];
  for (let at = 0; at < requests.length; at += PIPELINE) {
    replies.push(...(await peers.send(node.address, requests.slice(at, at + PIPELINE))));
  }
  return replies;
}

export async function countKeys(
  peers: Peers,
  node: Member,
  slots: readonly number[],
): Promise<number[]> {
  const requests = slots.map((slot) => ["CLUSTER", "COUNTKEYSINSLOT", slot]);
  return (await inParts(peers, node, requests)).map(checked).map(numberOf);
}

async function readNode(peers: Peers, node: Member, loads: Loads): Promise<void> {
  const rows = itemsOf(
    await peers.ask(node.address, "CLUSTER", "SLOT-STATS", "SLOTSRANGE", 0, SLOTS - 1),
  );
  const owned = new Set(node.slots);
  for (const [first, second] of rows.map(itemsOf)) {
    const [slot, stats] = [numberOf(first), mapOf(second)];
    if (!owned.has(slot)) continue;
    loads.keys[slot] = numberOf(stats.get("key-count"));
    loads.memory[slot] = numberOf(stats.get("memory-bytes"));
    loads.calls[slot] = numberOf(stats.get("cpu-usec"));
  }
  if (rows.length === 0) {
    const counts = await countKeys(peers, node, node.slots);
    node.slots.forEach((slot, i) => (loads.keys[slot] = counts[i]!));
  }
  const told = mapOf(itemsOf(rows[0])[1]);
  if (!told.has("cpu-usec")) loads.uncounted.push(node);
  if (told.has("memory-bytes")) return;
  loads.estimated.push(node);
  const dataset = Math.min(figure(node, "used_memory_dataset"), figure(node, "used_memory"));
  const perKey = Math.ceil(dataset / Math.max(1, keyCount(node)));
  for (const slot of node.slots) loads.memory[slot] = loads.keys[slot]! * perKey;
}

export async function readLoads(peers: Peers, nodes: readonly Member[]): Promise<Loads> {
  const column = (): Float64Array => new Float64Array(SLOTS);
  const loads = { keys: column(), memory: column(), calls: column(), estimated: [], uncounted: [] };
  const owners = nodes.filter(({ slots }) => slots.length > 0);
  await Promise.all(owners.map((node) => readNode(peers, node, loads)));
  return loads;
}

/** Improves a node's estimates by measuring some keys of every slot. */
export async function sampleMemory(peers: Peers, node: Member, loads: Loads): Promise<void> {
  const slots = node.slots.filter((slot) => loads.keys[slot]! > 0);
  const listings = slots.map((slot) => ["CLUSTER", "GETKEYSINSLOT", slot, SAMPLES_PER_SLOT]);
  const keys = (await inParts(peers, node, listings)).map(checked).map(itemsOf);
  const sizes = await inParts(
    peers,
    node,
    keys.flat().map((key) => ["MEMORY", "USAGE", bytesOf(key)]),
  );
  let at = 0;
  slots.forEach((slot, i) => {
    const sample = sizes
      .slice(at, (at += keys[i]!.length))
      .map(numberOf)
      .sort((a, b) => a - b);
    // The unseen keys count as the median, so that one big key is not multiplied.
    const unseen = Math.max(0, loads.keys[slot]! - sample.length);
    loads.memory[slot] = sum(sample, Number) + unseen * (sample[sample.length >> 1] ?? 0);
  });
}

/** The hash tag of a key with its braces, or null. */
export function tagOf(key: string): string | null {
  return /^[^{]*(\{[^}]+\})/.exec(key)?.[1] ?? null;
}

/**
 * Names what fills a slot; the name is empty if that is not known. By memory it is the tag that
 * most keys share, or else the biggest key. Calls are counted by slot, so they can be attributed
 * only to a slot's sole key or to a tag that all its keys share.
 */
export async function slotFiller(
  peers: Peers,
  node: Member,
  slot: number,
  by: string,
): Promise<{ kind: "tag" | "key"; name: string }> {
  const keys = itemsOf(
    await peers.ask(node.address, "CLUSTER", "GETKEYSINSLOT", slot, PIPELINE),
  ).map(bytesOf);
  const tags = keys.map((key) => tagOf(key.toString()) ?? "").sort();
  const tag = tags[tags.length >> 1] ?? "";
  if (by !== "memory" && keys.length > 1) {
    return { kind: "tag", name: by === "calls" && tags[0] !== tags.at(-1) ? "" : tag };
  }
  const sizes = (
    await inParts(
      peers,
      node,
      keys.map((key) => ["MEMORY", "USAGE", key]),
    )
  ).map(numberOf);
  const most = Math.max(...sizes);
  if (tag && most <= sum(sizes, Number) / 2) return { kind: "tag", name: tag };
  return { kind: "key", name: keys[sizes.indexOf(most)]?.toString() ?? "" };
}
