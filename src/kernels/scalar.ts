/** The twins of the kernels, for where WebAssembly cannot run. They give the same bits. */
import { multiplyHigh } from "../base/uint64.ts";
import type { KernelSet, RowKernel } from "./kernel-set.ts";

const { fround, imul } = Math;

export function scalarKernels(buffer: ArrayBufferLike): KernelSet {
  const u8 = new Uint8Array(buffer);
  const view = new DataView(buffer);
  const ofRows =
    (measure: (query: number, row: number, bytes: number) => number): RowKernel =>
    (out, query, bytes, row, rows, stride) => {
      for (let n = 0; n < rows; n++)
        view.setFloat32(out + 4 * n, measure(query, row + n * stride, bytes), true);
    };
  return {
    clear: (at, bytes) => void u8.fill(0, at, at + bytes),
    countBits: countBits.bind(null, view),
    countLeading: countLeading.bind(null, view),
    combineBits: combineBits.bind(null, view),
    mergeRegisters: mergeRegisters.bind(null, view),
    packRegisters: packRegisters.bind(null, view),
    raisePacked: raisePacked.bind(null, view),
    mixPairs: mixPairs.bind(null, view),
    hashStripes: hashStripes.bind(null, view),
    siftSketches: siftSketches.bind(null, view),
    dotFloats: ofRows(sumOfFloats.bind(null, view, false)),
    squaredDistances: ofRows(sumOfFloats.bind(null, view, true)),
    dotBytes: ofRows(dotBytes.bind(null, view)),
    hammingDistances: ofRows(hammingDistance.bind(null, view)),
  };
}

export function bitsOf(word: number): number {
  let n = word - ((word >>> 1) & 0x55555555);
  n = (n & 0x33333333) + ((n >>> 2) & 0x33333333);
  return imul((n + (n >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

function countBits(view: DataView, at: number, bytes: number): number {
  let count = 0;
  let i = 0;
  for (; i + 4 <= bytes; i += 4) count += bitsOf(view.getInt32(at + i, true));
  for (; i < bytes; i++) count += bitsOf(view.getUint8(at + i));
  return count;
}

function countLeading(view: DataView, at: number, bytes: number, byte: number): number {
  const word = imul(byte, 0x01010101);
  let i = 0;
  while (i + 4 <= bytes && view.getInt32(at + i, true) === word) i += 4;
  while (i < bytes && view.getUint8(at + i) === byte) i++;
  return i;
}

function combineBits(view: DataView, to: number, from: number, bytes: number, table: number): void {
  const neither = (table << 31) >> 31;
  const onlyFrom = (table << 30) >> 31;
  const onlyTo = (table << 29) >> 31;
  const both = (table << 28) >> 31;
  for (let i = 0; i < bytes; i += 4) {
    const a = view.getInt32(to + i, true);
    const b = view.getInt32(from + i, true);
    const word = (a & ((b & both) | (~b & onlyTo))) | (~a & ((b & onlyFrom) | (~b & neither)));
    view.setInt32(to + i, word, true);
  }
}

const HIGH_BITS = 0x80808080 | 0;

function mergeRegisters(view: DataView, to: number, packed: number, count: number): void {
  for (let i = 0, at = packed; i < count; i += 4, at += 3) {
    const bits = view.getInt32(at, true);
    const low = (bits & 0x3f) | ((bits << 2) & 0x3f00);
    const a = low | ((bits << 4) & 0x3f0000) | ((bits << 6) & 0x3f000000);
    const b = view.getInt32(to + i, true);
    // The larger of each pair of bytes, without a branch, which random registers would mispredict.
    const isFirst = ((a | HIGH_BITS) - b) & HIGH_BITS;
    view.setInt32(to + i, b ^ ((a ^ b) & (isFirst - (isFirst >>> 7))), true);
  }
}

function packRegisters(view: DataView, packed: number, from: number, count: number): void {
  let at = packed;
  for (let i = 0; i < count; i += 4, at += 3) {
    const word = view.getInt32(from + i, true);
    const low = (word & 0x3f) | ((word >> 2) & 0xfc0);
    view.setInt32(at, low | ((word >> 4) & 0x3f000) | ((word >> 6) & 0xfc0000), true);
  }
  view.setInt32(at, 0, true);
}

function raisePacked(view: DataView, to: number, from: number, count: number): void {
  for (let i = 0; i < (count / 4) * 3; i += 3) {
    const a = view.getInt32(to + i, true);
    const b = view.getInt32(from + i, true);
    let larger = 0;
    for (let mask = 63; mask < 1 << 24; mask <<= 6) {
      const lead = (a & mask) - (b & mask);
      larger |= (a & mask) - (lead & (lead >> 31));
    }
    view.setUint16(to + i, larger, true);
    view.setUint8(to + i + 2, larger >> 16);
  }
}

function mixPairs(view: DataView, sum: number, key: number, at: number, pairs: number): void {
  const long = (offset: number): bigint => view.getBigUint64(offset, true);
  for (let i = 0; i < 16 * pairs; i += 16) {
    const product = (long(at + i) ^ long(key + i)) * (long(at + i + 8) ^ long(key + i + 8));
    view.setBigUint64(sum, long(sum) + (product ^ (product >> 64n)), true);
  }
}

const PRIME32_1 = 0x9e3779b1 | 0;
const STRIPES_PER_BLOCK = 16;
const SCRAMBLE_KEY_AT = 128;

function hashStripes(
  view: DataView,
  lanes: number,
  secret: number,
  start: number,
  stripes: number,
): void {
  for (let done = 0; done < stripes; done += STRIPES_PER_BLOCK) {
    const count = Math.min(stripes - done, STRIPES_PER_BLOCK);
    for (let lane = 0; lane < 64; lane += 8) {
      // The sum of the low halves fits a double, with all that it carries.
      let low = view.getUint32(lanes + lane, true);
      let high = view.getInt32(lanes + lane + 4, true);
      for (let n = 0; n < count; n++) {
        const at = start + (done + n) * 64;
        const key = secret + 8 * n + lane;
        const a = view.getInt32(at + lane, true) ^ view.getInt32(key, true);
        const b = view.getInt32(at + lane + 4, true) ^ view.getInt32(key + 4, true);
        low += (imul(a, b) >>> 0) + view.getUint32(at + (lane ^ 8), true);
        high = (high + multiplyHigh(a, b) + view.getInt32(at + (lane ^ 8) + 4, true)) | 0;
      }
      view.setInt32(lanes + lane, low, true);
      view.setInt32(lanes + lane + 4, high + Math.floor(low / 2 ** 32), true);
      if (count === STRIPES_PER_BLOCK)
        scramble(view, lanes + lane, secret + SCRAMBLE_KEY_AT + lane);
    }
  }
}

function scramble(view: DataView, lane: number, key: number): void {
  const top = view.getInt32(lane + 4, true);
  const low = view.getInt32(lane, true) ^ (top >>> 15) ^ view.getInt32(key, true);
  const high = top ^ view.getInt32(key + 4, true);
  view.setInt32(lane, imul(low, PRIME32_1), true);
  view.setInt32(lane + 4, imul(high, PRIME32_1) + multiplyHigh(low, PRIME32_1), true);
}

const partialSums = new Float32Array(8);

/** Adds in the order of the vector lanes, so that every node ranks near ties alike. */
function sumOfFloats(
  view: DataView,
  isDistance: boolean,
  query: number,
  row: number,
  bytes: number,
): number {
  const whole = bytes & ~31;
  const sums = partialSums.fill(0);
  for (let i = 0; i < whole; i += 4)
    sums[(i >> 2) & 7]! += term(view, isDistance, query + i, row + i);
  for (let lane = 0; lane < 4; lane++) sums[lane]! += sums[lane + 4]!;
  let sum = fround(fround(sums[0]! + sums[1]!) + fround(sums[2]! + sums[3]!));
  for (let i = whole; i < bytes; i += 4)
    sum = fround(sum + term(view, isDistance, query + i, row + i));
  return sum;
}

function term(view: DataView, isDistance: boolean, query: number, row: number): number {
  const a = view.getFloat32(query, true);
  const b = view.getFloat32(row, true);
  return fround(isDistance ? fround(a - b) * fround(a - b) : a * b);
}

function dotBytes(view: DataView, query: number, row: number, bytes: number): number {
  let sum = 0;
  for (let i = 0; i < bytes; i++) sum = (sum + view.getInt8(query + i) * view.getInt8(row + i)) | 0;
  return sum;
}

function hammingDistance(view: DataView, query: number, row: number, bytes: number): number {
  let sum = 0;
  let i = 0;
  for (; i + 4 <= bytes; i += 4)
    sum += bitsOf(view.getInt32(query + i, true) ^ view.getInt32(row + i, true));
  for (; i < bytes; i++) sum += bitsOf(view.getUint8(query + i) ^ view.getUint8(row + i));
  return sum;
}

function siftSketches(
  view: DataView,
  out: number,
  query: number,
  bytes: number,
  first: number,
  rows: number,
  shift: number,
  scale: number,
  limit: number,
): number {
  let kept = 0;
  for (let n = 0, row = first; n < rows; n++, row += bytes + 16) {
    const cosine = view.getFloat32(
      query + bytes + 4 * (hammingDistance(view, query, row, bytes) >> shift),
      true,
    );
    const product = fround(fround(fround(scale) * view.getFloat32(row + bytes, true)) * cosine);
    const estimate = fround(view.getFloat32(row + bytes + 4, true) - product);
    if (estimate > fround(limit)) continue;
    view.setFloat32(out + 8 * kept, estimate, true);
    view.setInt32(out + 8 * kept++ + 4, view.getInt32(row + bytes + 8, true), true);
  }
  return kept;
}
