/**
 * Hashes a HyperLogLog element with MurmurHash64A and Redis's seed. The low 14 bits select the
 * register. Its value is the number of trailing zeros in the remaining bits, plus one.
 */
import { hashed, murmur64 } from "../../base/murmur.ts";

const SEED = 0xadc83b19;
export const REGISTERS: number = 1 << 14;
const REGISTER_BITS = 14;
/** Bits of the hash after those that name the register. */
export const Q = 50;

/** The result of the last call to `place`. */
export const placed: { register: number; value: number } = { register: 0, value: 0 };

/** Hashes an element to a register index and a candidate value for that register. */
export function place(view: DataView, start: number, end: number): void {
  murmur64(view, start, end, 0, SEED);
  const low = hashed[0]!;
  const high = hashed[1]!;
  placed.register = low & (REGISTERS - 1);
  // The other 50 bits, with a sentinel 1 above them.
  const restLow = (low >>> REGISTER_BITS) | (high << (32 - REGISTER_BITS));
  const restHigh = (high >>> REGISTER_BITS) | (1 << (Q - 32));
  placed.value = 1 + (restLow === 0 ? 32 + trailingZeros(restHigh) : trailingZeros(restLow));
}

function trailingZeros(word: number): number {
  return 31 - Math.clz32(word & -word);
}
