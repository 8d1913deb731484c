/**
 * Locks the keys of a blocked client's request, so that another client's thread can run it.
 *
 * A key whose shard stays busy is left out. That key had nothing for the client when its shard was
 * last free, or the client would have been served then. So the request takes effect just before the
 * command that holds the shard.
 */

import type { Args } from "../../base/args.ts";
import { keySlot } from "../../base/crc16.ts";
import type { Database } from "../../keyspace/database.ts";
import type { ReadyKey } from "../../keyspace/watch/waiters.ts";
import { H_SERVING_WAITS, shardRow } from "../../memory/layout.ts";
import { tryAcquire } from "../../memory/lock.ts";
import type { ThreadContext } from "../context.ts";
import type { DispatchLocks } from "./shard-locks.ts";

export class WaiterKeys {
  private readonly context: ThreadContext;
  private readonly locks: DispatchLocks;
  /** The one shard that the serving command has locked, or -1 if it used `locks.acquire`. */
  private held = -1;
  /** The further shards that are locked, in that order. */
  private readonly taken: number[] = [];
  /** A wait for a shard has failed since `begin`. The cause may be a long command. */
  private isOutOfPatience = false;

  constructor(context: ThreadContext, locks: DispatchLocks) {
    this.context = context;
    this.locks = locks;
  }

  begin(held: number): void {
    this.held = held;
    this.isOutOfPatience = false;
  }

  /** How many further shards are locked. Pass it to `releaseFrom`. */
  get mark(): number {
    return this.taken.length;
  }

  releaseFrom(mark: number): void {
    const { taken } = this;
    while (taken.length > mark) this.locks.releaseOne(taken.pop()!);
  }

  /** Locks a shard that serving cannot do without. False if it stays busy. */
  lock(shard: number): boolean {
    return this.isHeld(shard) || (this.locks.acquireSlowly(shard) && this.took(shard));
  }

  /** Computes the slot and hash of the key in argument `i`, and returns its shard. */
  place(args: Args, i: number): number {
    const { store } = this.context;
    args.slot[i] = keySlot(args.buffer, args.start[i]!, args.end[i]!);
    args.hash[i] = store.table.hash(args.view, args.start[i]!, args.end[i]!);
    return store.shardOf(args.slot[i]!);
  }

  /**
   * Locks the `count` keys from argument `first`, and returns how many can be used. Those come
   * first afterwards, in their order. With `hasIds`, each key's ID moves with it.
   */
  lockAll(ready: ReadyKey, args: Args, first: number, count: number, hasIds: boolean): number {
    if (count === 1) {
      args.slot[first] = ready.args.slot[1]!;
      args.hash[first] = ready.args.hash[1]!;
      return 1;
    }
    const db = this.context.store.databases[ready.database]!;
    let next = first;
    for (let i = first; i < first + count; i++) {
      if (!this.lockIfSoonFree(this.place(args, i)) || this.hasMigrated(db, ready, args, i))
        continue;
      swap(args, i, next);
      if (hasIds) swap(args, i + count, next + count);
      next++;
    }
    return next - first;
  }

  /** Whether a key other than the ready one is missing from a migrating slot. */
  private hasMigrated(db: Database, ready: ReadyKey, args: Args, i: number): boolean {
    if (this.context.cluster?.isOpen(args.slot[i]!) !== true) return false;
    return db.peek(args, i) === 0 && args.text(i) !== ready.args.text(1);
  }

  private isHeld(shard: number): boolean {
    return shard === this.held || this.locks.holds(shard) || this.taken.includes(shard);
  }

  /** Only one thread at a time waits here, since two might wait for each other's shards. */
  private lockIfSoonFree(shard: number): boolean {
    const { store, thread } = this.context;
    const { control } = store;
    if (this.isHeld(shard)) return true;
    if (tryAcquire(control, shardRow(shard), thread)) return this.took(shard);
    if (this.isOutOfPatience || Atomics.exchange(control, H_SERVING_WAITS, 1) !== 0) return false;
    this.isOutOfPatience = !this.lock(shard);
    Atomics.store(control, H_SERVING_WAITS, 0);
    return !this.isOutOfPatience;
  }

  private took(shard: number): true {
    const { heap, shardTimes } = this.context.store;
    this.taken.push(shard);
    shardTimes.join(shard);
    heap.pool.sync();
    return true;
  }
}

function swap({ start, end, slot, hash }: Args, i: number, j: number): void {
  if (i === j) return;
  for (const words of [start, end, slot, hash]) [words[i], words[j]] = [words[j]!, words[i]!];
}
