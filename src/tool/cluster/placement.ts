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

/** A replica beside its primary is worse than two replicas beside each other. */
function risk(shard: readonly Placed[]): number {
  return sum([...shard.entries()], ([i, a]) =>
    sum(shard.slice(i + 1), (b) => closeness(a, b) * (i === 0 ? shard.length : 1)),
  );
}

/** Swaps a replica of each shard if that lowers their risk. */
function swapReplicas<Node extends Placed>(a: Node[], b: Node[]): boolean {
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
  for (let isBetter = true; isBetter; ) {
    isBetter = false;
    for (const a of shards)
      for (const b of shards) if (a !== b && swapReplicas(a, b)) isBetter = true;
  }
  return shards;
}
