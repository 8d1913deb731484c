/** Deletes many keys without blocking clients for long. */

import type { Database } from "../keyspace/database.ts";
import type { ShardLocks } from "../keyspace/flush.ts";
import type { KeyChoice } from "../keyspace/key-choice.ts";
import type { Store } from "../keyspace/store.ts";
import { SLOTS } from "../limits.ts";
import { HASH_END, scanUnordered } from "../structures/table-walks.ts";

/** A lock ends with the segment that reaches this many keys, and so does a turn. */
const KEYS_PER_LOCK = 64;
const KEYS_PER_TURN = 512;
/** A segment with more record bytes than this is deleted in several steps. */
const BYTES_PER_SCAN = 1 << 16;
const LOCKS_PER_TURN = 16;
const RETRY_MS = 1;

export type DropHost = {
  readonly locks: ShardLocks;
  soon(run: () => void): void;
  after(ms: number, run: () => void): void;
};

/**
 * Deletes the chosen keys, a few per lock, and logs the deletions. No matching keys may be added
 * meanwhile.
 */
export function dropKeys(store: Store, choice: KeyChoice, host: DropHost, done: () => void): void {
  const { first, end } = choice.bounds ?? { first: 0, end: SLOTS };
  let [index, slot, hash] = [0, first, 0];
  let metInTurn = 0;
  const dropSome = (): void => {
    const db = store.databases[index]!;
    const stop = Math.min(store.firstSlot(store.shardOf(slot) + 1), end);
    if (!db.tables.attach()) slot = SLOTS;
    for (let met = 0; slot < stop && met < KEYS_PER_LOCK;) {
      const found: number[] = [];
      const root = choice.hasSlot(slot) ? db.tables.rootOf(slot) : 0;
      hash = scanUnordered(store.table, root, hash, BYTES_PER_SCAN, (p) => found.push(p));
      for (const p of found) if (isNamed(choice, db, p)) db.drop(p, slot);
      met += found.length;
      metInTurn += found.length;
      if (hash >= HASH_END) [slot, hash] = [slot + 1, 0];
    }
  };
  const turn = (): void => {
    metInTurn = 0;
    for (let n = 0; n < LOCKS_PER_TURN && metInTurn < KEYS_PER_TURN; n++) {
      if (!store.databases[index]!.tables.attach()) slot = SLOTS;
      while (slot < end && !choice.hasSlot(slot)) slot++;
      if (slot >= end) {
        [index, slot, hash] = [index + 1, first, 0];
        if (index < store.databases.length) continue;
        done();
        return;
      }
      if (host.locks.tryShard(store.shardOf(slot), dropSome)) continue;
      host.after(RETRY_MS, turn);
      return;
    }
    host.soon(turn);
  };
  turn();
}

function isNamed(choice: KeyChoice, db: Database, p: number): boolean {
  const start = db.keyAt(p);
  return choice.hasName(db.bytesOf(p), start, start + db.keyLength(p));
}
