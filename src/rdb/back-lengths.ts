/**
 * After each entry of a listpack is its size, 7 bits a byte. Where all those bits are set (texts
 * of 16,378 or 2,097,146 bytes), Redis 7 puts a zero byte in front, as we do in memory. Redis 8.8
 * and Valkey 9.1 do not, and each kind of server crashes on the other's form. A list avoids the
 * choice, by saving such a text as a plain node.
 */
import { LISTPACK_END, LISTPACK_HEADER_BYTES } from "./packs.ts";

/** A shorter listpack has the same form in all servers. */
export const DISPUTED_BYTES_MIN: number = 2 ** 14 - 1;
const DISPUTED_SIZES: readonly number[] = [DISPUTED_BYTES_MIN, 2 ** 21 - 1, 2 ** 28 - 1];
const LONG_TEXT = 0xf0;
const LONG_TEXT_HEAD_BYTES = 5;
/** Sizes of the integer entries 0xf1 to 0xf4. */
const INTEGER_SIZES: readonly number[] = [3, 4, 5, 9];

export function isDisputedText(length: number): boolean {
  return DISPUTED_SIZES.includes(LONG_TEXT_HEAD_BYTES + length);
}

/** Size of the entry at `at` without its back-length; NaN if its first byte is invalid. */
function sizeAt(pack: Uint8Array, at: number): number {
  const first = pack[at]!;
  if (first < 0x80) return 1;
  if (first < 0xc0) return 1 + (first & 0x3f);
  if (first < 0xe0) return 2;
  if (first < LONG_TEXT) return 2 + (((first & 0x0f) << 8) | pack[at + 1]!);
  if (first > LONG_TEXT) return INTEGER_SIZES[first - LONG_TEXT - 1] ?? Number.NaN;
  let length = 0;
  for (let i = 4; i > 0; i--) length = length * 256 + pack[at + i]!;
  return LONG_TEXT_HEAD_BYTES + length;
}

export function isDisputedEntry(pack: Uint8Array, at: number): boolean {
  return pack[at] === LONG_TEXT && DISPUTED_SIZES.includes(sizeAt(pack, at));
}

/**
 * Adds or strips the padding of a listpack's back-lengths. Returns `pack` if nothing changes. To
 * pad a listpack in place, `roomFor` returns a longer view that starts where it does.
 */
export function withBackLengths(
  pack: Uint8Array,
  isPadded: boolean,
  roomFor: (bytes: number) => Uint8Array = (bytes) => new Uint8Array(bytes),
): Uint8Array {
  if (pack.length < DISPUTED_BYTES_MIN) return pack;
  const places: number[] = [];
  for (let at = LISTPACK_HEADER_BYTES; at < pack.length && pack[at] !== LISTPACK_END;) {
    const size = sizeAt(pack, at);
    at += size;
    if (DISPUTED_SIZES.includes(size) && at < pack.length) {
      if ((pack[at] === 0) !== isPadded) places.push(at);
      if (pack[at] === 0) at++;
    }
    at += Math.ceil((32 - Math.clz32(size)) / 7);
  }
  if (places.length === 0) return pack;
  const step = isPadded ? 1 : -1;
  const other = roomFor(pack.length + step * places.length);
  // Back to front, so that padding in place overwrites nothing that has yet to move.
  let end = pack.length;
  for (let n = places.length; n > 0; n--) {
    const place = places[n - 1]!;
    const from = isPadded ? place : place + 1;
    const to = from + step * n;
    other.set(pack.subarray(from, end), to);
    if (isPadded) other[to - 1] = 0;
    // The high bit is set in every byte of a size but the first.
    other[to]! ^= 0x80;
    end = place;
  }
  other.set(pack.subarray(0, end));
  new DataView(other.buffer, other.byteOffset).setUint32(0, other.length, true);
  return other;
}

/** The bytes before and after a text of 4,096 bytes or more. */
export function framingOf(length: number, isPadded: boolean): [Uint8Array, Uint8Array] {
  const size: number[] = [];
  for (let rest = LONG_TEXT_HEAD_BYTES + length; rest > 0; rest >>>= 7) size.unshift(rest & 0x7f);
  if (isPadded && isDisputedText(length)) size.unshift(0);
  return [
    Uint8Array.of(LONG_TEXT, length, length >>> 8, length >>> 16, length >>> 24),
    Uint8Array.from(size, (bits, n) => (n === 0 ? bits : bits | 0x80)),
  ];
}
