/** A time on two clocks: the monotonic one stands still while the machine sleeps. */
import { realTime, unixMs } from "../../env/real-time.ts";

let turn: Moment | null = null;

export class Moment {
  readonly monotonicMs: number = realTime.nowMs();
  readonly wallMs: number = unixMs();

  /** No later than now. The calls of a turn share it, which saves its memory and the clocks. */
  static ofTurn(): Moment {
    if (turn === null) void Promise.resolve().then(() => (turn = null));
    return (turn ??= new Moment());
  }

  msSince(earlier: Moment): number {
    return Math.max(this.monotonicMs - earlier.monotonicMs, this.wallMs - earlier.wallMs);
  }

  isAfter(other: Moment): boolean {
    return this.monotonicMs > other.monotonicMs;
  }
}
