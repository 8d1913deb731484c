/**
 * The highest rank whose writes are all in this member's files. Snapshots can be hours behind the
 * data in memory, and they are all that a restart finds.
 */
import type { Filing } from "../replication/groups/group-data.ts";
import { NOTHING, type Rank } from "../replication/rank.ts";

type Sample = { readonly rank: Rank; readonly changes: number; readonly atMs: number };

export class FiledRank {
  rank: Rank = NOTHING;
  /** A snapshot that takes longer than this is too old to matter when it ends. */
  private readonly spanMs: number;
  /** The ranks that the files may reach next, oldest first. */
  private readonly unfiled: Sample[] = [];

  constructor(spanMs: number) {
    this.spanMs = spanMs;
  }

  /** The data in memory has this rank now. */
  note(rank: Rank, { changes, filedChanges }: Filing, nowMs: number): void {
    const { unfiled } = this;
    unfiled.push({ rank, changes, atMs: nowMs });
    while (nowMs - unfiled[0]!.atMs > this.spanMs) unfiled.shift();
    while (unfiled.length > 0 && unfiled[0]!.changes <= filedChanges)
      this.rank = unfiled.shift()!.rank;
  }
}
