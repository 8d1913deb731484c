/** XXH3 with 64 and 128 bits, the default secret and seed 0, as the xxHash specification has it. */

import { assert } from "../base/assert.ts";
import { BLOCK_BYTES, instanceFor, type KernelInstance } from "./instance.ts";

const SECRET_BYTES = 192;
const SECRET = Uint8Array.from(
  Buffer.from(
    "b8fe6c3923a44bbe7c01812cf721ad1cded46de9839097db7240a4a4b7b3671f" +
      "cb79e64eccc0e578825ad07dccff7221b8084674f743248ee03590e6813a264c" +
      "3c2852bb91c300cb88d0658b1b532ea371644897a20df94e3819ef46a9deacd8" +
      "a8fa763fe39c343ff9dcbbc7c70b4f1d8a51e04bcdb45931c89f7ec9d9787364" +
      "eac5ac8334d3ebc3c581a0fffa1363eb170ddd51b7f0da49d316552629d4689e" +
      "2b16be587d47a1fc8ff8b8d17ad031ce45cb3a8f95160428afd7fbcabb4b407e",
    "hex",
  ),
);
const secret = new DataView(SECRET.buffer);

const PRIME32_1 = 0x9e3779b1n;
const PRIME32_2 = 0x85ebca77n;
const PRIME32_3 = 0xc2b2ae3dn;
const PRIME64_1 = 0x9e3779b185ebca87n;
const PRIME64_2 = 0xc2b2ae3d27d4eb4fn;
const PRIME64_3 = 0x165667b19e3779f9n;
const PRIME64_4 = 0x85ebca77c2b2ae63n;
const PRIME64_5 = 0x27d4eb2f165667c5n;
const PRIME_MX1 = 0x165667919e3779f9n;
const PRIME_MX2 = 0x9fb21c651e98df25n;
const FIRST_LANES = BigUint64Array.from([
  PRIME32_3,
  PRIME64_1,
  PRIME64_2,
  PRIME64_3,
  PRIME64_4,
  PRIME32_2,
  PRIME64_5,
  PRIME32_1,
]);

const STRIPE_BYTES = 64;
/** Among the 64-bit results of the kernels, the sum follows the eight lanes. */
const SUM = 8;

const wrap = (n: bigint): bigint => BigInt.asUintN(64, n);
const u32 = (view: DataView, at: number): bigint => BigInt(view.getUint32(at, true));
const u64 = (view: DataView, at: number): bigint => view.getBigUint64(at, true);
const xorShift = (n: bigint, bits: bigint): bigint => n ^ (n >> bits);
export const rotateLeft = (n: bigint, bits: bigint): bigint =>
  wrap(n << bits) | (n >> (64n - bits));

/** The two halves of the 128-bit product, combined by XOR. */
function fold(a: bigint, b: bigint): bigint {
  const product = a * b;
  return wrap(product) ^ (product >> 64n);
}

function avalanche(sum: bigint): bigint {
  return xorShift(wrap(xorShift(wrap(sum), 37n) * PRIME_MX1), 32n);
}

function avalancheOfXxh64(n: bigint): bigint {
  const once = wrap(xorShift(n, 33n) * PRIME64_2);
  return xorShift(wrap(xorShift(once, 29n) * PRIME64_3), 32n);
}

/** The hash of a range, as 16 hexadecimal digits. */
export function xxh3Hex(source: Uint8Array, start: number, end: number): string {
  return xxh3(source, start, end - start)
    .toString(16)
    .padStart(16, "0");
}

function xxh3(source: Uint8Array, start: number, length: number): bigint {
  if (length > 240) return merge(lanesOf(source, start, length), 11, BigInt(length) * PRIME64_1);
  if (length > 16) return hashMedium(source, start, length);
  return hashShort(new DataView(source.buffer, source.byteOffset + start, length));
}

function hashShort(input: DataView): bigint {
  const length = input.byteLength;
  if (length === 0) return avalancheOfXxh64(u64(secret, 56) ^ u64(secret, 64));
  if (length <= 3) {
    const [first, middle, last] = [0, length >> 1, length - 1].map((at) => input.getUint8(at));
    const combined = (last! | (length << 8) | (first! << 16) | (middle! << 24)) >>> 0;
    return avalancheOfXxh64(BigInt(combined) ^ u32(secret, 0) ^ u32(secret, 4));
  }
  if (length <= 8) {
    let n = (u32(input, length - 4) | (u32(input, 0) << 32n)) ^ u64(secret, 8) ^ u64(secret, 16);
    n = wrap((n ^ rotateLeft(n, 49n) ^ rotateLeft(n, 24n)) * PRIME_MX2);
    return xorShift(wrap((n ^ ((n >> 35n) + BigInt(length))) * PRIME_MX2), 28n);
  }
  const low = u64(input, 0) ^ u64(secret, 24) ^ u64(secret, 32);
  const high = u64(input, length - 8) ^ u64(secret, 40) ^ u64(secret, 48);
  const swapped = input.getBigUint64(0) ^ secret.getBigUint64(24) ^ secret.getBigUint64(32);
  return avalanche(BigInt(length) + swapped + high + fold(low, high));
}

function mix16(input: DataView, at: number, key: number): bigint {
  return fold(u64(input, at) ^ u64(secret, key), u64(input, at + 8) ^ u64(secret, key + 8));
}

function hashMedium(source: Uint8Array, start: number, length: number): bigint {
  const kernels = instanceFor(source);
  const { longs, run } = kernels;
  const sum = kernels.resultsAt + 8 * SUM;
  const key = kernels.constant(SECRET);
  const at = kernels.input(source, start, length);
  longs[SUM] = wrap(BigInt(length) * PRIME64_1);
  if (length <= 128) {
    for (let i = 0; 2 * i < length; i += 16) {
      run.mixPairs(sum, key + 2 * i, at + i, 1);
      run.mixPairs(sum, key + 2 * i + 16, at + length - 16 - i, 1);
    }
  } else {
    run.mixPairs(sum, key, at, 8);
    longs[SUM] = avalanche(longs[SUM]);
    run.mixPairs(sum, key + 3, at + 128, (length >> 4) - 8);
    run.mixPairs(sum, key + 119, at + length - 16, 1);
  }
  return avalanche(longs[SUM]);
}

/** Leaves the eight lanes of a long input in the results of the returned instance. */
function lanesOf(source: Uint8Array, start: number, length: number): KernelInstance {
  const kernels = instanceFor(source);
  const { longs, resultsAt, run } = kernels;
  const key = kernels.constant(SECRET);
  longs.set(FIRST_LANES);
  const end = start + Math.floor((length - 1) / STRIPE_BYTES) * STRIPE_BYTES;
  for (let at = start; at < end; at += BLOCK_BYTES) {
    const bytes = Math.min(end - at, BLOCK_BYTES);
    run.hashStripes(resultsAt, key, kernels.input(source, at, bytes), bytes / STRIPE_BYTES);
  }
  const last = kernels.input(source, start + length - STRIPE_BYTES, STRIPE_BYTES);
  run.hashStripes(resultsAt, key + SECRET_BYTES - STRIPE_BYTES - 7, last, 1);
  return kernels;
}

function merge(lanes: KernelInstance, key: number, first: bigint): bigint {
  const { longs, resultsAt, run } = lanes;
  longs[SUM] = first;
  run.mixPairs(resultsAt + 8 * SUM, lanes.constant(SECRET) + key, resultsAt, 4);
  return avalanche(longs[SUM]);
}

type Halves = [low: bigint, high: bigint];

/** The 128-bit hash of 4 bytes or more. */
export function xxh128(input: DataView): Halves {
  const length = input.byteLength;
  assert(length >= 4, "the input of XXH128 is too short");
  if (length <= 16) return length <= 8 ? wideOfWords(input) : wideOfLongs(input);
  if (length <= 240) return wideMedium(input);
  const lanes = lanesOf(new Uint8Array(input.buffer), input.byteOffset, length);
  const size = BigInt(length);
  return [merge(lanes, 11, size * PRIME64_1), merge(lanes, 117, ~(size * PRIME64_2))];
}

function wideOfWords(input: DataView): Halves {
  const length = input.byteLength;
  const n = (u32(input, 0) | (u32(input, length - 4) << 32n)) ^ u64(secret, 16) ^ u64(secret, 24);
  const product = n * (PRIME64_1 + BigInt(4 * length));
  const high = wrap((product >> 64n) + (product << 1n));
  const low = wrap(product) ^ (high >> 3n);
  return [xorShift(wrap(xorShift(low, 35n) * PRIME_MX2), 28n), avalanche(high)];
}

function wideOfLongs(input: DataView): Halves {
  const length = input.byteLength;
  const last = u64(input, length - 8);
  const product = (u64(input, 0) ^ last ^ u64(secret, 32) ^ u64(secret, 40)) * PRIME64_1;
  const keyed = last ^ u64(secret, 48) ^ u64(secret, 56);
  const high = wrap((product >> 64n) + keyed + BigInt.asUintN(32, keyed) * (PRIME32_2 - 1n));
  const bytes = new DataView(new ArrayBuffer(8));
  bytes.setBigUint64(0, high);
  const mixed = (wrap(product + (BigInt(length - 1) << 54n)) ^ u64(bytes, 0)) * PRIME64_2;
  return [avalanche(mixed), avalanche((mixed >> 64n) + high * PRIME64_2)];
}

function wideMedium(input: DataView): Halves {
  const length = input.byteLength;
  let low = BigInt(length) * PRIME64_1;
  let high = 0n;
  const mix = (a: number, b: number, key: number): void => {
    low = wrap((low + mix16(input, a, key)) ^ (u64(input, b) + u64(input, b + 8)));
    high = wrap((high + mix16(input, b, key + 16)) ^ (u64(input, a) + u64(input, a + 8)));
  };
  if (length <= 128) {
    for (let i = (length - 1) >> 5; i >= 0; i--) mix(16 * i, length - 16 * (i + 1), 32 * i);
  } else {
    for (let i = 0; i < 4; i++) mix(32 * i, 32 * i + 16, 32 * i);
    low = avalanche(low);
    high = avalanche(high);
    for (let i = 4; i < length >> 5; i++) mix(32 * i, 32 * i + 16, 32 * (i - 4) + 3);
    mix(length - 16, length - 32, 103);
  }
  const weighted = low * PRIME64_1 + high * PRIME64_4 + BigInt(length) * PRIME64_2;
  return [avalanche(low + high), wrap(-avalanche(weighted))];
}
