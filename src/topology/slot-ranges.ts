/** Sets of slots as operators name them. */
import { SLOTS } from "../limits.ts";

/** Both ends are included. */
export type SlotRange = readonly [first: number, last: number];

export function isSlotRange([first, last]: SlotRange): boolean {
  return [first, last].every(Number.isInteger) && first >= 0 && first <= last && last < SLOTS;
}

/** In ascending order, each once. */
export function slotsIn(ranges: readonly SlotRange[]): number[] {
  const marks = new Uint8Array(SLOTS);
  for (const [first, last] of ranges) marks.fill(1, first, last + 1);
  const slots: number[] = [];
  for (let at = marks.indexOf(1); at >= 0; at = marks.indexOf(1, at + 1)) slots.push(at);
  return slots;
}

/** The fewest ranges with the same slots, in ascending order. */
export function mergeRanges(ranges: readonly SlotRange[]): SlotRange[] {
  const merged: [number, number][] = [];
  for (const slot of slotsIn(ranges)) {
    const last = merged.at(-1);
    if (last?.[1] === slot - 1) last[1] = slot;
    else merged.push([slot, slot]);
  }
  return merged;
}

/** "1-6 20-20". */
export function formatRanges(ranges: readonly SlotRange[]): string {
  return ranges.map(([first, last]) => `${first}-${last}`).join(" ");
}

/** Reads what `formatRanges` writes; null for anything else. */
export function parseRanges(text: string): SlotRange[] | null {
  const ranges = text.split(" ").map((word): SlotRange => {
    const [, first, last] = /^(\d+)-(\d+)$/.exec(word) ?? [];
    return [Number(first), Number(last)];
  });
  return ranges.every(isSlotRange) ? ranges : null;
}
