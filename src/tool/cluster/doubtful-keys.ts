/**
 * Keys outside their slot's owner. Clients may have deleted them on the owner since, and no node
 * can tell that from the only copies that a broken move has left behind, so the user decides.
 */
import { livePrimaries, type Member, type View } from "../../client/cluster-view.ts";
import type { Peers } from "../../client/peers.ts";
import { Refusal } from "../flags.ts";
import { counted, sum } from "../wording.ts";
import { named } from "./findings.ts";
import { countKeys } from "./slot-loads.ts";

export type Holding = {
  readonly node: Member;
  readonly slot: number;
  readonly keys: number;
};

/** Keys in slots that a node imports, though their owner is not sending them. */
export async function doubtfulImports(peers: Peers, view: View): Promise<Holding[]> {
  const found: Holding[] = [];
  for (const node of livePrimaries(view)) {
    const slots = [...node.importing.keys()].filter((slot) => {
      const owner = view.owners[slot] ?? node;
      return owner !== node && !owner.migrating.has(slot);
    });
    const counts = await countKeys(peers, node, slots);
    found.push(...slots.map((slot, i) => ({ node, slot, keys: counts[i]! })));
  }
  return found.filter(({ keys }) => keys > 0);
}

export function refuseDoubtful(view: View, holdings: readonly Holding[]): void {
  const phrases = [...new Set(holdings.map(({ node }) => node))].map((node) => {
    const own = holdings.filter((holding) => holding.node === node);
    const keys = sum(own, (holding) => holding.keys);
    return `${node.name} has ${counted(keys, "key")} in ${named(own.map(({ slot }) => slot))}`;
  });
  if (phrases.length === 0) return;
  const fix = `zerohop cluster fix ${view.seed} --strays`;
  const doubt = `${phrases.join(", and ")} of another owner. These may be old copies of keys that were deleted since.`;
  throw new Refusal(
    doubt,
    `If the move of these slots had ended: ${fix} set-aside. If it was cut off: ${fix} gather`,
  );
}
