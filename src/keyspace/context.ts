/**
 * What one thread knows of a store beside its databases: heap, tables, time, settings.
 *
 * All threads have one of their own over the same shared memory. What it does to keys is done
 * under the shard's lock, which the dispatcher takes; the store itself never locks a shard.
 */

import type { Args } from "../base/args.ts";
import type { ViewedRange } from "../base/byte-range.ts";
import type { Clock, RandomSource } from "../env/env.ts";
import { CHUNK_BYTES_MAX, RDB_VERSION_DEFAULT, SLOTS } from "../limits.ts";
import type { Heap } from "../memory/heap.ts";
import { H_BASE_SECONDS, H_SHARDS, S_EXPIRY_DUE, S_TIME_LOW, shardRow } from "../memory/layout.ts";
import type { Stats } from "../observe/counters.ts";
import { Elements } from "../structures/element.ts";
import { EndBlocks } from "../structures/end-block.ts";
import { OrderTree, PROBE } from "../structures/order-tree.ts";
import { compareToItem, StreamId } from "../structures/stream-id.ts";
import { Table } from "../structures/table.ts";
import { BlockCopy } from "./big-string-copy.ts";
import type { Effects } from "./effects.ts";
import {
  LFU_INITIAL,
  type LfuSettings,
  lfuAccess,
  lfuMinutes,
  lruClock,
} from "./eviction/last-use.ts";
import type { IndexHooks } from "./index-hooks.ts";
import { KeyArgs } from "./key-args.ts";
import { defaultThresholds, type Thresholds } from "./thresholds.ts";
import { type ReadyKey, Waiters } from "./waiters.ts";
import { Interest } from "./watched-keys.ts";

const BULK_MAX: number = 512 << 20;

const SLOT_BITS = 14;
/** Expiring keys of a shard and database up to which the expiry walk is exact to its tick. */
export const EXACT_KEYS_MAX = 256;
/** No record remembers this. */
const NEVER_TOUCHED = -1;

/** Hears of every change; see `Changes.key`. */
export type ChangeListener = {
  changed(
    database: number,
    event: string,
    source: Uint8Array,
    start: number,
    end: number,
    also: string,
  ): void;
  /** Names a field that the next change of a hash is about. */
  field?(source: Uint8Array, start: number, end: number): void;
};

/** Keeps keys as they are for the snapshot under way, before they change; see kept-values.ts. */
export type Keeping = {
  /** The key in argument `i` is about to be changed, made or removed. */
  keep(database: number, args: Args, i: number): void;
  /** A record is about to be changed or removed that no request names. */
  keepRecord(database: number, slot: number, p: number): void;
  /** All keys in a range of slots are about to go. */
  keepAll(database: number, first: number, last: number): void;
  /** Whether a write to the key in argument `i` must wait until the snapshot has made room. */
  mustWait(database: number, args: Args, i: number): boolean;
  readonly tables: {
    /** Two databases are about to be exchanged. */
    swap(a: number, b: number): void;
    /** Blocks of roots with flushed tables that the snapshot still needs. */
    retainedBlocks(): number[];
  };
  /** Block of a row, 0 if it has none. */
  blockOf(row: number): number;
  /** In checked mode: throws if a key that has changed was not kept though it had to be. */
  check(database: number, args: Args, i: number): void;
};

/** Tells threads of this mask (modulo 32), whose clients keep values, of changes. */
export type ChangeTracker = {
  /** A key that expires or is evicted is not changed by the command under way. */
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
};

/** By how much the system's clock may be set back, and time in the shards just stands still. */
export const SET_BACK_MS = 1000;

/** See own-keys.ts. */
export type OwnWrites = {
  written(database: number, args: Args, i: number): void;
  expireSlice(): boolean;
};

export class StoreContext {
  readonly heap: Heap;
  /** The copy of a big string that this thread makes under no lock. */
  readonly blockCopy: BlockCopy;
  /** Of keys. */
  readonly table: Table;
  /** For lists: their blocks, and the trees of those between the first and the last one. */
  readonly endBlocks: EndBlocks;
  readonly blockTree: OrderTree;
  /** Of members and fields of large values. */
  readonly elements: Elements;
  /** Members of sorted sets by score, then by name. PROBE is the name that `elements` was given. */
  readonly scoreTree: OrderTree;
  /** Blocks and pending entries of streams by their IDs. PROBE is `soughtId`. */
  readonly idTree: OrderTree;
  readonly soughtId: StreamId = new StreamId();
  readonly control: Int32Array;
  readonly shards: number;
  readonly thread: number;
  readonly clock: Clock;
  readonly random: RandomSource;
  /** Draws from 0 to n - 1, for those who take a function. */
  readonly below: (n: number) => number;
  /** Where the running command is counted. */
  stats: Stats;
  readonly baseSeconds: number;
  /** Unix milliseconds at which the running command happens. */
  now = 0;
  /** The clock was not read for the running command; that is put off until a key may expire. */
  isTimeless = false;
  /** 24 bits: seconds for LRU. */
  lruClock = 0;
  /** What a record of a new key remembers of its use. */
  newAccess = 0;
  /** What a record that needs no touch remembers; with LFU none is like that. */
  touchedAccess = 0;
  /** Records remember a counter of uses instead of the time of the last one. */
  isLfu = false;
  readonly lfu: LfuSettings = { logFactor: 10, decayMinutes: 1 };
  /** False where only writes count as a use: the LRM policies. */
  readsTouch = true;
  /** While there is a listener: the argument last looked up for a write, and the type it had. */
  writtenArgument = 0;
  writtenType = "";
  /** Commands of the running session leave their mark in the keys they use: no CLIENT NO-TOUCH. */
  touches = true;
  /** Clients are paused: see `hidesExpired`. */
  isHiding = false;
  /** True for a key that another server writes: it is hidden past its time, never removed here. */
  isForeign: ((slot: number, source: Uint8Array, start: number, end: number) => boolean) | null =
    null;
  /**
   * Background work has locked a shard while there were settings that this thread had not taken.
   * Never so for a command, which starts again instead.
   */
  hasStaleSettings = false;
  /** Changes of a log are applied, which tell themselves of what expires. */
  isApplying = false;
  /** The command of a blocked client runs, within the one that has woken it. */
  isServing = false;
  /** True for a slot whose keys are still coming from another node: clients do not see them. */
  isArriving: ((slot: number) => boolean) | null = null;
  /** The running command is a cluster client's, for whom there is no database but 0. */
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
  /** Hears what clients write to a replica; null on a primary. */
  ownKeys: OwnWrites | null = null;
  /** Null where no client can keep values. */
  tracker: ChangeTracker | null = null;
  indexes: IndexHooks | null = null;
  readonly interest: Interest;
  /** Set once the databases are made. */
  kept!: Keeping;
  readonly waiters: Waiters;
  /** What the command under way has done to keys that clients wait for. */
  readonly ready: ReadyKey[] = [];
  /** Changes that the command under way has made. */
  changes = 0;
  /** The reply under way confirms a write, and must wait for the journal. */
  needsCommit = false;
  /** Null while nobody is told of changes. */
  effects: Effects | null = null;
  /** For what is done to a key that no request names. */
  readonly keyArgs: KeyArgs = new KeyArgs();
  private readonly times: Float64Array;
  /** A test's clock has one reader, and every step back of it is meant. */
  private readonly setBackMs: number;

  constructor(options: StoreOptions) {
    this.heap = options.heap;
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
    this.shards = this.control[H_SHARDS]!;
    this.baseSeconds = this.control[H_BASE_SECONDS]! >>> 0;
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
   * What is past its time is hidden but not removed. So it is for a thread that is behind, too: it
   * may not know of whom it must tell.
   */
  get hidesExpired(): boolean {
    return this.isHiding || this.hasStaleSettings;
  }

  /** While commands of a log are applied nothing is past its time: the log says what goes. */
  setApplying(isApplying: boolean): void {
    this.isApplying = isApplying;
    this.setTime(this.clock.unixMs);
  }

  /** Longest string that a command may make. A lowered limit does not undo what a log holds. */
  get bulkMax(): number {
    return this.isApplying ? CHUNK_BYTES_MAX : this.clientBulkMax;
  }

  /** Like `now`, but also while a log is applied: for times that are stored, not compared. */
  get stampMs(): number {
    return this.isApplying ? this.clock.unixMs : this.now;
  }

  /** True if a time of expiry lies before the running command. */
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

  /** Says how records remember their use from now on. */
  setAccessMode(isLfu: boolean, logFactor: number, decayMinutes: number): void {
    this.isLfu = isLfu;
    this.lfu.logFactor = logFactor;
    this.lfu.decayMinutes = decayMinutes;
    this.setTime(this.now);
  }

  /**
   * Sets the time of a command that runs under this shard's lock: not before the latest command
   * there, so that an expiry never goes backwards between threads. It does where the system's clock
   * was set back, else no key made from then on would expire until the clock has caught up.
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

  /** As `enterShard`, for a command over the first `count` shards of a list: one time for all. */
  enterShards(list: Int32Array, count: number): void {
    let time = this.clock.unixMs;
    for (let n = 0; n < count; n++) time = Math.max(time, this.timeOf(list[n]!));
    if (this.isSetBack(time)) time = this.clock.unixMs;
    for (let n = 0; n < count; n++) {
      this.times[(shardRow(list[n]!) + S_TIME_LOW) >> 1] = time;
    }
    if (this.now !== time) this.setTime(time);
  }

  /** As `enterShard`, for one more shard of a script, whose time stands still. */
  joinShard(shard: number): void {
    const at = (shardRow(shard) + S_TIME_LOW) >> 1;
    if (this.times[at]! < this.now) this.times[at] = this.now;
  }

  /** True if a time that some thread has seen is one that the system's clock has not come to. */
  private isSetBack(seenMs: number): boolean {
    if (seenMs - this.clock.unixMs <= this.setBackMs) return false;
    // A thread that was long in a command may only be behind.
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
   * A key of a shard expires then, one of so many in its database: the walk must not come later.
   * With many it does not look at them before the second is over.
   */
  expiresAt(shard: number, unixMs: number, expires: number): void {
    const due = expires > EXACT_KEYS_MAX ? this.secondAfter(this.expirySeconds(unixMs)) : unixMs;
    const at = (shardRow(shard) + S_EXPIRY_DUE) >> 1;
    if (due < this.times[at]!) this.times[at] = due;
  }

  /** Unix milliseconds at which a second is over that segments keep. */
  secondAfter(seconds: number): number {
    return (this.baseSeconds + (seconds >>> 0) + 1) * 1000;
  }

  /** Seconds after the store's base, rounded down, as segments keep their earliest expiry. */
  expirySeconds(unixMs: number): number {
    const seconds = Math.floor(unixMs / 1000) - this.baseSeconds;
    return Math.min(Math.max(seconds, 0), 0xfffffffe) | 0;
  }
}
