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

export class Pauses {
  /** How long one run may hold requests and replies while it waits, in all. */
  readonly holdMs: number;
  /** 0 while no actor has paused. */
  longestMs = 0;
  #leastMs: number;

  constructor(leastMs: number) {
    this.#leastMs = leastMs;
    this.holdMs = Math.max(HOLD_MS, leastMs);
  }

  /** How long a race waits for a pause to end. */
  get limitMs(): number {
    return Math.min(this.holdMs, Math.max(this.#leastMs, MARGIN * this.longestMs));
  }

  /** Keeps the limit, but forgets the pauses so far: a client that connects looks like one. */
  endWarmUp(): void {
    this.#leastMs = this.limitMs;
    this.longestMs = 0;
  }

  measure(ms: number): void {
    this.longestMs = Math.min(this.holdMs, Math.max(this.longestMs, Math.ceil(ms)));
  }
}
