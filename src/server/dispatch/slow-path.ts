/** The hooks that the dispatcher calls off its fast path. */
import type { Args } from "../../base/args.ts";
import type { Command } from "../../commands/core/command.ts";
import type { Session } from "../../commands/core/session.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { Outcome } from "./outcome.ts";

/** The dispatcher's view of CLIENT PAUSE. */
export type PauseGate = {
  readonly isOn: boolean;
  /** True if a command with these flags must wait for the pause to end. */
  holds(flagBits: number): boolean;
};

/** The dispatcher's view of memory pressure. It applies to sessions with `isConnection`. */
export type MemoryGuard<S = Session> = {
  /** The error for a command that must not run, or null. */
  refusal(session: S, command: Command): string | null;
  /** If true, the session is resumed when it should try again. */
  mustWait(session: S, command: Command, args: Args): boolean;
  /** The session has waited for memory lately, so its reply may still not fit. */
  hasWaited(session: S): boolean;
  /** These two enclose a handler under its locks. A reply that they withdraw becomes `OOM`. */
  beforeHandler(session: S, command: Command, reply: Reply): void;
  afterHandler(reply: Reply): void;
  /** Like `mustWait`, for a command whose reply was withdrawn. */
  waitsForRoom(session: S, bytes: number): boolean;
  ran(session: S, replyBytes: number): void;
};

/** The dispatcher's view of MONITOR. */
export type MonitorTap = {
  readonly isOn: boolean;
  /** A command is about to run. */
  prepare(command: Command, args: Args): void;
  /** The prepared command has run. `caller` is shown in place of the address. */
  ran(session: Session, caller?: string): void;
};

/** The test kit's view of each request that a session sends. It does not see nested commands. */
export type RequestTap = {
  /**
   * Called before all checks, and again each time that the request is retried. Returns the outcome
   * of a request that must not run now, the error that refuses it, or null.
   */
  before(session: Session, command: Command, args: Args): Outcome | string | null;
  /** The request has its reply, or its client is blocked. */
  after(session: Session): void;
};

/** Leads to the one thread that runs the libraries which may keep state. */
export type LibraryThread = {
  /** For FCALL, or for EXEC with its queue. Null if the request is to run on this thread. */
  forward(session: Session, command: Command, args: Args, reply: Reply): Outcome | null;
};
