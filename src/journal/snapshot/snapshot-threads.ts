/**
 * Walks a large snapshot on dedicated threads, so that it takes no time from clients or the
 * journal, and puts the threads' pieces in order. Each thread is at most one piece ahead of the
 * file, and holds no lock between pieces. Pieces may come in any order, except that a piece that
 * ends within a value must be followed by the same thread's next piece.
 */
import type { SideThread } from "../../env/side-thread.ts";
import type { Store } from "../../keyspace/store.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import type { Progress, Snapshot } from "./snapshot.ts";
import type { PieceReply, PieceRequest } from "./snapshot-walker.ts";

/** A thread with a larger buffer is not kept for the next snapshot. */
const REUSED_BYTES_MAX: number = 8 << 20;

export type ThreadsHost = {
  readonly store: Store;
  readonly pieceBytes: number;
  /** How many threads should walk now; at least one. */
  wanted(): number;
  start(): SideThread<PieceRequest, PieceReply> | null;
  /** A thread has joined the walk; `count` is the new total. */
  joined(count: number): void;
  /** A thread starts or stops taking locks. */
  share(isOn: boolean): void;
};

type Walker = {
  readonly thread: SideThread<PieceRequest, PieceReply> | null;
  readonly piece: Uint8Array;
  /**
   * "obliged": the walker has taken on a value that no other walker can write. "full": its piece is
   * waiting to be fetched.
   */
  state: "new" | "idle" | "obliged" | "walking" | "full";
  bufferBytes: number;
};

export class SnapshotThreads {
  /** Keys in the pieces that were fetched. */
  keys = 0;
  private readonly host: ThreadsHost;
  private readonly snapshot: Snapshot;
  private readonly to: RdbWriter;
  private readonly walkers: Walker[] = [];
  private readonly pieces: { readonly walker: Walker; readonly reply: PieceReply }[] = [];
  /** The walker whose unfinished value is at the end of the file. */
  private next: Walker | null = null;
  /** Some walker has seen the end of every shard. */
  private isWalked = false;
  private onReply: (() => void) | null = null;

  constructor(host: ThreadsHost, snapshot: Snapshot, to: RdbWriter) {
    this.host = host;
    this.snapshot = snapshot;
    this.to = to;
    this.add();
  }

  get isStarting(): boolean {
    return this.walkers[0]!.thread?.isReady === false;
  }

  /** True while the snapshot threads do the walk. Otherwise the job's own thread does it. */
  get isInCharge(): boolean {
    if (!this.isWalked) return this.walkers[0]!.thread?.isReady === true;
    return this.walkers.some(({ state }) => state !== "new" && state !== "idle");
  }

  /** Adds the next piece, which may be empty, to the writer. No lock is held. */
  fetch(done: () => void): void {
    const at = this.pieces.findIndex(({ walker }) => walker === (this.next ?? walker));
    if (at < 0) {
      this.onReply = () => this.fetch(done);
      this.ask();
      return;
    }
    const { reply, walker } = this.pieces.splice(at, 1)[0]!;
    this.to.rawSummed(walker.piece, reply.length, reply.sum);
    this.to.isFull ||= reply.isFull;
    this.keys += reply.keys;
    this.isWalked ||= reply.isDone;
    this.next = reply.isCut ? walker : null;
    walker.state = reply.isCut || reply.hasParts ? "obliged" : "idle";
    this.ask();
    done();
  }

  private add(): void {
    const piece = new Uint8Array(new SharedArrayBuffer(this.host.pieceBytes));
    this.walkers.push({ thread: this.host.start(), piece, state: "new", bufferBytes: 0 });
  }

  private ask(): void {
    const wanted = this.isWalked ? 0 : this.host.wanted();
    while (this.walkers.length < wanted) this.add();
    for (const [n, walker] of this.walkers.entries()) {
      const { state, thread } = walker;
      const isFree = state === "idle" || (state === "new" && thread?.isReady === true);
      if (state === "obliged" || (isFree && n < wanted)) this.askOne(walker);
    }
  }

  private askOne(walker: Walker): void {
    const { host } = this;
    const format = { ...host.store.rdbFormat, isCompressing: this.to.isCompressing };
    const progress = walker.state === "new" ? this.join(walker) : null;
    walker.state = "walking";
    host.share(true);
    walker.thread!.ask({ piece: walker.piece, progress, format }, (reply) => {
      host.share(false);
      walker.state = "full";
      walker.bufferBytes = reply.bufferBytes;
      this.pieces.push({ walker, reply });
      const { onReply } = this;
      this.onReply = null;
      onReply?.();
    });
  }

  private join(walker: Walker): Progress {
    const progress = this.snapshot.handOver();
    if (progress.isPartBegun) this.next = walker;
    this.host.joined(1 + this.walkers.filter(({ state }) => state !== "new").length);
    return progress;
  }

  /** Calls back once none of the threads works on this snapshot. */
  end(done: () => void): void {
    if (this.walkers.some(({ state }) => state === "walking")) {
      this.onReply = () => this.end(done);
      return;
    }
    for (const { bufferBytes, thread } of this.walkers) {
      if (thread?.isReady && thread.release && bufferBytes <= REUSED_BYTES_MAX) thread.release();
      else thread?.end();
    }
    done();
  }
}
