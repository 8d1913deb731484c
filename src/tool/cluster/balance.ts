/**
 * The planner: which slots must move so that each node carries its share. A pure function.
 *
 * Heavy slots are placed first, and move only away from other heavy ones. The light slots then
 * level the rest, in runs of neighbours so that ranges stay whole. No slot moves twice.
 */
import { sum } from "../wording.ts";

export type Carrier = {
  /** 0 empties the node. At least one carrier weighs more. */
  readonly weight: number;
  readonly slots: readonly number[];
  /** It may get slots, but gives none. */
  readonly keepsAll?: boolean;
};

/** `from` and `to` are indices of carriers. */
export type Transfer = { readonly from: number; readonly to: number; readonly slots: number[] };

type Bin = {
  readonly index: number;
  readonly weight: number;
  readonly heavy: readonly number[];
  readonly light: readonly number[];
  /** The load that levelling cannot take away. */
  fixed: number;
  load: number;
  target: number;
};

/** A slot is heavy above this part of a node's mean load. */
const HEAVY_SHARE = 0.05;

function least(bins: readonly Bin[], value: (bin: Bin) => number): Bin {
  return bins.reduce((best, bin) => (value(bin) < value(best) ? bin : best));
}

/** Shares the total by weight, in whole numbers, giving no bin less than its fixed load. */
function setTargets(takers: readonly Bin[], total: number): void {
  const weight = sum(takers, (bin) => bin.weight);
  const share = (bin: Bin): number => (total * bin.weight) / weight;
  const full = new Set(takers.filter((bin) => bin.fixed > share(bin)));
  if (full.size > 0) {
    for (const bin of full) bin.target = bin.fixed;
    setTargets(
      takers.filter((bin) => !full.has(bin)),
      total - sum([...full], (bin) => bin.fixed),
    );
    return;
  }
  for (const bin of takers) bin.target = Math.floor(share(bin));
  // The remainder stays with the fullest, so that a balanced cluster needs no move.
  const fullest = takers.toSorted((a, b) => b.load - b.target - (a.load - a.target));
  for (const bin of fullest.slice(0, total - sum(takers, (each) => each.target))) bin.target++;
}

class Planner {
  readonly transfers = new Map<string, Transfer>();
  readonly #takers: readonly Bin[];
  readonly #loadOf: (slot: number) => number;

  constructor(takers: readonly Bin[], loadOf: (slot: number) => number) {
    this.#takers = takers;
    this.#loadOf = loadOf;
  }

  #move(slot: number, from: Bin, to: Bin): void {
    const pair = `${from.index} ${to.index}`;
    const transfer = this.transfers.getOrInsert(pair, {
      from: from.index,
      to: to.index,
      slots: [],
    });
    transfer.slots.push(slot);
    from.load -= this.#loadOf(slot);
    to.load += this.#loadOf(slot);
  }

  spreadHeavy(from: Bin, share: number): void {
    for (const slot of from.heavy.toSorted((a, b) => this.#loadOf(a) - this.#loadOf(b))) {
      if (from.fixed <= share) return;
      const load = this.#loadOf(slot);
      const to = least(this.#takers, (bin) => (bin.fixed + load) / bin.weight);
      if ((to.fixed + load) / to.weight >= from.fixed / from.weight) return;
      this.#move(slot, from, to);
      from.fixed -= load;
      to.fixed += load;
    }
  }

  level(from: Bin): void {
    const emptiest = (): Bin => least(this.#takers, (bin) => bin.load - bin.target);
    const isLeaving = from.weight === 0;
    let to = emptiest();
    // Empty slots travel with the next loaded one.
    let run: number[] = [];
    for (const slot of from.light.toReversed()) {
      const load = this.#loadOf(slot);
      run.push(slot);
      if (load === 0 && !isLeaving) continue;
      if (isLeaving || from.load - load >= from.target) {
        if (to.load + load > to.target) to = emptiest();
        if (isLeaving || to.load + load <= to.target)
          for (const each of run) this.#move(each, from, to);
      }
      run = [];
    }
  }
}

/** `loadOf` returns whole numbers. */
export function balance(
  carriers: readonly Carrier[],
  loadOf: (slot: number) => number,
): Transfer[] {
  const total = sum(carriers, ({ slots }) => sum(slots, loadOf));
  const totalWeight = sum(carriers, ({ weight }) => weight);
  const heavyAbove = Math.max(1, (HEAVY_SHARE * total) / carriers.length);
  const bins = carriers.map(({ weight, slots, keepsAll }, index): Bin => {
    const movable = keepsAll ? [] : slots;
    const heavy = movable.filter((slot) => loadOf(slot) > heavyAbove);
    const light = movable.filter((slot) => loadOf(slot) <= heavyAbove);
    const load = sum(slots, loadOf);
    return { index, weight, heavy, light, load, fixed: load - sum(light, loadOf), target: 0 };
  });
  const takers = bins.filter(({ weight }) => weight > 0);
  const planner = new Planner(takers, loadOf);
  for (const bin of bins) planner.spreadHeavy(bin, (total * bin.weight) / totalWeight);
  setTargets(takers, total);
  for (const bin of bins) planner.level(bin);
  return [...planner.transfers.values()];
}
