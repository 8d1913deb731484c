/** Writes a store's keys in RDB format. Their shards must be locked. */

import { saveKeyHead, saveRest } from "../../keyspace/snapshot/save-key.ts";
import type { Store } from "../../keyspace/store.ts";
import { UNIT_BYTES } from "../../limits.ts";
import { H_LARGE_UNITS } from "../../memory/layout.ts";
import { writeDatabase } from "../../rdb/file.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { eachRecord } from "../../structures/table-walks.ts";

/**
 * True if the container lacks room for `bytes` plus two copies of the longest string that the heap
 * may hold: one copy for the snapshot, and one in the log for a replica.
 */
export function isShortOfMemory({ budget, clientBulkMax, control }: Store, bytes: number): boolean {
  const largeBytes = (control[H_LARGE_UNITS]! >>> 0) * UNIT_BYTES;
  return !budget.hasSpare(bytes + 2 * Math.min(largeBytes, clientBulkMax));
}

/** Writes all databases, calling `drain` after each step. All shards must be locked. */
export function saveAll(store: Store, to: RdbWriter, drain: () => void): void {
  if (isShortOfMemory(store, 0)) {
    to.borrower = (source, start, end) => {
      for (let at = start; at < end; at += STEP_BYTES) {
        to.raw(source, at, Math.min(at + STEP_BYTES, end));
        drain();
      }
    };
  }
  for (const db of store.databases) {
    let keys = 0;
    let expires = 0;
    for (let shard = 0; shard < store.shards; shard++) {
      keys += db.tables.shardKeys(shard);
      expires += db.tables.shardExpires(shard);
    }
    if (keys === 0) continue;
    writeDatabase(to, db.index, keys, expires);
    for (let slot = 0; slot < 16384; slot++) {
      eachRecord(store.table, db.tables.rootOf(slot), (p) => {
        saveKeyHead(db, p, to);
        saveRest(db, p, to, 0, drain);
      });
    }
  }
}
