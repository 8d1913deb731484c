/**
 * Free spans whose RAM has gone back to the system. They keep their addresses, and take RAM again
 * when they are written. Everything here runs under the pool's lock.
 */
import { SPAN_BYTES } from "../limits.ts";
import {
  BITMAP_WORDS,
  BITMAPS_AT,
  CHUNK_DISCARDED,
  CHUNK_ROW_WORDS,
  CHUNK_ROWS_AT,
  CHUNK_TOP,
  DISCARDED_BITMAPS_AT,
} from "./layout.ts";

/** Returns the RAM under these bytes to the system. False if it cannot. */
export type Discard = (bytes: Uint8Array) => boolean;

/** Sets whether the spans `first..end` of a chunk are discarded. */
export function markDiscarded(
  control: Int32Array,
  chunk: number,
  first: number,
  end: number,
  isDiscarded: boolean,
): void {
  const count = CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS + CHUNK_DISCARDED;
  if (!isDiscarded && control[count] === 0) return;
  for (let span = first; span < end; span++) {
    const word = DISCARDED_BITMAPS_AT + chunk * BITMAP_WORDS + (span >>> 5);
    const bit = 1 << (span & 31);
    if (((control[word]! & bit) !== 0) === isDiscarded) continue;
    control[word] = control[word]! ^ bit;
    control[count] = control[count]! + (isDiscarded ? 1 : -1);
  }
}

/** Discards up to `limit` free spans of a chunk, highest first. Returns how many. */
export function discardSpans(
  control: Int32Array,
  chunk: number,
  bytes: Uint8Array,
  limit: number,
  discard: Discard,
): number {
  const idleAround = (span: number): number => {
    const word = chunk * BITMAP_WORDS + (span >>> 5);
    return control[BITMAPS_AT + word]! & ~control[DISCARDED_BITMAPS_AT + word]!;
  };
  const isIdle = (span: number): boolean => (idleAround(span) & (1 << (span & 31))) !== 0;
  let done = 0;
  let end = control[CHUNK_ROWS_AT + chunk * CHUNK_ROW_WORDS + CHUNK_TOP]!;
  while (end > 0 && done < limit) {
    let first = end;
    // No bounds check is needed: span 0 holds the page table, so it is never idle.
    while (done + end - first < limit && isIdle(first - 1)) first--;
    if (first === end) {
      end = idleAround(end - 1) === 0 ? (end - 1) & ~31 : end - 1;
      continue;
    }
    if (!discard(bytes.subarray(first * SPAN_BYTES, end * SPAN_BYTES))) break;
    markDiscarded(control, chunk, first, end, true);
    done += end - first;
    end = first;
  }
  return done;
}
