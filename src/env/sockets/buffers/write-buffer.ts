/**
 * The buffer that a thread's short writes go through. Node writes only whole views, and creating a
 * view costs as much as a short command. So the bytes are copied into this buffer, whose views are
 * cached.
 */
import { copyLong } from "../../../base/bytes.ts";

export const WRITE_BUFFER_BYTES = 16384;
/** The size of the view cache, a power of two. A view's index is its length modulo this size. */
const VIEWS = 2048;

const views = new Array<Uint8Array | null>(VIEWS).fill(null);
let buffer = new Uint8Array(WRITE_BUFFER_BYTES);
let missedLength = 0;

/** Returns bytes `start..end` as one view. A short view is a copy, valid until the next call. */
export function viewToWrite(source: Uint8Array, start: number, end: number): Uint8Array {
  const length = end - start;
  if (length > WRITE_BUFFER_BYTES) return source.subarray(start, end);
  copyLong(buffer, 0, source, start, length);
  const kept = views[length & (VIEWS - 1)];
  if (kept?.length === length) return kept;
  const view = buffer.subarray(0, length);
  // Replace a cached view only when the same length misses twice in a row. Cached views reach V8's
  // old generation, so replacing them on every miss would fill it with garbage.
  if (kept === null || length === missedLength) views[length & (VIEWS - 1)] = view;
  missedLength = length;
  return view;
}

/** Switches to a new buffer, since an unfinished write still uses the old one. */
export function renewWriteBuffer(): void {
  buffer = new Uint8Array(WRITE_BUFFER_BYTES);
  views.fill(null);
}
