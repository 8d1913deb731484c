/**
 * Probes a segment without its lock. A concurrent writer can make it read garbage. The probe always
 * terminates and never throws, but the caller must validate the result.
 */
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import {
  CAPACITY,
  CODE_MASK,
  CODE_SHIFT,
  COUNT_MASK,
  DENSE_MAX,
  EMPTY,
  homeOf,
  OVERFLOW,
  tagOf,
} from "./segment.ts";

/** The record may be in the segment's overflow chain. */
export const UNSURE = -1;
const ONES = 0x01010101;

function hasZeroByte(word: number): boolean {
  return ((word - ONES) & ~word & 0x80808080) !== 0;
}

/** The first matching record among those with the hash's tag; otherwise 0 or UNSURE. */
export function probeUnlocked(
  { i32, u8 }: Heap,
  segment: number,
  hash: number,
  isSought: (p: number) => boolean,
): number {
  const cells = i32[segment >>> CHUNK_SHIFT]!;
  const bytes = u8[segment >>> CHUNK_SHIFT]!;
  const at = (segment & UNIT_MASK) << 1;
  const head = cells[at]! | 0;
  const capacity = CAPACITY[(head >>> CODE_SHIFT) & CODE_MASK]!;
  const isDense = capacity <= DENSE_MAX;
  const tags = at + 2 + capacity;
  const tag = tagOf(hash);
  const four = Math.imul(tag, ONES);
  let k = isDense ? 0 : homeOf(hash, capacity);
  for (let left = isDense ? head & COUNT_MASK : capacity; left > 0;) {
    // Skip four tags at once if none of them matches or is EMPTY.
    const word = (k & 3) === 0 && k + 4 < capacity ? cells[tags + (k >> 2)]! | 0 : 0;
    if (!hasZeroByte(word) && !hasZeroByte(word ^ four)) {
      k += 4;
      left -= 4;
      continue;
    }
    const there = bytes[4 * tags + k];
    if (there === EMPTY) break;
    if (there === tag && isSought(cells[at + 2 + k]!)) return cells[at + 2 + k]!;
    left--;
    if (++k === capacity) k = 0;
  }
  return head & OVERFLOW ? UNSURE : 0;
}
