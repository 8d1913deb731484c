/** The slot map's data, and the findings that explain why one node carries more than the others. */
import { livePrimaries, type Member, memberById, type View } from "../../client/cluster-view.ts";
import type { Peers } from "../../client/peers.ts";
import { slotOf } from "../../client/routing/directory.ts";
import { SLOTS } from "../../limits.ts";
import { readLoads, slotFiller } from "../../tool/cluster/slot-loads.ts";
import { amount, duration, size, sum } from "../../tool/wording.ts";
import { type Figure, type Picture, SLOTS_PER_CELL, type SlotPicture } from "../picture.ts";
import { literal, shownLine } from "../shown-text.ts";
import type { HotKey } from "./key-sample.ts";

type By = keyof SlotPicture["heat"];
type Filler = { readonly kind: "tag" | "key"; readonly name: Buffer };

/** A node is skewed from this many times the mean, and a slot stands out from this part of all. */
const SKEW = 1.5;
const PEAK_SHARE = 0.03;
/** Below these totals nobody cares about the spread. */
const WORTH_A_LOOK = { keys: 1000, memory: 1024 * 1024, calls: 100_000 };
/** Cheap calls take little time in all, but a slot with this many a second is worth a look. */
const HOT_CALLS = 1000;
const CARRIES = {
  keys: "holds % of all keys",
  memory: "holds % of all data",
  calls: "does % of all work",
};
const WORDED = {
  keys: (n: number) => `${amount(n)} keys`,
  memory: size,
  calls: (usec: number) => `${duration(usec / 1000)} of calls`,
};

export function slotRanges(view: View, moving: ReadonlyMap<number, string>): SlotPicture["ranges"] {
  const ranges: SlotPicture["ranges"][number][] = [];
  view.owners.forEach((owner, slot) => {
    const [id, toId, range] = [owner?.id ?? null, moving.get(slot) ?? null, ranges.at(-1)];
    if (range?.id === id && range.toId === toId) range.last = slot;
    else ranges.push({ first: slot, last: slot, id, toId });
  });
  return ranges;
}

function cellsOf(column: Float64Array, isKnown: (slot: number) => boolean): Figure[] {
  const cells = new Array<Figure>(SLOTS / SLOTS_PER_CELL).fill(0);
  column.forEach((load, slot) => {
    const at = Math.floor(slot / SLOTS_PER_CELL);
    cells[at] = cells[at] !== null && isKnown(slot) ? cells[at]! + Math.round(load) : null;
  });
  return cells;
}

function skewFinding(
  view: View,
  by: By,
  column: Float64Array,
  slot: number,
  filler: Filler | null,
  helpers: readonly Member[],
): Picture["findings"] {
  const owners = view.members.filter(({ slots }) => slots.length > 0);
  const loadOf = (node: Member): number => sum(node.slots, (each) => column[each]!);
  const total = sum(owners, loadOf);
  const node = owners.reduce((a, b) => (loadOf(b) > loadOf(a) ? b : a));
  const mean = total / owners.length;
  if (owners.some(({ silence }) => silence !== null) || loadOf(node) < SKEW * mean) return [];
  const isHelped = by === "calls" && helpers.some(({ primaryId }) => primaryId === node.id);
  const what = `${isHelped ? "The shard of " : ""}${node.name} ${CARRIES[by].replace("%", `${Math.round((100 * loadOf(node)) / total)} %`)}.`;
  if (view.owners[slot] !== node || column[slot]! < (loadOf(node) - mean) / 2) {
    // A rebalance by calls goes by the counters since the start, not by the last seconds.
    const mend = node.busPort > 0 &&
      by !== "calls" && { mend: ["rebalance", view.seed, "--by", by] };
    return [
      {
        level: "warning",
        what,
        why: `It owns ${Math.round((100 * node.slots.length) / SLOTS)} % of the slots.`,
        ...mend,
      },
    ];
  }
  if (filler === null) {
    const why = `Its slot ${slot} has ${WORDED[by](column[slot]!)}. No move can spread one slot.`;
    return [{ level: "warning", what, why }];
  }
  const { kind } = filler;
  const name = shownLine(filler.name);
  const why = `The ${kind} ${name} puts ${WORDED[by](column[slot]!)} into slot ${slot}. No move of slots can spread one ${kind}.`;
  return [
    { level: "warning", what, why, pattern: kind === "tag" ? `*${literal(name)}*` : literal(name) },
  ];
}

/** Calls are counted by slot, so among several keys only the hot keys can name one. */
async function fillerOf(
  peers: Peers,
  owner: Member,
  slot: number,
  by: By,
  hot: readonly HotKey[],
): Promise<Filler | null> {
  const { kind, name } = await slotFiller(peers, owner, slot, by);
  if (name !== "") return { kind, name: Buffer.from(name) };
  const own = by === "calls" ? hot.filter(({ key }) => slotOf(key) === slot) : [];
  const most = own.find(({ rate }) => rate > sum(own, (each) => each.rate) / 2);
  return most === undefined ? null : { kind: "key", name: most.key };
}

export class SlotHeat {
  heat: SlotPicture["heat"] = {};
  findings: Picture["findings"] = [];
  /** The keys that fill the heaviest slots. */
  suspects: Buffer[] = [];
  /** By node, its microseconds for each slot at the last look; NaN for a slot of another shard. */
  #counters = new Map<string, Float64Array>();

  /**
   * Each slot's microseconds since the last look, NaN if they are unknown, and its calls a second.
   * No server counts calls by slot, so a node's calls are divided as its time is.
   */
  #work(
    nodes: readonly { node: Member; counters: Float64Array }[],
    callsOf: (node: Member) => number,
  ): { usec: Float64Array; rates: Float64Array } {
    const [usec, rates] = [new Float64Array(SLOTS).fill(Number.NaN), new Float64Array(SLOTS)];
    const before = this.#counters;
    this.#counters = new Map();
    for (const { counters, node } of nodes) {
      const [old, now] = [before.get(node.id), new Float64Array(SLOTS).fill(Number.NaN)];
      for (const slot of node.slots) now[slot] = counters[slot]!;
      this.#counters.set(node.id, now);
      const compared = node.slots.filter((slot) => !Number.isNaN(old?.[slot] ?? Number.NaN));
      const added = (slot: number): number => Math.max(0, now[slot]! - old![slot]!);
      const callsPerUsec = callsOf(node) / (sum(compared, added) || 1);
      for (const slot of compared) {
        usec[slot] = (usec[slot] || 0) + added(slot);
        rates[slot]! += added(slot) * callsPerUsec;
      }
    }
    return { usec, rates };
  }

  /** `bigKeys` correct the estimates of nodes that do not count memory by slot. */
  async read(
    peers: Peers,
    view: View,
    bigKeys: readonly { slot: number; bytes: number }[],
    hot: readonly HotKey[],
    callsOf: (node: Member) => number,
  ): Promise<void> {
    const loads = await readLoads(peers, livePrimaries(view));
    for (const node of loads.estimated) {
      const own = bigKeys.filter(({ slot }) => view.owners[slot] === node);
      const rest = Math.max(
        0,
        1 - sum(own, ({ bytes }) => bytes) / (1 + sum(node.slots, (slot) => loads.memory[slot]!)),
      );
      for (const slot of node.slots) loads.memory[slot]! *= rest;
      for (const { slot, bytes } of own) loads.memory[slot]! += bytes;
    }
    // Replicas that serve calls, each with the slots of its primary.
    const helpers = view.members
      .filter((node) => node.silence === null && node.primaryId !== null && callsOf(node) > 0)
      .map((node) => ({ ...node, slots: memberById(view, node.primaryId)?.slots ?? [] }));
    const helped = helpers.map(async (node) => ({
      node,
      counters: (await readLoads(peers, [node])).calls,
    }));
    const { rates, usec } = this.#work(
      [
        ...livePrimaries(view).map((node) => ({ node, counters: loads.calls })),
        ...(await Promise.all(helped)),
      ],
      callsOf,
    );
    const isRead = (slot: number): boolean => view.owners[slot]?.silence === null;
    const isCompared = (slot: number): boolean => !Number.isNaN(usec[slot]);
    const columns = new Map<By, Float64Array>([
      ["keys", loads.keys],
      ["memory", loads.memory],
    ]);
    if (loads.uncounted.length === 0)
      columns.set(
        "calls",
        usec.map((each) => each || 0),
      );
    const next: Pick<SlotHeat, "heat" | "findings" | "suspects"> = {
      heat: {},
      findings: [],
      suspects: [],
    };
    for (const [by, column] of columns) {
      const cells = cellsOf(column, by === "calls" ? isCompared : isRead);
      next.heat[by] = { cells, peak: null };
      const total = sum(cells, Number);
      const slot = column.indexOf(Math.max(...column));
      const owner = view.owners[slot];
      const isHot = by === "calls" && rates[slot]! >= HOT_CALLS;
      if (total < (isHot ? 1 : WORTH_A_LOOK[by]) || owner === undefined) continue;
      const isPeak = column[slot]! > total * PEAK_SHARE;
      const filler = isPeak ? await fillerOf(peers, owner, slot, by, hot) : null;
      next.findings = [...next.findings, ...skewFinding(view, by, column, slot, filler, helpers)];
      if (!isPeak) continue;
      const label = (filler ? `${shownLine(filler.name)}, ` : "") + WORDED[by](column[slot]!);
      next.heat[by] = { cells, peak: { slot, label } };
      if (filler?.kind === "key") next.suspects.push(filler.name);
    }
    Object.assign(this, next);
  }
}
