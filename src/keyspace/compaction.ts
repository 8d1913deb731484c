/**
 * Moves the records of keys out of a sparse span, so that the span returns to the pool. Eviction
 * leaves a few records in nearly every slab; without compaction, values of another size would need
 * new memory.
 *
 * Blocks have no type. Each is read as a record, and is one if a database maps its key to that
 * block. Tables do not move; for elements, see `element-compaction.ts`.
 */
import { assert } from "../base/assert.ts";
import { keySlot } from "../base/crc16.ts";
import type { Heap } from "../memory/heap.ts";
import {
  CHUNK_SHIFT,
  H_SNAPSHOT,
  KIND_SLAB,
  P_BUMP,
  P_KIND,
  P_USED,
  PAGE_UNIT_SHIFT,
  PAGES_PER_SPAN,
  pageRow,
  SPAN_UNIT_SHIFT,
  UNIT_MASK,
  USED_MASK,
} from "../memory/layout.ts";
import { CLASS_UNITS } from "../memory/size-classes.ts";
import type { Database } from "./database.ts";
import type { Store } from "./store.ts";

/** A span is sparse if at most this many of its units are in use: four fifths. */
export const SPARSE_UNITS: number = 0.8 * (1 << SPAN_UNIT_SHIFT);

/** Calls `visit` with the first block, the page row and the P_KIND of each slab of a span. */
function eachSlab(
  { heap }: Store,
  span: number,
  visit: (first: number, row: number, kind: number) => void,
): void {
  const words = heap.i32[span >>> CHUNK_SHIFT]!;
  for (let n = 0; n < PAGES_PER_SPAN; n++) {
    const first = (span + (n << PAGE_UNIT_SHIFT)) | 0;
    const row = pageRow(first >>> PAGE_UNIT_SHIFT);
    // The view of a chunk that was dropped is empty.
    const kind = words[row + P_KIND] ?? 0;
    if ((kind & 0xff) === KIND_SLAB) visit(first, row, kind);
  }
}

function unitsOf(kind: number): number {
  return CLASS_UNITS[(kind >>> 8) & 0xff]!;
}

/** Units in use in the slabs of the span that holds `p`. */
export function usedOfSpan(store: Store, p: number): number {
  const words = store.heap.i32[p >>> CHUNK_SHIFT]!;
  let used = 0;
  eachSlab(store, (p >> SPAN_UNIT_SHIFT) << SPAN_UNIT_SHIFT, (_, row, kind) => {
    used += (words[row + P_USED]! & USED_MASK) * unitsOf(kind);
  });
  return used;
}

/** The shard whose slabs are in a sparse span, else -1. Only a hint without that shard's lock. */
export function ownerIfSparse(store: Store, span: number): number {
  let owner = -1;
  if (usedOfSpan(store, span) <= SPARSE_UNITS)
    eachSlab(store, span, (_first, _row, kind) => (owner = kind >>> 16));
  return owner;
}

/** `span` points to the span's first unit. The shard is locked. */
export function vacateSpan(store: Store, shard: number, span: number): void {
  // A snapshot keeps pointers to records between its steps.
  if (store.control[H_SNAPSHOT] !== 0 || ownerIfSparse(store, span) !== shard) return;
  const { heap, table } = store;
  const words = heap.i32[span >>> CHUNK_SHIFT]!;
  const databases = store.databases.filter((db) => db.tables.attach());
  // An allocation may drain remote frees, and so release a whole slab. Only slabs with records are
  // sure to last, so find the records first.
  const records: { p: number; units: number; db: Database }[] = [];
  eachSlab(store, span, (first, row, kind) => {
    const units = unitsOf(kind);
    for (let unit = 0; unit < words[row + P_BUMP]!; unit += units) {
      const p = (first + unit) | 0;
      const db = databases.find((one) => findsRecord(one, shard, p, units));
      if (db !== undefined) records.push({ p, units, db });
    }
  });
  // Blocks of the span are freed last, or the allocator would hand them out again.
  const freed: number[] = [];
  for (const { db, p, units } of records) {
    assert(findsRecord(db, shard, p, units), "a record has moved under its shard's lock");
    let q = heap.alloc(shard, units);
    for (; q >>> SPAN_UNIT_SHIFT === span >>> SPAN_UNIT_SHIFT; q = heap.alloc(shard, units))
      freed.push(q);
    if (q === 0) break;
    copyBlock(heap, q, p, units);
    table.replaceFound(q);
    freed.push(p);
  }
  for (const p of freed) heap.free(shard, p);
  heap.trim(shard, 0);
}

export function copyBlock({ i32 }: Heap, to: number, from: number, units: number): void {
  const at = (from & UNIT_MASK) << 1;
  const words = i32[from >>> CHUNK_SHIFT]!.subarray(at, at + 2 * units);
  i32[to >>> CHUNK_SHIFT]!.set(words, (to & UNIT_MASK) << 1);
}

/** True if block `p` is a record of the database. It then becomes the table's last found. */
function findsRecord(db: Database, shard: number, p: number, units: number): boolean {
  const { store } = db;
  const blockEnd = ((p & UNIT_MASK) + units) * 8;
  const start = db.keyAt(p);
  const end = start > blockEnd ? start : start + db.keyLength(p);
  if (end > blockEnd) return false;
  const slot = keySlot(db.bytesOf(p), start, end);
  if (store.shardOf(slot) !== shard) return false;
  const view = db.viewOf(p);
  return (
    store.table.find(
      db.tables.rootOf(slot),
      store.table.hash(view, start, end),
      view,
      start,
      end,
    ) === p
  );
}
