/**
 * The keyspace's side of the heap check: databases, tables, segments, records and the blocks of
 * big strings, and the databases that were flushed and wait to be freed. Everything found is
 * marked as reached.
 */

import { keySlot } from "../../base/crc16.ts";
import { BIG_STRING_BYTES, SLOTS } from "../../limits.ts";
import {
  CHUNK_SHIFT,
  H_SNAPSHOT,
  S_INTEREST_ROOT,
  S_KEPT,
  S_READERS,
  S_REMOVED,
  S_SIDE_TABLES,
  shardRow,
  UNIT_MASK,
} from "../../memory/layout.ts";
import { blockSize } from "../../memory/size-classes.ts";
import {
  FLAG_LONG,
  hasBlock,
  isBig,
  isLarge,
  isLong,
  isOfModule,
  POINTER_BYTES,
  recordUnits,
  STRING_INT32,
  STRING_INT64,
  STRING_LAST,
} from "../../structures/record.ts";
import {
  depthOf,
  eachOfSegment,
  eachRecord,
  eachSegment,
  segmentInfo,
} from "../../structures/table-walks.ts";
import type { Database } from "../database.ts";
import { dueTime, isMissed } from "../expiry/expiry.ts";
import { expirySeconds } from "../expiry/schedule.ts";
import { eachLabelBlock } from "../indexes/label-index.ts";
import { SIDE_TABLES } from "../tables/side-table.ts";
import { BIG_BLOCK_LOOSE, BIG_BLOCK_ORPHAN, bigCapacity } from "../values/big-string.ts";
import { unitsOfValue, V_KIND, V_NEXT, valueWord } from "../values/large-value.ts";
import { I_FIRST } from "../watch/watched-keys.ts";
import { type HeapCheck, hex, reach, unitsAt } from "./marks.ts";

type Found = { keys: number; expires: number; units: number };

/** Thrown to leave a table that cannot be followed further. */
class Unsound extends Error {}

/** Checks the flushed databases that are not freed yet. `pointers` are their blocks of roots. */
export function checkGarbage(check: HeapCheck, db: Database, pointers: readonly number[]): void {
  const { heap } = db.store;
  for (const pointer of pointers) {
    // The block may have been freed after the list was read.
    if (unitsAt(heap, pointer) === 0) continue;
    if (reach(check, pointer, "the garbage list") === 0) continue;
    const m = heap.i32[pointer >>> CHUNK_SHIFT]!;
    const base = (pointer & UNIT_MASK) << 1;
    for (let slot = 0; slot < SLOTS; slot++) {
      const root = m[base + slot]!;
      if (root === 0) continue;
      attempt(check, `flushed slot ${slot}`, () => walk(check, db, root, `flushed slot ${slot}`));
    }
  }
}

/** Runs a walk. A damaged table may lead it anywhere, so any exception is reported as a problem. */
function attempt(check: HeapCheck, what: string, run: () => void): void {
  try {
    run();
  } catch (error) {
    check.findings.add(`${what}: ${error instanceof Error ? error.message : String(error)}`);
  }
}

export function checkDatabase(check: HeapCheck, db: Database): void {
  const { store } = db;
  const row = db.tables.row;
  const pointer = store.control[row]!;
  if (pointer === 0) return;
  if (reach(check, pointer, `database ${db.index}`) === 0) return;
  const keys = new Int32Array(store.shards);
  const expires = new Int32Array(store.shards);
  for (let slot = 0; slot < SLOTS; slot++) {
    if (db.tables.rootOf(slot) === 0 && db.tables.slotBytes(slot) === 0) continue;
    const what = `db ${db.index} slot ${slot}`;
    attempt(check, what, () => {
      const found = checkSlot(check, db, slot, what);
      const shard = store.shardOf(slot);
      keys[shard] = keys[shard]! + found.keys;
      expires[shard] = expires[shard]! + found.expires;
    });
  }
  for (let shard = 0; shard < store.shards; shard++) {
    const what = `db ${db.index} shard ${shard}`;
    expect(check, `${what} keys`, db.tables.shardKeys(shard), keys[shard]!);
    expect(check, `${what} expires`, db.tables.shardExpires(shard), expires[shard]!);
    const [first, last] = [store.firstSlot(shard), store.firstSlot(shard + 1) - 1];
    let bytes = 0;
    for (let slot = first; slot <= last; slot++) bytes += db.tables.slotBytes(slot);
    expect(check, `${what} bytes`, db.tables.slotRangeBytes(first, last), bytes);
  }
}

function expect(check: HeapCheck, what: string, counted: number, found: number): void {
  if (counted !== found) check.findings.add(`${what}: ${counted} counted, ${found} found`);
}

function checkSlot(check: HeapCheck, db: Database, slot: number, what: string): Found {
  const root = db.tables.rootOf(slot);
  const { table } = db.store;
  if (root === 0) {
    expect(check, `${what} bytes`, db.tables.slotBytes(slot), 0);
    return { keys: 0, expires: 0, units: 0 };
  }
  const found = walk(check, db, root, what);
  expect(check, `${what} mark`, db.tables.nextSlot(slot, slot), slot);
  expect(check, `${what} keys`, table.count(root), found.keys);
  expect(check, `${what} expires`, table.expires(root), found.expires);
  if (found.expires > 0)
    expect(check, `${what} expiry mark`, db.tables.nextExpiring(slot, slot), slot);
  expect(check, `${what} bytes`, db.tables.slotBytes(slot), found.units * 8);
  eachRecord(table, root, (p) => checkPlace(check, db, slot, p, what));
  return found;
}

/** Checks a table and marks its blocks as reached. Throws `Unsound` if it cannot be walked. */
function walk(check: HeapCheck, db: Database, root: number, what: string): Found {
  const { heap, table } = db.store;
  const found: Found = { keys: 0, expires: 0, units: 0 };
  if (unitsAt(heap, root) === 0) throw new Unsound(`its root is ${hex(root)}`);
  const depth = depthOf(table, root);
  if (depth > 0) reach(check, root, what);
  eachSegment(table, root, (segment) => {
    if (reach(check, segment, `${what}: the table`) === 0) throw new Unsound("a broken segment");
    const info = segmentInfo(table, segment);
    if (info.depth > depth) throw new Unsound(`a segment has depth ${info.depth} of ${depth}`);
    if (info.count > info.capacity) throw new Unsound(`a segment has ${info.count} entries`);
    expect(check, `${what}: places of a segment`, info.taken, info.count);
    let expires = 0;
    eachOfSegment(table, segment, (p) => {
      const units = checkRecord(check, db, p, what);
      if (units === 0) throw new Unsound("a broken record");
      found.units += units;
      found.keys++;
      const expiry = db.expiryOf(p);
      if (expiry === 0) return;
      expires++;
      if (info.earliest >>> 0 > expirySeconds(expiry) >>> 0) {
        check.findings.add(`${what}: a record expires before its segment's earliest`);
      }
    });
    expect(check, `${what}: expiring entries of a segment`, info.expires, expires);
    found.expires += expires;
  });
  return found;
}

/** Checks a record and its value's blocks. Returns their units; 0 for an unreadable record. */
function checkRecord(check: HeapCheck, db: Database, p: number, what: string): number {
  const { heap } = db.store;
  const units = reach(check, p, `${what}: an entry`);
  if (units === 0) return 0;
  if (heap.blocks !== null) heap.blocks.check(p);
  const kind = db.kindOf(p);
  const record = `${what}: record ${hex(p)}`;
  if ((isOfModule(kind) ? db.typeOf(p) : db.types[kind]) === undefined) {
    check.findings.add(`${record} has kind ${kind}`);
    return 0;
  }
  const flags = db.head(p) & 0xff;
  const length = db.valueLength(p);
  const needed = recordUnits(flags, db.keyLength(p), hasBlock(kind) ? POINTER_BYTES : length);
  // Small values of other types may have room to spare.
  const fits = kind > STRING_LAST ? needed <= units : blockSize(needed) === units;
  if (!fits) {
    check.findings.add(`${record} needs ${needed} units and has ${units}`);
    if (needed > units) return 0;
  }
  if (!isBig(kind) && ((flags & FLAG_LONG) !== 0) !== isLong(db.keyLength(p), length)) {
    check.findings.add(`${record} has the wrong form for its lengths`);
  }
  if (db.deltaOf(p) !== 0 && heap.control[H_SNAPSHOT] === 0)
    check.findings.add(`${record} has a delta, and no snapshot runs`);
  if (isLarge(kind)) return units + checkLarge(check, db, db.blockOf(p), record);
  if (kind <= STRING_LAST) checkString(check, kind, length, record);
  return isBig(kind) ? units + checkBig(check, db, p, record) : units;
}

function checkString(check: HeapCheck, kind: number, length: number, record: string): void {
  if (kind === STRING_INT32) expect(check, `${record}: bytes of a number`, length, 4);
  if (kind === STRING_INT64) expect(check, `${record}: bytes of a number`, length, 8);
  if (length > BIG_STRING_BYTES !== isBig(kind)) {
    check.findings.add(`${record} of kind ${kind} has ${length} bytes`);
  }
}

/** Checks the large values that wait to be freed, and marks their blocks as reached. */
export function checkRemoved(check: HeapCheck, db: Database): void {
  const { heap, shards } = db.store;
  for (let shard = 0; shard < shards; shard++) {
    let head = heap.control[shardRow(shard) + S_REMOVED]!;
    while (head !== 0) {
      const value = head;
      const what = `shard ${shard}: removed value ${hex(value)}`;
      head = unitsAt(heap, value) === 0 ? 0 : valueWord(heap, value, V_NEXT);
      attempt(check, what, () => checkLarge(check, db, value, what));
    }
  }
}

/**
 * Marks the blocks outside the databases as reached: indexes, tracked and watched keys, blocked
 * clients, a snapshot's old values, and the side tables.
 */
export function checkHidden(check: HeapCheck, db: Database): void {
  const { heap, interest, shards, table, waiters } = db.store;
  const requests = new Set<number>();
  const reachAll = (root: number, what: string): void => {
    if (root === 0) return;
    if (depthOf(table, root) > 0) reach(check, root, what);
    eachSegment(table, root, (segment) => {
      if (reach(check, segment, what) === 0) throw new Unsound("a broken segment");
      eachOfSegment(table, segment, (p) => reach(check, p, what));
    });
  };
  for (let shard = 0; shard < shards; shard++) {
    const indexes = `shard ${shard}: search indexes`;
    attempt(check, indexes, () =>
      db.store.indexes?.eachBlock(shard, (p) => reach(check, p, indexes)),
    );
    const labels = `shard ${shard}: labels`;
    attempt(check, labels, () => eachLabelBlock(db.store, shard, (p) => reach(check, p, labels)));
    const readers = `shard ${shard}: tracked keys`;
    attempt(check, readers, () => reachAll(heap.control[shardRow(shard) + S_READERS]!, readers));
    const what = `shard ${shard}: rows of interest`;
    attempt(check, what, () => {
      const root = heap.control[shardRow(shard) + S_INTEREST_ROOT]!;
      reachAll(root, what);
      eachRecord(table, root, (row) => {
        let p = interest.word(row, I_FIRST);
        for (; p !== 0 && reach(check, p, what) !== 0; p = waiters.next(p)) {
          const request = waiters.requestOf(p);
          if (!requests.has(request)) reach(check, request, what);
          requests.add(request);
        }
      });
    });
    const kept = `shard ${shard}: keys kept for a snapshot`;
    attempt(check, kept, () => {
      const root = heap.control[shardRow(shard) + S_KEPT]!;
      reachAll(root, kept);
      eachRecord(table, root, (p) => {
        const owned = db.store.kept.eachBlock(p, (block) => {
          if (reach(check, block, kept) === 0) throw new Unsound("a broken block");
        });
        if (owned !== 0) checkLarge(check, db, owned, kept);
      });
    });
  }
  for (let n = 0; n < SIDE_TABLES; n++) {
    const what = `side table ${n}`;
    attempt(check, what, () => reachAll(heap.control[shardRow(shards) + S_SIDE_TABLES + n]!, what));
  }
}

/** Marks all blocks of a large value as reached. Returns their units. */
function checkLarge(check: HeapCheck, db: Database, head: number, what: string): number {
  const { heap } = db.store;
  let units = reach(check, head, what);
  if (units === 0) return 0;
  const type = db.types[valueWord(heap, head, V_KIND)];
  if (type?.eachBlock === undefined) throw new Unsound("a large value of no known kind");
  type.eachBlock(db, head, (block) => {
    const more = reach(check, block, what);
    if (more === 0) throw new Unsound(`${what} has a broken block`);
    units += more;
  });
  expect(check, `${what}: units`, unitsOfValue(heap, head), units);
  return units;
}

function checkBig(check: HeapCheck, db: Database, p: number, record: string): number {
  const { heap } = db.store;
  const block = db.blockOf(p);
  const units = reach(check, block, record);
  if (units === 0) return 0;
  if (bigCapacity(heap, block) < db.valueLength(p)) {
    check.findings.add(`${record} is longer than its block`);
  }
  const m = heap.i32[block >>> CHUNK_SHIFT]!;
  const at = (block & UNIT_MASK) << 1;
  const isOrphan = (Atomics.load(m, at) & BIG_BLOCK_ORPHAN) !== 0;
  if (isOrphan || m[at + BIG_BLOCK_LOOSE] !== 0) {
    check.findings.add(`${record} has a block that does not know of it`);
  }
  return units;
}

/** A record must be in the table of its key's slot, and be found there by its key. */
function checkPlace(check: HeapCheck, db: Database, slot: number, p: number, what: string): void {
  const { store } = db;
  const { table } = store;
  const expiry = dueTime(db, p);
  if (expiry !== 0 && isMissed(store, store.shardOf(slot), expiry)) {
    check.findings.add(`${what}: the expiry walk comes too late for record ${hex(p)}`);
  }
  const u8 = db.bytesOf(p);
  const start = db.keyAt(p);
  const end = start + db.keyLength(p);
  const right = keySlot(u8, start, end);
  if (right !== slot) {
    check.findings.add(`${what}: record ${hex(p)} belongs to slot ${right}`);
  } else if (table.find(db.tables.rootOf(slot), table.hashOf(p), db.viewOf(p), start, end) !== p) {
    check.findings.add(`${what}: record ${hex(p)} is not found by its key`);
  }
}
