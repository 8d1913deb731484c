/**
 * Work that follows the requests of a turn, such as their commit and their messages. An I/O path
 * that knows where its turn ends runs that work itself, which saves an immediate and a pass of the
 * event loop.
 */
import { setImmediate } from "node:timers";

/**
 * The most callbacks per turn. Any more run in an immediate, so callbacks that schedule callbacks
 * cannot keep a turn from ending.
 */
const DUE_MAX = 8;

const due: ((() => void) | null)[] = new Array(DUE_MAX).fill(null);
let count = 0;
let isInTurn = false;

export function atEndOfTurn(run: () => void): void {
  if (isInTurn && count < DUE_MAX) due[count++] = run;
  else setImmediate(run);
}

export function beginTurn(): void {
  isInTurn = true;
}

export function endTurn(): void {
  // Clear each entry before running it: a callback may read a socket and re-enter this function.
  for (let n = 0; n < count; n++) {
    const run = due[n];
    due[n] = null;
    run?.();
  }
  count = 0;
  isInTurn = false;
}
