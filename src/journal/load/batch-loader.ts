/** Loads batches of a queue into the store, on any thread: see load-queue.ts. */
import { latin1Bytes } from "../../base/bytes.ts";
import type { ShardLocks } from "../../keyspace/flush.ts";
import type { Store } from "../../keyspace/store.ts";
import { KeyHead } from "../../rdb/file.ts";
import { RdbReader } from "../../rdb/reader.ts";
import type { SharedLoad } from "../../server/threads/control/control-entry.ts";
import { KeyLoader } from "./key-loader.ts";
import { overdrawing } from "./lack-of-memory.ts";
import {
  B_EXPIRED,
  B_KEYS,
  B_LENGTH,
  batchRow,
  DONE,
  FAILED,
  LoadQueue,
  R_DATABASE,
  R_EXPECTED_KEYS,
  R_EXPIRY,
  R_FREQUENCY,
  R_IDLE,
  R_NAME,
  R_NAME_LENGTH,
  R_SLOT,
  R_TYPE,
  R_VALUE_LENGTH,
  READY,
} from "./load-queue.ts";

/** The length of a turn. The thread serves its clients between turns. */
const TURN_MS = 2;

export class BatchLoader {
  readonly queue: LoadQueue;
  private readonly store: Store;
  private readonly locks: ShardLocks;
  private readonly keepsExpired: boolean;
  private readonly head: KeyHead = new KeyHead();
  private readonly reader: RdbReader = new RdbReader();
  private readonly loader: KeyLoader;
  private cursor = 0;

  constructor(store: Store, locks: ShardLocks, { buffer, isStaged, keepsExpired }: SharedLoad) {
    this.queue = new LoadQueue(buffer, store.shards);
    this.store = store;
    this.locks = locks;
    this.keepsExpired = keepsExpired;
    const databases = isStaged ? store.databases.map((db) => db.staged()) : store.databases;
    this.loader = new KeyLoader(store, databases, this.head);
  }

  /**
   * Loads batches for one turn. Returns false if no batch was ready in a shard that could be
   * locked.
   */
  turn(): boolean {
    const { clock } = this.store;
    clock.refresh();
    const endMs = clock.monotonicMs() + TURN_MS;
    if (!this.loadOne()) return false;
    while (clock.monotonicMs() < endMs && this.loadOne());
    return true;
  }

  loadOne(): boolean {
    const { queue } = this;
    for (let left = queue.batches; left > 0; left--) {
      this.cursor = (this.cursor + 1) % queue.batches;
      const shard = queue.stateOf(this.cursor) - READY;
      if (shard >= 0 && this.tryBatch(this.cursor, shard)) return true;
    }
    return false;
  }

  private tryBatch(batch: number, shard: number): boolean {
    const { queue } = this;
    let isOurs = false;
    this.locks.tryShard(shard, () => {
      isOurs = queue.stateOf(batch) === READY + shard && !queue.isClosed;
      if (isOurs) this.load(batch);
    });
    return isOurs;
  }

  private load(batch: number): void {
    const { loader, queue, store } = this;
    const { words } = queue;
    const row = batchRow(batch);
    const start = batch * queue.batchBytes;
    const end = start + words[row + B_LENGTH]!;
    const { isApplying } = store;
    const { expired, keys } = loader;
    store.setApplying(this.keepsExpired);
    overdrawing(store.heap.pool, () => {
      for (let at = start; at < end && loader.problem === "";) at = this.loadRecord(at);
    });
    store.setApplying(isApplying);
    store.heap.work.settle(false);
    words[row + B_KEYS] = loader.keys - keys;
    words[row + B_EXPIRED] = loader.expired - expired;
    if (loader.problem !== "") {
      queue.bytes.set(latin1Bytes(loader.problem), start);
      words[row + B_LENGTH] = loader.problem.length;
    }
    queue.setState(batch, loader.problem === "" ? DONE : FAILED);
  }

  /** Returns the offset of the next record. */
  private loadRecord(at: number): number {
    const { head, loader, reader } = this;
    const { bytes, view } = this.queue;
    const valueAt = at + R_NAME + view.getInt32(at + R_NAME_LENGTH, true);
    const end = valueAt + view.getInt32(at + R_VALUE_LENGTH, true);
    head.expectedKeys = view.getUint32(at + R_EXPECTED_KEYS, true);
    head.database = view.getUint16(at + R_DATABASE, true);
    head.rdbType = view.getUint16(at + R_TYPE, true);
    head.frequency = view.getInt16(at + R_FREQUENCY, true);
    head.expiryMs = view.getFloat64(at + R_EXPIRY, true);
    head.idleSeconds = view.getFloat64(at + R_IDLE, true);
    loader.begin(bytes, view, at + R_NAME, valueAt, view.getUint16(at + R_SLOT, true));
    reader.open(bytes, view, valueAt, end);
    if (!loader.load(reader) || reader.at !== end) loader.reject();
    return end;
  }
}
