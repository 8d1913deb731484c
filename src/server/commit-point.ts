/** One thread's view of how far the journal has committed. */
export type CommitPoint = {
  /** The journal position ("place") just after the latest change of any thread. */
  readonly tail: number;
  /** Whether the writes before a place may be acknowledged. */
  isCommitted(place: number): boolean;
  /** Whether the writes before a place count in the replication offset. */
  isRead(place: number): boolean;
  /** With `min-sync-replicas`: the place after the last change of data. */
  readonly lastChange: number;
  /** With `min-sync-replicas`: whether all changes of a slot are committed. -1 means all slots. */
  isSlotCommitted(slot: number): boolean;
  /**
   * True if the journal recently abandoned uncommitted writes, which `isCommitted` may then report
   * as committed. Check this after `isCommitted`.
   */
  readonly hasAbandoned: boolean;
  /** Moves `tail` without a change, so that a reply can wait for a commit of its own. */
  addEmptyEntry(): void;
  /** Called many times a second, between commands. */
  tick(): void;
  /**
   * Makes the journal commit up to a place, and returns whether it has. If not, this thread is
   * woken at the next commit.
   */
  request(place: number, isWithinScript: boolean): boolean;
  /** Blocks this thread until the next commit, for `ms` at most. */
  block(place: number, ms: number): void;
};
