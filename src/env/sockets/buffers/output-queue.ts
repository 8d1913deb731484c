/**
 * Queues the output that a link's socket has no room for yet. Long writes and values in the heap
 * are not copied. Short writes are copied into shared blocks, since each would otherwise keep its
 * caller's whole buffer alive. So the queue's memory stays close to `bytes`.
 *
 * Links that must copy their output, such as TLS links, dequeue a limited amount at a time.
 */

/** Up to this length a write is copied. Also the size of the blocks that gather such writes. */
const COPIED_BYTES = 16384;

type Entry = {
  readonly source: Uint8Array;
  start: number;
  end: number;
  readonly done: (() => void) | null;
  next: Entry | null;
};

/** Receives a piece. Must call `done`, if given, once the piece's bytes may change. */
export type PieceConsumer = (piece: Buffer, done: (() => void) | null) => void;

export class OutputQueue {
  bytes = 0;
  private first: Entry | null = null;
  private last: Entry | null = null;
  /** The last entry, if more short writes may be copied into it; otherwise null. */
  private block: Entry | null = null;

  /** See `Link.write`. */
  add(source: Uint8Array, start: number, end: number): boolean {
    const length = end - start;
    if (length > COPIED_BYTES) {
      this.append(source, start, end, null);
      return false;
    }
    if (length === 0) return true;
    if (this.block === null || this.block.end + length > this.block.source.length)
      this.block = this.append(new Uint8Array(this.nextBlockBytes(length)), 0, 0, null);
    this.block.source.set(source.subarray(start, end), this.block.end);
    this.block.end += length;
    this.bytes += length;
    return true;
  }

  /**
   * Each block is twice as large as the previous one, up to COPIED_BYTES. Starting small saves
   * memory when only a few bytes lie between two long values.
   */
  private nextBlockBytes(length: number): number {
    return Math.max(length, Math.min(2 * (this.block?.source.length ?? 0), COPIED_BYTES));
  }

  /** See `Link.writeShared`. */
  addShared(chunk: Uint8Array, done: () => void): void {
    if (chunk.length === 0) done();
    else this.append(chunk, 0, chunk.length, done);
  }

  private append(source: Uint8Array, start: number, end: number, done: Entry["done"]): Entry {
    const entry = { source, start, end, done, next: null };
    if (this.last === null) this.first = entry;
    else this.last.next = entry;
    this.last = entry;
    this.block = null;
    this.bytes += end - start;
    return entry;
  }

  /** Removes at most `limit` bytes. The queue must not be empty. */
  take(limit: number, consume: PieceConsumer): void {
    const entry = this.first!;
    const { source, start } = entry;
    const length = Math.min(limit, entry.end - start);
    const isWhole = start + length === entry.end;
    entry.start += length;
    this.bytes -= length;
    if (isWhole) this.first = entry.next;
    if (this.first === null) this.last = this.block = null;
    consume(
      Buffer.from(source.buffer, source.byteOffset + start, length),
      isWhole ? entry.done : null,
    );
  }

  /** Drops all queued output, and releases the heap values that it references. */
  clear(): void {
    while (this.first !== null) this.take(Number.POSITIVE_INFINITY, (_, done) => done?.());
  }
}
