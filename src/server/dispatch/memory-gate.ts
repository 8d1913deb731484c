/**
 * Memory admission: a command is admitted, makes room for itself, waits, or is refused with -OOM.
 * Each thread has its own gate.
 *
 * A request is admitted if there is room (`memory-limit.ts`). If not, the gate reclaims memory
 * (`reclaimer.ts`) for as long as `maxmemory-eviction-tenacity` allows. When that time is up,
 * Redis runs the command over the limit anyway. Here it may overshoot only a little (BAND);
 * otherwise its session is parked while the thread keeps evicting between other sessions' turns. If
 * there is nothing to evict, the command is refused.
 *
 * When maxmemory is lowered, the effective limit falls gradually as keys are evicted (`excess`), so
 * a request waits only for the room that it needs itself.
 *
 * Summing the counters of all shards costs more than a SET. So after a check, a thread admits small
 * requests unchecked until it has used its `allowance`. All allowances together are a thousandth of
 * maxmemory. A thread that evicts also makes room for a few more requests.
 */

import type { Args } from "../../base/args.ts";
import { countSince } from "../../base/wrapping.ts";
import type { Config } from "../../config/config.ts";
import type { ShardLocks } from "../../keyspace/flush.ts";
import type { Store } from "../../keyspace/store.ts";
import { usedBytes } from "../../keyspace/tables/roots.ts";
import { BIG_ARGUMENT_BYTES, SPAN_BYTES, UNIT_BYTES } from "../../limits.ts";
import { H_RESERVED_UNITS, H_SPANS_USED } from "../../memory/layout.ts";
import { statIndex } from "../../observe/counters.ts";
import { ADMITTED, LATER, type MemoryVerdict, REFUSED } from "../../protocol/parser.ts";
import type { Reply } from "../../protocol/reply.ts";
import { ExceededTime } from "./exceeded-time.ts";
import { MemoryLimit } from "./memory-limit.ts";
import { ENOUGH, NOTHING_TO_FREE, Reclaimer, type RoundOutcome, TIME_IS_UP } from "./reclaimer.ts";

/** Span bytes that a command may need in addition to its request. */
const RESERVE_BYTES = 1 << 20;
/** Allowance for table growth per request, in addition to the request's bytes. */
const GROWTH_BYTES = 1024;
/** Overshoot allowed during eviction: maxmemory / 200. */
const BAND = 200;
/** Total that all threads may admit unchecked: maxmemory / 1024. */
const UNSEEN = 1024;
/** A refused command may try the gaps in partly used spans once 1/16 of their space is free. */
const HOLES_MIN = 16;
/** Limit on the extra bytes evicted to make room for the next requests. */
const SLACK_BYTES_MAX = 4096;
/** The least memory that connections must use before writes are refused because of them. */
const CROWD_BYTES: number = 8 << 20;
const GROWN_UNITS: number = (2 << 20) / UNIT_BYTES;

const WAITS = statIndex("memory_waits");

export type MemoryHost = {
  /** A caller that gets LATER retries at once, without returning to the event loop. */
  readonly retriesAtOnce: boolean;
  /** Bytes of unfinished requests of all threads that are not in the heap. */
  readonly receivedBytes: () => number;
  /** Bytes that the connections of all threads take while they are idle. */
  connectionBytes(): number;
  /** Runs something on this thread once the current turn is over. */
  soon(run: () => void): void;
  /** Prepares the thread for background work, as at the start of a tick. */
  enter(): void;
  /** Lets parked sessions try again. */
  resume(): void;
  /** Clients hold buffers that will soon drain or be dropped. */
  hasBuffersToDrop(): boolean;
  /** Reports the duration of an eviction round. */
  readonly evicted: (ms: number) => void;
  /**
   * A shared word that records this thread's reserved units, so that they can be released if the
   * thread is terminated.
   */
  readonly reservation: Int32Array;
};

export class MemoryGate {
  /** During a pause, nothing is evicted or refused. */
  isPaused = false;
  /**
   * Set in a quorum: replicated writes are admitted even over the limit, since only a scope's owner
   * can evict its keys.
   */
  admitsApplied = false;
  /**
   * If set, commands from the AOF or the primary may exceed `maxmemory` when nothing can be
   * evicted. They have already happened, so they must not be refused.
   */
  exemptsApplied = false;
  /** The number of times that memory was refused for keys of slots being imported. */
  importsRefused = 0;
  readonly reclaimer: Reclaimer;
  readonly exceeded: ExceededTime;
  private readonly store: Store;
  private readonly control: Int32Array;
  private readonly limit: MemoryLimit;
  private readonly threads: number;
  private readonly host: MemoryHost;
  private band = 0;
  /**
   * Bytes above a lowered limit that are yet to be evicted. The value only falls until the limit
   * changes again.
   */
  private excess = 0;
  /** The largest request that is admitted without a check or a reservation. */
  private smallMax = 0;
  /**
   * Bytes that may be allocated unchecked, and this thread's allocation count at the last check.
   */
  private allowance = Number.POSITIVE_INFINITY;
  private allocatedBefore = 0;
  /** This thread's allocation count when the budget was last told of growth. */
  private grownAt = 0;
  /** Reserved heap units: `reserved` for the current request, `held` for a request that waits. */
  private reserved = 0;
  private held = 0;
  private isHeldAgain = false;
  /** The least that a waiting session needs, in bytes. */
  private leastWanted = Number.POSITIVE_INFINITY;
  private isScheduled = false;
  /** The size of a block that did not fit during the last script or transaction, or 0. */
  private nestedBlockBytes = 0;

  /** Eviction uses `briefLocks`, and removes only a few keys each time it takes a lock. */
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
    this.threads = threads;
    this.host = host;
    this.limit = new MemoryLimit(store, host.receivedBytes);
    const { exceeded, limit } = this;
    this.reclaimer = new Reclaimer({
      store,
      limit,
      locks,
      briefLocks,
      exceeded,
      evicted: host.evicted,
    });
  }

  configure(config: Config): void {
    const { limit } = this;
    const evictedAbove = limit.evicts ? limit.evictionStartMax : Number.POSITIVE_INFINITY;
    limit.configure(config);
    if (!limit.evicts) this.excess = 0;
    else if (limit.evictionStartMax < evictedAbove)
      this.excess = Math.max(0, limit.taken() - limit.evictionStartMax);
    const start = limit.isSet ? limit.evictionStartMax : 0;
    this.band = start / BAND;
    this.smallMax = start / UNSEEN / this.threads;
    this.allowance = limit.isSet ? 0 : Number.POSITIVE_INFINITY;
    this.reclaimer.configure(config, Math.min(SLACK_BYTES_MAX, this.smallMax));
    if (limit.room() < 0) this.goOnSoon();
  }

  used(): number {
    return usedBytes(this.store.heap);
  }

  /**
   * Whether writes may allocate this much without admission, because nothing needs to be freed or
   * evicted.
   */
  hasRoom(bytes: number): boolean {
    return (this.isPaused || this.limit.room() >= bytes) && this.store.heap.pool.reserve(bytes);
  }

  isExceeded(): boolean {
    return this.limit.isSet && this.used() > this.limit.maxmemory;
  }

  /**
   * Admits memory for a running read, which cannot evict. Under an evicting policy, up to half of
   * `maxmemory` may be admitted over the limit, and is evicted right afterwards.
   */
  admitsNow(bytes: number): boolean {
    const beyond = this.used() + bytes - this.limit.maxmemory;
    if (beyond <= 0) return true;
    if (!this.limit.evicts || beyond > this.limit.maxmemory / 2) return false;
    this.allowance = 0;
    this.goOnSoon();
    return true;
  }

  /** Admits a command; `bytes` is the size of its arguments that are not in the heap yet. */
  admit(bytes: number): MemoryVerdict {
    return this.isImporting ? this.admitImport(bytes, false) : this.admitCommand(bytes);
  }

  private admitCommand(bytes: number): MemoryVerdict {
    this.release();
    if (this.store.budget.isLimited && !this.mayGrow(bytes)) {
      const verdict = this.admitInPlace(bytes * 2 + GROWTH_BYTES);
      if (verdict !== ADMITTED) return verdict;
    }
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
    }
    if (!budget.isExhausted || isApplying || this.isPaused) return true;
    // A heap that has reached `maxmemory` reuses the memory of deleted and evicted keys.
    const { pool } = heap;
    const touched = pool.touchedSpans() * SPAN_BYTES;
    const isGrown = touched + RESERVE_BYTES > this.limit.maxmemory;
    const hasRoom = isGrown || pool.idleSpans() * SPAN_BYTES > 2 * bytes;
    return hasRoom || this.host.connectionBytes() < CROWD_BYTES;
  }

  /** Admits a write although the heap cannot grow: buffers give way first, and then keys. */
  private admitInPlace(need: number): MemoryVerdict {
    if (this.host.hasBuffersToDrop()) return LATER;
    if (!this.limit.evicts) return REFUSED;
    const outcome = this.makeRoom(this.limit.room() + need);
    if (outcome !== TIME_IS_UP) return outcome === ENOUGH ? ADMITTED : REFUSED;
    this.wait(0);
    return LATER;
  }

  /**
   * Admits a block for a long argument before its command is known. The block is admitted even if
   * there is nothing to evict, since the command may need no memory.
   */
  admitArgument(bytes: number): MemoryVerdict {
    return this.isImporting ? this.admitImport(bytes, true) : this.admitBlock(bytes);
  }

  private admitBlock(bytes: number): MemoryVerdict {
    if (bytes > this.limit.maxmemory && !(this.exemptsApplied && this.store.isApplying))
      return REFUSED;
    this.release();
    if (this.makeRoomForBlock(bytes) === LATER) return LATER;
    if (!this.limit.isSet) return ADMITTED;
    const verdict = this.admitSlowly(Math.ceil(bytes / SPAN_BYTES + 1) * SPAN_BYTES);
    return verdict === REFUSED ? ADMITTED : verdict;
  }

  /**
   * Makes a run of free spans for one block, by freeing garbage, compacting and, if the policy
   * allows, evicting.
   *
   * A script or transaction passes its locks as `withinCommand`. It cannot wait or lose keys while
   * it runs, so it only compacts. If that fails, `admitScript` makes room before the next script.
   */
  makeRoomForBlock(bytes: number, withinCommand: ShardLocks | null = null): MemoryVerdict {
    const { pool } = this.store.heap;
    const most = bytes + SPAN_BYTES;
    const isThere = (): boolean => pool.allows(most);
    if (isThere()) return ADMITTED;
    if (pool.isSealed) return REFUSED;
    if (withinCommand === null) {
      const verdict = this.reclaimSpans(most, isThere);
      return verdict === REFUSED ? this.evictForRun(most) : verdict;
    }
    if (this.reclaimer.compactWithin(withinCommand, isThere)) return ADMITTED;
    this.nestedBlockBytes = bytes;
    return REFUSED;
  }

  /** Evicts keys, if the policy allows, until the heap has `bytes` in contiguous free spans. */
  private evictForRun(bytes: number): MemoryVerdict {
    const { heap, isApplying } = this.store;
    const mayEvict = isApplying ? this.isImporting && this.limit.evictsAnyKey : this.limit.evicts;
    if (!mayEvict || this.isPaused || bytes >= this.limit.heapBytes / 2) return REFUSED;
    const outcome = this.makeRoom(this.limit.room() + bytes);
    if (heap.pool.allows(bytes)) return ADMITTED;
    if (outcome === NOTHING_TO_FREE) return REFUSED;
    this.wait(0);
    return LATER;
  }

  /**
   * Like `admit`, but first makes room for a copy of the script's longest argument. The script may
   * store such a copy, and cannot evict once it runs.
   */
  admitScript(args: Args): MemoryVerdict {
    let bytes = this.nestedBlockBytes;
    for (let i = 0; args.bigs !== null && i < args.count; i++)
      if (args.length(i) > BIG_ARGUMENT_BYTES) bytes = Math.max(bytes, args.length(i));
    if (bytes > 0 && this.makeRoomForBlock(bytes) === LATER) return LATER;
    this.nestedBlockBytes = 0;
    return this.admit(args.plainBytes());
  }

  /**
   * Call after a handler has failed to allocate a large block (`heap.missedBytes`). Makes room for
   * the block if the handler replied with an error and changed nothing. Unless the result is
   * REFUSED, the error is removed from the reply, and the command must run again. `mark`,
   * `changes` and `spans` are `reply.length`, `store.changes` and H_SPANS_USED before the handler.
   */
  afterMiss(
    reply: Reply,
    mark: number,
    changes: number,
    spans: number,
    withinCommand: ShardLocks | null = null,
  ): MemoryVerdict {
    const { heap } = this.store;
    // The handler will again need what it allocated before the miss, which may not be freed yet.
    const bytes = heap.missedBytes + Math.max(0, heap.missedAtSpans - spans) * SPAN_BYTES;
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

  /** Admits data of a slot being imported. Only in a cache may it evict this node's keys. */
  private admitImport(bytes: number, isArgument: boolean): MemoryVerdict {
    this.release();
    const need = isArgument ? bytes + 2 * SPAN_BYTES : bytes * 2 + GROWTH_BYTES;
    const fits = (): boolean => this.limit.room() >= need;
    let verdict = this.limit.evictsAnyKey || fits() ? ADMITTED : this.reclaimSpans(need, fits);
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

  /**
   * Updates the shared total and this thread's record of its share. There is no function call
   * between the two writes, so the thread cannot be terminated between them.
   */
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

  /** Frees spans when the heap has too few. If the time runs out, the session waits. */
  private reclaimSpans(bytes: number, isThere: () => boolean): MemoryVerdict {
    const { kept } = this.store;
    const outcome = this.reclaimer.freeSpans(bytes, isThere);
    if (outcome === ENOUGH) return ADMITTED;
    if (outcome === TIME_IS_UP) {
      this.wait(bytes);
      return LATER;
    }
    return !this.reclaimer.hasSpans(bytes) && kept.awaitsMemory() ? LATER : REFUSED;
  }

  /**
   * Compacts the heap to fit a block while a dataset loads; evicts nothing. Returns true if the
   * loader must wait for more compaction.
   */
  awaitsBlock(bytes: number): boolean {
    const { pool } = this.store.heap;
    const isThere = (): boolean => pool.allows(bytes + SPAN_BYTES);
    if (pool.isSealed || isThere()) return false;
    const mustWait = this.reclaimer.compactUntil(isThere) === TIME_IS_UP;
    if (mustWait) this.wait(0);
    return mustWait;
  }

  private admitSlowly(need: number): MemoryVerdict {
    if (this.isPaused || (this.admitsApplied && this.store.isApplying)) return ADMITTED;
    this.lowerExcess();
    const units = Math.ceil(need / UNIT_BYTES);
    // Release the reservation kept for a waiting request, since this may be its retry.
    if (units >= this.held) this.unhold();
    const isSmall = need <= this.smallMax;
    if (!isSmall) {
      this.reserved = units;
      this.reserve(units);
    }
    const wanted = isSmall ? need : 0;
    const outcome = this.makeRoom(wanted);
    const room = this.reclaimer.roomLeft - wanted;
    if (room >= 0) {
      const share = Math.max(this.reclaimer.slack, room / this.threads);
      this.allowance = isSmall ? Math.min(this.smallMax, share) : 0;
      this.allocatedBefore = this.store.heap.allocatedUnits;
      return ADMITTED;
    }
    this.allowance = 0;
    if (outcome === NOTHING_TO_FREE) {
      if (this.exemptsApplied && this.store.isApplying) return ADMITTED;
      const isNearMax = room + (this.limit.maxmemory - this.limit.evictionStart) + this.band >= 0;
      if (isNearMax && this.limit.taken() <= this.limit.maxmemory) return ADMITTED;
      this.release();
      return REFUSED;
    }
    // Count `excess` as free room only while eviction makes progress. If the last round evicted
    // nothing, those bytes might never be freed.
    const excess = this.reclaimer.removed > 0 ? this.excess : 0;
    if (room + this.band + excess >= 0) {
      // One round of eviction for each turn, not for each command of a pipeline.
      if (excess > 0) this.reclaimer.isSpent = !this.host.retriesAtOnce;
      this.goOnSoon();
      return ADMITTED;
    }
    this.wait(need);
    return LATER;
  }

  /**
   * Lowers `excess` to the bytes still over the limit. Reservations count as used, so the room made
   * for a waiting request stays reserved for it.
   */
  private lowerExcess(): void {
    if (this.excess > 0) this.excess = Math.max(0, Math.min(this.excess, -this.limit.room()));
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
    this.reclaimer.isSpent = !this.host.retriesAtOnce;
    this.store.stats.add(WAITS, 1);
    this.goOnSoon();
  }

  private unhold(): void {
    if (this.held === 0) return;
    const units = this.held;
    this.held = 0;
    this.reserve(-units);
  }

  private makeRoom(wanted: number): RoundOutcome {
    const outcome = this.reclaimer.makeRoom(wanted);
    if (outcome === NOTHING_TO_FREE) this.excess = 0;
    return outcome;
  }

  /** Keeps evicting between session turns, until there is room or nothing left to evict. */
  private goOnSoon(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.host.soon(() => this.goOn());
  }

  private goOn(): void {
    this.isScheduled = false;
    this.reclaimer.isSpent = false;
    this.host.enter();
    if (this.isPaused) return;
    const outcome = this.makeRoom(0);
    this.lowerExcess();
    // If nothing could be freed, the next tick tries again.
    if (outcome === TIME_IS_UP && this.reclaimer.hasFreed) this.goOnSoon();
    if (this.leastWanted === Number.POSITIVE_INFINITY) return;
    const room = this.limit.room() + this.held * UNIT_BYTES + this.band + this.excess;
    if (outcome === TIME_IS_UP && room < this.leastWanted) return;
    this.leastWanted = Number.POSITIVE_INFINITY;
    this.host.resume();
  }

  /** Does the work that no command has triggered. Called many times a second. */
  tick(): void {
    if (this.held !== 0 && !this.isHeldAgain) this.unhold();
    this.isHeldAgain = false;
    this.reclaimer.isSpent = false;
    if (!this.limit.isSet || this.limit.room() >= 0) {
      this.exceeded.note(false);
      return;
    }
    // Force a check at the next request. The allowance tracks only heap allocations, and queued
    // transactions take memory outside the heap.
    this.allowance = 0;
    this.goOnSoon();
  }
}

/** The most span bytes that a command with `bytes` of arguments may allocate. */
function mostOf(bytes: number): number {
  return bytes * 2 + RESERVE_BYTES;
}
