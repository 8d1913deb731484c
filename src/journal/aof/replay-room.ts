/**
 * Makes room in the heap for replayed commands. A load lays out keys in a different order from the
 * server that logged them.
 *
 * - A command that is never refused, such as EXPIRE, may still move a record, and nothing compacts
 *   for it. So the load compacts.
 * - A script may have filled the heap to its last span, where a single command would be refused.
 *   So the load may overdraw the heap, in memory that no client is using yet.
 */
import { SPAN_BYTES } from "../../limits.ts";
import { H_SPANS_USED } from "../../memory/layout.ts";
import type { JournalDeps } from "../log/journal-deps.ts";
import type { ParallelReplay } from "../replay/parallel-replay.ts";
import { REQUESTS_MAX } from "../replay/replay-batch.ts";

/**
 * The heap space to have free before each command. It exceeds what admission control demands,
 * unless the command has a long argument.
 */
const COMMAND_BYTES: number = 2 << 20;
/**
 * The most heap space to require for a batch. A batch cannot compact, and each of its commands may
 * move a record as large as a span.
 */
const BATCH_BYTES_MAX: number = REQUESTS_MAX * SPAN_BYTES;

export class ReplayRoom {
  private readonly parts: JournalDeps;

  constructor(parts: JournalDeps) {
    this.parts = parts;
  }

  /** Called before each command. Returns true while the command must wait for compaction. */
  mustWait(): boolean {
    const { context, dispatcher } = this.parts;
    const { pool } = context.store.heap;
    pool.mayOverdraw = false;
    if (pool.allows(COMMAND_BYTES)) return false;
    if (dispatcher.memory.awaitsBlock(COMMAND_BYTES)) return true;
    pool.mayOverdraw = true;
    return false;
  }

  /** Returns the runner of batches if a whole batch is sure to fit in the heap, else null. */
  parallel(): ParallelReplay | null {
    const { control, heap } = this.parts.context.store;
    const bytes = Math.min(control[H_SPANS_USED]! * SPAN_BYTES, BATCH_BYTES_MAX);
    return heap.pool.allows(bytes) ? this.parts.replay : null;
  }

  release(): void {
    this.parts.context.store.heap.pool.mayOverdraw = false;
  }
}
