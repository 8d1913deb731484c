/**
 * CRC64 with the Jones polynomial (0xad93d23594c935a9, reflected, start 0, no final inversion): the
 * checksum of RDB files and DUMP payloads. The sum is two 32-bit halves, since BigInt would be
 * twenty times slower.
 *
 * Eight bytes a step: TABLE holds eight tables of 256 pairs, table k being the effect of a byte
 * that k zero bytes follow.
 *
 *   TABLE  | 0..511: k = 0, pairs (lo, hi) | 512..1023: k = 1 | ... | 3584..4095: k = 7 |
 */

/** A running sum, both halves as int32. Starts at zero. */
export interface Crc64 {
  hi: number;
  lo: number;
}

const POLYNOMIAL_HI = 0x95ac9329; // reflected
const POLYNOMIAL_LO = 0xac4bc9b5;

/** Filled on first use: its loops are hot enough for V8 to optimize them, which delays a start. */
const TABLE: Int32Array = new Int32Array(4096);
let isFilled = false;

function fillTable(): void {
  const table = TABLE;
  for (let byte = 0; byte < 256; byte++) {
    let lo = byte;
    let hi = 0;
    for (let bit = 0; bit < 8; bit++) {
      const isOdd = (lo & 1) !== 0;
      lo = (lo >>> 1) | (hi << 31);
      hi >>>= 1;
      if (isOdd) {
        lo ^= POLYNOMIAL_LO;
        hi ^= POLYNOMIAL_HI;
      }
    }
    table[2 * byte] = lo;
    table[2 * byte + 1] = hi;
  }
  for (let i = 512; i < 4096; i += 2) {
    const lo = table[i - 512]!;
    const hi = table[i - 511]!;
    const pair = 2 * (lo & 255);
    table[i] = ((lo >>> 8) | (hi << 24)) ^ table[pair]!;
    table[i + 1] = (hi >>> 8) ^ table[pair + 1]!;
  }
  isFilled = true;
}

/**
 * Keeps calls of `addWords` short. If the first were long, V8 would optimize the loop without the
 * code after it, and deoptimize at the end of every later call.
 */
const BLOCK_BYTES = 1024;

/**
 * Updates the checksum `state` with `buf[start, end)`. `view` has the same indices as `buf`; pass it
 * for a single value, whose sum costs little more than a new view.
 */
export function crc64(
  buf: Uint8Array,
  start: number,
  end: number,
  state: Crc64,
  view: DataView = new DataView(buf.buffer, buf.byteOffset, buf.length),
): void {
  if (!isFilled) fillTable();
  const wordsEnd = end - ((end - start) & 7);
  for (let from = start; from < wordsEnd; from += BLOCK_BYTES) {
    addWords(view, from, Math.min(from + BLOCK_BYTES, wordsEnd), state);
  }
  let { lo, hi } = state;
  for (let at = wordsEnd; at < end; at++) {
    const pair = ((lo ^ buf[at]!) & 255) << 1;
    lo = ((lo >>> 8) | (hi << 24)) ^ TABLE[pair]!;
    hi = (hi >>> 8) ^ TABLE[pair + 1]!;
  }
  state.lo = lo;
  state.hi = hi;
}

function addWords(view: DataView, start: number, end: number, state: Crc64): void {
  const table = TABLE;
  let lo = state.lo | 0;
  let hi = state.hi | 0;
  for (let at = start; at < end; at += 8) {
    const low = lo ^ view.getInt32(at, true);
    const high = hi ^ view.getInt32(at + 4, true);
    const a = 3584 + ((low & 255) << 1);
    const b = 3072 + ((low >>> 7) & 510);
    const c = 2560 + ((low >>> 15) & 510);
    const d = 2048 + ((low >>> 23) & 510);
    const e = 1536 + ((high & 255) << 1);
    const f = 1024 + ((high >>> 7) & 510);
    const g = 512 + ((high >>> 15) & 510);
    const h = (high >>> 23) & 510;
    lo =
      table[a]! ^ table[b]! ^ table[c]! ^ table[d]! ^ table[e]! ^ table[f]! ^ table[g]! ^ table[h]!;
    hi =
      table[a + 1]! ^
      table[b + 1]! ^
      table[c + 1]! ^
      table[d + 1]! ^
      table[e + 1]! ^
      table[f + 1]! ^
      table[g + 1]! ^
      table[h + 1]!;
  }
  state.lo = lo;
  state.hi = hi;
}

/** Extends the checksum with a range of length `bytes` whose own checksum is `next`. */
export function appendCrc64(state: Crc64, next: Crc64, bytes: number): void {
  // A zero byte multiplies the sum by x^8. The highest bit stands for x^0.
  const power = { hi: 1 << 23, lo: 0 };
  for (let rest = bytes; rest > 0; rest >>>= 1) {
    if ((rest & 1) !== 0) multiply(state, power);
    multiply(power, power);
  }
  state.hi ^= next.hi;
  state.lo ^= next.lo;
}

/** Multiplies polynomials modulo the CRC's. */
function multiply(product: Crc64, factor: Crc64): void {
  let { hi, lo } = product;
  let sumHi = 0;
  let sumLo = 0;
  for (let bit = 0; bit < 64; bit++) {
    const mask = ((bit < 32 ? factor.hi : factor.lo) << (bit & 31)) >> 31;
    sumHi ^= hi & mask;
    sumLo ^= lo & mask;
    const carry = (lo << 31) >> 31;
    lo = ((lo >>> 1) | (hi << 31)) ^ (POLYNOMIAL_LO & carry);
    hi = (hi >>> 1) ^ (POLYNOMIAL_HI & carry);
  }
  product.hi = sumHi;
  product.lo = sumLo;
}

/**
 * Removes the last byte from the checksum. This works because table entries have unique top bytes.
 */
export function undoCrc64(state: Crc64, byte: number): void {
  if (!isFilled) fillTable();
  let index = 0;
  while (TABLE[2 * index + 1]! >>> 24 !== state.hi >>> 24) index++;
  const lo = state.lo ^ TABLE[2 * index]!;
  const hi = state.hi ^ TABLE[2 * index + 1]!;
  state.hi = (hi << 8) | (lo >>> 24);
  state.lo = (lo << 8) | (index ^ byte);
}

/** Writes the sum as files hold it: eight bytes, little-endian. Returns the offset after it. */
export function writeCrc64(state: Crc64, buf: Uint8Array, at: number): number {
  for (let i = 0; i < 4; i++) {
    buf[at + i] = state.lo >>> (8 * i);
    buf[at + 4 + i] = state.hi >>> (8 * i);
  }
  return at + 8;
}
