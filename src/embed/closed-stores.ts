/**
 * Gives back the memory of a closed store, or of a test kit's server that has ended. V8 does not
 * count shared buffers when it plans a collection, so they are counted here.
 */
import { forgetScratchRanges } from "../base/byte-range.ts";
import { collectGarbage, soon } from "../env/system.ts";
import type { Store } from "../keyspace/store.ts";
import { SPAN_BYTES } from "../limits.ts";
import { H_CHUNK_BYTES, H_SPANS_PEAK } from "../memory/layout.ts";

/** An estimate of a store's resident memory, excluding its data. */
const TABLE_BYTES = 8 * 1024 * 1024;
/** A buffer up to this size may be fully resident even if unused, because malloc may zero it. */
const MALLOC_BYTES_MAX = 32 * 1024 * 1024;
/** A garbage collection is requested once closed stores hold this much memory. */
const COLLECT_FROM_BYTES = 128 * 1024 * 1024;

/**
 * The size of the stores that this thread has closed since the last collection. V8 cannot see it.
 */
let uncollectedBytes = 0;
let isCollectionDue = false;

/** Drops this thread's references to the heap, since a caller may keep the closed object. */
export function releaseHeap(store: Store): void {
  store.blockCopy.drop();
  store.heap.pool.forget();
  store.forgetViews();
  forgetScratchRanges();
}

/** No thread uses the store any more. `tableBytes` is its resident memory without its data. */
export function storeClosed(control: Int32Array, tableBytes: number = TABLE_BYTES): void {
  const chunkBytes = control[H_CHUNK_BYTES]!;
  const peakBytes = control[H_SPANS_PEAK]! * SPAN_BYTES;
  const dataBytes = chunkBytes > MALLOC_BYTES_MAX ? peakBytes : peakBytes + chunkBytes;
  uncollectedBytes += tableBytes + dataBytes;
  if (uncollectedBytes < COLLECT_FROM_BYTES) return;
  uncollectedBytes = 0;
  // A loop that opens and closes stores may never let the event loop turn.
  if (isCollectionDue) {
    collectGarbage();
    return;
  }
  isCollectionDue = true;
  soon(() => {
    isCollectionDue = false;
    collectGarbage();
  });
}
