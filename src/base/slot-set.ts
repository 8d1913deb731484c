/** A set of slots that keeps its ranges at hand, since they are listed after each change. */
import { SLOTS } from "../limits.ts";
import type { SlotRange } from "./slot-ranges.ts";

export class SlotSet {
  /** Ascending, and never adjacent. */
  #ranges: SlotRange[] = [];

  get ranges(): readonly SlotRange[] {
    return this.#ranges;
  }

  has(slot: number): boolean {
    return (this.#ranges[this.#indexOf(slot)]?.[0] ?? SLOTS) <= slot;
  }

  add(slot: number): void {
    if (this.has(slot)) return;
    const ranges = this.#ranges;
    let at = this.#indexOf(slot);
    const last = ranges[at]?.[0] === slot + 1 ? ranges.splice(at, 1)[0]![1] : slot;
    const first = ranges[at - 1]?.[1] === slot - 1 ? ranges.splice(--at, 1)[0]![0] : slot;
    ranges.splice(at, 0, [first, last]);
  }

  delete(slot: number): void {
    if (!this.has(slot)) return;
    const at = this.#indexOf(slot);
    const [first, last] = this.#ranges[at]!;
    const parts: SlotRange[] = [
      [first, slot - 1],
      [slot + 1, last],
    ];
    this.#ranges.splice(at, 1, ...parts.filter(([a, b]) => a <= b));
  }

  clear(): void {
    this.#ranges = [];
  }

  /** The ranges without some slots. */
  without(slots: Iterable<number>): readonly SlotRange[] {
    const rest = new SlotSet();
    rest.#ranges = [...this.#ranges];
    for (const slot of slots) rest.delete(slot);
    return rest.#ranges;
  }

  /** The index of the first range that does not end before the slot. */
  #indexOf(slot: number): number {
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#ranges[middle]![1] < slot) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
