/**
 * All changes as one stream of bytes, on the thread that keeps the journal. Places in it are
 * offsets from its start for ever (`master_repl_offset`), whatever was dropped of it.
 *
 * Readers take what they have not had yet: the append-only file, replicas. Bytes stay as long as
 * a reader must have them, and beyond that as long as the backlog says, for replicas that come
 * again. A dropped piece is used again, unless a reader has held on to bytes of it: a new one for
 * each megabyte would make V8 collect the whole heap every few seconds.
 */
import { assert } from "../base/assert.ts";
import { copyBytes } from "../base/bytes.ts";

/** Bytes that are allocated at once. */
const PIECE_BYTES = 1 << 20;

export type LogReader = {
  /** Up to here it has taken the log. The log moves it on. */
  offset: number;
  /** The log keeps everything for it; else it is told when it has come to lack something. */
  readonly mustHaveAll: boolean;
  /** Takes bytes `start..end`, or the first of them. Returns how many; 0 while it is busy. */
  take(source: Uint8Array, start: number, end: number): number;
  /** It has kept no reference to the bytes of its last `take`. */
  readonly hasCopied?: boolean;
  /**
   * The first offset that it will give to the kernel without waiting for its peer, but has not yet.
   * Replies to the writes from there on are held.
   */
  unsentFrom?(): number;
  /** What it wanted next was dropped. It is no reader any more. */
  lost(): void;
};

/** For the stream of a primary, between whose commands the file gets the replica's own writes. */
export type Interleaving = {
  /** Before the stream runs: takes what clients have changed. False if it must wait for that. */
  catchUp(): boolean;
  /** Own writes came before the command that has just run, and are not taken yet. */
  readonly isOvertaken: boolean;
  /** Takes those, once the log has all earlier commands. False if some are not in the ring yet. */
  takeEarlier(): boolean;
  /** The command cannot wait for the rest: the file keeps a place for it, in front. */
  reserveEarlier(): void;
  /** The command goes into the log now, so later own writes may be taken again. */
  takeLater(): void;
};

type Piece = {
  readonly offset: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  length: number;
  /** A reader may still refer to its bytes. */
  isLent: boolean;
};

function newPiece(offset: number, bytes: Uint8Array = new Uint8Array(PIECE_BYTES)): Piece {
  return { offset, bytes, view: new DataView(bytes.buffer), length: 0, isLent: false };
}

export class StreamLog {
  /** Bytes that are kept behind every reader. */
  backlogBytes = 0;
  /** Files get every byte, so that their length tells the offset. */
  isFiledWhole = false;
  /** Set by the journal. */
  interleaving: Interleaving | null = null;
  private readonly pieces: Piece[] = [];
  private readonly readers: Set<LogReader> = new Set();
  /** Parts that are for replicas alone, in ascending order; see `asideAt`. */
  private readonly asides: { readonly start: number; readonly end: number }[] = [];
  private last: Piece;
  private spare: Uint8Array | undefined;
  /** The last run of what `appendAside` has added. */
  private saidStart = -1;
  private saidEnd = -1;

  constructor(offset: number) {
    this.last = newPiece(offset);
    this.pieces.push(this.last);
  }

  /** Offset after the last byte. */
  get end(): number {
    return this.last.offset + this.last.length;
  }

  /** Offset after the last change: `end`, less the PINGs and GETACKs that follow that. */
  get changedEnd(): number {
    return this.saidEnd === this.end ? this.saidStart : this.end;
  }

  /** The first offset that can still be read. */
  get start(): number {
    return this.pieces[0]!.offset;
  }

  /** From here on the log is kept on purpose. In front of it, a piece is only not dropped yet. */
  get keptFrom(): number {
    let from = this.end - this.backlogBytes;
    for (const reader of this.readers) if (reader.mustHaveAll) from = Math.min(from, reader.offset);
    return Math.max(from, this.start);
  }

  /** The least `unsentFrom` of all readers. */
  get unsentFrom(): number {
    let from = Number.POSITIVE_INFINITY;
    for (const reader of this.readers) from = Math.min(from, reader.unsentFrom?.() ?? from);
    return from;
  }

  /** The bytes from an offset up to `end` or the end of their piece; valid until `append`. */
  slice(offset: number, end: number): Uint8Array {
    const piece = this.pieceAt(offset);
    return piece.bytes.subarray(offset - piece.offset, Math.min(piece.length, end - piece.offset));
  }

  /** Forgets everything and goes on at another offset, of another history. */
  restart(offset: number): void {
    this.pieces.length = 0;
    this.asides.length = 0;
    this.saidEnd = -1;
    this.last = newPiece(offset);
    this.pieces.push(this.last);
    for (const reader of this.readers) {
      assert(!reader.mustHaveAll, "a reader of the log lacks what is forgotten");
      reader.offset = offset;
    }
  }

  /** `view` has the same indices as `source`. */
  append(source: Uint8Array, view: DataView, start: number, end: number): void {
    let from = start;
    while (from < end) {
      const { last } = this;
      const taken = Math.min(end - from, PIECE_BYTES - last.length);
      copyBytes(last.bytes, last.view, last.length, source, view, from, taken);
      last.length += taken;
      from += taken;
      if (last.length === PIECE_BYTES) this.addPiece();
    }
  }

  /** As `append`, of something that says nothing about the data: files leave it out. */
  appendAside(source: Uint8Array): void {
    this.saidStart = this.changedEnd;
    this.append(source, new DataView(source.buffer, source.byteOffset), 0, source.length);
    this.saidEnd = this.end;
    this.setAside(source.length);
  }

  /** Marks the last bytes of the log as for replicas alone. */
  setAside(bytes: number): void {
    if (this.isFiledWhole) return;
    const { asides, end } = this;
    const start = asides.at(-1)?.end === end - bytes ? asides.pop()!.start : end - bytes;
    asides.push({ start, end });
  }

  /** The first part for replicas alone that ends after an offset, or null. */
  asideAt(offset: number): { readonly start: number; readonly end: number } | null {
    return this.asides[this.asidesUpTo(offset)] ?? null;
  }

  private asidesUpTo(offset: number): number {
    let [low, high] = [0, this.asides.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.asides[middle]!.end <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private addPiece(): void {
    this.last = newPiece(this.end, this.spare);
    this.spare = undefined;
    this.pieces.push(this.last);
  }

  /** A reader gets what is after its offset from now on, which must still be there. */
  add(reader: LogReader): void {
    assert(reader.offset >= this.start && reader.offset <= this.end, "a reader outside of the log");
    this.readers.add(reader);
  }

  remove(reader: LogReader): void {
    this.readers.delete(reader);
  }

  /** Gives a reader what it has not had yet, as far as it takes it. */
  feed(reader: LogReader): void {
    for (;;) {
      const piece = this.pieceAt(reader.offset);
      const from = reader.offset - piece.offset;
      if (from === piece.length) return;
      const taken = reader.take(piece.bytes, from, piece.length);
      if (reader.hasCopied !== true) piece.isLent = true;
      if (taken === 0) return;
      reader.offset += taken;
    }
  }

  /** Gives all readers what is new, and drops what nobody needs. */
  feedAll(): void {
    for (const reader of this.readers) this.feed(reader);
    this.trim();
  }

  private pieceAt(offset: number): Piece {
    const { pieces } = this;
    const index = Math.floor((offset - pieces[0]!.offset) / PIECE_BYTES);
    return pieces[Math.min(index, pieces.length - 1)]!;
  }

  /** Drops whole pieces. */
  private trim(): void {
    const needed = this.keptFrom;
    const { pieces } = this;
    let dropped = 0;
    while (dropped < pieces.length - 1 && pieces[dropped + 1]!.offset <= needed) dropped++;
    if (dropped === 0) return;
    for (const { bytes, isLent } of pieces.splice(0, dropped)) if (!isLent) this.spare = bytes;
    this.asides.splice(0, this.asidesUpTo(this.start));
    for (const reader of this.readers) {
      if (reader.offset >= this.start) continue;
      this.readers.delete(reader);
      reader.lost();
    }
  }
}
