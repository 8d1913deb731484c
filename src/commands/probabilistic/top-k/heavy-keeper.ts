/**
 * The most frequent items by HeavyKeeper (Gong et al., 2018), with Redis's hashes. The value has
 *
 *   head      u32 k, width, depth, state of the random numbers, end of the names; f64 decay
 *   buckets   u32 fingerprint, count; `depth` rows of `width`
 *   heap      u32 fingerprint, count, offset and length of the name; k of them, the rarest first
 *   names     with gaps, and room to spare
 *
 * Counts decay by chance. The state of that chance is in the value, so that copies draw alike.
 */
import type { Args } from "../../../base/args.ts";
import { equalBytes } from "../../../base/bytes.ts";
import { murmur32 } from "../../../base/murmur.ts";
import { claim } from "../../../base/working-memory.ts";
import type { FlatBytes, FlatValue } from "../../core/flat-value.ts";

export const TOP_K_NAME = "TopK-TYPE";

export const K = 0;
export const WIDTH = 4;
export const DEPTH = 8;
export const RANDOM = 12;
const NAMES_END = 16;
export const DECAY = 20;
export const BUCKETS = 28;
const BUCKET_BYTES = 8;
const COUNT = 4;
const NAME_AT = 8;
const NAME_BYTES = 12;
const ENTRY_BYTES = 16;
const FINGERPRINT_SEED = 1919;
const COUNT_MAX = 0xffffffff;

export type Shape = { k: number; width: number; depth: number; decay: number };
/** An entry of the heap. Without a name it is free. */
export type Entry = { print: number; count: number; name: Uint8Array | null };

export function bucketBytes(width: number, depth: number): number {
  return BUCKET_BYTES * width * depth;
}

export function bytesFor({ depth, k, width }: Shape): number {
  return BUCKETS + bucketBytes(width, depth) + ENTRY_BYTES * k;
}

export function putHead(top: FlatBytes, shape: Shape): void {
  top.setU32(K, shape.k);
  top.setU32(WIDTH, shape.width);
  top.setU32(DEPTH, shape.depth);
  top.setF64(DECAY, shape.decay);
  top.setU32(NAMES_END, bytesFor(shape));
}

function entryAt(top: FlatBytes, n: number): number {
  return BUCKETS + bucketBytes(top.u32(WIDTH), top.u32(DEPTH)) + ENTRY_BYTES * n;
}

export function entryOf(top: FlatBytes, n: number): Entry {
  const at = entryAt(top, n);
  const start = top.start + top.u32(at + NAME_AT);
  const name =
    start === top.start ? null : top.source.slice(start, start + top.u32(at + NAME_BYTES));
  return { print: top.u32(at), count: top.u32(at + COUNT), name };
}

export function* entriesOf(top: FlatBytes): Generator<Entry, void, void> {
  for (let n = 0; n < top.u32(K); n++) yield entryOf(top, n);
}

/** Its name goes after the others, where there must be room. */
export function putEntry(top: FlatBytes, n: number, { count, name, print }: Entry): void {
  const at = entryAt(top, n);
  const end = top.u32(NAMES_END);
  top.setU32(at, print);
  top.setU32(at + COUNT, count);
  top.setU32(at + NAME_AT, name === null ? 0 : end);
  top.setU32(at + NAME_BYTES, name?.length ?? 0);
  if (name === null) return;
  top.put(end, name);
  top.setU32(NAMES_END, end + name.length);
}

/** Makes the value writable, with room for names of so many bytes. */
export function prepare(value: FlatValue, bytes: number): void {
  const top = value.bytes;
  if (top.u32(NAMES_END) + bytes <= top.length) {
    value.own();
    return;
  }
  const heap = entryAt(top, 0);
  const first = entryAt(top, top.u32(K));
  let live = 0;
  for (let at = heap; at < first; at += ENTRY_BYTES) live += top.u32(at + NAME_BYTES);
  // Closing the gaps reads every entry, so it must leave room for a number of names that grows
  // with k.
  const spare = Math.max(live >> 1, top.u32(K));
  claim(top.u32(NAMES_END) - first);
  const old = top.source.slice(top.start + first, top.start + top.u32(NAMES_END));
  const wanted = first + live + bytes + spare;
  if (wanted <= top.length) value.own();
  else value.resize(wanted + bytes + spare, first);
  let end = first;
  for (let at = heap; at < first; at += ENTRY_BYTES) {
    if (top.u32(at + NAME_AT) === 0) continue;
    const from = top.u32(at + NAME_AT) - first;
    top.put(end, old.subarray(from, from + top.u32(at + NAME_BYTES)));
    top.setU32(at + NAME_AT, end);
    end += top.u32(at + NAME_BYTES);
  }
  top.setU32(NAMES_END, end);
}

function hashOf(args: Args, i: number, seed: number): number {
  return murmur32(args.viewOf(i), args.start[i]!, args.end[i]!, seed);
}

function bucketAt(top: FlatBytes, args: Args, i: number, row: number): number {
  const width = top.u32(WIDTH);
  return BUCKETS + BUCKET_BYTES * (row * width + (hashOf(args, i, row) % width));
}

/** From 0 to 1: a counter through MurmurHash3's finalizer. */
function draw(top: FlatBytes): number {
  let bits = (top.u32(RANDOM) + 0x9e3779b9) | 0;
  top.setU32(RANDOM, bits);
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return ((bits ^ (bits >>> 16)) >>> 0) / 2 ** 32;
}

/** Returns the item's count in the bucket; 0 if another item keeps it. */
function claimBucket(top: FlatBytes, at: number, print: number, increment: number): number {
  let count = top.u32(at + COUNT);
  let left = increment;
  if (count > 0 && top.u32(at) !== print) {
    // The occurrence that takes the last count is the item's first.
    for (let chance = top.f64(DECAY) ** count; left > 0; left--) {
      if (draw(top) >= chance) continue;
      if (--count === 0) break;
      chance = top.f64(DECAY) ** count;
    }
    top.setU32(at + COUNT, count);
    if (count > 0) return 0;
  }
  count = Math.min(count + left, COUNT_MAX);
  top.setU32(at, print);
  top.setU32(at + COUNT, count);
  return count;
}

/** The place of argument `i` in the heap, or -1. */
export function placeOf(top: FlatBytes, args: Args, i: number): number {
  const print = hashOf(args, i, FINGERPRINT_SEED);
  const heap = entryAt(top, 0);
  for (let n = top.u32(K) - 1; n >= 0; n--) {
    const at = heap + ENTRY_BYTES * n;
    if (top.u32(at) !== print || top.u32(at + NAME_AT) === 0) continue;
    const start = top.start + top.u32(at + NAME_AT);
    const end = start + top.u32(at + NAME_BYTES);
    if (equalBytes(top.source, start, end, args.source(i), args.start[i]!, args.end[i]!)) return n;
  }
  return -1;
}

/** As in Redis, an entry passes an equal one on its first step only. */
function siftDown(top: FlatBytes, from: number): void {
  const heap = entryAt(top, 0);
  const k = top.u32(K);
  for (let n = from; 2 * n + 1 < k;) {
    const at = heap + ENTRY_BYTES * n;
    let child = heap + ENTRY_BYTES * (2 * n + 1);
    if (2 * n + 2 < k && top.u32(child + COUNT) > top.u32(child + ENTRY_BYTES + COUNT))
      child += ENTRY_BYTES;
    if (top.u32(child + COUNT) >= top.u32(at + COUNT) + (n === from ? 1 : 0)) return;
    for (let word = 0; word < ENTRY_BYTES; word += 4) {
      const own = top.u32(at + word);
      top.setU32(at + word, top.u32(child + word));
      top.setU32(child + word, own);
    }
    n = (child - heap) / ENTRY_BYTES;
  }
}

/** Counts argument `i`, after `prepare`. Returns the name that has left the heap for it. */
export function add(top: FlatBytes, args: Args, i: number, increment: number): Uint8Array | null {
  const print = hashOf(args, i, FINGERPRINT_SEED);
  let count = 0;
  for (let row = 0; row < top.u32(DEPTH); row++)
    count = Math.max(count, claimBucket(top, bucketAt(top, args, i, row), print, increment));
  if (count < top.u32(entryAt(top, 0) + COUNT)) return null;
  const place = placeOf(top, args, i);
  const expelled = place < 0 ? entryOf(top, 0).name : null;
  if (place < 0) putEntry(top, 0, { print, count, name: args.take(i) });
  else top.setU32(entryAt(top, place) + COUNT, count);
  siftDown(top, Math.max(place, 0));
  return expelled;
}

export function estimate(top: FlatBytes, args: Args, i: number): number {
  const print = hashOf(args, i, FINGERPRINT_SEED);
  const least = placeOf(top, args, i) < 0 ? 0 : top.u32(entryAt(top, 0) + COUNT);
  let most = 0;
  for (let row = 0; row < top.u32(DEPTH); row++) {
    const at = bucketAt(top, args, i, row);
    if (top.u32(at) === print && top.u32(at + COUNT) >= least)
      most = Math.max(most, top.u32(at + COUNT));
  }
  return most;
}
