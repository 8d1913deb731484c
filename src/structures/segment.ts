/**
 * Segments: where the hash table keeps its entries, a pointer to a record and a tag each.
 *
 *   u32 word: count (10 bits), capacity code (4), expiring entries (10), depth (5), overflow (1)
 *   u32 earliest expiry, in Unix seconds; all ones = none
 *   u32 pointer[capacity], u8 tag[capacity]
 *   with overflow: u32 pointer to the next segment at OVERFLOW_WORD
 *
 * Up to DENSE_MAX entries a segment is dense: entries have no order, may fill it, and their tags
 * are scanned. Above it is open addressing with linear probing. A tag is 8 bits of the hash,
 * 2..255; 0 marks an empty bucket and 1 a tombstone. Entries do not store their hash, so moving one
 * to a probed segment rehashes its key.
 */
import { halfSipHash13 } from "../base/siphash.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, H_HASH_KEY_0, H_HASH_KEY_1, UNIT_MASK } from "../memory/layout.ts";
import type { Work } from "../memory/work.ts";
import type { ExpiryMarks } from "./expiry-marks.ts";
import { FLAG_EXPIRY, FLAG_LONG, formOffset, HEADER_BYTES, keyOffset } from "./record.ts";

/** Capacities are closest together near 70, the typical slot size with a million keys. */
const CAPACITIES = [4, 6, 9, 12, 16, 24, 34, 48, 62, 76, 100, 140, 203, 270, 408, 512];
export const CAPACITY: Int32Array = new Int32Array(CAPACITIES);
export const LAST_CODE: number = CAPACITIES.length - 1;
/** Capacity code from which a segment is probed and not scanned. */
export const FIRST_PROBED = 5;
export const DENSE_MAX = 16;
/**
 * Probed segments up to this capacity fill to 90%, since scanning all their tags for an absent key
 * costs less than a cache miss. Larger ones fill to 80%.
 */
const TIGHT_MAX = 203;
/** Entries at which a segment of each code is full. */
export const FULL_AT: Int32Array = new Int32Array(
  CAPACITIES.map((n) => (n <= DENSE_MAX ? n : Math.floor(n * (n <= TIGHT_MAX ? 0.91 : 0.8)))),
);
const SEGMENT_UNITS = new Int32Array(CAPACITIES.map((n) => (8 + 5 * n + 7) >>> 3));
/** Only segments of the largest capacity have this word, after their tags. */
export const OVERFLOW_WORD = 680;
SEGMENT_UNITS[LAST_CODE] = 341;
/** Maximum entries of one segment. */
export const FULL: number = FULL_AT[LAST_CODE]!;

export const COUNT_MASK = 1023;
export const CODE_SHIFT = 10;
export const CODE_MASK = 15;
export const EXPIRES_SHIFT = 14;
export const EXPIRES_ONE: number = 1 << EXPIRES_SHIFT;
export const DEPTH_SHIFT = 24;
export const DEPTH_MASK = 31;
export const OVERFLOW: number = 1 << 29;

export const EMPTY = 0;
export const REMOVED = 1;
/** The expiry, in seconds, of an entry without a TTL. */
export const NO_EXPIRY = -1;
/**
 * A segment is rebuilt when a removal leaves a run of this many non-empty buckets and an eighth of
 * all buckets are tombstones. Otherwise a failed lookup would probe them all.
 */
const LONG_RUN = 32;
const REMOVED_SHIFT = 3;
const LINE_BYTES = 64;

/** Per-thread operations on the segments of all tables. */
export class Segments {
  readonly work: Work;
  readonly heap: Heap;
  /** What `collect` found. */
  readonly hashes: Int32Array = new Int32Array(512);
  readonly records: Int32Array = new Int32Array(512);
  /** The result of `warm`, without which the compiler would drop its loads. */
  seen = 0;
  /** Set while keys with a TTL are sampled for eviction. */
  marks: ExpiryMarks | null = null;
  private readonly i32: Int32Array[];
  private readonly u8: Uint8Array[];
  private readonly key0: number;
  private readonly key1: number;

  constructor(heap: Heap) {
    this.heap = heap;
    this.work = heap.work;
    this.i32 = heap.i32;
    this.u8 = heap.u8;
    this.key0 = heap.control[H_HASH_KEY_0]!;
    this.key1 = heap.control[H_HASH_KEY_1]!;
  }

  hash(view: DataView, start: number, end: number): number {
    return halfSipHash13(this.key0, this.key1, view, start, end) | 0;
  }

  /** Hash of a record's key. */
  hashOf(p: number): number {
    const kind = this.headOf(p);
    const start = ((p & UNIT_MASK) << 3) + keyOffset(kind);
    const view = this.heap.view[p >>> CHUNK_SHIFT]!;
    return this.hash(view, start, start + this.keyLength(p, kind));
  }

  /** Length of the key of a record with this first word. */
  keyLength(p: number, word: number): number {
    if ((word & FLAG_LONG) === 0) return (word >>> 8) & 0xff;
    const at = ((p & UNIT_MASK) << 3) + formOffset(word);
    return this.heap.view[p >>> CHUNK_SHIFT]!.getUint32(at, true);
  }

  /** Bytes of a record's key and value. */
  recordBytes(p: number): number {
    const word = this.headOf(p);
    if ((word & FLAG_LONG) === 0) return ((word >>> 8) & 0xff) + (word >>> 16);
    const at = ((p & UNIT_MASK) << 3) + formOffset(word);
    return this.keyLength(p, word) + this.heap.view[p >>> CHUNK_SHIFT]!.getUint32(at + 4, true);
  }

  /** First word of a segment, of a directory or of a record. */
  headOf(p: number): number {
    return this.i32[p >>> CHUNK_SHIFT]![(p & UNIT_MASK) << 1]!;
  }

  /** The next segment of an overflow chain, which must exist. */
  nextOf(segment: number): number {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    return m[((segment & UNIT_MASK) << 1) + OVERFLOW_WORD]!;
  }

  lastOfChain(segment: number): number {
    let last = segment;
    while ((this.headOf(last) & OVERFLOW) !== 0) last = this.nextOf(last);
    return last;
  }

  earliest(segment: number): number {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    return m[((segment & UNIT_MASK) << 1) + 1]!;
  }

  setEarliest(segment: number, seconds: number): void {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    m[((segment & UNIT_MASK) << 1) + 1] = seconds;
  }

  /** Increments the segment's depth: its hashes now share one more bit. */
  deepened(segment: number): void {
    const m = this.heap.i32[segment >>> CHUNK_SHIFT]!;
    m[(segment & UNIT_MASK) << 1] = this.headOf(segment) + (1 << DEPTH_SHIFT);
  }

  /** A segment without entries, 0 if out of memory. */
  make(shard: number, code: number, depth: number): number {
    const segment = this.heap.alloc(shard, SEGMENT_UNITS[code]!);
    if (segment === 0) return 0;
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    const at = (segment & UNIT_MASK) << 1;
    m[at] = (code << CODE_SHIFT) | (depth << DEPTH_SHIFT);
    m[at + 1] = NO_EXPIRY;
    this.clearTags(segment, CAPACITY[code]!);
    return segment;
  }

  private clearTags(segment: number, capacity: number): void {
    const tags = (((segment & UNIT_MASK) << 1) + 2 + capacity) << 2;
    const u8 = this.u8[segment >>> CHUNK_SHIFT]!;
    for (let k = 0; k < capacity; k++) u8[tags + k] = EMPTY;
  }

  /** Writes an entry into a segment that has room. Returns its position. */
  put(segment: number, hash: number, p: number, expirySeconds: number): number {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    const u8 = this.u8[segment >>> CHUNK_SHIFT]!;
    const at = (segment & UNIT_MASK) << 1;
    const head = m[at]!;
    const code = (head >>> CODE_SHIFT) & CODE_MASK;
    const capacity = CAPACITY[code]!;
    const tags = (at + 2 + capacity) << 2;
    let k = head & COUNT_MASK;
    if (code >= FIRST_PROBED) {
      k = homeOf(hash, capacity);
      while (u8[tags + k]! > REMOVED) if (++k === capacity) k = 0;
    }
    m[at + 2 + k] = p;
    u8[tags + k] = tagOf(hash);
    if (expirySeconds === NO_EXPIRY) {
      m[at] = head + 1;
    } else {
      m[at] = head + 1 + EXPIRES_ONE;
      m[at + 1] = earlier(m[at + 1]!, expirySeconds);
      this.marks?.add(p);
    }
    return k;
  }

  /** Puts an entry into another segment and counts its expiry from the record. */
  putAgain(segment: number, hash: number, p: number): void {
    this.put(segment, hash, p, NO_EXPIRY);
    if ((this.headOf(p) & FLAG_EXPIRY) === 0) return;
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    const at = (segment & UNIT_MASK) << 1;
    m[at] = m[at]! + EXPIRES_ONE;
  }

  /** Removes the entry at `position`. Returns the remaining count. */
  take(segment: number, position: number, expires: boolean): number {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    const u8 = this.u8[segment >>> CHUNK_SHIFT]!;
    const at = (segment & UNIT_MASK) << 1;
    const head = m[at]!;
    const code = (head >>> CODE_SHIFT) & CODE_MASK;
    const capacity = CAPACITY[code]!;
    const tags = (at + 2 + capacity) << 2;
    const last = (head & COUNT_MASK) - 1;
    m[at] = head - 1 - (expires ? EXPIRES_ONE : 0);
    if (code < FIRST_PROBED) {
      m[at + 2 + position] = m[at + 2 + last]!;
      u8[tags + position] = u8[tags + last]!;
    } else if (clearPlace(u8, tags, position, capacity)) {
      this.rebuild(segment);
    }
    return last;
  }

  /** Rehashes a probed segment to clear its tombstones. */
  private rebuild(segment: number): void {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    const at = (segment & UNIT_MASK) << 1;
    const head = m[at]!;
    const count = this.collect(segment);
    this.work.moved(count);
    this.clearTags(segment, CAPACITY[(head >>> CODE_SHIFT) & CODE_MASK]!);
    m[at] = head & ~COUNT_MASK;
    for (let k = 0; k < count; k++) {
      this.put(segment, this.hashes[k]!, this.records[k]!, NO_EXPIRY);
    }
  }

  /** Copies all entries into a segment that has room, with their expiries. */
  copy(from: number, to: number): void {
    const head = this.headOf(from);
    const m = this.i32[from >>> CHUNK_SHIFT]!;
    const n = this.i32[to >>> CHUNK_SHIFT]!;
    const at = (from & UNIT_MASK) << 1;
    const nAt = (to & UNIT_MASK) << 1;
    const code = (head >>> CODE_SHIFT) & CODE_MASK;
    const isDense = ((n[nAt]! >>> CODE_SHIFT) & CODE_MASK) < FIRST_PROBED;
    const tags = (at + 2 + CAPACITY[code]!) << 2;
    const u8 = this.u8[from >>> CHUNK_SHIFT]!;
    let left = head & COUNT_MASK;
    this.work.moved(left);
    if (!isDense) this.warm(this.records, this.list(from, this.records));
    for (let k = 0; left > 0; k++) {
      if (code >= FIRST_PROBED && u8[tags + k]! <= REMOVED) continue;
      const p = m[at + 2 + k]!;
      if (isDense) this.append(to, p, u8[tags + k]!);
      else this.put(to, this.hashOf(p), p, NO_EXPIRY);
      left--;
    }
    n[nAt] = n[nAt]! + (head & (COUNT_MASK << EXPIRES_SHIFT));
    n[nAt + 1] = earlier(n[nAt + 1]!, m[at + 1]!);
  }

  /** Adds an entry to a dense segment, which needs only the tag and not the full hash. */
  private append(segment: number, p: number, tag: number): void {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    const at = (segment & UNIT_MASK) << 1;
    const head = m[at]!;
    const k = head & COUNT_MASK;
    const capacity = CAPACITY[(head >>> CODE_SHIFT) & CODE_MASK]!;
    m[at + 2 + k] = p;
    this.u8[segment >>> CHUNK_SHIFT]![((at + 2 + capacity) << 2) + k] = tag;
    m[at] = head + 1;
  }

  /**
   * Puts the hashes and records of one segment, in no order, into `hashes` and `records`. Returns
   * how many.
   */
  collect(segment: number): number {
    const { hashes, records } = this;
    const count = this.list(segment, records);
    this.warm(records, count);
    for (let k = 0; k < count; k++) hashes[k] = this.hashOf(records[k]!);
    return count;
  }

  /** Reads the first word of some records, in loads whose cache misses overlap. */
  warm(records: Int32Array, count: number): void {
    let seen = 0;
    for (let k = 0; k < count; k++) seen ^= this.headOf(records[k]!);
    this.seen = seen;
  }

  /** Like `warm`, for the next two cache lines of records that will be read to their end. */
  warmRest(records: Int32Array, count: number): void {
    let seen = 0;
    for (let k = 0; k < count; k++) {
      const p = records[k]!;
      const u8 = this.u8[p >>> CHUNK_SHIFT]!;
      const at = (p & UNIT_MASK) << 3;
      const last = HEADER_BYTES + this.recordBytes(p) - 1;
      seen ^= u8[at + Math.min(last, LINE_BYTES)]! ^ u8[at + Math.min(last, 2 * LINE_BYTES)]!;
    }
    this.seen = seen;
  }

  /** Copies the records of one segment, in no order, to the front of `into`. Returns how many. */
  list(segment: number, into: Int32Array): number {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    const at = (segment & UNIT_MASK) << 1;
    const head = m[at]!;
    const count = head & COUNT_MASK;
    const code = (head >>> CODE_SHIFT) & CODE_MASK;
    if (code < FIRST_PROBED) {
      for (let k = 0; k < count; k++) into[k] = m[at + 2 + k]!;
      return count;
    }
    const u8 = this.u8[segment >>> CHUNK_SHIFT]!;
    const tags = (at + 2 + CAPACITY[code]!) << 2;
    for (let k = 0, n = 0; n < count; k++) {
      if (u8[tags + k]! > REMOVED) into[n++] = m[at + 2 + k]!;
    }
    return count;
  }

  /** The first occupied position at or after `from`, or -1. */
  place(segment: number, from: number): number {
    const head = this.headOf(segment);
    const code = (head >>> CODE_SHIFT) & CODE_MASK;
    if (code < FIRST_PROBED) return from < (head & COUNT_MASK) ? from : -1;
    const capacity = CAPACITY[code]!;
    const tags = (((segment & UNIT_MASK) << 1) + 2 + capacity) << 2;
    const u8 = this.u8[segment >>> CHUNK_SHIFT]!;
    let k = from;
    while (k < capacity && u8[tags + k]! <= REMOVED) k++;
    return k < capacity ? k : -1;
  }

  isTaken(segment: number, place: number): boolean {
    const head = this.headOf(segment);
    const code = (head >>> CODE_SHIFT) & CODE_MASK;
    if (code < FIRST_PROBED) return place < (head & COUNT_MASK);
    const tags = (((segment & UNIT_MASK) << 1) + 2 + CAPACITY[code]!) << 2;
    return this.u8[segment >>> CHUNK_SHIFT]![tags + place]! > REMOVED;
  }

  recordAt(segment: number, place: number): number {
    const m = this.i32[segment >>> CHUNK_SHIFT]!;
    return m[((segment & UNIT_MASK) << 1) + 2 + place]!;
  }
}

/**
 * Leaves a tombstone, or an empty bucket if no probe continues past it. True if the segment has
 * enough tombstones to need a rebuild.
 */
function clearPlace(u8: Uint8Array, tags: number, position: number, capacity: number): boolean {
  let k = position + 1 === capacity ? 0 : position + 1;
  if (u8[tags + k] === EMPTY) {
    k = position;
    u8[tags + k] = EMPTY;
    for (let n = 1; n < capacity; n++) {
      k = k === 0 ? capacity - 1 : k - 1;
      if (u8[tags + k] !== REMOVED) return false;
      u8[tags + k] = EMPTY;
    }
    return false;
  }
  u8[tags + position] = REMOVED;
  const longest = Math.min(LONG_RUN, capacity);
  for (let run = 1; run < longest; run++) {
    if (u8[tags + k] === EMPTY) return false;
    if (++k === capacity) k = 0;
  }
  let removed = 0;
  for (k = 0; k < capacity; k++) if (u8[tags + k] === REMOVED) removed++;
  return removed > capacity >> REMOVED_SHIFT;
}

/** Code of the smallest capacity that holds `count` entries. */
export function codeFor(count: number): number {
  let code = 0;
  while (code < LAST_CODE && FULL_AT[code]! < count) code++;
  return code;
}

export function tagOf(hash: number): number {
  const tag = hash & 0xff;
  return tag < 2 ? tag + 128 : tag;
}

/** A hash's home bucket. It uses the low bits, since the high bits chose the segment. */
export function homeOf(hash: number, capacity: number): number {
  return ((Math.imul(hash, 0x9e3779b1) >>> 16) * capacity) >>> 16;
}

/** The earlier of two expiries in seconds. */
export function earlier(a: number, b: number): number {
  return a >>> 0 < b >>> 0 ? a : b;
}
