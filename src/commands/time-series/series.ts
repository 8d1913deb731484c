/**
 * A time series is a large value whose elements are chunks. Its *directory* is an array of them, in
 * the order of their times. The head also has its settings, labels and links.
 *
 * Retention hides old samples at once. Their chunks are freed when a new chunk begins.
 */
import type { Args } from "../../base/args.ts";
import {
  headAt,
  V_COUNT,
  V_OWN,
  V_OWN_2,
  V_TABLE,
  V_TREE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { bytesOf, doubleIn, setDouble, wordsOf } from "./blocks.ts";
import {
  appendTo,
  beginChunk,
  buildChunk,
  type ChunkOwner,
  COUNT,
  decodeChunk,
  FIRST_TIME,
  freeChunk,
  LAST_TIME,
  LAST_VALUE,
  SIZE,
} from "./chunk.ts";
import { merged } from "./duplicates.ts";
import { Samples } from "./samples.ts";
import type { UndoLog } from "./undo-log.ts";

export const DIRECTORY: number = V_TABLE;
/** The directory's first entry in use. */
export const FIRST_ENTRY: number = V_TREE;
/** A text; see labels.ts. */
export const LABELS: number = V_OWN;
/** See keyspace/indexes/label-index.ts. */
export const LISTING: number = V_OWN_2;
/** See rules.ts. */
export const RULES = 8;
export const SOURCE = 9;
const CHUNK_BYTES = 10;
const IS_COMPRESSED = 11;
const POLICY = 12;
/** Doubles. */
const RETENTION = 14;
const IGNORED_TIME = 16;
const IGNORED_VALUE = 18;
const SAMPLES = 20;
export const HEAD_UNITS = 11;

/** A chunk that has outgrown CHUNK_SIZE by this factor is split, as in Redis. */
const SPLIT_FACTOR = 1.2;

export type Settings = {
  /** Milliseconds before the last sample; 0 keeps all. */
  readonly retention: number;
  readonly chunkBytes: number;
  readonly isCompressed: boolean;
  /** See duplicates.ts. */
  readonly policy: number;
  /** IGNORE. */
  readonly ignoredTime: number;
  readonly ignoredValue: number;
};

export type Sample = { readonly time: number; readonly value: number };

/** `nearest` may be called during a scan, so each has its own. */
const [changed, scanned, near] = [new Samples(), new Samples(), new Samples()];

/** A handle that `open` points at one series after another. All changes go through `log`. */
export class Series implements ChunkOwner, Settings {
  readonly heap: Heap;
  readonly log: UndoLog;
  head = 0;
  shard = 0;
  slot = -1;
  /** The key is argument `i`. */
  args: Args | null = null;
  i = 0;

  constructor(heap: Heap, log: UndoLog) {
    this.heap = heap;
    this.log = log;
  }

  /** Without `args`, the value has no key yet. */
  open(head: number, shard: number, args: Args | null = null, i = 0): this {
    this.head = head;
    this.shard = shard;
    this.slot = args === null ? -1 : args.slot[i]!;
    this.args = args;
    this.i = i;
    return this;
  }

  word(word: number): number {
    return valueWord(this.heap, this.head, word);
  }

  get retention(): number {
    return doubleIn(this.heap, this.head, RETENTION);
  }

  get chunkBytes(): number {
    return this.word(CHUNK_BYTES);
  }

  get isCompressed(): boolean {
    return this.word(IS_COMPRESSED) !== 0;
  }

  get policy(): number {
    return this.word(POLICY);
  }

  get ignoredTime(): number {
    return doubleIn(this.heap, this.head, IGNORED_TIME);
  }

  get ignoredValue(): number {
    return doubleIn(this.heap, this.head, IGNORED_VALUE);
  }

  /** The encoding must not change once there are samples. */
  configure(settings: Settings): void {
    const { head, heap, log } = this;
    log.set(head, CHUNK_BYTES, settings.chunkBytes);
    log.set(head, IS_COMPRESSED, Number(settings.isCompressed));
    log.set(head, POLICY, settings.policy);
    log.save(head, RETENTION, SAMPLES - RETENTION);
    setDouble(heap, head, RETENTION, settings.retention);
    setDouble(heap, head, IGNORED_TIME, settings.ignoredTime);
    setDouble(heap, head, IGNORED_VALUE, settings.ignoredValue);
  }

  /** Replaces the text that a word of one of the series' blocks points to. */
  setText(block: number, word: number, bytes: Uint8Array | null): void {
    const { heap, log } = this;
    const text = bytes === null ? 0 : log.allocate(this, 4 + bytes.length);
    if (bytes !== null) {
      wordsOf(heap, text)[headAt(text)] = bytes.length;
      bytesOf(heap, text).set(bytes);
    }
    log.free(this, valueWord(heap, block, word));
    log.set(block, word, text);
  }

  get chunkCount(): number {
    return this.word(V_COUNT);
  }

  chunkAt(n: number): number {
    return valueWord(this.heap, this.word(DIRECTORY), this.word(FIRST_ENTRY) + n);
  }

  /** Includes those that retention hides. */
  get storedSamples(): number {
    return doubleIn(this.heap, this.head, SAMPLES);
  }

  /** 0 without samples, like `lastValue`. */
  get lastTime(): number {
    const count = this.chunkCount;
    return count === 0 ? 0 : doubleIn(this.heap, this.chunkAt(count - 1), LAST_TIME);
  }

  get lastValue(): number {
    const count = this.chunkCount;
    return count === 0 ? 0 : doubleIn(this.heap, this.chunkAt(count - 1), LAST_VALUE);
  }

  /** The earliest time that retention keeps. */
  get keptFrom(): number {
    const { retention } = this;
    return retention === 0 ? 0 : Math.max(0, this.lastTime - retention);
  }

  /** The number of chunks whose FIRST_TIME or LAST_TIME is before `time`. */
  #chunksBefore(field: number, time: number): number {
    let low = 0;
    for (let high = this.chunkCount; low < high;) {
      const middle = (low + high) >>> 1;
      if (doubleIn(this.heap, this.chunkAt(middle), field) < time) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #addSamples(count: number): void {
    this.log.save(this.head, SAMPLES, 2);
    setDouble(this.heap, this.head, SAMPLES, this.storedSamples + count);
  }

  /** Frees the chunks from `first` up to `end`, and puts others in their place. */
  splice(first: number, end: number, added: readonly number[]): void {
    const { head, heap, log } = this;
    const [count, old, start] = [this.chunkCount, this.word(DIRECTORY), this.word(FIRST_ENTRY)];
    const newCount = count - (end - first) + added.length;
    let samples = added.reduce((sum, chunk) => sum + valueWord(heap, chunk, COUNT), 0);
    for (let n = first; n < end; n++) {
      samples -= valueWord(heap, this.chunkAt(n), COUNT);
      freeChunk(this, this.chunkAt(n));
    }
    this.#addSamples(samples);
    log.set(head, V_COUNT, newCount);
    if (first === 0 && added.length === 0) {
      log.set(head, FIRST_ENTRY, start + end);
      return;
    }
    if (old === 0 || start + newCount > 2 * heap.blockUnits(old)) this.#grow(count, 2 * newCount);
    const directory = this.word(DIRECTORY);
    const at = headAt(directory) + this.word(FIRST_ENTRY);
    const entries = wordsOf(heap, directory);
    const moves = newCount !== count;
    log.save(directory, this.word(FIRST_ENTRY) + first, (moves ? count : end) - first);
    if (moves) entries.copyWithin(at + first + added.length, at + end, at + count);
    entries.set(added, at + first);
  }

  #grow(count: number, capacity: number): void {
    const { head, heap, log } = this;
    const old = this.word(DIRECTORY);
    const directory = log.allocate(this, 4 * capacity);
    const at = headAt(old) + this.word(FIRST_ENTRY);
    if (count > 0)
      wordsOf(heap, directory).set(wordsOf(heap, old).subarray(at, at + count), headAt(directory));
    log.free(this, old);
    log.set(head, DIRECTORY, directory);
    log.set(head, FIRST_ENTRY, 0);
  }

  /** Whether a sample at this time would be the new last one. */
  endsBefore(time: number): boolean {
    return this.chunkCount === 0 || time > this.lastTime;
  }

  /** Adds a sample after the last one. */
  append(time: number, value: number): void {
    if (this.chunkCount > 0 && appendTo(this, this.chunkAt(this.chunkCount - 1), time, value)) {
      this.#addSamples(1);
      return;
    }
    const expired = this.#chunksBefore(LAST_TIME, this.keptFrom);
    if (expired > 0) this.splice(0, expired, []);
    const count = this.chunkCount;
    this.splice(count, count, [beginChunk(this, time, value, this.chunkBytes)]);
  }

  /** Adds or changes a sample at any time. Refuses the command if the policy does. */
  put(time: number, value: number, policy: number): void {
    if (this.endsBefore(time)) {
      this.append(time, value);
      return;
    }
    const index = Math.max(0, this.#chunksBefore(FIRST_TIME, time + 1) - 1);
    const chunk = this.chunkAt(index);
    decodeChunk(this, chunk, changed, Infinity);
    const n = changed.indexOf(time);
    const exists = n < changed.end && changed.times[n] === time;
    if (!exists) changed.splice(n, n, 1);
    changed.times[n] = time;
    changed.values[n] = exists ? merged(policy, changed.values[n]!, value) : value;
    const { end } = changed;
    const size = valueWord(this.heap, chunk, SIZE);
    const half = size > SPLIT_FACTOR * this.chunkBytes ? end >>> 1 : 0;
    const parts =
      half === 0
        ? [buildChunk(this, changed, [0, end], size)]
        : [buildChunk(this, changed, [0, half], 0), buildChunk(this, changed, [half, end], 0)];
    this.splice(index, index + 1, parts);
  }

  /** Removes the samples between two times, both included. Returns how many. */
  remove(from: number, to: number): number {
    const first = this.#chunksBefore(LAST_TIME, from);
    const end = this.#chunksBefore(FIRST_TIME, to + 1);
    if (from > to || first >= end) return 0;
    const before = this.storedSamples;
    const rest: number[] = [];
    for (const n of new Set([first, end - 1])) {
      const chunk = this.chunkAt(n);
      decodeChunk(this, chunk, changed, Infinity);
      const [cut, kept] = [changed.indexOf(from), changed.indexOf(to + 1)];
      if (cut === kept) return 0;
      changed.splice(cut, kept, 0);
      if (changed.end > 0)
        rest.push(buildChunk(this, changed, [0, changed.end], valueWord(this.heap, chunk, SIZE)));
    }
    this.splice(first, end, rest);
    return before - this.storedSamples;
  }

  /**
   * Calls `visit` with the visible samples between two times, a chunk at a time, until it returns
   * false. Returns its last result. It may change the samples that it gets, but no series.
   */
  scan(
    from: number,
    to: number,
    isReversed: boolean,
    visit: (samples: Samples) => boolean,
    samples: Samples = scanned,
  ): boolean {
    const least = Math.max(from, this.keptFrom);
    const first = this.#chunksBefore(LAST_TIME, least);
    const count = least > to ? 0 : this.#chunksBefore(FIRST_TIME, to + 1) - first;
    for (let n = 0; n < count; n++) {
      decodeChunk(this, this.chunkAt(first + (isReversed ? count - 1 - n : n)), samples, to);
      samples.begin = samples.indexOf(least);
      samples.end = samples.indexOf(to + 1);
      if (isReversed) samples.reverse();
      if (!visit(samples)) return false;
    }
    return true;
  }

  /** Up to `limit` samples that are not NaN, nearest first: before a time, or from it on. */
  nearest(time: number, isBefore: boolean, limit: number): Sample[] {
    const found: Sample[] = [];
    const visit = ({ begin, end, times, values }: Samples): boolean => {
      for (let n = begin; n < end && found.length < limit; n++)
        if (!Number.isNaN(values[n])) found.push({ time: times[n]!, value: values[n]! });
      return found.length < limit;
    };
    this.scan(isBefore ? 0 : time, isBefore ? time - 1 : Infinity, isBefore, visit, near);
    return found;
  }

  /** The number of samples that retention hides, and the time of the first other one, or 0. */
  visibleStart(): { hidden: number; time: number } {
    if (this.chunkCount === 0) return { hidden: 0, time: 0 };
    const { keptFrom } = this;
    const first = this.#chunksBefore(LAST_TIME, keptFrom);
    decodeChunk(this, this.chunkAt(first), near, keptFrom);
    let hidden = near.indexOf(keptFrom);
    const time = near.times[hidden]!;
    for (let n = 0; n < first; n++) hidden += valueWord(this.heap, this.chunkAt(n), COUNT);
    return { hidden, time };
  }
}
