/** `reshard` and `rebalance`: the verbs that only move slots. */

import { parseSlots, slotsText } from "../../../base/slot-ranges.ts";
import {
  isPrimary,
  livePrimaries,
  type Member,
  memberById,
  type View,
} from "../../../client/cluster-view.ts";
import { type Flags, Refusal } from "../../flags.ts";
import { counted, sum } from "../../wording.ts";
import { readyToMove, refuseSilent } from "../agreement.ts";
import { balance, type Carrier } from "../balance.ts";
import { type Context, type Job, pick } from "../job.ts";
import { gain, type Move, planMoves } from "../moving.ts";
import { type Measure, measured } from "../plan.ts";
import { readLoads, sampleMemory, slotFiller } from "../slot-loads.ts";

type LoadOf = (slot: number) => number;

const MEASURES: readonly Measure[] = ["slots", "keys", "memory", "calls"];
/** Loads change all the time: a plan that changes no node by this part of the mean is dropped. */
const WORTHWHILE = 0.02;

export function pickPrimary(context: Context, view: View, word: string): Member {
  const node = pick(context, view, word);
  refuseSilent(view, [node]);
  if (isPrimary(node)) return node;
  throw new Refusal(
    `${node.name} is a replica.`,
    `Name its primary, ${memberById(view, node.primaryId)?.name}.`,
  );
}

export function balancedMoves(
  nodes: readonly Member[],
  role: (node: Member) => Omit<Carrier, "slots">,
  loadOf: LoadOf,
): Move[] {
  const transfers = balance(
    nodes.map((node) => ({ ...role(node), slots: node.slots })),
    loadOf,
  );
  return transfers.map(({ from, to, slots }) => ({ from: nodes[from]!, to: nodes[to]!, slots }));
}

function balanceOf(
  by: Measure,
  primaries: readonly Member[],
  moves: readonly Move[],
  loadOf: LoadOf,
): NonNullable<Job["balance"]> {
  const nodes = primaries.map((node) => {
    const before = sum(node.slots, loadOf);
    return { name: node.name, before, after: before + gain(node, moves, loadOf) };
  });
  return { by, nodes };
}

function emptiedNotes(moves: readonly Move[]): string[] {
  return [...new Set(moves.map(({ from }) => from))]
    .filter((node) => node.slots.length + gain(node, moves, () => 1) === 0)
    .map(
      ({ name }) =>
        `${name} gives up its last slot and becomes a replica, unless it has cluster-allow-replica-migration no.`,
    );
}

/** Takes each slot from the source that has the most left. */
function takeSlots(sources: readonly Member[], count: number): number[] {
  const piles = sources.map(({ slots }) => [...slots]);
  const most = sum(piles, ({ length }) => length);
  if (count > most)
    throw new Refusal(`the sources have only ${counted(most, "slot")}.`, `Use: --count ${most}`);
  return Array.from(
    { length: count },
    () => piles.reduce((a, b) => (b.length > a.length ? b : a)).pop()!,
  );
}

export async function reshard(context: Context, flags: Flags): Promise<Job> {
  const target = flags.text("to") ?? flags.refuse("reshard needs --to NODE.");
  const [text, count] = [flags.text("slots"), flags.count("count")];
  if (flags.has("slots") === flags.has("count"))
    flags.refuse("reshard needs either --slots or --count.");
  const listed =
    text === undefined
      ? null
      : (parseSlots(text) ??
        flags.refuse(`--slots ${text} is not like 0-99,7000, from 0 to 16383.`));
  const { view, steps } = await readyToMove(context);
  const primaries = livePrimaries(view);
  const to = pickPrimary(context, view, target);
  const named = flags.all("from").map((word) => pickPrimary(context, view, word));
  const sources = primaries.filter(
    (node) => node !== to && (named.length === 0 || named.includes(node)),
  );
  const wanted = new Set(listed ?? takeSlots(sources, count!));
  const moves = sources
    .map((from) => ({ from, to, slots: from.slots.filter((slot) => wanted.has(slot)) }))
    .filter(({ slots }) => slots.length > 0);
  const loads = await readLoads(
    context.peers,
    moves.map(({ from }) => from),
  );
  const planned = await planMoves(context, view, moves, loads, {
    mayEvict: flags.has("evict"),
    advice: () => "Move fewer slots, or raise its maxmemory.",
  });
  const notes = [...planned.notes, ...emptiedNotes(moves)];
  if (listed === null && wanted.size > 0) {
    notes.push(
      `--count moves more slots each time. To resume this run: zerohop cluster reshard ${view.seed} --to ${to.name} --slots ${slotsText([...wanted])}`,
    );
  }
  return {
    title: `Reshard to ${to.name}`,
    steps: [...steps, ...planned.steps],
    moves: planned.moves,
    balance: balanceOf("slots", primaries, moves, () => 1),
    notes,
  };
}

/** Explains the slots that alone are more than a node's share. */
async function heavyNotes(
  { peers }: Context,
  nodes: readonly Member[],
  by: Measure,
  loadOf: LoadOf,
): Promise<string[]> {
  const share = Math.max(1, sum(nodes, ({ slots }) => sum(slots, loadOf)) / nodes.length);
  const notes: string[] = [];
  for (const node of nodes) {
    for (const slot of node.slots.filter((each) => loadOf(each) > share)) {
      const { kind, name } = await slotFiller(peers, node, slot, by);
      const load = `${by}: ${measured(by, loadOf(slot))}`;
      const why =
        name === ""
          ? "No move can spread one slot."
          : `It holds the ${kind} ${JSON.stringify(name)}, and no move can spread one ${kind}.`;
      notes.push(`Slot ${slot} alone is more than a node's share (${load}). ${why}`);
    }
  }
  return notes;
}

function readWeights(context: Context, view: View, flags: Flags): (node: Member) => number {
  const weights = new Map<Member, number>();
  for (const [word, text] of flags.pairs("weight")) {
    if (!/^\d*\.?\d+$/.test(text)) flags.refuse(`the weight ${text} is no number from 0 up.`);
    // An earlier run may have emptied the node, and so made it a replica.
    weights.set((Number(text) === 0 ? pick : pickPrimary)(context, view, word), Number(text));
  }
  if (livePrimaries(view).every((node) => weights.get(node) === 0))
    flags.refuse("every weight is 0.");
  return (node) => weights.get(node) ?? 1;
}

export async function rebalance(context: Context, flags: Flags): Promise<Job> {
  const by =
    MEASURES.find((each) => each === (flags.text("by") ?? "slots")) ??
    flags.refuse(`--by is one of ${MEASURES.join(", ")}.`);
  const { view, steps } = await readyToMove(context);
  const nodes = livePrimaries(view);
  const weightOf = readWeights(context, view, flags);
  const loads = await readLoads(context.peers, nodes);
  const uncounted = nodes.find((node) => loads.uncounted.includes(node));
  if (by === "calls" && uncounted !== undefined) {
    throw new Refusal(
      `${uncounted.name} does not count calls by slot; Redis 8.2 and Valkey 8 do, with cluster-slot-stats-enabled.`,
      "Use: --by keys, or --by memory",
    );
  }
  const notes: string[] = [];
  if (by === "calls") {
    notes.push(
      "A moved slot counts from zero. Before another run, send CONFIG RESETSTAT to all primaries and let them count anew.",
    );
  }
  if (by === "memory" && loads.estimated.length > 0) {
    await Promise.all(loads.estimated.map((node) => sampleMemory(context.peers, node, loads)));
    notes.push("Sizes are estimated from some keys of each slot.");
  }
  const loadOf: LoadOf = by === "slots" ? () => 1 : (slot) => loads[by][slot]!;
  let moves = balancedMoves(nodes, (node) => ({ weight: weightOf(node) }), loadOf);
  const mean = sum(nodes, ({ slots }) => sum(slots, loadOf)) / nodes.length;
  const isSlight = nodes.every(
    (node) => weightOf(node) > 0 && Math.abs(gain(node, moves, loadOf)) < mean * WORTHWHILE,
  );
  if (by !== "slots" && isSlight) moves = [];
  const planned = await planMoves(context, view, moves, loads, {
    mayEvict: true,
    advice: (node) => `Add a node, or: --weight ${node.name}=${weightOf(node) / 2}`,
  });
  return {
    title: `Rebalance by ${by}`,
    steps: [...steps, ...planned.steps],
    moves: planned.moves,
    balance: balanceOf(by, nodes, moves, loadOf),
    notes: [
      ...notes,
      ...planned.notes,
      ...emptiedNotes(moves),
      ...(await heavyNotes(context, nodes, by, loadOf)),
    ],
  };
}
