/** The outcomes of a request. */
export const DONE = 0;
/** No lock, or no memory: retry when the session resumes. */
export const PARKED = 1;
/** Clients are paused: retry when the pause ends. */
export const POSTPONED = 2;
/**
 * The control log changed between the checks and the locks: retry at once. This lets a thread stop
 * writes: once it has published the stop and taken every lock, no write can run on old checks.
 */
export const AGAIN = 3;
