/** Removes list elements and frees unused space. Removal cannot run out of memory. */
import type { Args } from "../../base/args.ts";
import { assert } from "../../base/assert.ts";
import { moveBytes } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { KEEP_EXPIRY } from "../../keyspace/record-writer.ts";
import { entryBlock, passEntry, unlinkBlock } from "../../keyspace/values/big-entry.ts";
import { hasDelta } from "../../keyspace/values/large-value.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import { entryEnd, isReference } from "../../structures/entry.ts";
import { LIST, LIST_PACK } from "../../structures/record.ts";
import { keepOpen, openNeighbor, positionInRun, run, spliceOpen, tidyOpen } from "./blocks.ts";
import { addEntryBytes, entryBytesOf, isQuicklist, leaveQuicklist } from "./encoding.ts";
import { findWanted } from "./search.ts";
import {
  COUNT_BYTES,
  entry,
  gatherElements,
  listLength,
  openRun,
  seek,
  writeToPack,
} from "./value.ts";

/** After a removal, a large list with at most this many entry bytes becomes small again. */
const PACK_AGAIN_MAX = 256;

/**
 * Removes the `count` entries between two positions of the open run. Their out-of-line strings must
 * already be released. Returns the record, which may have moved.
 */
function removeOpen(
  db: Database,
  args: Args,
  i: number,
  p: number,
  from: number,
  to: number,
  count: number,
): number {
  const { head } = run;
  if (head === 0) {
    const rest = run.count - count;
    const q = db.writer.splice(args, i, p, from - db.valueAt(p), to - from, 0);
    assert(q !== 0, "a small list needs memory to shrink");
    db.viewOf(q).setUint16(db.valueAt(q), rest, true);
    return q;
  }
  const { heap } = db.store;
  const slot = args.slot[i]!;
  const shard = db.store.shardOf(slot);
  const before = heap.balance;
  if (hasDelta(heap, head)) db.store.kept.deltas.removed(head, head, run.first, count);
  spliceOpen(db, shard, head, from, to - from, 0, -count);
  tidyOpen(db, shard, head);
  addEntryBytes(heap, head, from - to);
  db.writer.settle(slot, head, before);
  return p;
}

/** Precedes the removal of the open run's entry at `at`, and frees any out-of-line string. */
function releaseEntry(db: Database, args: Args, i: number, p: number, at: number): void {
  keepOpen(db);
  const block = entryBlock(run.source, at);
  if (block === 0) return;
  const { heap } = db.store;
  const before = heap.balance;
  unlinkBlock(heap, block);
  settleReference(db, args, i, p, before);
}

/**
 * After a move to another list, drops this list's ownership of the element's out-of-line string.
 */
export function passTaken(db: Database, args: Args, i: number, p: number, isLeft: boolean): void {
  if (!isReference(entry.bytes, 0)) return;
  const { heap } = db.store;
  const at = seek(db, p, isLeft ? 0 : listLength(db, p) - 1);
  keepOpen(db);
  const before = heap.balance;
  passEntry(heap, run.source, at);
  settleReference(db, args, i, p, before);
}

/** Updates the list's size after an out-of-line element was removed. */
function settleReference(db: Database, args: Args, i: number, p: number, before: number): void {
  const head = db.blockOf(p);
  addEntryBytes(db.store.heap, head, -BIG_STRING_BYTES);
  db.writer.settle(args.slot[i]!, head, before);
}

/**
 * Removes the element at a position in the open run, which must not be the only one of the list.
 */
export function removeElement(db: Database, args: Args, i: number, p: number, at: number): void {
  releaseEntry(db, args, i, p, at);
  settleEncoding(db, args, i, removeOpen(db, args, i, p, at, entryEnd(run.source, at), 1));
}

/** Removes `count` elements at an end. Returns the record. */
export function removeEnd(
  db: Database,
  args: Args,
  i: number,
  p: number,
  isLeft: boolean,
  count: number,
): number {
  let q = p;
  for (let rest = count; rest > 0;) {
    openRun(db, q, isLeft ? 0 : listLength(db, q) - 1);
    const n = Math.min(rest, run.count);
    const at = positionInRun(isLeft ? n : run.count - n);
    const from = isLeft ? run.start : at;
    const to = isLeft ? at : run.end;
    // Only a block's first entry can be a reference.
    releaseEntry(db, args, i, q, run.start);
    q = removeOpen(db, args, i, q, from, to, n);
    rest -= n;
  }
  return q;
}

/**
 * Removes elements from both ends, and deletes the key if none remain. Returns the deletion's
 * keyspace event, if any.
 */
export function removeEnds(
  db: Database,
  args: Args,
  i: number,
  p: number,
  left: number,
  right: number,
): "del" | "" {
  if (left + right >= listLength(db, p)) {
    db.remove(args, i, p);
    return "del";
  }
  const q = removeEnd(db, args, i, p, true, left);
  settleEncoding(db, args, i, removeEnd(db, args, i, q, false, right));
  return "";
}

/**
 * Removes the first `limit` elements equal to argument `j`, or the last if `isFromEnd`. Call `want`
 * with `j` first. Returns the number removed; the record may have moved.
 */
export function removeEqual(
  db: Database,
  args: Args,
  i: number,
  p: number,
  j: number,
  limit: number,
  isFromEnd: boolean,
): number {
  let removed = 0;
  openRun(db, p, isFromEnd ? listLength(db, p) - 1 : 0);
  for (;;) {
    const { first, count } = run;
    const left = limit - removed;
    const skipped = isFromEnd ? Math.max(countWanted(db, args, j) - left, 0) : 0;
    const n = removeFromRun(db, args, i, p, j, skipped, left);
    removed += n;
    const index = isFromEnd ? first - 1 : first + count - n;
    // A small list is one run, and its record may have moved.
    if (run.head === 0 || removed >= limit || index < 0 || index >= listLength(db, p))
      return removed;
    if (n === 0) openNeighbor(db, isFromEnd);
    else openRun(db, p, index);
  }
}

function countWanted(db: Database, args: Args, j: number): number {
  let count = 0;
  let at = findWanted(db.store.heap, args, j, run.start);
  for (; at >= 0; count++) at = findWanted(db.store.heap, args, j, entryEnd(run.source, at));
  return count;
}

/** Compact in place. `removeOpen` closes the last gap. */
function removeFromRun(
  db: Database,
  args: Args,
  i: number,
  p: number,
  j: number,
  skipped: number,
  limit: number,
): number {
  const { source, start, view } = run;
  let removed = 0;
  let gap = start;
  let gapEnd = start;
  let at = start;
  for (let seen = 0; removed < limit; seen++) {
    at = findWanted(db.store.heap, args, j, at);
    if (at < 0) break;
    const end = entryEnd(source, at);
    if (seen >= skipped) {
      releaseEntry(db, args, i, p, at);
      if (gap < gapEnd) moveBytes(source, view, gap, gapEnd, at - gapEnd);
      gap += at - gapEnd;
      gapEnd = end;
      removed++;
    }
    at = end;
  }
  if (removed > 0) removeOpen(db, args, i, p, gap, gapEnd, removed);
  return removed;
}

/** Call after a removal: converts a list that has become short to a smaller encoding. */
export function settleEncoding(db: Database, args: Args, i: number, p: number): void {
  if (db.kindOf(p) !== LIST) return;
  const { heap } = db.store;
  const head = db.blockOf(p);
  leaveQuicklist(db, head);
  if (isQuicklist(heap, head) || entryBytesOf(heap, head) > PACK_AGAIN_MAX) return;
  const count = listLength(db, p);
  gatherElements(db, p);
  const q = db.writer.write(args, i, p, LIST_PACK, COUNT_BYTES + entry.length, KEEP_EXPIRY);
  // Without memory for it the list stays large.
  if (q !== 0) writeToPack(db, q, COUNT_BYTES, count);
}
