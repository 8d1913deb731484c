/** The wait between a follower's attempts to connect. */
import type { Config } from "../config/config.ts";

const REFUSED_MS_MIN = 10_000;
const REFUSED_MS_MAX = 600_000;

function doubled(ms: number, leastMs: number, mostMs: number): number {
  return Math.min(Math.max(2 * ms, leastMs), mostMs);
}

export class Backoff {
  waitMs = 0;
  private readonly config: Config;
  /** The last wait caused by unsupported data. Other failures in between do not reset it. */
  private refusedMs = 0;

  constructor(config: Config) {
    this.config = config;
  }

  /** Clears the wait. Call when the link works, or its source has changed. */
  reset(): void {
    this.waitMs = 0;
    this.refusedMs = 0;
  }

  failed(): void {
    const leastMs = this.config.number("repl-reconnect-min-ms");
    this.waitMs = doubled(this.waitMs, leastMs, this.config.number("repl-reconnect-max-ms"));
  }

  /** Waits the maximum, since the next attempt costs the source a full copy. */
  failedCopy(): void {
    this.waitMs = this.config.number("repl-reconnect-max-ms");
  }

  /**
   * Waits much longer: every copy fails until an operator removes the source's unsupported data.
   */
  refusedCopy(): void {
    this.refusedMs = doubled(this.refusedMs, REFUSED_MS_MIN, REFUSED_MS_MAX);
    this.waitMs = this.refusedMs;
  }
}
