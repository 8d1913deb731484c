/** A runner that gives up on a slow test does not stop its code, so long calls must ask. */
import type { AsyncLocalStorage } from "node:async_hooks";
import { realTime } from "../../env/real-time.ts";
import { isNode } from "../../env/runtime.ts";
import type { Sandbox } from "../../env/sandbox.ts";

type VitestTask = {
  readonly concurrent?: boolean;
  readonly timeout?: number;
  readonly result?: { readonly state: string; readonly startTime?: number };
};
type VitestWorker = {
  readonly current?: VitestTask;
  readonly config?: { readonly testTimeout?: number };
};
type CircusState = {
  readonly testTimeout: number;
  readonly currentlyRunningTest?: {
    readonly timeout?: number;
    readonly startedAt?: number | null;
  } | null;
};
type JestState = {
  readonly currentTestName?: string;
  currentConcurrentTestName?(): string | undefined;
  /** Since Jest 30. */
  currentTestIdentity?(): { readonly status: string | null } | undefined;
};
type NodeTest = { getTestContext?(): { readonly signal?: AbortSignal } | undefined };

/** Returns a function that tells whether the calling test has ended, as far as its runner says. */
export function watchRunningTest(sandbox: Sandbox): () => boolean {
  const vitest = Reflect.get(sandbox, "__vitest_worker__") as VitestWorker | undefined;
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

/** `startedAt` is in Unix milliseconds. A timeout of 0 means none. */
type Timing = { readonly timeoutMs: number; readonly startedAt?: number | null | undefined };

const BUN_TIMEOUT_MS = 5000;

function timingOf(sandbox: Sandbox): Timing {
  const vitest = Reflect.get(sandbox, "__vitest_worker__") as VitestWorker | undefined;
  if (vitest !== undefined) {
    const { config, current } = vitest;
    const timeoutMs = current?.timeout ?? config?.testTimeout ?? 0;
    return { timeoutMs, startedAt: current?.result?.startTime };
  }
  const key = Object.getOwnPropertySymbols(sandbox).find(
    ({ description }) => description === "JEST_STATE_SYMBOL",
  );
  if (key === undefined) return { timeoutMs: isNode ? 0 : BUN_TIMEOUT_MS };
  const { currentlyRunningTest: test, testTimeout } = Reflect.get(sandbox, key) as CircusState;
  return { timeoutMs: test?.timeout || testTimeout, startedAt: test?.startedAt };
}

/**
 * Returns a function that tells the time until the calling test's timeout, or Infinity. A runner's
 * start time may be too early, since it includes hooks and retries. If the test outlives the
 * timeout by that reckoning, the time counts from this call.
 */
export function watchTestTimeout(sandbox: Sandbox): () => number {
  const { startedAt, timeoutMs } = timingOf(sandbox);
  // `Date` and the global `performance` may be fakes.
  const { performance } = process.getBuiltinModule("node:perf_hooks");
  const ageMs = startedAt ? Math.max(0, performance.timeOrigin + performance.now() - startedAt) : 0;
  const beganMs = realTime.nowMs();
  return () => {
    const leftMs = timeoutMs - (realTime.nowMs() - beganMs);
    return [leftMs - ageMs, leftMs].find((ms) => ms > 0) ?? Infinity;
  };
}

/** Tells the code that one call has started, however late it runs, from all other code. */
export function newAsyncScope(): AsyncLocalStorage<true> {
  return new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)();
}
