/** A set of slots that keeps its ranges at hand, since they are listed after each change. */
import { SLOTS } from "../limits.ts";
import { rangesOf, type SlotRange } from "./slot-ranges.ts";

export class SlotSet {
  /** Ascending, and never adjacent. */
  #ranges: SlotRange[] = [];

  get ranges(): readonly SlotRange[] {
    return this.#ranges;
  }

  has(slot: number): boolean {
    return (this.#ranges[this.#indexOf(slot)]?.[0] ?? SLOTS) <= slot;
  }

  add(slots: readonly number[]): void {
    for (const [first, last] of rangesOf(slots)) {
      const [at, met] = this.#remove(first - 1, last + 1);
      const joined: SlotRange = [
        Math.min(first, met[0]?.[0] ?? first),
        Math.max(last, met.at(-1)?.[1] ?? last),
      ];
      this.#ranges.splice(at, 0, joined);
    }
  }

  delete(slots: readonly number[]): void {
    for (const [first, last] of rangesOf(slots)) {
      const [at, met] = this.#remove(first, last);
      const parts: SlotRange[] = [
        [met[0]?.[0] ?? first, first - 1],
        [last + 1, met.at(-1)?.[1] ?? last],
      ];
      this.#ranges.splice(at, 0, ...parts.filter(([a, b]) => a <= b));
    }
  }

  /** Removes the ranges that have any of these slots. Returns their place, and them. */
  #remove(first: number, last: number): [at: number, ranges: SlotRange[]] {
    const ranges = this.#ranges;
    const at = this.#indexOf(first);
    let end = at;
    while (end < ranges.length && ranges[end]![0] <= last) end++;
    return [at, ranges.splice(at, end - at)];
  }

  clear(): void {
    this.#ranges = [];
  }

  /** The ranges without some slots. */
  without(slots: Iterable<number>): readonly SlotRange[] {
    const rest = new SlotSet();
    rest.#ranges = [...this.#ranges];
    rest.delete([...slots]);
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
