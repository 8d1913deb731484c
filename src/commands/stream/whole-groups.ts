/** Removing, copying and traversing whole groups and consumers. */
import type { Database } from "../../keyspace/database.ts";
import { eachElementBlock, freeElements, removeElement } from "../../keyspace/values/elements.ts";
import { hasDelta, setValueWord, V_TREE, valueWord } from "../../keyspace/values/large-value.ts";
import { StreamId } from "../../structures/stream-id.ts";
import {
  activeAt,
  addConsumer,
  addGroup,
  consumerTree,
  eachNamed,
  entriesRead,
  releasedOwner,
  seekName,
  seenAt,
  setActive,
  setConsumerTree,
  setEntriesRead,
  setSeen,
  V_BY_TIME,
  V_DELIVERED,
  V_RELEASED,
} from "./groups.ts";
import {
  addPending,
  addUnowned,
  deliveredAt,
  deliveriesOf,
  releasePending,
  removePending,
  setDelivery,
} from "./pending-entries.ts";
import { addParts, readId, writeId } from "./value.ts";

const SIDE_TREES: readonly number[] = [V_RELEASED, V_BY_TIME];
/** A pending entry that is kept on its own takes about as long as this many that are adjacent. */
const SINGLY_KEPT_COST = 8;
const id = new StreamId();

/** Removes a consumer that was found last. Returns how many pending entries it had. */
export function removeConsumer(
  db: Database,
  shard: number,
  head: number,
  group: number,
  consumer: number,
): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  if (hasDelta(heap, head)) {
    const { deltas } = db.store.kept;
    deltas.keepStructure(head, consumer);
    const all = idTree.total(valueWord(heap, group, V_TREE));
    if (all <= SINGLY_KEPT_COST * idTree.total(consumerTree(db, consumer)))
      deltas.keepStructure(head, group);
  }
  let removed = 0;
  for (let root = consumerTree(db, consumer); root !== 0; removed++) {
    removePending(db, shard, head, group, idTree.last(root));
    root = consumerTree(db, consumer);
  }
  removeElement(db.store, shard, group, consumer);
  addParts(heap, head, -1);
  return removed;
}

/** Removes a group whose element was found last. */
export function removeGroup(db: Database, shard: number, head: number, element: number): void {
  const { elements, heap } = db.store;
  const group = elements.pointerOf(element);
  if (hasDelta(heap, head)) {
    const { deltas } = db.store.kept;
    deltas.keepStructure(head, group);
    deltas.keepStructure(head, releasedOwner(group));
    eachNamed(db, group, (consumer) => deltas.keepStructure(head, consumer));
  }
  addParts(heap, head, -freeGroup(db, shard, group, Number.MAX_SAFE_INTEGER));
  heap.free(shard, group);
  removeElement(db.store, shard, head, element);
}

/**
 * Frees up to `limit` pending entries and consumers of a deleted group. Returns how many; fewer when
 * none is left.
 */
function freeGroup(db: Database, shard: number, group: number, limit: number): number {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  let done = 0;
  const root = idTree.free(shard, valueWord(heap, group, V_TREE), limit, (pending) => {
    heap.free(shard, pending);
    done++;
  });
  setValueWord(heap, group, V_TREE, root);
  if (done === limit) return limit;
  // The entries that the other trees point to are already freed.
  let passed = 0;
  for (const word of SIDE_TREES) {
    if (passed === limit) break;
    const rest = idTree.free(shard, valueWord(heap, group, word), limit - passed, () => passed++);
    setValueWord(heap, group, word, rest);
  }
  eachNamed(db, group, (consumer) => {
    if (passed === limit) return;
    const rest = idTree.free(shard, consumerTree(db, consumer), limit - passed, () => passed++);
    setConsumerTree(db, consumer, rest);
  });
  return passed === limit ? limit : done + freeElements(db.store, shard, group, limit - done);
}

/** Like `ValueType.free`, for the groups of a stream. */
export function freeGroups(db: Database, shard: number, head: number, limit: number): number {
  const { elements, heap } = db.store;
  let done = 0;
  eachNamed(db, head, (element) => {
    if (done < limit) done += freeGroup(db, shard, elements.pointerOf(element), limit - done);
  });
  if (done === limit) return limit;
  const free = (element: number): void => heap.free(shard, elements.pointerOf(element));
  return done + freeElements(db.store, shard, head, limit - done, free);
}

/** Calls `visit` with all blocks of the groups of a stream. */
export function eachGroupBlock(db: Database, head: number, visit: (block: number) => void): void {
  const { elements, heap } = db.store;
  const { idTree } = db.store.ordered;
  const { nodes } = idTree;
  eachElementBlock(db.store, head, visit);
  eachNamed(db, head, (element) => {
    const group = elements.pointerOf(element);
    visit(group);
    eachElementBlock(db.store, group, visit);
    idTree.eachNode(valueWord(heap, group, V_TREE), (node) => {
      visit(node);
      if (!nodes.isLeaf(node)) return;
      for (let i = 0; i < nodes.count(node); i++) visit(nodes.item(node, i));
    });
    for (const word of SIDE_TREES) idTree.eachNode(valueWord(heap, group, word), visit);
    eachNamed(db, group, (consumer) => idTree.eachNode(consumerTree(db, consumer), visit));
  });
}

/** Copies all groups to a stream that has none. False if out of memory. */
export function copyGroups(db: Database, from: number, shard: number, to: number): boolean {
  const { elements, heap } = db.store;
  let isDone = true;
  eachNamed(db, from, (element) => {
    if (!isDone) return;
    seekName(db, element);
    const old = elements.pointerOf(element);
    const group = addGroup(db, shard, to);
    isDone = group !== 0;
    if (!isDone) return;
    readId(heap, old, V_DELIVERED, id);
    writeId(heap, group, V_DELIVERED, id);
    setEntriesRead(heap, group, entriesRead(heap, old));
    isDone = copyReleased(db, old, shard, to, group);
    eachNamed(db, old, (consumer) => {
      isDone = isDone && copyConsumer(db, consumer, shard, to, group);
    });
  });
  return isDone;
}

function copyReleased(
  db: Database,
  from: number,
  shard: number,
  head: number,
  group: number,
): boolean {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  const root = valueWord(heap, from, V_RELEASED);
  for (let i = 0; i < idTree.total(root); i++) {
    idTree.seek(root, i);
    const old = idTree.item();
    id.readItem(heap, old);
    const pending = addUnowned(db, shard, head, group, id);
    if (pending === 0) return false;
    if (!releasePending(db, shard, head, group, pending, deliveriesOf(heap, old))) return false;
  }
  return true;
}

function copyConsumer(
  db: Database,
  from: number,
  shard: number,
  head: number,
  group: number,
): boolean {
  const { heap } = db.store;
  const { idTree } = db.store.ordered;
  seekName(db, from);
  const consumer = addConsumer(db, shard, head, group);
  if (consumer === 0) return false;
  setSeen(db, consumer, seenAt(db, from));
  setActive(db, consumer, activeAt(db, from));
  const root = consumerTree(db, from);
  const count = idTree.total(root);
  for (let i = 0; i < count; i++) {
    // Seek each time, since inserting into the copy moves the shared cursor.
    idTree.seek(root, i);
    const old = idTree.item();
    id.readItem(heap, old);
    const pending = addPending(db, shard, head, group, consumer, id);
    if (pending === 0) return false;
    setDelivery(db, shard, head, group, pending, deliveredAt(heap, old), deliveriesOf(heap, old));
  }
  return true;
}
