/**
 * How many threads run, and how busy each is: doubles in shared memory. The main thread writes the
 * count, and each thread its own row. The running threads are always those with the lowest numbers.
 */

/** One cache line. The first has the count. */
const ROW = 16;
const LOAD = 0;
const DUE_MS = 1;
const DOZING = 2;
/** A thread whose report is this late has not returned to its event loop. */
const STUCK_MS = 100;

export function makeThreadLoads(threads: number): SharedArrayBuffer {
  const buffer = new SharedArrayBuffer((1 + threads) * ROW * 8);
  new ThreadLoads(buffer).running = threads;
  return buffer;
}

export class ThreadLoads {
  private readonly f64: Float64Array;
  private readonly i32: Int32Array;

  constructor(buffer: SharedArrayBuffer) {
    this.f64 = new Float64Array(buffer);
    this.i32 = new Int32Array(buffer);
  }

  get running(): number {
    return this.i32[0]!;
  }

  set running(threads: number) {
    Atomics.store(this.i32, 0, threads);
  }

  /** `load` is the busy share of the time since the last report. The next one is due at `dueMs`. */
  report(thread: number, load: number, dueMs: number, isDozing: boolean): void {
    const at = (1 + thread) * ROW;
    this.f64[at + LOAD] = load;
    this.f64[at + DUE_MS] = dueMs;
    this.f64[at + DOZING] = Number(isDozing);
  }

  /** See `server/threads/pacer.ts`. */
  isDozing(thread: number): boolean {
    return this.f64[(1 + thread) * ROW + DOZING] !== 0;
  }

  get areAllDozing(): boolean {
    for (let thread = 0; thread < this.running; thread++) if (!this.isDozing(thread)) return false;
    return true;
  }

  isStuck(thread: number, nowMs: number): boolean {
    return nowMs > this.f64[(1 + thread) * ROW + DUE_MS]! + STUCK_MS;
  }

  /** From 0 to 1. */
  of(thread: number, nowMs: number): number {
    return this.isStuck(thread, nowMs) ? 1 : this.f64[(1 + thread) * ROW + LOAD]!;
  }
}
