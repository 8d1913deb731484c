/** How far a journal has made writes safe, as one thread sees it. */
export type CommitPoint = {
  /** The place after all changes so far, of every thread. */
  readonly tail: number;
  /** Whether the writes before a place may be acknowledged. */
  isCommitted(place: number): boolean;
  /**
   * Makes the journal commit up to a place, and returns whether it has. If not, this thread is rung
   * at the next commit.
   */
  request(place: number, isWithinScript: boolean): boolean;
  /** Blocks this thread until the next commit, for `ms` at most. */
  block(place: number, ms: number): void;
};
