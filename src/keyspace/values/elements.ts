/**
 * The elements of large values (structures/element.ts). They are in a table under the value's head
 * (large-value.ts), which counts them. Everything here runs under the lock of the value's shard,
 * and callers report the change to `RecordWriter.settle`.
 */

import { CHUNK_SHIFT } from "../../memory/layout.ts";
import { NO_EXPIRY } from "../../structures/segment.ts";
import { dismantle, eachRecord, eachTableBlock } from "../../structures/table-walks.ts";
import type { StoreContext } from "../context.ts";
import { expirySeconds } from "../expiry/schedule.ts";
import { headAt, setValueWord, V_COUNT, V_TABLE, valueWord } from "./large-value.ts";

/** Creates an empty value's table, with room for `count` elements. False when memory runs out. */
export function beginElements(
  store: StoreContext,
  shard: number,
  head: number,
  count: number,
): boolean {
  const cells = store.heap.i32[head >>> CHUNK_SHIFT]!;
  return store.elements.table.begin(shard, cells, headAt(head) + V_TABLE, count);
}

/** Like `beginElements`, but `count` must be exact: an overestimate leaves the table sparse. */
export function beginExactElements(
  store: StoreContext,
  shard: number,
  head: number,
  count: number,
): boolean {
  const cells = store.heap.i32[head >>> CHUNK_SHIFT]!;
  return store.elements.table.beginExactly(shard, cells, headAt(head) + V_TABLE, count);
}

/**
 * Adds the element that the last lookup missed, with an expiry if `expiryMs` is positive. The
 * caller writes its value or score. Returns it, or 0 and changes nothing when memory runs out.
 */
export function addElement(
  store: StoreContext,
  shard: number,
  head: number,
  kind: number,
  valueLength: number,
  expiryMs = 0,
): number {
  const cells = store.heap.i32[head >>> CHUNK_SHIFT]!;
  const at = headAt(head);
  const seconds = expiryMs > 0 ? expirySeconds(expiryMs) : NO_EXPIRY;
  const { elements } = store;
  const p = elements.add(shard, cells, at + V_TABLE, kind, valueLength, expiryMs, seconds);
  if (p !== 0) cells[at + V_COUNT]!++;
  return p;
}

/** Removes and frees the element that was found last. */
export function removeElement(store: StoreContext, shard: number, head: number, p: number): void {
  const cells = store.heap.i32[head >>> CHUNK_SHIFT]!;
  const at = headAt(head);
  store.elements.remove(shard, cells, at + V_TABLE, p);
  cells[at + V_COUNT]!--;
}

/**
 * Frees up to `limit` elements of a removed value, and calls `release` before each. Frees the table
 * after the last element. Returns the number of elements freed, which is below `limit` once the
 * value is done.
 */
export function freeElements(
  store: StoreContext,
  shard: number,
  head: number,
  limit: number,
  release: (p: number) => void = () => {},
): number {
  const { elements, heap } = store;
  const cells = heap.i32[head >>> CHUNK_SHIFT]!;
  const done = dismantle(elements.table, shard, cells, headAt(head) + V_TABLE, limit, (p) => {
    release(p);
    heap.free(shard, p);
  });
  setValueWord(heap, head, V_COUNT, valueWord(heap, head, V_COUNT) - done);
  return done;
}

/**
 * For checks: calls `visit` with the blocks of the table and its elements, and `within` with the
 * elements alone.
 */
export function eachElementBlock(
  store: StoreContext,
  head: number,
  visit: (block: number) => void,
  within?: (element: number) => void,
): void {
  const { table } = store.elements;
  const root = valueWord(store.heap, head, V_TABLE);
  eachTableBlock(table, root, visit);
  if (within !== undefined) eachRecord(table, root, within);
}
