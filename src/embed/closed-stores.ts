import { collectGarbage, soon } from "../env/system.ts";
import { SPAN_BYTES } from "../limits.ts";
import { H_CHUNK_BYTES, H_SPANS_PEAK } from "../memory/layout.ts";

/** What a store takes beside its data, as far as it may be in memory. */
const TABLE_BYTES = 8 * 1024 * 1024;
/** A buffer up to this long may be resident as a whole, used or not: malloc may zero it. */
const MALLOC_BYTES_MAX = 32 * 1024 * 1024;
/** Memory of closed stores that is worth a collection. */
const COLLECT_FROM_BYTES = 128 * 1024 * 1024;

/** Of stores that this thread closed since the last collection: V8 knows nothing of their size. */
let uncollectedBytes = 0;

export function storeClosed(control: Int32Array): void {
  const chunkBytes = control[H_CHUNK_BYTES]!;
  const peakBytes = control[H_SPANS_PEAK]! * SPAN_BYTES;
  const dataBytes = chunkBytes > MALLOC_BYTES_MAX ? peakBytes : peakBytes + chunkBytes;
  uncollectedBytes += TABLE_BYTES + dataBytes;
  if (uncollectedBytes < COLLECT_FROM_BYTES) return;
  uncollectedBytes = 0;
  soon(collectGarbage);
}
