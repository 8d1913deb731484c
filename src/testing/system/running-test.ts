/** A runner that gives up on a slow test does not stop its code, so long calls must ask. */
import type { AsyncLocalStorage } from "node:async_hooks";
import type { Sandbox } from "../../env/sandbox.ts";

type VitestTask = { readonly concurrent?: boolean; readonly result?: { readonly state: string } };
type JestState = {
  readonly currentTestName?: string;
  currentConcurrentTestName?(): string | undefined;
  /** Since Jest 30. */
  currentTestIdentity?(): { readonly status: string | null } | undefined;
};
type NodeTest = { getTestContext?(): { readonly signal?: AbortSignal } | undefined };

/** Returns a function that tells whether the calling test has ended, as far as its runner says. */
export function watchRunningTest(sandbox: Sandbox): () => boolean {
  const vitest = Reflect.get(sandbox, "__vitest_worker__") as { current?: VitestTask } | undefined;
  if (vitest !== undefined) {
    const task = vitest.current;
    // Among concurrent tests, `current` may be another one.
    const result = task?.concurrent || task?.result?.state !== "run" ? null : task.result;
    return () => result !== null && result.state !== "run";
  }
  const jest = Reflect.get(sandbox, Symbol.for("$$jest-matchers-object")) as
    | { state: JestState }
    | undefined;
  if (jest !== undefined) {
    const test = jest.state.currentTestIdentity?.();
    if (test !== undefined) return () => test.status === "done";
    const name = jest.state.currentTestName;
    const isKnown = name !== undefined && jest.state.currentConcurrentTestName?.() === undefined;
    return () => isKnown && jest.state.currentTestName !== name;
  }
  if (sandbox.process.env["NODE_TEST_CONTEXT"] === undefined) return () => false;
  const signal = (process.getBuiltinModule("node:test") as NodeTest).getTestContext?.()?.signal;
  return signal === undefined || signal.aborted ? () => false : () => signal.aborted;
}

/** Tells the code that one call has started, however late it runs, from all other code. */
export function newAsyncScope(): AsyncLocalStorage<true> {
  return new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)();
}
