/**
 * The head of a large value: the block that its record points to, and the root of its other blocks.
 * It has eight words, and more if its type needs them:
 *
 *   0  its delta; once removed, the next removed value    4  root of its tree
 *   1  units of all its blocks, the head included         5  kind of its record
 *   2  number of elements                                 6  the type's own
 *   3  root of its table                                  7  the type's own
 *
 * Structures do not count their units. A writer reads `heap.balance`, changes only this value, and
 * passes the old balance to `RecordWriter.settle`, or to `settleValue` if the value has no record.
 *
 * Removing a value with many elements puts it on a list of its shard, which is O(1) and allocates
 * nothing. `freeRemoved` then frees it in slices.
 */
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, H_REMOVED, S_REMOVED, shardRow, UNIT_MASK } from "../../memory/layout.ts";

export const V_DELTA = 0;
export const V_NEXT = 0;
export const V_UNITS = 1;
export const V_COUNT = 2;
export const V_TABLE = 3;
export const V_TREE = 4;
export const V_KIND = 5;
export const V_OWN = 6;
export const V_OWN_2 = 7;
const HEAD_UNITS = 4;

/** Index of a head's first word in its chunk's Int32 view. */
export function headAt(head: number): number {
  return (head & UNIT_MASK) << 1;
}

export function valueWord(heap: Heap, head: number, word: number): number {
  return heap.i32[head >>> CHUNK_SHIFT]![headAt(head) + word]!;
}

export function setValueWord(heap: Heap, head: number, word: number, value: number): void {
  heap.i32[head >>> CHUNK_SHIFT]![headAt(head) + word] = value;
}

/** Whether a snapshot reads this live value, and must hear of changes: see snapshot/deltas.ts. */
export function hasDelta(heap: Heap, head: number): boolean {
  return valueWord(heap, head, V_DELTA) !== 0;
}

export function unitsOfValue(heap: Heap, head: number): number {
  return valueWord(heap, head, V_UNITS);
}

/** Creates the head of an empty value, without a record; 0 when memory runs out. */
export function makeValue(
  heap: Heap,
  shard: number,
  kind: number,
  units: number = HEAD_UNITS,
): number {
  const head = heap.alloc(shard, units);
  if (head === 0) return 0;
  const at = headAt(head);
  const m = heap.i32[head >>> CHUNK_SHIFT]!;
  m.fill(0, at, at + 2 * units);
  m[at + V_UNITS] = units;
  m[at + V_KIND] = kind;
  return head;
}

/** Adds a value's growth, `heap.balance - before`, to its recorded size. Returns the growth. */
export function settleValue(heap: Heap, head: number, before: number): number {
  const units = (heap.balance - before) | 0;
  if (units !== 0) setValueWord(heap, head, V_UNITS, unitsOfValue(heap, head) + units);
  return units;
}

/** Queues a removed value on the list of its shard, which is locked. */
export function postponeFree(heap: Heap, shard: number, head: number): void {
  const { control } = heap;
  const list = shardRow(shard) + S_REMOVED;
  setValueWord(heap, head, V_NEXT, control[list]!);
  control[list] = head;
  Atomics.add(control, H_REMOVED, 1);
}

/** Unlinks and frees the first value of a shard's list, once only its head is left. */
export function freeFirstRemoved(heap: Heap, shard: number): void {
  const { control } = heap;
  const list = shardRow(shard) + S_REMOVED;
  const head = control[list]!;
  control[list] = valueWord(heap, head, V_NEXT);
  heap.free(shard, head);
  Atomics.sub(control, H_REMOVED, 1);
}
