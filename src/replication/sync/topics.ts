/** What a cluster or quorum tells the thread that keeps the journal about `min-sync-replicas`. */

/** A write satisfies a set once so many of its members have acknowledged it. */
export type SyncSet = { readonly needed: number; readonly members: readonly string[] };
