/** Austin Appleby's MurmurHash2, by which Redis places elements. 64-bit numbers are two halves. */
import { multiplyHigh } from "./uint64.ts";

export const M_HIGH = 0xc6a4a793;
export const M_LOW = 0x5bd1e995;
const R = 47 - 32;

/** The last 64-bit hash: its low half, then its high half. */
export const hashed: Int32Array = new Int32Array(2);

/** The high half of high:low times M; the low half is `Math.imul(low, M_LOW)`. */
function highProduct(high: number, low: number): number {
  return (multiplyHigh(low, M_LOW) + Math.imul(low, M_HIGH) + Math.imul(high, M_LOW)) | 0;
}

/** MurmurHash64A, into `hashed`. */
export function murmur64(
  view: DataView,
  start: number,
  end: number,
  seedHigh: number,
  seedLow: number,
): void {
  // The seed ^ length * M.
  let high = highProduct(0, end - start) ^ seedHigh;
  let low = Math.imul(end - start, M_LOW) ^ seedLow;
  let at = start;
  for (; at + 8 <= end; at += 8) {
    const word = view.getInt32(at, true);
    const mixedHigh = highProduct(view.getInt32(at + 4, true), word);
    const mixedLow = Math.imul(word, M_LOW) ^ (mixedHigh >>> R);
    low ^= Math.imul(mixedLow, M_LOW);
    high = highProduct(high ^ highProduct(mixedHigh, mixedLow), low);
    low = Math.imul(low, M_LOW);
  }
  if (at < end) {
    for (let i = end - at - 1; i >= 0; i--) {
      if (i < 4) low ^= view.getUint8(at + i) << (8 * i);
      else high ^= view.getUint8(at + i) << (8 * (i - 4));
    }
    high = highProduct(high, low);
    low = Math.imul(low, M_LOW);
  }
  low ^= high >>> R;
  high = highProduct(high, low);
  hashed[0] = Math.imul(low, M_LOW) ^ (high >>> R);
  hashed[1] = high;
}

/** The hash of 32 bits, without a sign. */
export function murmur32(view: DataView, start: number, end: number, seed: number): number {
  let hash = seed ^ (end - start);
  let at = start;
  for (; at + 4 <= end; at += 4) {
    const word = Math.imul(view.getInt32(at, true), M_LOW);
    hash = Math.imul(hash, M_LOW) ^ Math.imul(word ^ (word >>> 24), M_LOW);
  }
  if (at < end) {
    for (let i = 0; at + i < end; i++) hash ^= view.getUint8(at + i) << (8 * i);
    hash = Math.imul(hash, M_LOW);
  }
  hash = Math.imul(hash ^ (hash >>> 13), M_LOW);
  return (hash ^ (hash >>> 15)) >>> 0;
}

/** A 64-bit number without a sign, modulo one of up to 2^36. Each step stays below 2^53. */
export function modulo64(high: number, low: number, modulus: number): number {
  const upper = (high >>> 0) * 65536 + (low >>> 16);
  const rest = (upper - Math.floor(upper / modulus) * modulus) * 65536 + (low & 0xffff);
  return rest - Math.floor(rest / modulus) * modulus;
}
