/**
 * Replays long runs of single-key writes on all threads. The thread that reads the log leads: it
 * sorts a run by shard, locks those shards, wakes the other threads, and runs groups alongside
 * them.
 *
 * - A batch is atomic: the leader holds its locks, and stays in one call, until all of it has run.
 *   So readers, snapshots, offsets and changes of role see a prefix of the log.
 * - One thread runs all writes to a shard, in the order of the log, up to the first that stops the
 *   replay. Other shards may be past that write, but each has a prefix of its own history.
 * - If anything observes the order between shards, the caller replays the run serially instead.
 * - No write in a batch waits, and the leader waits only for groups that are running. So a thread
 *   that is busy with something else delays nothing.
 */
import { Args } from "../../base/args.ts";
import { copyLong } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import { type Command, LOCKS_KEYS } from "../../commands/core/command.ts";
import { FLAG_WRITE } from "../../commands/core/flags.ts";
import { SPAN_BYTES } from "../../limits.ts";
import {
  H_HELD,
  H_LATE_SCRIPTS,
  H_LISTENERS,
  H_SNAPSHOT,
  S_AWAITED_KEYS,
  S_TRACKED,
  shardRow,
} from "../../memory/layout.ts";
import { statIndex } from "../../observe/counters.ts";
import { ODD, SCANNED_ARGS_MAX, scan } from "../../protocol/scan.ts";
import type { PersistenceParts } from "../../server/persistence.ts";
import { BatchRunner, type RunnerParts } from "./batch-runner.ts";
import {
  BATCH_BYTES,
  type BatchOptions,
  GROUPS_MAX,
  REQUEST_BYTES_MAX,
  REQUESTS_MAX,
  type ReplayBatch,
} from "./replay-batch.ts";
import { mayFailOnCopy } from "./replay-errors.ts";

const BATCHED = statIndex("replay_batched_commands");
const PARALLEL_USEC = statIndex("replay_parallel_usec");

/** A shorter run is not worth splitting into a batch. */
export const RUN_BYTES_MIN = 4096;
/**
 * A batch uses one thread for every REQUESTS_PER_THREAD requests. Every BYTES_PER_REQUEST bytes
 * count as one extra request.
 */
const REQUESTS_PER_THREAD = 128;
const BYTES_PER_REQUEST = 256;
/** Several groups per thread, so that the threads finish at about the same time. */
const GROUPS_PER_THREAD = 8;
/**
 * Memory that must be free before a batch, per request byte and per shard: a write in a batch
 * cannot wait for memory.
 */
const ROOM_PER_BYTE = 64;
const ROOM_PER_SHARD: number = 2 * SPAN_BYTES;

export type ReplayParts = RunnerParts &
  Pick<PersistenceParts, "hosting" | "locks" | "wake" | "settings" | "waiting">;

/** Gets a failed request and its offset in the run, while the shards are still locked. */
export type BatchFailed = (request: Args, error: string, offset: number) => void;

/** The maximum number of words that a call of this command may have to join a batch. */
function batchedWordsMax(command: Command): number {
  if ((command.flagBits & FLAG_WRITE) === 0 || mayFailOnCopy(command)) return 0;
  if (command.isDirect) return SCANNED_ARGS_MAX;
  // Allow a multi-key command with a single key, since an expiry is logged as `DEL key`.
  return command.locks === LOCKS_KEYS && command.keyFirst === 1 ? 2 : 0;
}

export class ParallelReplay {
  /** The changes that other threads have added to `dirty` in this thread's batches. */
  helpersChanges = 0;
  private readonly parts: ReplayParts;
  private readonly args: Args = new Args();
  /** Null until the first batch is needed. */
  private runner: BatchRunner | null = null;
  /** `batchedWordsMax` for each command. */
  private wordsMax: Uint16Array = new Uint16Array(0);
  /** By shard: 1 if the framed run writes to it. */
  private readonly written: Uint8Array;
  private lastWoken = 0;

  constructor(parts: ReplayParts) {
    this.parts = parts;
    this.written = new Uint8Array(parts.context.shards);
  }

  /** Attaches this thread to the batch's shared memory, which arrives through the control log. */
  attach(buffer: SharedArrayBuffer): void {
    const { context, locks } = this.parts;
    this.runner = new BatchRunner(this.parts, buffer);
    this.wordsMax = Uint16Array.from(context.commands.list, batchedWordsMax);
    locks.batch = this.runner.batch;
  }

  help(): void {
    this.runner?.help();
  }

  /**
   * Sorts the run of writes at `start` into a batch, by shard. Returns the index after the run, or
   * `end` if no batch may run now.
   */
  frame(chunk: Uint8Array, start: number, end: number): number {
    const { context, settings } = this.parts;
    this.runner?.batch.clear();
    if (!this.mayShare) return end;
    if (this.runner === null) {
      const buffer = context.store.heap.pool.makeBuffer(BATCH_BYTES);
      if (buffer === null) return end;
      settings.shareReplay(buffer);
    }
    return this.sort(this.runner!.batch, chunk, start, Math.min(end, start + REQUEST_BYTES_MAX));
  }

  private sort(batch: ReplayBatch, chunk: Uint8Array, start: number, end: number): number {
    const { args, wordsMax, written } = this;
    const { commands, loads, shards, store } = this.parts.context;
    const rangesPerShard = Math.min(GROUPS_MAX, GROUPS_PER_THREAD * loads.running) / shards;
    written.fill(0);
    args.buffer = chunk;
    let at = start;
    while (batch.requests < REQUESTS_MAX) {
      const after = scan(chunk, at, end, args, SCANNED_ARGS_MAX);
      const command = after === ODD ? null : commands.logged(args);
      if (command === null || args.count > wordsMax[command.id]! || !command.takes(args.count))
        break;
      const shard = store.shardOf(keySlot(chunk, args.start[1]!, args.end[1]!));
      written[shard] = 1;
      batch.add((shard * rangesPerShard) | 0, after - start);
      at = after;
    }
    return at;
  }

  /** Executes all requests that `frame` just sorted from `start`, or none and returns false. */
  run(chunk: Uint8Array, start: number, terms: BatchOptions, failed: BatchFailed): boolean {
    const { args, runner } = this;
    if (runner === null) return false;
    const { context, locks, waiting } = this.parts;
    const { batch } = runner;
    const bytes = batch.offsetOf(batch.requests);
    const shares = Math.floor((batch.requests + bytes / BYTES_PER_REQUEST) / REQUESTS_PER_THREAD);
    const helpers = Math.min(shares, batch.groups, context.loads.running) - 1;
    if (helpers <= 0) return false;
    copyLong(batch.bytes, 0, chunk, start, bytes);
    if (!this.lock(bytes)) return false;
    batch.open(terms);
    this.wake(helpers);
    const began = waiting.now();
    runner.lead();
    batch.join(waiting);
    context.stats.add(PARALLEL_USEC, Math.round((waiting.now() - began) * 1000));
    context.stats.add(BATCHED, batch.requests);
    this.helpersChanges += batch.changes;
    for (const { error, request } of batch.failures()) {
      const offset = batch.offsetOf(request);
      scan(chunk, start + offset, start + bytes, args, SCANNED_ARGS_MAX);
      failed(args, error, offset);
    }
    locks.release();
    return true;
  }

  /** Whether a batch may run now. The result is final only while the batch's locks are held. */
  private get mayShare(): boolean {
    const { context, dispatcher, hosting } = this.parts;
    const { control, effects, listener } = context.store;
    if (hosting.helpers(context) === 0 || context.controlLog.isBehind()) return false;
    const isOrderSeen =
      effects !== null ||
      dispatcher.isObserved ||
      control[shardRow(0) + S_TRACKED] !== 0 ||
      (listener !== null && control[H_LISTENERS] !== 0);
    const mayWait = control[H_SNAPSHOT] !== 0 || control[H_HELD] !== 0;
    // Run no batch while a script is over its time limit: a reader that met one of the batch's
    // locks would get -BUSY.
    return !isOrderSeen && !mayWait && control[H_LATE_SCRIPTS] === 0;
  }

  private lock(bytes: number): boolean {
    const { context, dispatcher, locks } = this.parts;
    const { shards, store } = context;
    if (!dispatcher.memory.hasRoom(bytes * ROOM_PER_BYTE + shards * ROOM_PER_SHARD)) return false;
    dispatcher.readClock();
    locks.wantNone();
    for (let shard = 0; shard < shards; shard++) if (this.written[shard] !== 0) locks.want(shard);
    if (locks.acquire() >= 0) return false;
    let mayRun = this.mayShare;
    for (let shard = 0; shard < shards && mayRun; shard++)
      mayRun = !locks.holds(shard) || store.control[shardRow(shard) + S_AWAITED_KEYS] === 0;
    if (!mayRun) locks.release();
    return mayRun;
  }

  /** Wakes the threads in rotation, since some may be busy. */
  private wake(helpers: number): void {
    const { context, wake } = this.parts;
    const { thread } = context;
    const threads = context.loads.running;
    for (let n = 0; n < Math.min(helpers, threads - 1); n++) {
      this.lastWoken = (this.lastWoken + 1) % (threads - 1);
      wake((thread + 1 + this.lastWoken) % threads);
    }
  }
}
