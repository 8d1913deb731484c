/** Arrays that are filled and emptied on the hot path. */

/** The capacity that V8 gives an array at its first `push`. */
const KEPT_LENGTH = 17;

/** Empties an array. Setting `length` calls V8's runtime, and makes the next `push` allocate. */
export function clear(array: unknown[]): void {
  if (array.length > KEPT_LENGTH) array.length = 0;
  while (array.length > 0) array.pop();
}
