/**
 * A large document: its text in pieces, and a table of them. All of it lies in one area of bytes
 * and holds no pointer, so it moves and is copied like a string.
 *
 *   header   u32 each: bytes of text, pieces, first free byte, bytes of text when it was last cut
 *   data     the pieces and their Bloom filters of names; a piece that outgrows its room moves
 *   free
 *   rows     one for each piece, from the end of the area backwards
 *
 * A row has u32 offset in the text, address, room, commas, address of the filter; u16 words of the
 * filter; u8 depth, least depth. See `Piece` for the summary. Addresses count from the area's
 * start.
 */
import { assert } from "../../base/assert.ts";
import type { ByteRange, ViewedRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { claim } from "../../base/working-memory.ts";
import { TextBuffer } from "../text-buffer.ts";
import { type Piece, pieceBytesFor } from "./cut.ts";

const LENGTH = 0;
const COUNT = 4;
const TOP = 8;
const CUT_LENGTH = 12;
export const HEADER_BYTES = 16;

const OFFSET = 0;
const ADDRESS = 4;
const ROOM = 8;
const COMMAS = 12;
const FILTER = 16;
const WORDS = 20;
const DEPTH = 22;
const LEAST_DEPTH = 23;
const ROW_BYTES = 24;

/** A filter has a word for each name, and a name sets four bits in one of them. */
const WORD_BYTES = 4;

function filterBits(hash: number): number {
  const mixed = Math.imul(hash, 0x9e3779b1);
  return (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17)) | (1 << hash);
}

function filterWord(hash: number, words: number): number {
  return (Math.imul(hash >>> 16, words) >>> 16) * WORD_BYTES;
}

/** A piece that has moved is likely to grow again. */
function roomFor({ start, end }: Piece): number {
  return end - start + Math.min((end - start) >> 2, 1024) + 16;
}

/** The bytes of an area that holds exactly these pieces. */
export function areaBytes(pieces: readonly Piece[]): number {
  let bytes = HEADER_BYTES;
  for (const { start, end, names } of pieces)
    bytes += ROW_BYTES + end - start + WORD_BYTES * names.length;
  return bytes;
}

/** The most free bytes that `replace` uses for these pieces. */
export function replacementBytes(pieces: readonly Piece[]): number {
  let bytes = 0;
  for (const piece of pieces) bytes += ROW_BYTES + roomFor(piece) + WORD_BYTES * piece.names.length;
  return bytes;
}

export class PieceTable {
  readonly source: Uint8Array;
  readonly #view: DataView;
  readonly #base: number;
  readonly #firstRow: number;
  /** The piece that `pieceAt` found last: most lookups are near the one before. */
  #recent = 0;

  constructor({ source, view, start, end }: ViewedRange) {
    this.source = source;
    this.#view = view;
    this.#base = start;
    this.#firstRow = end - ROW_BYTES;
  }

  /** Fills an area of at least `areaBytes(pieces)` with a whole document. */
  static write(area: ViewedRange, text: ByteRange, pieces: readonly Piece[]): PieceTable {
    copyLong(
      area.source,
      area.start + HEADER_BYTES,
      text.source,
      text.start,
      text.end - text.start,
    );
    return PieceTable.around(area, text, pieces);
  }

  /** Like `write`, for an area that already has a copy of the text after its header. */
  static around(area: ViewedRange, text: ByteRange, pieces: readonly Piece[]): PieceTable {
    const table = new PieceTable(area);
    const length = text.end - text.start;
    table.#begin(length, pieces.length, length);
    for (let i = 0; i < pieces.length; i++) {
      const piece = pieces[i]!;
      const offset = piece.start - text.start;
      table.#place(i, HEADER_BYTES + offset, piece.end - piece.start);
      table.#placeFilter(i, piece.names.length);
      table.#describe(i, offset, piece);
    }
    return table;
  }

  /** Bytes of text. */
  get length(): number {
    return this.#header(LENGTH);
  }

  get count(): number {
    return this.#header(COUNT);
  }

  get cutLength(): number {
    return this.#header(CUT_LENGTH);
  }

  get pieceBytes(): number {
    return pieceBytesFor(this.cutLength);
  }

  get freeBytes(): number {
    return this.#row(this.count - 1) - this.#base - this.#header(TOP);
  }

  /** The bytes of an area that `copyTo` fills exactly. */
  usedBytes(): number {
    const { count } = this;
    let bytes = HEADER_BYTES + this.length + count * ROW_BYTES;
    for (let i = 0; i < count; i++) bytes += WORD_BYTES * this.#words(i);
    return bytes;
  }

  /** The offset in the text of piece `i`; of piece `count`, the length. */
  offsetOf(i: number): number {
    return i < this.count ? this.#field(i, OFFSET) : this.length;
  }

  /** What to add to an offset in piece `i` to get its index in `source`. */
  shiftOf(i: number): number {
    return this.#base + this.#field(i, ADDRESS) - this.#field(i, OFFSET);
  }

  depthOf(i: number): number {
    return this.source[this.#row(i) + DEPTH]!;
  }

  /**
   * From piece `first` on, the one in which a container of `depth` ends or has its `left`-th comma.
   * Takes the commas of the pieces before it off `commas.left`.
   */
  pieceWithComma(first: number, depth: number, commas: { left: number }): number {
    const view = this.#view;
    let { left } = commas;
    let i = first;
    for (let row = this.#row(first); ; i++, row -= ROW_BYTES) {
      const least = view.getUint8(row + LEAST_DEPTH);
      if (least > depth) continue;
      const own = view.getInt32(row + COMMAS, true);
      if (least < depth || own >= left) break;
      left -= own;
    }
    commas.left = left;
    return i;
  }

  /** From piece `first` on, the one in which an object of `depth` ends or may have the name. */
  pieceWithName(first: number, depth: number, hash: number): number {
    const view = this.#view;
    const base = this.#base;
    const bits = filterBits(hash);
    for (let i = first, row = this.#row(first); ; i++, row -= ROW_BYTES) {
      const least = view.getUint8(row + LEAST_DEPTH);
      if (least > depth) continue;
      if (least < depth) return i;
      const words = view.getUint16(row + WORDS, true);
      const at = base + view.getInt32(row + FILTER, true) + filterWord(hash, words);
      if (words > 0 && (view.getInt32(at, true) & bits) === bits) return i;
    }
  }

  pieceAt(offset: number): number {
    const recent = this.#recent;
    if (this.offsetOf(recent) <= offset && offset < this.offsetOf(recent + 1)) return recent;
    const view = this.#view;
    const first = this.#firstRow + OFFSET;
    let low = 0;
    for (let high = this.count - 1; low < high;) {
      const middle = (low + high + 1) >> 1;
      if (view.getInt32(first - middle * ROW_BYTES, true) <= offset) low = middle;
      else high = middle - 1;
    }
    this.#recent = low;
    return low;
  }

  byteAt(offset: number): number {
    return this.source[offset + this.shiftOf(this.pieceAt(offset))]!;
  }

  /** The text `from..to`: in place if its pieces are adjacent, else a copy. */
  slice(from: number, to: number): ByteRange {
    const first = this.pieceAt(from);
    const shift = this.shiftOf(first);
    if (this.offsetOf(this.#runEnd(first, to)) >= to)
      return { source: this.source, start: from + shift, end: to + shift };
    claim(to - from);
    const output = new TextBuffer(to - from);
    this.#copyText(from, to, output.source, 0);
    output.end = to - from;
    return output;
  }

  /** Copies the document to another area, without the gaps between its pieces. */
  copyTo(area: ViewedRange): PieceTable {
    const table = new PieceTable(area);
    const { count, length, source } = this;
    const rowBytes = count * ROW_BYTES;
    table.#begin(length, count, this.cutLength);
    this.#copyText(0, length, area.source, area.start + HEADER_BYTES);
    copyLong(area.source, area.end - rowBytes, source, this.#row(count - 1), rowBytes);
    for (let i = 0; i < count; i++) {
      const offset = this.offsetOf(i);
      const words = this.#words(i);
      table.#place(i, HEADER_BYTES + offset, this.offsetOf(i + 1) - offset);
      table.#placeFilter(i, words);
      const from = this.#base + this.#field(i, FILTER);
      const to = area.start + table.#field(i, FILTER);
      copyLong(area.source, to, source, from, words * WORD_BYTES);
    }
    return table;
  }

  /**
   * Puts `pieces` of `source`, which lies outside the area, in place of those from `first` to `end`
   * (excluded). The depth after them must stay the same.
   */
  replace(first: number, end: number, source: Uint8Array, pieces: readonly Piece[]): void {
    assert(replacementBytes(pieces) <= this.freeBytes, "a JSON document has no room for an edit");
    const { count } = this;
    const added = pieces.length - (end - first);
    const offsetAfter = this.offsetOf(end);
    let offset = this.offsetOf(first);
    if (added !== 0) {
      const lastRow = this.#row(count - 1);
      this.source.copyWithin(lastRow - added * ROW_BYTES, lastRow, this.#row(end - 1));
      this.#setHeader(COUNT, count + added);
    }
    for (let n = 0; n < pieces.length; n++) {
      const piece = pieces[n]!;
      const i = first + n;
      const bytes = piece.end - piece.start;
      if (i >= end || bytes > this.#field(i, ROOM))
        this.#place(i, this.#allocate(roomFor(piece)), roomFor(piece));
      if (i >= end || piece.names.length > this.#words(i)) this.#placeFilter(i, piece.names.length);
      copyLong(this.source, this.#base + this.#field(i, ADDRESS), source, piece.start, bytes);
      this.#describe(i, offset, piece);
      offset += bytes;
    }
    const growth = offset - offsetAfter;
    if (growth === 0) return;
    const view = this.#view;
    const lastRow = this.#row(count + added - 1);
    for (let row = this.#row(end + added); row >= lastRow; row -= ROW_BYTES)
      view.setInt32(row + OFFSET, view.getInt32(row + OFFSET, true) + growth, true);
    this.#setHeader(LENGTH, this.length + growth);
  }

  /** The first piece after `first` that is not adjacent to it, or starts at `to` or later. */
  #runEnd(first: number, to: number): number {
    const shift = this.shiftOf(first);
    let i = first + 1;
    while (this.offsetOf(i) < to && this.shiftOf(i) === shift) i++;
    return i;
  }

  #copyText(from: number, to: number, target: Uint8Array, at: number): void {
    let next = at;
    this.eachRun(from, to, (source, start, end) => {
      copyLong(target, next, source, start, end - start);
      next += end - start;
    });
  }

  /** Calls `visit` with the text `from..to` in place, once for each run of adjacent pieces. */
  eachRun(
    from: number,
    to: number,
    visit: (source: Uint8Array, start: number, end: number) => void,
  ): void {
    for (let offset = from, i = this.pieceAt(from); offset < to;) {
      const start = offset + this.shiftOf(i);
      i = this.#runEnd(i, to);
      const bytes = Math.min(this.offsetOf(i), to) - offset;
      visit(this.source, start, start + bytes);
      offset += bytes;
    }
  }

  #begin(length: number, count: number, cutLength: number): void {
    this.#setHeader(LENGTH, length);
    this.#setHeader(COUNT, count);
    this.#setHeader(TOP, HEADER_BYTES + length);
    this.#setHeader(CUT_LENGTH, cutLength);
  }

  #allocate(bytes: number): number {
    const address = this.#header(TOP);
    this.#setHeader(TOP, address + bytes);
    return address;
  }

  #place(i: number, address: number, room: number): void {
    this.#view.setInt32(this.#row(i) + ADDRESS, address, true);
    this.#view.setInt32(this.#row(i) + ROOM, room, true);
  }

  #placeFilter(i: number, words: number): void {
    this.#view.setInt32(this.#row(i) + FILTER, this.#allocate(words * WORD_BYTES), true);
    this.#view.setUint16(this.#row(i) + WORDS, words, true);
  }

  #describe(i: number, offset: number, { commas, depth, leastDepth, names }: Piece): void {
    const view = this.#view;
    const row = this.#row(i);
    view.setInt32(row + OFFSET, offset, true);
    view.setInt32(row + COMMAS, commas, true);
    view.setUint8(row + DEPTH, depth);
    view.setUint8(row + LEAST_DEPTH, leastDepth);
    const words = this.#words(i);
    const filter = this.#base + this.#field(i, FILTER);
    for (let n = 0; n < words; n++) view.setInt32(filter + n * WORD_BYTES, 0, true);
    for (const hash of names) {
      const at = filter + filterWord(hash, words);
      view.setInt32(at, view.getInt32(at, true) | filterBits(hash), true);
    }
  }

  #header(field: number): number {
    return this.#view.getInt32(this.#base + field, true);
  }

  #setHeader(field: number, value: number): void {
    this.#view.setInt32(this.#base + field, value, true);
  }

  #row(i: number): number {
    return this.#firstRow - i * ROW_BYTES;
  }

  #field(i: number, field: number): number {
    return this.#view.getInt32(this.#row(i) + field, true);
  }

  #words(i: number): number {
    return this.#view.getUint16(this.#row(i) + WORDS, true);
  }
}
