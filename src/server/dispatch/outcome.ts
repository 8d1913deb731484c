/** The outcomes of a request. */
export const DONE = 0;
/** No lock, or no memory: retry when the session resumes. */
export const PARKED = 1;
/** Clients are paused: retry when the pause ends. */
export const POSTPONED = 2;
/**
 * The control log changed between the checks and the locks: retry at once. So a thread that
 * publishes a stop to writes and then takes every lock knows that no more writes will run.
 */
export const AGAIN = 3;
