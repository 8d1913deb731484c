/**
 * Large sorted sets: a header with a table of SCORED elements, which finds members by name, and a
 * tree of the same elements by score (`store.ordered.scoreTree`). A member is named by the
 * pointer to its element.
 *
 * An operation that runs out of memory returns false or 0 and changes nothing.
 */
import type { Args } from "../../base/args.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import type { Database } from "../../keyspace/database.ts";
import {
  addElement,
  beginElements,
  beginExactElements,
  removeElement,
} from "../../keyspace/values/elements.ts";
import {
  hasDelta,
  makeValue,
  settleValue,
  setValueWord,
  V_COUNT,
  V_TABLE,
  V_TREE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import { AFTER, BEFORE, OrderTree, PROBE } from "../../structures/order-tree.ts";
import { SCORED, ZSET } from "../../structures/record.ts";
import { Member } from "../set/member.ts";
import { loadMember } from "../set/members.ts";
import type { Bound } from "./bound.ts";
import type { Scored, ScoredMembers } from "./score.ts";

const moved = new Member();

export function largeCount(db: Database, p: number): number {
  return valueWord(db.store.heap, db.blockOf(p), V_COUNT);
}

export function treeOf(db: Database, p: number): number {
  return valueWord(db.store.heap, db.blockOf(p), V_TREE);
}

/** The member with this name, 0 if there is none. */
export function findLarge(db: Database, p: number, name: Member): number {
  const { elements, heap } = db.store;
  const root = valueWord(heap, db.blockOf(p), V_TABLE);
  name.toText();
  return elements.find(root, name.source, name.view, name.start, name.end);
}

/** Adds the member last looked up, which must be absent. */
export function addLarge(db: Database, args: Args, key: number, p: number, score: number): boolean {
  const { heap } = db.store;
  const slot = args.slot[key]!;
  const head = db.blockOf(p);
  const before = heap.balance;
  const isAdded = addTo(db.store, db.store.shardOf(slot), head, score);
  db.writer.settle(slot, head, before);
  return isAdded;
}

/** Adds the absent member last looked up to the sorted set at `head`. */
export function addTo(
  store: StoreContext,
  shard: number,
  head: number,
  score: number,
  isLikelyLast = false,
): boolean {
  const { elements, heap } = store;
  const { scoreTree } = store.ordered;
  const element = addElement(store, shard, head, SCORED, 0);
  if (element === 0) return false;
  elements.setScore(element, score);
  const tree = valueWord(heap, head, V_TREE);
  const root = isLikelyLast
    ? scoreTree.append(shard, tree, score, element)
    : scoreTree.insert(shard, tree, score, element);
  if (root === 0) {
    removeElement(store, shard, head, element);
    return false;
  }
  setValueWord(heap, head, V_TREE, root);
  if (hasDelta(heap, head))
    store.kept.deltas.inserted(head, head, positionOf(store, head, element));
  return true;
}

/** A member's position for a snapshot, which writes the last one first. Moves the cursor to it. */
function positionOf(store: StoreContext, head: number, member: number): number {
  const { scoreTree } = store.ordered;
  const root = valueWord(store.heap, head, V_TREE);
  scoreTree.find(root, store.elements.scoreOf(member), member);
  return scoreTree.total(root) - 1 - scoreTree.rank();
}

/** Keeps a member for the snapshot before it moves or goes. Returns its position, or -1. */
function keepMember(store: StoreContext, head: number, member: number): number {
  if (!hasDelta(store.heap, head)) return -1;
  const position = positionOf(store, head, member);
  store.kept.deltas.keepRange(head, head, position, 1);
  return position;
}

/** Gives a member another score. */
export function moveLarge(
  db: Database,
  args: Args,
  key: number,
  p: number,
  member: number,
  score: number,
): boolean {
  const { elements, heap } = db.store;
  const { scoreTree } = db.store.ordered;
  const slot = args.slot[key]!;
  const shard = db.store.shardOf(slot);
  const head = db.blockOf(p);
  const before = heap.balance;
  const from = elements.scoreOf(member);
  const position = keepMember(db.store, head, member);
  const root = scoreTree.move(shard, valueWord(heap, head, V_TREE), from, score, member);
  if (root === 0) return false;
  setValueWord(heap, head, V_TREE, root);
  elements.setScore(member, score);
  db.writer.settle(slot, head, before);
  if (position < 0) return true;
  db.store.kept.deltas.removed(head, head, position, 1);
  db.store.kept.deltas.inserted(head, head, positionOf(db.store, head, member));
  return true;
}

/** Removes the last member found, which must not be the only one. */
export function removeFromLarge(
  db: Database,
  args: Args,
  key: number,
  p: number,
  member: number,
): void {
  const { elements } = db.store;
  const { scoreTree } = db.store.ordered;
  const head = db.blockOf(p);
  const position = keepMember(db.store, head, member);
  if (position >= 0) db.store.kept.deltas.removed(head, head, position, 1);
  scoreTree.find(treeOf(db, p), elements.scoreOf(member), member);
  removeHere(db, args, key, p, member);
}

/** Removes a member that the snapshot is done with. The cursors of tree and table are on it. */
function removeHere(db: Database, args: Args, key: number, p: number, member: number): void {
  const { heap } = db.store;
  const { scoreTree } = db.store.ordered;
  const slot = args.slot[key]!;
  const shard = db.store.shardOf(slot);
  const head = db.blockOf(p);
  const before = heap.balance;
  const root = scoreTree.remove(shard, valueWord(heap, head, V_TREE));
  setValueWord(heap, head, V_TREE, root);
  removeElement(db.store, shard, head, member);
  db.writer.settle(slot, head, before);
}

/** Removes `count` members starting at an index. At least one member must remain. */
export function removeRangeOfLarge(
  db: Database,
  args: Args,
  key: number,
  p: number,
  index: number,
  count: number,
): void {
  const { elements, heap } = db.store;
  const { scoreTree } = db.store.ordered;
  const head = db.blockOf(p);
  if (hasDelta(heap, head)) {
    const position = largeCount(db, p) - index - count;
    db.store.kept.deltas.keepRange(head, head, position, count);
    db.store.kept.deltas.removed(head, head, position, count);
  }
  for (let i = 0; i < count; i++) {
    scoreTree.seek(treeOf(db, p), index);
    const member = scoreTree.item();
    elements.findAgain(valueWord(heap, head, V_TABLE), member);
    removeHere(db, args, key, p, member);
  }
}

/** A member's rank. */
export function indexOfLarge(db: Database, p: number, member: number): number {
  const { elements } = db.store;
  const { scoreTree } = db.store.ordered;
  scoreTree.find(treeOf(db, p), elements.scoreOf(member), member);
  return scoreTree.rank();
}

/** How many members are before a bound. */
export function countLargeBefore(db: Database, p: number, bound: Bound): number {
  const { elements } = db.store;
  const { scoreTree } = db.store.ordered;
  const { isAfter, name, score } = bound;
  const root = treeOf(db, p);
  if (name === null) {
    if (isAfter && score === Number.POSITIVE_INFINITY) return largeCount(db, p);
    if (!isAfter && score === Number.NEGATIVE_INFINITY) return 0;
    scoreTree.find(root, score, isAfter ? AFTER : BEFORE);
    return scoreTree.rank() + 1;
  }
  name.toText();
  elements.seek(name.source, name.view, name.start, name.end);
  const last = scoreTree.find(root, score, PROBE);
  const isEqual = last !== 0 && elements.compareMeant(last) === 0;
  return scoreTree.rank() + (isEqual && !isAfter ? 0 : 1);
}

/**
 * Builds a large sorted set of these members plus one extra, not yet attached to a record, with its
 * table sized for `room`. Returns its header, or 0 if out of memory. Sorted input gives the
 * smallest tree.
 */
export function makeLarge(
  db: Database,
  shard: number,
  members: ScoredMembers,
  last: Scored | null,
  room: number,
): number {
  const { store } = db;
  const { heap } = store;
  const head = makeValue(heap, shard, ZSET);
  if (head === 0) return 0;
  const before = heap.balance;
  const begin = members.count === room ? beginExactElements : beginElements;
  let isWhole = begin(store, shard, head, room);
  while (isWhole && members.next(moved)) {
    isWhole = addNew(store, shard, head, moved, members.score());
  }
  if (isWhole && last !== null) isWhole = addNew(store, shard, head, last.member, last.score);
  settleValue(heap, head, before);
  if (isWhole) return head;
  db.dropUnlinked(shard, head);
  return 0;
}

function addNew(
  store: StoreContext,
  shard: number,
  head: number,
  member: Member,
  score: number,
): boolean {
  member.toText();
  store.elements.seek(member.source, member.view, member.start, member.end);
  return addTo(store, shard, head, score, true);
}

/** Writes a large sorted set. Returns the record. */
export function writeLarge(
  db: Database,
  args: Args,
  key: number,
  old: number,
  members: ScoredMembers,
  last: Scored | null,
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

/** Copies a large sorted set into `shard`. Returns the copy's header, or 0. */
export function copyLarge(db: Database, from: number, shard: number): number {
  const { elements, heap } = db.store;
  // Read with a second cursor, since the store's own is used to build the copy.
  const tree = new OrderTree(heap, () => 0);
  let member = 0;
  let ahead = tree.first(valueWord(heap, from, V_TREE));
  const count = valueWord(heap, from, V_COUNT);
  const members: ScoredMembers = {
    count,
    next(into) {
      if (ahead === 0) return false;
      member = ahead;
      ahead = tree.next();
      loadMember(db, 0, member, into);
      return true;
    },
    score: () => elements.scoreOf(member),
  };
  return makeLarge(db, shard, members, null, count);
}
