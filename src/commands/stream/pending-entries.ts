/**
 * Pending entries: those that a consumer of a group got and has not acknowledged. Each is a PENDING
 * element (see structures/element.ts) in the tree of the group, which owns it, and in that of the
 * consumer. One that XNACK has released has no consumer and is in the group's tree of released
 * entries. In place of a time it has a negative rank, which is its key there.
 *
 * XREADGROUP CLAIM builds an index of a group's entries by time or rank. It is kept up to date from
 * then on, or dropped if there is no memory for that.
 *
 * An operation that runs out of memory returns 0 or false and changes nothing. Callers tell
 * `Database.settle` of the change.
 */

import type { Database } from "../../keyspace/database.ts";
import { hasDelta, setValueWord, V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import type { BlockMover } from "../../memory/block-mover.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import {
  makePending,
  PENDING_CONSUMER,
  PENDING_DELIVERIES,
  PENDING_TIME,
} from "../../structures/element.ts";
import { PROBE } from "../../structures/order-tree.ts";
import { compareToItem, ITEM_ID, itemKey, type StreamId } from "../../structures/stream-id.ts";
import { consumerTree, releasedOwner, setConsumerTree, V_BY_TIME, V_RELEASED } from "./groups.ts";
import { addParts, doubleAt, setDoubleAt } from "./value.ts";

/**
 * Represents the largest int64, which a double cannot hold exactly. Incrementing it has no effect.
 */
export const DELIVERIES_MAX: number = 2 ** 63;
const FIRST_RANK: number = -(2 ** 52);

export function consumerOf(heap: Heap, pending: number): number {
  return heap.i32[pending >>> CHUNK_SHIFT]![((pending & UNIT_MASK) << 1) + PENDING_CONSUMER]!;
}

function setConsumer(heap: Heap, pending: number, consumer: number): void {
  const at = (pending & UNIT_MASK) << 1;
  heap.i32[pending >>> CHUNK_SHIFT]![at + PENDING_CONSUMER] = consumer;
}

function timeOrRank(heap: Heap, pending: number): number {
  return doubleAt(heap, pending, PENDING_TIME);
}

/** When a pending entry was delivered last, in unix milliseconds; 0 if it is released. */
export function deliveredAt(heap: Heap, pending: number): number {
  return Math.max(timeOrRank(heap, pending), 0);
}

/** True if the entry is released, or was delivered at least `idleMs` ago. */
export function isIdle(heap: Heap, pending: number, nowMs: number, idleMs: number): boolean {
  const time = timeOrRank(heap, pending);
  return time < 0 || Math.max(nowMs - time, 0) >= idleMs;
}

export function deliveriesOf(heap: Heap, pending: number): number {
  return doubleAt(heap, pending, PENDING_DELIVERIES);
}

/** Notes when and how often an entry was delivered. */
export function setDelivery(
  db: Database,
  shard: number,
  head: number,
  group: number,
  pending: number,
  unixMs: number,
  times: number,
): void {
  const { heap } = db.store;
  keepDelivery(db, head, group, pending);
  takeFromIndex(db, shard, group, pending);
  setDoubleAt(heap, pending, PENDING_TIME, unixMs);
  setDoubleAt(heap, pending, PENDING_DELIVERIES, times);
  if (valueWord(heap, group, V_BY_TIME) !== 0) addToIndex(db, shard, group, pending);
}

/** Keeps an entry's time and count of deliveries for the snapshot, before they change. */
function keepDelivery(db: Database, head: number, group: number, pending: number): void {
  const { heap } = db.store;
  if (!hasDelta(heap, head)) return;
  const { idTree } = db.store.ordered;
  idTree.find(valueWord(heap, group, V_TREE), itemKey(heap, pending), pending);
  db.store.kept.deltas.keepRange(head, group, idTree.rank(), 1);
}

/** Tells the snapshot that the tree of `owner`, with this root, has got an entry. */
function noteAdded(db: Database, head: number, owner: number, root: number, pending: number): void {
  const { heap } = db.store;
  if (!hasDelta(heap, head)) return;
  const { idTree } = db.store.ordered;
  idTree.find(root, itemKey(heap, pending), pending);
  db.store.kept.deltas.inserted(head, owner, idTree.rank());
}

/** Takes the entry at the cursor out of the tree of `owner`, which a snapshot saves. */
function takeHere(db: Database, shard: number, head: number, owner: number, root: number): number {
  const { idTree } = db.store.ordered;
  if (hasDelta(db.store.heap, head)) {
    db.store.kept.deltas.keepRange(head, owner, idTree.rank(), 1);
    db.store.kept.deltas.removed(head, owner, idTree.rank(), 1);
  }
  return idTree.remove(shard, root);
}

/** Moves the cursor to an entry in a tree ordered by time or rank. False if it is absent. */
function findByTime(db: Database, root: number, pending: number): boolean {
  const { idTree } = db.store.ordered;
  const key = timeOrRank(db.store.heap, pending);
  return root !== 0 && idTree.find(root, key, pending) === pending && idTree.key() === key;
}

function takeFromIndex(db: Database, shard: number, group: number, pending: number): void {
  const { heap } = db.store;
  const root = valueWord(heap, group, V_BY_TIME);
  if (findByTime(db, root, pending))
    setValueWord(heap, group, V_BY_TIME, db.store.ordered.idTree.remove(shard, root));
}

/** If out of memory, drops the index and returns false. */
function addToIndex(db: Database, shard: number, group: number, pending: number): boolean {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const old = valueWord(heap, group, V_BY_TIME);
  const root = idTree.insert(shard, old, timeOrRank(heap, pending), pending);
  if (root === 0) idTree.free(shard, old, Number.POSITIVE_INFINITY, () => {});
  setValueWord(heap, group, V_BY_TIME, root);
  return root !== 0;
}

/** Builds the index by time unless the group has it. False if out of memory. */
export function indexByTime(db: Database, shard: number, group: number): boolean {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  if (valueWord(heap, group, V_BY_TIME) !== 0) return true;
  const root = valueWord(heap, group, V_TREE);
  for (let p = idTree.first(root); p !== 0; p = pendingAfter(db, root, p)) {
    if (!addToIndex(db, shard, group, p)) return false;
  }
  return true;
}

/** Takes an entry from its consumer and queues it last among the released ones. */
export function releasePending(
  db: Database,
  shard: number,
  head: number,
  group: number,
  pending: number,
  times: number,
): boolean {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const old = valueWord(heap, group, V_RELEASED);
  const last = idTree.last(old);
  if (last === pending) {
    keepDelivery(db, head, group, pending);
    setDoubleAt(heap, pending, PENDING_DELIVERIES, times);
    return true;
  }
  const rank = last === 0 ? FIRST_RANK : timeOrRank(heap, last) + 1;
  const root = idTree.insert(shard, old, rank, pending);
  if (root === 0) return false;
  setValueWord(heap, group, V_RELEASED, root);
  takeFromHolder(db, shard, head, group, pending);
  setConsumer(heap, pending, 0);
  setDelivery(db, shard, head, group, pending, rank, times);
  return true;
}

/** The pending entry of a group with an ID, 0 if there is none. */
export function findPending(db: Database, group: number, id: StreamId): number {
  const { heap } = db.store;
  const { idTree, soughtId } = db.store.ordered;
  soughtId.copy(id);
  const found = idTree.find(valueWord(heap, group, V_TREE), id.key, PROBE);
  return found !== 0 && compareToItem(heap, id, found) === 0 ? found : 0;
}

/** The first pending entry in a tree at or after `id`, or 0. */
export function pendingFrom(db: Database, root: number, id: StreamId): number {
  const { heap } = db.store;
  const { idTree, soughtId } = db.store.ordered;
  soughtId.copy(id);
  const found = idTree.find(root, id.key, PROBE);
  return found !== 0 && compareToItem(heap, id, found) === 0 ? found : idTree.next();
}

/** The next pending entry in a tree, or 0. */
export function pendingAfter(db: Database, root: number, pending: number): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  idTree.find(root, itemKey(heap, pending), pending);
  return idTree.next();
}

/** Adds a new pending entry for a consumer, with delivery time and count 0. Returns it. */
export function addPending(
  db: Database,
  shard: number,
  head: number,
  group: number,
  consumer: number,
  id: StreamId,
): number {
  const pending = addUnowned(db, shard, head, group, id);
  if (pending === 0 || givePending(db, shard, head, group, pending, consumer)) return pending;
  removePending(db, shard, head, group, pending);
  return 0;
}

/** Like `addPending`, but without a consumer. */
export function addUnowned(
  db: Database,
  shard: number,
  head: number,
  group: number,
  id: StreamId,
): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const pending = makePending(heap, shard);
  if (pending === 0) return 0;
  id.write(heap.i32[pending >>> CHUNK_SHIFT]!, ((pending & UNIT_MASK) << 1) + ITEM_ID);
  setConsumer(heap, pending, 0);
  setDoubleAt(heap, pending, PENDING_TIME, 0);
  setDoubleAt(heap, pending, PENDING_DELIVERIES, 0);
  const root = idTree.insert(shard, valueWord(heap, group, V_TREE), id.key, pending);
  if (root === 0) {
    heap.free(shard, pending);
    return 0;
  }
  setValueWord(heap, group, V_TREE, root);
  addParts(heap, head, 1);
  noteAdded(db, head, group, root, pending);
  return pending;
}

/** Gives a pending entry to a consumer, who may have it already. `setDelivery` must follow. */
export function givePending(
  db: Database,
  shard: number,
  head: number,
  group: number,
  pending: number,
  consumer: number,
): boolean {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  if (consumerOf(heap, pending) === consumer) return true;
  const root = idTree.insert(shard, consumerTree(db, consumer), itemKey(heap, pending), pending);
  if (root === 0) return false;
  setConsumerTree(db, consumer, root);
  noteAdded(db, head, consumer, root, pending);
  takeFromHolder(db, shard, head, group, pending);
  setConsumer(heap, pending, consumer);
  return true;
}

/** Takes an entry out of the tree of its consumer, or of released entries. */
function takeFromHolder(
  db: Database,
  shard: number,
  head: number,
  group: number,
  pending: number,
): void {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const consumer = consumerOf(heap, pending);
  if (consumer === 0) {
    const released = valueWord(heap, group, V_RELEASED);
    if (!findByTime(db, released, pending)) return;
    const rest = takeHere(db, shard, head, releasedOwner(group), released);
    setValueWord(heap, group, V_RELEASED, rest);
    return;
  }
  const root = consumerTree(db, consumer);
  idTree.find(root, itemKey(heap, pending), pending);
  setConsumerTree(db, consumer, takeHere(db, shard, head, consumer, root));
}

export function removePending(
  db: Database,
  shard: number,
  head: number,
  group: number,
  pending: number,
): void {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  takeFromHolder(db, shard, head, group, pending);
  takeFromIndex(db, shard, group, pending);
  const root = valueWord(heap, group, V_TREE);
  idTree.find(root, itemKey(heap, pending), pending);
  setValueWord(heap, group, V_TREE, takeHere(db, shard, head, group, root));
  heap.free(shard, pending);
  addParts(heap, head, -1);
}

/** Moves an entry, and the nodes above it in every tree except the group's own. */
export function movePending(
  db: Database,
  mover: BlockMover,
  group: number,
  pending: number,
): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const relink = (from: number, to: number): void => {
    const inTree = (root: number, key: number): number => {
      if (idTree.find(root, key, from) !== from) return root;
      idTree.replace(idTree.key(), to);
      return idTree.movePath(mover);
    };
    const consumer = consumerOf(heap, from);
    if (consumer !== 0)
      setConsumerTree(db, consumer, inTree(consumerTree(db, consumer), itemKey(heap, from)));
    for (const word of [V_RELEASED, V_BY_TIME])
      setValueWord(heap, group, word, inTree(valueWord(heap, group, word), timeOrRank(heap, from)));
  };
  const moved = mover.move(pending, relink);
  if (moved === pending) relink(pending, pending);
  return moved;
}
