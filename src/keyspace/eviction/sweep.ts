/**
 * Removes expired keys, in any shard, before a live key is evicted.
 *
 * A thread that needs memory drives the expiry walk through every shard, a slice at a time, and
 * skips a shard that any thread has just swept. Rounds are at least FRESH_MS apart, and far enough
 * apart to take less than a fiftieth of the time.
 */
import { expireSlice, isSwept } from "../expiry/expiry.ts";
import type { ShardLocks } from "../flush.ts";
import type { Store } from "../store.ts";

/** A shard that was swept this recently is not swept again. */
export const FRESH_MS = 100;
const COST_SHARE = 50;
/** Most records that one slice removes. */
const SLICE_RECORDS = 64;

export class ExpirySweep {
  private readonly store: Store;
  private readonly locks: ShardLocks;
  /** Shards of the round that are still to be swept; 0 between rounds. */
  private shardsLeft = 0;
  private shard = 0;
  private nextRoundMs = 0;
  private pauseMs = 0;
  private spentMs = 0;
  /** The earliest time at which `force` may run again, on the monotonic clock. */
  private nextForcedMs = 0;
  private removed = 0;
  private readonly slice: () => void;

  constructor(store: Store, locks: ShardLocks) {
    this.store = store;
    this.locks = locks;
    this.slice = () => {
      this.removed += expireSlice(store, this.shard, SLICE_RECORDS, true);
    };
  }

  /** True while there is nothing to do. */
  get isDone(): boolean {
    if (this.shardsLeft !== 0) return false;
    const left = this.nextRoundMs - this.store.clock.unixMs;
    // A clock that was set back must not lengthen the pause.
    return left > 0 && left <= this.pauseMs;
  }

  /** One step: skips the swept shards, and continues the walk in the next one. */
  step(): void {
    const { clock } = this.store;
    const began = clock.monotonicMs();
    if (this.shardsLeft === 0) this.begin();
    while (this.shardsLeft > 0) {
      if (!isSwept(this.store, this.shard, FRESH_MS)) {
        const got = this.locks.tryShard(this.shard, this.slice);
        // Move on from a locked shard, although it may still have expired keys.
        if (!got || isSwept(this.store, this.shard, FRESH_MS)) this.next();
        break;
      }
      this.next();
    }
    this.spentMs += clock.monotonicMs() - began;
    if (this.shardsLeft === 0) this.end();
  }

  /**
   * Runs a whole round at once, however recent the last round is. Returns true if it removed
   * anything. Rounds that find nothing take at most a fifth of the time.
   */
  force(): boolean {
    const { store } = this;
    const { clock } = store;
    const began = clock.monotonicMs();
    if (began < this.nextForcedMs) return false;
    clock.refresh();
    this.removed = 0;
    for (this.shard = 0; this.shard < store.shards; this.shard++) this.sweepShard();
    this.shard = 0;
    if (this.removed === 0) this.nextForcedMs = began + 5 * (clock.monotonicMs() - began);
    return this.removed > 0;
  }

  private sweepShard(): void {
    const { shard, store } = this;
    if (store.databases.every(({ tables }) => tables.shardKeys(shard) === 0)) return;
    const now = (): number => Math.max(store.clock.unixMs, store.shardTimes.of(shard));
    let since = now();
    while (this.locks.tryShard(shard, this.slice)) {
      since = Math.min(since, now());
      if (isSwept(store, shard, Math.floor(now()) - Math.floor(since) + 1)) return;
    }
  }

  private begin(): void {
    this.shardsLeft = this.store.shards;
    this.spentMs = 0;
    // Threads begin at different shards, so that they share the work.
    this.shard = this.store.random.below(this.store.shards);
  }

  private next(): void {
    this.shardsLeft--;
    this.shard = (this.shard + 1) % this.store.shards;
  }

  private end(): void {
    this.pauseMs = Math.max(FRESH_MS, this.spentMs * COST_SHARE);
    this.nextRoundMs = this.store.clock.unixMs + this.pauseMs;
  }
}
