/** A subset of a store's keys, across all databases. */
import type { SlotRange } from "../base/slot-ranges.ts";
import { SLOTS } from "../limits.ts";

/** A key is chosen if both `hasSlot` and `hasName` accept it. */
export type KeyChoice = {
  /** Every chosen slot lies in `first..end`; `end` is exclusive. */
  readonly bounds?: { readonly first: number; readonly end: number };
  hasSlot(slot: number): boolean;
  hasName(source: Uint8Array, start: number, end: number): boolean;
};

export const ALL_KEYS: KeyChoice = { hasSlot: () => true, hasName: () => true };
export const NO_KEYS: KeyChoice = { hasSlot: () => false, hasName: () => false };

export function keysOfSlots(ranges: readonly SlotRange[]): KeyChoice {
  const marks = new Uint8Array(SLOTS);
  const bounds = { first: SLOTS, end: 0 };
  for (const [first, last] of ranges) {
    marks.fill(1, first, last + 1);
    bounds.first = Math.min(bounds.first, first);
    bounds.end = Math.max(bounds.end, last + 1);
  }
  return { bounds, hasSlot: (slot) => marks[slot] === 1, hasName: () => true };
}
