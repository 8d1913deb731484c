/** Turns what the nodes of a shard report into ranks; see `replication/generation.ts`. */
import { compareRanks, type Rank } from "../../replication/rank.ts";

type Generation = readonly [epoch: number, ms: number, history: number];

export type ReportedRank = {
  /** `history` is 0 unless Redis has named the history. Null for a Redis node. */
  readonly generation: Generation | null;
  /** The node's offset in the replication stream. */
  readonly offset: number;
};

/** Positive if `a` has more, negative if `b` has. */
export type RankOrder = (a: ReportedRank, b: ReportedRank) => number;

const NO_GENERATION: Generation = [0, 0, 0];

function rankAt([generation, startedMs]: Generation, offset: number): Rank {
  return { generation, startedMs, offset };
}

/**
 * Orders the copies of one shard by the date of their history, then by offset. Two kinds of copy
 * get that date from the others, since comparing them pair by pair could go in circles:
 *
 * - Each replica dates a history of Redis by its own first link. The latest date holds for all.
 * - A Redis node reports no history. If it has data, it counts as part of the shard's latest one.
 */
export function rankOrder(copies: readonly ReportedRank[]): RankOrder {
  const latestFirst = copies
    .flatMap(({ generation }) => (generation === null ? [] : [generation]))
    .sort((a, b) => compareRanks(rankAt(b, 0), rankAt(a, 0)));
  const dateOf = ({ generation, offset }: ReportedRank): Generation => {
    if (generation === null) return (offset > 0 ? latestFirst[0] : undefined) ?? NO_GENERATION;
    const history = generation[2];
    return latestFirst.find((other) => history !== 0 && other[2] === history) ?? generation;
  };
  return (a, b) => compareRanks(rankAt(dateOf(a), a.offset), rankAt(dateOf(b), b.offset));
}
