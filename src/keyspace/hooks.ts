/** The hooks through which a store notifies other components of its changes. */
import type { Args } from "../base/args.ts";
import type { ViewedRange } from "../base/byte-range.ts";

/** Receives every change; see `Changes.key`. */
export type ChangeListener = {
  changed(
    database: number,
    event: string,
    source: Uint8Array,
    start: number,
    end: number,
    also: string,
  ): void;
  /** Reports a hash field that the next `changed` call affects, for subkey events. */
  field?(source: Uint8Array, start: number, end: number): void;
};

/** Preserves keys for the running snapshot before they change; see kept-values.ts. */
export type Keeping = {
  /** The key in argument `i` is about to be changed, created or removed. */
  keep(database: number, args: Args, i: number): void;
  /** A record that no request names is about to be changed or removed. */
  keepRecord(database: number, slot: number, p: number): void;
  /** All keys in a range of slots are about to be removed. */
  keepAll(database: number, first: number, last: number): void;
  /** Whether a write to the key in argument `i` must wait until the snapshot has made room. */
  mustWait(database: number, args: Args, i: number): boolean;
  /** Whether a record's expiry or eviction must wait until the snapshot has made room. */
  postpones(database: number, slot: number, p: number): boolean;
  readonly tables: {
    /** Two databases are about to be swapped. */
    swap(a: number, b: number): void;
    /** Blocks of roots with flushed tables that the snapshot still needs. */
    retainedBlocks(): number[];
  };
  /** The first block of the old value in a kept key's row; 0 if it has none. */
  blockOf(row: number): number;
  /** In checked mode: throws if a changed key should have been kept, and was not. */
  check(database: number, args: Args, i: number): void;
};

/** Sends invalidations to the threads with tracking clients. */
export type ChangeTracker = {
  /** `isByCommand` is false for a key that expires or is evicted. */
  changed(shard: number, key: ViewedRange, isByCommand: boolean): void;
  /** Any key of these shards may have changed. */
  changedAll(firstShard: number, lastShard: number): void;
  forgetViews(): void;
};

/** Tracks and expires the keys that clients write to a replica: see own-keys.ts. */
export type OwnWrites = {
  readonly count: number;
  written(database: number, args: Args, i: number): void;
  expireSlice(): boolean;
};
