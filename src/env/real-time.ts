/** Timers and a clock that go on while a test runner fakes the global ones. */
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
    const timer = setTimeout(run, Math.ceil(ms)).unref();
    return () => clearTimeout(timer);
  },

  /** Like `wake`, but the process stays alive until then. */
  hold(ms: number, run: () => void): () => void {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  },

  sleep: (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms)),
};

/** Keeps the process alive until SIGINT or SIGTERM. A second signal ends it at once. */
export function endSignal(): Promise<void> {
  const timer = setInterval(() => {}, 2 ** 30);
  return new Promise((resolve) => {
    const end = (): void => {
      clearInterval(timer);
      process.off("SIGINT", end).off("SIGTERM", end);
      resolve();
    };
    process.on("SIGINT", end).on("SIGTERM", end);
  });
}
