/**
 * Sets as values of RDB files and DUMP payloads:
 *
 *    2  count, then the members as strings
 *   11  an intset
 *   20  a listpack; written by Redis 7.2 and later, not by us: older ones could not read it
 *
 * A set loads as a listpack and gets its final encoding at the end, unless it outgrows that first.
 */
import { scratchViewedRange } from "../../base/byte-range.ts";
import { int64 } from "../../base/int64.ts";
import { type Database, type Defer, SAVED } from "../../keyspace/database.ts";
import { saveTableStep } from "../../keyspace/snapshot/save-table.ts";
import { addElement } from "../../keyspace/values/elements.ts";
import { V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import {
  LOAD_BAD,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import { SMALL_BYTES_MAX, SMALL_ELEMENTS_MAX } from "../../keyspace/values/thresholds.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import type { RdbWriter } from "../../rdb/writer.ts";
import { Entry, entryEnd } from "../../structures/entry.ts";
import { countEntries, hasDuplicate } from "../../structures/entry-check.ts";
import { readInt } from "../../structures/intset.ts";
import { MEMBER, SET, SET_INTS, SET_PACK } from "../../structures/record.ts";
import { fitsInts, hasTooMany } from "./encoding.ts";
import { LoadedMembers } from "./loaded-members.ts";
import { Member } from "./member.ts";
import { loadEntry, PACK_AT, SetMembers } from "./members.ts";
import { SortedInts } from "./sorted-ints.ts";
import { setSize } from "./value.ts";

const TYPE_SET = 2;
const TYPE_INTSET = 11;
const TYPE_LISTPACK = 20;
export const SET_RDB_TYPES: readonly number[] = [TYPE_SET, TYPE_INTSET, TYPE_LISTPACK];

const members = new SetMembers();
const member = new Member();
/** Holds an earlier member while `member` is in use. */
const early = new Member();
const entry = new Entry();
const large = new LoadedMembers(
  SET,
  (store, shard, head) => addElement(store, shard, head, MEMBER, 0) !== 0,
);

export function setRdbType(db: Database, p: number): number {
  return db.kindOf(p) === SET_INTS ? TYPE_INTSET : TYPE_SET;
}

/** For a large set, `from` is the hash code at which saving resumes. */
export function saveSet(
  db: Database,
  p: number,
  to: RdbWriter,
  from: number,
  defer?: Defer,
): number {
  const kind = db.kindOf(p);
  if (kind === SET_INTS) {
    const start = db.valueAt(p);
    const u8 = db.bytesOf(p);
    to.intset(u8, start + 1, start + db.valueLength(p), u8[start]!);
    return SAVED;
  }
  if (from === 0) to.count(setSize(db, p));
  if (kind === SET_PACK) {
    members.begin(db, p);
    while (members.next(member)) {
      member.toText();
      to.string(member.source, member.start, member.end);
    }
    return SAVED;
  }
  const head = db.blockOf(p);
  if (defer !== undefined) {
    defer(head, 0, from, 0);
    return SAVED;
  }
  const root = valueWord(db.store.heap, head, V_TABLE);
  return saveTableStep(db, root, to, from, (element) => saveMember(db, element, 0, to));
}

const savedName = scratchViewedRange();

/** See `ValueAsRdb.saveElement`. */
export function saveMember(db: Database, element: number, _form: number, to: RdbWriter): void {
  db.store.elements.readName(element, savedName);
  if (!to.readySink?.takeElement(savedName, null))
    to.string(savedName.source, savedName.start, savedName.end, savedName.view);
}

/** See `ValueAsRdb.load`. */
export function loadSet(
  db: Database,
  shard: number,
  type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  if (into.kind === 0) beginSmall(into);
  let outcome = LOADED;
  if (type === TYPE_SET) outcome = loadStrings(db, shard, from, into);
  else if (type === TYPE_INTSET) outcome = loadInts(db, shard, from, into);
  else outcome = loadEntries(db, shard, from, into);
  return outcome === LOADED ? finish(db, shard, into) : outcome;
}

function beginSmall(into: LoadedValue): void {
  into.kind = SET_PACK;
  into.length = PACK_AT;
  into.view.setUint16(0, 0, true);
}

function loadStrings(db: Database, shard: number, from: RdbReader, into: LoadedValue): number {
  if (into.left < 0) {
    const count = from.count();
    if (count <= 0) return count < 0 ? loadFailure(from) : LOAD_BAD;
    into.left = count;
    into.next = from.at;
  }
  for (; into.left > 0; into.left--) {
    if (!from.element()) return loadFailure(from);
    member.takeText(from.source, from.view, from.start, from.end);
    const outcome = add(db, shard, into);
    if (outcome !== LOADED) return outcome;
    into.next = from.at;
  }
  return LOADED;
}

function loadInts(db: Database, shard: number, from: RdbReader, into: LoadedValue): number {
  if (!from.intset()) return loadFailure(from);
  for (let i = 0; i < from.elements; i++) {
    readInt(from.view, from.start, from.width, i);
    member.takeInteger(int64.hi, int64.lo);
    const outcome = add(db, shard, into);
    if (outcome !== LOADED) return outcome;
  }
  into.next = from.at;
  return from.elements > 0 ? LOADED : LOAD_BAD;
}

function loadEntries(db: Database, shard: number, from: RdbReader, into: LoadedValue): number {
  if (!from.listpack()) return loadFailure(from);
  const { source, view, start, end, elements } = from;
  const count = countEntries(source, start, end);
  if (count <= 0 || (elements >= 0 && elements !== count)) return LOAD_BAD;
  for (let at = start; at < end; at = entryEnd(source, at)) {
    loadEntry(source, view, at, member);
    const outcome = add(db, shard, into);
    if (outcome !== LOADED) return outcome;
  }
  into.next = from.at;
  return LOADED;
}

/** Adds `member`. Only a large set detects duplicates here: see `finish`. */
function add(db: Database, shard: number, into: LoadedValue): number {
  if (into.kind === SET_PACK) {
    const count = into.view.getUint16(0, true);
    const fits = count < SMALL_ELEMENTS_MAX && member.encode(entry);
    if (fits && into.length + entry.length <= SMALL_BYTES_MAX) {
      into.length = entry.write(into.small, into.view, into.length);
      into.view.setUint16(0, count + 1, true);
      return LOADED;
    }
    const outcome = enlarge(db, shard, into);
    if (outcome !== LOADED) return outcome;
  }
  return large.add(db.store, shard, into, member);
}

/** Converts the partly loaded set to the large encoding. */
function enlarge(db: Database, shard: number, into: LoadedValue): number {
  const { small, view, length } = into;
  let outcome = large.begin(db.store, shard, into);
  for (let at = PACK_AT; at < length && outcome === LOADED; at = entryEnd(small, at)) {
    loadEntry(small, view, at, early);
    outcome = large.add(db.store, shard, into, early);
  }
  return outcome;
}

/** Chooses the final encoding of a set that loaded as a small one. */
function finish(db: Database, shard: number, into: LoadedValue): number {
  if (into.kind === SET) return LOADED;
  const { thresholds } = db.store;
  const { small, view, length } = into;
  const count = view.getUint16(0, true);
  const ints = fitsInts(thresholds, count) ? intsOf(into) : null;
  if (ints !== null) {
    if (ints.count < count) return LOAD_BAD;
    into.kind = SET_INTS;
    into.length = ints.bytes;
    ints.write(view, 0);
    return LOADED;
  }
  if (hasTooMany(thresholds, SET_PACK, count)) return enlarge(db, shard, into);
  for (let at = PACK_AT; at < length; at = entryEnd(small, at)) {
    loadEntry(small, view, at, member);
    if (member.length > thresholds.setValue) return enlarge(db, shard, into);
  }
  return hasDuplicate(small, PACK_AT, count, 1) ? LOAD_BAD : LOADED;
}

/** The members as integers; null if any is not an integer. */
function intsOf({ small, view, length }: LoadedValue): SortedInts | null {
  const ints = new SortedInts();
  for (let at = PACK_AT; at < length; at = entryEnd(small, at)) {
    loadEntry(small, view, at, member);
    if (!member.toInteger()) return null;
    ints.add(member);
  }
  return ints;
}
