/** How long the actors of one `tryRaces` await something other than the server. */

/** A pause may take this many times as long as the longest so far. */
const MARGIN = 2;

export class Pauses {
  readonly #leastMs: number;
  /** By the pause's actor and place in its program. */
  readonly #lastMs = new Map<string, number>();
  readonly #overdue = new Set<string>();
  #longestMs = 0;

  constructor(leastMs: number) {
    this.#leastMs = leastMs;
  }

  /** How long a race waits for a pause to end. */
  get limitMs(): number {
    return Math.max(this.#leastMs, MARGIN * this.#longestMs);
  }

  /** How long a run takes at most, as far as is known. */
  get totalMs(): number {
    return this.#lastMs.values().reduce((sum, ms) => sum + ms, this.#leastMs);
  }

  lastMs(place: string): number | undefined {
    return this.#lastMs.get(place);
  }

  /**
   * A pause that has outlasted its limit counts only once. Its actor may have waited for another,
   * and so would outlast any limit.
   */
  measure(place: string, ms: number, wasOverdue: boolean): void {
    if (wasOverdue && this.#overdue.has(place)) return;
    if (wasOverdue) this.#overdue.add(place);
    this.#lastMs.set(place, ms);
    this.#longestMs = Math.max(this.#longestMs, ms);
  }
}
