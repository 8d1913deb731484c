/** Which nodes may have writes that no serving primary has. Only `fix --force` gives those up. */
import { isUp, type Member, memberById, type View } from "../../client/cluster-view.ts";
import { Refusal } from "../flags.ts";

/** A live node that cannot serve until it hears from this one. */
export function waiterFor(view: View, { id }: Member): Member | undefined {
  return view.members.find(({ info }) => info["cluster_awaited_nodes"]?.includes(id));
}

/** Refuses to forget, reset or move such a node. */
export function refuseLastCopy(view: View, node: Member): void {
  const primary = memberById(view, node.primaryId);
  const isOrphan = primary !== undefined && primary.slots.length > 0 && !isUp(primary);
  if (!isOrphan && waiterFor(view, node) === undefined) return;
  throw new Refusal(
    `${node.name} may have the last copy of some writes.`,
    `Start ${(isOrphan ? primary : node).name}, or: zerohop cluster fix ${view.seed}`,
  );
}
