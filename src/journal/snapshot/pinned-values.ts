/** Big values that a snapshot has pinned, so that it can write them without holding a lock. */

import type { Database, ValueType } from "../../keyspace/database.ts";
import { pin, unpin } from "../../keyspace/values/big-string.ts";
import type { Heap } from "../../memory/heap.ts";
import { writeKey } from "../../rdb/file.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { BorrowedStrings } from "./borrowed-strings.ts";

/** A value up to this size is always written in one step. */
const WHOLE_BYTES_MAX: number = 1 << 20;

type Pinned = {
  readonly database: number;
  readonly expiryMs: number;
  readonly key: Uint8Array;
  readonly type: ValueType;
  readonly rdbType: number;
  readonly block: number;
  readonly bytes: number;
};

export class PinnedValues {
  private readonly heap: Heap;
  private readonly select: (database: number, to: RdbWriter) => void;
  private readonly queue: Pinned[] = [];
  /** The unwritten bytes of the first value, once writing it has begun. */
  private readonly rest: BorrowedStrings;

  constructor(heap: Heap, select: (database: number, to: RdbWriter) => void) {
    this.heap = heap;
    this.select = select;
    this.rest = new BorrowedStrings(heap);
  }

  get isEmpty(): boolean {
    return this.queue.length === 0;
  }

  /**
   * Pins the value of record `p` and queues it for writing. The record's shard must be locked.
   * `database` is the number that `db` had when the snapshot began.
   */
  add(db: Database, database: number, p: number, key: Uint8Array): void {
    const block = db.blockOf(p);
    pin(this.heap, block);
    this.heap.held.hold(block);
    const bytes = db.valueLength(p);
    const type = db.typeOf(p);
    const rdbType = type.rdbType!(db, p);
    this.queue.push({ database, type, rdbType, expiryMs: db.expiryOf(p), key, block, bytes });
  }

  writeAll(to: RdbWriter): void {
    while (!this.isEmpty) this.step(to, Number.POSITIVE_INFINITY);
  }

  /**
   * Writes one value, or the next bytes of a value above `wholeBytesMax`. The long strings of such
   * a value stay uncompressed.
   */
  step(to: RdbWriter, wholeBytesMax: number = WHOLE_BYTES_MAX): void {
    const { block, bytes, database, expiryMs, key, rdbType, type } = this.queue[0]!;
    if (this.rest.isEmpty) {
      this.select(database, to);
      writeKey(to, expiryMs, rdbType, key, 0, key.length);
      const save = (): void => type.saveBlock!(this.heap, block, bytes, to);
      if (bytes <= wholeBytesMax) save();
      else this.rest.collect(to, save);
    } else {
      this.rest.step(to);
    }
    if (this.rest.isEmpty) this.releaseFirst();
  }

  release(): void {
    this.rest.release();
    while (!this.isEmpty) this.releaseFirst();
  }

  private releaseFirst(): void {
    const { block } = this.queue.shift()!;
    // Unpin before releasing. Otherwise a writer that waits for the release would find the block
    // still pinned, and copy it.
    unpin(this.heap, block);
    this.heap.held.release(block);
  }
}
