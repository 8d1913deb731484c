/**
 * The LZF compression of RDB files and DUMP payloads. A stream is a row of pieces:
 *
 *   000lllll                 literals: the next l + 1 bytes as they are
 *   LLLddddd dddddddd        a copy of L + 2 bytes (L from 1 to 6) from d + 1 bytes back
 *   111ddddd llllllll dd...  a copy of l + 9 bytes; the low byte of d comes last
 *
 * d is 13 bits, high bits first. A copy may overlap what it makes, so that a byte can be repeated.
 * The stream does not say how long the text is; the caller must store that.
 */

import { copyWords } from "../base/bytes.ts";

const WORD = 4;
const LITERALS_MAX = 32;
const COPY_MAX = 264;
const DISTANCE_MAX = 8192;
/** This length code means that an extra length byte follows. */
const LONG = 7;

const HASH_BITS_MIN = 12;
const HASH_BITS_MAX = 14;
/**
 * The last position of each hash of four bytes. The format allows a copy of three, but between
 * literals that saves nothing. Positions keep increasing across inputs, so old entries need no
 * clearing: they lie before the current input.
 */
const seen = new Int32Array(1 << HASH_BITS_MAX);
let nextPlace = 1;
const PLACES_MAX = 2 ** 30;
/** After every 2^SKIP_SHIFT bytes without a match the search takes longer steps, up to a limit. */
const SKIP_SHIFT = 6;
const SKIP_MAX = 7;

/** LZF's maximum expansion ratio. */
export const LZF_RATIO_MAX: number = COPY_MAX / 3;

/**
 * Compresses `from[start, end)` to `to[at...]`. Returns the compressed length, or 0 if it would
 * exceed `maxBytes`; up to `maxBytes` bytes are written even then. The output is deterministic.
 */
export function lzfCompress(
  from: DataView,
  start: number,
  end: number,
  to: DataView,
  at: number,
  maxBytes: number,
): number {
  const length = end - start;
  const bits = Math.min(Math.max(32 - Math.clz32(length), HASH_BITS_MIN), HASH_BITS_MAX);
  const shift = 32 - bits;
  if (nextPlace + length > PLACES_MAX) {
    seen.fill(0);
    nextPlace = 1;
  }
  const firstPlace = nextPlace | 0;
  const toPlace = (firstPlace - start) | 0;
  nextPlace += length;
  const limit = at + maxBytes;
  const last = end - WORD;
  // Without `| 0`, V8 keeps parameters tagged in the loop, and takes minimums in doubles.
  let out = at | 0;
  const first = start | 0;
  let literals = first;
  let i = first;
  while (i <= last) {
    const word = from.getInt32(i, true);
    const hash = Math.imul(word, 0x9e3779b1) >>> shift;
    const offset = (seen[hash]! - firstPlace) | 0;
    // An old entry counts as the first position, since a branch on its age is unpredictable.
    const match = (first + (offset & ~(offset >> 31))) | 0;
    seen[hash] = (i + toPlace) | 0;
    const distance = i - match;
    if (from.getInt32(match, true) !== word || distance > DISTANCE_MAX || distance === 0) {
      i += 1 + Math.min((i - literals) >> SKIP_SHIFT, SKIP_MAX);
      continue;
    }
    const next = endOfMatch(from, i + WORD, Math.min(end | 0, (i + COPY_MAX) | 0), distance);
    out = putLiterals(from, literals, i, to, out, limit);
    if (out === 0) return 0;
    out = putCopy(distance - 1, next - i - 2, to, out, limit);
    if (out === 0) return 0;
    i = next;
    literals = next;
  }
  out = putLiterals(from, literals, end, to, out, limit);
  return out === 0 ? 0 : out - at;
}

/** The first byte from `start` on that differs from the one `distance` before it, or `end`. */
function endOfMatch(from: DataView, start: number, end: number, distance: number): number {
  let at = start;
  for (; at + WORD <= end; at += WORD) {
    const differing = from.getInt32(at) ^ from.getInt32(at - distance);
    if (differing !== 0) return at + (Math.clz32(differing) >> 3);
  }
  while (at < end && from.getUint8(at) === from.getUint8(at - distance)) at++;
  return at;
}

/** Returns the offset after what it wrote, 0 if it does not fit. */
function putLiterals(
  from: DataView,
  start: number,
  end: number,
  to: DataView,
  at: number,
  limit: number,
): number {
  const pieces = ((end - start + LITERALS_MAX - 1) / LITERALS_MAX) | 0;
  if (at + pieces + end - start > limit) return 0;
  let out = at;
  for (let i = start; i < end; i += LITERALS_MAX) {
    const length = Math.min((end - i) | 0, LITERALS_MAX);
    to.setUint8(out, length - 1);
    copyWords(to, out + 1, from, i, length);
    out += 1 + length;
  }
  return out;
}

function putCopy(
  distance: number,
  length: number,
  to: DataView,
  at: number,
  limit: number,
): number {
  let out = at;
  if (out + (length < LONG ? 2 : 3) > limit) return 0;
  to.setUint8(out++, (Math.min(length, LONG) << 5) | (distance >> 8));
  if (length >= LONG) to.setUint8(out++, length - LONG);
  to.setUint8(out++, distance & 0xff);
  return out;
}

/** The offset after the last complete literal run or back-reference in a partial stream. */
export function lzfItemsEnd(from: Uint8Array, start: number, end: number): number {
  let at = start;
  while (at < end) {
    const control = from[at]!;
    const copyBytes = control >> 5 === LONG ? 3 : 2;
    const next = at + (control < LITERALS_MAX ? control + 2 : copyBytes);
    if (next > end) break;
    at = next;
  }
  return at;
}

/**
 * The decompressed length of a stream, or -1 if it is invalid. Reads only the stream. For a later
 * piece, the result includes the `before` bytes already decoded.
 */
export function lzfLength(from: Uint8Array, start: number, end: number, before = 0): number {
  let length = before;
  for (let at = start | 0; at < end;) {
    const control = from[at++]!;
    if (control < LITERALS_MAX) {
      at += control + 1;
      length += control + 1;
      if (at > end) return -1;
      continue;
    }
    let copied = (control >> 5) + 2;
    if (control >> 5 === LONG) {
      if (at >= end) return -1;
      copied += from[at++]!;
    }
    if (at >= end) return -1;
    if ((((control & 31) << 8) | from[at++]!) + 1 > length) return -1;
    length += copied;
  }
  return length;
}

/** Writes the text of a stream that `lzfLength` found valid. Returns the offset after it. */
export function lzfDecompress(
  from: DataView,
  start: number,
  end: number,
  to: DataView,
  at: number,
): number {
  let out = at | 0;
  for (let i = start | 0; i < end;) {
    const control = from.getUint8(i++);
    if (control < LITERALS_MAX) {
      copyWords(to, out, from, i, control + 1);
      i += control + 1;
      out += control + 1;
      continue;
    }
    let copied = (control >> 5) + 2;
    if (control >> 5 === LONG) copied += from.getUint8(i++);
    copyBack(to, out, (((control & 31) << 8) | from.getUint8(i++)) + 1, out + copied);
    out += copied;
  }
  return out;
}

/** Acts like a byte-by-byte copy: an overlapping match repeats the bytes before `start`. */
function copyBack(to: DataView, start: number, distance: number, end: number): void {
  let at = start;
  if (distance === 1) {
    const word = Math.imul(to.getUint8(at - 1), 0x01010101);
    for (; at + WORD <= end; at += WORD) to.setInt32(at, word, true);
  } else if (distance >= WORD) {
    for (; at + WORD <= end; at += WORD) to.setInt32(at, to.getInt32(at - distance, true), true);
  }
  for (; at < end; at++) to.setUint8(at, to.getUint8(at - distance));
}
