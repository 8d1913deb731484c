/**
 * Builds whole sets, when converting encodings or combining sets. The old value is replaced only
 * once the new set is complete, so it can supply members.
 *
 * All functions return the record, or 0 if out of memory, with the key unchanged.
 */
import type { Args } from "../../base/args.ts";
import { copyBytes } from "../../base/bytes.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import type { Database } from "../../keyspace/database.ts";
import { addElement, beginElements, beginExactElements } from "../../keyspace/values/elements.ts";
import { makeValue, settleValue } from "../../keyspace/values/large-value.ts";
import { SMALL_BYTES_MAX } from "../../keyspace/values/thresholds.ts";
import { writeEntry, writeIntegerEntry } from "../../structures/entry.ts";
import { MEMBER, SET, SET_INTS, SET_PACK } from "../../structures/record.ts";
import { Member } from "./member.ts";
import { type Members, PACK_AT } from "./members.ts";
import type { SortedInts } from "./sorted-ints.ts";

/** Entries are staged here, because the destination record may also be their source. */
const stage = new Uint8Array(SMALL_BYTES_MAX + 1);
const stageView = new DataView(stage.buffer);
const moved = new Member();

/** Writes a listpack set of these members plus one extra. */
export function writePack(
  db: Database,
  args: Args,
  key: number,
  old: number,
  members: Members,
  last: Member | null,
  expiryMs: number,
): number {
  let count = 0;
  let at = PACK_AT;
  while (members.next(moved)) {
    at = stageEntry(moved, at);
    count++;
  }
  if (last !== null) {
    at = stageEntry(last, at);
    count++;
  }
  stageView.setUint16(0, count, true);
  const p = db.writer.write(args, key, old, SET_PACK, at, expiryMs);
  if (p === 0) return 0;
  copyBytes(db.bytesOf(p), db.viewOf(p), db.valueAt(p), stage, stageView, 0, at);
  return p;
}

/** Returns the position after the entry. */
function stageEntry(member: Member, at: number): number {
  if (member.toInteger()) return writeIntegerEntry(stage, at, member.hi, member.lo);
  const { source, view, start, end } = member;
  return writeEntry(stage, stageView, at, source, view, start, end);
}

/** Writes a non-empty intset. */
export function writeInts(
  db: Database,
  args: Args,
  key: number,
  old: number,
  ints: SortedInts,
  expiryMs: number,
): number {
  const p = db.writer.write(args, key, old, SET_INTS, ints.bytes, expiryMs);
  if (p !== 0) ints.write(db.viewOf(p), db.valueAt(p));
  return p;
}

/** Writes a large set of these members plus one extra, with its table sized for `room`. */
export function writeLarge(
  db: Database,
  args: Args,
  key: number,
  old: number,
  members: Members,
  last: Member | null,
  room: number,
  expiryMs: number,
): number {
  const shard = db.store.shardOf(args.slot[key]!);
  const head = makeLarge(db, shard, members, last, room);
  if (head === 0) return 0;
  const p = db.writer.writeValue(args, key, old, head, expiryMs);
  if (p === 0) db.dropUnlinked(shard, head);
  return p;
}

/** Builds a large set, not yet attached to a record. Returns its header, or 0 if out of memory. */
export function makeLarge(
  db: Database,
  shard: number,
  members: Members,
  last: Member | null,
  room: number,
): number {
  const { store } = db;
  const { heap } = store;
  const head = makeValue(heap, shard, SET);
  if (head === 0) return 0;
  const before = heap.balance;
  const begin = members.count === room ? beginExactElements : beginElements;
  let isWhole = begin(store, shard, head, room);
  while (isWhole && members.next(moved)) isWhole = addNew(store, shard, head, moved);
  if (isWhole && last !== null) isWhole = addNew(store, shard, head, last);
  settleValue(heap, head, before);
  if (isWhole) return head;
  db.dropUnlinked(shard, head);
  return 0;
}

/** Adds a member that a large set does not have. False if out of memory, with nothing changed. */
function addNew(store: StoreContext, shard: number, head: number, member: Member): boolean {
  member.toText();
  store.elements.seek(member.source, member.view, member.start, member.end);
  return addElement(store, shard, head, MEMBER, 0) !== 0;
}
