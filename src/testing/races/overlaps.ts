/**
 * The search waits out every pause, so the code within two pauses never overlaps. This collects the
 * places from which to repeat its runs without waiting: each pause of the first run that has given
 * the actors some set of replies. Most orders give them the same as an earlier one.
 */
import { type OrderedRace, OVERLAP } from "./ordered-race.ts";

export class Overlaps {
  readonly #outcomes = new Set<string>();
  readonly #orders = new Set<string>();

  add({ choices, outcome }: OrderedRace): void {
    if (this.#outcomes.has(outcome)) return;
    this.#outcomes.add(outcome);
    const labels = choices.map(({ taken }) => taken.label);
    for (const [at, { followsWait }] of choices.entries())
      if (followsWait && at > 0) this.#orders.add([...labels.slice(0, at), OVERLAP].join(" "));
  }

  get orders(): string[][] {
    return [...this.#orders].map((order) => order.split(" "));
  }
}
