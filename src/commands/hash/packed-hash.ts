/**
 * Small hashes: entries in the key's own record, in the layouts HASH_PACK and HASH_PACK_TIMED of
 * structures/record.ts.
 *
 * A field is identified by its `place`: the offset of its value's entry in the value area. Its name
 * comes just before, and its expiry just after the value. The key is argument KEY of the request.
 *
 * An operation that runs out of memory returns 0 and changes nothing. The caller ensures that a
 * value stays within SMALL_BYTES_MAX.
 */
import type { Args } from "../../base/args.ts";
import { copyBytes, copyLong, moveBytes } from "../../base/bytes.ts";
import { fromNumber, int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY, NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { SMALL_BYTES_MAX } from "../../keyspace/values/thresholds.ts";
import {
  ENTRY_EXTRA_BYTES,
  Entry,
  entryBefore,
  entryEnd,
  entryInteger,
} from "../../structures/entry.ts";
import { HASH_PACK, HASH_PACK_TIMED } from "../../structures/record.ts";

export const KEY = 1;
/** The first field's name is after the number of fields. */
export const FIRST_ENTRY = 2;

const NO_TIME_BYTES = 2;
/** Maximum size of a field's expiry entry. */
export const TIME_BYTES_MAX = 10;

/** Scratch buffer for moving bytes within a hash. */
const stage = new Uint8Array(SMALL_BYTES_MAX);
const stageView = new DataView(stage.buffer);
/** A Bloom filter of field names, which avoids most duplicate searches in long requests. */
const seenNames = new Int32Array(1024);
const UNFILTERED_FIELDS = 16;
const argument = new Entry();
/** No record: see `createFromArguments`. */
export const NOT_PACKED = -1;
/** A field's expiry in Unix ms, or 0. */
const time = new Entry();

function isTimed(db: Database, p: number): boolean {
  return db.kindOf(p) === HASH_PACK_TIMED;
}

export function packedCount(db: Database, p: number): number {
  return db.viewOf(p).getUint16(db.valueAt(p), true);
}

function setCount(db: Database, p: number, count: number): void {
  db.viewOf(p).setUint16(db.valueAt(p), count, true);
}

/**
 * The `place` of the field with this name, 0 if there is none. The search begins after the field at
 * `previous` unless that is 0, since requests tend to name fields in their stored order.
 */
export function findPacked(db: Database, p: number, name: Entry, previous: number): number {
  const start = db.valueAt(p);
  const end = start + db.valueLength(p);
  const stride = isTimed(db, p) ? 3 : 2;
  const first = start + FIRST_ENTRY;
  // A write may have reordered fields that have TTLs.
  const from = previous === 0 || isTimed(db, p) ? first : start + packedEnd(db, p, previous);
  let at = name.find(db.bytesOf(p), db.viewOf(p), from, end, stride);
  if (at < 0 && from > first) at = name.find(db.bytesOf(p), db.viewOf(p), first, from, stride);
  return at < 0 ? 0 : at + name.length - start;
}

/** The `place` of the field whose name begins at offset `at`, 0 at the end. */
export function packedPlace(db: Database, p: number, at: number): number {
  if (at >= db.valueLength(p)) return 0;
  const start = db.valueAt(p);
  return entryEnd(db.bytesOf(p), start + at) - start;
}

/** Offset after the field at `place`. */
export function packedEnd(db: Database, p: number, place: number): number {
  const u8 = db.bytesOf(p);
  const start = db.valueAt(p);
  const end = entryEnd(u8, start + place);
  return (isTimed(db, p) ? entryEnd(u8, end) : end) - start;
}

/** Offset of the name of the field at `place`. */
export function packedName(db: Database, p: number, place: number): number {
  const start = db.valueAt(p);
  return entryBefore(db.bytesOf(p), start + place) - start;
}

/** Unix milliseconds at which the field at `place` expires, 0 if never. */
export function packedTime(db: Database, p: number, place: number): number {
  if (!isTimed(db, p)) return 0;
  const u8 = db.bytesOf(p);
  entryInteger(u8, entryEnd(u8, db.valueAt(p) + place));
  return int64ToNumber(int64.hi, int64.lo);
}

/** Creates a hash at a new key, with one field that expires at `ms` (0: never). */
export function createPacked(
  db: Database,
  args: Args,
  name: Entry,
  value: Entry,
  ms: number,
): number {
  const kind = ms === 0 ? HASH_PACK : HASH_PACK_TIMED;
  const timeBytes = ms === 0 ? 0 : encodeTime(ms);
  const length = FIRST_ENTRY + name.length + value.length + timeBytes;
  const p = db.writer.write(args, KEY, 0, kind, length, NO_EXPIRY_MS);
  if (p === 0) return 0;
  setCount(db, p, 1);
  writeEntry(db, p, FIRST_ENTRY, name);
  writeValue(db, p, FIRST_ENTRY + name.length, value);
  return p;
}

/**
 * Creates a hash at a new key from the pairs in arguments `first` onward, each limited to `longest`
 * bytes. Returns the record, 0 if out of memory, or NOT_PACKED if they do not fit or a field
 * repeats. On failure nothing changes.
 */
export function createFromArguments(
  db: Database,
  args: Args,
  first: number,
  longest: number,
): number {
  const isFiltered = args.count - first > 2 * UNFILTERED_FIELDS;
  if (isFiltered) seenNames.fill(0);
  let length = FIRST_ENTRY;
  for (let i = first; i < args.count; i++) {
    const bytes = args.length(i);
    if (bytes > longest || length + bytes + ENTRY_EXTRA_BYTES > SMALL_BYTES_MAX) return NOT_PACKED;
    const start = args.start[i]!;
    argument.encode(args.source(i), args.viewOf(i), start, start + bytes);
    const isName = (i - first) % 2 === 0;
    const mayRepeat =
      isName && (!isFiltered || wasSeen(db.store.table.hash(args.viewOf(i), start, start + bytes)));
    if (mayRepeat && argument.find(stage, stageView, FIRST_ENTRY, length, 2) >= 0)
      return NOT_PACKED;
    length = argument.write(stage, stageView, length);
  }
  const p = db.writer.write(args, KEY, 0, HASH_PACK, length, NO_EXPIRY_MS);
  if (p === 0) return 0;
  setCount(db, p, (args.count - first) / 2);
  const to = db.valueAt(p) + FIRST_ENTRY;
  copyBytes(db.bytesOf(p), db.viewOf(p), to, stage, stageView, FIRST_ENTRY, length - FIRST_ENTRY);
  return p;
}

/** Adds a hash value to `seenNames`. False if it is certainly new. */
function wasSeen(hash: number): boolean {
  const at = (hash >>> 5) & (seenNames.length - 1);
  const bits = seenNames[at]!;
  seenNames[at] = bits | (1 << hash);
  return seenNames[at] === bits;
}

/** Returns the length of its entry. */
function encodeTime(ms: number): number {
  fromNumber(ms);
  time.encodeInteger(int64.hi, int64.lo);
  return time.length;
}

function writeEntry(db: Database, p: number, at: number, entry: Entry): void {
  entry.write(db.bytesOf(p), db.viewOf(p), db.valueAt(p) + at);
}

/** Writes a value, followed in a timed hash by the last encoded expiry. */
function writeValue(db: Database, p: number, at: number, value: Entry): void {
  writeEntry(db, p, at, value);
  if (isTimed(db, p)) writeEntry(db, p, at + value.length, time);
}

/** Adds a new field, with an expiry if the hash is timed. Returns the record. */
export function addPacked(
  db: Database,
  args: Args,
  p: number,
  name: Entry,
  value: Entry,
  ms: number,
): number {
  const end = db.valueLength(p);
  const timeBytes = isTimed(db, p) ? encodeTime(ms) : 0;
  const q = db.writer.splice(args, KEY, p, end, 0, name.length + value.length + timeBytes);
  if (q === 0) return 0;
  writeEntry(db, q, end, name);
  writeValue(db, q, end + name.length, value);
  setCount(db, q, packedCount(db, q) + 1);
  if (ms !== 0) sortIn(db, q, end + name.length, ms);
  return q;
}

/**
 * Replaces the value at `place`, and its expiry if the hash is timed and `newMs` is not negative.
 * As in Redis, setting the same expiry again also reorders the field. Returns the record.
 */
export function replacePacked(
  db: Database,
  args: Args,
  p: number,
  place: number,
  value: Entry,
  newMs: number,
): number {
  const beforeMs = packedTime(db, p, place);
  const ms = newMs < 0 ? beforeMs : newMs;
  const length = packedEnd(db, p, place) - place;
  const newLength = value.length + (isTimed(db, p) ? encodeTime(ms) : 0);
  const q = length === newLength ? p : db.writer.splice(args, KEY, p, place, length, newLength);
  if (q === 0) return 0;
  writeValue(db, q, place, value);
  if (newMs > 0 || ms !== beforeMs) sortIn(db, q, place, ms);
  return q;
}

/** Removes the field at `place`, which must not be the only one. Returns the record. */
export function removePacked(db: Database, args: Args, p: number, place: number): number {
  const from = packedName(db, p, place);
  const q = db.writer.splice(args, KEY, p, from, packedEnd(db, p, place) - from, 0);
  setCount(db, q, packedCount(db, q) - 1);
  return q;
}

/** Removes the leading fields, up to the one at `place`. Returns the record. */
export function removeFirst(
  db: Database,
  args: Args,
  p: number,
  place: number,
  count: number,
): number {
  const bytes = packedEnd(db, p, place) - FIRST_ENTRY;
  const q = db.writer.splice(args, KEY, p, FIRST_ENTRY, bytes, 0);
  setCount(db, q, packedCount(db, q) - count);
  return q;
}

/** True if a field can get a TTL without exceeding the small encoding's size. */
export function fitsTime(db: Database, p: number): boolean {
  const room = SMALL_BYTES_MAX - db.valueLength(p) - TIME_BYTES_MAX;
  return room >= (isTimed(db, p) ? 0 : NO_TIME_BYTES * packedCount(db, p));
}

/** Converts to HASH_PACK_TIMED, with no TTLs set. Returns the record. */
export function makeTimed(db: Database, args: Args, p: number): number {
  const from = db.valueAt(p);
  const u8 = db.bytesOf(p);
  const count = packedCount(db, p);
  let at = from + FIRST_ENTRY;
  let length = FIRST_ENTRY;
  encodeTime(0);
  for (let k = 0; k < count; k++) {
    const end = entryEnd(u8, entryEnd(u8, at));
    copyLong(stage, length, u8, at, end - at);
    length = time.write(stage, stageView, length + end - at);
    at = end;
  }
  const q = db.writer.write(args, KEY, p, HASH_PACK_TIMED, length, KEEP_EXPIRY);
  if (q === 0) return 0;
  setCount(db, q, count);
  const to = db.valueAt(q) + FIRST_ENTRY;
  db.store.heap.work.copied(length);
  copyLong(db.bytesOf(q), to, stage, FIRST_ENTRY, length - FIRST_ENTRY);
  return q;
}

/** Sets the expiry (0: none) of the field at `place`. Returns the record. */
export function setPackedTime(
  db: Database,
  args: Args,
  p: number,
  place: number,
  ms: number,
): number {
  const start = db.valueAt(p);
  const at = entryEnd(db.bytesOf(p), start + place) - start;
  const length = packedEnd(db, p, place) - at;
  const newLength = encodeTime(ms);
  const q = length === newLength ? p : db.writer.splice(args, KEY, p, at, length, newLength);
  if (q === 0) return 0;
  writeEntry(db, q, at, time);
  sortIn(db, q, place, ms);
  return q;
}

/**
 * Moves the field at `place` into expiry order. As in Redis, it goes before the first field with an
 * equal or later expiry, or last if it has no TTL.
 */
function sortIn(db: Database, p: number, place: number, ms: number): void {
  const from = packedName(db, p, place);
  const after = packedEnd(db, p, place);
  const length = after - from;
  const u8 = db.bytesOf(p);
  const view = db.viewOf(p);
  const start = db.valueAt(p);
  const end = db.valueLength(p);
  let to = from;
  if (ms === 0) {
    to = end;
  } else if (from > FIRST_ENTRY && !expiresBefore(u8, timeOfField(u8, start + FIRST_ENTRY), ms)) {
    to = FIRST_ENTRY;
  } else {
    // Search from the old position, since a renewed TTL seldom moves a field far.
    while (to > FIRST_ENTRY && !expiresBefore(u8, entryBefore(u8, start + to), ms))
      to = entryBefore(u8, entryBefore(u8, entryBefore(u8, start + to))) - start;
    if (to === from) to = firstNotBefore(u8, start + after, start + end, ms) - start;
  }
  if (to === from || to === after) return;
  copyBytes(stage, stageView, 0, u8, view, start + from, length);
  db.store.heap.work.copied(Math.abs(to - from));
  if (to < from) {
    moveBytes(u8, view, start + to + length, start + to, from - to);
  } else {
    moveBytes(u8, view, start + from, start + after, to - after);
    to -= length;
  }
  copyLong(u8, start + to, stage, 0, length);
}

/** The expiry entry of the field whose name is at `at`. */
function timeOfField(u8: Uint8Array, at: number): number {
  return entryEnd(u8, entryEnd(u8, at));
}

function expiresBefore(u8: Uint8Array, timeAt: number, ms: number): boolean {
  entryInteger(u8, timeAt);
  const ownMs = int64ToNumber(int64.hi, int64.lo);
  return ownMs !== 0 && ownMs < ms;
}

/** The first field from `from` on that does not expire before `ms`, or `end`. */
function firstNotBefore(u8: Uint8Array, from: number, end: number, ms: number): number {
  for (let at = from; at < end;) {
    const timeAt = timeOfField(u8, at);
    if (!expiresBefore(u8, timeAt, ms)) return at;
    at = entryEnd(u8, timeAt);
  }
  return end;
}
