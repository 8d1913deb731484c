/**
 * Makes a transaction with more steps assignable to one with fewer, as in `m = m.incr(key)`. Each
 * method gets an overload that nobody can call, but that fits any other. A property that exists
 * only for the compiler then compares the results of the first steps.
 */
import type { MethodName } from "./methods.ts";

declare const RESULTS: unique symbol;

type StepName = MethodName | "call" | "exec" | "publish" | "runScript" | "spublish";

export type Chain<Results extends unknown[], Failure> = {
  [Name in StepName]: (this: never, ...args: unknown[]) => never;
} & {
  readonly [RESULTS]?: { results: readonly [...Results, ...unknown[]]; failure: Failure };
};
