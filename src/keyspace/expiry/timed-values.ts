/**
 * Counts the values that have elements with an expiry. No counter is kept, so large shards are
 * sampled.
 */
import { randomRecord } from "../../structures/table-samples.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import type { Database } from "../database.ts";
import { firstSlotOf, keysOfSlot, lastSlotOf } from "../tables/walk.ts";

/** The approximate sample size. A shard with no more keys than this is counted exactly. */
export const TIMED_SAMPLE_KEYS = 128;

/** Counts within the database's visible slots, in a locked shard. */
export function countTimedValues(db: Database, shard: number): number {
  const { below, table } = db.store;
  const keysPerSample = Math.max(1, db.tables.shardKeys(shard) / TIMED_SAMPLE_KEYS);
  let timed = 0;
  let unsampled = 0;
  const visit = (p: number): void => {
    if (db.elementsDue(p) !== 0) timed++;
  };
  for (let slot = firstSlotOf(db, shard); slot <= lastSlotOf(db, shard); slot++) {
    if (keysPerSample === 1) {
      eachRecord(table, db.tables.rootOf(slot), visit);
      continue;
    }
    unsampled += keysOfSlot(db, slot);
    for (; unsampled >= keysPerSample; unsampled -= keysPerSample)
      visit(randomRecord(table, db.tables.rootOf(slot), below));
  }
  return Math.round(timed * keysPerSample);
}
