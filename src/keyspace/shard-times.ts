/** The time of each shard's latest command, which keeps the threads' clocks in agreement. */
import type { Clock } from "../env/env.ts";
import { S_TIME_LOW, shardRow } from "../memory/layout.ts";

/** If the system clock steps back by up to this much, the shards' time stands still instead. */
export const SET_BACK_MS = 1000;

type TimedStore = {
  readonly clock: Clock;
  readonly control: Int32Array;
  readonly now: number;
  setTime(unixMs: number): void;
};

export class ShardTimes {
  /** SET_BACK_MS, or 0 for a test's clock, which has one reader and steps back only on purpose. */
  readonly setBackMs: number;
  private readonly store: TimedStore;
  private readonly clock: Clock;
  private readonly times: Float64Array;

  constructor(store: TimedStore) {
    this.store = store;
    this.clock = store.clock;
    this.setBackMs = store.clock.hasFakeWallClock ? 0 : SET_BACK_MS;
    this.times = new Float64Array(store.control.buffer);
  }

  /**
   * Sets the time of a command under this shard's lock. The time is no earlier than that of the
   * shard's latest command, so a key that has expired on one thread has expired on all. But if the
   * system clock was set back by more than `setBackMs`, the time goes back too. Otherwise no new
   * key would expire until the clock had caught up.
   */
  enter(shard: number): void {
    const { clock, store } = this;
    const at = (shardRow(shard) + S_TIME_LOW) >> 1;
    const latest = this.times[at]!;
    if (latest === store.now && latest === clock.unixMs) return;
    if (clock.unixMs >= latest || this.isSetBack(latest)) {
      this.times[at] = clock.unixMs;
      if (store.now !== clock.unixMs) store.setTime(clock.unixMs);
    } else if (store.now !== latest) {
      store.setTime(latest);
    }
  }

  /**
   * Like `enter`, for a command that holds the first `count` shards of `list`. All of them get the
   * same time.
   */
  enterAll(list: Int32Array, count: number): void {
    const { clock, store } = this;
    let time = clock.unixMs;
    for (let n = 0; n < count; n++) time = Math.max(time, this.of(list[n]!));
    if (this.isSetBack(time)) time = clock.unixMs;
    for (let n = 0; n < count; n++) {
      this.times[(shardRow(list[n]!) + S_TIME_LOW) >> 1] = time;
    }
    if (store.now !== time) store.setTime(time);
  }

  /** Advances a shard's time to that of the running script, which has just locked the shard. */
  join(shard: number): void {
    const { store } = this;
    const at = (shardRow(shard) + S_TIME_LOW) >> 1;
    if (this.times[at]! < store.now) this.times[at] = store.now;
  }

  /** Whether the system clock is more than `setBackMs` behind `seenMs`, a time read earlier. */
  private isSetBack(seenMs: number): boolean {
    const { clock } = this;
    if (seenMs - clock.unixMs <= this.setBackMs) return false;
    // Read the clock again: after a long command, this thread's reading may just be old.
    clock.refresh();
    return seenMs - clock.unixMs > this.setBackMs;
  }

  /** Time of the latest command in a shard. */
  of(shard: number): number {
    return this.times[(shardRow(shard) + S_TIME_LOW) >> 1]!;
  }
}
