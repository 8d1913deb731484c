/**
 * Counts the values that have elements with an expiry. No counter is kept, so large shards are
 * sampled, and the estimate for a large database is kept while little changes.
 */
import { H_FLUSHES } from "../../memory/layout.ts";
import { randomRecord } from "../../structures/table-samples.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import type { Database } from "../database.ts";
import { NONE_EXPIRE } from "../tables/roots.ts";
import { firstSlotOf, keysOfSlot, lastSlotOf, shownRoot } from "../tables/walk.ts";

/** The approximate sample size. A shard with no more keys than this is counted exactly. */
export const TIMED_SAMPLE_KEYS = 128;

/** An estimate is kept this long, since elements that expire may not count as changes. */
const KEPT_MS = 1000;
/** It is also dropped once this share of the keys may have changed: less than a sample's error. */
const CHANGED_SHARE: number = 1 / 256;

type Estimate = { count: number; unixMs: number; changes: number; flushes: number; slots: string };

const estimates = new WeakMap<Database, Estimate>();

type WithShard = (shard: number, run: () => void) => void;

/** Counts within the database's visible slots, which have `keys` keys. Takes the shards' locks. */
export function timedValuesOf(db: Database, keys: number, withShard: WithShard): number {
  const { store, tables } = db;
  const [first, last] = [store.shardOf(db.firstVisibleSlot), store.shardOf(db.lastVisibleSlot)];
  const timed: number[] = [];
  for (
    let shard = tables.nextShard(first, last);
    shard <= last;
    shard = tables.nextShard(shard + 1, last)
  )
    if (tables.elementExpiry(shard) !== NONE_EXPIRE) timed.push(shard);
  if (timed.length === 0) return 0;
  const now: Estimate = {
    count: 0,
    unixMs: store.clock.unixMs,
    changes: store.stats.sum("dirty"),
    flushes: Atomics.load(store.control, H_FLUSHES),
    slots: `${db.firstVisibleSlot}-${db.lastVisibleSlot}`,
  };
  const isSampled = timed.every((shard) => tables.shardKeys(shard) > TIMED_SAMPLE_KEYS);
  const kept = isSampled ? estimates.get(db) : undefined;
  if (kept !== undefined && stillHolds(kept, now, keys)) return kept.count;
  for (const shard of timed) withShard(shard, () => (now.count += countTimedValues(db, shard)));
  estimates.set(db, now);
  return now.count;
}

function stillHolds(kept: Estimate, now: Estimate, keys: number): boolean {
  return (
    kept.slots === now.slots &&
    kept.flushes === now.flushes &&
    Math.abs(now.unixMs - kept.unixMs) < KEPT_MS &&
    Math.abs(now.changes - kept.changes) < keys * CHANGED_SHARE
  );
}

/** Like `timedValuesOf`, for one locked shard. */
function countTimedValues(db: Database, shard: number): number {
  const { below, table } = db.store;
  const keysPerSample = Math.max(1, db.tables.shardKeys(shard) / TIMED_SAMPLE_KEYS);
  let timed = 0;
  let unsampled = 0;
  const visit = (p: number): void => {
    if (db.elementsDue(p) !== 0) timed++;
  };
  for (let slot = firstSlotOf(db, shard); slot <= lastSlotOf(db, shard); slot++) {
    if (keysPerSample === 1) {
      eachRecord(table, shownRoot(db, slot), visit);
      continue;
    }
    unsampled += keysOfSlot(db, slot);
    for (; unsampled >= keysPerSample; unsampled -= keysPerSample)
      visit(randomRecord(table, db.tables.rootOf(slot), below));
  }
  return Math.round(timed * keysPerSample);
}
