/** How an attempt to run a request has ended. The tag exists only for the type checker. */
export type Outcome = number & { readonly tag: "Outcome" };

export const DONE = 0 as Outcome;
/** No lock, or no memory: retry when the session resumes. */
export const PARKED = 1 as Outcome;
/** Clients are paused: retry when the pause ends. */
export const POSTPONED = 2 as Outcome;
/**
 * The control log changed between the checks and the locks: retry at once. This lets a thread stop
 * writes: once it has published the stop and taken every lock, no write can run on old checks.
 */
export const AGAIN = 3 as Outcome;
/** Another thread runs the request, and the session is held until its reply comes back. */
export const FORWARDED = 4 as Outcome;
