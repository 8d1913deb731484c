/**
 * Has a large snapshot walked on a thread of its own, so that it takes no time from the clients and
 * the journal. The job keeps its part: it asks for each piece, passes it on, and gives up. Between
 * two pieces that thread holds no lock, and the job's `Snapshot` knows how far it has come.
 */
import type { SideThread } from "../env/side-thread.ts";
import type { RdbWriter } from "../rdb/writer.ts";
import type { JournalDeps } from "./journal-deps.ts";
import type { Snapshot } from "./snapshot.ts";
import type { PieceReply, PieceRequest } from "./snapshot-walker.ts";

/** Less data is written before a thread has started. */
const DATA_BYTES_MIN: number = 16 << 20;
/** Each piece wakes the job's thread twice. */
const PIECE_BYTES: number = 1 << 19;

export class SnapshotThread {
  /** Keys are written that no piece has brought yet. */
  hasMore = false;
  private readonly parts: JournalDeps;
  private readonly thread: SideThread<PieceRequest, PieceReply>;
  private readonly piece: Uint8Array;
  private pieces = 0;

  private constructor(parts: JournalDeps, thread: SnapshotThread["thread"]) {
    this.parts = parts;
    this.thread = thread;
    this.piece = new Uint8Array(new SharedArrayBuffer(PIECE_BYTES));
  }

  /** Null where there can be none, or it would not pay. */
  static start(parts: JournalDeps): SnapshotThread | null {
    if (parts.context.store.heap.usedUnits() * 8 < DATA_BYTES_MIN) return null;
    const thread = parts.startReader<PieceRequest, PieceReply>();
    return thread && new SnapshotThread(parts, thread);
  }

  get isReady(): boolean {
    return this.thread.isReady;
  }

  /** Adds the next piece, which may be empty, to the writer. No lock is held. */
  fetch(snapshot: Snapshot, to: RdbWriter, done: () => void): void {
    const { piece } = this;
    const { context, locks } = this.parts;
    const { padsListpacks, rdbWriteVersion } = context.store;
    const { isCompressing } = to;
    const { progress } = snapshot;
    const sum = to.sumSoFar();
    const request = { piece, progress, sum, isCompressing, padsListpacks, rdbWriteVersion };
    if (this.pieces++ === 0) context.log("verbose", "The snapshot goes on in a thread of its own");
    locks.share(true);
    this.thread.ask(request, (reply) => {
      locks.share(false);
      snapshot.resume(reply.progress);
      to.rawSummed(piece, reply.length, reply.sum);
      to.isFull ||= reply.isFull;
      this.hasMore = reply.hasMore;
      done();
    });
  }

  end(): void {
    this.thread.end();
  }
}
