/** How much of its shard's data a node has; see `replication/generation.ts`. */

export type Rank = {
  /** Of its data. `history` is 0 unless Redis has named that. A node of Redis tells none. */
  readonly generation: readonly [epoch: number, ms: number, history: number] | null;
  /** Bytes of the replication stream that it has. */
  readonly offset: number;
};

/** Positive if `a` has more, negative if `b` has. */
export function compareRanks(a: Rank, b: Rank): number {
  const [one, other] = [a.generation, b.generation];
  if (one === null || other === null || (one[2] !== 0 && one[2] === other[2]))
    return a.offset - b.offset;
  return one[0] - other[0] || one[1] - other[1] || a.offset - b.offset;
}
