/** Whether an election must wait, because some member may have a better copy than the candidate. */
import { mark } from "../base/mark.ts";
import { compareRanks, type Rank } from "../replication/rank.ts";

export type Candidacy = {
  readonly rank: Rank;
  /** The other live members that could be elected, if only to hand their data over. */
  readonly rivals: readonly { readonly id: string; readonly rank: Rank }[];
  /** Members that are up, but cannot rank their data yet. */
  readonly loading: readonly string[];
  /** Members that have not reported a rank lately. */
  readonly missing: readonly string[];
  /** The last primary, if the candidate has long been behind it: see `primary-trail.ts`. */
  readonly farAhead?: string | undefined;
  /** Its majority would need a voter that has lost its files, and so cannot know who is ahead. */
  readonly lacksWitness?: boolean;
  /** The last write may be on just one of the members that are left. */
  readonly hasShorterList?: boolean;
  /** The group has had an owner, so some member may have data. */
  readonly wasOwned: boolean;
  /** With `min-sync-replicas`, the voters vouch for the data themselves. */
  readonly isSync: boolean;
  /** An operator has given up the data of the members that are loading or missing. */
  readonly acceptsLoss: boolean;
};

export type AwaitedMembers = {
  readonly reason: "loading" | "missing" | "better";
  readonly ids: readonly string[];
};

/** Null if the candidate may stand, and may get this member's vote. */
export function awaitedMembers(candidacy: Candidacy): AwaitedMembers | null {
  const { acceptsLoss, farAhead, isSync, loading, missing, rank, rivals, wasOwned } = candidacy;
  if (!acceptsLoss) {
    if (!isSync && loading.length > 0) return { reason: "loading", ids: loading };
    if (candidacy.hasShorterList === true && missing.length > 0) {
      mark("the first election of a shorter list waits for all members");
      return { reason: "missing", ids: missing };
    }
    // A member that never had a copy does not replace an owner that may return with the data.
    const lacksCopy = wasOwned && rank.generation <= 0;
    if (lacksCopy && missing.length > 0) return { reason: "missing", ids: missing };
    if (!isSync && candidacy.lacksWitness === true && missing.length > 0)
      return { reason: "missing", ids: missing };
    if (!isSync && farAhead !== undefined && missing.includes(farAhead))
      return { reason: "missing", ids: [farAhead] };
  }
  const ids = rivals.filter((rival) => compareRanks(rival.rank, rank) > 0).map(({ id }) => id);
  return ids.length > 0 ? { reason: "better", ids } : null;
}
