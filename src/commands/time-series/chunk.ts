/**
 * A chunk has the samples of a span of time, and at least one. It is a header with the state of its
 * `Coder`, and a block with its bits. That block grows with its content up to the chunk's *size*,
 * which Redis allocates at once.
 */
import { headAt, setValueWord, valueWord } from "../../keyspace/values/large-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { doubleIn, setDouble, wordsOf } from "./blocks.ts";
import { Coder, PLAIN_SAMPLE_BYTES, SAMPLE_WORDS_MAX } from "./coding.ts";
import type { Samples } from "./samples.ts";
import type { Owner, UndoLog } from "./undo-log.ts";

export const DATA = 0;
export const SIZE = 1;
export const COUNT = 2;
const BITS = 3;
const LEADING = 4;
const TRAILING = 5;
/** Doubles. */
export const FIRST_TIME = 6;
export const LAST_TIME = 8;
const DELTA = 10;
const FIRST_VALUE = 12;
export const LAST_VALUE = 14;
const HEADER_WORDS = 16;

/** How a compressed chunk grows when an earlier sample does not fit, as in Redis. */
const GROWTH_BYTES = 32;
const KEPT_WORDS: number = 1 << 14;

export type ChunkOwner = Owner & {
  readonly heap: Heap;
  readonly log: UndoLog;
  readonly isCompressed: boolean;
};

export const coder: Coder = new Coder();
/** The end of a chunk's bits, with one more sample. */
const tail = new Int32Array(1 + SAMPLE_WORDS_MAX);
let built: Int32Array | null = null;

/** Puts a chunk's header into `coder`. */
export function readHeader({ heap, isCompressed }: ChunkOwner, chunk: number): void {
  const words = wordsOf(heap, chunk);
  const at = headAt(chunk);
  coder.isCompressed = isCompressed;
  coder.count = words[at + COUNT]!;
  coder.bits = words[at + BITS]!;
  coder.leading = words[at + LEADING]!;
  coder.trailing = words[at + TRAILING]!;
  coder.firstLow = words[at + FIRST_VALUE]!;
  coder.firstHigh = words[at + FIRST_VALUE + 1]!;
  coder.lastLow = words[at + LAST_VALUE]!;
  coder.lastHigh = words[at + LAST_VALUE + 1]!;
  coder.firstTime = doubleIn(heap, chunk, FIRST_TIME);
  coder.lastTime = doubleIn(heap, chunk, LAST_TIME);
  coder.delta = doubleIn(heap, chunk, DELTA);
}

function writeHeader(heap: Heap, chunk: number): void {
  const words = wordsOf(heap, chunk);
  const at = headAt(chunk);
  words[at + COUNT] = coder.count;
  words[at + BITS] = coder.bits;
  words[at + LEADING] = coder.leading;
  words[at + TRAILING] = coder.trailing;
  words[at + FIRST_VALUE] = coder.firstLow;
  words[at + FIRST_VALUE + 1] = coder.firstHigh;
  words[at + LAST_VALUE] = coder.lastLow;
  words[at + LAST_VALUE + 1] = coder.lastHigh;
  setDouble(heap, chunk, FIRST_TIME, coder.firstTime);
  setDouble(heap, chunk, LAST_TIME, coder.lastTime);
  setDouble(heap, chunk, DELTA, coder.delta);
}

function wordsFor(bits: number): number {
  return (bits + 31) >>> 5;
}

/** A view of the words in use. The last one may have stray bits after the end. */
export function dataOf(heap: Heap, chunk: number): Int32Array {
  const data = valueWord(heap, chunk, DATA);
  const end = headAt(data) + wordsFor(valueWord(heap, chunk, BITS));
  return wordsOf(heap, data).subarray(headAt(data), end);
}

/** Decodes a chunk, at least up to the time `until`. */
export function decodeChunk(owner: ChunkOwner, chunk: number, into: Samples, until: number): void {
  const data = valueWord(owner.heap, chunk, DATA);
  readHeader(owner, chunk);
  coder.decode(wordsOf(owner.heap, data), headAt(data), into, until);
}

/** Makes a chunk of the state in `coder`, and these bits. */
export function storeChunk(owner: ChunkOwner, bits: Int32Array, size: number): number {
  const { heap, log } = owner;
  const length = wordsFor(coder.bits);
  const chunk = log.allocate(owner, 4 * HEADER_WORDS);
  const data = log.allocate(owner, 4 * length);
  wordsOf(heap, data).set(bits.subarray(0, length), headAt(data));
  setValueWord(heap, chunk, DATA, data);
  setValueWord(heap, chunk, SIZE, size);
  writeHeader(heap, chunk);
  return chunk;
}

export function freeChunk(owner: ChunkOwner, chunk: number): void {
  owner.log.free(owner, valueWord(owner.heap, chunk, DATA));
  owner.log.free(owner, chunk);
}

/** A chunk with one sample. */
export function beginChunk(owner: ChunkOwner, time: number, value: number, size: number): number {
  coder.reset(owner.isCompressed);
  coder.append(tail, 0, time, value);
  return storeChunk(owner, tail, size);
}

/** Encodes the samples from `first` up to `end`. The chunk has `size`, or more if they need it. */
export function buildChunk(
  owner: ChunkOwner,
  { times, values }: Samples,
  [first, end]: readonly [number, number],
  size: number,
): number {
  const most = SAMPLE_WORDS_MAX * (end - first);
  const bits = most > KEPT_WORDS ? new Int32Array(most) : (built ??= new Int32Array(KEPT_WORDS));
  coder.reset(owner.isCompressed);
  for (let n = first; n < end; n++) coder.append(bits, 0, times[n]!, values[n]!);
  const step = owner.isCompressed ? GROWTH_BYTES : PLAIN_SAMPLE_BYTES;
  const missing = Math.max(coder.bits / 8, 1) - size;
  return storeChunk(owner, bits, size + step * Math.max(0, Math.ceil(missing / step)));
}

/** Adds a later sample. False if the chunk is full. */
export function appendTo(owner: ChunkOwner, chunk: number, time: number, value: number): boolean {
  const { heap, log } = owner;
  const size = valueWord(heap, chunk, SIZE);
  let data = valueWord(heap, chunk, DATA);
  readHeader(owner, chunk);
  const first = coder.bits >>> 5;
  tail[0] = (coder.bits & 31) === 0 ? 0 : valueWord(heap, data, first);
  coder.append(tail, -first, time, value);
  if (coder.bits > 8 * size) return false;
  const end = wordsFor(coder.bits);
  if (end > 2 * heap.blockUnits(data)) {
    const larger = log.allocate(owner, Math.min(8 * end, size));
    wordsOf(heap, larger).set(dataOf(heap, chunk), headAt(larger));
    log.free(owner, data);
    log.set(chunk, DATA, larger);
    data = larger;
  }
  // The old bits stay as they are, so restoring the header undoes this.
  log.save(chunk, 0, HEADER_WORDS);
  for (let n = first; n < end; n++) setValueWord(heap, data, n, tail[n - first]!);
  writeHeader(heap, chunk);
  return true;
}
