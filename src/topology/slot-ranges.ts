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
