/**
 * Keys outside their slot's owner that may be outdated. A replica or a file that has missed a move
 * still has its keys, and clients may have deleted them on the new owner since. No node can tell
 * these from the only copies that a broken move has left behind, so the user decides.
 */
import { figure, livePrimaries, type Member, type View } from "../../client/cluster-view.ts";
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

/** Above 0 on a node that was a replica or has loaded files. None of them lasts for ever. */
const SIGNS = ["second_repl_offset", "total_net_repl_input_bytes", "rdb_last_load_keys_loaded"];

export function hasInheritedKeys(node: Member): boolean {
  return SIGNS.some((name) => figure(node, name) > 0);
}

/** Inherited keys in slots that a node imports, though their owner is not sending them. */
export async function doubtfulImports(peers: Peers, view: View): Promise<Holding[]> {
  const found: Holding[] = [];
  for (const node of livePrimaries(view).filter(hasInheritedKeys)) {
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
  const doubt = `${phrases.join(", and ")} of another owner. After a promotion or restart, these may be old copies of keys that were deleted since.`;
  throw new Refusal(
    doubt,
    `If the move of these slots had ended: ${fix} set-aside. If it was cut off: ${fix} gather`,
  );
}
