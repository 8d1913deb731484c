/** A removed node looks like an empty cluster, except that its CLUSTER SLOTS names other nodes. */
import { normalAddress } from "../../client/addresses.ts";
import type { View } from "../../client/cluster-view.ts";
import { itemsOf, numberOf, stringOf } from "../../client/reply-values.ts";
import { Refusal } from "../flags.ts";
import type { Context } from "./job.ts";
import type { Finding } from "./plan.ts";

/** Null unless the view is that of a removed node. */
export async function removalFinding({ peers }: Context, view: View): Promise<Finding | null> {
  const [node, other] = view.members;
  if (node === undefined || other !== undefined || node.ranges.length > 0) return null;
  const [range] = itemsOf(await peers.ask(view.seed, "CLUSTER", "SLOTS"));
  const [host, port, id] = itemsOf(itemsOf(range)[2]);
  if (id === undefined || stringOf(id) === node.id) return null;
  const member = normalAddress(`${stringOf(host)}:${numberOf(port)}`, view.seed);
  return {
    level: "problem",
    what: `${node.name} was removed from its cluster, and redirects clients there.`,
    why: `Ask a member instead, such as ${member}.`,
  };
}

export async function refuseRemoved(context: Context, view: View): Promise<void> {
  const finding = await removalFinding(context, view);
  if (finding !== null) throw new Refusal(finding.what, finding.why);
}
