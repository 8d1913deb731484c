/**
 * A JSON value is its text in normal form (see json/text.ts), stored like a string:
 *
 *   JSON_TEXT     the text
 *   JSON_PIECES   an area with the text in pieces (see json/pieces/piece-table.ts)
 *   JSON_BIG      the pointer to a block with such an area, which never changes while it is pinned
 *
 * The value length of the last two is that of the area.
 */
import type { Args } from "../../base/args.ts";
import type { ByteRange, ViewedRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { type JsonDocument, wholeText } from "../../json/document.ts";
import { cut, type Piece, pieceBytesFor } from "../../json/pieces/cut.ts";
import { applyPatches, patchBytes, patchesFor } from "../../json/pieces/patches.ts";
import { areaBytes, PieceTable } from "../../json/pieces/piece-table.ts";
import { growthOf, type Splice, withSplices } from "../../json/splices.ts";
import { bigCapacity, bigStart, isPinned, makeBigBlock } from "../../keyspace/big-string.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY } from "../../keyspace/record-writer.ts";
import { BIG_STRING_BYTES, JSON_WHOLE_BYTES_MAX } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { JSON_BIG, JSON_PIECES, JSON_TEXT } from "../../structures/record.ts";

/** An area that is being edited gets a quarter more, so that it is seldom copied. */
const SPARE_SHIFT = 2;

export function isJson(db: Database, p: number): boolean {
  const kind = db.kindOf(p);
  return kind === JSON_TEXT || kind === JSON_PIECES || kind === JSON_BIG;
}

function blockArea(heap: Heap, block: number, bytes: number): ViewedRange {
  const chunk = block >>> CHUNK_SHIFT;
  const start = bigStart(block);
  return { source: heap.u8[chunk]!, view: heap.view[chunk]!, start, end: start + bytes };
}

function temporaryArea(bytes: number): ViewedRange {
  const source = new Uint8Array(bytes);
  return { source, view: new DataView(source.buffer), start: 0, end: bytes };
}

function cutWhole(text: ByteRange): Piece[] {
  return cut(text, 0, pieceBytesFor(text.end - text.start));
}

/** The document where it lies in the heap: valid until the key changes or its lock is released. */
export function storedDocument(db: Database, p: number): JsonDocument {
  const kind = db.kindOf(p);
  const bytes = db.valueLength(p);
  if (kind === JSON_BIG) return new PieceTable(blockArea(db.store.heap, db.blockOf(p), bytes));
  const source = db.bytesOf(p);
  const start = db.valueAt(p);
  if (kind === JSON_TEXT) return { source, start, end: start + bytes };
  return new PieceTable({ source, view: db.viewOf(p), start, end: start + bytes });
}

/** The whole text, valid as long as `storedDocument`. It is a copy if pieces have moved. */
export function documentOf(db: Database, p: number): ByteRange {
  return wholeText(storedDocument(db, p));
}

/** The text in a pinned block, whose record had a value length of `bytes`. Needs no lock. */
export function blockText(heap: Heap, block: number, bytes: number): ByteRange {
  return wholeText(new PieceTable(blockArea(heap, block, bytes)));
}

export function textLength(db: Database, p: number): number {
  const doc = storedDocument(db, p);
  return doc instanceof PieceTable ? doc.length : doc.end - doc.start;
}

/**
 * The document for a write at a path. Its length alone decides whether it is in pieces, so that a
 * replica, which may store it in the other form, counts the same steps.
 */
export function editableDocument(db: Database, p: number): JsonDocument {
  const doc = storedDocument(db, p);
  if (doc instanceof PieceTable || doc.end - doc.start <= JSON_WHOLE_BYTES_MAX) return doc;
  const pieces = cutWhole(doc);
  return PieceTable.write(temporaryArea(areaBytes(pieces)), doc, pieces);
}

/** A new block with the text, whose area is all of its capacity; 0 when memory is out. */
export function blockWith(heap: Heap, text: ByteRange): number {
  const pieces = cutWhole(text);
  return filledBlock(heap, areaBytes(pieces), 0, (area) => PieceTable.write(area, text, pieces));
}

type Fill = (area: ViewedRange) => void;

function filledBlock(heap: Heap, bytes: number, spare: number, fill: Fill): number {
  let block = makeBigBlock(heap, bytes + spare);
  if (block === 0 && spare > 0) block = makeBigBlock(heap, bytes);
  if (block !== 0) fill(blockArea(heap, block, bigCapacity(heap, block)));
  return block;
}

function storeBlock(db: Database, args: Args, i: number, old: number, block: number): boolean {
  if (block === 0) return false;
  const { heap } = db.store;
  const p = db.writer.write(args, i, old, JSON_BIG, bigCapacity(heap, block), KEEP_EXPIRY);
  if (p === 0) heap.freeLarge(block);
  else db.writer.adoptBig(args, i, p, block);
  return p !== 0;
}

function storeInRecord(
  db: Database,
  args: Args,
  i: number,
  old: number,
  kind: number,
  { source, start, end }: ByteRange,
): boolean {
  const p = db.writer.write(args, i, old, kind, end - start, KEEP_EXPIRY);
  if (p !== 0) copyLong(db.bytesOf(p), db.valueAt(p), source, start, end - start);
  return p !== 0;
}

/** Stores a new area of `bytes` and some to spare. `fill` may still read the old one. */
function storeArea(
  db: Database,
  args: Args,
  i: number,
  old: number,
  bytes: number,
  fill: Fill,
): boolean {
  const { heap } = db.store;
  const spare = bytes >> SPARE_SHIFT;
  heap.work.copied(bytes);
  if (bytes + spare > BIG_STRING_BYTES)
    return storeBlock(db, args, i, old, filledBlock(heap, bytes, spare, fill));
  const area = temporaryArea(bytes + spare);
  fill(area);
  return storeInRecord(db, args, i, old, JSON_PIECES, area);
}

/**
 * Stores a document under the key in argument `i` and keeps its expiry. `old` is the record that
 * was just found, and `doc` must not lie in it. Returns false when memory is out.
 */
export function storeDocument(
  db: Database,
  args: Args,
  i: number,
  old: number,
  doc: ByteRange,
): boolean {
  const { heap } = db.store;
  const length = doc.end - doc.start;
  heap.work.copied(length);
  return length <= BIG_STRING_BYTES
    ? storeInRecord(db, args, i, old, JSON_TEXT, doc)
    : storeBlock(db, args, i, old, blockWith(heap, doc));
}

/**
 * Changes the document of the record that was just found. False, and no change, if memory is out.
 */
export function storeSplices(
  db: Database,
  args: Args,
  i: number,
  p: number,
  splices: readonly Splice[],
): boolean {
  const doc = storedDocument(db, p);
  if (doc instanceof PieceTable && doc.length + growthOf(splices) > JSON_WHOLE_BYTES_MAX) {
    const patches = patchesFor(doc, splices);
    if (patches !== null) {
      const { heap } = db.store;
      const needed = patchBytes(patches);
      if (needed > doc.freeBytes || (db.kindOf(p) === JSON_BIG && isPinned(heap, db.blockOf(p)))) {
        const fill: Fill = (area) => applyPatches(doc.copyTo(area), patches);
        return storeArea(db, args, i, p, doc.usedBytes() + needed, fill);
      }
      heap.work.copied(needed);
      applyPatches(doc, patches);
      return true;
    }
  }
  const text = withSplices(wholeText(doc), splices, 0);
  if (text.end - text.start <= JSON_WHOLE_BYTES_MAX) return storeDocument(db, args, i, p, text);
  const pieces = cutWhole(text);
  const fill: Fill = (area) => PieceTable.write(area, text, pieces);
  return storeArea(db, args, i, p, areaBytes(pieces), fill);
}
