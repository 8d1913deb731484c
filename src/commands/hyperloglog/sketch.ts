/**
 * A HyperLogLog as Redis keeps it in a string:
 *
 *   "HYLL" | u8 encoding, 0 dense, 1 sparse | 3 zeros | u64 count, little-endian | registers
 *
 * The highest bit of the count says that it is out of date. Dense registers have 6 bits each, the
 * lowest first. Sparse ones are runs:
 *
 *   00nnnnnn            n + 1 registers of 0
 *   01nnnnnn nnnnnnnn   n + 1 registers of 0
 *   1vvvvvnn            n + 1 registers of v + 1
 */
import type { ByteRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { Q, REGISTERS } from "./hash.ts";

export const HEADER_BYTES = 16;
const ENCODING_AT = 4;
const COUNT_AT = 8;
const STALE_AT = 15;
const STALE = 0x80;
const DENSE = 0;
const SPARSE = 1;
const REGISTER_BITS = 6;
export const DENSE_BYTES: number = HEADER_BYTES + (REGISTERS * REGISTER_BITS) / 8;
/** The largest value of a sparse register. */
export const SPARSE_VALUE_MAX = 32;
const ZEROS_MAX = 64;
const LONG_ZEROS_MAX = 16384;
const VALUES_MAX = 4;
const MAGIC = [72, 89, 76, 76];

export type Registers = Uint8Array;

export function newRegisters(): Registers {
  return new Uint8Array(REGISTERS);
}

/** True if the bytes have the header of a HyperLogLog, and as many as its encoding needs. */
export function isSketch({ end, source, start }: ByteRange): boolean {
  if (end - start < HEADER_BYTES) return false;
  for (let i = 0; i < MAGIC.length; i++) if (source[start + i] !== MAGIC[i]) return false;
  const encoding = source[start + ENCODING_AT]!;
  return encoding === SPARSE || (encoding === DENSE && end - start === DENSE_BYTES);
}

export function isSparse({ source, start }: ByteRange): boolean {
  return source[start + ENCODING_AT] === SPARSE;
}

/** The count that is kept with the registers, or -1 if it is out of date. */
export function keptCount({ source, start }: ByteRange): number {
  if ((source[start + STALE_AT]! & STALE) !== 0) return -1;
  let count = 0;
  for (let i = 7; i >= 0; i--) count = count * 256 + source[start + COUNT_AT + i]!;
  return count;
}

export function keepCount(source: Uint8Array, start: number, count: number): void {
  let rest = count;
  for (let i = 0; i < 8; i++) {
    source[start + COUNT_AT + i] = rest % 256;
    rest = Math.floor(rest / 256);
  }
}

export function makeStale(source: Uint8Array, start: number): void {
  source[start + STALE_AT]! |= STALE;
}

/** Raises `into` to the registers of a sketch. False if it is damaged. */
export function readRegisters(range: ByteRange, into: Registers): boolean {
  return isSparse(range) ? readRuns(range, into) : readDense(range, into);
}

/** Dense registers, aligned: three words of them make four words of bytes. */
const packed = new Uint8Array(DENSE_BYTES - HEADER_BYTES);
const packedWords = new Int32Array(packed.buffer);
const HIGH_BITS = 0x80808080 | 0;

/** The first register of a word is its low byte. */
function wordsOf(registers: Registers): Int32Array {
  return new Int32Array(registers.buffer, registers.byteOffset, REGISTERS / 4);
}

function readDense({ source, start }: ByteRange, into: Registers): true {
  const words = wordsOf(into);
  copyLong(packed, 0, source, start + HEADER_BYTES, packed.length);
  for (let i = 0, at = 0; i < REGISTERS / 4; i += 4, at += 3) {
    const a = packedWords[at]!;
    const b = packedWords[at + 1]!;
    const c = packedWords[at + 2]!;
    words[i] = largerBytes(words[i]!, unpack(a));
    words[i + 1] = largerBytes(words[i + 1]!, unpack((a >>> 24) | (b << 8)));
    words[i + 2] = largerBytes(words[i + 2]!, unpack((b >>> 16) | (c << 16)));
    words[i + 3] = largerBytes(words[i + 3]!, unpack(c >>> 8));
  }
  return true;
}

/** The four registers in the low 24 bits, a byte each. */
function unpack(bits: number): number {
  const low = (bits & 0x3f) | ((bits << 2) & 0x3f00);
  return low | ((bits << 4) & 0x3f0000) | ((bits << 6) & 0x3f000000);
}

function pack(word: number): number {
  const low = (word & 0x3f) | ((word >> 2) & 0xfc0);
  return low | ((word >> 4) & 0x3f000) | ((word >> 6) & 0xfc0000);
}

/** Of each pair of bytes below 128, without a branch, which random registers would mispredict. */
function largerBytes(a: number, b: number): number {
  const isFirst = ((a | HIGH_BITS) - b) & HIGH_BITS;
  return b ^ ((a ^ b) & (isFirst - (isFirst >>> 7)));
}

export function denseRegister(source: Uint8Array, start: number, i: number): number {
  const bit = i * REGISTER_BITS;
  const at = start + HEADER_BYTES + (bit >> 3);
  const shift = bit & 7;
  // The last register ends with the string.
  const next = shift > 2 ? source[at + 1]! : 0;
  return ((source[at]! >> shift) | (next << (8 - shift))) & 63;
}

export function setDenseRegister(source: Uint8Array, start: number, i: number, to: number): void {
  const bit = i * REGISTER_BITS;
  const at = start + HEADER_BYTES + (bit >> 3);
  const shift = bit & 7;
  source[at] = (source[at]! & ~(63 << shift)) | (to << shift);
  if (shift > 2) {
    source[at + 1] = (source[at + 1]! & ~(63 >> (8 - shift))) | (to >> (8 - shift));
  }
}

function readRuns({ end, source, start }: ByteRange, into: Registers): boolean {
  let register = 0;
  let at = start + HEADER_BYTES;
  while (at < end) {
    const byte = source[at]!;
    if ((byte & 0x80) !== 0) {
      const value = ((byte >> 2) & 31) + 1;
      const last = register + (byte & 3);
      if (last >= REGISTERS) return false;
      for (; register <= last; register++) if (value > into[register]!) into[register] = value;
      at++;
    } else if ((byte & 0x40) !== 0) {
      if (at + 1 >= end) return false;
      register += ((byte & 63) << 8) + source[at + 1]! + 1;
      at += 2;
    } else {
      register += (byte & 63) + 1;
      at++;
    }
    if (register > REGISTERS) return false;
  }
  return register === REGISTERS;
}

function header(bytes: number, encoding: number): Uint8Array {
  const sketch = new Uint8Array(bytes);
  sketch.set(MAGIC);
  sketch[ENCODING_AT] = encoding;
  return sketch;
}

/** A dense sketch with these registers, and the count of the sketch that they are from. */
export function denseSketch(registers: Registers, { source, start }: ByteRange): Uint8Array {
  const sketch = header(DENSE_BYTES, DENSE);
  sketch.set(source.subarray(start + COUNT_AT, start + HEADER_BYTES), COUNT_AT);
  writeDense(registers, sketch);
  return sketch;
}

export function writeDense(registers: Registers, sketch: Uint8Array): void {
  const words = wordsOf(registers);
  for (let i = 0, at = 0; i < REGISTERS / 4; i += 4, at += 3) {
    const b = pack(words[i + 1]!);
    const c = pack(words[i + 2]!);
    packedWords[at] = pack(words[i]!) | (b << 24);
    packedWords[at + 1] = (b >> 8) | (c << 16);
    packedWords[at + 2] = (c >> 16) | (pack(words[i + 3]!) << 8);
  }
  copyLong(sketch, HEADER_BYTES, packed, 0, packed.length);
}

/** A sketch without elements, whose count is 0. */
export function emptySketch(): Uint8Array {
  const sketch = header(HEADER_BYTES + 2, SPARSE);
  sketch.set(longZeros(REGISTERS), HEADER_BYTES);
  return sketch;
}

function longZeros(count: number): number[] {
  return [0x40 | ((count - 1) >> 8), (count - 1) & 0xff];
}

/** The runs for so many equal registers. */
export function runsOf(value: number, count: number): number[] {
  const bytes: number[] = [];
  for (let left = count; left > 0; ) {
    if (value === 0) {
      const some = Math.min(left, LONG_ZEROS_MAX);
      if (some > ZEROS_MAX) for (const byte of longZeros(some)) bytes.push(byte);
      else bytes.push(some - 1);
      left -= some;
    } else {
      const some = Math.min(left, VALUES_MAX);
      bytes.push(0x80 | ((value - 1) << 2) | (some - 1));
      left -= some;
    }
  }
  return bytes;
}

/** How many registers have each value. */
const times = new Int32Array(64);

function countValues(registers: Registers): void {
  const words = wordsOf(registers);
  let zeros = 0;
  times.fill(0);
  for (let i = 0; i < REGISTERS / 4; i++) {
    const word = words[i]!;
    if (word === 0) {
      zeros += 4;
      continue;
    }
    times[word & 63]!++;
    times[(word >> 8) & 63]!++;
    times[(word >> 16) & 63]!++;
    times[(word >> 24) & 63]!++;
  }
  times[0]! += zeros;
}

/** How many different elements the registers tell of. O. Ertl's estimator, as Redis computes it. */
export function estimate(registers: Registers): number {
  const m = REGISTERS;
  countValues(registers);
  let z = m * tau((m - times[Q + 1]!) / m);
  for (let j = Q; j >= 1; j--) z = (z + times[j]!) * 0.5;
  z += m * sigma(times[0]! / m);
  return Math.round((0.7213475204444817 * m * m) / z);
}

function tau(from: number): number {
  if (from === 0 || from === 1) return 0;
  let x = from;
  let y = 1;
  let z = 1 - x;
  let before: number;
  do {
    x = Math.sqrt(x);
    before = z;
    y *= 0.5;
    z -= (1 - x) ** 2 * y;
  } while (before !== z);
  return z / 3;
}

function sigma(from: number): number {
  if (from === 1) return Number.POSITIVE_INFINITY;
  let x = from;
  let y = 1;
  let z = x;
  let before: number;
  do {
    x *= x;
    before = z;
    z += x * y;
    y += y;
  } while (before !== z);
  return z;
}
