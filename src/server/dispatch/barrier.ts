/**
 * Orders background work against commands. A script may hold no shard yet and write later, so the
 * locks of scripts are taken together with the shards.
 */
import type { StoreContext } from "../../keyspace/context.ts";
import type { DispatchLocks } from "./shard-locks.ts";

export type BarrierParts = {
  readonly store: StoreContext;
  readonly locks: DispatchLocks;
  /** Wait for the locks instead of returning to the event loop. */
  readonly isBlocking: boolean;
  soon(run: () => void): void;
};

/** Calls `run` while no command or script runs on any thread, and `after` once they can again. */
export type Locked = (run: () => void, after: () => void) => void;

export type Barrier = {
  readonly locked: Locked;
  /**
   * Calls `next` once every command and script that has started is finished. Writes that start
   * later see everything that was published to the control log before this call.
   */
  afterInFlightWrites(next: () => void): void;
};

export function barrier({ isBlocking, locks, soon, store }: BarrierParts): Barrier {
  const locked: Locked = (run, after) => {
    locks.wantNone();
    locks.wantAllScripts();
    locks.wantAll();
    while (locks.acquire() >= 0) {
      if (isBlocking) continue;
      soon(() => locked(run, after));
      return;
    }
    store.heap.pool.sync();
    run();
    locks.release();
    after();
  };
  return { locked, afterInFlightWrites: (next) => locked(() => {}, next) };
}
