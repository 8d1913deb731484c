/**
 * Frees memory in the heap, in rounds of bounded time and work. It frees flushed data first, then
 * expired keys, then compacts, and evicts keys last. `MemoryGate` decides when a round runs.
 */
import { countSince } from "../../base/wrapping.ts";
import type { Config } from "../../config/config.ts";
import type { Clock } from "../../env/env.ts";
import { BEFORE_EVICTION, BEFORE_REFUSAL, Compactor } from "../../keyspace/compaction/compactor.ts";
import {
  Eviction,
  evictionPolicy,
  NOT_NOW,
  NOTHING_LEFT,
  REMOVED,
} from "../../keyspace/eviction/eviction.ts";
import { ExpirySweep } from "../../keyspace/eviction/sweep.ts";
import { freeGarbageSlice, hasGarbage, type ShardLocks } from "../../keyspace/flush.ts";
import type { Store } from "../../keyspace/store.ts";
import { usedBytes } from "../../keyspace/tables/roots.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ExceededTime } from "./exceeded-time.ts";
import type { MemoryLimit } from "./memory-limit.ts";

/** The pause between sweeps for empty spans, unless much was freed. */
const TRIM_PAUSE_MS = 100;
const TRIM_FREED_BYTES: number = 1 << 20;
/** The most blocks that one trim takes from a shard's queue of remote frees. */
const TRIMMED_FREES = 512;
/** Limit on the keys evicted in one round, however much time is left. */
export const SLICE_KEYS_MAX = 2048;
/** Limit on the slots, segments and records visited in one round. The last step may exceed it. */
export const SLICE_VISITS_MAX = 32_768;
/** Keys evicted between clock reads, as in Redis. */
const KEYS_BETWEEN_LOOKS = 16;
/** Garbage records freed between checks for room. */
const GARBAGE_SLICE = 64;
/** Failed attempts to get a lock or a key before the round gives up. */
const FAILURES_MAX = 4;

/** The cost of one compaction step, counted toward SLICE_VISITS_MAX. */
const COMPACTION_VISITS = 1024;
/**
 * A command stops compacting after this many waits for a shard, since that shard's holder may be
 * waiting for our locks.
 */
const LOCK_WAITS_MAX = 100;

/** Outcomes of a round. */
export type RoundOutcome = number & { readonly tag: "RoundOutcome" };
export const ENOUGH = 0 as RoundOutcome;
export const TIME_IS_UP = 1 as RoundOutcome;
export const NOTHING_TO_FREE = 2 as RoundOutcome;

const SLICE_MAX = statIndex("eviction_slice_max_usec");
const SLICE_KEYS = statIndex("eviction_slice_max_keys");
const SLICE_VISITS = statIndex("eviction_slice_max_visits");
const SLICE_BYTES = statIndex("eviction_slice_max_bytes");

export type ReclaimerParts = {
  readonly store: Store;
  readonly limit: MemoryLimit;
  readonly locks: ShardLocks;
  /** The locks for eviction, which removes only a few keys each time it takes one. */
  readonly briefLocks: ShardLocks;
  readonly exceeded: ExceededTime;
  readonly evicted: (ms: number) => void;
};

export class Reclaimer {
  readonly compactor: Compactor;
  /**
   * Forces an expiry sweep before a refusal. Set for an embedded store, whose caller may never
   * return to the event loop, where keys normally expire.
   */
  sweepsBeforeRefusal = false;
  /** This turn of the event loop has used up its time. */
  isSpent = false;
  /** The extra bytes that a round frees for the next requests. */
  slack = 0;
  /** The last round: the keys that it evicted, whether it freed anything, and the room it left. */
  removed = 0;
  hasFreed = false;
  roomLeft = 0;
  private removedBytes = 0;
  /** This thread's visit count when the round began. */
  private visitedBefore = 0;
  private timeLimitMs = 0;
  /** When shards were last trimmed, and the bytes in use then. */
  private trimmedMs = Number.NEGATIVE_INFINITY;
  private trimmedUsed = 0;
  private readonly store: Store;
  private readonly clock: Clock;
  private readonly limit: MemoryLimit;
  private readonly locks: ShardLocks;
  private readonly exceeded: ExceededTime;
  private readonly evicted: (ms: number) => void;
  private readonly eviction: Eviction;
  private readonly sweep: ExpirySweep;

  constructor({ briefLocks, evicted, exceeded, limit, locks, store }: ReclaimerParts) {
    this.store = store;
    this.clock = store.clock;
    this.limit = limit;
    this.locks = locks;
    this.exceeded = exceeded;
    this.evicted = evicted;
    this.eviction = new Eviction(store, briefLocks);
    this.compactor = new Compactor(store, locks);
    this.sweep = new ExpirySweep(store, locks);
  }

  configure(config: Config, slack: number): void {
    const policy = evictionPolicy(config.maxmemoryPolicy);
    this.eviction.configure(policy, config.number("maxmemory-samples"));
    this.store.setAccessMode(
      policy.by === "lfu",
      config.number("lfu-log-factor"),
      config.number("lfu-decay-time"),
    );
    this.store.access.readsTouch = !config.maxmemoryPolicy.endsWith("-lrm");
    this.timeLimitMs = evictionTimeMs(config.number("maxmemory-eviction-tenacity"));
    this.slack = slack;
    this.removed = 0;
  }

  /** Frees flushed data and compacts until `isThere`, regardless of maxmemory. Evicts nothing. */
  freeSpans(bytes: number, isThere: () => boolean): RoundOutcome {
    const began = this.clock.monotonicMs();
    while (hasGarbage(this.store)) {
      if (this.isLate(began) || !this.freesGarbage()) return TIME_IS_UP;
      if (isThere()) return ENOUGH;
    }
    if (isThere()) return ENOUGH;
    this.trimShards();
    if (isThere()) return ENOUGH;
    // If the heap has enough spans, the obstacle is `maxmemory`, and compaction cannot help.
    return this.hasSpans(bytes) ? NOTHING_TO_FREE : this.compactUntil(isThere, began);
  }

  hasSpans(bytes: number): boolean {
    const { pool } = this.store.heap;
    return pool.allows(bytes) && pool.reserve(bytes);
  }

  compactUntil(isThere: () => boolean, began: number = this.clock.monotonicMs()): RoundOutcome {
    for (;;) {
      const outcome = this.compactor.step(BEFORE_REFUSAL);
      if (isThere()) return ENOUGH;
      if (outcome === "idle") return NOTHING_TO_FREE;
      if (outcome === "locked" || this.isLate(began)) return TIME_IS_UP;
    }
  }

  /** Compacts within a script or transaction, which holds `locks` and cannot wait. */
  compactWithin(locks: ShardLocks, isThere: () => boolean): boolean {
    for (let waits = 0; waits < LOCK_WAITS_MAX && !isThere();) {
      const outcome = this.compactor.step(BEFORE_REFUSAL, locks);
      if (outcome === "idle") break;
      if (outcome === "locked") waits++;
    }
    return isThere();
  }

  /** Makes room for `wanted` bytes on top of the reservations, within a command's time limit. */
  makeRoom(wanted: number): RoundOutcome {
    this.roomLeft = this.limit.room();
    if (this.isSpent) return TIME_IS_UP;
    if (this.roomLeft >= wanted) {
      this.exceeded.note(false);
      return ENOUGH;
    }
    const began = this.clock.monotonicMs();
    this.removed = 0;
    this.removedBytes = 0;
    this.visitedBefore = this.store.heap.work.visitedTotal;
    const outcome = this.freeSome(wanted, began);
    const ms = this.clock.monotonicMs() - began;
    const { stats } = this.store;
    stats.max(SLICE_KEYS, this.removed);
    stats.max(SLICE_BYTES, this.removedBytes);
    stats.max(SLICE_VISITS, this.visited());
    stats.max(SLICE_MAX, ms * 1000);
    this.evicted(ms);
    this.exceeded.note(outcome !== ENOUGH && this.limit.taken() > this.limit.maxmemory);
    return outcome;
  }

  private freeSome(wanted: number, began: number): RoundOutcome {
    this.hasFreed = false;
    const goal = wanted + this.slack;
    let missing = goal - this.roomLeft;
    let failures = 0;
    let unlooked = 0;
    for (;;) {
      let looks = true;
      if (this.freesGarbage() || this.sweeps() || this.compacts(wanted)) {
        this.hasFreed = true;
      } else {
        const { eviction } = this;
        const result = eviction.removeSome(missing);
        if (result === NOTHING_LEFT) return this.outcomeOfNothing(wanted);
        if (result === NOT_NOW && ++failures === FAILURES_MAX) {
          this.poll();
          return TIME_IS_UP;
        }
        if (result === REMOVED) {
          this.hasFreed = true;
          this.removed += eviction.removed;
          this.removedBytes += eviction.freedBytes;
        }
        missing -= eviction.freedBytes;
        unlooked += eviction.removed;
        looks = unlooked >= KEYS_BETWEEN_LOOKS || this.removed >= SLICE_KEYS_MAX;
      }
      if (missing > 0 && !looks) continue;
      // Other threads may have freed memory too.
      missing = goal - this.poll();
      if (missing <= 0) return ENOUGH;
      unlooked = 0;
      if (this.isRoundOver(began)) return this.roomLeft >= wanted ? ENOUGH : TIME_IS_UP;
    }
  }

  private poll(): number {
    this.roomLeft = this.limit.room();
    return this.roomLeft;
  }

  /**
   * A round is limited by work as well as time, since elapsed time is no measure of work if the
   * thread was descheduled.
   */
  private isRoundOver(began: number): boolean {
    return (
      this.removed >= SLICE_KEYS_MAX ||
      this.visited() >= SLICE_VISITS_MAX ||
      this.clock.monotonicMs() - began > this.timeLimitMs
    );
  }

  private visited(): number {
    return countSince(this.visitedBefore, this.store.heap.work.visitedTotal);
  }

  /** True if some garbage was freed. */
  private freesGarbage(): boolean {
    if (!hasGarbage(this.store)) return false;
    return freeGarbageSlice(this.store, this.locks, GARBAGE_SLICE) > 0;
  }

  /**
   * Takes a compaction step if only fragmentation keeps the request from fitting. Returns true if
   * there was work to do.
   */
  private compacts(wanted: number): boolean {
    if (!this.limit.evicts) return false;
    const lost = this.limit.evictionStartMax - this.limit.evictionStart;
    const wouldFit = lost > 0 && this.roomLeft + lost >= wanted;
    if (!wouldFit || this.compactor.step(BEFORE_EVICTION) === "idle") return false;
    this.visitedBefore = (this.visitedBefore - COMPACTION_VISITS) | 0;
    return true;
  }

  private sweeps(): boolean {
    // The clock is frozen while a log is replayed, so an expiry sweep would never finish.
    if (this.sweep.isDone || this.store.isApplying) return false;
    this.sweep.step();
    return true;
  }

  private outcomeOfNothing(wanted: number): RoundOutcome {
    if (this.poll() >= wanted) return ENOUGH;
    const hasSwept = this.sweepsBeforeRefusal && !this.store.isApplying && this.sweep.force();
    if (hasSwept && this.poll() >= wanted) return ENOUGH;
    // Garbage that is locked, or that other threads are freeing, will make room soon.
    return hasGarbage(this.store) ? TIME_IS_UP : NOTHING_TO_FREE;
  }

  private isLate(began: number): boolean {
    return this.isSpent || this.clock.monotonicMs() - began > this.timeLimitMs;
  }

  /** Releases the empty spans that shards keep for reuse, if there may be any. */
  private trimShards(): void {
    const { heap, shards } = this.store;
    const now = this.clock.monotonicMs();
    const used = usedBytes(heap);
    if (now - this.trimmedMs < TRIM_PAUSE_MS && used > this.trimmedUsed - TRIM_FREED_BYTES) return;
    this.trimmedMs = now;
    this.trimmedUsed = used;
    for (let shard = 0; shard < shards; shard++) {
      this.locks.tryShard(shard, () => void heap.trim(shard, TRIMMED_FREES));
    }
  }
}

/** Redis's eviction time limit per command, by tenacity: 0.5 ms for 10, unlimited for 100. */
export function evictionTimeMs(tenacity: number): number {
  if (tenacity <= 10) return tenacity * 0.05;
  return tenacity < 100 ? 0.5 * 1.15 ** (tenacity - 10) : Number.POSITIVE_INFINITY;
}
