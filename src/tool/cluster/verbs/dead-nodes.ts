/** The stages of `fix` that replace or give up dead nodes. Only `--force` lets them lose data. */
import {
  askMember,
  figure,
  isUp,
  keyCount,
  livePrimaries,
  type Member,
  memberById,
  replicasOf,
  silentMember,
  type View,
} from "../../../client/cluster-view.ts";
import { type Flags, Refusal } from "../../flags.ts";
import { counted } from "../../wording.ts";
import { refuseLoading, untilAgreed } from "../agreement.ts";
import { named, returnedFinding, trailing } from "../findings.ts";
import type { Context, Step } from "../job.ts";
import { waiterFor } from "../last-copies.ts";
import { countKeys } from "../slot-loads.ts";
import { candidates, promoteStep } from "./promote.ts";
import { farewellStep } from "./remove.ts";

/** A view does not ask the nodes that are marked as failed, and that mark outlasts a restart. */
export async function askFailed({ peers }: Context, node: Member): Promise<Member> {
  if (!node.flags.includes("fail") || node.flags.includes("noaddr")) return node;
  const now = await askMember(peers, node.address).catch((error: Error) =>
    silentMember(node, error.message),
  );
  return now.id === node.id ? now : node;
}

/** Refuses while a node of a failed primary's shard is on its way back with its data. */
async function refuseReturning(
  context: Context,
  view: View,
  flags: Flags,
  dead: Member,
): Promise<void> {
  const shard = await Promise.all(
    [dead, ...replicasOf(view, dead)].map((node) => askFailed(context, node)),
  );
  refuseLoading(shard);
  if (!isUp(shard[0]!) || (flags.has("force") && candidates(view, dead).length > 0)) return;
  const { what, why } = returnedFinding(dead);
  throw new Refusal(what, why);
}

function refuseUnmissed(node: Member): void {
  if (!node.flags.some((flag) => flag.startsWith("fail"))) {
    throw new Refusal(
      `${node.name} does not answer here (${node.silence}), but its peers do not miss it.`,
      `Wait for the node timeout, or name its address from here: --map ${node.address}=HOST:PORT`,
    );
  }
}

/** Any node of the shard that does not answer may have the best copy. */
function startAdvice(view: View, dead: Member): string {
  const silent = replicasOf(view, dead).filter((node) => !isUp(node));
  return ["Start it", ...silent.map(({ name }) => name)].join(", or ");
}

const isOutranked = (replica: Member): boolean => figure(replica, "cluster_better_replicas") > 0;

/** Why a forced failover to this replica of a dead primary may lose writes, or null. */
function doubtOf(view: View, replica: Member): string | null {
  if (figure(replica, "min_sync_replicas") > 0) return "may lack acknowledged writes";
  if (isOutranked(replica)) return "has less data than another";
  const obstacle = replica.info["cluster_failover_obstacle"];
  // Its election may be waiting for a sibling that has not applied all of its stream.
  const hasSibling = candidates(view, memberById(view, replica.primaryId)!).length > 1;
  if (obstacle === "delay" && hasSibling) return "may have less data than another";
  const isOld =
    obstacle === "old-data" ||
    obstacle === "last-writes" ||
    figure(replica, "cluster_behind_primary") > 0;
  return trailing(view, replica) ?? (isOld ? "has old data" : null);
}

function awaitElection(context: Context, replicas: readonly Member[], dead: Member): Step {
  const isElected = (view: View): boolean =>
    replicas.some(({ id }) => memberById(view, id)?.primaryId === null);
  return {
    text: `Wait until a replica is elected instead of ${dead.name}`,
    run: () => untilAgreed(context, (view) => (isElected(view) ? null : "no replica is elected")),
  };
}

/** `how` is the word for CLUSTER FAILOVER. */
function replaceStep(context: Context, view: View, flags: Flags, dead: Member, how: string): Step {
  const replicas = candidates(view, dead);
  const target = replicas[0]!;
  const step = promoteStep(context, target, dead, how);
  const doubt = doubtOf(view, target);
  if (doubt === null) return step;
  const isStanding = ({ info }: Member): boolean =>
    ["delay", "votes"].includes(info["cluster_failover_obstacle"] ?? "");
  if (flags.has("force"))
    return { ...step, text: `${step.text}, giving up the writes that it lacks` };
  if (replicas.some(isStanding) && !isOutranked(target))
    return awaitElection(context, replicas, dead);
  throw new Refusal(
    `${dead.name} does not answer, and its replica ${target.name} ${doubt}.`,
    `${startAdvice(view, dead)}. To give up the writes that only it has: zerohop cluster fix ${view.seed} --force`,
  );
}

export async function replaceDead(context: Context, view: View, flags: Flags): Promise<Step[]> {
  const voters = view.members.filter(({ slots }) => slots.length > 0);
  const dead = voters.filter((node) => !isUp(node));
  const hasMajority = dead.length * 2 < voters.length;
  const forced = `zerohop cluster fix ${view.seed} --force`;
  // Without slots of its own, it may have been given some.
  const importing = view.members.filter(
    (node) => node.slots.length === 0 && !isUp(node) && waiterFor(view, node) !== undefined,
  );
  const replaceable = importing.filter((node) => candidates(view, node).length > 0);
  const failed = [...dead, ...replaceable];
  await Promise.all(failed.map((node) => refuseReturning(context, view, flags, node)));
  return failed.flatMap((node) => {
    refuseUnmissed(node);
    if (!hasMajority && !flags.has("force")) {
      throw new Refusal(
        `${dead.length} of ${voters.length} primaries do not answer; they may be serving clients elsewhere.`,
        `Start them. If they are gone for good: ${forced}`,
      );
    }
    if (candidates(view, node).length > 0)
      return [replaceStep(context, view, flags, node, hasMajority ? "FORCE" : "TAKEOVER")];
    if (flags.has("force")) return [];
    throw new Refusal(
      `${node.name} does not answer, and no replica has its ${counted(node.slots.length, "slot")}.`,
      `${startAdvice(view, node)}. To go on without its keys: ${forced}`,
    );
  });
}

export async function forgetAwaited(context: Context, view: View, flags: Flags): Promise<Step[]> {
  const awaited = view.members.filter((node) => !isUp(node) && waiterFor(view, node) !== undefined);
  const [node] = awaited;
  if (node === undefined) return [];
  refuseLoading(await Promise.all(awaited.map((each) => askFailed(context, each))));
  if (!flags.has("force"))
    throw new Refusal(
      `${waiterFor(view, node)!.name} waits for ${node.name}, which may have writes that it lacks.`,
      `Start it. To give up those writes: zerohop cluster fix ${view.seed} --force`,
    );
  return [farewellStep(context, view, new Set(awaited))];
}

/** The slots that were moving key by key to a dead node, unless another has taken its place. */
async function strandedSlots({ peers }: Context, view: View, dead: Member): Promise<number[]> {
  const primaries = livePrimaries(view);
  const slots = primaries.flatMap((node) =>
    node.slots.filter((slot) => node.migrating.get(slot) === dead.id),
  );
  for (const node of slots.length > 0 ? primaries : []) {
    const foreign = slots.filter((slot) => view.owners[slot] !== node);
    if (foreign.some((slot) => node.importing.has(slot))) return [];
    if ((await countKeys(peers, node, foreign)).some((keys) => keys > 0)) return [];
  }
  return slots;
}

/** No election replaces a primary without slots, though it may have received keys. */
export async function replaceDeadDestination(
  context: Context,
  view: View,
  flags: Flags,
): Promise<Step[]> {
  for (const dead of view.members.filter((node) => !isUp(node) && node.slots.length === 0)) {
    const slots = await strandedSlots(context, view, dead);
    if (slots.length === 0) continue;
    refuseLoading([dead]);
    refuseUnmissed(dead);
    await refuseReturning(context, view, flags, dead);
    const [best] = candidates(view, dead);
    // A replica that has missed a failover would take the slots from the winner.
    const claimsNothing = best?.sees.find(({ id }) => id === dead.id)?.ranges.length === 0;
    if (claimsNothing && keyCount(best) > 0)
      return [replaceStep(context, view, flags, dead, "TAKEOVER")];
    if (flags.has("force")) continue;
    throw new Refusal(
      `${dead.name} does not answer, and may have received keys of ${named(slots)}.`,
      `${startAdvice(view, dead)}. To go on without them: zerohop cluster fix ${view.seed} --force`,
    );
  }
  return [];
}
