/** Gives a file to someone who takes it piece by piece, in his own time. */
import type { Done, InputFile } from "../env/disk.ts";

/** Bytes that are read at once; more are held where the taker needs more for one thing. */
const PIECE_BYTES = 1 << 18;

export type FileTaker = {
  /**
   * Takes what it can of the first `length` bytes and calls `next` with how many those were; the
   * others come again with more after them.
   */
  take(bytes: Uint8Array, view: DataView, length: number, next: (taken: number) => void): void;
  /** It wants no more, and what is wrong if that is why. */
  readonly isDone: boolean;
  readonly problem: string;
  /** The file has no more. Returns what is wrong with that, "" if nothing. */
  ended(): string;
};

export class FileFeed {
  private readonly file: InputFile;
  private readonly taker: FileTaker;
  private readonly done: Done;
  private readonly pieceBytes: number;
  private buffer: Uint8Array;
  private view: DataView;
  /** Bytes at the start of the buffer that were read and not taken yet. */
  private length = 0;
  private isReading = false;
  private hasNext = false;

  constructor(file: InputFile, taker: FileTaker, done: Done) {
    this.file = file;
    this.taker = taker;
    this.done = done;
    this.pieceBytes = file.size > 0 ? Math.min(file.size, PIECE_BYTES) : PIECE_BYTES;
    this.buffer = new Uint8Array(2 * this.pieceBytes);
    this.view = new DataView(this.buffer.buffer);
    this.next();
  }

  /** A disk and a taker may call back at once: a loop, since a file has any number of pieces. */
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
    if (this.length + this.pieceBytes > this.buffer.length) this.grow();
    const room = this.buffer.subarray(this.length, this.length + this.pieceBytes);
    this.file.read(room, (bytes, error) => {
      if (error !== null) {
        this.end(error);
      } else if (bytes === 0) {
        this.end(this.taker.ended());
      } else {
        this.length += bytes;
        this.taker.take(this.buffer, this.view, this.length, (taken) => this.taken(taken));
      }
    });
  }

  private taken(bytes: number): void {
    const { taker } = this;
    if (bytes > 0) this.buffer.copyWithin(0, bytes, this.length);
    this.length -= bytes;
    if (taker.isDone || taker.problem !== "") this.end(taker.problem);
    else this.next();
  }

  private end(problem: string): void {
    this.file.close();
    this.done(problem === "" ? null : problem);
  }

  private grow(): void {
    const buffer = new Uint8Array(2 * this.buffer.length);
    buffer.set(this.buffer);
    this.buffer = buffer;
    this.view = new DataView(buffer.buffer);
  }
}
