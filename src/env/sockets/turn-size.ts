/**
 * How many bytes of a client's input one turn may take. Bytes say little about the cost of
 * requests, so the size adapts to the duration of the client's last long turn.
 */

/** Input up to this size runs in one turn, and is not timed. */
export const TURN_BYTES_MIN = 2048;
/** The number of bytes that Redis reads at a time. */
export const TURN_BYTES_USUAL = 16384;
const TURN_BYTES_MAX: number = 1 << 20;
/** A turn may exceed the usual size while it is shorter than this. */
const SHORT_MS = 0.1;
/** A turn shrinks below the usual size if it would otherwise take longer than this. */
const LONG_MS = 2;

/**
 * How long a turn may run beyond the usual size. A thread's only client gets longer, since it
 * delays nothing but timers.
 */
export function turnMs(isAlone: boolean): number {
  return isAlone ? LONG_MS : SHORT_MS;
}

/** The next turn's size, given that the last turn had `size` and ran `bytes` in `ms`. */
export function nextTurnBytes(size: number, bytes: number, ms: number, isAlone: boolean): number {
  const bytesPerMs = bytes / ms;
  const usual = Math.min(TURN_BYTES_USUAL, bytesPerMs * LONG_MS);
  const fitting = Math.max(TURN_BYTES_MIN, usual, bytesPerMs * turnMs(isAlone));
  return Math.min(fitting, 2 * size, TURN_BYTES_MAX) | 0;
}
