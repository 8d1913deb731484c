/**
 * Limits the memory for a snapshot's copies of old values: at most H_KEPT_MAX, and in a heap with a
 * limit, at most a quarter of the memory that the data leaves free. The rest is for new data, and
 * for copies made by writes that cannot wait.
 */
import type { MemoryBudget } from "../../base/memory-budget.ts";
import { UNIT_BYTES } from "../../limits.ts";
import {
  H_KEPT_MAX,
  H_KEPT_UNITS,
  H_SPANS_LIMIT,
  H_SPANS_USED,
  SPAN_UNIT_SHIFT,
} from "../../memory/layout.ts";

const FREE_SHARE = 4;
/** With less free memory than this, even a write that only creates a key waits for the snapshot. */
const FREE_UNITS_MIN: number = (1 << 20) / UNIT_BYTES;

export function keptUnits(control: Int32Array): number {
  return Atomics.load(control, H_KEPT_UNITS) >>> 0;
}

export function setKeptCeiling(control: Int32Array, bytes: number): void {
  control[H_KEPT_MAX] = Math.min(Math.floor(bytes / UNIT_BYTES), 2 ** 32 - 1) | 0;
}

/** The part of the limit that depends on the heap, in units. Negative if the heap is full. */
export function keptHeapLimit(control: Int32Array): number {
  const spans = control[H_SPANS_LIMIT]!;
  if (spans === 0) return Number.POSITIVE_INFINITY;
  const free = (spans - control[H_SPANS_USED]!) * 2 ** SPAN_UNIT_SHIFT;
  return free < FREE_UNITS_MIN ? -1 : (free + keptUnits(control)) / FREE_SHARE;
}

/**
 * Whether further copies should go to the spill file: true once the copies take over half of the
 * memory that the data leaves free. Only writes that cannot wait get that far.
 */
export function shouldSpill(control: Int32Array): boolean {
  return keptUnits(control) > 2 * keptHeapLimit(control);
}

/** The limit on the copies of old values, in units. */
export function keptLimit(control: Int32Array): number {
  return Math.min(control[H_KEPT_MAX]! >>> 0, keptHeapLimit(control));
}

/** Whether `units` more may be kept. */
export function mayKeep(control: Int32Array, budget: MemoryBudget, units: number): boolean {
  return (
    keptUnits(control) + units <= keptLimit(control) && budget.mayFill(0, 0, units * UNIT_BYTES)
  );
}
