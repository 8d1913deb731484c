/**
 * A barrier orders background work against commands by taking every shard lock. It takes the script
 * locks too, since a running script may hold no shard yet and still write later.
 */
import type { StoreContext } from "../../keyspace/context.ts";
import type { DispatchLocks } from "./shard-locks.ts";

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

/** Retries from the event loop while another thread holds a lock. */
export function yieldingBarrier(
  store: StoreContext,
  locks: DispatchLocks,
  soon: (run: () => void) => void,
): Barrier {
  const locked: Locked = (run, after) => {
    wantEverything(locks);
    if (locks.acquire() >= 0) soon(() => locked(run, after));
    else runAndRelease(store, locks, run, after);
  };
  return barrierOf(locked);
}

/** Waits for the locks, so every callback has run when the call returns. */
export function blockingBarrier(store: StoreContext, locks: DispatchLocks): Barrier {
  return barrierOf((run, after) => {
    wantEverything(locks);
    while (locks.acquire() >= 0) {
      // Each attempt waits for a while.
    }
    runAndRelease(store, locks, run, after);
  });
}

function wantEverything(locks: DispatchLocks): void {
  locks.wantNone();
  locks.wantAllScripts();
  locks.wantAll();
}

function runAndRelease(
  store: StoreContext,
  locks: DispatchLocks,
  run: () => void,
  after: () => void,
): void {
  store.heap.pool.sync();
  run();
  locks.release();
  after();
}

function barrierOf(locked: Locked): Barrier {
  return { locked, afterInFlightWrites: (next) => locked(() => {}, next) };
}
