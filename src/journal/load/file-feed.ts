/** Feeds a file to a consumer in pieces, at the consumer's pace. */

import type { MemoryBudget } from "../../base/memory-budget.ts";
import type { Done, InputFile } from "../../env/files/disk.ts";
import { KEPT_BUFFER_BYTES } from "../../rdb/reader.ts";

/** Bytes per read. The buffer grows if the consumer needs more for a single item. */
const PIECE_BYTES = 1 << 18;

export type FileConsumer = {
  /**
   * Consumes up to `length` bytes and calls `next` with the count. The rest is offered again,
   * followed by new bytes.
   */
  take(bytes: Uint8Array, view: DataView, length: number, next: (taken: number) => void): void;
  /** The feed stops once `isDone` or `problem` is set. */
  readonly isDone: boolean;
  readonly problem: string;
  /** Called at the end of the file. Returns an error if that is premature, else "". */
  ended(): string;
};

export class FileFeed {
  private readonly file: InputFile;
  private readonly consumer: FileConsumer;
  private readonly done: Done;
  private readonly pieceBytes: number;
  private buffer: Uint8Array;
  private view: DataView;
  /** Bytes at the start of the buffer that were read and not taken yet. */
  private length = 0;
  /** The size of the replaced buffer, which the consumer still references until its next piece. */
  private outgrownBytes = 0;
  private isReading = false;
  private hasNext = false;
  private readonly budget: MemoryBudget;

  constructor(file: InputFile, consumer: FileConsumer, budget: MemoryBudget, done: Done) {
    this.budget = budget;
    this.file = file;
    this.consumer = consumer;
    this.done = done;
    this.pieceBytes = file.size > 0 ? Math.min(file.size, PIECE_BYTES) : PIECE_BYTES;
    this.buffer = new Uint8Array(2 * this.pieceBytes);
    this.view = new DataView(this.buffer.buffer);
    this.next();
  }

  /** Loops rather than recurses, since the disk and the consumer may call back synchronously. */
  private next(): void {
    this.hasNext = true;
    if (this.isReading) return;
    this.isReading = true;
    while (this.hasNext) {
      this.hasNext = false;
      this.read();
    }
    this.isReading = false;
  }

  private read(): void {
    // Reclaim the buffers that long items left behind, since the next keys need that memory.
    this.budget.tend();
    const { buffer, length, pieceBytes } = this;
    if (length + pieceBytes > buffer.length) this.resize(2 * buffer.length);
    else if (length <= pieceBytes && buffer.length > KEPT_BUFFER_BYTES) this.resize(2 * pieceBytes);
    const room = this.buffer.subarray(this.length, this.length + this.pieceBytes);
    this.file.read(room, (bytes, error) => {
      if (error !== null) {
        this.end(error);
      } else if (bytes === 0) {
        this.end(this.consumer.ended());
      } else {
        this.length += bytes;
        this.consumer.take(this.buffer, this.view, this.length, (taken) => this.taken(taken));
      }
    });
  }

  private taken(bytes: number): void {
    const { consumer } = this;
    this.budget.dropped(this.outgrownBytes);
    this.outgrownBytes = 0;
    if (bytes > 0) this.buffer.copyWithin(0, bytes, this.length);
    this.length -= bytes;
    if (consumer.isDone || consumer.problem !== "") this.end(consumer.problem);
    else this.next();
  }

  private end(problem: string): void {
    this.file.close();
    this.done(problem === "" ? null : problem);
  }

  private resize(bytes: number): void {
    const buffer = new Uint8Array(bytes);
    buffer.set(this.buffer.subarray(0, this.length));
    this.outgrownBytes = this.buffer.length;
    this.buffer = buffer;
    this.view = new DataView(buffer.buffer);
  }
}
