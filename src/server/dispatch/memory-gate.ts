/**
 * Memory admission: a command is admitted, makes room for itself, waits, or is refused with -OOM.
 * Each thread has its own gate, over counters that all threads share.
 *
 *   in use     bytes in blocks of the heap without the roots of databases: INFO used_memory
 *   received   bytes of unfinished requests, excluding their heap blocks
 *   reserved   bytes that large requests in progress may still allocate
 *   room       maxmemory - in use - received - reserved
 *
 * A request is admitted if there is room. If not, the gate frees garbage, then expired keys, then
 * evicts keys, for as long as `maxmemory-eviction-tenacity` allows a command. When that time is up,
 * Redis runs the command over the limit anyway. Here it may overshoot only a little (BAND);
 * otherwise its session is parked while the thread keeps evicting between other sessions' turns. If
 * there is nothing to evict, the command is refused.
 *
 * When maxmemory is lowered, the limit in force follows the memory down (`excess`), so a request
 * waits only for the room that it needs itself.
 *
 * Summing the counters of all shards costs more than a SET. So after a check, a thread admits small
 * requests unchecked until it has used its `allowance`. All allowances together are a thousandth of
 * maxmemory. A thread that evicts also makes room for a few more requests.
 */

import type { Args } from "../../base/args.ts";
import { countSince } from "../../base/wrapping.ts";
import type { Config } from "../../config/config.ts";
import { evictionLimit, limitBesideFree } from "../../config/heap-limit.ts";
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
import { BIG_ARGUMENT_BYTES, CHUNKS_MAX, SPAN_BYTES, UNIT_BYTES } from "../../limits.ts";
import { H_RESERVED_UNITS, H_SPANS_LIMIT, H_SPANS_USED } from "../../memory/layout.ts";
import { statIndex } from "../../observe/counters.ts";
import { ADMITTED, LATER, REFUSED } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ExceededTime } from "./exceeded-time.ts";

/** Span bytes that a command may need in addition to its request. */
const RESERVE_BYTES = 1 << 20;
/** Allowance for table growth per request, in addition to the request's bytes. */
const GROWTH_BYTES = 1024;
/** Overshoot allowed during eviction: maxmemory / 200. */
const BAND = 200;
/** Total that all threads may admit unchecked: maxmemory / 1024. */
const UNSEEN = 1024;
/** Holes are worth trying once 1/16 of the space in used spans is free. */
const HOLES_MIN = 16;
/** The pause between sweeps for empty spans, unless much was freed. */
const TRIM_PAUSE_MS = 100;
/** The number of remote frees that one trim drains. */
const TRIMMED_FREES = 512;
/** Limit on the extra bytes evicted to make room for the next requests. */
const SLACK_BYTES_MAX = 4096;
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

/** The number of visits that a step of compaction counts as, toward the work limit of a round. */
const COMPACTION_VISITS = 1024;
/**
 * A command stops compacting after this many waits for a shard, since that shard's holder may be
 * waiting for our locks.
 */
const LOCK_WAITS_MAX = 100;

/** Connections that take less than this are not the reason why a container is full. */
const CROWD_BYTES: number = 8 << 20;
const GROWN_UNITS: number = (2 << 20) / UNIT_BYTES;

/** Outcomes of `makeRoom`. */
const ENOUGH = 0;
const TIME_IS_UP = 1;
const NOTHING_TO_EVICT = 2;

const WAITS = statIndex("memory_waits");
const SLICE_MAX = statIndex("eviction_slice_max_usec");
const SLICE_KEYS = statIndex("eviction_slice_max_keys");
const SLICE_VISITS = statIndex("eviction_slice_max_visits");
const SLICE_BYTES = statIndex("eviction_slice_max_bytes");

export type MemoryHost = {
  /** A caller that gets LATER retries at once, without returning to the event loop. */
  readonly retriesAtOnce: boolean;
  /** Bytes of unfinished requests of all threads that are not in the heap. */
  receivedBytes(): number;
  /** Bytes that the connections of all threads take while they are idle. */
  connectionBytes(): number;
  /** Runs something on this thread once the current turn is over. */
  soon(run: () => void): void;
  /** Prepares the thread for background work, as at the start of a tick. */
  enter(): void;
  /** Lets parked sessions try again. */
  resume(): void;
  /** In a container: this thread has allocated a few more megabytes of the heap. */
  grown?(): void;
  /** Reports the duration of an eviction round. */
  evicted(ms: number): void;
  /** One word with this thread's reserved units, in case the thread ends before releasing them. */
  readonly reservation: Int32Array;
};

export class MemoryGate {
  /** During a pause, nothing is evicted or refused. */
  isPaused = false;
  /** Changes to followed scopes are admitted over the limit, since only their writers can evict. */
  admitsApplied = false;
  /** Commands from the log or the primary have already happened, so they are never refused. */
  exemptsApplied = false;
  /** How often keys of arriving slots were refused. */
  importsRefused = 0;
  readonly compactor: Compactor;
  readonly exceeded: ExceededTime;
  private readonly store: Store;
  private readonly control: Int32Array;
  private readonly clock: Clock;
  private readonly locks: ShardLocks;
  private readonly threads: number;
  private readonly host: MemoryHost;
  private readonly eviction: Eviction;
  private readonly sweep: ExpirySweep;
  /** For an embedded store, whose caller may never return to the event loop that expires keys. */
  sweepsBeforeRefusal = false;
  /** In bytes, or infinite. With nothing to evict, commands are refused only above this. */
  private maxmemory = Number.POSITIVE_INFINITY;
  private evicts = false;
  /** The heap's maximum size; infinite if keys may not be evicted to stay within it. */
  private heapBytes = Number.POSITIVE_INFINITY;
  private band = 0;
  /**
   * Bytes above a lowered limit that are yet to be evicted. The value only falls until the limit
   * changes again.
   */
  private excess = 0;
  /** The largest request that is admitted without a check or a reservation. */
  private smallMax = 0;
  private slack = 0;
  private timeLimitMs = 0;
  /**
   * Bytes that may be allocated unchecked, and this thread's allocation count at the last check.
   */
  private allowance = Number.POSITIVE_INFINITY;
  private allocatedBefore = 0;
  /** This thread's allocation count when the host was last told of growth. */
  private grownAt = 0;
  /** Units reserved for the current request, and for the largest waiting one. */
  private reserved = 0;
  private held = 0;
  private isHeldAgain = false;
  /** The least that a waiting session needs, in bytes. */
  private leastWanted = Number.POSITIVE_INFINITY;
  /** This turn of the event loop has used up its eviction time. */
  private isSpent = false;
  private isScheduled = false;
  /** When shards were last trimmed, and the bytes in use then. */
  private trimmedMs = Number.NEGATIVE_INFINITY;
  private trimmedUsed = 0;
  /** Keys that the last round evicted, their bytes, and whether it freed anything at all. */
  private removed = 0;
  private removedBytes = 0;
  /** This thread's visit count when the round began. */
  private visitedBefore = 0;
  private hasFreed = false;
  /** A block that did not fit within the last script or transaction. */
  private nestedBlockBytes = 0;
  /** Room that the last round left. */
  private roomLeft = 0;

  /** Keys are evicted under `briefLocks`, one or a few under each. */
  constructor(
    store: Store,
    locks: ShardLocks,
    briefLocks: ShardLocks,
    threads: number,
    host: MemoryHost,
  ) {
    this.store = store;
    this.exceeded = new ExceededTime(store);
    this.control = store.control;
    this.clock = store.clock;
    this.locks = locks;
    this.threads = threads;
    this.host = host;
    this.eviction = new Eviction(store, briefLocks);
    this.compactor = new Compactor(store, locks);
    this.sweep = new ExpirySweep(store, locks);
  }

  configure(config: Config): void {
    const policy = evictionPolicy(config.maxmemoryPolicy);
    const ofChunks = CHUNKS_MAX * config.memoryChunk;
    const heapBytes = Math.min(this.control[H_SPANS_LIMIT]! * SPAN_BYTES || ofChunks, ofChunks);
    const evicts = config.maxmemory > 0 && config.maxmemoryPolicy !== "noeviction";
    const evictedAbove = Number.isFinite(this.heapBytes)
      ? this.maxmemory
      : Number.POSITIVE_INFINITY;
    this.removed = 0;
    if (!evicts) this.excess = 0;
    else if (config.maxmemory < evictedAbove)
      this.excess = Math.max(0, this.taken() - config.maxmemory);
    this.heapBytes = evicts ? heapBytes : Number.POSITIVE_INFINITY;
    const limit = evictionLimit(config.maxmemory, this.heapBytes);
    this.eviction.configure(policy, config.number("maxmemory-samples"));
    this.store.setAccessMode(
      policy.by === "lfu",
      config.number("lfu-log-factor"),
      config.number("lfu-decay-time"),
    );
    this.store.readsTouch = !config.maxmemoryPolicy.endsWith("-lrm");
    this.timeLimitMs = evictionTimeMs(config.number("maxmemory-eviction-tenacity"));
    this.evicts = evicts;
    this.maxmemory = config.maxmemory || Number.POSITIVE_INFINITY;
    this.band = limit / BAND;
    this.smallMax = limit / UNSEEN / this.threads;
    this.slack = Math.min(SLACK_BYTES_MAX, this.smallMax);
    this.allowance = limit === 0 ? Number.POSITIVE_INFINITY : 0;
    if (this.room() < 0) this.goOnSoon();
  }

  used(): number {
    return usedBytes(this.store.heap);
  }

  /** Where eviction begins: at most `maxmemory`. */
  private get limit(): number {
    const free = this.heapBytes - this.control[H_SPANS_USED]! * SPAN_BYTES;
    return Math.min(this.maxmemory, limitBesideFree(Math.max(free, 0)));
  }

  private room(): number {
    if (this.maxmemory === Number.POSITIVE_INFINITY) return this.maxmemory;
    const reserved = Atomics.load(this.control, H_RESERVED_UNITS) * UNIT_BYTES;
    return this.limit - this.taken() - reserved;
  }

  private poll(): number {
    this.roomLeft = this.room();
    return this.roomLeft;
  }

  private taken(): number {
    return this.used() + this.host.receivedBytes();
  }

  /**
   * Whether writes may allocate this much without admission, because nothing needs to be freed or
   * evicted.
   */
  hasRoom(bytes: number): boolean {
    return (this.isPaused || this.room() >= bytes) && this.store.heap.pool.reserve(bytes);
  }

  isExceeded(): boolean {
    return this.maxmemory !== Number.POSITIVE_INFINITY && this.used() > this.maxmemory;
  }

  /**
   * Admits memory for a running read, which cannot evict. Under an evicting policy, up to half of
   * `maxmemory` may be admitted over the limit, and is evicted right afterwards.
   */
  admitsNow(bytes: number): boolean {
    const beyond = this.used() + bytes - this.maxmemory;
    if (beyond <= 0) return true;
    if (!this.evicts || beyond > this.maxmemory / 2) return false;
    this.allowance = 0;
    this.goOnSoon();
    return true;
  }

  /** Admits a command; `bytes` is the size of its arguments that are not in the heap yet. */
  admit(bytes: number): number {
    return this.isImporting ? this.admitImport(bytes, false) : this.admitCommand(bytes);
  }

  private admitCommand(bytes: number): number {
    this.release();
    if (this.store.budget.isLimited && !this.mayGrow(bytes)) return REFUSED;
    const most = mostOf(bytes);
    const { pool } = this.store.heap;
    if (!pool.reserve(most) && !pool.isSealed) {
      const verdict = this.reclaimSpans(most, () => pool.reserve(most));
      if (verdict !== ADMITTED) return verdict;
    }
    const need = bytes * 2 + GROWTH_BYTES;
    const taken = countSince(this.allocatedBefore, this.store.heap.allocatedUnits);
    return need + taken * UNIT_BYTES <= this.allowance ? ADMITTED : this.admitSlowly(need);
  }

  /** False if connections have taken the RAM that the heap would grow into. */
  private mayGrow(bytes: number): boolean {
    const { budget, heap, isApplying } = this.store;
    if (countSince(this.grownAt, heap.allocatedUnits) >= GROWN_UNITS) {
      this.grownAt = heap.allocatedUnits;
      budget.allocated(GROWN_UNITS * UNIT_BYTES);
      this.host.grown?.();
    }
    if (!budget.isExhausted || isApplying || this.isPaused) return true;
    // A cache at its limit reuses the memory of the keys that it evicts.
    const hasRoom = heap.pool.idleSpans() * SPAN_BYTES > 2 * bytes || this.room() < RESERVE_BYTES;
    return hasRoom || this.host.connectionBytes() < CROWD_BYTES;
  }

  /**
   * Admits a block for a long argument before its command is known. The block is admitted even if
   * there is nothing to evict, since the command may need no memory.
   */
  admitArgument(bytes: number): number {
    return this.isImporting ? this.admitImport(bytes, true) : this.admitBlock(bytes);
  }

  private admitBlock(bytes: number): number {
    if (bytes > this.maxmemory && !(this.exemptsApplied && this.store.isApplying)) return REFUSED;
    this.release();
    if (this.makeRoomForBlock(bytes) === LATER) return LATER;
    if (this.maxmemory === Number.POSITIVE_INFINITY) return ADMITTED;
    const verdict = this.admitSlowly(Math.ceil(bytes / SPAN_BYTES + 1) * SPAN_BYTES);
    return verdict === REFUSED ? ADMITTED : verdict;
  }

  /**
   * Frees adjacent spans for one block: frees garbage, compacts and, in a cache, evicts. A script
   * or transaction passes its locks as `withinCommand`. It cannot wait, and no key may vanish while
   * it runs, so this method only compacts. The next script makes the room before it runs.
   */
  makeRoomForBlock(bytes: number, withinCommand: ShardLocks | null = null): number {
    const { pool } = this.store.heap;
    const most = bytes + SPAN_BYTES;
    const isThere = (): boolean => pool.allows(most);
    if (isThere()) return ADMITTED;
    if (pool.isSealed) return REFUSED;
    if (withinCommand === null) {
      const verdict = this.reclaimSpans(most, isThere);
      return verdict === REFUSED ? this.evictForRun(most) : verdict;
    }
    for (let waits = 0; waits < LOCK_WAITS_MAX && !isThere(); ) {
      const outcome = this.compactor.step(BEFORE_REFUSAL, withinCommand);
      if (outcome === "idle") break;
      if (outcome === "locked") waits++;
    }
    if (isThere()) return ADMITTED;
    this.nestedBlockBytes = bytes;
    return REFUSED;
  }

  /** A full heap's free spans may be scattered. A cache evicts until enough are contiguous. */
  private evictForRun(bytes: number): number {
    const { heap, isApplying } = this.store;
    if (!this.evicts || this.isPaused || isApplying || bytes >= this.heapBytes / 2) return REFUSED;
    const outcome = this.isSpent ? TIME_IS_UP : this.makeRoom(this.room() + bytes);
    if (heap.pool.allows(bytes)) return ADMITTED;
    if (outcome === NOTHING_TO_EVICT) return REFUSED;
    this.wait(0);
    return LATER;
  }

  /**
   * Like `admit`, for a script. A script may store a copy of a long argument, and cannot evict once
   * it runs.
   */
  admitScript(args: Args): number {
    let bytes = this.nestedBlockBytes;
    for (let i = 0; args.bigs !== null && i < args.count; i++)
      if (args.length(i) > BIG_ARGUMENT_BYTES) bytes = Math.max(bytes, args.length(i));
    if (bytes > 0 && this.makeRoomForBlock(bytes) === LATER) return LATER;
    this.nestedBlockBytes = 0;
    return this.admit(args.plainBytes());
  }

  /**
   * Call after a handler if the heap has `missedBytes`. If the handler has only replied with an
   * error, this makes room for the block. Unless the result is REFUSED, the error is retracted and
   * the command must run again. `mark` and `changes` are the values from before the handler.
   */
  afterMiss(
    reply: Reply,
    mark: number,
    changes: number,
    withinCommand: ShardLocks | null = null,
  ): number {
    const { control, heap } = this.store;
    // The handler has freed the blocks that it allocated before the miss, and will need them again.
    const freed = Math.max(0, heap.missedAtSpans - control[H_SPANS_USED]!);
    const bytes = heap.missedBytes + freed * SPAN_BYTES;
    heap.missedBytes = 0;
    const hasFailed = this.store.changes === changes && reply.isErrorAt(mark);
    if (!hasFailed || heap.pool.allows(bytes)) return REFUSED;
    const verdict = this.makeRoomForBlock(bytes, withinCommand);
    if (verdict !== REFUSED) reply.retractError(mark);
    return verdict;
  }

  private get isImporting(): boolean {
    return this.store.isArriving !== null && this.store.isApplying;
  }

  /** Arriving slots get only the room that is free: they must not evict the node's own keys. */
  private admitImport(bytes: number, isArgument: boolean): number {
    this.release();
    const need = isArgument ? bytes + 2 * SPAN_BYTES : bytes * 2 + GROWTH_BYTES;
    const fits = (): boolean => this.room() >= need;
    let verdict = fits() ? ADMITTED : this.reclaimSpans(need, fits);
    if (verdict === ADMITTED)
      verdict = isArgument ? this.admitBlock(bytes) : this.admitCommand(bytes);
    if (verdict === REFUSED) this.importsRefused++;
    return verdict;
  }

  /** Releases the reservation: the memory has been allocated by now, or never will be. */
  release(): void {
    if (this.reserved === 0) return;
    const units = this.reserved;
    this.reserved = 0;
    this.reserve(-units);
  }

  /** No call lies between the two steps, so the thread cannot be terminated between them. */
  private reserve(units: number): void {
    Atomics.add(this.control, H_RESERVED_UNITS, units);
    this.host.reservation[0] = this.reserved + this.held;
  }

  /** True if a command was refused for lack of spans, but the used spans have much free space. */
  hasHoles(bytes: number): boolean {
    if (this.store.heap.pool.reserve(mostOf(bytes))) return false;
    const taken = this.control[H_SPANS_USED]! * SPAN_BYTES;
    return this.used() < taken - taken / HOLES_MIN;
  }

  /**
   * Frees flushed data and compacts when the heap is out of spans, regardless of maxmemory. This
   * has the same time limit as eviction, after which the session waits.
   */
  private reclaimSpans(bytes: number, isThere: () => boolean): number {
    const began = this.clock.monotonicMs();
    while (hasGarbage(this.store)) {
      if (this.isLate(began) || !this.freesGarbage()) {
        this.wait(bytes);
        return LATER;
      }
      if (isThere()) return ADMITTED;
    }
    if (isThere()) return ADMITTED;
    this.trimShards();
    if (isThere()) return ADMITTED;
    const { heap, kept } = this.store;
    // The heap has room, so it is `maxmemory` that refuses.
    if (heap.pool.allows(bytes) && heap.pool.reserve(bytes)) return REFUSED;
    const verdict = this.compactUntil(isThere, began);
    if (verdict === LATER) this.wait(bytes);
    return verdict === REFUSED && kept.awaitsMemory() ? LATER : verdict;
  }

  /** Compacts for a load, which must evict nothing. True if it must wait for more compaction. */
  awaitsBlock(bytes: number): boolean {
    const { pool } = this.store.heap;
    const isThere = (): boolean => pool.allows(bytes + SPAN_BYTES);
    if (pool.isSealed || isThere()) return false;
    const mustWait = this.compactUntil(isThere, this.clock.monotonicMs()) === LATER;
    if (mustWait) this.wait(0);
    return mustWait;
  }

  /** ADMITTED once there is room, REFUSED if compaction cannot make it, or LATER. */
  private compactUntil(isThere: () => boolean, began: number): number {
    for (;;) {
      const outcome = this.compactor.step(BEFORE_REFUSAL);
      if (isThere()) return ADMITTED;
      if (outcome === "idle") return REFUSED;
      if (outcome === "locked" || this.isLate(began)) return LATER;
    }
  }

  private isLate(began: number): boolean {
    return this.isSpent || this.clock.monotonicMs() - began > this.timeLimitMs;
  }

  /** Releases the empty spans that shards keep for reuse, if there may be any. */
  private trimShards(): void {
    const { heap, shards } = this.store;
    const now = this.clock.monotonicMs();
    const used = this.used();
    if (now - this.trimmedMs < TRIM_PAUSE_MS && used > this.trimmedUsed - RESERVE_BYTES) return;
    this.trimmedMs = now;
    this.trimmedUsed = used;
    for (let shard = 0; shard < shards; shard++) {
      this.locks.tryShard(shard, () => void heap.trim(shard, TRIMMED_FREES));
    }
  }

  private admitSlowly(need: number): number {
    if (this.isPaused || (this.admitsApplied && this.store.isApplying)) return ADMITTED;
    this.lowerExcess();
    const units = Math.ceil(need / UNIT_BYTES);
    // This may be the request that `held` is reserved for.
    if (units >= this.held) this.unhold();
    const isSmall = need <= this.smallMax;
    if (!isSmall) {
      this.reserved = units;
      this.reserve(units);
    }
    const wanted = isSmall ? need : 0;
    const outcome = this.isSpent ? TIME_IS_UP : this.makeRoom(wanted);
    const room = (this.isSpent ? this.room() : this.roomLeft) - wanted;
    if (room >= 0) {
      const share = Math.max(this.slack, room / this.threads);
      this.allowance = isSmall ? Math.min(this.smallMax, share) : 0;
      this.allocatedBefore = this.store.heap.allocatedUnits;
      return ADMITTED;
    }
    this.allowance = 0;
    if (outcome === NOTHING_TO_EVICT) {
      if (this.exemptsApplied && this.store.isApplying) return ADMITTED;
      const isNearMax = room + (this.maxmemory - this.limit) + this.band >= 0;
      if (isNearMax && this.taken() <= this.maxmemory) return ADMITTED;
      this.release();
      return REFUSED;
    }
    // Until a round has evicted something, the request may yet have to be refused.
    const excess = this.removed > 0 ? this.excess : 0;
    if (room + this.band + excess >= 0) {
      // One round of eviction for each turn, not for each command of a pipeline.
      if (excess > 0) this.isSpent = !this.host.retriesAtOnce;
      this.goOnSoon();
      return ADMITTED;
    }
    this.wait(need);
    return LATER;
  }

  /** Reservations count as taken, so the room made for a waiting request stays reserved for it. */
  private lowerExcess(): void {
    if (this.excess > 0) this.excess = Math.max(0, Math.min(this.excess, -this.room()));
  }

  /** Keeps a waiting request's reservation, so that small requests cannot starve it. */
  private wait(need: number): void {
    if (this.reserved !== 0 && this.held === 0) {
      this.held = this.reserved;
      this.reserved = 0;
    } else {
      this.release();
    }
    this.isHeldAgain = true;
    this.leastWanted = Math.min(this.leastWanted, need);
    this.isSpent = !this.host.retriesAtOnce;
    this.store.stats.add(WAITS, 1);
    this.goOnSoon();
  }

  private unhold(): void {
    if (this.held === 0) return;
    const units = this.held;
    this.held = 0;
    this.reserve(-units);
  }

  /** Makes room for `wanted` bytes on top of the reservations, within a command's time limit. */
  private makeRoom(wanted: number): number {
    this.roomLeft = this.room();
    if (this.roomLeft >= wanted) {
      this.exceeded.note(false);
      return ENOUGH;
    }
    const began = this.clock.monotonicMs();
    this.removed = 0;
    this.removedBytes = 0;
    this.visitedBefore = this.store.heap.work.visitedTotal;
    const outcome = this.freeSome(wanted, began);
    if (outcome === NOTHING_TO_EVICT) this.excess = 0;
    const ms = this.clock.monotonicMs() - began;
    const { stats } = this.store;
    stats.max(SLICE_KEYS, this.removed);
    stats.max(SLICE_BYTES, this.removedBytes);
    stats.max(SLICE_VISITS, this.visited());
    stats.max(SLICE_MAX, ms * 1000);
    this.host.evicted(ms);
    this.exceeded.note(outcome !== ENOUGH && this.taken() > this.maxmemory);
    return outcome;
  }

  private freeSome(wanted: number, began: number): number {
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

  /**
   * The amount of work bounds a round too, since elapsed time says nothing about a thread that was
   * not running.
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
    if (!this.evicts) return false;
    const lost = evictionLimit(this.maxmemory, this.heapBytes) - this.limit;
    const wouldFit = lost > 0 && this.roomLeft + lost >= wanted;
    if (!wouldFit || this.compactor.step(BEFORE_EVICTION) === "idle") return false;
    this.visitedBefore = (this.visitedBefore - COMPACTION_VISITS) | 0;
    return true;
  }

  private sweeps(): boolean {
    // Time stands still while a log is applied, so a sweep would never be done.
    if (this.sweep.isDone || this.store.isApplying) return false;
    this.sweep.step();
    return true;
  }

  private outcomeOfNothing(wanted: number): number {
    if (this.poll() >= wanted) return ENOUGH;
    const hasSwept = this.sweepsBeforeRefusal && !this.store.isApplying && this.sweep.force();
    if (hasSwept && this.poll() >= wanted) return ENOUGH;
    // Garbage that is locked, or that other threads are freeing, will make room soon.
    return hasGarbage(this.store) ? TIME_IS_UP : NOTHING_TO_EVICT;
  }

  /** Keeps evicting between session turns, until there is room or nothing left to evict. */
  private goOnSoon(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.host.soon(() => this.goOn());
  }

  private goOn(): void {
    this.isScheduled = false;
    this.isSpent = false;
    this.host.enter();
    if (this.isPaused) return;
    const outcome = this.makeRoom(0);
    this.lowerExcess();
    // If nothing could be freed, the next tick tries again.
    if (outcome === TIME_IS_UP && this.hasFreed) this.goOnSoon();
    if (this.leastWanted === Number.POSITIVE_INFINITY) return;
    const room = this.room() + this.held * UNIT_BYTES + this.band + this.excess;
    if (outcome === TIME_IS_UP && room < this.leastWanted) return;
    this.leastWanted = Number.POSITIVE_INFINITY;
    this.host.resume();
  }

  /** Does the work that no command has triggered. Called many times a second. */
  tick(): void {
    if (this.held !== 0 && !this.isHeldAgain) this.unhold();
    this.isHeldAgain = false;
    this.isSpent = false;
    if (this.maxmemory === Number.POSITIVE_INFINITY || this.room() >= 0) {
      this.exceeded.note(false);
      return;
    }
    // Queued transactions take memory without allocating from the heap.
    this.allowance = 0;
    this.goOnSoon();
  }
}

/** The most span bytes that a command with `bytes` of arguments may allocate. */
function mostOf(bytes: number): number {
  return bytes * 2 + RESERVE_BYTES;
}

/** Redis's eviction time limit per command, by tenacity: 0.5 ms for 10, unlimited for 100. */
export function evictionTimeMs(tenacity: number): number {
  if (tenacity <= 10) return tenacity * 0.05;
  return tenacity < 100 ? 0.5 * 1.15 ** (tenacity - 10) : Number.POSITIVE_INFINITY;
}
