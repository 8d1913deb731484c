/**
 * Small sorted sets: entries in the key's own record, in the layout ZSET_PACK of
 * structures/record.ts.
 *
 * A member is identified by its `place`: the offset of its entry in the value area. Its score is
 * after it.
 *
 * An operation that runs out of memory returns 0 and changes nothing. The caller ensures that a
 * value stays within SMALL_BYTES_MAX.
 */
import type { Args } from "../../base/args.ts";
import { compareBytes, copyBytes, moveBytes } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { SMALL_BYTES_MAX } from "../../keyspace/values/thresholds.ts";
import { Entry, EntryText, entryBefore, entryEnd } from "../../structures/entry.ts";
import { ZSET_PACK } from "../../structures/record.ts";
import { Member } from "../set/member.ts";
import type { Bound } from "./bound.ts";
import { encodeScore, readScore, type ScoredMembers } from "./score.ts";

/** Offset of the first member, after the number of members. */
export const FIRST_PLACE = 2;

/**
 * A search checks every STRIDE-th member, then those in between. Parsing one text score costs as
 * much as skipping dozens of entries.
 */
const STRIDE = 8;

const text = new EntryText();
const moved = new Member();
const entry = new Entry();
/** Entries are staged here, because the destination record may also be their source. */
const stage = new Uint8Array(SMALL_BYTES_MAX);
const stageView = new DataView(stage.buffer);

export function packedCount(db: Database, p: number): number {
  return db.viewOf(p).getUint16(db.valueAt(p), true);
}

function setCount(db: Database, p: number, count: number): void {
  db.viewOf(p).setUint16(db.valueAt(p), count, true);
}

/** Offset of the member with this name, 0 if there is none. */
export function findPacked(db: Database, p: number, name: Entry): number {
  const start = db.valueAt(p);
  const end = start + db.valueLength(p);
  const at = name.find(db.bytesOf(p), db.viewOf(p), start + FIRST_PLACE, end, 2);
  return at < 0 ? 0 : at - start;
}

export function packedScore(db: Database, p: number, place: number): number {
  const u8 = db.bytesOf(p);
  return readScore(u8, entryEnd(u8, db.valueAt(p) + place));
}

/** Offset of the next member, or the end. */
export function packedNext(db: Database, p: number, place: number): number {
  const u8 = db.bytesOf(p);
  const start = db.valueAt(p);
  return entryEnd(u8, entryEnd(u8, start + place)) - start;
}

/** Offset of the previous member, which must exist. */
export function packedPrevious(db: Database, p: number, place: number): number {
  const u8 = db.bytesOf(p);
  const start = db.valueAt(p);
  return entryBefore(u8, entryBefore(u8, start + place)) - start;
}

/** Offset of the member with this index, or the end. */
export function packedPlace(db: Database, p: number, index: number): number {
  const count = packedCount(db, p);
  if (2 * index > count) {
    let place = db.valueLength(p);
    for (let i = count; i > index; i--) place = packedPrevious(db, p, place);
    return place;
  }
  let place = FIRST_PLACE;
  for (let i = 0; i < index; i++) place = packedNext(db, p, place);
  return place;
}

export function indexOfPacked(db: Database, p: number, place: number): number {
  let index = 0;
  for (let at = FIRST_PLACE; at < place; at = packedNext(db, p, at)) index++;
  return index;
}

/** Set by `seekPacked`: the index and offset of the first member after the bound. */
export const after = { index: 0, place: 0 };

export function seekPacked(db: Database, p: number, bound: Bound): void {
  const end = db.valueLength(p);
  let place = FIRST_PLACE;
  let index = 0;
  for (;;) {
    let next = place;
    for (let i = 0; i < STRIDE && next < end; i++) next = packedNext(db, p, next);
    if (next === end || !isInFront(db, p, next, bound)) break;
    place = next;
    index += STRIDE;
  }
  while (place < end && isInFront(db, p, place, bound)) {
    place = packedNext(db, p, place);
    index++;
  }
  after.index = index;
  after.place = place;
}

function isInFront(db: Database, p: number, place: number, bound: Bound): boolean {
  if (!Number.isNaN(bound.score)) {
    const score = packedScore(db, p, place);
    if (score !== bound.score) return score < bound.score;
  }
  const { name } = bound;
  if (name === null) return bound.isAfter;
  text.read(db.bytesOf(p), db.viewOf(p), db.valueAt(p) + place);
  const { source, start, end } = name;
  const order = compareBytes(text.source, text.start, text.end, source, start, end);
  return order === 0 ? bound.isAfter : order < 0;
}

/** Creates a sorted set with one member at a new key. Returns the record. */
export function createPacked(
  db: Database,
  args: Args,
  key: number,
  name: Entry,
  score: Entry,
): number {
  const length = FIRST_PLACE + name.length + score.length;
  const p = db.writer.write(args, key, 0, ZSET_PACK, length, NO_EXPIRY_MS);
  if (p === 0) return 0;
  setCount(db, p, 1);
  writePair(db, p, FIRST_PLACE, name, score);
  return p;
}

function writePair(db: Database, p: number, place: number, name: Entry, score: Entry): void {
  const u8 = db.bytesOf(p);
  const view = db.viewOf(p);
  score.write(u8, view, name.write(u8, view, db.valueAt(p) + place));
}

/**
 * Inserts a member and score at the position that `seekPacked` found. `from` is the member's old
 * offset, or 0 if it is new. Returns the record.
 */
export function putPacked(
  db: Database,
  args: Args,
  key: number,
  p: number,
  from: number,
  name: Entry,
  score: Entry,
): number {
  const to = after.place;
  const hole = from === 0 ? to : from;
  const removed = from === 0 ? 0 : packedNext(db, p, from) - from;
  const length = name.length + score.length;
  const q = removed === length ? p : db.writer.splice(args, key, p, hole, removed, length);
  if (q === 0) return 0;
  const u8 = db.bytesOf(q);
  const view = db.viewOf(q);
  const start = db.valueAt(q);
  let place = to;
  if (to > hole) {
    // Shift the entries between the old and new offsets towards the front.
    place = to - removed;
    moveBytes(u8, view, start + hole, start + hole + length, place - hole);
  } else {
    moveBytes(u8, view, start + to + length, start + to, hole - to);
  }
  db.store.heap.work.copied(Math.abs(place - hole));
  writePair(db, q, place, name, score);
  if (from === 0) setCount(db, q, packedCount(db, q) + 1);
  return q;
}

/** Writes the value area of a small sorted set of these members, in order. Returns its length. */
export function packMembers(u8: Uint8Array, view: DataView, members: ScoredMembers): number {
  let count = 0;
  let at = FIRST_PLACE;
  for (; members.next(moved); count++) {
    moved.encode(entry);
    at = entry.write(u8, view, at);
    encodeScore(members.score(), entry);
    at = entry.write(u8, view, at);
  }
  view.setUint16(0, count, true);
  return at;
}

/** Writes a small sorted set of these members, in order. Returns the record. */
export function writePacked(
  db: Database,
  args: Args,
  key: number,
  old: number,
  members: ScoredMembers,
  expiryMs: number,
): number {
  const length = packMembers(stage, stageView, members);
  const p = db.writer.write(args, key, old, ZSET_PACK, length, expiryMs);
  if (p === 0) return 0;
  copyBytes(db.bytesOf(p), db.viewOf(p), db.valueAt(p), stage, stageView, 0, length);
  return p;
}

/** Removes `count` members starting at an offset. At least one must remain. Returns the record. */
export function removePacked(
  db: Database,
  args: Args,
  key: number,
  p: number,
  place: number,
  count: number,
): number {
  let end = place;
  for (let i = 0; i < count; i++) end = packedNext(db, p, end);
  const q = db.writer.splice(args, key, p, place, end - place, 0);
  setCount(db, q, packedCount(db, q) - count);
  return q;
}
