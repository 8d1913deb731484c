/** Big values that a snapshot has pinned, so that it can write them without holding a lock. */
import { pin, unpin } from "../../keyspace/big-string.ts";
import type { Database, ValueType } from "../../keyspace/database.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { writeKey } from "../../rdb/file.ts";
import { RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";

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
  /** The unwritten bytes of the first value, once it is begun. */
  private rest: Uint8Array[] = [];

  constructor(heap: Heap, select: (database: number, to: RdbWriter) => void) {
    this.heap = heap;
    this.select = select;
  }

  get isEmpty(): boolean {
    return this.queue.length === 0;
  }

  /** The record's shard is locked. `database` is its number when the snapshot began. */
  add(db: Database, database: number, p: number, key: Uint8Array): void {
    const block = db.blockOf(p);
    pin(this.heap, block);
    const bytes = db.valueLength(p);
    const type = db.typeOf(p);
    const rdbType = type.rdbType!(db, p);
    this.queue.push({ database, type, rdbType, expiryMs: db.expiryOf(p), key, block, bytes });
  }

  writeAll(to: RdbWriter): void {
    while (!this.isEmpty) this.step(to, Number.POSITIVE_INFINITY);
  }

  /** Writes one value, or the next bytes of a longer one, whose long strings stay uncompressed. */
  step(to: RdbWriter, wholeBytesMax: number = WHOLE_BYTES_MAX): void {
    const value = this.queue[0]!;
    const { block, bytes, database, expiryMs, key, rdbType, type } = value;
    const next = this.rest.shift();
    if (next === undefined) {
      this.select(database, to);
      writeKey(to, expiryMs, rdbType, key, 0, key.length);
      if (bytes <= wholeBytesMax) type.saveBlock!(this.heap, block, bytes, to);
      else this.rest = this.piecesOf(value, to);
    } else {
      to.raw(next, 0, Math.min(next.length, STEP_BYTES));
      if (next.length > STEP_BYTES) this.rest.unshift(next.subarray(STEP_BYTES));
    }
    if (this.rest.length > 0) return;
    this.queue.shift();
    unpin(this.heap, block);
  }

  /** The saved form of a value, in which long strings are views of its block. */
  private piecesOf({ block, bytes, type }: Pinned, to: RdbWriter): Uint8Array[] {
    const pieces: Uint8Array[] = [];
    const between = new RdbWriter();
    between.isCompressing = to.isCompressing;
    between.uncheckedBytes = to.uncheckedBytes;
    between.onLongString = (source, start, end) => {
      if (source !== this.heap.u8[block >>> CHUNK_SHIFT]) return false;
      between.count(end - start);
      pieces.push(between.bytes.slice(0, between.length), source.subarray(start, end));
      between.skip();
      return true;
    };
    type.saveBlock!(this.heap, block, bytes, between);
    to.isFull ||= between.isFull;
    return [...pieces, between.bytes.subarray(0, between.length)];
  }

  release(): void {
    this.rest = [];
    for (const { block } of this.queue.splice(0)) unpin(this.heap, block);
  }
}
