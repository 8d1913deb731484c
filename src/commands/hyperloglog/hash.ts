/**
 * Where an element of a HyperLogLog goes: MurmurHash64A with Redis's seed. The low 14 bits are the
 * register, and its value is the number of zeros in front of the first one in the others, plus one.
 *
 * 64-bit numbers are two halves; products keep their low 64 bits.
 */
import { multiplyHigh } from "../../base/uint64.ts";

const SEED = 0xadc83b19;
const M_HIGH = 0xc6a4a793;
const M_LOW = 0x5bd1e995;
const R = 47 - 32;
export const REGISTERS: number = 1 << 14;
const REGISTER_BITS = 14;
/** Bits of the hash after those that name the register. */
export const Q = 50;

/** The hash of the last element. */
const hashed = new Int32Array(2);

/** The high half of high:low times M; the low half is `Math.imul(low, M_LOW)`. */
function highProduct(high: number, low: number): number {
  return (multiplyHigh(low, M_LOW) + Math.imul(low, M_HIGH) + Math.imul(high, M_LOW)) | 0;
}

function hash(view: DataView, start: number, end: number): void {
  // The seed ^ length * M.
  let high = highProduct(0, end - start);
  let low = Math.imul(end - start, M_LOW) ^ SEED;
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

/** Register and value of the last `place`. */
export const placed: { register: number; value: number } = { register: 0, value: 0 };

/** Finds the register of an element and the value that it should have at least. */
export function place(view: DataView, start: number, end: number): void {
  hash(view, start, end);
  const low = hashed[0]!;
  const high = hashed[1]!;
  placed.register = low & (REGISTERS - 1);
  // The other 50 bits, with a one after them.
  const restLow = (low >>> REGISTER_BITS) | (high << (32 - REGISTER_BITS));
  const restHigh = (high >>> REGISTER_BITS) | (1 << (Q - 32));
  placed.value = 1 + (restLow === 0 ? 32 + trailingZeros(restHigh) : trailingZeros(restLow));
}

function trailingZeros(word: number): number {
  return 31 - Math.clz32(word & -word);
}
