/** Timers and a clock that go on while a test runner fakes the global ones. */
import { longDelay } from "./long-delay.ts";
import { END_SIGNALS } from "./runtime.ts";

const { clearImmediate, clearTimeout, setImmediate, setTimeout } =
  process.getBuiltinModule("node:timers");

export const realTime = {
  nowMs: (): number => process.uptime() * 1000,

  /** Calls `run` after `ms`, or in the next turn if that is not positive. Returns what cancels it. */
  wake(ms: number, run: () => void): () => void {
    if (ms <= 0) {
      const immediate = setImmediate(run);
      return () => clearImmediate(immediate);
    }
    return longDelay(Math.ceil(ms), run, (part, next) => {
      const timer = setTimeout(next, part).unref();
      return () => clearTimeout(timer);
    });
  },

  /** Like `wake`, but the process stays alive until then. */
  hold(ms: number, run: () => void): () => void {
    return longDelay(ms, run, (part, next) => {
      const timer = setTimeout(next, part);
      return () => clearTimeout(timer);
    });
  },

  sleep: (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms)),
};

/** Keeps the process alive until `work` has settled. */
export function keepingAlive<Result>(work: Promise<Result>): Promise<Result> {
  return work.finally(realTime.hold(2 ** 30, () => {}));
}

/** Keeps the process alive until one of `END_SIGNALS`. A second signal ends it at once. */
export function endSignal(): Promise<void> {
  const timer = setInterval(() => {}, 2 ** 30);
  return new Promise((resolve) => {
    const end = (): void => {
      clearInterval(timer);
      for (const signal of END_SIGNALS) process.off(signal, end);
      resolve();
    };
    for (const signal of END_SIGNALS) process.on(signal, end);
  });
}
