/** Sorts the keys of an RDB file into batches by shard, without decoding their values. */
import { copyBytes, latin1 } from "../../base/bytes.ts";
import type { RdbFileReader } from "../../rdb/file.ts";
import { skipValue } from "../../rdb/value-extent.ts";
import {
  B_EXPIRED,
  B_KEYS,
  B_LENGTH,
  batchRow,
  DONE,
  FAILED,
  type LoadQueue,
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
  UNSENT,
} from "./load-queue.ts";

const NONE = -1;
/** A batch is sent once this fraction of it is full. The rest is room for one large value. */
const SENT_AT = 1 / 8;

/**
 * `added`: the key is in a batch. `more`: more input is needed. `full`: no batch is free. `unfit`:
 * the value is too large or unreadable, so the caller must load it.
 */
export type Added = "added" | "more" | "full" | "unfit";

export class BatchWriter {
  readonly queue: LoadQueue;
  /** The results of the batches that `collect` has seen. */
  problem = "";
  keys = 0;
  expired = 0;
  private readonly free: number[];
  /** By shard: the batch that is being filled, and its length. */
  private readonly open: Int32Array;
  private readonly lengths: Int32Array;
  private readonly enoughBytes: number;

  constructor(queue: LoadQueue, shards: number) {
    this.queue = queue;
    this.free = Array.from({ length: queue.batches }, (_, batch) => batch);
    this.open = new Int32Array(shards).fill(NONE);
    this.lengths = new Int32Array(shards);
    this.enoughBytes = Math.floor(queue.batchBytes * SENT_AT);
  }

  /** Adds the key that `file` just read. Its reader advances only on success. */
  add(file: RdbFileReader, slot: number, shard: number): Added {
    const { head, reader } = file;
    const start = reader.at;
    const room = this.queue.batchBytes - this.enoughBytes - R_NAME - file.keyLength;
    if (!skipValue(reader, head.rdbType)) return "unfit";
    const { at, problem } = reader;
    reader.rewind(start);
    if (problem === "short" && reader.bytesLeft < room) return "more";
    if (problem !== "none" || at - start > room) return "unfit";
    if (this.open[shard] === NONE) {
      if (this.free.length === 0) return "full";
      this.open[shard] = this.free.pop()!;
    }
    reader.raw(at - start);
    this.writeRecord(file, slot, shard);
    if (this.lengths[shard]! >= this.enoughBytes) this.send(shard);
    return "added";
  }

  private writeRecord(file: RdbFileReader, slot: number, shard: number): void {
    const { batchBytes, bytes, view } = this.queue;
    const { head, keyLength, reader } = file;
    const length = reader.end - reader.start;
    const at = this.open[shard]! * batchBytes + this.lengths[shard]!;
    view.setUint32(at + R_NAME_LENGTH, keyLength, true);
    view.setUint32(at + R_VALUE_LENGTH, length, true);
    view.setUint32(at + R_EXPECTED_KEYS, head.expectedKeys, true);
    view.setUint16(at + R_SLOT, slot, true);
    view.setUint16(at + R_DATABASE, head.database, true);
    view.setUint16(at + R_TYPE, head.rdbType, true);
    view.setInt16(at + R_FREQUENCY, head.frequency, true);
    view.setFloat64(at + R_EXPIRY, head.expiryMs, true);
    view.setFloat64(at + R_IDLE, head.idleSeconds, true);
    copyBytes(bytes, view, at + R_NAME, file.keyBuffer, file.keyView, 0, keyLength);
    copyBytes(
      bytes,
      view,
      at + R_NAME + keyLength,
      reader.source,
      reader.view,
      reader.start,
      length,
    );
    this.lengths[shard] = this.lengths[shard]! + R_NAME + keyLength + length;
  }

  private send(shard: number): void {
    const { queue } = this;
    const batch = this.open[shard]!;
    queue.words[batchRow(batch) + B_LENGTH] = this.lengths[shard]!;
    queue.setState(batch, READY + shard);
    this.open[shard] = NONE;
    this.lengths[shard] = 0;
  }

  /** Takes back the batches that are loaded. */
  collect(): void {
    const { queue } = this;
    const { batchBytes, bytes, words } = queue;
    for (let batch = 0; batch < queue.batches; batch++) {
      const state = queue.stateOf(batch);
      const row = batchRow(batch);
      const start = batch * batchBytes;
      if (state === FAILED) this.problem ||= latin1(bytes, start, start + words[row + B_LENGTH]!);
      if (state !== DONE) continue;
      this.keys += words[row + B_KEYS]!;
      this.expired += words[row + B_EXPIRED]!;
      queue.setState(batch, UNSENT);
      this.free.push(batch);
    }
  }

  /** Sends the partial batches after the last key. True once all are loaded and collected. */
  drain(): boolean {
    for (const [shard, batch] of this.open.entries()) if (batch !== NONE) this.send(shard);
    return this.free.length === this.queue.batches;
  }
}
