/** Timers and a clock that go on while a test runner fakes the global ones. */
import { longDelay } from "./long-delay.ts";
import { END_SIGNALS } from "./runtime.ts";

const current: typeof import("node:timers") = process.getBuiltinModule("node:timers");
const PROMISIFY = Symbol.for("nodejs.util.promisify.custom");

/** Node's own `setTimeout` has a getter for its promise form, and no fake has. */
function areOwn(): boolean {
  return Object.getOwnPropertyDescriptor(current.setTimeout, PROMISIFY)?.get !== undefined;
}

type Timers = Pick<typeof current, `${"set" | "clear"}${"Immediate" | "Interval" | "Timeout"}`>;

let own: Timers | null = null;

/** Test runners fake `node:timers` too, maybe before this file is loaded. */
export function realTimers(): Timers {
  if (own === null && areOwn()) {
    const { clearImmediate, clearInterval, clearTimeout, setImmediate, setInterval, setTimeout } =
      current;
    own = { clearImmediate, clearInterval, clearTimeout, setImmediate, setInterval, setTimeout };
  }
  return own ?? current;
}

realTimers();

export const realTime = {
  nowMs: (): number => process.uptime() * 1000,

  /** Calls `run` after `ms`, or in the next turn if that is not positive. Returns what cancels it. */
  wake(ms: number, run: () => void): () => void {
    const { clearImmediate, clearTimeout, setImmediate, setTimeout } = realTimers();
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
    const { clearTimeout, setTimeout } = realTimers();
    return longDelay(ms, run, (part, next) => {
      const timer = setTimeout(next, part);
      return () => clearTimeout(timer);
    });
  },

  sleep: (ms: number): Promise<void> =>
    new Promise((resolve) => realTimers().setTimeout(resolve, ms)),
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
