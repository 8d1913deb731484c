/** Estimates how many cores the server's own threads leave to background work. */
import type { ThreadContext } from "../../server/context.ts";

/** The minimum length of a sample, in housekeeping ticks. Threads report their load once a tick. */
const TICKS_PER_SAMPLE = 2;
/** A core counts as spare if no more than this part of it is in use. */
const USED_MAX = 0.25;

export class SpareCores {
  private readonly context: ThreadContext;
  private cores = 0;
  private sinceMs: number;
  private activeUsec: number;

  constructor(context: ThreadContext) {
    this.context = context;
    this.sinceMs = context.store.clock.monotonicMs();
    this.activeUsec = context.stats.sum("eventloop_usec");
  }

  /** 0 until the first sample is complete. */
  count(): number {
    const { config, stats, store } = this.context;
    const ms = store.clock.monotonicMs() - this.sinceMs;
    if (ms < (TICKS_PER_SAMPLE * 1000) / config.hz) return this.cores;
    const activeUsec = stats.sum("eventloop_usec");
    // CONFIG RESETSTAT may have reset the total.
    const used = Math.max(activeUsec - this.activeUsec, 0) / 1000 / ms;
    this.cores = Math.floor(config.host.parallelism - used + USED_MAX);
    this.sinceMs += ms;
    this.activeUsec = activeUsec;
    return this.cores;
  }
}
