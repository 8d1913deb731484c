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
  return rangesOf(slotsIn(ranges));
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

export function rangesOf(slots: readonly number[]): SlotRange[] {
  const ranges: [number, number][] = [];
  for (const slot of slots.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last !== undefined && slot <= last[1] + 1) last[1] = slot;
    else ranges.push([slot, slot]);
  }
  return ranges;
}

/** "0-99,7000", with at most `max` ranges. */
export function slotsText(slots: readonly number[], max: number = Infinity): string {
  const parts = rangesOf(slots).map(([a, b]) => (a === b ? `${a}` : `${a}-${b}`));
  return parts.slice(0, max).join(",") + (parts.length > max ? ",..." : "");
}

export function parseRange(text: string): SlotRange | null {
  const [, a, b = a] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  return Number(a) <= Number(b) && Number(b) < SLOTS ? [Number(a), Number(b)] : null;
}

/** Commas or blanks separate the ranges. Returns null if the text is anything else. */
export function parseSlots(text: string): number[] | null {
  const ranges = text.split(/[, ]/).map(parseRange);
  return ranges.every((range) => range !== null) ? slotsIn(ranges) : null;
}
