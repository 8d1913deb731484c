/** A session's state, in two fields: its lifecycle phase and what it is waiting for. */

/** A connection's lifecycle. It only moves forward, and may skip phases. */
export type Phase =
  | "open"
  /** The client sends nothing more. Its requests so far are run, and then the session ends. */
  | "peerEnded"
  /** The server is ending the session. The requests received so far are run and answered. */
  | "leaving"
  /**
   * The link is gone. The requests received so far are still run, and their replies are discarded.
   */
  | "linkGone"
  /** Nothing more is run. The link closes when the last replies are sent. */
  | "closing"
  | "closed";

const PHASES: readonly Phase[] = ["open", "peerEnded", "leaving", "linkGone", "closing", "closed"];

export function comesAfter(phase: Phase, other: Phase): boolean {
  return PHASES.indexOf(phase) > PHASES.indexOf(other);
}

/** Why the next request is not run. */
export type WaitsFor =
  | "nothing"
  /** No lock, or no memory: the request will be retried. */
  | "lock"
  /** CLIENT PAUSE must end. */
  | "pause"
  /** The current command has deferred its reply. */
  | "reply"
  /** The current command is blocked on an event, and may time out. */
  | "event"
  /** The session has stopped between two requests to move to another thread. */
  | "move"
  /** Another thread has been offered the session, and has yet to take or refuse it. */
  | "offer";
