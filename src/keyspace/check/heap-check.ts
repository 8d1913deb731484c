/**
 * The heap checker behind DEBUG HEAP-CHECK. It walks every pointer to a block, then the allocator's
 * own records, and compares the two. It changes nothing.
 *
 * The caller locks all shards. Requests and replies in transit allocate and free large blocks
 * without a shard's lock, so the pool is frozen too.
 */

import type { Database } from "../database.ts";
import { eachGarbage } from "../flush.ts";
import { newHeapCheck } from "./marks.ts";
import { checkPages } from "./pages.ts";
import { checkDatabase, checkGarbage, checkHidden, checkRemoved } from "./tables.ts";

/** The first hundred problems; empty if the heap is sound. */
export function checkHeap(databases: readonly Database[]): string[] {
  const { store } = databases[0]!;
  const check = newHeapCheck(store.heap);
  // Read the garbage list first, since its lock is ordered before the pool's.
  const garbage: number[] = store.kept.tables.retainedBlocks();
  eachGarbage(store, (pointer) => garbage.push(pointer));
  store.heap.pool.frozen(() => {
    for (const db of databases) {
      checkDatabase(check, db);
      checkDatabase(check, db.staged());
    }
    checkGarbage(check, databases[0]!, garbage);
    checkRemoved(check, databases[0]!);
    checkHidden(check, databases[0]!);
    checkPages(check);
  });
  const { lines, count } = check.findings;
  return count > lines.length ? [...lines, `${count - lines.length} more`] : lines;
}
