/**
 * A JSON value is its text in normal form (see json/text.ts), stored like a string:
 *
 *   MODULE_SMALL   the text; with OWN_BIT, an area with it in pieces (json/pieces/piece-table.ts)
 *   MODULE_BIG     such an area, which never changes while its block is pinned
 */
import type { Args } from "../../base/args.ts";
import type { ByteRange, ViewedRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { type JsonDocument, wholeText } from "../../json/document.ts";
import { cut, type Piece, pieceBytesFor } from "../../json/pieces/cut.ts";
import { applyPatches, patchBytes, patchesFor } from "../../json/pieces/patches.ts";
import { areaBytes, HEADER_BYTES, PieceTable } from "../../json/pieces/piece-table.ts";
import { growthOf, type Splice, withSplices } from "../../json/splices.ts";
import { joined } from "../../json/text-buffer.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY } from "../../keyspace/record-writer.ts";
import { bigCapacity, isPinned, makeBigBlock } from "../../keyspace/values/big-string.ts";
import {
  blockBytes,
  OWN_BIT,
  TAG_BYTES,
  tagNamed,
  tagOf,
} from "../../keyspace/values/module-value.ts";
import { BIG_STRING_BYTES, JSON_WHOLE_BYTES_MAX } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import type { StagedString } from "../../memory/staged-strings.ts";
import { BIG_HEADER_BYTES, isOfModule, MODULE_BIG, MODULE_SMALL } from "../../structures/record.ts";

export const JSON_TYPE_NAME = "ReJSON-RL";
/** The longest text or area in a record. */
export const SMALL_BYTES_MAX: number = BIG_STRING_BYTES - TAG_BYTES;

/** An area that is being edited gets a quarter more, so that it is seldom copied. */
const SPARE_SHIFT = 2;

export function isJson(db: Database, p: number): boolean {
  return isOfModule(db.kindOf(p)) && db.typeOf(p).name === JSON_TYPE_NAME;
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
  const length = db.valueLength(p);
  if (db.kindOf(p) === MODULE_BIG)
    return new PieceTable(blockBytes(db.store.heap, db.blockOf(p), length));
  const source = db.bytesOf(p);
  const start = db.valueAt(p);
  const end = start + length - TAG_BYTES;
  if ((tagOf(db, p) & OWN_BIT) === 0) return { source, start, end };
  return new PieceTable({ source, view: db.viewOf(p), start, end });
}

/** The whole text, valid as long as `storedDocument`. It is a copy if pieces have moved. */
export function documentOf(db: Database, p: number): ByteRange {
  return wholeText(storedDocument(db, p));
}

/** The document in a pinned block, whose record had a value length of `bytes`. Needs no lock. */
export function blockDocument(heap: Heap, block: number, bytes: number): JsonDocument {
  return new PieceTable(blockBytes(heap, block, bytes));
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
export function blockWith(db: Database, text: ByteRange): number {
  const pieces = cutWhole(text);
  return filledBlock(db, areaBytes(pieces), 0, (area) => PieceTable.write(area, text, pieces));
}

/**
 * Like `blockWith`, for a text that was read from a staged string. It uses that block, or frees it.
 */
export function blockOfStaged(db: Database, staged: StagedString, text: ByteRange): number {
  const { heap } = db.store;
  const pieces = cutWhole(text);
  const bytes = BIG_HEADER_BYTES + areaBytes(pieces) + TAG_BYTES;
  const block = heap.staged.take(text, BIG_HEADER_BYTES + HEADER_BYTES, bytes);
  if (block !== 0) return fillBlock(db, block, (area) => PieceTable.around(area, text, pieces));
  const copy = text.source === staged.source ? joined([text]) : text;
  heap.staged.free(staged);
  return blockWith(db, copy);
}

type Fill = (area: ViewedRange) => void;

function filledBlock(db: Database, bytes: number, spare: number, fill: Fill): number {
  const { heap } = db.store;
  let block = makeBigBlock(heap, bytes + spare + TAG_BYTES);
  if (block === 0 && spare > 0) block = makeBigBlock(heap, bytes + TAG_BYTES);
  return block === 0 ? 0 : fillBlock(db, block, fill);
}

function fillBlock(db: Database, block: number, fill: Fill): number {
  const { heap } = db.store;
  const area = blockBytes(heap, block, bigCapacity(heap, block));
  area.source[area.end] = tagNamed(db, JSON_TYPE_NAME);
  fill(area);
  return block;
}

function storeBlock(db: Database, args: Args, i: number, old: number, block: number): boolean {
  if (block === 0) return false;
  const { heap } = db.store;
  const p = db.writer.write(args, i, old, MODULE_BIG, bigCapacity(heap, block), KEEP_EXPIRY);
  if (p === 0) heap.freeLarge(block);
  else db.writer.adoptBig(args, i, p, block);
  return p !== 0;
}

function storeInRecord(
  db: Database,
  args: Args,
  i: number,
  old: number,
  ownBit: number,
  { source, start, end }: ByteRange,
): boolean {
  const length = end - start;
  const p = db.writer.write(args, i, old, MODULE_SMALL, length + TAG_BYTES, KEEP_EXPIRY);
  if (p === 0) return false;
  const at = db.valueAt(p);
  copyLong(db.bytesOf(p), at, source, start, length);
  db.bytesOf(p)[at + length] = tagNamed(db, JSON_TYPE_NAME) | ownBit;
  return true;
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
  if (bytes + spare > SMALL_BYTES_MAX)
    return storeBlock(db, args, i, old, filledBlock(db, bytes, spare, fill));
  const area = temporaryArea(bytes + spare);
  fill(area);
  return storeInRecord(db, args, i, old, OWN_BIT, area);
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
  return length <= SMALL_BYTES_MAX
    ? storeInRecord(db, args, i, old, 0, doc)
    : storeBlock(db, args, i, old, blockWith(db, doc));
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
      if (
        needed > doc.freeBytes ||
        (db.kindOf(p) === MODULE_BIG && isPinned(heap, db.blockOf(p)))
      ) {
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
