/**
 * Cuts bytes that come in pieces into whole replies. It reads each element once and copies each
 * byte at most four times, however the pieces are cut. A reply within one piece is not copied.
 */
import { ATTRIBUTES, ElementReader, NO_REPLY, ProtocolError } from "./element-reader.ts";

const LF = 10;
/** The value of `wanted` until a piece with the end of a line has come. */
const LINE_END: number = Number.POSITIVE_INFINITY;

export class ReplySplitter {
  /** Where the reply is, after `next` has returned true. It may be within a piece. */
  bytes: Buffer = NO_REPLY;
  start = 0;
  end = 0;
  private readonly reader: ElementReader = new ElementReader();
  /** The elements that the current reply still lacks. */
  private left = 1;
  /** The whole elements of that reply in earlier pieces, and where it goes on in the reader's. */
  private readonly parts: Buffer[] = [];
  private from = 0;
  /** The pieces after the reader's, their size, and the size that the next element needs. */
  private readonly pieces: Buffer[] = [];
  private size = 0;
  private wanted = 1;

  /** Keeps `piece`, whose bytes must not change before `release`. */
  push(piece: Buffer): void {
    this.pieces.push(piece);
    this.size += piece.length;
    if (this.wanted === LINE_END && piece.includes(LF)) this.wanted = 1;
  }

  /** Finds the next reply, without the attributes before it. Throws a ProtocolError. */
  next(): boolean {
    const { parts, reader } = this;
    while ((this.left = reader.skip(this.left)) > 0) if (!this.refill()) return false;
    this.bytes = reader.bytes as Buffer;
    this.start = this.from;
    this.end = reader.at;
    if (parts.length > 0) {
      this.bytes = Buffer.concat([...parts.splice(0), this.bytes.subarray(this.start, this.end)]);
      this.start = 0;
      this.end = this.bytes.length;
    }
    this.from = reader.at;
    this.left = 1;
    while (this.bytes[this.start] === ATTRIBUTES) this.dropAttributes();
    return true;
  }

  /** Like `next`, but returns a view of the reply, or null. */
  take(): Buffer | null {
    return this.next() ? this.bytes.subarray(this.start, this.end) : null;
  }

  /** Adds a copy of a chunk, and returns the replies that are whole. Null if it is no reply. */
  takeAll(chunk: Uint8Array, length: number): Buffer[] | null {
    return this.readAll(chunk, length, (bytes, start, end) => bytes.subarray(start, end));
  }

  /** Like `takeAll`, but returns what `read` makes of each reply. */
  readAll<T>(
    chunk: Uint8Array,
    length: number,
    read: (bytes: Buffer, start: number, end: number) => T,
  ): T[] | null {
    const replies: T[] = [];
    this.push(Buffer.from(chunk.subarray(0, length)));
    try {
      while (this.next()) replies.push(read(this.bytes, this.start, this.end));
    } catch (error) {
      if (error instanceof ProtocolError) return null;
      throw error;
    }
    return replies;
  }

  /** The size of the element that has come in part, if that is known. */
  get awaited(): number {
    return this.wanted === LINE_END ? 0 : this.wanted;
  }

  /** After `next` has returned false: copies what is still needed of the last piece. */
  release({ buffer }: Buffer): void {
    const { parts, pieces } = this;
    if (parts.at(-1)?.buffer === buffer) parts.push(Buffer.from(parts.pop()!));
    if (pieces.at(-1)?.buffer === buffer) pieces.push(Buffer.from(pieces.pop()!));
  }

  private dropAttributes(): void {
    const reader = new ElementReader().open(this.bytes, this.start);
    reader.read();
    reader.skip(reader.children);
    this.start = reader.at;
  }

  /** Moves the reader on to the next pieces. False if they cannot hold the next element yet. */
  private refill(): boolean {
    const { pieces, reader } = this;
    const { at } = reader;
    const bytes = reader.bytes as Buffer;
    if (at > this.from) this.parts.push(bytes.subarray(this.from, at));
    if (at < bytes.length) {
      if (reader.wanted > 0) this.wanted = reader.wanted - at;
      else if (pieces.length === 0) this.wanted = LINE_END;
      pieces.unshift(bytes.subarray(at));
      this.size += bytes.length - at;
    }
    this.from = 0;
    this.bytes = NO_REPLY;
    reader.open(NO_REPLY);
    if (this.size < this.wanted) return false;
    reader.open(pieces.length === 1 ? pieces.pop()! : Buffer.concat(pieces.splice(0), this.size));
    this.size = 0;
    this.wanted = 1;
    return true;
  }
}
