/** Which nodes may have writes that no serving primary has. Only `fix --force` gives those up. */
import { isUp, type Member, memberById, type View } from "../../client/cluster-view.ts";
import { Refusal } from "../flags.ts";

/** A live node that cannot serve until it hears from this one. */
export function waiterFor(view: View, { id }: Member): Member | undefined {
  return view.members.find(({ info }) => info["cluster_awaited_nodes"]?.includes(id));
}

/** A primary with slots, or with keys of a slot that is moving to it. */
export function holdsKeys(view: View, { id, slots }: Member): boolean {
  return (
    slots.length > 0 || view.members.some(({ migrating }) => [...migrating.values()].includes(id))
  );
}

/** This replica's primary, if that holds keys and does not answer. */
export function deadPrimaryOf(view: View, { primaryId }: Member): Member | undefined {
  const primary = memberById(view, primaryId);
  return primary !== undefined && !isUp(primary) && holdsKeys(view, primary) ? primary : undefined;
}

/** Refuses to forget, reset or move such a node. */
export function refuseLastCopy(view: View, node: Member): void {
  const primary = deadPrimaryOf(view, node);
  if (primary === undefined && waiterFor(view, node) === undefined) return;
  throw new Refusal(
    `${node.name} may have the last copy of some writes.`,
    `Start ${(primary ?? node).name}, or: zerohop cluster fix ${view.seed}`,
  );
}
