/**
 * Strings that are changed in place or grow: what APPEND and SETRANGE share.
 *
 * A record's only spare room comes from its size class, so short strings move often, which is
 * cheap. The block of a big string that had to move has slack, so that appending again and again
 * copies each byte a bounded number of times; it is copied while no lock is held.
 */

import type { Args } from "../../base/args.ts";
import { type ByteRange, scratchRange } from "../../base/byte-range.ts";
import { copyLong, copyShort } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY } from "../../keyspace/record-writer.ts";
import { bigCapacity, bigStart, isPinned, makeBigBlock } from "../../keyspace/values/big-string.ts";
import { NO_MEMORY, PUT_OFF, WRITTEN } from "../../keyspace/values/big-string-copy.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { STRING_BIG, STRING_BYTES, STRING_RAW } from "../../structures/record.ts";
import { found, readString } from "./value.ts";

/** Big blocks double below this size. Above it, they gain this much or an eighth. */
const DOUBLING_BYTES_MAX = 1 << 20;
const SLACK_SHIFT = 3;
const SHORT_COPY_BYTES = 24;

/** The bytes of the string that `stretch` made. */
export const stretched: ByteRange = scratchRange();

/**
 * Extends key `i`'s string to `total` bytes and marks it as modified in place. `old` is the result
 * of `find`, and `length` its length (0 if absent). Keeps existing bytes, zero-fills up to
 * `filledTo`, and leaves the rest unwritten. Points `stretched` at the whole string. Returns an
 * outcome from keyspace/big-string-copy.
 */
export function stretch(
  db: Database,
  args: Args,
  i: number,
  old: number,
  length: number,
  filledTo: number,
  total: number,
): number {
  const kind = old === 0 ? 0 : db.kindOf(old);
  if (total > BIG_STRING_BYTES) {
    if (kind === STRING_BIG && stretchBlock(db, old, length, filledTo, total)) return WRITTEN;
    return moveToBlock(db, args, i, old, length, filledTo, total);
  }
  if (kind === STRING_BYTES || kind === STRING_RAW) {
    const isInPlace = db.writer.resizeInPlace(old, STRING_RAW, total);
    const p = isInPlace ? old : db.writer.lengthen(args, i, old, STRING_RAW, total);
    if (p === 0) return NO_MEMORY;
    pointAt(db.bytesOf(p), db.valueAt(p), total);
  } else {
    // An integer's digits go to a separate buffer, so they survive the write below.
    if (length > 0) readString(db, old);
    const p = db.writer.write(args, i, old, STRING_RAW, total, KEEP_EXPIRY);
    if (p === 0) return NO_MEMORY;
    pointAt(db.bytesOf(p), db.valueAt(p), total);
    if (length > 0)
      copyShort(stretched.source, stretched.start, found.source, found.start, found.end);
  }
  fill(db, length, filledTo);
  return WRITTEN;
}

/** Extends a big string within its current block. False if it cannot. */
function stretchBlock(
  db: Database,
  p: number,
  length: number,
  filledTo: number,
  total: number,
): boolean {
  const { heap } = db.store;
  const block = db.blockOf(p);
  if (bigCapacity(heap, block) < total || isPinned(heap, block)) return false;
  // A fill this large is done in a new block, outside the lock.
  if (filledTo - length > BIG_STRING_BYTES) return false;
  db.writer.setBigLength(p, total);
  pointAt(heap.u8[block >>> CHUNK_SHIFT]!, bigStart(block), total);
  fill(db, length, filledTo);
  return true;
}

/** Moves the string to a new block. Large copies and fills run outside the lock. */
function moveToBlock(
  db: Database,
  args: Args,
  i: number,
  old: number,
  length: number,
  filledTo: number,
  total: number,
): number {
  const { heap, bulkMax, blockCopy } = db.store;
  const from = old !== 0 && db.kindOf(old) === STRING_BIG ? db.blockOf(old) : 0;
  // A new string gets no slack, since it may never grow.
  const max = old === 0 ? total : Math.max(total, Math.min(roomy(total), bulkMax));
  const isMuch = from !== 0 || filledTo > BIG_STRING_BYTES;
  const isMade = isMuch && blockCopy.fits(from, filledTo, total);
  if (isMuch && !isMade) {
    const copied = from === 0 ? 0 : length;
    if (blockCopy.want(from, copied, total, max)) return PUT_OFF;
  }
  const block = isMade ? blockCopy.block : makeRoomyBlock(heap, max, total);
  if (block === 0) return NO_MEMORY;
  pointAt(heap.u8[block >>> CHUNK_SHIFT]!, bigStart(block), total);
  if (length > 0 && !(isMade && from !== 0)) {
    readString(db, old);
    copy(db, stretched.source, stretched.start, found.source, found.start, length);
  }
  if (!isMade) fill(db, length, filledTo);
  const p = db.writer.write(args, i, old, STRING_BIG, total, KEEP_EXPIRY);
  if (p === 0) {
    if (!isMade) heap.freeLarge(block);
    return NO_MEMORY;
  }
  if (isMade) blockCopy.take();
  db.writer.adoptBig(args, i, p, block);
  return WRITTEN;
}

function makeRoomyBlock(heap: Heap, max: number, min: number): number {
  const block = makeBigBlock(heap, max);
  return block === 0 && min < max ? makeBigBlock(heap, min) : block;
}

/** Zero-fills from the end of the string to `filledTo`. */
function fill(db: Database, length: number, filledTo: number): void {
  if (filledTo === length) return;
  db.store.heap.work.copied(filledTo - length);
  stretched.source.fill(0, stretched.start + length, stretched.start + filledTo);
}

function roomy(total: number): number {
  return total < DOUBLING_BYTES_MAX
    ? 2 * total
    : total + Math.max(DOUBLING_BYTES_MAX, total >>> SLACK_SHIFT);
}

function pointAt(source: Uint8Array, start: number, length: number): void {
  stretched.source = source;
  stretched.start = start;
  stretched.end = start + length;
}

function copy(
  db: Database,
  to: Uint8Array,
  at: number,
  from: Uint8Array,
  start: number,
  length: number,
): void {
  if (length <= SHORT_COPY_BYTES) {
    copyShort(to, at, from, start, start + length);
    return;
  }
  db.store.heap.work.copied(length);
  copyLong(to, at, from, start, length);
}
