/**
 * Requests in a buffer. `scan` is the fast path: a complete, well-formed multibulk request of
 * ordinary size that lies in one buffer. At anything else it returns ODD and changes nothing that
 * matters; the slow-path parser (`Parser`) then does everything, and only it makes errors.
 */
import type { Args } from "../base/args.ts";

/** `scan`: the buffer ends inside the request, or the request is not for the fast path. */
export const ODD = -1;

const CR = 13;
const LF = 10;
const STAR = 42;
const DOLLAR = 36;
const ZERO = 48;
/** Requests with more arguments go to the slow-path parser, unless the caller allows more. */
export const FAST_ARGS_MAX = 64;
/** What a replay allows. A caller may allow up to six digits. */
export const SCANNED_ARGS_MAX = 999;

/**
 * Reads one request from `start`. Returns the index after it and sets `args`, or ODD.
 * `args.buffer` is the caller's business.
 */
export function scan(
  buffer: Uint8Array,
  start: number,
  end: number,
  args: Args,
  argsMax: number = FAST_ARGS_MAX,
  lengthMax = 65536,
): number {
  // "*1\r\n$1\r\nx\r\n" is the shortest request that can be complete.
  let at = start;
  if (end - at < 11 || buffer[at] !== STAR) return ODD;
  let count = buffer[at + 1]! - ZERO;
  at += 2;
  if (count < 1 || count > 9) return ODD;
  let byte = buffer[at]!;
  while (byte !== CR) {
    if (byte < ZERO || byte > 57) return ODD;
    count = count * 10 + byte - ZERO;
    if (count > argsMax) return ODD;
    byte = buffer[++at]!;
  }
  if (count > FAST_ARGS_MAX) args.reserve(count);
  if (buffer[at + 1] !== LF) return ODD;
  at += 2;
  const starts = args.start;
  const ends = args.end;
  for (let i = 0; i < count; i++) {
    if (at + 4 > end || buffer[at] !== DOLLAR) return ODD;
    let length = buffer[at + 1]! - ZERO;
    if (length < 0 || length > 9) return ODD;
    // "$04" is malformed.
    if (length === 0 && buffer[at + 2] !== CR) return ODD;
    at += 2;
    for (;;) {
      if (at + 1 >= end) return ODD;
      byte = buffer[at]!;
      if (byte === CR) break;
      if (byte < ZERO || byte > 57) return ODD;
      length = length * 10 + byte - ZERO;
      if (length > lengthMax) return ODD;
      at++;
    }
    if (buffer[at + 1] !== LF) return ODD;
    at += 2;
    const after = at + length;
    if (after + 2 > end || buffer[after] !== CR || buffer[after + 1] !== LF) return ODD;
    starts[i] = at;
    ends[i] = after;
    at = after + 2;
  }
  args.count = count;
  args.verbatim = "all";
  return at;
}

/** The most arguments that `scanShort` takes. */
export const SHORT_ARGS_MAX = 15;
const LINE_END = 0x0a0d;
const NEXT_ARGUMENT = 0x240a0d;
/** "\r\n$0\r\n\r\n" is the least that can follow an argument, or the count, before another. */
const ARGUMENT_BYTES_MIN = 8;

/**
 * Like `scan`, for a request of few arguments. It compares several bytes at once, and writes the
 * count and then the start and end of each argument to `ranges`, from index `first`.
 */
export function scanShort(
  view: DataView,
  start: number,
  end: number,
  ranges: Int32Array,
  first: number,
): number {
  if (end - start < 11) return ODD;
  const head = view.getInt32(start, true);
  let count = ((head >>> 8) & 0xff) - ZERO;
  if ((head & 0xff) !== STAR || count < 1 || count > 9) return ODD;
  let at = start + 2;
  if (head >>> 16 !== LINE_END) {
    const digit = ((head >>> 16) & 0xff) - ZERO;
    count = count * 10 + digit;
    if (digit < 0 || count > SHORT_ARGS_MAX) return ODD;
    at++;
  }
  ranges[first] = count;
  for (let range = first + 1; count > 0; count--, range += 2) {
    if (at + ARGUMENT_BYTES_MIN > end) return ODD;
    const word = view.getInt32(at, true);
    let length = (word >>> 24) - ZERO;
    if ((word & 0xffffff) !== NEXT_ARGUMENT || length < 0 || length > 9) return ODD;
    at += 4;
    for (let two = view.getUint16(at, true); two !== LINE_END; two = view.getUint16(at, true)) {
      const digit = (two & 0xff) - ZERO;
      if (length === 0 || digit < 0 || digit > 9) return ODD;
      length = length * 10 + digit;
      if (length > 65536 || ++at + 2 > end) return ODD;
    }
    ranges[range] = at + 2;
    at += 2 + length;
    ranges[range + 1] = at;
  }
  return at + 2 <= end && view.getUint16(at, true) === LINE_END ? at + 2 : ODD;
}
