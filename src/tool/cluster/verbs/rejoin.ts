/** `rejoin`: puts a node that has lost its files back into its shard, and forgets its old ID. */
import { isUp, type Member, memberById, type View } from "../../../client/cluster-view.ts";
import { fieldsOf, itemsOf, mapOf } from "../../../client/reply-values.ts";
import { type Flags, Refusal } from "../../flags.ts";
import { type Context, currentView, type Job } from "../job.ts";
import { addNodes, askNew } from "./join.ts";
import { farewellStep } from "./remove.ts";

/** A dead primary that was replaced is tied to its successor only by CLUSTER SHARDS. */
async function ownersOfShard(
  { peers }: Context,
  view: View,
  former: readonly Member[],
): Promise<Member[]> {
  const shards = itemsOf(await peers.call(view.seed, "CLUSTER", "SHARDS")).map((shard) =>
    itemsOf(mapOf(shard).get("nodes")).map((node) => fieldsOf(node)["id"]),
  );
  const ids = shards.filter((shard) => former.some(({ id }) => shard.includes(id))).flat();
  return view.members.filter(({ id, slots }) => slots.length > 0 && ids.includes(id));
}

export async function rejoin(context: Context, flags: Flags): Promise<Job> {
  const view = await currentView(context);
  const node = (await askNew(context, flags.words.slice(1)))[0]!;
  const title = `Put ${node.name} back into its shard`;
  if (view.members.length === 1)
    throw new Refusal(
      `${view.seed} knows no other node.`,
      "Name a node of the cluster first, and then the empty one.",
    );
  const namesakes = view.members.filter(
    ({ hostname, id }) => id !== node.id && hostname !== "" && hostname === node.hostname,
  );
  const isInShard =
    memberById(view, node.id) && (node.primaryId !== null || node.ranges.length > 0);
  if (namesakes.length === 0 && isInShard) return { title, steps: [], notes: [] };
  if (namesakes.length === 0 || namesakes.some(isUp))
    throw new Refusal(
      `${node.name} announces no host name that only a dead node had.`,
      `Name its primary: zerohop cluster add ${view.seed} ${node.address} --replica-of NODE`,
    );
  const owners = await ownersOfShard(context, view, namesakes);
  if (owners.length === 0)
    throw new Refusal(
      `the former shard of ${node.name} has no slots.`,
      `Add it as a new node: zerohop cluster add ${view.seed} ${node.address}`,
    );
  const primary = owners.find(isUp);
  if (primary === undefined || namesakes.some(({ slots }) => slots.length > 0))
    throw new Refusal(
      `the shard of ${node.name} has no primary that answers.`,
      `Wait for the failover. If none comes: zerohop cluster fix ${view.seed}`,
    );
  const { steps, notes } = await addNodes(context, view, [node], primary);
  // The old ID goes last, so that an interrupted run still finds the shard.
  const members = [...view.members.filter(({ id }) => id !== node.id), node];
  const farewell = farewellStep(context, { ...view, members }, new Set(namesakes));
  const text = `Make the cluster forget the old ID of ${node.name}`;
  return { title, steps: [...steps, { ...farewell, text }], notes };
}
