/**
 * Lets the main thread update a few slots in the slot table itself, if their shard's lock is free.
 * Resharding does this on every node for each slot, and a round trip to the first thread would cost
 * more than all the rest of CLUSTER SETSLOT.
 *
 * The update must not overtake earlier RPC calls to the first thread: see `ShardJobs`.
 */
import { SLOTS } from "../../../limits.ts";
import { wakeEach } from "../../../memory/doorbell.ts";
import { H_SHARDS, shardRow } from "../../../memory/layout.ts";
import { release, tryAcquire } from "../../../memory/lock.ts";
import { setSlotRows } from "../../../topology/cluster-map.ts";
import type { ShardJob } from "../shard-jobs.ts";
import type { SharedState } from "../shared-state.ts";

/** False if the job is left to the first thread. */
export function setRowsDirectly(
  shared: Pick<SharedState, "control" | "slots" | "threads">,
  job: ShardJob,
  wake: (thread: number) => void,
): boolean {
  // A server with only one thread locks without atomics, so the main thread must not take its
  // locks.
  if (job.kind !== "rows" || job.rows.length !== 1 || shared.threads === 1) return false;
  const control = new Int32Array(shared.control);
  const { end, first, row } = job.rows[0]!;
  const shardOf = (slot: number): number => Math.floor((slot * control[H_SHARDS]!) / SLOTS);
  const line = shardRow(shardOf(first));
  if (shardOf(end - 1) !== shardOf(first) || !tryAcquire(control, line, shared.threads))
    return false;
  setSlotRows(new Int32Array(shared.slots), control, first, end, row);
  wakeEach(release(control, line), shared.threads, wake);
  return true;
}
