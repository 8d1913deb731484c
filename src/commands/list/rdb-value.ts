/**
 * Lists as values of RDB files and DUMP payloads:
 *
 *    1   count, texts
 *   10   a ziplist
 *   14   count, ziplists
 *   18   count, then for each node its kind (1: string, 2: listpack) and its content
 *
 * We write type 18: with one listpack if OBJECT ENCODING says so, else with one node for each
 * block. Servers disagree on listpack entries of some lengths, but all read a plain node. So such
 * an element has a block of its own, and its list is always written by blocks. All types are read.
 */

import { assert } from "../../base/assert.ts";
import type { ViewedRange } from "../../base/byte-range.ts";
import { type Database, type Defer, SAVED } from "../../keyspace/database.ts";
import { STEP_ELEMENTS } from "../../keyspace/snapshot/save-table.ts";
import { dropEntry, readEntry, takeText } from "../../keyspace/values/big-entry.ts";
import { makeValue, settleValue } from "../../keyspace/values/large-value.ts";
import {
  LOAD_BAD,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { DISPUTED_BYTES_MIN, isDisputedEntry } from "../../rdb/back-lengths.ts";
import { OldElements } from "../../rdb/old-encodings.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { EntryText, entryEnd, isReference } from "../../structures/entry.ts";
import { countEntries } from "../../structures/entry-check.ts";
import { LIST, LIST_PACK } from "../../structures/record.ts";
import { AFTER_ALL, fillFirst, insertEntry, PACK_BYTES_MAX } from "./add.ts";
import { blockFrom, countBlocks } from "./blocks.ts";
import { exceedsListpack, growEncoding, isQuicklist } from "./encoding.ts";
import { COUNT_BYTES, entry, gatherElements, listLength } from "./value.ts";

export const RDB_TEXTS = 1;
export const RDB_ZIPLIST = 10;
export const RDB_ZIPLISTS = 14;
export const RDB_LISTPACKS = 18;

const TEXT = 1;
const LISTPACK = 2;
const ZIPLIST = 3;

const text = new EntryText();
const old = new OldElements();

export function saveList(
  db: Database,
  p: number,
  to: RdbWriter,
  from: number,
  defer?: Defer,
): number {
  const length = listLength(db, p);
  if (db.kindOf(p) === LIST_PACK || !isQuicklist(db.store.heap, db.blockOf(p))) {
    // Write a single listpack, so that Redis keeps the listpack encoding.
    gatherElements(db, p);
    if (!hasDisputedEntry(entry.bytes, entry.length)) {
      to.count(1);
      to.count(LISTPACK);
      to.listpack(entry.bytes, 0, entry.length, length);
      return SAVED;
    }
  }
  const head = db.blockOf(p);
  if (from === 0) to.count(countBlocks(db, head));
  if (defer !== undefined) {
    defer(head, 0, from, length);
    return SAVED;
  }
  const next = saveBlocks(db, head, 0, from, length, to);
  return next === length ? SAVED : next;
}

/** See `ValueAsRdb.saveRange`. A step may exceed STEP_ELEMENTS by up to one block. */
export function saveBlocks(
  db: Database,
  head: number,
  _form: number,
  first: number,
  end: number,
  to: RdbWriter,
): number {
  const { endBlocks, savedBlocks } = db.store.ordered;
  const last = Math.min(first + STEP_ELEMENTS, end);
  const stop = to.length + STEP_BYTES;
  let index = first;
  while (index < last && to.length < stop) {
    const block = blockFrom(db, savedBlocks, head, index);
    saveBlock(db, block, to);
    index += endBlocks.count(block);
  }
  return index;
}

function hasDisputedEntry(source: Uint8Array, end: number): boolean {
  if (end < DISPUTED_BYTES_MIN) return false;
  for (let at = 0; at < end; at = entryEnd(source, at))
    if (isDisputedEntry(source, at)) return true;
  return false;
}

function saveBlock(db: Database, block: number, to: RdbWriter): void {
  const { heap } = db.store;
  const { endBlocks } = db.store.ordered;
  const source = heap.u8[block >>> CHUNK_SHIFT]!;
  const start = endBlocks.start(block);
  const count = endBlocks.count(block);
  if (isReference(source, start) || isDisputedEntry(source, start)) {
    assert(count === 1, "a plain node's element shares its block");
    readEntry(heap, source, heap.view[block >>> CHUNK_SHIFT]!, start, text);
    to.count(TEXT);
    to.string(text.source, text.start, text.end);
  } else {
    to.count(LISTPACK);
    to.listpack(source, start, endBlocks.end(block), count);
  }
}

/** See `ValueAsRdb.load`. `left` counts the remaining strings or packed nodes. */
export function loadList(
  db: Database,
  shard: number,
  type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  if (into.kind === 0) {
    beginList(into);
    into.left = type === RDB_ZIPLIST ? 1 : from.count();
    if (into.left < 0) {
      into.kind = 0;
      return loadFailure(from);
    }
    into.next = from.at;
  }
  for (; into.left > 0; into.left--) {
    const outcome = loadPiece(db, shard, type, from, into);
    if (outcome !== LOADED) return outcome;
    into.next = from.at;
  }
  return finishList(db, shard, into);
}

export function beginList(into: LoadedValue): void {
  into.kind = LIST_PACK;
  into.length = COUNT_BYTES;
  into.view.setUint16(0, 0, true);
}

function loadPiece(
  db: Database,
  shard: number,
  type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  const form = type === RDB_LISTPACKS ? from.count() : type === RDB_TEXTS ? TEXT : ZIPLIST;
  if (form === TEXT) {
    if (!from.element()) return loadFailure(from);
    // Redis rejects an empty plain node in the listpack format.
    return type === RDB_LISTPACKS && from.start === from.end
      ? LOAD_BAD
      : appendText(db, shard, into, from);
  }
  if (form === LISTPACK) return loadListpack(db, shard, from, into);
  if (form !== ZIPLIST) return form < 0 ? loadFailure(from) : LOAD_BAD;
  if (!from.string()) return loadFailure(from);
  if (!old.open("ziplist", from)) return LOAD_BAD;
  let outcome = LOADED;
  while (outcome === LOADED && old.next()) outcome = appendText(db, shard, into, old);
  return outcome;
}

function loadListpack(db: Database, shard: number, from: RdbReader, into: LoadedValue): number {
  if (!from.listpack()) return loadFailure(from);
  const { source, view, start, end, elements } = from;
  const count = countEntries(source, start, end);
  if (count < 0 || (elements >= 0 && elements !== count)) return LOAD_BAD;
  let outcome = LOADED;
  for (let at = start; at < end && outcome === LOADED; at = entryEnd(source, at)) {
    text.read(source, view, at);
    outcome = appendText(db, shard, into, text);
  }
  return outcome;
}

/** Appends an element to the list, which may be empty. */
export function appendText(
  db: Database,
  shard: number,
  into: LoadedValue,
  from: ViewedRange,
): number {
  const { heap } = db.store;
  if (!takeText(heap, from, entry)) return LOAD_NO_MEMORY;
  if (into.kind === LIST_PACK) {
    const { length, small, view } = into;
    if (length + entry.length <= PACK_BYTES_MAX && !isReference(entry.bytes, 0)) {
      into.length = entry.write(small, view, length);
      view.setUint16(0, view.getUint16(0, true) + 1, true);
      return LOADED;
    }
    if (!enlarge(db, shard, into)) return dropped(heap);
  }
  const before = heap.balance;
  const isDone = insertEntry(db, shard, into.block, AFTER_ALL);
  settleValue(heap, into.block, before);
  return isDone ? LOADED : dropped(heap);
}

function dropped(heap: Heap): number {
  dropEntry(heap, entry);
  return LOAD_NO_MEMORY;
}

/** Converts the partly loaded list to the large encoding. */
function enlarge(db: Database, shard: number, into: LoadedValue): boolean {
  const { heap } = db.store;
  const head = makeValue(heap, shard, LIST);
  if (head === 0) return false;
  into.kind = LIST;
  into.block = head;
  const { length, small, view } = into;
  const count = view.getUint16(0, true);
  if (count === 0) return true;
  const before = heap.balance;
  const isDone = fillFirst(db, shard, head, small, view, COUNT_BYTES, length, count);
  settleValue(heap, head, before);
  return isDone;
}

/** Chooses the encoding of a fully loaded list. */
export function finishList(db: Database, shard: number, into: LoadedValue): number {
  if (into.kind === LIST_PACK) {
    const count = into.view.getUint16(0, true);
    if (count === 0) return LOAD_BAD;
    if (!exceedsListpack(db, into.length - COUNT_BYTES, count)) return LOADED;
    if (!enlarge(db, shard, into)) return LOAD_NO_MEMORY;
  }
  growEncoding(db, into.block, 0, 0);
  return LOADED;
}
