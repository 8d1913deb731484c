/**
 * Large hashes: a header with a table of FIELD elements (see keyspace/values/elements.ts). A field
 * is identified by its element's pointer. Field expiry is in large-expiry.ts.
 *
 * The key is argument KEY. An operation that runs out of memory changes nothing.
 */

import type { Args } from "../../base/args.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { copyBytes } from "../../base/bytes.ts";
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { expirySeconds } from "../../keyspace/expiry/schedule.ts";
import { KEEP_EXPIRY, NO_EXPIRY_MS } from "../../keyspace/record-writer.ts";
import {
  copyReference,
  entryBlock,
  linkEntry,
  unlinkBlock,
} from "../../keyspace/values/big-entry.ts";
import { addElement, beginElements, removeElement } from "../../keyspace/values/elements.ts";
import {
  hasDelta,
  headAt,
  settleValue,
  V_COUNT,
  V_TABLE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import {
  type Entry,
  EntryText,
  entryBytes,
  entryEnd,
  entryInteger,
  writeEntry,
} from "../../structures/entry.ts";
import { FIELD, HASH_PACK_TIMED } from "../../structures/record.ts";
import { NO_EXPIRY } from "../../structures/segment.ts";
import { eachRecord } from "../../structures/table-walks.ts";
import { makeHead, noteTime } from "./large-expiry.ts";
import { FIRST_ENTRY, KEY, packedCount } from "./packed-hash.ts";

const text = new EntryText();

export function largeCount(db: Database, p: number): number {
  return valueWord(db.store.heap, db.blockOf(p), V_COUNT);
}

/** The field with this name, 0 if there is none. */
export function findLarge(db: Database, p: number, name: ViewedRange): number {
  const { elements, heap } = db.store;
  const root = valueWord(heap, db.blockOf(p), V_TABLE);
  return elements.find(root, name.source, name.view, name.start, name.end);
}

export function eachLarge(db: Database, p: number, visit: (field: number) => void): void {
  const { elements, heap } = db.store;
  eachRecord(elements.table, valueWord(heap, db.blockOf(p), V_TABLE), visit);
}

/** Adds the field last looked up, which must be absent. False if out of memory. */
export function addLarge(db: Database, args: Args, p: number, value: Entry, ms: number): boolean {
  const { heap } = db.store;
  const slot = args.slot[KEY]!;
  const head = db.blockOf(p);
  const before = heap.balance;
  const field = addElement(db.store, db.store.shardOf(slot), head, FIELD, value.length, ms);
  if (field === 0) return false;
  writeValue(db, field, value);
  noteTime(db.store, head, ms);
  db.writer.settle(slot, head, before);
  if (hasDelta(heap, head)) db.store.kept.deltas.addedElement(head, field);
  return true;
}

/**
 * Like `addLarge` without an expiry, for the value in argument `i`, of up to 64 KiB. A hash that
 * arrives from another node is built by this alone, so V8 has little to compile meanwhile.
 */
export function addLargeArgument(db: Database, args: Args, p: number, i: number): boolean {
  const { elements, heap, kept } = db.store;
  const source = args.source(i);
  const start = args.start[i]!;
  const end = args.end[i]!;
  const slot = args.slot[KEY]!;
  const head = db.blockOf(p);
  const before = heap.balance;
  const shard = db.store.shardOf(slot);
  const field = addElement(db.store, shard, head, FIELD, entryBytes(source, start, end));
  if (field === 0) return false;
  const at = elements.valueAt(field);
  writeEntry(
    elements.bytesOf(field),
    elements.viewOf(field),
    at,
    source,
    args.viewOf(i),
    start,
    end,
  );
  db.writer.settle(slot, head, before);
  if (hasDelta(heap, head)) kept.deltas.addedElement(head, field);
  return true;
}

function writeValue(db: Database, field: number, value: Entry): void {
  const { elements, heap } = db.store;
  const u8 = elements.bytesOf(field);
  const at = elements.valueAt(field);
  value.write(u8, elements.viewOf(field), at);
  linkEntry(heap, u8, at);
}

/** Sets the value and expiry (0: none) of the last field found. False if out of memory. */
export function replaceLarge(
  db: Database,
  args: Args,
  p: number,
  field: number,
  value: Entry,
  ms: number,
): boolean {
  const { elements, heap } = db.store;
  const head = db.blockOf(p);
  const before = heap.balance;
  const block = entryBlock(elements.bytesOf(field), elements.valueAt(field));
  const other = change(db, args, head, field, value.length, ms);
  if (other === 0) return false;
  unlinkBlock(heap, block);
  writeValue(db, other, value);
  db.writer.settle(args.slot[KEY]!, head, before);
  return true;
}

/** Sets the expiry (0: none) of the last field found. False if out of memory. */
export function setLargeTime(
  db: Database,
  args: Args,
  p: number,
  field: number,
  ms: number,
): boolean {
  const { elements, heap } = db.store;
  const head = db.blockOf(p);
  const before = heap.balance;
  if (change(db, args, head, field, elements.valueLength(field), ms) === 0) return false;
  db.writer.settle(args.slot[KEY]!, head, before);
  return true;
}

/**
 * Precedes every change of the last element found, and sets its length and expiry. Returns it, or 0
 * if out of memory.
 */
function change(
  db: Database,
  args: Args,
  head: number,
  field: number,
  valueLength: number,
  ms: number,
): number {
  const { elements, heap } = db.store;
  if (hasDelta(heap, head)) db.store.kept.deltas.keepElement(head, field);
  const beforeMs = elements.expiryOf(field);
  if (ms === beforeMs && valueLength === elements.valueLength(field)) return field;
  const other = elements.change(db.store.shardOf(args.slot[KEY]!), field, FIELD, valueLength, ms);
  if (other === 0 || ms === beforeMs) return other;
  const cells = heap.i32[head >>> CHUNK_SHIFT]!;
  const seconds = ms === 0 ? NO_EXPIRY : expirySeconds(ms);
  elements.table.expiryChanged(cells, headAt(head) + V_TABLE, beforeMs !== 0, seconds);
  noteTime(db.store, head, ms);
  return other;
}

/** Removes the last field found, which must not be the only one. */
export function removeLarge(db: Database, args: Args, p: number, field: number): void {
  const { elements, heap } = db.store;
  const slot = args.slot[KEY]!;
  const head = db.blockOf(p);
  if (hasDelta(heap, head)) db.store.kept.deltas.removingElement(head, field);
  const before = heap.balance;
  unlinkBlock(heap, entryBlock(elements.bytesOf(field), elements.valueAt(field)));
  removeElement(db.store, db.store.shardOf(slot), head, field);
  db.writer.settle(slot, head, before);
}

/**
 * Converts a small hash to a large one. If `p` is 0, creates an empty one, to which the caller must
 * add a field. Returns the record, or 0 if out of memory.
 */
export function makeLarge(db: Database, args: Args, p: number): number {
  const { heap } = db.store;
  const shard = db.store.shardOf(args.slot[KEY]!);
  const count = p === 0 ? 0 : packedCount(db, p);
  const head = makeHead(db.store, shard);
  if (head === 0) return 0;
  const before = heap.balance;
  let isDone = beginElements(db.store, shard, head, count + 1);
  if (count > 0 && isDone) {
    const at = db.valueAt(p) + FIRST_ENTRY;
    const isTimed = db.kindOf(p) === HASH_PACK_TIMED;
    isDone = unpack(db, shard, head, db.bytesOf(p), db.viewOf(p), at, count, isTimed);
  }
  settleValue(heap, head, before);
  const expiry = p === 0 ? NO_EXPIRY_MS : KEEP_EXPIRY;
  const q = isDone ? db.writer.writeValue(args, KEY, p, head, expiry) : 0;
  if (q === 0) db.dropUnlinked(shard, head);
  return q;
}

/**
 * Copies a small hash's fields, starting at `first`, into a large hash that has none of them. False
 * if out of memory.
 */
export function unpack(
  db: Database,
  shard: number,
  head: number,
  u8: Uint8Array,
  view: DataView,
  first: number,
  count: number,
  isTimed: boolean,
): boolean {
  let at = first;
  for (let k = 0; k < count; k++) {
    const valueAt = entryEnd(u8, at);
    const end = entryEnd(u8, valueAt);
    if (isTimed) entryInteger(u8, end);
    const ms = isTimed ? int64ToNumber(int64.hi, int64.lo) : 0;
    text.read(u8, view, at);
    db.store.elements.seek(text.source, text.view, text.start, text.end);
    if (addCopy(db, shard, head, u8, view, valueAt, ms) === 0) return false;
    at = isTimed ? entryEnd(u8, end) : end;
  }
  return true;
}

/**
 * Adds the field last looked up, with an expiry and a copy of the entry at `at`. Returns it, or 0
 * if out of memory.
 */
export function addCopy(
  db: Database,
  shard: number,
  head: number,
  u8: Uint8Array,
  view: DataView,
  at: number,
  ms: number,
): number {
  const { elements } = db.store;
  const length = entryEnd(u8, at) - at;
  const field = addElement(db.store, shard, head, FIELD, length, ms);
  if (field === 0) return 0;
  const to = elements.valueAt(field);
  copyBytes(elements.bytesOf(field), elements.viewOf(field), to, u8, view, at, length);
  noteTime(db.store, head, ms);
  return field;
}

/** Copies a large hash. Returns the copy's header, or 0 if out of memory. */
export function copyLarge(db: Database, from: number, shard: number): number {
  const { elements, heap } = db.store;
  const head = makeHead(db.store, shard);
  if (head === 0) return 0;
  const before = heap.balance;
  let isDone = true;
  eachRecord(elements.table, valueWord(heap, from, V_TABLE), (field) => {
    isDone &&= copyField(db, shard, head, field);
  });
  settleValue(heap, head, before);
  if (isDone) return head;
  db.dropUnlinked(shard, head);
  return 0;
}

function copyField(db: Database, shard: number, head: number, field: number): boolean {
  const { elements, heap } = db.store;
  const u8 = elements.bytesOf(field);
  const view = elements.viewOf(field);
  const nameAt = elements.nameAt(field);
  const at = elements.valueAt(field);
  elements.seek(u8, view, nameAt, at);
  const copy = addCopy(db, shard, head, u8, view, at, elements.expiryOf(field));
  if (copy === 0) return false;
  if (copyReference(heap, elements.bytesOf(copy), elements.valueAt(copy))) return true;
  // The copy still points to the original's block.
  removeElement(db.store, shard, head, copy);
  return false;
}
