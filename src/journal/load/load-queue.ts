/**
 * Batches of keys in shared memory, through which all threads take part in a load. The thread that
 * reads the file fills them (batch-writer.ts), and any thread loads them (batch-loader.ts).
 *
 * All keys in a batch share a shard. A READY batch belongs to the thread that holds that shard's
 * lock; any other batch belongs to the writer.
 *
 *   i32 closed | for each batch: i32 state, length, keys, expired | the batches' bytes
 *
 * A batch holds records, or the error text if its state is FAILED:
 *
 *   u32 name length, value length, expected keys | u16 slot, database, RDB type | i16 frequency |
 *   f64 expiry, idle seconds | name | value, as in the file
 */

/** States of a batch. A ready batch stores READY + shard, so that one atomic read yields both. */
export const UNSENT = 0;
export const DONE = 1;
export const FAILED = 2;
export const READY = 3;

/** Words of a batch's row. */
const B_STATE = 0;
export const B_LENGTH = 1;
export const B_KEYS = 2;
export const B_EXPIRED = 3;
const ROW_WORDS = 4;

/** Offsets in a record. */
export const R_NAME_LENGTH = 0;
export const R_VALUE_LENGTH = 4;
export const R_EXPECTED_KEYS = 8;
export const R_SLOT = 12;
export const R_DATABASE = 14;
export const R_TYPE = 16;
export const R_FREQUENCY = 18;
export const R_EXPIRY = 20;
export const R_IDLE = 28;
export const R_NAME = 36;

const CLOSED = 0;
/** The queue has one batch per shard for the writer to fill, plus this many. */
const SPARE_BATCHES = 128;

/** The size of the queue. Only an eighth of it is touched, unless the file has large values. */
export const QUEUE_BYTES: number = 32 << 20;

export function batchRow(batch: number): number {
  return 1 + batch * ROW_WORDS;
}

export class LoadQueue {
  readonly words: Int32Array;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly batches: number;
  readonly batchBytes: number;

  constructor(buffer: SharedArrayBuffer, shards: number) {
    this.batches = shards + SPARE_BATCHES;
    this.words = new Int32Array(buffer, 0, batchRow(this.batches));
    this.bytes = new Uint8Array(buffer, this.words.byteLength);
    this.view = new DataView(buffer, this.words.byteLength);
    this.batchBytes = Math.floor(this.bytes.length / this.batches);
  }

  get isClosed(): boolean {
    return Atomics.load(this.words, CLOSED) !== 0;
  }

  /** Stops threads from starting batches. To wait for a running batch, lock its shard. */
  close(): void {
    Atomics.store(this.words, CLOSED, 1);
  }

  stateOf(batch: number): number {
    return Atomics.load(this.words, batchRow(batch) + B_STATE);
  }

  setState(batch: number, state: number): void {
    Atomics.store(this.words, batchRow(batch) + B_STATE, state);
  }
}
