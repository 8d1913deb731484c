/** A time on two clocks: the monotonic one stands still while the machine sleeps. */
import { realTime, unixMs } from "../../env/real-time.ts";

export class Moment {
  readonly monotonicMs: number = realTime.nowMs();
  readonly wallMs: number = unixMs();

  msSince(earlier: Moment): number {
    return Math.max(this.monotonicMs - earlier.monotonicMs, this.wallMs - earlier.wallMs);
  }

  isAfter(other: Moment): boolean {
    return this.monotonicMs > other.monotonicMs;
  }
}
