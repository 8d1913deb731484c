/** How long the actors of one `tryRaces` await something other than the server. */
import type { RanBatch } from "../faults/client-tap.ts";
import { nameOf } from "../faults/selector.ts";

/** A pause may take this many times as long as the longest so far. */
const MARGIN = 2;
/** Leaves a program's own deadline of a second enough time. */
const HOLD_MS = 400;

/** Tells replies apart roughly, as a lock that is granted from one that is refused. */
export function replyKind({ commands, output }: RanBatch): string {
  const last = commands.at(-1)!;
  return JSON.stringify([nameOf(last), last.keys, output[0]?.[0], output[0]?.[1]]);
}

/** The usual lengths of the longest pause, and of all pauses of each actor; 0 without any. */
export type Scale = { readonly pauseMs: number; readonly spansMs: readonly number[] };

/** `place` tells the pauses of one actor apart. `beforeMs` is the length of its earlier ones. */
export type Pause = { readonly actor: string; readonly place: string; readonly beforeMs: number };

type Samples = { readonly actor: string; readonly lengths: number[]; readonly totals: number[] };

/** Unlike the longest, the median of each place survives a stall of the machine. */
function longestMedian(places: readonly number[][]): number {
  const medians = places.map((all) => all.toSorted((a, b) => a - b)[(all.length - 1) >> 1]!);
  return medians.reduce((most, ms) => Math.max(most, ms), 0);
}

export class Pauses {
  /** How long one run may hold requests and replies while it waits, in all. */
  readonly holdMs: number;
  readonly #leastMs: number;
  #longestMs = 0;
  readonly #samples = new Map<string, Samples>();

  constructor(leastMs: number) {
    this.#leastMs = leastMs;
    this.holdMs = Math.max(HOLD_MS, leastMs);
  }

  /** How long a race waits for a pause to end. */
  get limitMs(): number {
    return Math.min(this.holdMs, Math.max(this.#leastMs, MARGIN * this.#longestMs));
  }

  scaleOf(actors: readonly string[]): Scale {
    const all = [...this.#samples.values()];
    const spanOf = (name: string): number =>
      longestMedian(all.filter(({ actor }) => actor === name).map(({ totals }) => totals));
    return {
      pauseMs: longestMedian(all.map(({ lengths }) => lengths)),
      spansMs: actors.map(spanOf),
    };
  }

  /** Keeps the limit, but forgets the pauses so far: a client that connects looks like one. */
  endWarmUp(): void {
    this.#samples.clear();
  }

  measure({ actor, beforeMs, place }: Pause, ms: number): void {
    const length = Math.min(this.holdMs, Math.ceil(ms));
    this.#longestMs = Math.max(this.#longestMs, length);
    const key = `${actor} ${place}`;
    const samples = this.#samples.get(key) ?? { actor, lengths: [], totals: [] };
    this.#samples.set(key, samples);
    samples.lengths.push(length);
    samples.totals.push(Math.ceil(beforeMs + length));
  }
}
