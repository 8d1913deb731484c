/** Finds the records with a TTL in a segment that has few of them, by their `ExpiryMarks`. */

import { assert } from "../base/assert.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import type { ExpiryMarks } from "./expiry-marks.ts";
import { FLAG_EXPIRY } from "./record.ts";
import {
  CAPACITY,
  CODE_MASK,
  CODE_SHIFT,
  COUNT_MASK,
  EXPIRES_SHIFT,
  FIRST_PROBED,
  LAST_CODE,
  REMOVED,
  type Segments,
} from "./segment.ts";

/** Few records expire if at most one of so many does. */
const FEW_SHARE = 8;

/** What `findExpiring` found. */
export const expiringPlaces: Int32Array = new Int32Array(CAPACITY[LAST_CODE]!);

/** `head` is a segment's first word. */
export function hasFewExpiring(head: number): boolean {
  return ((head >>> EXPIRES_SHIFT) & COUNT_MASK) * FEW_SHARE <= (head & COUNT_MASK);
}

/** Puts the positions of the records with a TTL into `expiringPlaces`. Returns how many. */
export function findExpiring(segments: Segments, marks: ExpiryMarks, segment: number): number {
  const m = segments.heap.i32[segment >>> CHUNK_SHIFT]!;
  const u8 = segments.heap.u8[segment >>> CHUNK_SHIFT]!;
  const at = ((segment & UNIT_MASK) << 1) + 2;
  const head = m[at - 2]!;
  const wanted = (head >>> EXPIRES_SHIFT) & COUNT_MASK;
  const code = (head >>> CODE_SHIFT) & CODE_MASK;
  const isDense = code < FIRST_PROBED;
  const end = isDense ? head & COUNT_MASK : CAPACITY[code]!;
  const tags = (at + CAPACITY[code]!) << 2;
  let found = 0;
  for (let place = 0; place < end && found < wanted; place++) {
    const p = m[at + place]!;
    if (!marks.has(p) || (!isDense && u8[tags + place]! <= REMOVED)) continue;
    if ((segments.headOf(p) & FLAG_EXPIRY) !== 0) expiringPlaces[found++] = place;
  }
  segments.work.visited(found);
  if (found < wanted) readAll(segments, marks, segment, wanted);
  return wanted;
}

function readAll(segments: Segments, marks: ExpiryMarks, segment: number, wanted: number): void {
  let place = -1;
  for (let found = 0; found < wanted;) {
    place = segments.place(segment, place + 1);
    assert(place >= 0, "a segment has fewer expiring records than it counts");
    const p = segments.recordAt(segment, place);
    if ((segments.headOf(p) & FLAG_EXPIRY) === 0) continue;
    marks.add(p);
    expiringPlaces[found++] = place;
  }
  segments.work.visited(place + 1);
}
