/** Kinds of mail between threads. Pushes travel as events: see `pubsub/client-events.ts`. */

/** A client that is to be closed. */
export const MAIL_KILL = 1;
/** A client whose command is to wait no more. */
export const MAIL_UNBLOCK = 2;
/** What a thread asks another, and the answer. */
export const MAIL_QUESTION = 3;
export const MAIL_ANSWER = 4;
/** The finished reply to a blocked command, if it found no room among the events. */
export const MAIL_SERVED = 5;
export const MAIL_KINDS = 6;
