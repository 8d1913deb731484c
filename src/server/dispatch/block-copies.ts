/** The dispatcher's part in copying a big string: see `keyspace/values/big-string-copy.ts`. */

import type { ShardLocks } from "../../keyspace/flush.ts";
import type { Store } from "../../keyspace/store.ts";
import { LATER } from "../../protocol/parser.ts";
import type { MemoryGate } from "./memory-gate.ts";
import { DONE, type Outcome, PARKED } from "./outcome.ts";

/**
 * Makes each copy that a command requests, then reruns the command through `again`. The handler has
 * returned, so compaction may move blocks to make room. `held` is null unless a script or
 * transaction keeps its locks meanwhile.
 */
export function runWithCopies(
  { blockCopy: copy, heap }: Store,
  memory: MemoryGate,
  held: ShardLocks | null,
  again: () => Outcome,
): Outcome {
  let outcome = DONE;
  while (copy.isWanted) {
    if (memory.makeRoomForBlock(copy.wantedBytes, held) === LATER) {
      copy.finish();
      return PARKED;
    }
    copy.make();
    if (held !== null && copy.block !== 0) heap.work.copied(copy.wantedBytes);
    outcome = again();
  }
  // If the command must be retried, as after a busy lock, keep its copy for the retry.
  if (outcome === DONE || copy.block === 0) copy.finish();
  return outcome;
}
