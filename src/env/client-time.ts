/** Time for clients and tools, which wait with promises. A test's fake timers do not move it. */
import { realTime, realTimers } from "./real-time.ts";

/** Milliseconds of a clock that never goes back. */
export function nowMs(): number {
  return realTime.nowMs();
}

export function unixMs(): number {
  return Date.now();
}

/** Keeps the process alive meanwhile. */
export function sleep(ms: number): Promise<void> {
  return realTime.sleep(ms);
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
