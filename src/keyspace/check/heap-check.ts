/**
 * The heap checker behind DEBUG HEAP-CHECK: walks everything that points to blocks, then the
 * allocator's own books, and compares. It changes nothing.
 *
 * All shards are locked by the caller. Requests that are being received and replies that are being
 * sent go on: large blocks are made and let go without a shard's lock, so the pool is held still
 * meanwhile.
 */

import type { Database } from "../database.ts";
import { eachGarbage } from "../flush.ts";
import { newHeapCheck } from "./marks.ts";
import { checkPages } from "./pages.ts";
import { checkDatabase, checkGarbage, checkHidden, checkRemoved } from "./tables.ts";

/** Lines of what is wrong, the first hundred; empty when all is sound. */
export function checkHeap(databases: readonly Database[]): string[] {
  const { store } = databases[0]!;
  const check = newHeapCheck(store.heap);
  // The list has a lock that comes before the pool's.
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
