/**
 * One thread's state for a store, apart from its databases: heap, tables, time and settings.
 *
 * Each thread has its own context, over the same shared memory. The dispatcher holds the shard's
 * lock during every access to a key; the store itself never locks a shard.
 */

import type { Args } from "../base/args.ts";
import type { ViewedRange } from "../base/byte-range.ts";
import { type MemoryBudget, UNLIMITED_MEMORY } from "../base/memory-budget.ts";
import type { Clock, RandomSource } from "../env/env.ts";
import { CHUNK_BYTES_MAX, RDB_VERSION_DEFAULT, SLOTS } from "../limits.ts";
import type { Heap } from "../memory/heap.ts";
import {
  CHUNK_SHIFT,
  H_SHARDS,
  S_EXPIRY_DUE,
  S_TIME_LOW,
  shardRow,
  UNIT_MASK,
} from "../memory/layout.ts";
import type { Stats } from "../observe/counters.ts";
import { Elements } from "../structures/element.ts";
import { EndBlocks } from "../structures/end-block.ts";
import { OrderTree, PROBE } from "../structures/order-tree.ts";
import { compareToItem, StreamId } from "../structures/stream-id.ts";
import { Table } from "../structures/table.ts";
import type { Effects } from "./effects.ts";
import {
  LFU_INITIAL,
  type LfuSettings,
  lfuAccess,
  lfuMinutes,
  lruClock,
} from "./eviction/last-use.ts";
import type { IndexHooks } from "./indexes/index-hooks.ts";
import { KeyArgs } from "./key-args.ts";
import { BlockCopy } from "./values/big-string-copy.ts";
import { defaultThresholds, type Thresholds } from "./values/thresholds.ts";
import { type ReadyKey, Waiters } from "./watch/waiters.ts";
import { Interest } from "./watch/watched-keys.ts";

const BULK_MAX: number = 512 << 20;

const SLOT_BITS = 14;
/** Up to this many expiring keys per shard and database, the expiry walk is exact to its tick. */
export const EXACT_KEYS_MAX = 256;
/** The latest expiry that a segment can store. */
export const LAST_EXPIRY_SECOND = 0xfffffffe;
/** No record has this access value. */
const NEVER_TOUCHED = -1;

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
  /** Names a field of the next hash change. */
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
  /** Like `mustWait`, for a record that would expire or be evicted. */
  postpones(database: number, slot: number, p: number): boolean;
  readonly tables: {
    /** Two databases are about to be swapped. */
    swap(a: number, b: number): void;
    /** Blocks of roots with flushed tables that the snapshot still needs. */
    retainedBlocks(): number[];
  };
  /** First block of a row, 0 if it has none. */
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

export type StoreOptions = {
  heap: Heap;
  thread: number;
  databases: number;
  clock: Clock;
  random: RandomSource;
  stats: Stats;
  budget?: MemoryBudget;
};

/** If the system clock steps back by up to this much, the shards' time stands still instead. */
export const SET_BACK_MS = 1000;

/** See own-keys.ts. */
export type OwnWrites = {
  readonly count: number;
  written(database: number, args: Args, i: number): void;
  expireSlice(): boolean;
};

export class StoreContext {
  readonly heap: Heap;
  /** For memory outside the heap. */
  readonly budget: MemoryBudget;
  /** This thread's copy of a big string, made without a lock. */
  readonly blockCopy: BlockCopy;
  /** The table code for keys. */
  readonly table: Table;
  /** For lists: their end blocks, and the trees of the blocks in between. */
  readonly endBlocks: EndBlocks;
  readonly blockTree: OrderTree;
  /** The members and fields of large values. */
  readonly elements: Elements;
  /** Members of sorted sets by score, then by name. PROBE is the name that `elements` was given. */
  readonly scoreTree: OrderTree;
  /** Blocks and pending entries of streams by their IDs. PROBE is `soughtId`. */
  readonly idTree: OrderTree;
  readonly soughtId: StreamId = new StreamId();
  /** Elements of arrays by index, then by their first two bytes. PROBE is `soughtRest`. */
  readonly indexTree: OrderTree;
  soughtRest = 0;
  readonly control: Int32Array;
  readonly shards: number;
  readonly thread: number;
  readonly clock: Clock;
  readonly random: RandomSource;
  /** `random.below` as a plain function. */
  readonly below: (n: number) => number;
  /** The counters for the running command. */
  stats: Stats;
  /** The time of the running command, in Unix milliseconds. */
  now = 0;
  /** The running command has not read the clock yet, and does so only if a key may expire. */
  isTimeless = false;
  /** 24 bits: seconds for LRU. */
  lruClock = 0;
  /** The access value of a new record. */
  newAccess = 0;
  /** The access value of a record that needs no touch. With LFU, every record needs one. */
  touchedAccess = 0;
  /** Records store a usage counter instead of the time of their last use. */
  isLfu = false;
  readonly lfu: LfuSettings = { logFactor: 10, decayMinutes: 1 };
  /** False under the LRM policies, where only writes count as a use. */
  readsTouch = true;
  /** While there is a listener: the argument last looked up for a write, and the type it had. */
  writtenArgument = 0;
  writtenType = "";
  /** The running session's commands update access values: CLIENT NO-TOUCH is off. */
  touches = true;
  /** Clients are paused: see `hidesExpired`. */
  isHiding = false;
  /** True for a key that another server writes. Once expired, it is hidden here but not removed. */
  isForeign: ((slot: number, source: Uint8Array, start: number, end: number) => boolean) | null =
    null;
  /**
   * Background work has locked a shard while this thread's settings were out of date. This is never
   * true during a command, which restarts instead.
   */
  hasStaleSettings = false;
  /** A log is being applied. It has its own entries for keys that expire. */
  isApplying = false;
  /** A blocked client's command is running, within the command that woke it. */
  isServing = false;
  /** True for a slot whose keys are still coming from another node: clients do not see them. */
  isArriving: ((slot: number) => boolean) | null = null;
  /** The running command comes from a cluster client, which has only database 0. */
  isInCluster = false;
  /** `proto-max-bulk-len`. */
  clientBulkMax: number = BULK_MAX;
  readonly thresholds: Thresholds = defaultThresholds();
  /** How DUMP writes: `rdbcompression` and `rdb-write-version`. */
  rdbCompression = true;
  rdbWriteVersion: number = RDB_VERSION_DEFAULT;
  /** `rdb-format` is "redis7". */
  padsListpacks = true;
  listener: ChangeListener | null = null;
  /** Tracks the writes of clients to a replica; null on a primary. */
  ownKeys: OwnWrites | null = null;
  /** Null where clients cannot track keys. */
  tracker: ChangeTracker | null = null;
  indexes: IndexHooks | null = null;
  readonly interest: Interest;
  /** Set once the databases are made. */
  kept!: Keeping;
  readonly waiters: Waiters;
  /** The awaited keys that the running command has changed. */
  readonly ready: ReadyKey[] = [];
  /** The number of changes by the running command. */
  changes = 0;
  /** The reply under way confirms a write, and must wait for the journal. */
  needsCommit = false;
  /** Null without a journal. */
  effects: Effects | null = null;
  /** Arguments for work on a key that no request names. */
  readonly keyArgs: KeyArgs = new KeyArgs();
  private readonly times: Float64Array;
  /** A test's clock has one reader, and only steps back on purpose. */
  private readonly setBackMs: number;

  constructor(options: StoreOptions) {
    this.heap = options.heap;
    this.budget = options.budget ?? UNLIMITED_MEMORY;
    this.blockCopy = new BlockCopy(options.heap);
    this.control = options.heap.control;
    this.table = new Table(options.heap);
    this.endBlocks = new EndBlocks(options.heap);
    this.blockTree = new OrderTree(options.heap, null);
    this.elements = new Elements(options.heap, this.table.segments);
    this.interest = new Interest(options.heap, this.table.segments);
    this.waiters = new Waiters(options.heap, this.interest);
    this.scoreTree = new OrderTree(options.heap, (item, other) =>
      item === PROBE ? this.elements.compareMeant(other) : this.elements.compareNames(item, other),
    );
    const itemId = new StreamId();
    this.idTree = new OrderTree(options.heap, (item, other) => {
      if (item === PROBE) return compareToItem(options.heap, this.soughtId, other);
      itemId.readItem(options.heap, item);
      return compareToItem(options.heap, itemId, other);
    });
    const restOf = (item: number): number =>
      item === PROBE
        ? this.soughtRest
        : options.heap.view[item >>> CHUNK_SHIFT]!.getUint16((item & UNIT_MASK) << 3, true);
    this.indexTree = new OrderTree(options.heap, (item, other) => restOf(item) - restOf(other));
    this.shards = this.control[H_SHARDS]!;
    this.thread = options.thread;
    this.clock = options.clock;
    this.setBackMs = options.clock.hasFakeWallClock ? 0 : SET_BACK_MS;
    this.random = options.random;
    this.below = (n) => this.random.below(n);
    this.stats = options.stats;
    this.times = new Float64Array(this.control.buffer);
    this.setTime(options.clock.unixMs);
  }

  shardOf(slot: number): number {
    return (slot * this.shards) >> SLOT_BITS;
  }

  /** First slot of a shard; `shards` gives one past the last slot. */
  firstSlot(shard: number): number {
    return Math.ceil((shard * SLOTS) / this.shards);
  }

  /**
   * Expired keys are hidden but not removed. This includes a thread with stale settings, which may
   * not know where to report a removal.
   */
  get hidesExpired(): boolean {
    return this.isHiding || this.hasStaleSettings;
  }

  /** Nothing expires while a log is applied, since the log has the removals. */
  setApplying(isApplying: boolean): void {
    this.isApplying = isApplying;
    this.setTime(this.clock.unixMs);
  }

  /** The longest string that a command may create. A lowered limit does not apply to a log. */
  get bulkMax(): number {
    return this.isApplying ? CHUNK_BYTES_MAX : this.clientBulkMax;
  }

  /** Like `now`, but also while a log is applied: for times that are stored, not compared. */
  get stampMs(): number {
    return this.isApplying ? this.clock.unixMs : this.now;
  }

  /** True if an expiry time is before the running command. */
  hasPassed(unixMs: number): boolean {
    if (this.isTimeless) this.readTime();
    return this.now > unixMs;
  }

  private readTime(): void {
    this.isTimeless = false;
    this.clock.refresh();
    const ahead = this.now - this.clock.unixMs;
    if (ahead < 0 || ahead > this.setBackMs) this.setTime(this.clock.unixMs);
  }

  setTime(unixMs: number): void {
    this.now = this.isApplying ? 0 : unixMs;
    this.lruClock = lruClock(unixMs);
    this.newAccess = this.isLfu ? lfuAccess(lfuMinutes(unixMs), LFU_INITIAL) : this.lruClock;
    this.touchedAccess = this.isLfu ? NEVER_TOUCHED : this.lruClock;
  }

  /** Chooses between LRU and LFU access values. */
  setAccessMode(isLfu: boolean, logFactor: number, decayMinutes: number): void {
    this.isLfu = isLfu;
    this.lfu.logFactor = logFactor;
    this.lfu.decayMinutes = decayMinutes;
    this.setTime(this.now);
  }

  /**
   * Sets the time of a command under this shard's lock. The time is no earlier than that of the
   * shard's latest command, so a key that has expired on one thread has expired on all. The
   * exception is a system clock that was set back, since no new key would expire until the clock
   * had caught up.
   */
  enterShard(shard: number): void {
    const at = (shardRow(shard) + S_TIME_LOW) >> 1;
    const latest = this.times[at]!;
    if (latest === this.now && latest === this.clock.unixMs) return;
    if (this.clock.unixMs >= latest || this.isSetBack(latest)) {
      this.times[at] = this.clock.unixMs;
      if (this.now !== this.clock.unixMs) this.setTime(this.clock.unixMs);
    } else if (this.now !== latest) {
      this.setTime(latest);
    }
  }

  /** Like `enterShard`, with one time for the first `count` shards of a list. */
  enterShards(list: Int32Array, count: number): void {
    let time = this.clock.unixMs;
    for (let n = 0; n < count; n++) time = Math.max(time, this.timeOf(list[n]!));
    if (this.isSetBack(time)) time = this.clock.unixMs;
    for (let n = 0; n < count; n++) {
      this.times[(shardRow(list[n]!) + S_TIME_LOW) >> 1] = time;
    }
    if (this.now !== time) this.setTime(time);
  }

  /** Like `enterShard`, but adds a shard to a running script, whose time stays fixed. */
  joinShard(shard: number): void {
    const at = (shardRow(shard) + S_TIME_LOW) >> 1;
    if (this.times[at]! < this.now) this.times[at] = this.now;
  }

  /** True if a thread has seen a time well ahead of the system clock. */
  private isSetBack(seenMs: number): boolean {
    if (seenMs - this.clock.unixMs <= this.setBackMs) return false;
    // After a long command, this thread's reading may just be old.
    this.clock.refresh();
    return seenMs - this.clock.unixMs > this.setBackMs;
  }

  /** Time of the latest command in a shard. */
  timeOf(shard: number): number {
    return this.times[(shardRow(shard) + S_TIME_LOW) >> 1]!;
  }

  /** See S_EXPIRY_DUE. */
  expiryDue(shard: number): number {
    return this.times[(shardRow(shard) + S_EXPIRY_DUE) >> 1]!;
  }

  setExpiryDue(shard: number, unixMs: number): void {
    this.times[(shardRow(shard) + S_EXPIRY_DUE) >> 1] = unixMs;
  }

  /**
   * Schedules the shard's expiry walk for a key that expires at `unixMs`. If the database has many
   * expiring keys there (`expires`), the walk waits for the end of that second.
   */
  expiresAt(shard: number, unixMs: number, expires: number): void {
    const due = expires > EXACT_KEYS_MAX ? this.secondAfter(this.expirySeconds(unixMs)) : unixMs;
    const at = (shardRow(shard) + S_EXPIRY_DUE) >> 1;
    if (due < this.times[at]!) this.times[at] = due;
  }

  /** The end of a second in Unix milliseconds. `seconds` has the form that segments store. */
  secondAfter(seconds: number): number {
    return ((seconds >>> 0) + 1) * 1000;
  }

  /**
   * Converts a time to the form in which segments store their earliest expiry: Unix seconds,
   * rounded down, as the bits of a uint32. The seconds count from 1970, since the clock may be set
   * back to any time. Times after 2106 are clamped.
   */
  expirySeconds(unixMs: number): number {
    return Math.min(Math.max(Math.floor(unixMs / 1000), 0), LAST_EXPIRY_SECOND) | 0;
  }
}
