/**
 * `fix`: brings a broken cluster to a whole one. It works in stages, since each changes what the
 * next one finds: links between nodes, dead primaries, owners of slots, keys, then indexes. One job
 * is one stage, and the caller plans again until nothing is left.
 */

import { rangesOf, type SlotRange, slotsIn } from "../../../base/slot-ranges.ts";
import {
  isLoading,
  isUp,
  livePrimaries,
  type Member,
  memberById,
  type View,
} from "../../../client/cluster-view.ts";
import type { Request } from "../../../client/peers.ts";
import { type Flags, Refusal } from "../../flags.ts";
import {
  calmView,
  finishStep,
  notServing,
  refuseLoading,
  refuseSilent,
  untilAgreed,
} from "../agreement.ts";
import { cancelTasks, unfinishedTasks } from "../atomic-moves.ts";
import { doubtfulImports, type Holding, refuseDoubtful } from "../doubtful-keys.ts";
import { named, openSlots, strangers } from "../findings.ts";
import { indexSteps } from "../index-findings.ts";
import { type Context, type Job, order, type Step, until } from "../job.ts";
import { KeyMover, setSlots, TURNED_REPLICA } from "../key-moves.ts";
import { refuseRemoved } from "../removed-node.ts";
import { countKeys } from "../slot-loads.ts";
import { straysOf } from "../strays.ts";
import { forgetAwaited, replaceDead, replaceDeadDestination } from "./dead-nodes.ts";
import { askNew, meet, meetSteps } from "./join.ts";

type Stage = (context: Context, view: View, flags: Flags) => Promise<Step[]>;

const GAP_SLOTS_MAX = 256;

function addTo<Key>(groups: Map<Key, number[]>, key: Key, slot: number): void {
  if (!groups.has(key)) groups.set(key, []);
  groups.get(key)!.push(slot);
}

/** Further addresses on the command line are members that came back somewhere else. */
const repairLinks: Stage = async (context, view, flags) => {
  const live = view.members.filter(isUp);
  const given = flags.words.length > 1 ? await askNew(context, flags.words) : [];
  const foreign = given.find(({ id }) => memberById(view, id) === undefined);
  if (foreign)
    throw new Refusal(
      `${foreign.name} is no node of this cluster.`,
      `Run: zerohop cluster add ${view.seed} ${foreign.address}`,
    );
  const moved = given.filter(({ id }) => !isUp(memberById(view, id)!));
  if (moved.length === 0) return strangers(view).length > 0 ? meetSteps(context, live, live) : [];
  const run = async (): Promise<void> => {
    const all = [...live, ...moved];
    for (const a of all) for (const b of all) if (a !== b) await meet(context, a, b);
    await untilAgreed(context, (now) => {
      const lost = moved.find(({ id }) => memberById(now, id)?.silence !== null);
      return lost ? `the cluster has not found ${lost.address}` : null;
    });
  };
  return [
    {
      text: `Tell the nodes the new addresses ${moved.map(({ address }) => address).join(", ")}`,
      run,
    },
  ];
};

/** Gives each short run of ownerless slots to a neighbor, so that the ranges stay long. */
function closeGaps(owners: (Member | undefined)[]): void {
  for (const [first, last] of rangesOf([...owners.keys()].filter((slot) => !owners[slot]))) {
    if (last - first < GAP_SLOTS_MAX)
      owners.fill(owners[first - 1] ?? owners[last + 1], first, last + 1);
  }
}

/**
 * Gives an ownerless slot to the primary that has most of its keys, else to a neighbor or to the
 * primary with least slots.
 */
async function chooseOwners({ peers }: Context, view: View): Promise<Map<Member, number[]>> {
  const primaries = livePrimaries(view);
  if (primaries.length === 0) refuseSilent(view, view.members);
  const owners = view.owners.map((owner) => (owner && isUp(owner) ? owner : undefined));
  const lost = [...owners.keys()].filter((slot) => owners[slot] === undefined);
  const counts = await Promise.all(primaries.map((node) => countKeys(peers, node, lost)));
  lost.forEach((slot, i) => {
    const keys = counts.map((row) => row[i]!);
    const most = Math.max(...keys);
    if (most > 0) owners[slot] = primaries[keys.indexOf(most)];
  });
  closeGaps(owners);
  const chosen = new Map<Member, number[]>();
  for (const slot of lost) if (owners[slot]) addTo(chosen, owners[slot], slot);
  const load = (node: Member): number => node.slots.length + (chosen.get(node)?.length ?? 0);
  let taker: Member | undefined;
  for (const slot of lost.filter((each) => owners[each] === undefined)) {
    if (taker === undefined || load(taker) >= owners.length / primaries.length) {
      taker = primaries.reduce((a, b) => (load(b) < load(a) ? b : a));
    }
    addTo(chosen, taker, slot);
  }
  for (const slot of new Set(view.disputes.flatMap(({ slots }) => slots))) {
    const owner = view.owners[slot];
    if (owner !== undefined && isUp(owner)) addTo(chosen, owner, slot);
  }
  return chosen;
}

/** The request for those of `slots` that are in `ranges`, or none. */
function deleteSlots(slots: readonly number[], ranges: readonly SlotRange[]): Request[] {
  const assigned = new Set(slotsIn(ranges));
  const doomed = rangesOf(slots.filter((slot) => assigned.has(slot)));
  return doomed.length === 0 ? [] : [["CLUSTER", "DELSLOTSRANGE", ...doomed.flat()]];
}

/** The owner adds the slots that no live node claims by ranges, and the others hear of it. */
async function assign(
  context: Context,
  view: View,
  owner: Member,
  slots: readonly number[],
): Promise<void> {
  const lost = slots.filter((slot) => view.owners[slot] !== owner);
  const disputed = slots.filter((slot) => view.owners[slot] === owner);
  for (const node of livePrimaries(view)) {
    const known = node.sees.flatMap(({ ranges }) => ranges);
    await context.peers.send(node.address, deleteSlots(lost, known));
    if (node === owner) continue;
    // A node that loses a slot by gossip deletes its keys. After DELSLOTS it keeps them.
    await context.peers.send(node.address, deleteSlots(disputed, node.ranges));
    await order(context, node, setSlots(disputed, "NODE", owner.id), TURNED_REPLICA);
  }
  await order(context, owner, [
    ["CLUSTER", "BUMPEPOCH"],
    ...(lost.length > 0 ? [["CLUSTER", "ADDSLOTSRANGE", ...rangesOf(lost).flat()]] : []),
    ...setSlots(disputed, "NODE", owner.id),
  ]);
}

const settleOwners: Stage = async (context, view) => {
  const steps = [...(await chooseOwners(context, view))].map(([owner, slots]): Step => {
    const isLoss = slots.some((slot) => view.owners[slot]?.silence);
    return {
      text: `Make ${owner.name} the owner of ${named(slots)}${isLoss ? ", without the dead node's keys" : ""}`,
      run: () => assign(context, view, owner, slots),
    };
  });
  if (steps.length > 0)
    steps.push({
      text: "Wait until every node serves",
      run: () => untilAgreed(context, notServing),
    });
  return steps;
};

const cancelMoves: Stage = async (context, view) => {
  const { peers } = context;
  const primaries = livePrimaries(view);
  const slots = (await unfinishedTasks(peers, primaries)).flatMap((task) => task.slots);
  const run = async (): Promise<void> => {
    for (const node of primaries) await cancelTasks(peers, node);
    await until(context, async () =>
      (await unfinishedTasks(peers, primaries)).length > 0 ? "a move has not ended" : null,
    );
  };
  return slots.length === 0 ? [] : [{ text: `Cancel the running move of ${named(slots)}`, run }];
};

/** Slots with doubtful keys are left to the next stage. */
const closeSlots: Stage = async (context, view) => {
  const doubtful = new Set((await doubtfulImports(context.peers, view)).map(({ slot }) => slot));
  return openSlots(view).flatMap(({ slots: all, owner, to, marked }): Step[] => {
    const slots = all.filter((slot) => !doubtful.has(slot));
    if (slots.length === 0) return [];
    if (to !== undefined) return [finishStep(context, owner!, to, slots)];
    const run = async (): Promise<void> => {
      await order(context, owner!, setSlots(slots, "STABLE"));
      for (const node of marked)
        if (node !== owner) await new KeyMover(context, node, owner!).gather(slots);
    };
    return [{ text: `Close ${named(slots)}, which ${owner!.name} keeps`, run }];
  });
};

function straySteps(
  context: Context,
  view: View,
  holdings: readonly Holding[],
  isGathering: boolean,
): Step[] {
  return livePrimaries(view).flatMap((node) => {
    const byOwner = new Map<Member, number[]>();
    for (const { slot } of holdings.filter((holding) => holding.node === node))
      addTo(byOwner, view.owners[slot]!, slot);
    return [...byOwner].map(([owner, slots]): Step => {
      const mover = new KeyMover(context, node, owner);
      const keys = `the keys that ${node.name} has in ${named(slots)}`;
      return isGathering
        ? { text: `Bring ${keys} to their owner ${owner.name}`, run: () => mover.gather(slots) }
        : { text: `Save ${keys} to a file, and delete them`, run: () => mover.setAside(slots) };
    });
  });
}

const gatherStrays: Stage = async (context, view, flags) => {
  const holdings = await doubtfulImports(context.peers, view);
  for (const node of livePrimaries(view))
    for (const stray of await straysOf(context.peers, view, node))
      holdings.push({ ...stray, node });
  const choice = flags.text("strays");
  if (choice === undefined) refuseDoubtful(view, holdings);
  return straySteps(context, view, holdings, choice === "gather");
};

const STAGES: readonly (readonly [string, Stage])[] = [
  ["Fix the links between the nodes", repairLinks],
  ["Replace dead primaries", replaceDead],
  ["Give up dead nodes that others wait for", forgetAwaited],
  ["Give every slot one owner", settleOwners],
  ["End running moves", cancelMoves],
  ["Replace the dead destination of a move", replaceDeadDestination],
  ["Close half-moved slots", closeSlots],
  ["Gather stray keys", gatherStrays],
  ["Complete the search indexes", indexSteps],
];

export async function fix(context: Context, flags: Flags): Promise<Job> {
  if (!["gather", "set-aside", undefined].includes(flags.text("strays")))
    flags.refuse("--strays takes gather or set-aside.");
  const view = await calmView(context);
  await refuseRemoved(context, view);
  // The stages would take a loading primary for dead, and give its slots away.
  refuseLoading(view.members.filter(({ slots }) => slots.length > 0));
  for (const [title, stage] of STAGES) {
    const steps = await stage(context, view, flags);
    if (steps.length > 0) return { title, steps, notes: [] };
  }
  const notes = view.members
    .filter((node) => !isUp(node) && !isLoading(node))
    .map(
      ({ name, id }) =>
        `${name} does not answer. If it is gone for good: zerohop cluster remove ${view.seed} ${id.slice(0, 8)}`,
    );
  return { title: "Fix", steps: [], notes };
}
