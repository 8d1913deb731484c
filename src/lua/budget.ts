/**
 * The running script's resource budget. A thread runs one script at a time, to completion, so
 * compiled code decrements a single global budget.
 *
 * Loops, calls and functions of libraries that take long count steps. Calls also count their depth:
 * a script must leave enough of the stack for the commands that it calls, because one that ran out
 * of stack in the middle of a change would break the store.
 */

/** Steps between clock checks: a few milliseconds. */
export const STEPS = 100_000;

export interface Limits {
  /**
   * Called periodically with the current loop's line, or 0. It may throw a `Stop`, which `pcall`
   * cannot catch.
   */
  readonly interrupt: (line: number) => void;
  /** How deep calls may nest; a function with many variables counts more than once. */
  readonly depthMax: number;
}

export const UNLIMITED: Limits = { interrupt: () => {}, depthMax: 2000 };

export const budget: {
  /** Steps left until the next interrupt. */
  steps: number;
  depth: number;
  /** Active calls from library functions back into the script. */
  callbacks: number;
  limits: Limits;
} = { steps: STEPS, depth: 0, callbacks: 0, limits: UNLIMITED };

/** Counts work that grows with the script's data. */
export function spend(steps: number): void {
  budget.steps -= steps;
  if (budget.steps < 0) pause();
}

/** Lets the host decide whether the script may continue. */
export function pause(line = 0): void {
  budget.steps = STEPS;
  budget.limits.interrupt(line);
}
