/**
 * The value of a hash, whatever its encoding is: small ones are in packed-hash.ts, large ones in
 * large-hash.ts.
 *
 * A field handle is valid until the hash changes. It is an offset in a small hash, an element
 * pointer in a large one, or 0 for no field. `findField` remembers the name, and mutators act on
 * the field last looked up.
 *
 * The key is argument KEY. Functions that change a hash return its record, which may have moved;
 * those that can run out of memory return 0 then, with nothing changed.
 */
import type { Args } from "../../base/args.ts";
import { scratchViewedRange, type ViewedRange } from "../../base/byte-range.ts";
import type { Database } from "../../keyspace/database.ts";
import { dropEntry, readEntry, takeArgument } from "../../keyspace/values/big-entry.ts";
import { V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import { SMALL_BYTES_MAX, SMALL_ELEMENTS_MAX } from "../../keyspace/values/thresholds.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import type { Reply } from "../../protocol/reply.ts";
import {
  Entry,
  EntryText,
  entryEnd,
  entryInteger,
  entryTextLength,
  isIntegerEntry,
} from "../../structures/entry.ts";
import { HASH, HASH_PACK, HASH_PACK_TIMED } from "../../structures/record.ts";
import { entryReplyBytes, replyEntry } from "../core/entry-reply.ts";
import { earliestTime, findDue } from "./large-expiry.ts";
import {
  addLarge,
  eachLarge,
  findLarge,
  largeCount,
  makeLarge,
  removeLarge,
  replaceLarge,
  setLargeTime,
} from "./large-hash.ts";
import {
  addPacked,
  createPacked,
  FIRST_ENTRY,
  findPacked,
  fitsTime,
  KEY,
  makeTimed,
  packedCount,
  packedEnd,
  packedName,
  packedPlace,
  packedTime,
  removeFirst,
  removePacked,
  replacePacked,
  setPackedTime,
} from "./packed-hash.ts";

/** Tells `setField` to keep the field's TTL. */
export const KEEP_TIME = -1;
/** Maximum size of a field's expiry in a small hash. */
const TIME_BYTES = 10;

/** The name last looked up, and its encoded entry if the name is short enough for one. */
const name = scratchViewedRange();
const nameEntry = new Entry();
/** The value that `setField` writes. */
export const newValue: Entry = new Entry();
const nameRead = new EntryText();
const valueRead = new EntryText();

export function isHash(db: Database, p: number): boolean {
  const kind = db.kindOf(p);
  return kind >= HASH_PACK && kind <= HASH;
}

export function isLargeHash(db: Database, p: number): boolean {
  return db.kindOf(p) === HASH;
}

/** Number of fields, including expired ones not yet deleted. */
export function hashLength(db: Database, p: number): number {
  return isLargeHash(db, p) ? largeCount(db, p) : packedCount(db, p);
}

/** The field with this name, 0 if there is none or `p` is 0. */
export function findField(
  db: Database,
  p: number,
  source: Uint8Array,
  view: DataView,
  start: number,
  end: number,
  previous = 0,
): number {
  name.source = source;
  name.view = view;
  name.start = start;
  name.end = end;
  if (p !== 0 && isLargeHash(db, p)) return findLarge(db, p, name);
  if (end - start > BIG_STRING_BYTES) return 0;
  nameEntry.encode(source, view, start, end);
  return p === 0 ? 0 : findPacked(db, p, nameEntry, previous);
}

/** The field that argument `i` names. For `previous`, see `findPacked`. */
export function findArgument(db: Database, args: Args, p: number, i: number, previous = 0): number {
  return findField(db, p, args.source(i), args.viewOf(i), args.start[i]!, args.end[i]!, previous);
}

/** The record that holds a field's value. */
function blockOf(db: Database, p: number, field: number): number {
  return isLargeHash(db, p) ? field : p;
}

/** Offset of a field's value in that record's chunk. */
function valueAt(db: Database, p: number, field: number): number {
  return isLargeHash(db, p) ? db.store.elements.valueAt(field) : db.valueAt(p) + field;
}

export function replyField(db: Database, p: number, field: number, reply: Reply): void {
  const block = blockOf(db, p, field);
  const at = valueAt(db, p, field);
  replyEntry(db.store.heap, db.bytesOf(block), db.viewOf(block), at, reply);
}

/** The most bytes that `replyField` writes into the reply's buffer. */
export function fieldReplyBytes(db: Database, p: number, field: number): number {
  return entryReplyBytes(db.bytesOf(blockOf(db, p, field)), valueAt(db, p, field));
}

export function replyName(db: Database, p: number, field: number, reply: Reply): void {
  if (isLargeHash(db, p)) {
    const { elements } = db.store;
    const at = elements.nameAt(field);
    reply.bulkFrom(db.bytesOf(field), db.viewOf(field), at, elements.nameLength(field));
  } else {
    const at = db.valueAt(p) + packedName(db, p, field);
    replyEntry(db.store.heap, db.bytesOf(p), db.viewOf(p), at, reply);
  }
}

/** The text of a field's name, valid until the next call. */
export function nameText(db: Database, p: number, field: number): Readonly<ViewedRange> {
  if (isLargeHash(db, p)) {
    const { elements } = db.store;
    nameRead.source = db.bytesOf(field);
    nameRead.view = db.viewOf(field);
    nameRead.start = elements.nameAt(field);
    nameRead.end = elements.valueAt(field);
  } else {
    const at = db.valueAt(p) + packedName(db, p, field);
    nameRead.read(db.bytesOf(p), db.viewOf(p), at);
  }
  return nameRead;
}

/** The text of a field's value, valid until the next call. */
export function valueText(db: Database, p: number, field: number): Readonly<ViewedRange> {
  const block = blockOf(db, p, field);
  const at = valueAt(db, p, field);
  readEntry(db.store.heap, db.bytesOf(block), db.viewOf(block), at, valueRead);
  return valueRead;
}

/** Reads the value of a field into `int64`; false if it is not an integer. */
export function readInteger(db: Database, p: number, field: number): boolean {
  const u8 = db.bytesOf(blockOf(db, p, field));
  const at = valueAt(db, p, field);
  if (!isIntegerEntry(u8, at)) return false;
  entryInteger(u8, at);
  return true;
}

/** Length of a field's value. */
export function fieldLength(db: Database, p: number, field: number): number {
  return entryTextLength(db.bytesOf(blockOf(db, p, field)), valueAt(db, p, field));
}

/** Unix milliseconds at which a field expires, 0 if never. */
export function fieldTime(db: Database, p: number, field: number): number {
  return isLargeHash(db, p) ? db.store.elements.expiryOf(field) : packedTime(db, p, field);
}

/** A lower bound on the fields' expiry in Unix ms; 0 if none has a TTL. */
export function earliestField(db: Database, p: number): number {
  if (isLargeHash(db, p)) return earliestTime(db.store, db.blockOf(p));
  if (db.kindOf(p) === HASH_PACK) return 0;
  return packedTime(db, p, packedPlace(db, p, FIRST_ENTRY));
}

/**
 * Collects as many expired fields as fit in `found`, and returns the count. The caller must remove
 * them.
 */
export function findPast(db: Database, p: number, found: Int32Array): number {
  if (isLargeHash(db, p)) return findDue(db.store, db.blockOf(p), found);
  // Small hashes are sorted by expiry.
  const end = db.valueLength(p);
  let n = 0;
  for (let at = FIRST_ENTRY; at < end && n < found.length; n++) {
    const field = packedPlace(db, p, at);
    const ms = packedTime(db, p, field);
    if (ms === 0 || !db.store.hasPassed(ms)) break;
    found[n] = field;
    at = packedEnd(db, p, field);
  }
  return n;
}

/** Removes the fields that `findPast` found. At least one other must remain. */
export function removeFields(
  db: Database,
  args: Args,
  p: number,
  fields: Int32Array,
  count: number,
): number {
  if (!isLargeHash(db, p)) return removeFirst(db, args, p, fields[count - 1]!, count);
  const { elements, heap } = db.store;
  for (let k = 0; k < count; k++) {
    elements.findAgain(valueWord(heap, db.blockOf(p), V_TABLE), fields[k]!);
    removeLarge(db, args, p, fields[k]!);
  }
  return p;
}

/** Calls `visit` with every field; it must not change the hash. */
export function eachField(db: Database, p: number, visit: (field: number) => void): void {
  if (isLargeHash(db, p)) {
    eachLarge(db, p, visit);
    return;
  }
  const end = db.valueLength(p);
  for (let at = FIRST_ENTRY; at < end;) {
    const field = packedPlace(db, p, at);
    visit(field);
    at = packedEnd(db, p, field);
  }
}

/** True if the hash stays small with `newValue` as the value of `field`, which may be a new one. */
function staysSmall(db: Database, p: number, field: number): boolean {
  const { hashEntries, hashValue } = db.store.thresholds;
  const longest = Math.min(hashValue, SMALL_BYTES_MAX);
  if (name.end - name.start > longest || entryTextLength(newValue.bytes, 0) > longest) return false;
  let bytes = newValue.length;
  if (p !== 0) bytes += db.valueLength(p);
  if (field !== 0) {
    const u8 = db.bytesOf(p);
    const at = valueAt(db, p, field);
    return bytes + at - entryEnd(u8, at) + TIME_BYTES <= SMALL_BYTES_MAX;
  }
  const count = p === 0 ? 0 : packedCount(db, p);
  if (count >= Math.min(hashEntries, SMALL_ELEMENTS_MAX)) return false;
  return bytes + nameEntry.length + TIME_BYTES <= SMALL_BYTES_MAX;
}

/**
 * Sets the field last looked up to `newValue`, with expiry `ms` (0: none; KEEP_TIME: unchanged).
 * `field` is the lookup's result, and `p` may be 0. Call `allowTimes` before setting a TTL.
 */
export function setField(db: Database, args: Args, p: number, field: number, ms: number): number {
  let time = ms;
  if (ms === KEEP_TIME) time = field === 0 ? 0 : fieldTime(db, p, field);
  let q = p;
  if (p !== 0 && isLargeHash(db, p)) {
    q = setLarge(db, args, p, field, time);
  } else if (!staysSmall(db, p, field)) {
    q = makeLarge(db, args, p);
    if (q !== 0) q = setLarge(db, args, q, findLarge(db, q, name), time);
  } else if (p === 0) {
    q = createPacked(db, args, nameEntry, newValue, time);
  } else if (field === 0) {
    q = addPacked(db, args, p, nameEntry, newValue, time);
  } else {
    q = replacePacked(db, args, p, field, newValue, ms);
  }
  if (q !== 0 && time !== 0) db.elementsExpire(args, KEY, time);
  return q;
}

function setLarge(db: Database, args: Args, p: number, field: number, ms: number): number {
  const isDone =
    field === 0
      ? addLarge(db, args, p, newValue, ms)
      : replaceLarge(db, args, p, field, newValue, ms);
  if (isDone) return p;
  // Remove a hash that was created only for this field.
  if (largeCount(db, p) === 0) db.remove(args, KEY, p);
  return 0;
}

/** Like `setField` with the value in argument `i`. */
export function setArgument(
  db: Database,
  args: Args,
  p: number,
  field: number,
  i: number,
  ms: number,
): number {
  const { heap } = db.store;
  if (!takeArgument(heap, args, i, newValue)) return 0;
  const q = setField(db, args, p, field, ms);
  if (q === 0) dropEntry(heap, newValue);
  return q;
}

/** Removes the last field found. If it was the only one, deletes the key and returns 0. */
export function removeField(db: Database, args: Args, p: number, field: number): number {
  if (hashLength(db, p) === 1) {
    db.remove(args, KEY, p);
    return 0;
  }
  if (!isLargeHash(db, p)) return removePacked(db, args, p, field);
  removeLarge(db, args, p, field);
  return p;
}

/** Converts a hash to an encoding that supports field TTLs. */
export function allowTimes(db: Database, args: Args, p: number): number {
  if (db.kindOf(p) !== HASH_PACK) return p;
  return fitsTime(db, p) ? makeTimed(db, args, p) : makeLarge(db, args, p);
}

/** Sets the expiry (0: none) of the last field found. Call `allowTimes` first. */
export function setFieldTime(
  db: Database,
  args: Args,
  p: number,
  field: number,
  ms: number,
): number {
  let q = p;
  if (db.kindOf(p) === HASH_PACK_TIMED && (ms === 0 || fitsTime(db, p))) {
    q = setPackedTime(db, args, p, field, ms);
  } else {
    if (!isLargeHash(db, p)) q = makeLarge(db, args, p);
    if (q !== 0 && !setLargeTime(db, args, q, findLarge(db, q, name), ms)) q = 0;
  }
  if (q !== 0 && ms !== 0) db.elementsExpire(args, KEY, ms);
  return q;
}
