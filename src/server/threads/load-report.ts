/** Reports a thread's load to the main thread: see `observe/thread-loads.ts`. */
import type { ThreadLoads } from "../../observe/thread-loads.ts";
import { SAMPLE_MS } from "./scaler.ts";

export class LoadReport {
  private readonly loads: ThreadLoads;
  private readonly thread: number;
  private atMs: number;
  private activeMs: number;

  /** `activeMs` is the time for which the thread's event loop has not waited. */
  constructor(loads: ThreadLoads, thread: number, nowMs: number, activeMs: number) {
    this.loads = loads;
    this.thread = thread;
    this.atMs = nowMs;
    this.activeMs = activeMs;
    loads.report(thread, 0, nowMs + SAMPLE_MS);
  }

  /** Reports if at least half of the interval is over. Returns when the next report is due. */
  update(nowMs: number, activeMs: number): number {
    const ms = nowMs - this.atMs;
    if (ms < SAMPLE_MS / 2) return SAMPLE_MS - ms;
    const load = Math.min(1, (activeMs - this.activeMs) / ms);
    this.loads.report(this.thread, load, nowMs + SAMPLE_MS);
    this.atMs = nowMs;
    this.activeMs = activeMs;
    return SAMPLE_MS;
  }
}
