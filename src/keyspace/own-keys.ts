/**
 * Keys that the clients of one thread have written to a replica. No primary will say when these
 * expire, so the thread looks at them in turn and forgets those that are gone or never expire.
 */
import type { Args } from "../base/args.ts";
import type { OwnWrites } from "./context.ts";
import { dueTime } from "./expiry.ts";
import type { ShardLocks } from "./flush.ts";
import type { Store } from "./store.ts";

/** Keys looked at in one slice, and elements of a value removed under one lock. */
const SLICE = 512;

type OwnKey = { readonly database: number; readonly args: Args };

export class OwnKeys implements OwnWrites {
  private readonly store: Store;
  private readonly locks: ShardLocks;
  /** In the order in which they are looked at. */
  private readonly keys: Map<string, OwnKey> = new Map();
  /** Two looks for each new key keep the list as short as what really expires. */
  private owedLooks = 0;

  constructor(store: Store, locks: ShardLocks) {
    this.locks = locks;
    this.store = store;
  }

  written(database: number, args: Args, i: number): void {
    const name = `${database} ${args.text(i)}`;
    if (this.keys.has(name)) return;
    this.keys.set(name, { database, args: args.keep(i) });
    this.owedLooks += 2;
  }

  /** Removes what is due of some keys. True if more must be looked at now. */
  expireSlice(): boolean {
    const { keys, locks, store } = this;
    const { isHiding } = store;
    let left = Math.min(keys.size, SLICE);
    this.owedLooks = Math.max(this.owedLooks - SLICE, 0);
    store.isHiding = false;
    for (const [name, key] of keys) {
      if (left-- === 0) break;
      let mayExpire = true;
      locks.tryShard(store.shardOf(key.args.slot[1]!), () => {
        mayExpire = this.poll(key);
      });
      keys.delete(name);
      if (mayExpire) keys.set(name, key);
    }
    store.isHiding = isHiding;
    return this.owedLooks > 0;
  }

  /** True if something of the key is left that may expire. */
  private poll({ args, database }: OwnKey): boolean {
    const db = this.store.databases[database]!;
    const p = db.find(args, 1);
    // A thread that is behind with its settings only hides an expired key.
    if (p === 0) return this.store.hidesExpired;
    if (dueTime(db, p) === 0) return false;
    db.expireElements(p, args.slot[1]!, SLICE);
    return true;
  }
}
