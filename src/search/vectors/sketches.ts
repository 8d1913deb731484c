/**
 * Approximate nearest neighbors without a graph. A vector's *sketch* has the signs of its rotated
 * offset from the shard's center, and the length of that offset. The share of signs in which two
 * sketches differ estimates their angle, with a known error. A query skips the vectors that are too
 * far even by a generous estimate, and measures the others exactly. So hard data costs time, not
 * recall, and a write takes constant time.
 *
 * When the vectors drift away from the center, as with a new embedding model, their mean becomes
 * the next center. Each write then encodes a few rows anew, from the last one down.
 *
 *   block   the header's words; f32 center; f32 previous center; the rows
 *   row     signs; f32 length, f32 bias, document, cell of the vector's value in the document
 */
import { copyLong } from "../../base/bytes.ts";
import { BLOCK_BYTES, instanceFor } from "../../kernels/instance.ts";
import { rowsPerCall } from "../../kernels/measure-rows.ts";
import type { Field } from "../definitions/definition.ts";
import {
  firstWord,
  type IndexMemory,
  sketchWord,
  V_LINK,
  V_NUMBER,
} from "../index/index-memory.ts";
import type { Probe } from "../query/query-tree.ts";
import { rotated, rotatedLength } from "./rotation.ts";
import { dot, floatsOf } from "./vectors.ts";

const ROWS = 0;
const CAPACITY = 1;
const IS_CENTERED = 2;
/** The number of rows, from the first, that still refer to the previous center. */
const OLD_ROWS = 3;
/** Writes since the center was last checked. */
const WRITES = 4;
const HEADER_WORDS = 6;
/** Words of a row, counted back from its end. */
const R_LENGTH = -4;
const R_BIAS = -3;
const R_DOCUMENT = -2;
const R_VALUE = -1;
/** The center is the mean of a sample of at least this many rows. */
const CENTER_ROWS = 64;
/** A check samples one row for each write since the last check, up to this many. */
const SAMPLE_MAX = 256;
/** The squared drift that moves the center, in units of variance / sample size. Noise gives 2. */
const DRIFT_MAX = 6.4;
const CHECKS_PER_TURNOVER = 8;
const ROWS_PER_WRITE = 8;

function bitsOf({ shape }: Field): number {
  return rotatedLength(shape!.dimensions);
}

function rowWords(bits: number): number {
  return (bits >> 5) + 4;
}

/** From the start of the block. */
function rowAt(bits: number, row: number): number {
  return HEADER_WORDS + 2 * bits + row * rowWords(bits);
}

function floatsAt(memory: IndexMemory, block: number, cell: number, count: number): Float32Array {
  return new Float32Array(memory.cells(block).buffer, 4 * cell, count);
}

function centerOf(memory: IndexMemory, block: number, bits: number, isOld: boolean): Float32Array {
  return floatsAt(memory, block, firstWord(block) + HEADER_WORDS + (isOld ? bits : 0), bits);
}

function vectorOf(memory: IndexMemory, block: number, field: Field, row: number): Float32Array {
  const end = rowAt(bitsOf(field), row + 1);
  const document = memory.word(block, end + R_DOCUMENT);
  const at = memory.double(document, memory.word(block, end + R_VALUE) + V_NUMBER);
  return floatsOf(field.shape!, memory.rows.bytesOf(document), at);
}

/** Writes the signs of `x - center`, and returns its squared length. */
function writeSigns(x: Float32Array, center: Float32Array, into: Uint8Array, at: number): number {
  let squared = 0;
  for (let i = 0; i < x.length; i += 8) {
    let signs = 0;
    for (let bit = 0; bit < 8; bit++) {
      const offset = x[i + bit]! - center[i + bit]!;
      squared += offset * offset;
      signs |= +(offset > 0) << bit;
    }
    into[at + (i >> 3)] = signs;
  }
  return squared;
}

/** For L2 a distance is |x - q|². For the others it is 1 + (|x - q|² - |x|² - |q|²) / 2. */
function biasOf({ shape }: Field, vector: Float32Array): number {
  return shape!.metric === "L2" ? 0 : 1 - dot(vector, vector);
}

function encode(memory: IndexMemory, block: number, field: Field, row: number): void {
  const bits = bitsOf(field);
  const vector = vectorOf(memory, block, field, row);
  const start = firstWord(block) + rowAt(bits, row);
  const end = start + rowWords(bits);
  const squared = writeSigns(
    rotated(vector),
    centerOf(memory, block, bits, row < memory.word(block, OLD_ROWS)),
    memory.rows.bytesOf(block),
    4 * start,
  );
  const view = memory.rows.viewOf(block);
  view.setFloat32(4 * (end + R_LENGTH), Math.sqrt(squared), true);
  view.setFloat32(4 * (end + R_BIAS), squared + biasOf(field, vector), true);
}

/** The rotated mean of evenly spaced rows, and their variance. */
function sampleOf(
  memory: IndexMemory,
  block: number,
  field: Field,
  size: number,
): { mean: Float32Array; variance: number } {
  const step = memory.word(block, ROWS) / size;
  const vectors = Array.from({ length: size }, (_, n) =>
    vectorOf(memory, block, field, Math.floor(n * step)),
  );
  const mean = new Float32Array(field.shape!.dimensions);
  for (const vector of vectors) for (let i = 0; i < mean.length; i++) mean[i]! += vector[i]! / size;
  const squares = vectors.reduce((sum, vector) => sum + squaredDistance(vector, mean), 0);
  return { mean: rotated(mean), variance: squares / size };
}

function squaredDistance(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += (a[i]! - b[i]!) ** 2;
  return sum;
}

function encodeOldRows(memory: IndexMemory, block: number, field: Field, limit: number): void {
  const end = memory.word(block, OLD_ROWS);
  const start = Math.max(end - limit, 0);
  memory.setWord(block, OLD_ROWS, start);
  for (let row = start; row < end; row++) encode(memory, block, field, row);
}

/** After each write: sets the first center, checks it now and then, or continues its move. */
function followVectors(memory: IndexMemory, block: number, field: Field): void {
  const rows = memory.word(block, ROWS);
  const writes = memory.word(block, WRITES) + 1;
  if (memory.word(block, OLD_ROWS) > 0) {
    memory.setWord(block, WRITES, writes);
    encodeOldRows(memory, block, field, ROWS_PER_WRITE);
    return;
  }
  const isFirst = memory.word(block, IS_CENTERED) === 0;
  if (isFirst && rows < CENTER_ROWS) return;
  const isDue = isFirst || writes >= Math.max(CENTER_ROWS, rows / CHECKS_PER_TURNOVER);
  memory.setWord(block, WRITES, isDue ? 0 : writes);
  if (!isDue) return;
  const size = Math.min(Math.max(CENTER_ROWS, writes), SAMPLE_MAX);
  const { mean, variance } = sampleOf(memory, block, field, size);
  const center = centerOf(memory, block, bitsOf(field), false);
  if (!isFirst && !(squaredDistance(mean, center) > (DRIFT_MAX * variance) / size)) return;
  centerOf(memory, block, bitsOf(field), true).set(center);
  center.set(mean);
  memory.setWord(block, IS_CENTERED, 1);
  memory.setWord(block, OLD_ROWS, rows);
  encodeOldRows(memory, block, field, CENTER_ROWS);
}

/** Moves the rows to a block with room for half as many again. 0 when memory is out. */
function resize(memory: IndexMemory, shard: number, head: number, field: Field): number {
  const { heap, rows } = memory;
  const old = memory.word(head, sketchWord(field.number));
  const count = old === 0 ? 0 : memory.word(old, ROWS);
  const capacity = count + (count >> 1) + 8;
  const block = heap.alloc(shard, rowAt(bitsOf(field), capacity) / 2);
  if (block === 0) return 0;
  memory.cells(block).fill(0, firstWord(block), firstWord(block) + HEADER_WORDS);
  if (old !== 0) {
    const bytes = 4 * rowAt(bitsOf(field), count);
    copyLong(
      rows.bytesOf(block),
      4 * firstWord(block),
      rows.bytesOf(old),
      4 * firstWord(old),
      bytes,
    );
    heap.free(shard, old);
  }
  memory.setWord(block, CAPACITY, capacity);
  memory.setWord(head, sketchWord(field.number), block);
  return block;
}

/** False when memory is out. */
export function addSketch(
  memory: IndexMemory,
  shard: number,
  head: number,
  field: Field,
  document: number,
  value: number,
): boolean {
  let block = memory.word(head, sketchWord(field.number));
  if (block === 0 || memory.word(block, ROWS) === memory.word(block, CAPACITY))
    block = resize(memory, shard, head, field);
  if (block === 0) return false;
  const row = memory.word(block, ROWS);
  const end = rowAt(bitsOf(field), row + 1);
  memory.setWord(block, ROWS, row + 1);
  memory.setWord(block, end + R_DOCUMENT, document);
  memory.setWord(block, end + R_VALUE, value);
  memory.cells(document)[value + V_LINK] = row;
  if (memory.word(block, IS_CENTERED) === 1) encode(memory, block, field, row);
  followVectors(memory, block, field);
  return true;
}

export function removeSketch(
  memory: IndexMemory,
  shard: number,
  head: number,
  field: Field,
  row: number,
): void {
  const block = memory.word(head, sketchWord(field.number));
  const bits = bitsOf(field);
  const last = memory.word(block, ROWS) - 1;
  const cells = memory.cells(block);
  const end = firstWord(block) + rowAt(bits, last + 1);
  memory.cells(cells[end + R_DOCUMENT]!)[cells[end + R_VALUE]! + V_LINK] = row;
  cells.copyWithin(firstWord(block) + rowAt(bits, row), end - rowWords(bits), end);
  memory.setWord(block, ROWS, last);
  const oldRows = memory.word(block, OLD_ROWS);
  if (last < oldRows) memory.setWord(block, OLD_ROWS, last);
  else if (row < oldRows) encode(memory, block, field, row);
  if (last > 0) {
    followVectors(memory, block, field);
    return;
  }
  memory.heap.free(shard, block);
  memory.setWord(head, sketchWord(field.number), 0);
}

/** How many vectors of the field have sketches in a shard. */
export function sketchCount(memory: IndexMemory, head: number, field: Field): number {
  const block = memory.word(head, sketchWord(field.number));
  return block === 0 || memory.word(block, IS_CENTERED) === 0 ? 0 : memory.word(block, ROWS);
}

/** Where the query lies among a kernel's results, after the rows that it keeps. */
const QUERY_AT = BLOCK_BYTES / 2;
/** The table of cosines has up to 2 to this power entries. */
const COSINE_BITS = 11;

export class SketchQuery {
  private readonly field: Field;
  private readonly vector: Float32Array;
  private readonly bias: number;
  private readonly shift: number;
  /** The signs; then, by the number of differing signs, the greatest plausible cosine. */
  private readonly operand: Uint8Array;

  constructor({ field, vector }: Probe, effort: number) {
    const floats = floatsOf(field.shape!, vector, 0);
    const bits = bitsOf(field);
    // The allowance in standard deviations: 0.75 for the default EF_RUNTIME of 10.
    const deviations = 0.75 * Math.log10(effort);
    this.field = field;
    this.vector = rotated(floats);
    this.bias = biasOf(field, floats);
    this.shift = Math.max(32 - Math.clz32(bits) - COSINE_BITS, 0);
    this.operand = new Uint8Array(bits / 8 + 4 * ((bits >> this.shift) + 1));
    const cosines = new Float32Array(this.operand.buffer, bits / 8);
    for (let n = 0; n < cosines.length; n++) {
      const differing = n << this.shift;
      const least = differing - deviations * Math.sqrt(differing * (1 - differing / bits) + 1);
      cosines[n] = Math.cos((Math.PI * Math.max(least, 0)) / bits);
    }
  }

  /** Offers the documents that may be within `reach`, which may shrink with each offer. */
  scan(
    memory: IndexMemory,
    head: number,
    reach: () => number,
    offer: (document: number) => void,
  ): void {
    const block = memory.word(head, sketchWord(this.field.number));
    if (memory.word(block, OLD_ROWS) > 0) this.scanPart(memory, block, true, reach, offer);
    this.scanPart(memory, block, false, reach, offer);
  }

  /** Scans the rows of the previous center, or the others. */
  private scanPart(
    memory: IndexMemory,
    block: number,
    isOld: boolean,
    reach: () => number,
    offer: (document: number) => void,
  ): void {
    const { bias, field, operand, shift, vector } = this;
    const bits = vector.length;
    const stride = 4 * rowWords(bits);
    const squared = writeSigns(vector, centerOf(memory, block, bits, isOld), operand, 0);
    const scale = field.shape!.metric === "L2" ? 1 : 2;
    const source = memory.rows.bytesOf(block);
    const kernels = instanceFor(source);
    const { floats, resultsAt, run, u8, words } = kernels;
    const start = isOld ? 0 : memory.word(block, OLD_ROWS);
    const end = memory.word(block, isOld ? OLD_ROWS : ROWS);
    const queryAt = resultsAt + QUERY_AT;
    let limit = scale * reach() - squared - bias;
    copyLong(u8, queryAt, operand, 0, operand.length);
    for (let first = start; first < end; first += rowsPerCall(stride)) {
      const rows = Math.min(rowsPerCall(stride), end - first);
      const at = kernels.input(source, 4 * (firstWord(block) + rowAt(bits, first)), rows * stride);
      const kept = run.siftSketches(
        resultsAt,
        queryAt,
        bits / 8,
        at,
        rows,
        shift,
        2 * Math.sqrt(squared),
        limit,
      );
      // An offer measures single vectors, which overwrites only the first of these results.
      for (let n = 0; n < kept; n++) {
        if (floats[2 * n]! > limit) continue;
        offer(words[2 * n + 1]!);
        limit = scale * reach() - squared - bias;
      }
    }
  }
}
