/** Kinds of mail between threads. Pushes travel as events: see `pubsub/client-events.ts`. */

/** Closes a client. */
export const MAIL_KILL = 1;
/** Unblocks a client. */
export const MAIL_UNBLOCK = 2;
/** A request to another thread, and its answer. */
export const MAIL_QUESTION = 3;
export const MAIL_ANSWER = 4;
/** The reply to a blocked command, if the event queue had no room for it. */
export const MAIL_SERVED = 5;
/** A call for the thread that runs the libraries with state, and its answer. */
export const MAIL_CALL = 6;
export const MAIL_CALL_ANSWER = 7;
export const MAIL_KINDS = 8;
