/** The host on which a database's methods run: a handle of an embedded store, or a test node. */
import type { Args } from "../base/args.ts";
import type { Reply } from "../protocol/reply.ts";
import type { ServerThread } from "../server/threads/server-thread.ts";
import type { StoreSession } from "./session.ts";

/** A listener or a connection, which ends with its handle. */
export type Ending = { readonly isListener?: true; halt(): void; close(): Promise<void> };

export type CallHost = {
  readonly server: ServerThread;
  readonly reply: Reply;
  readonly row: number;
  readonly clientId: number;
  readonly clientRow: number;
  readonly endings: Set<Ending>;
  /** Runs the request in `args`, and leaves its reply in `reply`. */
  run(session: StoreSession, args: Args): void;
  runTimeless(session: StoreSession, args: Args): void;
  /** Runs work on the heap as part of a call. */
  work<T>(run: () => T): T;
  /** Like `work`, for the event loop: returns false instead of throwing. */
  guarded(run: () => void): boolean;
  /** Throws if the host cannot run calls any more. */
  attend(): void;
  /** Runs the tasks queued for the event loop, until `isDone` or until none is left. */
  hurry(isDone: () => boolean): void;
  /** Answers the doorbell for as long as there are `endings`. */
  hearBell(): void;
};
