/** Some of the keys of a store, in all databases. */
import { SLOTS } from "../limits.ts";

/** A key is chosen if both its slot and its name are. */
export type KeyChoice = {
  hasSlot(slot: number): boolean;
  hasName(source: Uint8Array, start: number, end: number): boolean;
};

export const ALL_KEYS: KeyChoice = { hasSlot: () => true, hasName: () => true };

export function keysOfSlots(slots: readonly number[]): KeyChoice {
  const marks = new Uint8Array(SLOTS);
  for (const slot of slots) marks[slot] = 1;
  return { hasSlot: (slot) => marks[slot] === 1, hasName: () => true };
}
