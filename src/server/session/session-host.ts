/** The parts that a session is created with: its thread's services and its connection's details. */

import type { ParserLimits } from "../../protocol/parser.ts";
import type { ClientEvents } from "../../pubsub/client-events.ts";
import type { ThreadContext } from "../context.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import type { BlockedSessions } from "./blocked.ts";
import type { ClientMemory } from "./client-memory.ts";
import type { ConnectionState } from "./connection-state.ts";
import type { HeldReplies } from "./held-replies.ts";
import type { MemoryPressure } from "./memory-pressure.ts";
import type { Monitors } from "./monitors.ts";
import type { RequestRunner } from "./requests.ts";
import type { ReservedConnections } from "./reserved-connections.ts";

/** The services that a session of type `S` needs from its thread. */
export type SessionHost<S> = {
  readonly context: ThreadContext;
  readonly dispatcher: Dispatcher;
  readonly events: ClientEvents;
  readonly held: HeldReplies;
  readonly requests: RequestRunner;
  readonly parserLimits: ParserLimits;
  readonly clientMemory: ClientMemory;
  readonly pressure: MemoryPressure;
  readonly reserved: ReservedConnections;
  readonly monitors: Monitors;
  readonly blocked: BlockedSessions;
  /** A turn of some session is under way. */
  isInTurn: boolean;
  /** `beforeTurn` and `afterTurn` must be called, to bound client memory or shed load. */
  readonly hasTurnHooks: boolean;
  /** Called before a session runs its received requests. May close the session instead. */
  beforeTurn(session: S): void;
  afterTurn(session: S): void;
  /** A session with a `moveOrder` has finished a request. True if it has stopped to move. */
  stopToMove(session: S): boolean;
  /** The session is waiting for a lock or memory. `resume` is called when a retry may succeed. */
  parked(session: S): void;
  /** Calls `resume` once the current turn is over. */
  runLater(session: S): void;
  /** Like `runLater`, but the event loop polls the sockets first. */
  runAfterReads(session: S): void;
  /** The session is waiting for a pause to end. `endPostponed` is called then. */
  postponed(session: S): void;
  /** The session has output for `sendDue` to send between turns. */
  due(session: S): void;
  readonly hasDue: boolean;
  sendDue(): void;
  /** The session has push messages, to be sent once the event loop has served all ready clients. */
  pushed(session: S): void;
  /** Delivers the messages that other threads have mailed for this thread's clients. */
  deliverMail(): void;
  closed(session: S): void;
  /** Warns that a browser was pointed at this port. */
  warnOfHttp(remote: string): void;
};

export type SessionStart = {
  readonly id: number;
  readonly row: number;
  readonly ownerPort: number;
  readonly isUnix: boolean;
  /** Set if the client comes from another thread. */
  readonly moved?: ConnectionState;
};

/** Tells a session to move to a thread, if it can before `untilMs`. */
export type MoveOrder = { readonly to: number; readonly untilMs: number };
