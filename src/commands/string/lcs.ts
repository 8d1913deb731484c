/**
 * The longest common subsequence of two strings, by the usual table of the lengths for all pairs of
 * prefixes. Backtracking breaks ties as Redis does, since that determines the subsequence and its
 * ranges.
 *
 * Only one row of lengths is kept. Backtracking needs one bit per pair: whether dropping the last
 * byte of `a` leaves more than dropping that of `b`.
 */
import { tryBuffer, tryBytes } from "../../base/allocate.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { claim } from "../../base/working-memory.ts";

export type LcsTable = {
  a: ByteRange;
  b: ByteRange;
  length: number;
  /**
   * The bit for prefix lengths i and j is bit j - 1 of row i - 1. Rows are padded to whole bytes.
   */
  dropA: Uint8Array;
  rowBytes: number;
};

/** A run of equal bytes: first and last index in each string. */
export type LcsMatch = {
  aStart: number;
  aEnd: number;
  bStart: number;
  bEnd: number;
};

/** Null if out of memory. */
export function lcsTable(a: ByteRange, b: ByteRange): LcsTable | null {
  const aLength = a.end - a.start;
  const bLength = b.end - b.start;
  const rowBytes = (bLength + 7) >>> 3;
  claim(4 * bLength + aLength * rowBytes);
  const cells = tryBuffer(4 * (bLength + 1));
  const dropA = tryBytes(aLength * rowBytes);
  if (cells === null || dropA === null) return null;
  const row = new Uint32Array(cells);
  for (let i = 0; i < aLength; i++) {
    fillRow(row, dropA, i * rowBytes, a.source[a.start + i]!, b);
  }
  return { a, b, length: row[bLength]!, dropA, rowBytes };
}

/** Advances the row of lengths by `byte`, the next byte of `a`. */
function fillRow(
  row: Uint32Array,
  dropA: Uint8Array,
  firstByte: number,
  byte: number,
  b: ByteRange,
): void {
  const { source, start } = b;
  const length = b.end - start;
  let diagonal = 0;
  let left = 0;
  for (let j = 0; j < length; j++) {
    const above = row[j + 1]!;
    if (source[start + j] === byte) {
      left = diagonal + 1;
    } else if (above > left) {
      left = above;
      const at = firstByte + (j >>> 3);
      dropA[at] = dropA[at]! | (1 << (j & 7));
    }
    row[j + 1] = left;
    diagonal = above;
  }
}

/**
 * Backtracks from the ends of both strings. Writes the subsequence into `text`, if given, which
 * must be large enough. Calls `visit` for each match, last first; its argument is valid only during
 * the call.
 */
export function walkLcs(
  table: LcsTable,
  text: Uint8Array | null,
  visit: (match: LcsMatch) => void,
): void {
  const { a, b, dropA, rowBytes } = table;
  const match: LcsMatch = { aStart: -1, aEnd: -1, bStart: -1, bEnd: -1 };
  let left = table.length;
  let i = a.end - a.start;
  let j = b.end - b.start;
  while (i > 0 && j > 0) {
    const byte = a.source[a.start + i - 1]!;
    if (byte === b.source[b.start + j - 1]) {
      if (match.aStart < 0) {
        match.aEnd = i - 1;
        match.bEnd = j - 1;
      }
      match.aStart = --i;
      match.bStart = --j;
      left--;
      if (text !== null) text[left] = byte;
      continue;
    }
    if (match.aStart >= 0) {
      visit(match);
      match.aStart = -1;
    }
    const bits = dropA[(i - 1) * rowBytes + ((j - 1) >>> 3)]!;
    if (bits & (1 << ((j - 1) & 7))) i--;
    else j--;
  }
  if (match.aStart >= 0) visit(match);
}
