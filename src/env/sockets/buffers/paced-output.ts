/**
 * The output of a link that must copy what it sends: through TLS, `node:net` or another thread. It
 * copies only a window at a time, as the socket drains. The rest waits in an `OutputQueue`.
 */
import { OutputQueue } from "./output-queue.ts";

export const WINDOW_BYTES = 131072;

export type CopyingSink = {
  /** Bytes that the sink has received and not sent yet. */
  buffered(): number;
  /** Copies the bytes. The sink's owner must call `feed` when `buffered` has fallen. */
  send(bytes: Uint8Array): void;
};

export class PacedOutput {
  windowBytes: number = WINDOW_BYTES;
  private readonly sink: CopyingSink;
  private readonly queue: OutputQueue = new OutputQueue();
  private isClosed = false;

  constructor(sink: CopyingSink) {
    this.sink = sink;
  }

  get pending(): number {
    return this.queue.bytes + this.sink.buffered();
  }

  /** All output has been passed to the sink. */
  get isFed(): boolean {
    return this.queue.bytes === 0;
  }

  /** See `Link.write`. */
  write(source: Uint8Array, start: number, end: number): boolean {
    if (this.isClosed || start === end) return true;
    if (this.isFed && this.sink.buffered() + end - start <= this.windowBytes) {
      this.sink.send(source.subarray(start, end));
      return true;
    }
    const isCopied = this.queue.add(source, start, end);
    this.feed();
    return isCopied || this.isFed;
  }

  writeShared(chunk: Uint8Array, done: () => void): void {
    this.queue.addShared(chunk, done);
    if (this.isClosed) this.queue.clear();
    else this.feed();
  }

  feed(): void {
    const { queue, sink } = this;
    while (queue.bytes > 0 && sink.buffered() < this.windowBytes)
      queue.take(this.windowBytes - sink.buffered(), this.send);
  }

  private readonly send = (piece: Uint8Array, done: (() => void) | null): void => {
    this.sink.send(piece);
    done?.();
  };

  close(): void {
    this.isClosed = true;
    this.queue.clear();
  }
}
