/** Goes on with a snapshot on a thread of its own, a piece at a time: see snapshot-thread.ts. */
import { copyLong } from "../base/bytes.ts";
import { H_KEPT_WAITING } from "../memory/layout.ts";
import { type Crc64, crc64 } from "../rdb/crc64.ts";
import { RdbWriter } from "../rdb/writer.ts";
import type { ReaderParts } from "../server/persistence.ts";
import { type Progress, Snapshot } from "./snapshot.ts";

/** The job looks this often whether it is cancelled; sooner for writers that it must resume. */
const TURN_MS = 20;
const AWAITED_TURN_MS = 1;
/** Pause when every shard that is left is locked. */
const LOCKED_MS = 1;

export type PieceRequest = {
  /** Shared memory for the piece. */
  readonly piece: Uint8Array;
  readonly progress: Progress;
  /** Of all bytes in front of the piece. */
  readonly sum: Crc64;
  readonly isCompressing: boolean;
  readonly rdbWriteVersion: number;
  readonly padsListpacks: boolean;
};

export type PieceReply = {
  readonly length: number;
  readonly progress: Progress;
  readonly sum: Crc64;
  /** More is written than the piece holds. */
  readonly hasMore: boolean;
  /** There was no memory for a value. */
  readonly isFull: boolean;
};

class SnapshotWalker {
  private readonly parts: ReaderParts;
  private readonly snapshot: Snapshot;
  private readonly writer: RdbWriter = new RdbWriter();
  /** Bytes of the writer that were in earlier pieces. */
  private taken = 0;

  constructor(parts: ReaderParts) {
    this.parts = parts;
    this.snapshot = new Snapshot(parts.store, parts.locks);
  }

  fill(request: PieceRequest): PieceReply {
    const { snapshot, writer } = this;
    const { piece, sum } = request;
    snapshot.resume(request.progress);
    if (this.taken === writer.length) this.walk(request);
    const start = this.taken;
    const length = Math.min(writer.length - start, piece.length);
    this.taken += length;
    copyLong(piece, 0, writer.bytes, start, length);
    crc64(writer.bytes, start, this.taken, sum);
    const hasMore = this.taken < writer.length;
    return { length, progress: snapshot.progress, sum, hasMore, isFull: writer.isFull };
  }

  private walk(request: PieceRequest): void {
    const { snapshot, writer } = this;
    const { sleep, store } = this.parts;
    store.rdbWriteVersion = request.rdbWriteVersion;
    store.padsListpacks = request.padsListpacks;
    writer.isCompressing = request.isCompressing;
    writer.skip();
    this.taken = 0;
    // The last step mostly fits into the rest.
    const enough = request.piece.length * 0.75;
    const began = store.clock.monotonicMs();
    let misses = 0;
    while (!snapshot.isDone && snapshot.problem === "" && writer.length < enough) {
      misses = snapshot.step(writer) ? 0 : misses + 1;
      if (misses > snapshot.shardsLeft) sleep(LOCKED_MS);
      const turnMs = store.control[H_KEPT_WAITING] === 0 ? TURN_MS : AWAITED_TURN_MS;
      if (store.clock.monotonicMs() - began >= turnMs) return;
    }
  }
}

export function snapshotWalker(parts: ReaderParts): (request: PieceRequest) => PieceReply {
  const walker = new SnapshotWalker(parts);
  return (request) => walker.fill(request);
}
