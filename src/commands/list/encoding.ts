/**
 * The encoding that OBJECT ENCODING reports for a list. It follows Redis's rule, regardless of our
 * storage: a list becomes a quicklist above `list-max-listpack-size`, and a listpack again when a
 * removal leaves half of that. A small list is always a listpack; a large one tracks this in a
 * header word:
 *
 *   bit 31        it is a quicklist
 *   bits 0 to 30  bytes of its entries, modulo 2^31; one that is a reference has 64 KiB more
 */
import type { Database } from "../../keyspace/database.ts";
import {
  setValueWord,
  unitsOfValue,
  V_COUNT,
  V_OWN_2,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import { UNIT_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";

const SIZE = V_OWN_2;
const QUICKLIST: number = 1 << 31;
const BYTES_MASK = 0x7fffffff;

/** A listpack's overhead beyond its entries. */
const LISTPACK_BYTES = 7;
/** Listpack size limits for `list-max-listpack-size` -1, -2 and so on. */
const BYTES_MAX: readonly number[] = [4096, 8192, 16384, 32768, 65536];
/** The size limit when the directive is an element count. */
const COUNTED_BYTES_MAX = 8192;

export function addEntryBytes(heap: Heap, head: number, bytes: number): void {
  const size = valueWord(heap, head, SIZE);
  setValueWord(heap, head, SIZE, (size & QUICKLIST) | ((size + bytes) & BYTES_MASK));
}

/** Total size of the entries, saturating at BYTES_MASK. */
export function entryBytesOf(heap: Heap, head: number): number {
  if (unitsOfValue(heap, head) >>> 0 > BYTES_MASK / UNIT_BYTES) return BYTES_MASK;
  return valueWord(heap, head, SIZE) & BYTES_MASK;
}

export function isQuicklist(heap: Heap, head: number): boolean {
  return valueWord(heap, head, SIZE) < 0;
}

/** Marks a list as a quicklist if it is too long with `bytes` and `count` elements added. */
export function growEncoding(db: Database, head: number, bytes: number, count: number): void {
  const { heap } = db.store;
  const size = valueWord(heap, head, SIZE);
  if (size < 0) return;
  const all = entryBytesOf(heap, head) + bytes;
  if (!exceedsListpack(db, all, valueWord(heap, head, V_COUNT) + count)) return;
  setValueWord(heap, head, SIZE, size | QUICKLIST);
}

/** Copies a list's entry size and quicklist flag. */
export function copyEntryBytes(heap: Heap, from: number, to: number): void {
  setValueWord(heap, to, SIZE, valueWord(heap, from, SIZE));
}

/** True if `count` elements totalling `bytes` exceed the listpack limit. */
export function exceedsListpack(db: Database, bytes: number, count: number): boolean {
  const limit = db.store.thresholds.listSize;
  const all = bytes + LISTPACK_BYTES;
  if (limit < 0) return all > bytesMax(limit);
  return all > COUNTED_BYTES_MAX || count > Math.max(limit, 1);
}

function bytesMax(limit: number): number {
  return BYTES_MAX[Math.min(-limit, BYTES_MAX.length) - 1]!;
}

/** After a removal, marks a quicklist as a listpack again if it is short enough. */
export function leaveQuicklist(db: Database, head: number): void {
  const { heap, thresholds } = db.store;
  if (!isQuicklist(heap, head)) return;
  const limit = thresholds.listSize;
  const all = entryBytesOf(heap, head) + LISTPACK_BYTES;
  const isShort =
    limit < 0
      ? all <= bytesMax(limit) >> 1
      : all <= COUNTED_BYTES_MAX && valueWord(heap, head, V_COUNT) <= Math.max(limit, 1) >> 1;
  if (isShort) setValueWord(heap, head, SIZE, valueWord(heap, head, SIZE) & BYTES_MASK);
}
