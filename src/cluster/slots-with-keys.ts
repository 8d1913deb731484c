/** Finds the slots in which this node has keys, without taking a lock on the main thread. */
import { SLOTS } from "../limits.ts";
import type { ClusterThreads } from "../server/threads/control/cluster-rpc.ts";

/** Slots queried at a time. Must divide the number of slots. */
const BATCH = 256;

export function findSlotsWithKeys(threads: ClusterThreads, done: (slots: number[]) => void): void {
  const found: number[] = [];
  const countFrom = (first: number): void => {
    const end = first + BATCH;
    let left = BATCH;
    for (let slot = first; slot < end; slot++) {
      threads.run({ kind: "count", first: slot, end: slot + 1 }, (keys) => {
        if (keys > 0) found.push(slot);
        if (--left > 0) return;
        if (end < SLOTS) countFrom(end);
        else done(found);
      });
    }
  };
  countFrom(0);
}
