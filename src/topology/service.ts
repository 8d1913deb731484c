/** Whether this node can serve writes, as its member needs to know: see `node/service-watch.ts`. */
export type Service = {
  /** Its threads have hung for a timeout, so a hand-over cannot wait for them. */
  readonly isHung: boolean;
  /** Nothing keeps it from serving, so it may take the place of a primary. */
  readonly isFit: boolean;
  /** No write after this offset has been acknowledged. It is final while the lease is suspended. */
  readonly committedOffset: number;
  /** The same when the node last served. A copy that has this offset is in step. */
  readonly servedOffset: number;
};
