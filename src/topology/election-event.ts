/** What a member reports when it has come to lead. The simulator judges lost writes by it. */
export type ElectionEvent = {
  /** The prefix of the election group; empty in a cluster. */
  readonly group: string;
  /**
   * "failure": the last primary was silent, or had crashed. "hand-over": it has stopped for this
   * node, or an operator has chosen it. "restart": a cluster's primary resumes without votes.
   */
  readonly cause: "failure" | "hand-over" | "restart";
  /** How long ago the winner asked for the votes. A copy that has returned since came too late. */
  readonly tookMs: number;
};
