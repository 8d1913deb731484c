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

export function unixMs(): number {
  return Date.now();
}

/** Calls `run` every `ms` until the returned function is called. Keeps no process alive. */
export function repeat(ms: number, run: () => void): () => void {
  const { clearInterval, setInterval } = realTimers();
  const timer = setInterval(run, ms);
  timer.unref();
  return () => clearInterval(timer);
}

/** Between a half of `ms` and all of it, so that many clients do not retry in step. */
export function jittered(ms: number): number {
  return ms * (0.5 + crypto.getRandomValues(new Uint8Array(1))[0]! / 510);
}

/** Calls `run` after `ms`, unless the returned function is called. Keeps no process alive. */
export function later(ms: number, run: () => void): () => void {
  const { clearTimeout, setTimeout } = realTimers();
  const timer = ms < 2 ** 31 ? setTimeout(run, ms).unref() : undefined;
  return () => clearTimeout(timer);
}

/** Resolves with null if `promise` takes longer than `ms`. Keeps no process alive. */
export function within<T>(ms: number, promise: Promise<T>): Promise<T | null> {
  if (!(ms < 2 ** 31)) return promise;
  const { clearTimeout, setTimeout } = realTimers();
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(null), Math.max(0, ms)).unref();
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Like `later`, for a short time during which the process stays alive. */
export function waitFor(ms: number, run: () => void): () => void {
  const { clearTimeout, setTimeout } = realTimers();
  const timer = setTimeout(run, Math.max(1, Math.ceil(ms)));
  return () => clearTimeout(timer);
}
