/** A session's state, in two fields: its lifecycle phase and what it is waiting for. */

/** A connection's lifecycle. It only moves forward, and may skip phases. */
export type Phase =
  | "open"
  /** The client sends nothing more. What it sent is run, then the session ends. */
  | "peerEnded"
  /** The server ends it. What was received is run and answered. */
  | "leaving"
  /** The link is gone. What was received is still run, and its replies are thrown away. */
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
  /** It has stopped between two requests to move to another thread. */
  | "move";
