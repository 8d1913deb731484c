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

import { assert } from "../../base/assert.ts";
import type { ByteRange } from "../../base/byte-range.ts";
import { copyLong } from "../../base/bytes.ts";
import { instanceFor, workspace } from "../../kernels/instance.ts";
import { Q, REGISTERS } from "./hash.ts";

export const HEADER_BYTES = 16;
const ENCODING_AT = 4;
const COUNT_AT = 8;
const STALE_AT = 15;
const STALE = 0x80;
const DENSE = 0;
const SPARSE = 1;
const REGISTER_BITS = 6;
const PACKED_BYTES = (REGISTERS * REGISTER_BITS) / 8;
export const DENSE_BYTES: number = HEADER_BYTES + PACKED_BYTES;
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

let union: Registers | null = null;

/** Clears and returns the workspace's registers. Dense merges must use these as their target. */
export function emptyUnion(): Registers {
  const { resultsAt, run, u8 } = workspace();
  run.clear(resultsAt, REGISTERS);
  union ??= u8.subarray(resultsAt, resultsAt + REGISTERS);
  return union;
}

/** True if the bytes have a HyperLogLog header and a valid length for its encoding. */
export function isSketch({ end, source, start }: ByteRange): boolean {
  if (end - start < HEADER_BYTES) return false;
  for (let i = 0; i < MAGIC.length; i++) if (source[start + i] !== MAGIC[i]) return false;
  const encoding = source[start + ENCODING_AT]!;
  return encoding === SPARSE || (encoding === DENSE && end - start === DENSE_BYTES);
}

export function isSparse({ source, start }: ByteRange): boolean {
  return source[start + ENCODING_AT] === SPARSE;
}

/** The cached cardinality, or -1 if it is stale. */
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

/** Merges a sketch into `into`, taking each register's maximum. False if it is corrupt. */
export function readRegisters(range: ByteRange, into: Registers): boolean {
  return isSparse(range) ? readRuns(range, into) : readDense(range, into);
}

/** The first register of a word is its low byte. */
function wordsOf(registers: Registers): Int32Array {
  return new Int32Array(registers.buffer, registers.byteOffset, REGISTERS / 4);
}

function readDense({ source, start }: ByteRange, into: Registers): true {
  assert(into === union, "a dense sketch is read into the workspace");
  const kernels = workspace();
  const packed = kernels.input(source, start + HEADER_BYTES, PACKED_BYTES);
  kernels.run.mergeRegisters(kernels.resultsAt, packed, REGISTERS);
  return true;
}

/** Merges another dense sketch into the dense sketch at `start`. */
export function mergeDense(target: Uint8Array, start: number, other: ByteRange): void {
  const kernels = instanceFor(target);
  const { isWorkspace, resultsAt, run, u8 } = kernels;
  const to = kernels.input(target, start + HEADER_BYTES, PACKED_BYTES);
  let from = other.start + HEADER_BYTES;
  if (isWorkspace || other.source !== target) {
    copyLong(u8, resultsAt, other.source, from, PACKED_BYTES);
    from = resultsAt;
  }
  run.raisePacked(to, from, REGISTERS);
  if (isWorkspace) copyLong(target, start + HEADER_BYTES, u8, to, PACKED_BYTES);
}

export function denseRegister(source: Uint8Array, start: number, i: number): number {
  const bit = i * REGISTER_BITS;
  const at = start + HEADER_BYTES + (bit >> 3);
  const shift = bit & 7;
  // Do not read past the string's end for the last register.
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

/** A dense sketch with these registers and the source sketch's cached count. */
export function denseSketch(registers: Registers, { source, start }: ByteRange): Uint8Array {
  const sketch = header(DENSE_BYTES, DENSE);
  sketch.set(source.subarray(start + COUNT_AT, start + HEADER_BYTES), COUNT_AT);
  writeDense(registers, sketch);
  return sketch;
}

export function writeDense(registers: Registers, sketch: Uint8Array): void {
  const kernels = workspace();
  const from = registers === union ? kernels.resultsAt : kernels.input(registers, 0, REGISTERS);
  const packed = kernels.resultsAt + REGISTERS;
  kernels.run.packRegisters(packed, from, REGISTERS);
  copyLong(sketch, HEADER_BYTES, kernels.u8, packed, PACKED_BYTES);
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

/** Encodes `count` equal registers as runs. */
export function runsOf(value: number, count: number): number[] {
  const bytes: number[] = [];
  for (let left = count; left > 0;) {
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

/** Estimates the cardinality with O. Ertl's estimator, as Redis computes it. */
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
