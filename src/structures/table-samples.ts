/**
 * Random sampling of a table's records, or only of those with a TTL.
 *
 * A shallow segment has more directory entries than a deep one. Rejection sampling corrects first
 * for that, then for how full the segment is.
 */

import { claimObjects, MAP_ENTRY_BYTES } from "../base/working-memory.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import { DIRECTORY_HEADER_WORDS, depthIn, segmentOf } from "./directory.ts";
import { expiringPlaces, findExpiring, hasFewExpiring } from "./few-expiring.ts";
import { FLAG_EXPIRY } from "./record.ts";
import {
  CAPACITY,
  CODE_MASK,
  CODE_SHIFT,
  COUNT_MASK,
  EXPIRES_SHIFT,
  FIRST_PROBED,
  FULL,
  OVERFLOW,
  REMOVED,
  type Segments,
} from "./segment.ts";
import type { Table } from "./table.ts";
import { TableCursor } from "./table-cursor.ts";

/** Random probes of a segment before falling back to a scan of its expiring records. */
const PLACE_DRAWS = 8;
/** Random segments to try before scanning the directory for a record with a TTL. */
const SEGMENT_DRAWS = 64;
/** Maximum segments visited by that walk. */
const WALK_MAX = 512;

type Below = (n: number) => number;

/** Sampled records, each with its segment and position. */
export type Samples = { records: Int32Array; segments: Int32Array; places: Int32Array };

export function makeSamples(limit: number): Samples {
  return {
    records: new Int32Array(limit),
    segments: new Int32Array(limit),
    places: new Int32Array(limit),
  };
}

/** Scratch space for sampling a single record. */
const ONE: Samples = makeSamples(1);

/**
 * A uniformly random record, or 0 if the table is empty. `below(n)` draws from 0..n-1. An overflow
 * chain, which natural keys never cause, is uniform within but weighs as one segment.
 */
export function randomRecord(table: Table, root: number, below: Below): number {
  return drawRecord(table, root, below, ONE, 0) ? ONE.records[0]! : 0;
}

/** Like `randomRecord`, but also stores the position. False if the table is empty. */
export function drawRecord(
  table: Table,
  root: number,
  below: Below,
  found: Samples,
  to: number,
): boolean {
  if (table.count(root) === 0) return false;
  const { segments } = table;
  const global = segments.headOf(root);
  if (global >= 0) {
    drawOfChain(segments, root, global, below, found, to);
    return true;
  }
  const depth = depthIn(global);
  for (;;) {
    const segment = randomSegment(segments, root, depth, below);
    const head = segments.headOf(segment);
    if ((head & OVERFLOW) === 0 && below(FULL) >= (head & COUNT_MASK)) continue;
    drawOfChain(segments, segment, head, below, found, to);
    return true;
  }
}

/**
 * Like `drawRecord`, for a record with a TTL. It may rarely miss in a large table with very few.
 * The choice is uniform if such records are spread evenly by hash.
 */
export function drawExpiring(
  table: Table,
  root: number,
  below: Below,
  found: Samples,
  to: number,
): boolean {
  const expires = table.expires(root);
  if (expires === 0) return false;
  const { segments } = table;
  const global = segments.headOf(root);
  if (global >= 0) {
    drawExpiringOfChain(segments, root, below, found, to);
    return true;
  }
  const depth = depthIn(global);
  for (let draw = 0; draw < SEGMENT_DRAWS; draw++) {
    const segment = randomSegment(segments, root, depth, below);
    // Twice the average for a segment of this depth, plus a margin for small averages.
    const most = Math.ceil(expires / 2 ** (depthIn(segments.headOf(segment)) - 1)) + 4;
    if (below(most) < expiringIn(segments, segment)) {
      drawExpiringOfChain(segments, segment, below, found, to);
      return true;
    }
  }
  const segment = walkToExpiring(segments, root, depth, below);
  if (segment !== 0) drawExpiringOfChain(segments, segment, below, found, to);
  return segment !== 0;
}

/**
 * Samples up to `limit` adjacent records from a random position in one segment of a non-empty table;
 * with `isExpiring`, only those with a TTL. Stores them in `found` from index `to` and returns the
 * count, which is lower only if the segment has no more. It costs little more than one sample, but
 * is biased towards records that follow empty buckets.
 */
export function randomRun(
  table: Table,
  root: number,
  isExpiring: boolean,
  below: Below,
  limit: number,
  found: Samples,
  to: number,
): number {
  const { segments } = table;
  if (segments.headOf(root) >= 0) {
    return runOfChain(segments, root, isExpiring, below, limit, found, to);
  }
  const isFound = isExpiring
    ? drawExpiring(table, root, below, ONE, 0)
    : drawRecord(table, root, below, ONE, 0);
  if (!isFound) return 0;
  const hash = segments.hashOf(ONE.records[0]!);
  const first = segmentOf(segments.heap.i32, root, hash);
  return runOfChain(segments, first, isExpiring, below, limit, found, to);
}

/** Like `randomRun`, for one segment and its chain. */
function runOfChain(
  segments: Segments,
  first: number,
  isExpiring: boolean,
  below: Below,
  limit: number,
  found: Samples,
  to: number,
): number {
  let segment = first;
  if ((segments.headOf(first) & OVERFLOW) !== 0) {
    for (let left = below(segmentsOfChain(segments, first)); left > 0; left--) {
      segment = segments.nextOf(segment);
    }
  }
  const m = segments.heap.i32[segment >>> CHUNK_SHIFT]!;
  const head = m[(segment & UNIT_MASK) << 1]!;
  const code = (head >>> CODE_SHIFT) & CODE_MASK;
  const isDense = code < FIRST_PROBED;
  const count = head & COUNT_MASK;
  const capacity = CAPACITY[code]!;
  const places = isDense ? count : capacity;
  if (places === 0) return 0;
  const { marks } = segments;
  if (isExpiring && marks !== null && hasFewExpiring(head)) {
    const all = findExpiring(segments, marks, segment);
    const taken = Math.min(all, limit);
    const start = taken < all ? below(all) : 0;
    for (let k = 0; k < taken; k++)
      note(segments, segment, expiringPlaces[(start + k) % all]!, found, to + k);
    return taken;
  }
  // If all records have a TTL, none needs to be checked.
  const isPicky = isExpiring && ((head >>> EXPIRES_SHIFT) & COUNT_MASK) !== count;
  const u8 = segments.heap.u8[segment >>> CHUNK_SHIFT]!;
  const at = ((segment & UNIT_MASK) << 1) + 2;
  const tags = (at + capacity) << 2;
  const { records, places: taken } = found;
  const end = to + limit;
  let place = below(places);
  let n = to;
  let passed = 0;
  while (passed < places && n < end) {
    const p = m[at + place]!;
    records[n] = p;
    taken[n] = place;
    passed++;
    // Occupancy is unpredictable, so count it without a branch.
    let one = isDense ? 1 : (REMOVED - u8[tags + place]!) >>> 31;
    if (isPicky && one !== 0 && (segments.headOf(p) & FLAG_EXPIRY) === 0) one = 0;
    n += one;
    if (++place === places) place = 0;
  }
  for (let k = to; k < n; k++) found.segments[k] = segment;
  segments.work.visited(passed);
  return n - to;
}

function segmentsOfChain(segments: Segments, first: number): number {
  let segment = first;
  let count = 1;
  while ((segments.headOf(segment) & OVERFLOW) !== 0) {
    segment = segments.nextOf(segment);
    count++;
  }
  return count;
}

/** A random segment, or first segment of a chain, weighted by its share of the hash space. */
function randomSegment(segments: Segments, root: number, depth: number, below: Below): number {
  const m = segments.heap.i32[root >>> CHUNK_SHIFT]!;
  const at = ((root & UNIT_MASK) << 1) + DIRECTORY_HEADER_WORDS;
  for (;;) {
    const segment = m[at + below(1 << depth)]!;
    const local = depthIn(segments.headOf(segment));
    if (depth === local || below(1 << (depth - local)) === 0) return segment;
  }
}

/** The first segment that has a record with a TTL, from a random directory index on; or 0. */
function walkToExpiring(segments: Segments, root: number, depth: number, below: Below): number {
  const m = segments.heap.i32[root >>> CHUNK_SHIFT]!;
  const at = ((root & UNIT_MASK) << 1) + DIRECTORY_HEADER_WORDS;
  const places = 1 << depth;
  let place = below(places);
  for (let passed = 0; passed < WALK_MAX; passed++) {
    const segment = m[at + place]!;
    if (expiringIn(segments, segment) > 0) return segment;
    const run = 1 << (depth - depthIn(segments.headOf(segment)));
    place = ((place & -run) + run) & (places - 1);
  }
  return 0;
}

/** Records of a segment and its chain that expire. */
function expiringIn(segments: Segments, first: number): number {
  let segment = first;
  let expiring = 0;
  for (;;) {
    const head = segments.headOf(segment);
    expiring += (head >>> EXPIRES_SHIFT) & COUNT_MASK;
    if ((head & OVERFLOW) === 0) return expiring;
    segment = segments.nextOf(segment);
  }
}

/** A random record of a non-empty segment and its chain. `head` is the segment's first word. */
function drawOfChain(
  segments: Segments,
  first: number,
  head: number,
  below: Below,
  found: Samples,
  to: number,
): void {
  let segment = first;
  if ((head & OVERFLOW) !== 0) {
    let left = below(chainCount(segments, first));
    for (;;) {
      const count = segments.headOf(segment) & COUNT_MASK;
      if (left < count) break;
      left -= count;
      segment = segments.nextOf(segment);
    }
  }
  note(segments, segment, placeOfSegment(segments, segment, below), found, to);
}

function chainCount(segments: Segments, first: number): number {
  let segment = first;
  let count = 0;
  for (;;) {
    const head = segments.headOf(segment);
    count += head & COUNT_MASK;
    if ((head & OVERFLOW) === 0) return count;
    segment = segments.nextOf(segment);
  }
}

/** Probes a non-empty segment at random until it finds an occupied position. */
function placeOfSegment(segments: Segments, segment: number, below: Below): number {
  const head = segments.headOf(segment);
  const code = (head >>> CODE_SHIFT) & CODE_MASK;
  if (code < FIRST_PROBED) return below(head & COUNT_MASK);
  const capacity = CAPACITY[code]!;
  for (;;) {
    const place = below(capacity);
    if (segments.isTaken(segment, place)) return place;
  }
}

/** Samples a record with a TTL from a segment and its chain, which must contain one. */
function drawExpiringOfChain(
  segments: Segments,
  first: number,
  below: Below,
  found: Samples,
  to: number,
): void {
  let left = below(expiringIn(segments, first));
  let segment = first;
  for (;;) {
    const expiring = (segments.headOf(segment) >>> EXPIRES_SHIFT) & COUNT_MASK;
    if (left < expiring) break;
    left -= expiring;
    segment = segments.nextOf(segment);
  }
  const { marks } = segments;
  if (marks !== null && hasFewExpiring(segments.headOf(segment))) {
    findExpiring(segments, marks, segment);
    note(segments, segment, expiringPlaces[left]!, found, to);
    return;
  }
  for (let draw = 0; draw < PLACE_DRAWS; draw++) {
    const place = placeOfSegment(segments, segment, below);
    if (expiresAt(segments, segment, place)) {
      note(segments, segment, place, found, to);
      return;
    }
  }
  let place = -1;
  for (; left >= 0; left--) {
    do place = segments.place(segment, place + 1);
    while (!expiresAt(segments, segment, place));
  }
  note(segments, segment, place, found, to);
}

function expiresAt(segments: Segments, segment: number, place: number): boolean {
  return (segments.headOf(segments.recordAt(segment, place)) & FLAG_EXPIRY) !== 0;
}

function note(
  segments: Segments,
  segment: number,
  place: number,
  found: Samples,
  to: number,
): void {
  found.records[to] = segments.recordAt(segment, place);
  found.segments[to] = segment;
  found.places[to] = place;
}

/** Records are drawn one by one if the table exceeds the sample size by this factor. */
const DRAWN_SHARE = 3;

/**
 * Visits `count` distinct records; the table must have that many. The subset is uniformly random,
 * but its order is not.
 */
export function randomRecords(
  table: Table,
  root: number,
  count: number,
  below: Below,
  visit: (p: number) => void,
): void {
  let left = table.count(root);
  if (count * DRAWN_SHARE < left) {
    const drawn = new Set<number>();
    while (drawn.size < count) {
      const p = randomRecord(table, root, below);
      if (drawn.has(p)) continue;
      claimObjects(MAP_ENTRY_BYTES);
      drawn.add(p);
      visit(p);
    }
    return;
  }
  const cursor = new TableCursor();
  cursor.begin(table, root);
  for (let wanted = count; wanted > 0; left--) {
    const p = cursor.step();
    if (below(left) >= wanted) continue;
    wanted--;
    visit(p);
  }
}
