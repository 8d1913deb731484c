/**
 * One thread's state for a store, apart from its databases: heap, tables, time and settings.
 *
 * Each thread has its own context, over the same shared memory. The dispatcher holds the shard's
 * lock during every access to a key; the store itself never locks a shard.
 */

import { type MemoryBudget, UNLIMITED_MEMORY } from "../base/memory-budget.ts";
import type { Clock, RandomSource } from "../env/env.ts";
import { CHUNK_BYTES_MAX, RDB_VERSION_DEFAULT, SLOTS } from "../limits.ts";
import type { Heap } from "../memory/heap.ts";
import { H_SHARDS } from "../memory/layout.ts";
import type { Stats } from "../observe/counters.ts";
import { Elements } from "../structures/element.ts";
import { Table } from "../structures/table.ts";
import type { Effects } from "./effects.ts";
import { AccessValues } from "./eviction/access-values.ts";
import { ExpirySchedule } from "./expiry/schedule.ts";
import type { ChangeListener, ChangeTracker, Keeping, OwnWrites } from "./hooks.ts";
import type { IndexHooks } from "./indexes/index-hooks.ts";
import { KeyArgs } from "./key-args.ts";
import { ShardTimes } from "./shard-times.ts";
import { HiddenSlots } from "./tables/hidden-slots.ts";
import { BlockCopy } from "./values/big-string-copy.ts";
import { OrderedStructures } from "./values/ordered-structures.ts";
import { defaultThresholds, type Thresholds } from "./values/thresholds.ts";
import { type ReadyKey, Waiters } from "./watch/waiters.ts";
import { Interest } from "./watch/watched-keys.ts";

const BULK_MAX: number = 512 << 20;

const SLOT_BITS = 14;

/** How DUMP and snapshots write: `rdbcompression`, `rdb-write-version` and `rdb-format`. */
export type RdbFormat = {
  isCompressing: boolean;
  version: number;
  /** A stream with consumers gets the type that holds their times, even above `version`. */
  keepsActiveTimes: boolean;
  padsListpacks: boolean;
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

export class StoreContext {
  readonly heap: Heap;
  /** For memory outside the heap. */
  readonly budget: MemoryBudget;
  /** This thread's copy of a big string, made without a lock. */
  readonly blockCopy: BlockCopy;
  /** Operates on the hash tables that hold the keys. */
  readonly table: Table;
  /** The members and fields of large values. */
  readonly elements: Elements;
  readonly ordered: OrderedStructures;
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
  readonly shardTimes: ShardTimes;
  readonly expirySchedule: ExpirySchedule;
  readonly access: AccessValues = new AccessValues();
  /**
   * The index of the key argument last looked up for a write, and the key's type at that time (""
   * if it did not exist). Set only while there is a listener, for "overwritten" events.
   */
  writtenArgument = 0;
  writtenType = "";
  /** Whether the running command updates LRU or LFU values. False under CLIENT NO-TOUCH. */
  touches = true;
  /** Expired keys are hidden, not removed, as on a replica or while clients are paused. */
  isHiding = false;
  /** Tests whether another server is a key's primary. If so, expiry here only hides the key. */
  isForeign: ((slot: number, source: Uint8Array, start: number, end: number) => boolean) | null =
    null;
  /**
   * Background work has locked a shard while this thread's settings were out of date. This is never
   * true during a command, which restarts instead.
   */
  hasStaleSettings = false;
  /** A log is being applied. No key expires meanwhile, since the log has the removals. */
  isApplying = false;
  /** A blocked client's command is running, within the command that woke it. */
  isServing = false;
  /** True for a slot whose keys are still coming from another node. */
  isArriving: ((slot: number) => boolean) | null = null;
  readonly hiddenSlots: HiddenSlots = new HiddenSlots();
  /** The running command comes from a cluster client, which has only database 0. */
  isInCluster = false;
  /** `proto-max-bulk-len`. */
  clientBulkMax: number = BULK_MAX;
  readonly thresholds: Thresholds = defaultThresholds();
  readonly rdbFormat: RdbFormat = {
    isCompressing: true,
    version: RDB_VERSION_DEFAULT,
    keepsActiveTimes: true,
    padsListpacks: false,
  };
  listener: ChangeListener | null = null;
  /** Tracks the writes of clients to a replica; null on a primary. */
  ownKeys: OwnWrites | null = null;
  /** Null where clients cannot track keys. */
  tracker: ChangeTracker | null = null;
  indexes: IndexHooks | null = null;
  readonly interest: Interest;
  /** Preserves old values for a running snapshot. `Store` sets it after creating the databases. */
  kept!: Keeping;
  readonly waiters: Waiters;
  /** The keys that the running command has changed and that clients are blocked on. */
  readonly ready: ReadyKey[] = [];
  /** Told of an expired or evicted key that clients are blocked on. No command need be running. */
  onVanished: (key: ReadyKey) => void = () => {};
  /** The number of changes by the running command. */
  changes = 0;
  /** The keys are loaded only to compare two files, so they cause no events. */
  isScratch = false;
  /** The reply under way confirms a write, and must wait for the journal. */
  needsCommit = false;
  /** Propagates changes to the journal; null if there is no journal. */
  effects: Effects | null = null;
  /** Reusable arguments that name a key for background work, such as active expiry. */
  readonly keyArgs: KeyArgs = new KeyArgs();

  constructor(options: StoreOptions) {
    this.heap = options.heap;
    this.budget = options.budget ?? UNLIMITED_MEMORY;
    this.blockCopy = new BlockCopy(options.heap);
    this.control = options.heap.control;
    this.table = new Table(options.heap);
    this.elements = new Elements(options.heap, this.table.segments);
    this.interest = new Interest(options.heap, this.table.segments);
    this.waiters = new Waiters(options.heap, this.interest);
    this.ordered = new OrderedStructures(options.heap, this.elements);
    this.shards = this.control[H_SHARDS]!;
    this.thread = options.thread;
    this.clock = options.clock;
    this.random = options.random;
    this.below = (n) => this.random.below(n);
    this.stats = options.stats;
    this.shardTimes = new ShardTimes(this);
    this.expirySchedule = new ExpirySchedule(this.control);
    this.setTime(options.clock.unixMs);
  }

  shardOf(slot: number): number {
    return (slot * this.shards) >> SLOT_BITS;
  }

  /** The first slot of a shard. `firstSlot(shards)` is one past the store's last slot. */
  firstSlot(shard: number): number {
    return Math.ceil((shard * SLOTS) / this.shards);
  }

  /**
   * Whether expired keys are hidden instead of removed. They are also hidden while this thread's
   * settings are stale, since it may not know where to report a removal.
   */
  get hidesExpired(): boolean {
    return this.isHiding || this.hasStaleSettings;
  }

  /** Starts or stops applying a log. Meanwhile `now` is 0, so keys expire only through the log. */
  setApplying(isApplying: boolean): void {
    this.isApplying = isApplying;
    this.setTime(this.clock.unixMs);
  }

  /**
   * The longest string that a command may create. Commands from a log ignore `proto-max-bulk-len`,
   * which may have been lowered since they were logged.
   */
  get bulkMax(): number {
    return this.isApplying ? CHUNK_BYTES_MAX : this.clientBulkMax;
  }

  /** The time to store in values. Unlike `now`, it is not 0 while a log is applied. */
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
    if (ahead < 0 || ahead > this.shardTimes.setBackMs) this.setTime(this.clock.unixMs);
  }

  setTime(unixMs: number): void {
    this.now = this.isApplying ? 0 : unixMs;
    this.access.setTime(unixMs);
  }

  /** Chooses between LRU and LFU access values. */
  setAccessMode(isLfu: boolean, logFactor: number, decayMinutes: number): void {
    this.access.setMode(isLfu, logFactor, decayMinutes);
    this.setTime(this.stampMs);
  }
}
