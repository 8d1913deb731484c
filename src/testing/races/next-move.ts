/**
 * Decides whether a race takes its next step now, or waits for an actor in a pause: one that awaits
 * something other than the server.
 *
 * With a connection of its own, the actor is waited for, so that its next request is among the
 * choices. On a shared one, that would always put its request ahead of later ones. There the wait
 * is a step, which an order may put off.
 */

export type Facts = {
  /** Whether any actor can start, or any request can run. */
  readonly hasSteps: boolean;
  readonly hasRunningActors: boolean;
  readonly isShared: boolean;
  /**
   * Of the pauses that have not outlasted their limit. "ending": one has almost taken as long as
   * the last time.
   */
  readonly pause: "none" | "lasting" | "ending";
  /** If the last step was a wait: whether an actor has come back since. */
  readonly wait: "none" | "open" | "met";
  /** The order's next step is not there, and the limit of a pause has not passed since the last. */
  readonly expectsStep: boolean;
};

export type Move = "end" | "wait" | "step" | "step or wait";

type Case = { readonly name: string; readonly when: Partial<Facts>; readonly move: Move };

/** The first case that fits decides. */
export const CASES: readonly Case[] = [
  { name: "all is done", when: { hasSteps: false, hasRunningActors: false }, move: "end" },
  { name: "nothing else can happen", when: { hasSteps: false }, move: "wait" },
  { name: "the order's step may still come", when: { expectsStep: true }, move: "wait" },
  { name: "no actor is worth waiting for", when: { pause: "none" }, move: "step" },
  { name: "waiting closes no order", when: { isShared: false }, move: "wait" },
  { name: "the order has chosen to wait", when: { wait: "open" }, move: "wait" },
  { name: "two pauses end together", when: { wait: "met", pause: "ending" }, move: "wait" },
  { name: "the order decides", when: {}, move: "step or wait" },
];

export function caseOf(facts: Facts): Case {
  const fits = ([name, value]: [string, unknown]): boolean => facts[name as keyof Facts] === value;
  return CASES.find(({ when }) => Object.entries(when).every(fits))!;
}
