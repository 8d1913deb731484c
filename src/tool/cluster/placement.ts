/**
 * Chooses primaries and replicas so that one host, or one zone, takes as little as possible down.
 */
import { parseAddress } from "../../client/addresses.ts";
import type { Fields } from "../../client/reply-values.ts";
import { sum } from "../wording.ts";

export type Placed = { readonly address: string; readonly info: Fields };

export function hostOf(node: Placed): string {
  return parseAddress(node.address).host;
}

/** How bad it is if both hold the same data. A shared host outweighs any number of shared zones. */
export function closeness(a: Placed, b: Placed): number {
  if (hostOf(a) === hostOf(b)) return 10_000;
  const zone = a.info["availability_zone"];
  return zone && zone === b.info["availability_zone"] ? 1 : 0;
}

/** A pair with the primary in it counts `primaryWeight` times. */
function riskOf(shard: readonly Placed[], primaryWeight: number): number {
  return sum([...shard.entries()], ([i, a]) =>
    sum(shard.slice(i + 1), (b) => closeness(a, b) * (i === 0 ? primaryWeight : 1)),
  );
}

/** Swaps a replica of each shard if that lowers their risk. */
function swapReplicas<Node extends Placed>(a: Node[], b: Node[], primaryWeight: number): boolean {
  const risk = (shard: Node[]): number => riskOf(shard, primaryWeight);
  const before = risk(a) + risk(b);
  for (let i = 1; before > 0 && i < a.length; i++) {
    for (let j = 1; j < b.length; j++) {
      if (risk(a.with(i, b[j]!)) + risk(b.with(j, a[i]!)) >= before) continue;
      [a[i], b[j]] = [b[j]!, a[i]!];
      return true;
    }
  }
  return false;
}

/** Groups nodes into shards, each with its primary first. The same nodes give the same answer. */
export function placeShards<Node extends Placed>(nodes: readonly Node[], count: number): Node[][] {
  const left = nodes.map((node) => ({ node, crowding: 0 }));
  const shards: Node[][] = [];
  while (shards.length < count) {
    const next = left.reduce((best, each) => (each.crowding < best.crowding ? each : best));
    left.splice(left.indexOf(next), 1);
    for (const each of left) each.crowding += closeness(each.node, next.node);
    shards.push([next.node]);
  }
  left.forEach(({ node }, i) => shards[i % count]!.push(node));
  // First part all neighbours. Of those that remain, two replicas are better than any with a
  // primary.
  for (const weight of [1, nodes.length]) {
    const improve = (a: Node[]): boolean =>
      shards.some((b) => a !== b && swapReplicas(a, b, weight));
    while (shards.filter(improve).length > 0);
  }
  return shards;
}
