/**
 * Which threads run, and how busy each is, in shared memory. The main thread writes the former, and
 * each thread its own load.
 *
 * Any idle thread may end, so the numbers can have gaps. A thread above a gap only serves the
 * clients that it has, and a new thread fills the lowest gap.
 */

/** A row is one cache line. The first row holds two Int32 counts. */
const ROW = 16;
const RUNNING = 0;
const CONTIGUOUS = 1;
const LOAD = 0;
const DUE_MS = 1;
const DOZING = 2;
const IS_RUNNING = 3;
const SERIAL_SHARE = 4;
const SERIAL_LOCK = 5;
/** A thread whose report is this late has not returned to its event loop. */
const STUCK_MS = 100;

/** The share of a thread's load that runs under one lock: see `server/session/serial-load.ts`. */
export type SerialShare = { readonly lock: number; readonly share: number };
export const NO_SERIAL_LOAD: SerialShare = { lock: -1, share: 0 };

export function makeThreadLoads(threads: number): SharedArrayBuffer {
  const buffer = new SharedArrayBuffer((1 + threads) * ROW * 8);
  new ThreadLoads(buffer).threads = Array.from({ length: threads }, (_, thread) => thread);
  return buffer;
}

export class ThreadLoads {
  private readonly f64: Float64Array;
  private readonly i32: Int32Array;

  constructor(buffer: SharedArrayBuffer) {
    this.f64 = new Float64Array(buffer);
    this.i32 = new Int32Array(buffer);
  }

  /** How many threads run. */
  get running(): number {
    return this.i32[RUNNING]!;
  }

  /** All threads below this number run. */
  get contiguous(): number {
    return this.i32[CONTIGUOUS]!;
  }

  /** The numbers of the running threads, in ascending order. */
  get threads(): number[] {
    const threads: number[] = [];
    for (let at = ROW; at < this.f64.length; at += ROW)
      if (this.f64[at + IS_RUNNING] !== 0) threads.push(at / ROW - 1);
    return threads;
  }

  set threads(threads: readonly number[]) {
    for (let at = ROW; at < this.f64.length; at += ROW)
      this.f64[at + IS_RUNNING] = Number(threads.includes(at / ROW - 1));
    let contiguous = 0;
    while (threads.includes(contiguous)) contiguous++;
    Atomics.store(this.i32, CONTIGUOUS, contiguous);
    Atomics.store(this.i32, RUNNING, threads.length);
  }

  /** `load` is the busy share of the time since the last report. The next one is due at `dueMs`. */
  report(thread: number, load: number, dueMs: number, isDozing: boolean): void {
    const at = (1 + thread) * ROW;
    this.f64[at + LOAD] = load;
    this.f64[at + DUE_MS] = dueMs;
    this.f64[at + DOZING] = Number(isDozing);
  }

  postponeReport(thread: number, ms: number): void {
    this.f64[(1 + thread) * ROW + DUE_MS]! += ms;
  }

  reportSerial(thread: number, { lock, share }: SerialShare): void {
    this.f64[(1 + thread) * ROW + SERIAL_LOCK] = lock;
    this.f64[(1 + thread) * ROW + SERIAL_SHARE] = share;
  }

  serialOf(thread: number): SerialShare {
    const at = (1 + thread) * ROW;
    return { lock: this.f64[at + SERIAL_LOCK]!, share: this.f64[at + SERIAL_SHARE]! };
  }

  /** See `server/threads/housekeeping/pacer.ts`. */
  isDozing(thread: number): boolean {
    return this.f64[(1 + thread) * ROW + DOZING] !== 0;
  }

  get areAllDozing(): boolean {
    return this.threads.every((thread) => this.isDozing(thread));
  }

  isStuck(thread: number, nowMs: number): boolean {
    return nowMs > this.f64[(1 + thread) * ROW + DUE_MS]! + STUCK_MS;
  }

  /** From 0 to 1. */
  of(thread: number, nowMs: number): number {
    return this.isStuck(thread, nowMs) ? 1 : this.f64[(1 + thread) * ROW + LOAD]!;
  }
}
