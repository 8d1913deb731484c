/** For INFO: how long the memory in use has been above `maxmemory`. All threads share the times. */
import type { Store } from "../../keyspace/store.ts";
import { H_EXCEEDED } from "../../memory/layout.ts";
import { statIndex } from "../../observe/counters.ts";

/**
 * Indexes of two times in Unix milliseconds: when the limit was first exceeded, and when the
 * counter was last updated. Both are 0 while memory is within the limit.
 */
const SINCE = 0;
const COUNTED = 1;

const EXCEEDED_MS = statIndex("eviction_exceeded_ms");

export class ExceededTime {
  private readonly store: Store;
  private readonly times: BigInt64Array;

  constructor(store: Store) {
    this.store = store;
    this.times = new BigInt64Array(store.control.buffer, H_EXCEEDED * 4, 2);
  }

  currentMs(): number {
    const since = Atomics.load(this.times, SINCE);
    return since === 0n ? 0 : Math.max(0, Number(this.now() - since));
  }

  /** The total time over the limit. Updates the counter first, so no later reading is lower. */
  totalMs(): number {
    this.count();
    return this.store.stats.sum("eviction_exceeded_ms");
  }

  reset(): void {
    Atomics.store(this.times, COUNTED, 0n);
    Atomics.store(this.times, SINCE, 0n);
  }

  note(isExceeded: boolean): void {
    const { times } = this;
    if (!isExceeded && times[SINCE] === 0n && times[COUNTED] === 0n) return;
    this.count();
    if (!isExceeded) {
      this.reset();
      return;
    }
    Atomics.compareExchange(times, SINCE, 0n, this.now());
    Atomics.compareExchange(times, COUNTED, 0n, this.now());
  }

  private count(): void {
    const from = Atomics.load(this.times, COUNTED);
    const now = this.now();
    if (from === 0n || now <= from) return;
    if (Atomics.compareExchange(this.times, COUNTED, from, now) === from)
      this.store.stats.add(EXCEEDED_MS, Number(now - from));
  }

  private now(): bigint {
    return BigInt(Math.floor(this.store.clock.unixMs));
  }
}
