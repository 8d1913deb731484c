/** The keyspace's calls to the search indexes, which cover database 0. The shard is locked. */
import type { ByteRange } from "../../base/byte-range.ts";
import {
  H_INDEX_GARBAGE,
  S_INDEX_EPOCH,
  S_INDEX_GARBAGE,
  S_INDEXES_DUE,
  S_INTEREST,
  shardRow,
} from "../../memory/layout.ts";

/** Bit of S_INTEREST: the shard has an index. */
export const INDEXED: number = 1 << 4;

/**
 * How a key changed. "expiry" means that only the TTL of the key or of its fields changed.
 * "removal" is reported while the key still exists.
 */
export type KeyChange = "write" | "expiry" | "removal";

const EXPIRY_EVENTS: ReadonlySet<string> = new Set(["expire", "persist", "hexpire", "hpersist"]);

/** Classifies a change by its key events. */
export function changeOf(event: string, also: string): KeyChange {
  return also === "" && EXPIRY_EVENTS.has(event) ? "expiry" : "write";
}

export type IndexHooks = {
  changed(shard: number, key: ByteRange, change: KeyChange): void;
  /** Drops all indexes, with all shards locked. Returns false if there were none. */
  dropAll(): boolean;
  /** Frees about `limit` blocks of discarded indexes. True if none is left in the shard. */
  freeDiscarded(shard: number, limit: number): boolean;
  eachBlock(shard: number, visit: (block: number) => void): void;
  forgetViews(): void;
};

/** Schedules a rebuild of the shard's indexes, since keys are about to change wholesale. */
export function outdateIndexes(control: Int32Array, shard: number): void {
  const row = shardRow(shard);
  if ((control[row + S_INTEREST]! & INDEXED) === 0) return;
  control[row + S_INDEX_EPOCH]!++;
  markIndexesDue(control, shard);
}

/** An index of the shard may have to be built or freed. */
export function markIndexesDue(control: Int32Array, shard: number): void {
  const row = shardRow(shard);
  control[row + S_INDEXES_DUE] = 1;
  if ((control[row + S_INTEREST]! & INDEXED) !== 0) setIndexGarbage(control, shard, 1);
}

export function setIndexGarbage(control: Int32Array, shard: number, value: 0 | 1): void {
  const before = Atomics.exchange(control, shardRow(shard) + S_INDEX_GARBAGE, value);
  if (before !== value) Atomics.add(control, H_INDEX_GARBAGE, value - before);
}
