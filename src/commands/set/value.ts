/**
 * The value of a set, whatever its encoding (see encoding.ts and structures/record.ts).
 *
 * Mutators take the record last found for argument `key`, and return its new address, or 0 if out
 * of memory, with nothing changed.
 */
import type { Args } from "../../base/args.ts";
import { moveBytes } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY, NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import { addElement, removeElement } from "../../keyspace/values/elements.ts";
import { hasDelta, V_COUNT, V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import { WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { Entry, entryEnd } from "../../structures/entry.ts";
import { findInt, intWidth, widenInts, writeInt } from "../../structures/intset.ts";
import { MEMBER, SET, SET_INTS, SET_PACK } from "../../structures/record.ts";
import { writeLarge, writePack } from "./build.ts";
import { firstKind, fitsInts, fitsPack, hasTooMany, kindWithWord } from "./encoding.ts";
import type { Member } from "./member.ts";
import { INTS_AT, PACK_AT, SetMembers } from "./members.ts";

const entry = new Entry();
const members = new SetMembers();

function isSet(db: Database, p: number): boolean {
  const kind = db.kindOf(p);
  return kind >= SET_INTS && kind <= SET;
}

/** True for a set or a missing key. Otherwise replies WRONGTYPE. */
export function isSetOrReply(db: Database, p: number, reply: Reply): boolean {
  if (p === 0 || isSet(db, p)) return true;
  reply.error(WRONGTYPE);
  return false;
}

export function setSize(db: Database, p: number): number {
  const kind = db.kindOf(p);
  if (kind === SET) return valueWord(db.store.heap, db.blockOf(p), V_COUNT);
  const at = db.valueAt(p);
  if (kind === SET_PACK) return db.viewOf(p).getUint16(at, true);
  return (db.valueLength(p) - INTS_AT) / db.bytesOf(p)[at]!;
}

export function hasMember(db: Database, p: number, member: Member): boolean {
  const kind = db.kindOf(p);
  if (kind === SET) return findInTable(db, p, member) !== 0;
  if (kind === SET_PACK) return findInPack(db, p, member) >= 0;
  return member.toInteger() && findInInts(db, p, member) >= 0;
}

/** The element of a large set, 0 if there is none. */
function findInTable(db: Database, p: number, member: Member): number {
  const { elements, heap } = db.store;
  const root = valueWord(heap, db.blockOf(p), V_TABLE);
  member.toText();
  return elements.find(root, member.source, member.view, member.start, member.end);
}

/** Offset of a member in the value area, -1 if it is not there. Leaves its entry in `entry`. */
function findInPack(db: Database, p: number, member: Member): number {
  if (!member.encode(entry)) return -1;
  const start = db.valueAt(p);
  const end = start + db.valueLength(p);
  const at = entry.find(db.bytesOf(p), db.viewOf(p), start + PACK_AT, end, 1);
  return at < 0 ? -1 : at - start;
}

/** Like `findInt`, for a member that is an integer. */
function findInInts(db: Database, p: number, member: Member): number {
  const at = db.valueAt(p);
  const width = db.bytesOf(p)[at]!;
  const count = ((db.valueLength(p) - INTS_AT) / width) | 0;
  return findInt(db.viewOf(p), at + INTS_AT, width, count, member.hi, member.lo);
}

/** Creates a set with one member, encoded for the number of members in the command. */
export function createSet(
  db: Database,
  args: Args,
  key: number,
  member: Member,
  named: number,
): number {
  const kind = firstKind(db.store.thresholds, member, named);
  if (kind === SET) {
    return writeLarge(db, args, key, 0, NO_MEMBERS, member, named, NO_EXPIRY_MS);
  }
  if (kind === SET_PACK) {
    member.encode(entry);
    const p = db.writer.write(args, key, 0, SET_PACK, PACK_AT + entry.length, NO_EXPIRY_MS);
    if (p === 0) return 0;
    const at = db.valueAt(p);
    db.viewOf(p).setUint16(at, 1, true);
    entry.write(db.bytesOf(p), db.viewOf(p), at + PACK_AT);
    return p;
  }
  const width = intWidth(member.hi, member.lo);
  const p = db.writer.write(args, key, 0, SET_INTS, INTS_AT + width, NO_EXPIRY_MS);
  if (p === 0) return 0;
  const at = db.valueAt(p);
  db.viewOf(p).setUint8(at, width);
  writeInt(db.viewOf(p), at + INTS_AT, width, 0, member.hi, member.lo);
  return p;
}

const NO_MEMBERS = { next: (): boolean => false };

/**
 * Converts a small set to a large one early, memory permitting, if the command's members may
 * overflow it.
 */
export function prepareSet(
  db: Database,
  args: Args,
  key: number,
  p: number,
  named: number,
): number {
  if (!hasTooMany(db.store.thresholds, db.kindOf(p), named)) return p;
  const q = enlarge(db, args, key, p, null, named);
  return q === 0 ? p : q;
}

function enlarge(
  db: Database,
  args: Args,
  key: number,
  p: number,
  last: Member | null,
  room: number,
): number {
  members.begin(db, p);
  return writeLarge(db, args, key, p, members, last, room, KEEP_EXPIRY);
}

/** Adds a member unless it is there. */
export function addMember(
  db: Database,
  args: Args,
  key: number,
  p: number,
  member: Member,
): number {
  const kind = db.kindOf(p);
  if (kind === SET) return addToTable(db, args, key, p, member);
  return kind === SET_PACK
    ? addToPack(db, args, key, p, member)
    : addToInts(db, args, key, p, member);
}

function addToTable(db: Database, args: Args, key: number, p: number, member: Member): number {
  return findInTable(db, p, member) !== 0 ? p : addSought(db, args, key, p);
}

/** Like `addMember`, for a large set and the name that its table has just been found to lack. */
export function addSought(db: Database, args: Args, key: number, p: number): number {
  const { store } = db;
  const slot = args.slot[key]!;
  const head = db.blockOf(p);
  const before = store.heap.balance;
  const element = addElement(store, store.shardOf(slot), head, MEMBER, 0);
  db.writer.settle(slot, head, before);
  if (element === 0) return 0;
  if (hasDelta(store.heap, head)) store.kept.deltas.addedElement(head, element);
  return p;
}

function addToPack(db: Database, args: Args, key: number, p: number, member: Member): number {
  if (findInPack(db, p, member) >= 0) return p;
  const count = setSize(db, p);
  const end = db.valueLength(p);
  if (!fitsPack(db.store.thresholds, count, end, member)) {
    return enlarge(db, args, key, p, member, count + 1);
  }
  const q = db.writer.splice(args, key, p, end, 0, entry.length);
  if (q === 0) return 0;
  const at = db.valueAt(q);
  db.viewOf(q).setUint16(at, count + 1, true);
  entry.write(db.bytesOf(q), db.viewOf(q), at + end);
  return q;
}

function addToInts(db: Database, args: Args, key: number, p: number, member: Member): number {
  const { thresholds } = db.store;
  const count = setSize(db, p);
  if (member.toInteger()) {
    const found = findInInts(db, p, member);
    if (found >= 0) return p;
    if (!fitsInts(thresholds, count + 1)) return enlarge(db, args, key, p, member, count + 1);
    return insertInt(db, args, key, p, member, -1 - found);
  }
  const at = db.valueAt(p);
  const width = db.bytesOf(p)[at]!;
  const kind = kindWithWord(thresholds, db.viewOf(p), at + INTS_AT, width, count, member);
  if (kind === SET) return enlarge(db, args, key, p, member, count + 1);
  members.begin(db, p);
  return writePack(db, args, key, p, members, member, KEEP_EXPIRY);
}

function insertInt(
  db: Database,
  args: Args,
  key: number,
  p: number,
  member: Member,
  index: number,
): number {
  const width = db.bytesOf(p)[db.valueAt(p)]!;
  const needed = intWidth(member.hi, member.lo);
  if (needed <= width) {
    const q = db.writer.splice(args, key, p, INTS_AT + index * width, 0, width);
    if (q !== 0) {
      writeInt(db.viewOf(q), db.valueAt(q) + INTS_AT, width, index, member.hi, member.lo);
    }
    return q;
  }
  // An integer that needs a wider encoding is the new minimum or maximum.
  const count = setSize(db, p);
  const end = db.valueLength(p);
  const q = db.writer.splice(args, key, p, end, 0, count * (needed - width) + needed);
  if (q === 0) return 0;
  const view = db.viewOf(q);
  const at = db.valueAt(q);
  view.setUint8(at, needed);
  widenInts(view, at + INTS_AT, count, width, needed);
  if (index === 0) {
    moveBytes(db.bytesOf(q), view, at + INTS_AT + needed, at + INTS_AT, count * needed);
  }
  writeInt(view, at + INTS_AT, needed, index, member.hi, member.lo);
  return q;
}

/** Removes a member if present. The caller must delete the key if the set becomes empty. */
export function removeMember(
  db: Database,
  args: Args,
  key: number,
  p: number,
  member: Member,
): number {
  const kind = db.kindOf(p);
  if (kind === SET) {
    removeFromTable(db, args.slot[key]!, p, member);
    return p;
  }
  if (kind === SET_PACK) {
    const at = findInPack(db, p, member);
    return at < 0 ? p : removeAt(db, args, key, p, at);
  }
  const index = member.toInteger() ? findInInts(db, p, member) : -1;
  const width = db.bytesOf(p)[db.valueAt(p)]!;
  return index < 0 ? p : removeAt(db, args, key, p, INTS_AT + index * width);
}

/** Removes the member that a small set has at an offset of its value area. */
function removeAt(db: Database, args: Args, key: number, p: number, at: number): number {
  const u8 = db.bytesOf(p);
  const start = db.valueAt(p);
  if (db.kindOf(p) === SET_INTS) return db.writer.splice(args, key, p, at, u8[start]!, 0);
  const count = setSize(db, p);
  const q = db.writer.splice(args, key, p, at, entryEnd(u8, start + at) - start - at, 0);
  db.viewOf(q).setUint16(db.valueAt(q), count - 1, true);
  return q;
}

function removeFromTable(db: Database, slot: number, p: number, member: Member): void {
  const element = findInTable(db, p, member);
  if (element === 0) return;
  const { store } = db;
  const head = db.blockOf(p);
  if (hasDelta(store.heap, head)) store.kept.deltas.removingElement(head, element);
  const before = store.heap.balance;
  removeElement(store, store.shardOf(slot), head, element);
  db.writer.settle(slot, head, before);
}
