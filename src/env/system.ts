/**
 * The real outside world: clock, random numbers, timers and waiting of Node. The only file of the
 * core's world that touches them.
 */

import { performance as ownPerformance } from "node:perf_hooks";
import { setImmediate } from "node:timers";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { resourceLimits } from "node:worker_threads";
import { checkAllocationsWith } from "../base/allocate.ts";
import { fromBinary } from "../base/bytes.ts";
import { Random } from "../base/random.ts";
import { entropy } from "./entropy.ts";
import type { Clock, LoopUse, RandomSource, Timers } from "./env.ts";
import { DELAY_MS_MAX, longDelay } from "./long-delay.ts";
import { hasAddresses, isSafeToAllocate } from "./memory-grant.ts";

/** The last microsecond of a millisecond. */
const LAST_FRACTION = 0.9995;

/**
 * What makes performance.now(), which begins anew in each thread, the process's clock. A thread
 * that is stopped between the two readings finds less than it is: the most of some counts.
 */
function threadBeganMs(): number {
  let most = 0;
  for (let i = 0; i < 3; i++) {
    const [seconds, ns] = process.hrtime();
    most = Math.max(most, seconds * 1000 + ns / 1e6 - performance.now());
  }
  return most;
}

export class SystemClock implements Clock {
  unixMs: number;
  readonly #readUnixMs: () => number;
  readonly #beganMs: number = threadBeganMs();
  /** Unix milliseconds at which performance.now() stood at 0, as far as they agree. */
  #offsetMs: number = performance.timeOrigin;

  constructor(readUnixMs: () => number = () => Date.now()) {
    this.#readUnixMs = readUnixMs;
    this.unixMs = readUnixMs();
  }

  refresh(): void {
    this.unixMs = this.#readUnixMs();
  }

  monotonicMs(): number {
    return performance.now() + this.#beganMs;
  }

  /** The system's millisecond, with the fraction of performance.now(), which is finer. */
  unixUsec(): number {
    const unixMs = this.#readUnixMs();
    const fine = performance.now() + this.#offsetMs;
    const fitting = Math.min(Math.max(fine, unixMs), unixMs + LAST_FRACTION);
    this.#offsetMs += fitting - fine;
    return unixMs * 1000 + Math.floor((fitting - unixMs) * 1000);
  }
}

/** Waiting on a word of shared memory, as the locks ask for it. */
export const systemWaiting: {
  wait(words: Int32Array, index: number, value: number, timeoutMs: number): void;
  now(): number;
} = {
  wait(words, index, value, timeoutMs) {
    Atomics.wait(words, index, value, timeoutMs);
  },
  // The global is a getter, which costs as much as reading the clock.
  now: () => ownPerformance.now(),
};

/** A generator with a seed from the system. */
export function systemRandom(): RandomSource {
  return new Random(entropy.u32());
}

/** The timers of jsdom are numbers. */
function unref(timer: NodeJS.Timeout | number): void {
  if (typeof timer !== "number") timer.unref();
}

export const systemTimers: Timers = {
  every(ms, run) {
    const timer = setInterval(run, Math.min(ms, DELAY_MS_MAX));
    unref(timer);
    return () => clearInterval(timer);
  },
  after: (ms, run) =>
    longDelay(ms, run, (part, next) => {
      const timer = setTimeout(next, part);
      unref(timer);
      return () => clearTimeout(timer);
    }),
};

/** Keeps the thread's event loop alive until the returned function is called. */
export function holdProcess(): () => void {
  const timer = setInterval(() => {}, DELAY_MS_MAX);
  return () => clearInterval(timer);
}

/** Runs something once what is under way is done. */
export function soon(run: () => void): void {
  setImmediate(run);
}

type Collect = (options?: object) => void;

/** This thread's collector, made when it is first called for. */
let collect: Collect | null = null;

/**
 * Collects the garbage of this thread. Memory that threads share goes back to the system only when
 * all of them have collected what referred to it, and V8 does not know its size.
 */
export function collectGarbage(): void {
  collector()();
}

/** Far faster, but frees only what was allocated recently. */
export function collectYoungGarbage(): void {
  collector()({ type: "minor" });
}

/** Slower, but V8 also gives up its pool of empty pages. */
export function collectAllGarbage(): void {
  collector()({ type: "major", execution: "sync", flavor: "last-resort" });
}

function collector(): Collect {
  collect ??= findCollector();
  return collect;
}

/** The flag applies to the whole process, so another thread may reset it too early. */
const COLLECTOR_TRIES = 100;

/** Leaves V8's flags as they were, since the process may be an application's. */
function findCollector(): Collect {
  const take = (): Collect | undefined => runInNewContext("globalThis.gc");
  let found = take();
  try {
    for (let tries = 0; found === undefined && tries < COLLECTOR_TRIES; tries++) {
      setFlagsFromString("--expose-gc");
      found = take();
      setFlagsFromString("--no-expose-gc");
    }
  } catch {
    // Bun before 1.5 does not know V8's flag.
  }
  return found ?? (() => {});
}

/** Of this thread's event loop. A test runner may have replaced the global `performance`. */
export function loopUse(): LoopUse {
  // Other runtimes lack it.
  const { uvMetricsInfo } = ownPerformance.nodeTiming;
  return {
    cycles: uvMetricsInfo?.loopCount ?? 0,
    activeMs: ownPerformance.eventLoopUtilization().active,
  };
}

/** This thread's stack. The main thread has about 1 MB. */
export const stackMb: number = resourceLimits.stackSizeMb ?? 1;

/** Bytes that JavaScript objects of this thread take. */
export function heapUsed(): number {
  return getHeapStatistics().used_heap_size;
}

/** V8 gives up when collections gain little, which may be well below the limit of its old space. */
const OLD_SPACE_SHARE = 0.85;

/** Bytes that they may take in addition, before V8 ends the process. For a worker thread. */
export function heapLeft(): number {
  const oldSpace = (resourceLimits.maxOldGenerationSizeMb ?? Number.POSITIVE_INFINITY) * 2 ** 20;
  const { heap_size_limit: limit, used_heap_size: used } = getHeapStatistics();
  return Math.min(oldSpace, limit) * OLD_SPACE_SHARE - used;
}

/** The bytes of this thread's buffers, including those that are garbage. */
export function bufferBytes(): number {
  return getHeapStatistics().external_memory;
}

/** What a list of processes shows, as far as there is room. Of the main thread only. */
export function setProcessTitle(title: string): void {
  process.title = fromBinary(title);
}

const neverWoken = new Int32Array(new SharedArrayBuffer(4));

/** Stops this thread, its event loop included. */
export function block(ms: number): void {
  Atomics.wait(neverWoken, 0, 0, ms);
}

/** Calls `woken` after the word has become other than 0; at once if it is. */
export function whenWoken(words: Int32Array, index: number, woken: () => void): void {
  const { async, value } = Atomics.waitAsync(words, index, 0);
  if (async) void value.then(woken);
  else woken();
}

/** Buffers that are garbage may be what takes the room. */
function isGranted(bytes: number): boolean {
  if (isSafeToAllocate(bytes)) return true;
  collectGarbage();
  return isSafeToAllocate(bytes);
}

checkAllocationsWith(isGranted);

/** A shared buffer, or null when the system refuses one that large. */
export function makeSharedBuffer(bytes: number): SharedArrayBuffer | null {
  if (!hasAddresses(bytes) || !isGranted(bytes)) return null;
  try {
    return new SharedArrayBuffer(bytes);
  } catch (error) {
    // RangeError: the system has no address space or no memory for it.
    if (error instanceof RangeError) return null;
    throw error;
  }
}

const cleanups = new Set<() => void>();

function cleanUp(): void {
  for (const run of [...cleanups].reverse()) run();
}

/** Runs something when this thread exits. Returns the function that takes it back. */
export function atExit(run: () => void): () => void {
  if (cleanups.size === 0) process.on("exit", cleanUp);
  cleanups.add(run);
  return () => {
    cleanups.delete(run);
    if (cleanups.size === 0) process.off("exit", cleanUp);
  };
}
