/**
 * Load generators that take turns on the machine. A shared machine changes its speed by a third
 * from one second to the next, so two servers see the same machine only if they alternate much
 * faster than that. The generators agree on the turns by the monotonic clock alone.
 */

/** This generator is number `index` of `count`. */
export interface Turn {
  readonly index: number;
  readonly count: number;
}

const TURN_MS = 40;
/** The end of each turn is left to the batches that are still in flight. */
const DRAIN_MS = 4;

/** How long the generator must wait before it sends again; 0 during its turn. */
export function msUntilTurn({ index, count }: Turn, clockMs: number): number {
  const roundMs = count * TURN_MS;
  const sinceMs = (clockMs + roundMs - index * TURN_MS) % roundMs;
  return count === 1 || sinceMs < TURN_MS - DRAIN_MS ? 0 : roundMs - sinceMs;
}
