/** Distances between a query vector and rows of stored vectors. */
import { BLOCK_BYTES, instanceFor } from "./instance.ts";
import type { RowKernels } from "./kernel-set.ts";

export type Measure = keyof RowKernels;

/** The most rows that one call of `measureRows` takes. */
export function rowsPerCall(stride: number): number {
  return Math.max(1, Math.floor(BLOCK_BYTES / Math.max(stride, 4)));
}

/**
 * Compares `query`, whose bytes must never change, with vectors of the same length. The result for
 * row n is element n of the returned array, until the next call of a kernel.
 */
export function measureRows(
  measure: Measure,
  query: Uint8Array,
  source: Uint8Array,
  start: number,
  rows: number,
  stride: number,
): Float32Array {
  const kernels = instanceFor(source);
  const at = kernels.input(source, start, (rows - 1) * stride + query.length);
  kernels.run[measure](kernels.resultsAt, kernels.constant(query), query.length, at, rows, stride);
  return kernels.floats;
}
