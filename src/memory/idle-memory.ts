/**
 * Returns the RAM of free spans to the system, but only once they have stayed free for a while. So
 * a brief drop in memory use causes no page faults afterwards.
 */
import type { ChunkPool } from "./pool.ts";

const DELAY_MS = 10_000;
/** Free spans that keep their RAM. */
const SPARE_SPANS = 128;
const SPANS_PER_STEP = 64;

export class IdleMemory {
  private readonly pool: ChunkPool;
  /** The end of the current period, and the fewest idle spans that were seen in it. */
  private periodEndMs = Number.NEGATIVE_INFINITY;
  private fewest = 0;
  /** Spans that were idle throughout the last period, and are not discarded yet. */
  private due = 0;

  constructor(pool: ChunkPool) {
    this.pool = pool;
  }

  /** Call many times a second. Returns true if more spans are waiting to be discarded. */
  step(nowMs: number): boolean {
    const idle = this.pool.idleSpans() - SPARE_SPANS;
    this.fewest = Math.min(this.fewest, idle);
    if (nowMs >= this.periodEndMs) {
      this.periodEndMs = nowMs + DELAY_MS;
      this.due = this.fewest;
      this.fewest = idle;
    }
    const spans = Math.min(this.due, idle, SPANS_PER_STEP);
    const done = spans > 0 ? this.pool.discard(spans) : 0;
    this.due = done === 0 ? 0 : this.due - done;
    return this.due > 0;
  }
}
