/**
 * An array is a counted tree of its elements, by index, so gaps cost nothing. An element is:
 *
 *   0  u16    what its index is above its key in the tree
 *   2  entry  see structures/entry.ts
 *
 * A key is a double. It is the index itself up to 2^53, and beyond that the index without its low
 * 11 bits. The head's own words are the insert position.
 */
import { int64, int64ToNumber } from "../../base/int64.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import type { Database } from "../../keyspace/database.ts";
import { entryBlock, readEntry, unlinkBlock } from "../../keyspace/values/big-entry.ts";
import {
  setValueWord,
  V_COUNT,
  V_OWN,
  V_OWN_2,
  V_TREE,
  valueWord,
} from "../../keyspace/values/large-value.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { WRONGTYPE } from "../../protocol/errors.ts";
import type { Reply } from "../../protocol/reply.ts";
import { type Entry, EntryText, entryInteger, isIntegerEntry } from "../../structures/entry.ts";
import { AFTER, PROBE } from "../../structures/order-tree.ts";
import { ARRAY } from "../../structures/record.ts";
import { replyEntry } from "../core/entry-reply.ts";
import { fromHalves, highHalf, type Index, lowHalf, plus } from "./indexes.ts";

const REST_BYTES = 2;
const REST_MASK = 0x7ffn;
/** What `headOrReply` returns for a key of another type. No block has this pointer. */
export const NO_ARRAY: number = AFTER;

const text = new EntryText();

/** The head of the array in a record, or 0 without a record. */
export function headOrReply(db: Database, p: number, reply: Reply): number {
  if (p === 0) return 0;
  if (db.kindOf(p) === ARRAY) return db.blockOf(p);
  reply.error(WRONGTYPE);
  return NO_ARRAY;
}

/** A head of 0 is an empty array, here and in all functions that only read. */
export function countOf({ heap }: StoreContext, head: number): number {
  return head === 0 ? 0 : valueWord(heap, head, V_COUNT);
}

export function rootOf({ heap }: StoreContext, head: number): number {
  return head === 0 ? 0 : valueWord(heap, head, V_TREE);
}

/** The highest index plus one. */
export function lengthOf(store: StoreContext, head: number): Index {
  return store.ordered.indexTree.last(rootOf(store, head)) === 0 ? 0 : plus(indexHere(store), 1);
}

/** The index that ARINSERT writes next. */
export function positionOf({ heap }: StoreContext, head: number): Index {
  return head === 0 ? 0 : fromHalves(valueWord(heap, head, V_OWN), valueWord(heap, head, V_OWN_2));
}

export function setPosition({ heap }: StoreContext, head: number, index: Index): void {
  setValueWord(heap, head, V_OWN, highHalf(index));
  setValueWord(heap, head, V_OWN_2, lowHalf(index));
}

function keyOf(index: Index): number {
  return typeof index === "number" ? index : Number(index & ~REST_MASK);
}

function restOf(index: Index): number {
  return typeof index === "number" ? 0 : Number(index & REST_MASK);
}

/** The index of the element at the tree's place. */
export function indexHere({ heap, ordered }: StoreContext): Index {
  const { indexTree } = ordered;
  const key = indexTree.key();
  if (key <= Number.MAX_SAFE_INTEGER) return key;
  const element = indexTree.item();
  const rest = heap.view[element >>> CHUNK_SHIFT]!.getUint16((element & UNIT_MASK) << 3, true);
  return BigInt(key) + BigInt(rest);
}

/** Goes to the last element that is not behind `index`, and returns it, or 0. */
export function seekBack(store: StoreContext, head: number, index: Index): number {
  store.ordered.soughtRest = restOf(index);
  const probe = typeof index === "number" ? AFTER : PROBE;
  return store.ordered.indexTree.find(rootOf(store, head), keyOf(index), probe);
}

/** Goes to the first element that is not in front of `index`, and returns it, or 0. */
export function seekForward(store: StoreContext, head: number, index: Index): number {
  return find(store, head, index) || store.ordered.indexTree.next();
}

export function find(store: StoreContext, head: number, index: Index): number {
  const element = seekBack(store, head, index);
  return element !== 0 && indexHere(store) === index ? element : 0;
}

/** Visits the elements from one index up or down to another, until `visit` returns false. */
export function eachInRange(
  store: StoreContext,
  head: number,
  from: Index,
  to: Index,
  visit: (element: number, index: Index) => boolean,
): void {
  const isDown = from > to;
  let element = (isDown ? seekBack : seekForward)(store, head, from);
  while (element !== 0) {
    const index = indexHere(store);
    if ((isDown ? index < to : index > to) || !visit(element, index)) return;
    element = isDown ? store.ordered.indexTree.previous() : store.ordered.indexTree.next();
  }
}

/** Where an element's entry is in its chunk. */
export function entryAt(element: number): number {
  return ((element & UNIT_MASK) << 3) + REST_BYTES;
}

/** Valid until the next call. */
export function textOf(heap: Heap, element: number): EntryText {
  const chunk = element >>> CHUNK_SHIFT;
  readEntry(heap, heap.u8[chunk]!, heap.view[chunk]!, entryAt(element), text);
  return text;
}

/** The element's value if it is stored as an integer that a double holds exactly; else NaN. */
export function safeIntegerOf(heap: Heap, element: number): number {
  const u8 = heap.u8[element >>> CHUNK_SHIFT]!;
  if (!isIntegerEntry(u8, entryAt(element))) return Number.NaN;
  entryInteger(u8, entryAt(element));
  const value = int64ToNumber(int64.hi, int64.lo);
  return Math.abs(value) <= Number.MAX_SAFE_INTEGER ? value : Number.NaN;
}

/** Nil for an element of 0. */
export function replyElement(heap: Heap, element: number, reply: Reply): void {
  const chunk = element >>> CHUNK_SHIFT;
  if (element === 0) reply.nil();
  else replyEntry(heap, heap.u8[chunk]!, heap.view[chunk]!, entryAt(element), reply);
}

/** Returns 0 when memory runs out. The caller links the entry, or drops it. */
export function makeElement(heap: Heap, shard: number, index: Index, entry: Entry): number {
  const element = heap.alloc(shard, (REST_BYTES + entry.length + 7) >>> 3);
  if (element === 0) return 0;
  const view = heap.view[element >>> CHUNK_SHIFT]!;
  view.setUint16(entryAt(element) - REST_BYTES, restOf(index), true);
  entry.write(heap.u8[element >>> CHUNK_SHIFT]!, view, entryAt(element));
  return element;
}

/** The block of an element's long text, or 0. */
export function textBlockOf(heap: Heap, element: number): number {
  return entryBlock(heap.u8[element >>> CHUNK_SHIFT]!, entryAt(element));
}

export function freeElement(heap: Heap, shard: number, element: number): void {
  unlinkBlock(heap, textBlockOf(heap, element));
  heap.free(shard, element);
}

/** Adds an element at a free index. False when memory runs out. */
export function insert(
  store: StoreContext,
  shard: number,
  head: number,
  index: Index,
  element: number,
): boolean {
  const root = store.ordered.indexTree.insert(shard, rootOf(store, head), keyOf(index), element);
  if (root !== 0) setTree(store, head, root, 1);
  return root !== 0;
}

/** Takes the element at the tree's place out, without freeing it. Never needs memory. */
export function unlinkHere(store: StoreContext, shard: number, head: number): void {
  setTree(store, head, store.ordered.indexTree.remove(shard, rootOf(store, head)), -1);
}

function setTree(store: StoreContext, head: number, root: number, added: number): void {
  setValueWord(store.heap, head, V_TREE, root);
  setValueWord(store.heap, head, V_COUNT, countOf(store, head) + added);
}
