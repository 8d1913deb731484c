/** The single ordering by which clusters, quorums and terms decide which copy is best. */
import { assert } from "../base/assert.ts";

/**
 * Stand-in offsets for copies that have no real one, as sent on the wire. Peers compare them
 * like real offsets, so the values also fix the order. All are smaller than one command, so a
 * copy with any logged command outranks them.
 */
const UNMEASURED = {
  /** A follower's or the owner's files from an earlier release, which record no offset. */
  "unknown-follower": -2,
  "unknown-owner": -1,
  /** Keys of no history, such as those that a standalone server brings into a quorum. */
  foreign: 1,
  /** After a change of the scopes: the member lacks some of the earlier scopes, or has them all. */
  incomplete: 2,
  complete: 3,
} as const;

/**
 * The offset that a primary claims when it stands again. Its followers have only what it has sent,
 * but by the time of the vote they are past any real offset that it names.
 */
export const SOURCE_OFFSET: number = Number.MAX_SAFE_INTEGER;

export type Rank = {
  /** The epoch or term of the primary whose history the data belongs to; 0 for none. */
  readonly generation: number;
  /** In a cluster, when the history began. It orders the restarts of a primary within an epoch. */
  readonly startedMs?: number;
  readonly offset: number | keyof typeof UNMEASURED;
};

/** The rank of a copy whose offset is known. */
export type Position = { readonly generation: number; readonly offset: number };

export const NOTHING: Position = { generation: 0, offset: 0 };

export function wireOffset({ offset }: Rank): number {
  return typeof offset === "string" ? UNMEASURED[offset] : offset;
}

/** A total order: positive if `a` is the better copy, negative if `b` is. */
export function compareRanks(a: Rank, b: Rank): number {
  return (
    a.generation - b.generation ||
    (a.startedMs ?? 0) - (b.startedMs ?? 0) ||
    wireOffset(a) - wireOffset(b)
  );
}

/**
 * Why a rank may fall. These cover every fall that a peer can cause, so a peer's message cannot
 * trigger the assertion.
 */
type FallReason = "files loaded" | "data dropped" | "history changed" | "position received";

/** Asserts that the rank of this node's copy falls only for a named reason. */
export class RankWatch {
  private last: Rank | null = null;
  /** The reason for the last allowed fall. Null while the files load, when nothing is checked. */
  private lastReason: FallReason | null = null;

  /** The next rank may be lower than the last. */
  allowFall(reason: FallReason): void {
    this.last = null;
    this.lastReason = reason;
  }

  check(rank: Rank): void {
    const { last, lastReason } = this;
    this.last = rank;
    if (last === null || lastReason === null || compareRanks(rank, last) >= 0) return;
    const step = `from ${JSON.stringify(last)} to ${JSON.stringify(rank)}`;
    assert(false, `a rank falls ${step}, with no reason since "${lastReason}"`);
  }
}
