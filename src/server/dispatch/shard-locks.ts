/**
 * One thread's shard locks: the current command's, taken in ascending order, and single locks for
 * background work. Only the dispatcher's single-key path takes shard locks elsewhere.
 *
 * Waiting can fail: if a lock is not acquired within PATIENCE_MS, all locks are released. The
 * caller may then mark the shard, so that its release wakes this thread.
 *
 * A script that may touch undeclared keys first takes the script lock. Its holder may lock more
 * shards in any order and never backs off; this is safe because all other threads back off. A
 * confined script takes its thread's lock instead, for which only a barrier competes.
 */
import type { Args } from "../../base/args.ts";
import { assert } from "../../base/assert.ts";
import type { KeyList } from "../../commands/core/key-specs.ts";
import type { ShardLocks } from "../../keyspace/flush.ts";
import {
  H_SCRIPT_LOCK,
  H_SERIAL_SCRIPTS,
  RECORDER_ENTRIES,
  S_RECORDER,
  S_RECORDER_AT,
  scriptRow,
  shardRow,
} from "../../memory/layout.ts";
import {
  acquire,
  acquireAlone,
  FREE,
  type LockCounters,
  park,
  release,
  releaseAlone,
  tryAcquire,
  type Waiting,
} from "../../memory/lock.ts";
import { statIndex } from "../../observe/counters.ts";
import type { ThreadContext } from "../context.ts";

/** Longest wait for a lock. */
const PATIENCE_MS = 1;
/** `acquire` returns a busy script lock as SCRIPTS plus its index, to tell it from a shard. */
const SCRIPTS = 1 << 30;
const NO_LINES: readonly number[] = [];
const SCRIPT_LOCK: readonly number[] = [H_SCRIPT_LOCK];
/** In the flight recorder: the command has several keys, or none. */
const NO_SLOT = -1;

const CONTENDED = statIndex("lock_contended");
const WAIT_USEC = statIndex("lock_wait_usec");
const HOLD_MAX = statIndex("lock_hold_max_usec");

export type LockHost = {
  /** Client events are published before a lock is released, so they precede the next holder's. */
  readonly events: { readonly hasPending: boolean; commit(): void };
  /** Wakes the threads in `mask` (modulo 32), which have sessions parked on a released lock. */
  wakeParked(mask: number): void;
};

export class DispatchLocks implements ShardLocks {
  /**
   * No other thread takes locks, so commands can lock shards with plain writes. Turned off between
   * turns, before any other thread starts.
   */
  isAlone: boolean;
  /** Locks taken since the dispatcher last counted. */
  taken = 0;
  /**
   * The parallel replay batch that this thread can help with: journal/replay/parallel-replay.ts.
   */
  batch: { readonly hasUnclaimed: boolean } | null = null;
  /**
   * Untimed locks, for steps so short that timing would cost more than the step. A caller that
   * takes many steps times them together.
   */
  readonly brief: ShardLocks = { tryShard: (shard, run) => this.tryBriefly(shard, run) };
  /** For compaction between the commands of a script or transaction. */
  readonly withinCommand: ShardLocks = {
    tryShard: (shard, run) => this.tryWithinCommand(shard, run),
  };
  private readonly context: ThreadContext;
  private readonly host: LockHost;
  private readonly control: Int32Array;
  private readonly waiting: Waiting;
  private readonly counters: LockCounters;
  private readonly marks: Uint8Array;
  /** The current command's shards, in ascending order. */
  private readonly list: Int32Array;
  private count = 0;
  private sharers = 0;
  /** The shards in `list` are held, so nested calls can visit them without locking. */
  private isHolding = false;
  /** The script locks that the current command takes before its shards. */
  private scriptLines: readonly number[] = NO_LINES;
  private readonly ownScriptLine: readonly number[];
  private readonly allScriptLines: readonly number[];

  constructor(context: ThreadContext, host: LockHost, waiting: Waiting, counters: LockCounters) {
    this.context = context;
    this.isAlone = context.threads === 1;
    this.host = host;
    this.control = context.store.control;
    this.waiting = waiting;
    this.counters = counters;
    this.marks = new Uint8Array(context.shards);
    this.list = new Int32Array(context.shards);
    const rows = Array.from({ length: context.threads }, (_, thread) => scriptRow(thread));
    this.ownScriptLine = [scriptRow(context.thread)];
    this.allScriptLines = [H_SCRIPT_LOCK, ...rows];
  }

  /** A side thread starts or stops taking locks. Called between turns. */
  share(isOn: boolean): void {
    this.sharers += isOn ? 1 : -1;
    this.isAlone = this.context.threads === 1 && this.sharers === 0;
  }

  get isOnlyWriter(): boolean {
    return this.context.loads.running === 1;
  }

  /** Clears the wanted locks for the next command. */
  wantNone(): void {
    const { list, marks } = this;
    for (let n = 0; n < this.count; n++) marks[list[n]!] = 0;
    this.count = 0;
    this.scriptLines = NO_LINES;
  }

  /** Adds the script lock to the wanted locks. */
  wantScripts(): void {
    this.scriptLines = SCRIPT_LOCK;
  }

  /**
   * Adds this thread's own script lock to the wanted locks, for a script that needs no more shards
   * once it runs. After `serializeScripts`, adds the global script lock instead.
   */
  wantConfinedScript(): void {
    const { control } = this;
    const isSerial = control[H_SERIAL_SCRIPTS]! > 0;
    if (isSerial) Atomics.sub(control, H_SERIAL_SCRIPTS, 1);
    this.scriptLines = isSerial ? SCRIPT_LOCK : this.ownScriptLine;
  }

  /** Wants every script lock, which keeps scripts from running on any thread. */
  wantAllScripts(): void {
    this.scriptLines = this.allScriptLines;
  }

  wantAll(): void {
    for (let shard = 0; shard < this.context.shards; shard++) this.want(shard);
  }

  /** Adds a shard to the wanted locks, unless it is there already. */
  want(shard: number): void {
    const { marks, list } = this;
    if (marks[shard] !== 0) return;
    marks[shard] = 1;
    let at = this.count++;
    for (; at > 0 && list[at - 1]! > shard; at--) list[at] = list[at - 1]!;
    list[at] = shard;
  }

  wantKeys(keys: KeyList, args: Args): void {
    const { store } = this.context;
    for (let k = 0; k < keys.count; k++) this.want(store.shardOf(args.slot[keys.at[k]!]!));
  }

  /** Takes all wanted locks and returns -1, or takes none and returns the lock to `park` on. */
  acquire(): number {
    const { context, control, list, scriptLines } = this;
    for (let n = 0; n < scriptLines.length; n++) {
      if (this.acquireLine(scriptLines[n]!)) continue;
      this.releaseScriptLines(n);
      if (n > 0) this.serializeScripts();
      return SCRIPTS + scriptLines[n]!;
    }
    for (let n = 0; n < this.count; n++) {
      const shard = list[n]!;
      const line = shardRow(shard);
      if (this.isAlone && control[line] === FREE) {
        acquireAlone(control, line);
      } else if (!tryAcquire(control, line, context.thread) && !this.acquireForCommand(shard)) {
        this.releaseFirst(n);
        this.releaseScriptLines(scriptLines.length);
        if (this.count > 1 && scriptLines !== this.ownScriptLine) this.serializeScripts();
        return shard;
      }
    }
    context.store.shardTimes.enterAll(list, this.count);
    this.taken += this.count;
    this.isHolding = true;
    return -1;
  }

  /**
   * Makes the next few scripts take the script lock, and so run one at a time. With slow scripts on
   * every thread, a command that needs many locks would otherwise never find them all free.
   */
  private serializeScripts(): void {
    Atomics.store(this.control, H_SERIAL_SCRIPTS, 2 * this.context.threads);
  }

  private releaseScriptLines(count: number): void {
    for (let n = count - 1; n >= 0; n--) this.releaseLine(this.scriptLines[n]!);
  }

  /** Advances the clock, which a transaction freezes, before more work under the same locks. */
  renewTime(): void {
    const { store } = this.context;
    store.clock.refresh();
    store.shardTimes.enterAll(this.list, this.count);
  }

  release(): void {
    this.host.events.commit();
    this.isHolding = false;
    this.releaseFirst(this.count);
    this.releaseScriptLines(this.scriptLines.length);
  }

  /** Whether the script that runs may wait for more shards. */
  get mayTakeMore(): boolean {
    return this.scriptLines === SCRIPT_LOCK;
  }

  /**
   * The lock that the running script's time is attributed to: its lowest shard, or the shard count,
   * which stands for the global script lock.
   */
  get scriptLock(): number {
    return this.mayTakeMore || this.count === 0 ? this.context.shards : this.list[0]!;
  }

  /** Locks one more shard for the running script. Returns false if the lock was not acquired. */
  takeMore(shard: number): boolean {
    if (this.marks[shard] !== 0) return true;
    assert(this.isHolding, "only a running script takes more shards");
    if (!this.mayTakeMore || !this.acquireLine(shardRow(shard))) return false;
    this.want(shard);
    this.context.store.shardTimes.join(shard);
    this.taken++;
    return true;
  }

  /** True if this shard is in the current command's set of held locks. */
  holds(shard: number): boolean {
    return this.isHolding && this.marks[shard] !== 0;
  }

  private releaseFirst(count: number): void {
    for (let n = count - 1; n >= 0; n--) {
      if (this.isAlone) releaseAlone(this.control, shardRow(this.list[n]!));
      else this.releaseOne(this.list[n]!);
    }
  }

  releaseOne(shard: number): void {
    this.releaseLine(shardRow(shard));
  }

  private releaseLine(line: number): void {
    const { events } = this.host;
    if (events.hasPending) events.commit();
    this.unlock(line);
  }

  private unlock(line: number): void {
    const parked = release(this.control, line);
    if (parked !== 0) this.host.wakeParked(parked);
  }

  private acquireLine(line: number): boolean {
    return tryAcquire(this.control, line, this.context.thread) || this.waitFor(line);
  }

  /** Waits for a contended lock; false if it is not acquired within PATIENCE_MS. */
  acquireSlowly(shard: number): boolean {
    return this.waitFor(shardRow(shard));
  }

  /**
   * Like `acquireSlowly`, but fails at once if this thread could help with a replay batch instead.
   */
  acquireForCommand(shard: number): boolean {
    return this.batch?.hasUnclaimed !== true && this.acquireSlowly(shard);
  }

  private waitFor(line: number): boolean {
    const { context, control, counters, waiting } = this;
    const waited = counters.waitMs;
    const got = acquire(control, line, context.thread, waiting, PATIENCE_MS, counters);
    context.stats.add(CONTENDED, 1);
    context.stats.add(WAIT_USEC, Math.round((counters.waitMs - waited) * 1000));
    return got;
  }

  /** Makes the parked sessions of all threads retry. */
  resumeAll(): void {
    this.host.wakeParked(-1);
  }

  /** Makes this thread's parked sessions retry, in the next turn of its event loop. */
  resumeOwn(): void {
    this.host.wakeParked(1 << (this.context.thread & 31));
  }

  /** Marks the unavailable lock, so that its release wakes this thread. */
  park(shard: number): void {
    const line = shard >= SCRIPTS ? shard - SCRIPTS : shardRow(shard);
    park(this.control, line, this.context.thread);
    // The lock may have been released between the last attempt and the mark.
    if (tryAcquire(this.control, line, this.context.thread)) this.releaseLine(line);
  }

  /** Calls `run` under one shard's lock; false if it is not acquired within PATIENCE_MS. */
  withShard(shard: number, command: number, run: () => void): boolean {
    if (this.holds(shard)) {
      run();
      return true;
    }
    const { context, control } = this;
    const row = shardRow(shard);
    if (!tryAcquire(control, row, context.thread) && !this.acquireSlowly(shard)) return false;
    this.record(row, command, NO_SLOT);
    this.taken++;
    this.runHolding(shard, run);
    return true;
  }

  /** Like `withShard`, but gives up at once if the lock is busy. For work that can wait. */
  tryShard(shard: number, run: () => void): boolean {
    assert(!this.isHolding, "background work within a command");
    if (!tryAcquire(this.control, shardRow(shard), this.context.thread)) return false;
    this.runHolding(shard, run);
    return true;
  }

  /**
   * Calls `run` under a shard's lock in the middle of a command. Leaves the command's time frozen,
   * and its events uncommitted.
   */
  private tryWithinCommand(shard: number, run: () => void): boolean {
    const isHeld = this.holds(shard);
    if (!isHeld && !this.acquireLine(shardRow(shard))) return false;
    this.context.store.heap.pool.sync();
    run();
    if (!isHeld) this.unlock(shardRow(shard));
    return true;
  }

  private tryBriefly(shard: number, run: () => void): boolean {
    const { context, control } = this;
    const line = shardRow(shard);
    const alone = this.isAlone;
    if (alone) {
      if (control[line] !== FREE) return false;
      acquireAlone(control, line);
    } else if (!tryAcquire(control, line, context.thread)) {
      return false;
    }
    context.store.shardTimes.enter(shard);
    context.store.heap.pool.sync();
    this.runInBackground(run);
    const { work } = context.store.heap;
    if (work.isUsed) work.settle(true);
    if (alone) releaseAlone(control, line);
    else this.releaseOne(shard);
    return true;
  }

  private runHolding(shard: number, run: () => void): void {
    const { context, waiting } = this;
    context.store.shardTimes.enter(shard);
    context.store.heap.pool.sync();
    const began = waiting.now();
    this.runInBackground(run);
    context.store.heap.work.settle(true);
    context.stats.max(HOLD_MAX, (waiting.now() - began) * 1000);
    this.releaseOne(shard);
  }

  /**
   * Calls `run` under a held lock, with `hasStaleSettings` set if this thread lags behind the
   * control log.
   */
  private runInBackground(run: () => void): void {
    const { controlLog, store } = this.context;
    const { hasStaleSettings } = store;
    store.hasStaleSettings = controlLog.isBehind();
    run();
    store.hasStaleSettings = hasStaleSettings;
  }

  /** Calls `record` for each of the current command's shards. */
  recordAll(command: number): void {
    for (let n = 0; n < this.count; n++) {
      this.record(shardRow(this.list[n]!), command, NO_SLOT);
    }
  }

  /** The shard's flight recorder: command, thread and slot of the last commands. */
  record(line: number, command: number, slot: number): void {
    const { control } = this;
    const at = control[line + S_RECORDER_AT]!;
    control[line + S_RECORDER_AT] = (at + 1) | 0;
    control[line + S_RECORDER + (at & (RECORDER_ENTRIES - 1))] =
      ((command + 1) << 22) | (this.context.thread << 15) | (slot + 1);
  }
}
