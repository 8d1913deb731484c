/**
 * Table traversals: scanning in hash order, visiting all records, finding expired ones, and
 * dismantling. Only `dismantle` changes the table; callbacks must not.
 */
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import { D_COUNT, D_FULL_DEPTH, DIRECTORY_HEADER_WORDS, depthIn, segmentOf } from "./directory.ts";
import { FLAG_EXPIRY, TYPE_MASK } from "./record.ts";
import {
  CAPACITY,
  CODE_MASK,
  CODE_SHIFT,
  COUNT_MASK,
  EMPTY,
  EXPIRES_SHIFT,
  earlier,
  FIRST_PROBED,
  LAST_CODE,
  NO_EXPIRY,
  OVERFLOW,
  REMOVED,
  type Segments,
} from "./segment.ts";
import type { Table } from "./table.ts";

/** One past the last hash: what `scanTable` returns at the end. */
export const HASH_END: number = 2 ** 32;
/** A segment's hash range is divided into this many parts. A scan may stop between them. */
export const SCAN_PARTS = 8;
/** A scan visits segments with at most this many entries in one step. */
export const WHOLE_MAX = 16;
/** Multiplier that packs a hash and a list index into one number, which sorts by hash. */
const PLACES: number = 2 ** 20;

/** Size of a segment's hash range, by depth. */
export const SPANS: Float64Array = Float64Array.from(
  { length: 32 },
  (_, depth) => 2 ** (32 - depth),
);

/** What a scan found in one segment or chain. */
let scanOrder = new Float64Array(512);
let scanRecords = new Int32Array(512);
const listed = new Int32Array(512);

/**
 * Calls `visit` for the records with hashes from `from` on, in whole ranges of hashes and in the
 * order of the hashes, until at least `count` were visited. Returns the next hash, HASH_END at the
 * end. Segments of up to WHOLE_MAX entries are visited whole. Once `isEnough` is true, the scan
 * ends after the current hash in any case.
 */
export function scanTable(
  table: Table,
  root: number,
  from: number,
  count: number,
  visit: (p: number, hash: number) => void,
  isEnough?: (last: number) => boolean,
): number {
  if (root === 0) return HASH_END;
  const { segments } = table;
  let next = from;
  let visited = 0;
  let looked = 0;
  while (next < HASH_END && visited < count) {
    const segment = segmentOf(segments.heap.i32, root, next | 0);
    const span = SPANS[depthIn(segments.headOf(segment))]!;
    const step = span / SCAN_PARTS;
    let boundary = (Math.floor(next / span) + 1) * span;
    const found = sortFrom(segments, segment, next);
    looked += 1 + found;
    let isLast = found <= WHOLE_MAX;
    for (let n = 0; n < found; n++) {
      const hash = Math.floor(scanOrder[n]! / PLACES);
      if (hash >= boundary) break;
      const p = scanRecords[scanOrder[n]! - hash * PLACES]!;
      visit(p, hash);
      visited++;
      if (isEnough?.(p)) {
        boundary = hash + 1;
        visited = count;
        isLast = true;
      }
      if (isLast || visited < count) continue;
      boundary = (Math.floor(hash / step) + 1) * step;
      isLast = true;
    }
    next = boundary;
  }
  segments.work.visited(looked);
  return next;
}

/**
 * Like `scanTable`, but unordered, which avoids sorting and most hashing. It visits one hash range
 * within one segment, with about `bytes` of records.
 */
export function scanUnordered(
  table: Table,
  root: number,
  from: number,
  bytes: number,
  visit: (p: number) => void,
  readsValues = false,
): number {
  if (root === 0) return HASH_END;
  const { segments } = table;
  const segment = segmentOf(segments.heap.i32, root, from | 0);
  const head = segments.headOf(segment);
  if ((head & OVERFLOW) !== 0) return scanTable(table, root, from, WHOLE_MAX, visit);
  const span = SPANS[depthIn(head)]!;
  const first = Math.floor(from / span) * span;
  const count = segments.list(segment, listed);
  segments.work.visited(1 + count);
  // These loads do not wait for one another, so their cache misses overlap.
  let total = 0;
  for (let k = 0; k < count; k++) total += segments.recordBytes(listed[k]!);
  if (readsValues) segments.warmRest(listed, count);
  const width = total <= bytes ? span : Math.ceil(span * Math.max(bytes / total, 1 / SCAN_PARTS));
  const next = Math.min(from + width, first + span);
  const isWhole = next - from === span;
  for (let k = 0; k < count; k++) {
    const hash = isWhole ? from : segments.hashOf(listed[k]!) >>> 0;
    if (hash >= from && hash < next) visit(listed[k]!);
  }
  return next;
}

/** Collects a segment and its chain from a hash on, in order. Returns how many records. */
function sortFrom(segments: Segments, first: number, from: number): number {
  let found = 0;
  eachOfChain(segments, first, (segment) => {
    const n = segments.collect(segment);
    if (found + n > scanRecords.length) growScan(found + n);
    for (let k = 0; k < n; k++) {
      const hash = segments.hashes[k]! >>> 0;
      if (hash < from) continue;
      scanOrder[found] = hash * PLACES + found;
      scanRecords[found] = segments.records[k]!;
      found++;
    }
  });
  if (found > WHOLE_MAX) scanOrder.subarray(0, found).sort();
  else sortFew(scanOrder, found);
  return found;
}

function sortFew(numbers: Float64Array, count: number): void {
  for (let n = 1; n < count; n++) {
    const number = numbers[n]!;
    let at = n;
    for (; at > 0 && numbers[at - 1]! > number; at--) numbers[at] = numbers[at - 1]!;
    numbers[at] = number;
  }
}

function growScan(entries: number): void {
  const order = new Float64Array(entries * 2);
  const records = new Int32Array(entries * 2);
  order.set(scanOrder);
  records.set(scanRecords);
  scanOrder = order;
  scanRecords = records;
}

/** Calls `visit` with every segment, overflow segments included. */
export function eachSegment(table: Table, root: number, visit: (segment: number) => void): void {
  if (root === 0) return;
  const { segments } = table;
  const head = segments.headOf(root);
  if (head >= 0) {
    eachOfChain(segments, root, visit);
    return;
  }
  const m = segments.heap.i32[root >>> CHUNK_SHIFT]!;
  const at = (root & UNIT_MASK) << 1;
  const depth = depthIn(head);
  // In a table being dismantled, segments before the cursor are already freed.
  let i = m[at + D_COUNT]! < 0 ? m[at + D_FULL_DEPTH]! : 0;
  while (i < 1 << depth) {
    const segment = m[at + DIRECTORY_HEADER_WORDS + i]!;
    eachOfChain(segments, segment, visit);
    i += 1 << (depth - depthIn(segments.headOf(segment)));
  }
}

function eachOfChain(segments: Segments, first: number, visit: (segment: number) => void): void {
  let segment = first;
  for (;;) {
    visit(segment);
    if ((segments.headOf(segment) & OVERFLOW) === 0) return;
    segment = segments.nextOf(segment);
  }
}

/** Calls `visit` with every record. */
export function eachRecord(table: Table, root: number, visit: (p: number) => void): void {
  if (root === 0) return;
  const head = table.segments.headOf(root);
  if (head >= 0 && (head & OVERFLOW) === 0) eachOfSegment(table, root, visit);
  else eachSegment(table, root, (segment) => eachOfSegment(table, segment, visit));
}

/** For checks: calls `visit` with every block of a table, and with every record. */
export function eachTableBlock(table: Table, root: number, visit: (block: number) => void): void {
  if (root !== 0 && depthOf(table, root) > 0) visit(root);
  eachSegment(table, root, (segment) => {
    visit(segment);
    eachOfSegment(table, segment, visit);
  });
}

/** Calls `visit` with every record of one segment. */
export function eachOfSegment(table: Table, segment: number, visit: (p: number) => void): void {
  const { segments } = table;
  for (let k = segments.place(segment, 0); k >= 0; k = segments.place(segment, k + 1)) {
    visit(segments.recordAt(segment, k));
  }
}

/**
 * State of an expiry scan: the next hash and the remaining visits. `earliest` is a lower bound, in
 * seconds, on the expiry of the records it passed without collecting.
 */
export type DueWalk = {
  hash: number;
  visits: number;
  earliest: number;
  /**
   * A bit mask of the record kinds that may hold expiring data without having a TTL. Default: all.
   */
  timedKinds?: number;
};

const candidates = new Int32Array(CAPACITY[LAST_CODE]!);

/**
 * Puts the records of a segment that may be due into `candidates`, and returns how many. Their
 * headers are read in a loop of their own, so that the cache misses overlap.
 */
function takeCandidates({ segments }: Table, segment: number, walk: DueWalk): number {
  const { timedKinds = -1 } = walk;
  let all = 0;
  for (let k = segments.place(segment, 0); k >= 0; k = segments.place(segment, k + 1))
    candidates[all++] = segments.recordAt(segment, k);
  walk.visits -= all;
  let count = 0;
  for (let k = 0; k < all; k++) {
    const head = segments.headOf(candidates[k]!);
    if (((head & FLAG_EXPIRY) | ((timedKinds >>> (head & TYPE_MASK)) & 1)) !== 0)
      candidates[count++] = candidates[k]!;
  }
  return count;
}

/** The earliest expiry of a table with one segment, which is most tables; 0 for any other. */
export function earliestOfSmall({ segments }: Table, root: number): number {
  if (root === 0) return 0;
  const header = segments.headOf(root);
  return header < 0 || (header & OVERFLOW) !== 0 ? 0 : segments.earliest(root);
}

/**
 * Collects records due by `nowSeconds` into `found` and returns the count. It runs from the walk's
 * hash until `found` is full or the visits run out; each segment and record costs one. It skips
 * segments with nothing due, and refreshes the earliest expiry of the others. If `found` fills up,
 * the next call rescans from that point.
 */
export function dueRecords(
  table: Table,
  root: number,
  walk: DueWalk,
  nowSeconds: number,
  expirySecondsOf: (p: number) => number,
  found: Int32Array,
): number {
  const { segments } = table;
  const before = walk.visits;
  let n = 0;
  const poll = (segment: number): void => {
    walk.visits--;
    if (n === found.length) return;
    if (segments.earliest(segment) >>> 0 > nowSeconds) {
      walk.earliest = earlier(walk.earliest, segments.earliest(segment));
      return;
    }
    let earliest = NO_EXPIRY;
    const count = takeCandidates(table, segment, walk);
    for (let k = 0; k < count; k++) {
      const p = candidates[k]!;
      const seconds = expirySecondsOf(p);
      if (seconds === NO_EXPIRY) continue;
      if (seconds >>> 0 > nowSeconds) walk.earliest = earlier(walk.earliest, seconds);
      else if (n < found.length) found[n++] = p;
      earliest = earlier(earliest, seconds);
    }
    const was = segments.earliest(segment);
    if (was >>> 0 < nowSeconds && earliest !== was) segments.work.wasOverdue = true;
    segments.setEarliest(segment, earliest);
  };
  while (walk.hash < HASH_END && walk.visits > 0) {
    const first = segmentOf(segments.heap.i32, root, walk.hash | 0);
    const span = SPANS[depthIn(segments.headOf(first))]!;
    eachOfChain(segments, first, poll);
    if (n === found.length) break;
    walk.hash = (Math.floor(walk.hash / span) + 1) * span;
  }
  segments.work.visited(before - walk.visits);
  return n;
}

/**
 * Takes up to `limit` records out of a discarded table, passing each to `release`, and frees what
 * becomes empty. Returns how many; fewer than `limit` at the end, when the root is 0.
 */
export function dismantle(
  table: Table,
  shard: number,
  cells: Int32Array,
  cell: number,
  limit: number,
  release: (p: number) => void,
): number {
  const { segments } = table;
  let done = 0;
  while (done < limit && cells[cell] !== 0) {
    const root = cells[cell]!;
    if (segments.headOf(root) < 0) {
      done += dismantleDirectory(segments, shard, cells, cell, limit - done, release);
      continue;
    }
    done += emptySegment(segments, root, limit - done, release);
    const head = segments.headOf(root);
    if ((head & COUNT_MASK) !== 0) continue;
    cells[cell] = head & OVERFLOW ? segments.nextOf(root) : 0;
    segments.heap.free(shard, root);
  }
  return done;
}

function dismantleDirectory(
  segments: Segments,
  shard: number,
  cells: Int32Array,
  cell: number,
  limit: number,
  release: (p: number) => void,
): number {
  const root = cells[cell]!;
  const m = segments.heap.i32[root >>> CHUNK_SHIFT]!;
  const at = (root & UNIT_MASK) << 1;
  const depth = depthIn(m[at]!);
  const children = at + DIRECTORY_HEADER_WORDS;
  if (m[at + D_COUNT]! >= 0) {
    m[at + D_COUNT] = -1;
    m[at + D_FULL_DEPTH] = 0;
  }
  let i = m[at + D_FULL_DEPTH]!;
  let done = 0;
  while (i < 1 << depth && done < limit) {
    const segment = m[children + i]!;
    done += emptySegment(segments, segment, limit - done, release);
    const head = segments.headOf(segment);
    if (head & COUNT_MASK) continue;
    if (head & OVERFLOW) m[children + i] = segments.nextOf(segment);
    else i += 1 << (depth - depthIn(head));
    segments.heap.free(shard, segment);
  }
  m[at + D_FULL_DEPTH] = i;
  if (i >= 1 << depth) {
    cells[cell] = 0;
    segments.heap.free(shard, root);
  }
  return done;
}

/** Releases up to `limit` records of a segment, the last ones first. */
function emptySegment(
  segments: Segments,
  segment: number,
  limit: number,
  release: (p: number) => void,
): number {
  const m = segments.heap.i32[segment >>> CHUNK_SHIFT]!;
  const u8 = segments.heap.u8[segment >>> CHUNK_SHIFT]!;
  const at = (segment & UNIT_MASK) << 1;
  const head = m[at]!;
  const code = (head >>> CODE_SHIFT) & CODE_MASK;
  const tags = (at + 2 + CAPACITY[code]!) << 2;
  let left = head & COUNT_MASK;
  let done = 0;
  for (let k = (code < FIRST_PROBED ? left : CAPACITY[code]!) - 1; left > 0; k--) {
    if (done === limit) break;
    if (code >= FIRST_PROBED && u8[tags + k]! <= REMOVED) continue;
    release(m[at + 2 + k]!);
    u8[tags + k] = EMPTY;
    left--;
    done++;
  }
  m[at] = (head & ~COUNT_MASK) | left;
  return done;
}

export type SegmentInfo = {
  count: number;
  taken: number;
  capacity: number;
  expires: number;
  depth: number;
  /** Seconds after the store's base, as an unsigned 32-bit number. */
  earliest: number;
};

/** A segment's header fields and its number of occupied buckets, for checks. */
export function segmentInfo(table: Table, segment: number): SegmentInfo {
  const { segments } = table;
  const head = segments.headOf(segment);
  let taken = 0;
  eachOfSegment(table, segment, () => taken++);
  return {
    count: head & COUNT_MASK,
    taken,
    capacity: CAPACITY[(head >>> CODE_SHIFT) & CODE_MASK]!,
    expires: (head >>> EXPIRES_SHIFT) & COUNT_MASK,
    depth: depthIn(head),
    earliest: segments.earliest(segment),
  };
}

/** Depth of a table's directory, 0 if it has none. */
export function depthOf(table: Table, root: number): number {
  const head = table.segments.headOf(root);
  return head < 0 ? depthIn(head) : 0;
}
