/**
 * Arrays as values of RDB files and DUMP payloads, type 28:
 *
 *   count, then 0, or 1 and the index in front of the insert position
 *   for each element its index, a tag, and by that: 0 or 3 a string, 1 an int64, 2 a double
 *
 * All elements are written as strings, which Redis packs again when it loads them.
 */
import type { ViewedRange } from "../../base/byte-range.ts";
import { DOUBLE_CHARS_MAX, formatDouble } from "../../base/double.ts";
import { formatInt64, int64 } from "../../base/int64.ts";
import { type Database, SAVED } from "../../keyspace/database.ts";
import { makeValue } from "../../keyspace/values/large-value.ts";
import {
  LOAD_BAD,
  LOAD_NO_MEMORY,
  LOADED,
  type LoadedValue,
  loadFailure,
} from "../../keyspace/values/loaded-value.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { ARRAY } from "../../structures/record.ts";
import { addText } from "./add.ts";
import { fromHalves, highHalf, INDEX_END, type Index, lowHalf, plus } from "./indexes.ts";
import { countOf, find, indexHere, positionOf, rootOf, setPosition, textOf } from "./value.ts";

export const RDB_ARRAY = 28;

const STRING = 0;
const INTEGER = 1;
const DOUBLE = 2;
const SHORT_STRING = 3;
const STEP_ELEMENTS = 512;

const digits = new Uint8Array(DOUBLE_CHARS_MAX + 2);
const number: ViewedRange = { source: digits, view: new DataView(digits.buffer), start: 0, end: 0 };

function writeIndex(to: RdbWriter, index: Index): void {
  to.uint64(highHalf(index), lowHalf(index));
}

export function saveArray(db: Database, p: number, to: RdbWriter, from: number): number {
  const { store } = db;
  const head = db.blockOf(p);
  const count = countOf(store, head);
  if (from === 0) {
    const position = positionOf(store, head);
    to.count(count);
    to.count(position === 0 ? 0 : 1);
    if (position !== 0) writeIndex(to, plus(position, -1));
  }
  const end = Math.min(count, from + STEP_ELEMENTS);
  store.ordered.indexTree.seek(rootOf(store, head), from);
  const stop = to.length + STEP_BYTES;
  for (let n = from; n < end; n++, store.ordered.indexTree.next()) {
    if (to.length >= stop) return n;
    const text = textOf(store.heap, store.ordered.indexTree.item());
    writeIndex(to, indexHere(store));
    to.count(STRING);
    to.string(text.source, text.start, text.end);
  }
  return end < count ? end : SAVED;
}

/** `INDEX_END` if there is no valid one. */
function readIndex(from: RdbReader): Index {
  return from.uint64() ? fromHalves(int64.hi, int64.lo) : INDEX_END;
}

function readText(from: RdbReader): ViewedRange | null {
  const tag = from.count();
  if (tag === STRING || tag === SHORT_STRING) return from.element() ? from : null;
  if (tag === INTEGER) {
    if (!from.int64()) return null;
    number.end = formatInt64(int64.hi, int64.lo, digits, 0);
    return number;
  }
  const value = tag === DOUBLE ? from.double() : Number.NaN;
  if (!Number.isFinite(value)) return null;
  const text = formatDouble(value).replace(/^-?\d+$/, "$&.0");
  for (let i = 0; i < text.length; i++) digits[i] = text.charCodeAt(i);
  number.end = text.length;
  return number;
}

export function loadArray(
  { store }: Database,
  shard: number,
  _type: number,
  from: RdbReader,
  into: LoadedValue,
): number {
  if (into.kind === 0) {
    const count = from.count();
    const hasPosition = from.count();
    const last = hasPosition === 1 ? readIndex(from) : -1;
    if (count <= 0 || hasPosition < 0 || hasPosition > 1 || last === INDEX_END)
      return loadFailure(from);
    into.block = makeValue(store.heap, shard, ARRAY);
    if (into.block === 0) return LOAD_NO_MEMORY;
    setPosition(store, into.block, plus(last, 1));
    into.kind = ARRAY;
    into.left = count;
    into.next = from.at;
  }
  for (; into.left > 0; into.left--) {
    const index = readIndex(from);
    const text = index === INDEX_END ? null : readText(from);
    if (text === null) return loadFailure(from);
    if (find(store, into.block, index) !== 0) return LOAD_BAD;
    if (!addText(store, shard, into.block, index, text)) return LOAD_NO_MEMORY;
    into.next = from.at;
  }
  return LOADED;
}
