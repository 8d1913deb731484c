/** The errors of a write that has changed the data, but cannot be acknowledged. */

export const JOURNAL_ENDED =
  "MISCONF The write is made, but may be lost: the handle that made this store is closed";
export const NOT_LOGGED = "MISCONF The write is made, but the append-only file cannot be written";
export const NOT_TAKEN =
  "TIMEOUT The write is made, but not logged: the thread that made the store does not run";
export const LAPSED = "NOREPLICAS The lease ended during this write, which may be lost";
