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

/**
 * Preserves the elements of a large value that has a delta; see deltas.ts. `owner` and the positions
 * are those of `Defer`. The value's structures must be consistent at each call but `removed`.
 */
export type KeepingElements = {
  /** An element of the value's table is about to be changed. */
  keepElement(head: number, element: number): void;
  removingElement(head: number, element: number): void;
  addedElement(head: number, element: number): void;
  /** The elements or whole blocks at these positions are about to be changed or removed. */
  keepRange(head: number, owner: number, position: number, count: number): void;
  /** An ordered structure is about to be freed. */
  keepStructure(head: number, owner: number): void;
  inserted(head: number, owner: number, position: number): void;
  /** Positions that were passed to `keepRange` have been removed. */
  removed(head: number, owner: number, position: number, count: number): void;
  /** Copies all that the snapshot still needs, after which the value has no delta. */
  keepRest(head: number): void;
  /** The value was removed. The snapshot frees it. */
  adopt(head: number): void;
};

/** The result of `KeyWrite.copiedShare` for a write that may change any number of elements. */
export const ANY_SHARE = -1;

/** What a write will do to its keys. */
export type KeyWrite = {
  /** It may replace or remove a whole value. */
  readonly replacesKeys: boolean;
  /**
   * About what share of the large collection `p`, the key in argument `i`, it makes a snapshot copy.
   * 0 stands for a few elements. `db` is a `Database`, which this file cannot import.
   */
  copiedShare(db: { readonly index: number }, args: Args, i: number, p: number): number;
};

/** Preserves keys for the running snapshot before they change; see kept-values.ts. */
export type Keeping = {
  readonly deltas: KeepingElements;
  /** The key in argument `i` is about to be changed, created or removed. */
  keep(database: number, args: Args, i: number): void;
  /** A record that no request names is about to be changed or removed. */
  keepRecord(database: number, slot: number, p: number): void;
  /** All keys in a range of slots are about to be removed. */
  keepAll(database: number, first: number, last: number): void;
  /**
   * Whether a write to the key in argument `i` must wait until the snapshot has made room, or until
   * a long copy is complete.
   */
  mustWait(database: number, args: Args, i: number, write: KeyWrite): boolean;
  /** Whether a record's expiry or eviction must wait, for the same reasons. */
  postpones(database: number, slot: number, p: number): boolean;
  readonly tables: {
    /** Two databases are about to be swapped. */
    swap(a: number, b: number): void;
    /** Blocks of roots with flushed tables that the snapshot still needs. */
    retainedBlocks(): number[];
  };
  /** For checks: calls `visit` with a row's blocks. Returns the large value that it owns, or 0. */
  eachBlock(row: number, visit: (block: number) => void): number;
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
