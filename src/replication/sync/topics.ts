/** Requests about `min-sync-replicas` from a cluster node to the journal's thread. */

import type { Topic } from "../../server/threads/control/rpc.ts";
import type { Position } from "../rank.ts";

/** A write satisfies a set once `needed` of its members have acknowledged it. */
export type SyncSet = { readonly needed: number; readonly members: readonly string[] };

/** The rank of a node's data, whose generation is a term. */
export type DataReport = Position & {
  /**
   * The node has every write that it ever acknowledged: either it has not been restarted or
   * emptied, or it has caught up since.
   */
  readonly isIntact: boolean;
};

export type TermPromise = {
  readonly shard: string;
  readonly term: number;
  /** The primary of that term has just begun to take replicas. */
  readonly hasBegun: boolean;
  /** `min-sync-replicas` is 0, and the term exists only to record that. */
  readonly isOff?: boolean;
  /** The shard whose data is asked about. */
  readonly about: string;
};

export type SetQuestion = {
  readonly term: number;
  /** The set in force, and the number of sets that this term has had. */
  readonly current: SyncSet | null;
  readonly changes: number;
  readonly eligible: readonly string[];
};

/**
 * Promises that the node will neither lead nor acknowledge in an earlier term. The answer is null
 * while the node loads data.
 */
export const SYNC_PROMISE: Topic<TermPromise, DataReport | null> = { name: "sync-promise" };
/**
 * Begins the promised term with this node as primary; 0 ends the current term. Answers false if the
 * term cannot begin.
 */
export const SYNC_BEGIN: Topic<number, boolean> = { name: "sync-begin" };
/**
 * Asks for the next set of synchronous replicas. Answered once there is a better set whose members
 * have every committed write, or with null if the request is outdated. Until the next request,
 * writes must then satisfy both the old and the new set.
 */
export const SYNC_NEXT_SET: Topic<SetQuestion, SyncSet | null> = { name: "sync-next-set" };
/** The node is about to delete its data. */
export const SYNC_FORGET: Topic<null, null> = { name: "sync-forget" };
