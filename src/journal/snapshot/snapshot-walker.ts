/** Continues a snapshot on a dedicated thread, a piece at a time: see snapshot-threads.ts. */

import { copyLong } from "../../base/bytes.ts";
import type { RdbFormat } from "../../keyspace/context.ts";
import { H_KEPT_WAITING } from "../../memory/layout.ts";
import { type Crc64, crc64 } from "../../rdb/crc64.ts";
import { RdbWriter } from "../../rdb/writer.ts";
import type { ReaderParts } from "../../server/persistence.ts";
import { type Progress, Snapshot } from "./snapshot.ts";

/**
 * How often the walker returns so that the job can check for cancellation. It returns more often
 * while writers wait for the snapshot.
 */
const TURN_MS = 20;
const AWAITED_TURN_MS = 1;
/** Pause when every shard that is left is locked. */
const LOCKED_MS = 1;
/**
 * How often the walker yields its core with a minimal sleep, while it holds no lock. Otherwise
 * another thread on that core might preempt the walker while it holds one.
 */
const YIELD_EVERY_MS = 0.3;
const YIELD_MS = 0.001;
/**
 * The walker moves to the next shard after this many bytes. A file can be loaded in parallel only
 * if it interleaves keys from several shards.
 */
const BYTES_PER_SHARD = 16384;

export type PieceRequest = {
  /** Shared memory for the piece. */
  readonly piece: Uint8Array;
  /** Where to continue the walk. Null except in a thread's first request of each snapshot. */
  readonly progress: Progress | null;
  readonly format: RdbFormat;
};

export type PieceReply = {
  readonly length: number;
  readonly sum: Crc64;
  readonly keys: number;
  /** The piece may end within a value, so this thread's next piece must directly follow it. */
  readonly isCut: boolean;
  readonly hasParts: boolean;
  readonly isDone: boolean;
  /** There was no memory for a value. */
  readonly isFull: boolean;
  /** The size of the thread's buffer, which grows for a long value. */
  readonly bufferBytes: number;
};

class SnapshotWalker {
  private readonly parts: ReaderParts;
  private readonly snapshot: Snapshot;
  private readonly writer: RdbWriter = new RdbWriter();
  /** The number of the writer's bytes that went into earlier pieces. */
  private taken = 0;

  constructor(parts: ReaderParts) {
    this.parts = parts;
    this.snapshot = new Snapshot(parts.store, parts.locks);
  }

  fill(request: PieceRequest): PieceReply {
    const { snapshot, writer } = this;
    const { piece, progress } = request;
    const { keys } = snapshot;
    if (progress !== null) {
      snapshot.help(progress);
      // An abandoned snapshot may have left bytes behind.
      this.taken = writer.length;
      writer.isFull = false;
    }
    if (this.taken === writer.length) this.walk(request);
    const start = this.taken;
    const length = Math.min(writer.length - start, piece.length);
    this.taken += length;
    copyLong(piece, 0, writer.bytes, start, length);
    const sum = { hi: 0, lo: 0 };
    crc64(writer.bytes, start, this.taken, sum);
    const isCut = this.taken < writer.length || snapshot.isPartBegun;
    const { hasParts, isDone } = snapshot;
    return {
      length,
      sum,
      keys: snapshot.keys - keys,
      isCut,
      hasParts,
      isDone,
      isFull: writer.isFull,
      bufferBytes: writer.bytes.length,
    };
  }

  private walk(request: PieceRequest): void {
    const { snapshot, writer } = this;
    const { sleep, store } = this.parts;
    Object.assign(store.rdbFormat, request.format);
    writer.isCompressing = request.format.isCompressing;
    writer.skip();
    this.taken = 0;
    snapshot.forgetDatabase();
    // Return as soon as a partly written value is complete, since it holds up other threads'
    // pieces.
    const enough = snapshot.isPartBegun ? 0 : request.piece.length / 2;
    // Stop at 90%, so that the output of the last step rarely overflows the piece.
    const most = request.piece.length * 0.9;
    const began = store.clock.monotonicMs();
    let yieldAtMs = began + YIELD_EVERY_MS;
    let misses = 0;
    let nextShardAt = BYTES_PER_SHARD;
    while (!snapshot.isDone && snapshot.problem === "") {
      misses = snapshot.step(writer) ? 0 : misses + 1;
      if (misses > snapshot.shardsLeft) sleep(LOCKED_MS);
      if (writer.length >= nextShardAt && !snapshot.hasParts) {
        snapshot.turnToNextShard();
        nextShardAt = writer.length + BYTES_PER_SHARD;
      }
      if (writer.length >= (snapshot.isPartBegun ? most : enough)) return;
      const turnMs = store.control[H_KEPT_WAITING] === 0 ? TURN_MS : AWAITED_TURN_MS;
      const nowMs = store.clock.monotonicMs();
      if (nowMs - began >= turnMs) return;
      if (nowMs < yieldAtMs || turnMs === AWAITED_TURN_MS) continue;
      sleep(YIELD_MS);
      yieldAtMs = store.clock.monotonicMs() + YIELD_EVERY_MS;
    }
  }
}

export function snapshotWalker(parts: ReaderParts): (request: PieceRequest) => PieceReply {
  const walker = new SnapshotWalker(parts);
  return (request) => walker.fill(request);
}
