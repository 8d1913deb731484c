/**
 * The oldest pieces of the log, in a temporary file. All pieces have one size, and a new piece
 * reuses the space of a dropped one, so the file is only as large as the longest lag. The data
 * files have priority for disk space.
 */

import { assert } from "../../base/assert.ts";
import type { ScratchFiles } from "../../env/files/scratch-file.ts";

export type SpilledPiece = { readonly offset: number; readonly bytes: Uint8Array };

export type SpillHost = {
  readonly files: ScratchFiles;
  folder(): string;
  /** Whether the disk has room for the file to grow from `bytes` by `more` bytes. */
  hasRoom(bytes: number, more: number): boolean;
  /** The file has grown, or was deleted. */
  resized(bytes: number): void;
  /** The readers of the file are about to be dropped, since the disk has no room for it. */
  givingWay(bytes: number): void;
};

export class SpilledLog {
  /** The last `add` has failed. */
  isFailing = false;
  private readonly host: SpillHost;
  private readonly pieceBytes: number;
  /** The descriptor; 0 while there are no pieces. */
  private file = 0;
  /** The offset of the first piece. */
  private start = 0;
  /** The position of each piece in the file, and the unused positions. */
  private readonly positions: number[] = [];
  private readonly unused: number[] = [];
  /** Each reader's current piece, cached in memory. */
  private loaded: WeakMap<object, SpilledPiece> = new WeakMap();

  constructor(host: SpillHost, pieceBytes: number) {
    this.host = host;
    this.pieceBytes = pieceBytes;
  }

  private get bytes(): number {
    return (this.positions.length + this.unused.length) * this.pieceBytes;
  }

  /**
   * True if other files need the disk space. The caller must then drop the readers of this file.
   */
  givesWay(): boolean {
    if (this.isEmpty || this.host.hasRoom(this.bytes, 0)) return false;
    this.host.givingWay(this.bytes);
    return true;
  }

  get isEmpty(): boolean {
    return this.positions.length === 0;
  }

  /** Appends the next piece. False if the disk has no room or the write fails. */
  add({ bytes, offset }: SpilledPiece): boolean {
    const { host, pieceBytes, positions, unused } = this;
    const grows = unused.length === 0;
    this.isFailing = grows && !host.hasRoom(this.bytes, pieceBytes);
    if (this.isFailing) return false;
    if (this.isEmpty) {
      this.start = offset;
      this.file = host.files.open(host.folder());
    }
    assert(offset === this.start + positions.length * pieceBytes, "a gap in the spilled log");
    const position = unused.pop() ?? positions.length * pieceBytes;
    this.isFailing = this.file === 0 || !host.files.write(this.file, bytes, position);
    (this.isFailing ? unused : positions).push(position);
    if (grows && !this.isFailing) host.resized(this.bytes);
    this.closeIfEmpty();
    return !this.isFailing;
  }

  /** The piece with a reader's next byte, or null on an error of the disk. */
  pieceOf(reader: { readonly offset: number }): SpilledPiece | null {
    const index = Math.floor((reader.offset - this.start) / this.pieceBytes);
    const offset = this.start + index * this.pieceBytes;
    const known = this.loaded.get(reader);
    if (known?.offset === offset) return known;
    // A new buffer, since the reader's socket may still refer to the last one.
    const piece = { offset, bytes: new Uint8Array(this.pieceBytes) };
    if (!this.host.files.read(this.file, piece.bytes, this.positions[index]!)) return null;
    this.loaded.set(reader, piece);
    return piece;
  }

  has(offset: number): boolean {
    return offset >= this.start && offset < this.start + this.positions.length * this.pieceBytes;
  }

  /** Drops the pieces that end at or before an offset. */
  dropBefore(offset: number): void {
    while (!this.isEmpty && this.start + this.pieceBytes <= offset) {
      this.unused.push(this.positions.shift()!);
      this.start += this.pieceBytes;
    }
    this.closeIfEmpty();
  }

  private closeIfEmpty(): void {
    if (!this.isEmpty) return;
    if (this.file !== 0) {
      this.host.files.close(this.file);
      this.host.resized(0);
    }
    this.file = 0;
    this.unused.length = 0;
    this.loaded = new WeakMap();
  }
}
