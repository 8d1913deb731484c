/**
 * Prefetches the memory that `Table.find` will read for some roots (0: none) and hashes. The loads
 * are independent, so their cache misses overlap. It takes no lock, so its results are only hints.
 * Both forms replace each root in `near` with the likely record or 0, and store the record's
 * position or -1 in `found`.
 *
 * A kernel sees one chunk of the heap. It follows each row's pointers while they stay in that
 * chunk, and returns a bit for each chunk in which a row goes on.
 *
 *   row   pointer | hash | stage, from 0 | position
 */
import { inPlaceInstance } from "../kernels/instance.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import { DIRECTORY_HEADER_WORDS } from "./directory.ts";
import {
  CAPACITY,
  CODE_MASK,
  CODE_SHIFT,
  COUNT_MASK,
  DENSE_MAX,
  DEPTH_MASK,
  DEPTH_SHIFT,
  EMPTY,
  homeOf,
  tagOf,
} from "./segment.ts";

/** For fewer keys, calling the kernel takes longer than it saves. */
export const KERNEL_KEYS_MIN = 8;
const KERNEL_KEYS_MAX = 1024;
const ROW_WORDS = 4;
const ROWS_AT: number = CAPACITY.length;

type Chunks = Pick<Heap, "i32" | "u8">;

/** False, with nothing changed, if the first chunk is no WebAssembly memory. */
export function prefetchByKernel(
  { u8 }: Chunks,
  near: Int32Array,
  hashes: Int32Array,
  found: Int32Array,
  count: number,
): boolean {
  let instance = inPlaceInstance(u8[0]!);
  if (instance === null || count > KERNEL_KEYS_MAX) return false;
  let { words } = instance;
  const end = ROWS_AT + count * ROW_WORDS;
  for (let i = 0; i < ROWS_AT; i++) words[i] = CAPACITY[i]!;
  for (let i = 0, at = ROWS_AT; i < count; i++, at += ROW_WORDS) {
    words[at] = near[i]!;
    words[at + 1] = hashes[i]!;
    words[at + 2] = 0;
    words[at + 3] = -1;
  }
  // A stale pointer may lead to a chunk that does not exist.
  for (let chunk = 0, due = 0, missing = 0; ;) {
    if (instance === null) missing |= 1 << chunk;
    else {
      if (instance.words !== words) for (let i = 0; i < end; i++) instance.words[i] = words[i]!;
      words = instance.words;
      const { resultsAt, run } = instance;
      const units = u8[chunk]!.length >>> 3;
      due = run.prefetchTables!(
        resultsAt + 4 * ROWS_AT,
        count,
        resultsAt,
        chunk << CHUNK_SHIFT,
        units,
      );
    }
    due &= ~missing;
    if (due === 0) break;
    chunk = 31 - Math.clz32(due);
    instance = inPlaceInstance(u8[chunk]!);
  }
  for (let i = 0, at = ROWS_AT; i < count; i++, at += ROW_WORDS) {
    found[i] = words[at + 3]!;
    near[i] = found[i]! < 0 ? 0 : words[at]!;
  }
  return true;
}

/** Returns a value that depends on every load. */
export function prefetchPlainly(
  { i32, u8 }: Chunks,
  near: Int32Array,
  hashes: Int32Array,
  found: Int32Array,
  count: number,
): number {
  let seen = 0;
  for (let i = 0; i < count; i++) {
    const root = near[i]!;
    const m = i32[root >>> CHUNK_SHIFT]!;
    const at = (root & UNIT_MASK) << 1;
    seen ^= m[at]! ^ m[at + 11]!;
  }
  for (let i = 0; i < count; i++) {
    const root = near[i]!;
    const m = i32[root >>> CHUNK_SHIFT]!;
    const at = (root & UNIT_MASK) << 1;
    const head = m[at]!;
    if (root === 0 || !(head < 0)) continue;
    const depth = (head >>> DEPTH_SHIFT) & DEPTH_MASK;
    const segment = m[at + DIRECTORY_HEADER_WORDS + (hashes[i]! >>> (32 - depth))]! | 0;
    near[i] = segment;
    seen ^= i32[segment >>> CHUNK_SHIFT]![(segment & UNIT_MASK) << 1]!;
  }
  for (let i = 0; i < count; i++) {
    const segment = near[i]!;
    found[i] = -1;
    near[i] = 0;
    const m = i32[segment >>> CHUNK_SHIFT]!;
    const at = (segment & UNIT_MASK) << 1;
    const head = m[at]!;
    if (segment === 0 || head < 0) continue;
    const hash = hashes[i]!;
    const capacity = CAPACITY[(head >>> CODE_SHIFT) & CODE_MASK]!;
    const bytes = u8[segment >>> CHUNK_SHIFT]!;
    const tags = ((at + 2 + capacity) << 2) | 0;
    const tag = tagOf(hash);
    const isDense = capacity <= DENSE_MAX;
    const places = isDense ? head & COUNT_MASK : capacity;
    let k = isDense ? 0 : homeOf(hash, capacity);
    for (let n = 0; n < places; n++) {
      const there = bytes[tags + k]!;
      if (there === tag) {
        near[i] = m[at + 2 + k]!;
        found[i] = k;
        break;
      }
      if (there === EMPTY) break;
      if (++k === capacity) k = 0;
    }
  }
  for (let i = 0; i < count; i++) {
    const p = near[i]!;
    const m = i32[p >>> CHUNK_SHIFT]!;
    const at = (p & UNIT_MASK) << 1;
    // Half of the short records reach into a second cache line.
    seen ^= m[at]! ^ m[at + 9]!;
  }
  return seen;
}
