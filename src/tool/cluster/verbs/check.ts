/** `check`: a table of the nodes, and the findings. */

import { slotsText } from "../../../base/slot-ranges.ts";
import {
  figure,
  isPrimary,
  keyCount,
  livePrimaries,
  type Member,
  type View,
} from "../../../client/cluster-view.ts";
import { fieldsOf, itemsOf } from "../../../client/reply-values.ts";
import { calmView } from "../agreement.ts";
import { failingImports } from "../atomic-moves.ts";
import { findingsOf, isAlive, isStalled, stateOf } from "../findings.ts";
import { indexFindings } from "../index-findings.ts";
import type { Context } from "../job.ts";
import type { Finding } from "../plan.ts";
import { removalFinding } from "../removed-node.ts";
import { strayFindings } from "../strays.ts";
import { askFailed } from "./dead-nodes.ts";

export type NodeRow = {
  readonly id: string;
  readonly name: string;
  readonly address: string;
  readonly role: "primary" | "replica";
  readonly primaryId: string | null;
  readonly state: string;
  readonly slots: number;
  readonly ranges: string;
  readonly keys: number;
  readonly bytes: number;
  readonly callsPerSecond: number;
};

export type Checkup = { readonly nodes: readonly NodeRow[]; readonly findings: readonly Finding[] };

async function functionFindings({ peers }: Context, view: View): Promise<Finding[]> {
  const nodes = livePrimaries(view).filter((node) => !isStalled(node));
  const lists = await Promise.all(
    nodes.map(({ address }) => peers.ask(address, "FUNCTION", "LIST", "WITHCODE")),
  );
  const codes = lists.map((list) =>
    itemsOf(list)
      .map((each) => fieldsOf(each)["library_code"])
      .sort()
      .join(),
  );
  // A primary with unconfirmed writes and no replicas refuses, and has a finding for that.
  if (lists.some(({ mark }) => mark === "-")) return [];
  const odd = nodes.find((_, i) => codes[i] !== codes[0]);
  if (odd === undefined) return [];
  const what = `${nodes[0]!.name} and ${odd.name} have different functions.`;
  return [{ level: "warning", what, why: "Send FUNCTION LOAD REPLACE to every primary." }];
}

/** Nodes without slots that are marked as failed, but run. They must not be removed. */
async function returnedNodes(context: Context, { members }: View): Promise<Member[]> {
  const failed = members.filter(({ flags, slots }) => flags.includes("fail") && slots.length === 0);
  const asked = await Promise.all(failed.map((node) => askFailed(context, node)));
  return failed.filter((_, i) => isAlive(asked[i]!));
}

export async function check(context: Context): Promise<Checkup> {
  const view = await calmView(context);
  const returned = await returnedNodes(context, view);
  const nodes = view.members.map(
    (node): NodeRow => ({
      id: node.id,
      name: node.name,
      address: node.address,
      role: isPrimary(node) ? "primary" : "replica",
      primaryId: node.primaryId,
      // Scripts match these words, also in the JSON.
      state: returned.includes(node) ? "marked as failed" : stateOf(view, node, "in step"),
      slots: node.slots.length,
      ranges: slotsText(node.slots),
      keys: keyCount(node),
      bytes: figure(node, "used_memory"),
      callsPerSecond: figure(node, "instantaneous_ops_per_sec"),
    }),
  );
  const removal = await removalFinding(context, view);
  if (removal !== null) return { nodes, findings: [removal] };
  const all = [
    ...findingsOf(view, returned),
    ...(await failingImports(context, livePrimaries(view))),
    ...(await strayFindings(context, view)),
    ...(await indexFindings(context, view)),
    ...(await functionFindings(context, view)),
  ];
  const at = (level: Finding["level"]): Finding[] => all.filter((each) => each.level === level);
  return { nodes, findings: [...at("problem"), ...at("warning")] };
}
