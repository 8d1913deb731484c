/** Entries for a consumer: new ones, and those that it got before and has not acknowledged. */

import type { Args } from "../../base/args.ts";
import type { Database } from "../../keyspace/database.ts";
import { valueWord } from "../../keyspace/values/large-value.ts";
import type { Reply } from "../../protocol/reply.ts";
import { StreamId } from "../../structures/stream-id.ts";
import { replyWhole } from "../core/integer-arguments.ts";
import { replyId, StreamEntries } from "./entries.ts";
import {
  IdList,
  type Names,
  propagateAck,
  propagateClaim,
  propagateConsumer,
  propagateProgress,
} from "./group-effects.ts";
import {
  addConsumer,
  consumerTree,
  findNamed,
  setActive,
  setEntriesRead,
  setSeen,
  V_BY_TIME,
  V_DELIVERED,
} from "./groups.ts";
import {
  addPending,
  deliveredAt,
  deliveriesOf,
  findPending,
  givePending,
  indexByTime,
  isIdle,
  pendingAfter,
  pendingFrom,
  removePending,
  setDelivery,
} from "./pending-entries.ts";
import { readWith } from "./progress.ts";
import { readId, V_LAST_ID, writeId } from "./value.ts";

const entries = new StreamEntries();
const from = new StreamId();
const newest = new StreamId();
const last = new StreamId();
last.toLast();
const ids = new IdList();
const idle = new IdList();
const deleted = new IdList();

/** Finds or creates the consumer that is making the request. Returns 0 if out of memory. */
export function askingConsumer(
  db: Database,
  args: Args,
  names: Names,
  head: number,
  group: number,
): number {
  const { store } = db;
  const found = findNamed(db, group, args, names.consumer);
  if (found !== 0) {
    setSeen(db, found, store.stampMs);
    return found;
  }
  const shard = store.shardOf(args.slot[names.key]!);
  const consumer = addConsumer(db, shard, head, group);
  if (consumer === 0) return 0;
  propagateConsumer(db, args, names);
  db.changes.streamGroups("xgroup-createconsumer", args, names.key);
  return consumer;
}

/**
 * Records a first delivery of an entry to a consumer, replacing any previous owner. False if out of
 * memory.
 */
function give(
  db: Database,
  shard: number,
  head: number,
  group: number,
  consumer: number,
  id: StreamId,
): boolean {
  let pending = findPending(db, group, id);
  if (pending === 0) pending = addPending(db, shard, head, group, consumer, id);
  else if (!givePending(db, shard, head, group, pending, consumer)) return false;
  if (pending === 0) return false;
  setDelivery(db, shard, head, group, pending, db.store.stampMs, 1);
  return true;
}

/** The options of a consumer's read. A `count` of 0 means no limit. */
export type ReadOptions = {
  count: number;
  noAck: boolean;
  /** Pending entries idle for this long are delivered before new ones; -1 disables that. */
  claimMs: number;
  /** Read the consumer's pending entries after this ID; null reads new entries. */
  after: StreamId | null;
};

/**
 * Replies with a stream's key and the consumer's entries. Returns "nothing", without a reply, if
 * there is nothing new, or "full" if out of memory.
 */
export function deliver(
  db: Database,
  args: Args,
  names: Names,
  head: number,
  group: number,
  options: ReadOptions,
  reply: Reply,
): "nothing" | "served" | "full" {
  const { heap } = db.store;
  const slot = args.slot[names.key]!;
  const before = heap.balance;
  const consumer = askingConsumer(db, args, names, head, group);
  let outcome: ReturnType<typeof deliver> = consumer === 0 ? "full" : "served";
  ids.clear();
  idle.clear();
  deleted.clear();
  if (options.after === null && consumer !== 0) {
    const mayClaim = options.claimMs >= 0;
    if (mayClaim && !indexByTime(db, db.store.shardOf(slot), group)) outcome = "full";
    else if (mayClaim) findIdle(db, head, group, options.claimMs, options.count);
    if (deleted.count > 0) forgetDeleted(db, args, names, head, group);
    if (outcome === "served" && idle.count === 0 && !toNew(db, head, group)) outcome = "nothing";
  }
  if (outcome === "served") {
    if (reply.proto !== 3) reply.array(2);
    reply.bulk(args.source(names.key), args.start[names.key]!, args.end[names.key]!);
    if (options.after !== null)
      replyOld(db, args, names, head, group, consumer, options.after, options.count, reply);
    else if (!replyNew(db, args, names, head, group, consumer, options, reply)) outcome = "full";
  }
  db.writer.settle(slot, head, before);
  return outcome;
}

/** False if the group has been given the stream's last ID. */
export function mayHaveNew(db: Database, head: number, group: number): boolean {
  readId(db.store.heap, group, V_DELIVERED, from);
  readId(db.store.heap, head, V_LAST_ID, newest);
  return from.compare(newest) < 0;
}

/** Moves to the group's first undelivered entry; false if there is none. */
function toNew(db: Database, head: number, group: number): boolean {
  if (!mayHaveNew(db, head, group)) return false;
  readId(db.store.heap, group, V_DELIVERED, from);
  from.increment();
  entries.begin(db, head, from, last);
  return entries.next();
}

/**
 * Lists up to `count` idle entries (0: all) in `idle`, oldest first, using the group's time index.
 * Those on the way that the stream lacks go to `deleted`.
 */
function findIdle(db: Database, head: number, group: number, idleMs: number, count: number): void {
  const { heap, stampMs } = db.store;
  const { idTree } = db.store.ordered;
  const root = valueWord(heap, group, V_BY_TIME);
  for (let n = 0; n < idTree.total(root) && (count === 0 || idle.count < count); n++) {
    idTree.seek(root, n);
    const pending = idTree.item();
    if (!isIdle(heap, pending, stampMs, idleMs)) return;
    from.readItem(heap, pending);
    entries.begin(db, head, from, from);
    (entries.next() ? idle : deleted).add(from);
  }
}

/** Removes the entries of `deleted` from the pending list, as XAUTOCLAIM does. */
function forgetDeleted(db: Database, args: Args, names: Names, head: number, group: number): void {
  const shard = db.store.shardOf(args.slot[names.key]!);
  for (let n = 0; n < deleted.count; n++) {
    deleted.read(n, from);
    removePending(db, shard, head, group, findPending(db, group, from));
  }
  propagateAck(db, args, names, deleted);
  db.changes.streamGroups("", args, names.key, deleted.count);
}

/** The earliest Unix time at which `findIdle` will find an entry, if the group does not change. */
export function firstIdleAt(db: Database, head: number, group: number, idleMs: number): number {
  const { heap, stampMs } = db.store;
  const { idTree } = db.store.ordered;
  const root = valueWord(heap, group, V_BY_TIME);
  for (let n = 0; n < idTree.total(root); n++) {
    idTree.seek(root, n);
    const pending = idTree.item();
    if (!isIdle(heap, pending, stampMs, idleMs)) return deliveredAt(heap, pending) + idleMs;
    from.readItem(heap, pending);
    entries.begin(db, head, from, from);
    if (entries.next()) return stampMs;
  }
  return Infinity;
}

/** Assigns the entries of `idle` to a consumer, stopping if out of memory. Returns how many. */
function replyIdle(
  db: Database,
  shard: number,
  head: number,
  group: number,
  consumer: number,
  reply: Reply,
): number {
  const { heap, stampMs: now } = db.store;
  for (let n = 0; n < idle.count; n++) {
    idle.read(n, from);
    const pending = findPending(db, group, from);
    const idleMs = Math.max(now - deliveredAt(heap, pending), 0);
    const deliveries = deliveriesOf(heap, pending);
    if (!givePending(db, shard, head, group, pending, consumer)) return n;
    setDelivery(db, shard, head, group, pending, now, deliveries + 1);
    entries.begin(db, head, from, from);
    entries.next();
    entries.reply(reply, 2);
    replyWhole(reply, idleMs);
    replyWhole(reply, deliveries);
  }
  return idle.count;
}

/**
 * Replies with the entries of `idle`, then undelivered ones. If `idle` is empty, the iterator must
 * be on the first new entry. Stops if out of memory, and returns false if it has delivered nothing.
 */
function replyNew(
  db: Database,
  args: Args,
  names: Names,
  head: number,
  group: number,
  consumer: number,
  { claimMs, count, noAck }: ReadOptions,
  reply: Reply,
): boolean {
  const { heap, stampMs: now } = db.store;
  const shard = db.store.shardOf(args.slot[names.key]!);
  const { id } = entries;
  const mark = reply.beginArray();
  const wanted = idle.count;
  idle.count = replyIdle(db, shard, head, group, consumer, reply);
  let replied = idle.count;
  let hasMore = wanted === 0 || (replied === wanted && replied !== count && toNew(db, head, group));
  while (hasMore && (noAck || give(db, shard, head, group, consumer, id))) {
    setEntriesRead(heap, group, readWith(db, head, group, id));
    writeId(heap, group, V_DELIVERED, id);
    entries.reply(reply, claimMs < 0 ? 0 : 2);
    if (claimMs >= 0) {
      reply.integer(0);
      reply.integer(0);
    }
    if (!noAck) ids.add(id);
    hasMore = ++replied !== count && entries.next();
  }
  reply.endArray(mark, replied);
  if (replied === 0) return false;
  if (idle.count + ids.count > 0) setActive(db, consumer, now);
  propagateClaim(db, args, names, idle, now, -1, true);
  propagateClaim(db, args, names, ids, now, 1, true);
  if (replied > idle.count) propagateProgress(db, args, names, group);
  db.changes.streamGroups("", args, names.key);
  return true;
}

/** Replies with a consumer's pending entries. A deleted entry has null for its fields. */
function replyOld(
  db: Database,
  args: Args,
  names: Names,
  head: number,
  group: number,
  consumer: number,
  after: StreamId,
  count: number,
  reply: Reply,
): void {
  const { heap, stampMs: now } = db.store;
  const root = consumerTree(db, consumer);
  const mark = reply.beginArray();
  let replied = 0;
  from.copy(after);
  let pending = from.increment() ? pendingFrom(db, root, from) : 0;
  while (pending !== 0) {
    from.readItem(heap, pending);
    entries.begin(db, head, from, from);
    if (entries.next()) {
      entries.reply(reply);
      setDelivery(
        db,
        db.store.shardOf(args.slot[names.key]!),
        head,
        group,
        pending,
        now,
        deliveriesOf(heap, pending) + 1,
      );
      ids.add(from);
    } else {
      reply.array(2);
      replyId(from, reply);
      reply.nilArray();
    }
    replied++;
    pending = replied === count ? 0 : pendingAfter(db, root, pending);
  }
  reply.endArray(mark, replied);
  propagateClaim(db, args, names, ids, now, -1, true);
  if (ids.count > 0) db.changes.streamGroups("", args, names.key, 0);
}
