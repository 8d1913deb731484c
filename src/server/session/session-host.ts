/** What a session gets: from its thread, and of its own connection. */
import type { ParserLimits } from "../../protocol/parser.ts";
import type { ClientEvents } from "../../pubsub/client-events.ts";
import type { ThreadContext } from "../context.ts";
import type { Dispatcher } from "../dispatch/dispatcher.ts";
import type { BlockedSessions } from "./blocked.ts";
import type { ClientMemory } from "./client-memory.ts";
import type { HeldReplies } from "./held-replies.ts";
import type { Monitors } from "./monitors.ts";
import type { RequestRunner } from "./requests.ts";

/** What a session of type `S` needs of its thread. */
export type SessionHost<S> = {
  readonly context: ThreadContext;
  readonly dispatcher: Dispatcher;
  readonly events: ClientEvents;
  readonly held: HeldReplies;
  readonly requests: RequestRunner;
  readonly parserLimits: ParserLimits;
  readonly clientMemory: ClientMemory;
  readonly monitors: Monitors;
  readonly blocked: BlockedSessions;
  /** A turn of some session is under way. */
  isInTurn: boolean;
  /** There is something to do before and after each turn: maxmemory-clients. */
  readonly hasTurnHooks: boolean;
  /** A session is about to run what it has received; it may be closed instead. */
  beforeTurn(session: S): void;
  afterTurn(): void;
  /** It waits for a lock or memory; `resume` is called when it is worth another try. */
  parked(session: S): void;
  /** It waits for the end of a pause; `endPostponed` is called then. */
  postponed(session: S): void;
  /** Something must be sent to it, by `sendDue`, when no turn is under way. */
  due(session: S): void;
  readonly hasDue: boolean;
  sendDue(): void;
  /** As `due`, for messages: they gather until the event loop has served all who are ready. */
  pushed(session: S): void;
  /** Sends clients what other threads have mailed for them. */
  deliverMail(): void;
  closed(session: S): void;
  /** A browser was led to the port. */
  warnOfHttp(remote: string): void;
};

export type SessionStart = {
  readonly id: number;
  readonly row: number;
  readonly ownerPort: number;
  readonly isUnix: boolean;
};
