/**
 * Keys that one thread's clients have written to a replica. No primary expires them, so the thread
 * checks them in turn, and forgets those that are gone or have no expiry.
 */
import type { Args } from "../../base/args.ts";
import type { ShardLocks } from "../flush.ts";
import type { OwnWrites } from "../hooks.ts";
import type { Store } from "../store.ts";
import { dueTime } from "./expiry.ts";

/** The most keys checked in one slice, and elements removed under one lock. */
const SLICE = 512;

type OwnKey = { readonly database: number; readonly args: Args };

export class OwnKeys implements OwnWrites {
  private readonly store: Store;
  private readonly locks: ShardLocks;
  /** The tracked keys, in the order in which they will be checked. */
  private readonly keys: Map<string, OwnKey> = new Map();
  /**
   * The backlog of checks. Each new key adds two, so that keys without an expiry leave `keys`
   * faster than clients add them.
   */
  private owedLooks = 0;

  constructor(store: Store, locks: ShardLocks) {
    this.locks = locks;
    this.store = store;
  }

  get count(): number {
    return this.keys.size;
  }

  written(database: number, args: Args, i: number): void {
    const name = `${database} ${args.text(i)}`;
    if (this.keys.has(name)) return;
    this.keys.set(name, { database, args: args.keep(i) });
    this.owedLooks += 2;
  }

  /** Checks some keys and removes the expired ones. True if more must be checked now. */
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

  /** Removes the key or its elements if expired. Returns true if the key must be checked again. */
  private poll({ args, database }: OwnKey): boolean {
    const db = this.store.databases[database]!;
    const p = db.find(args, 1);
    // With stale settings, `find` hides an expired key without removing it, so keep tracking it.
    if (p === 0) return this.store.hidesExpired;
    if (dueTime(db, p) === 0) return false;
    db.expireElements(p, args.slot[1]!, SLICE);
    return true;
  }
}
