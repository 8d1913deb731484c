/** The keyspace's calls to the search indexes, which cover database 0. The shard is locked. */
import type { ByteRange } from "../base/byte-range.ts";
import {
  H_INDEX_GARBAGE,
  S_INDEX_EPOCH,
  S_INDEX_GARBAGE,
  S_INDEXES_DUE,
  S_INTEREST,
  shardRow,
} from "../memory/layout.ts";

/** Bit of S_INTEREST: the shard has an index. */
export const INDEXED: number = 1 << 4;

export type IndexHooks = {
  /** The key has changed, or with `isGone` is about to be removed. */
  changed(shard: number, key: ByteRange, isGone: boolean): void;
  /** All shards are locked. False if there was no index. */
  dropAll(): boolean;
  /** Frees about `most` blocks of discarded indexes. True if none is left in the shard. */
  freeDiscarded(shard: number, most: number): boolean;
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
