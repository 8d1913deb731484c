/** How much of its shard's data a node has; see `replication/generation.ts`. */

export type Rank = {
  /** The epoch and the time of its data's generation. Redis tells none. */
  readonly generation: readonly [epoch: number, ms: number] | null;
  /** Bytes of the replication stream that it has. */
  readonly offset: number;
};

/** Positive if `a` has more, negative if `b` has. */
export function compareRanks(a: Rank, b: Rank): number {
  const [one, other] = [a.generation, b.generation];
  const order = one === null || other === null ? 0 : one[0] - other[0] || one[1] - other[1];
  return order || a.offset - b.offset;
}
