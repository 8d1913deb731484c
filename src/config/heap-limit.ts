/** How a server divides a control group's memory between its threads and its heap. */
import {
  EVICTION_SHARE,
  HEAP_SHARE,
  HEAP_SHARE_LEAST,
  PROGRAM_SHARE,
  SERVER_BYTES,
  SHARDS_AUTO_MIN,
  SHARDS_PER_THREAD,
  THREAD_BYTES,
} from "../limits.ts";

const SMALL_CONTAINER_BYTES: number = 1 << 30;

/** The most threads that `threads auto` starts. A `memoryLimit` of 0 is none. */
export function affordableThreads(memoryLimit: number): number {
  if (memoryLimit === 0) return Number.POSITIVE_INFINITY;
  return Math.max(1, Math.floor((memoryLimit * PROGRAM_SHARE - SERVER_BYTES) / THREAD_BYTES));
}

/**
 * The fewest shards of `shards auto`. With values of many sizes, each shard has about 1 MiB of gaps
 * in partly filled slabs, and a small container leaves only 60 MiB beyond `maxmemory`.
 */
export function leastShards(memoryLimit: number): number {
  const isSmall = memoryLimit !== 0 && memoryLimit < SMALL_CONTAINER_BYTES;
  return isSmall ? SHARDS_PER_THREAD : SHARDS_AUTO_MIN;
}

/** Bytes that the heap may take; 0 without a limit. */
export function heapLimit(memoryLimit: number, threads: number): number {
  const left = memoryLimit - SERVER_BYTES - threads * THREAD_BYTES;
  const bounded = Math.min(memoryLimit * HEAP_SHARE, left);
  return Math.floor(Math.max(bounded, memoryLimit * HEAP_SHARE_LEAST));
}

/** The warning for a `memory.high` below the limit, or "". A `memoryLimit` of 0 is none. */
export function throttleWarning(highBytes: number, memoryLimit: number): string {
  if (highBytes >= (memoryLimit || Number.POSITIVE_INFINITY)) return "";
  const limit = memoryLimit === 0 ? "there is no memory.max" : `memory.max is ${memoryLimit}`;
  return (
    `WARNING: memory.high is ${highBytes} bytes, but ${limit}. The server keeps within ` +
    "memory.max only, so the kernel may throttle it. Set memory.max in place of memory.high."
  );
}

/** Where eviction begins at the latest: at `maxmemory`, unless the heap is nearly full by then. */
export function evictionLimit(maxmemory: number, heapBytes: number): number {
  return Math.min(maxmemory, Math.floor(heapBytes * EVICTION_SHARE));
}

/**
 * The bytes that keys may take while so many bytes of the heap's spans are free. Fragmentation
 * lowers it, so eviction keeps some spans free whatever the sizes of the values are.
 */
export function limitBesideFree(freeBytes: number): number {
  return (freeBytes * EVICTION_SHARE) / (1 - EVICTION_SHARE);
}
