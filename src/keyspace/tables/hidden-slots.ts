/**
 * The slots whose keys are copies of another shard's: those of a running import, and those that
 * have moved away and await deletion. Clients neither count nor list them, and they send no events.
 */
import type { SlotRange } from "../../base/slot-ranges.ts";
import { SLOTS } from "../../limits.ts";

type Cause = "arriving" | "foreign";

export class HiddenSlots {
  /** One bit for each slot, like the marks in roots.ts. Null if no slot is hidden. */
  bits: Int32Array | null = null;
  private readonly ranges: Record<Cause, readonly SlotRange[]> = { arriving: [], foreign: [] };

  has(slot: number): boolean {
    return this.bits !== null && (this.bits[slot >> 5]! & (1 << (slot & 31))) !== 0;
  }

  /** Replaces the slots that are hidden for this cause. */
  set(cause: Cause, ranges: readonly SlotRange[]): void {
    this.ranges[cause] = ranges;
    const all = Object.values(this.ranges).flat();
    const bits = new Int32Array(SLOTS / 32);
    for (const [first, last] of all)
      for (let slot = first; slot <= last; slot++) bits[slot >> 5]! |= 1 << (slot & 31);
    this.bits = all.length === 0 ? null : bits;
  }
}
