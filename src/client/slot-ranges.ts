/** Sets of slots as ranges and as text: `0-99,7000`. */
import { SLOTS } from "../limits.ts";

export type Range = readonly [first: number, last: number];

export function rangesOf(slots: readonly number[]): Range[] {
  const ranges: [number, number][] = [];
  for (const slot of slots.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last !== undefined && slot <= last[1] + 1) last[1] = slot;
    else ranges.push([slot, slot]);
  }
  return ranges;
}

export function slotsIn(ranges: readonly Range[]): number[] {
  const slots: number[] = [];
  for (const [first, last] of ranges) for (let slot = first; slot <= last; slot++) slots.push(slot);
  return slots;
}

/** Shows at most `most` ranges. */
export function slotsText(slots: readonly number[], most: number = Infinity): string {
  const parts = rangesOf(slots).map(([a, b]) => (a === b ? `${a}` : `${a}-${b}`));
  return parts.slice(0, most).join(",") + (parts.length > most ? ",..." : "");
}

export function parseRange(text: string): Range | null {
  const [, a, b = a] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  return Number(a) <= Number(b) && Number(b) < SLOTS ? [Number(a), Number(b)] : null;
}

/** Commas or blanks separate the ranges. Returns null if the text is anything else. */
export function parseSlots(text: string): number[] | null {
  const ranges = text.split(/[, ]/).map(parseRange);
  return ranges.every((range) => range !== null) ? [...new Set(slotsIn(ranges))] : null;
}
