/** How much of its shard's data a node has; see `replication/generation.ts`. */

type Generation = readonly [epoch: number, ms: number, history: number];

export type Rank = {
  /** Of its data. `history` is 0 unless Redis has named that. A node of Redis tells none. */
  readonly generation: Generation | null;
  /** Bytes of the replication stream that it has. */
  readonly offset: number;
};

/** Positive if `a` has more, negative if `b` has. */
export type RankOrder = (a: Rank, b: Rank) => number;

const NO_GENERATION: Generation = [0, 0, 0];

function compareDates(a: Generation, b: Generation): number {
  return a[0] - b[0] || a[1] - b[1];
}

/**
 * Orders the copies of one shard by the date of their history, then by offset. Two kinds of copy
 * get that date from the others, since comparing them pair by pair could go in circles:
 *
 * - Each replica dates a history of Redis by its own first link. The latest date holds for all.
 * - A node of Redis tells no history. If it has any data, it counts as in the shard's latest.
 */
export function rankOrder(copies: readonly Rank[]): RankOrder {
  const latestFirst = copies
    .flatMap(({ generation }) => (generation === null ? [] : [generation]))
    .sort((a, b) => compareDates(b, a));
  const dateOf = ({ generation, offset }: Rank): Generation => {
    if (generation === null) return (offset > 0 ? latestFirst[0] : undefined) ?? NO_GENERATION;
    const history = generation[2];
    return latestFirst.find((other) => history !== 0 && other[2] === history) ?? generation;
  };
  return (a, b) => compareDates(dateOf(a), dateOf(b)) || a.offset - b.offset;
}
