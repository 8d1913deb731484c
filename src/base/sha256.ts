/**
 * SHA-256 (FIPS 180-4), for passwords: users keep only the sums.
 *
 *   padded message   | bytes | 0x80 | zeros | length in bits, 64, big-endian |   a multiple of 64
 */

const BLOCK_BYTES = 64;
const ROUNDS = 64;

/** The first 32 bits of the fractions of the roots (1/2: square, 1/3: cube) of the first primes. */
function constants(count: number, root: number): Int32Array {
  const found = new Int32Array(count);
  let n = 0;
  for (let candidate = 2; n < count; candidate++) {
    let isPrime = true;
    for (let d = 2; d * d <= candidate; d++) if (candidate % d === 0) isPrime = false;
    if (isPrime) found[n++] = (candidate ** root % 1) * 2 ** 32;
  }
  return found;
}

const START = constants(8, 1 / 2);
const K = constants(ROUNDS, 1 / 3);

function rotated(x: number, by: number): number {
  return (x >>> by) | (x << (32 - by));
}

/** The sum of `bytes` as 64 lower-case hexadecimal digits. */
export function sha256Hex(bytes: Uint8Array): string {
  const size = Math.ceil((bytes.length + 9) / BLOCK_BYTES) * BLOCK_BYTES;
  const message = new DataView(new ArrayBuffer(size));
  new Uint8Array(message.buffer).set(bytes);
  message.setUint8(bytes.length, 0x80);
  message.setUint32(size - 8, Math.floor(bytes.length / 2 ** 29));
  message.setUint32(size - 4, bytes.length << 3);
  const state = START.slice();
  const words = new Int32Array(ROUNDS);
  for (let at = 0; at < size; at += BLOCK_BYTES) {
    for (let i = 0; i < 16; i++) words[i] = message.getInt32(at + 4 * i);
    for (let i = 16; i < ROUNDS; i++) {
      const a = words[i - 15]!;
      const b = words[i - 2]!;
      const low = rotated(a, 7) ^ rotated(a, 18) ^ (a >>> 3);
      const high = rotated(b, 17) ^ rotated(b, 19) ^ (b >>> 10);
      words[i] = words[i - 16]! + low + words[i - 7]! + high;
    }
    takeBlock(state, words);
  }
  return Array.from(state, (word) => (word >>> 0).toString(16).padStart(8, "0")).join("");
}

function takeBlock(state: Int32Array, words: Int32Array): void {
  let [a = 0, b = 0, c = 0, d = 0, e = 0, f = 0, g = 0, h = 0] = state;
  for (let i = 0; i < ROUNDS; i++) {
    const high = rotated(e, 6) ^ rotated(e, 11) ^ rotated(e, 25);
    const one = (h + high + ((e & f) ^ (~e & g)) + K[i]! + words[i]!) | 0;
    const low = rotated(a, 2) ^ rotated(a, 13) ^ rotated(a, 22);
    const two = (low + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    h = g;
    g = f;
    f = e;
    e = (d + one) | 0;
    d = c;
    c = b;
    b = a;
    a = (one + two) | 0;
  }
  for (const [i, word] of [a, b, c, d, e, f, g, h].entries()) state[i] = state[i]! + word;
}

/** RFC 2104. */
export function hmacSha256Hex(key: Uint8Array, message: Uint8Array): string {
  const bytesOf = (hex: string): number[] =>
    hex.match(/../g)!.map((pair) => Number.parseInt(pair, 16));
  const block = new Uint8Array(64);
  block.set(key.length > block.length ? bytesOf(sha256Hex(key)) : key);
  const hash = (pad: number, rest: Iterable<number>): string =>
    sha256Hex(Uint8Array.from([...block.map((byte) => byte ^ pad), ...rest]));
  return hash(0x5c, bytesOf(hash(0x36, message)));
}
