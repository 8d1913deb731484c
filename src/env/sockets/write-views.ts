/**
 * Node writes whole buffers only, and making a view of a reply costs as much as a short command. So
 * the views of the buffers that were written from last are kept, by their length.
 */

/** A power of two. Lengths that differ by a multiple of it replace each other. */
const VIEWS = 512;
/** A kept view keeps its buffer alive, and beside a longer write its cost is small. */
const KEPT_BYTES_MAX = 32768;

type Views = { source: Uint8Array | null; byLength: (Buffer | undefined)[] | null };

/** A thread writes from two buffers in turn: its replies, and those that it held. */
let latest: Views = { source: null, byLength: null };
let previous: Views = { source: null, byLength: null };

/** Bytes `start..end` of `source`, not copied. */
export function viewToWrite(source: Uint8Array, start: number, end: number): Buffer {
  if (start !== 0 || source.byteOffset !== 0 || end > KEPT_BYTES_MAX)
    return newView(source, start, end);
  if (source !== latest.source) {
    const other = previous;
    previous = latest;
    latest = other;
    if (source !== other.source) {
      // Many buffers are written from only once.
      other.source = source;
      other.byLength = null;
      return newView(source, 0, end);
    }
  }
  latest.byLength ??= new Array<Buffer | undefined>(VIEWS);
  const kept = latest.byLength[end & (VIEWS - 1)];
  if (kept?.length === end) return kept;
  const view = newView(source, 0, end);
  latest.byLength[end & (VIEWS - 1)] = view;
  return view;
}

function newView(source: Uint8Array, start: number, end: number): Buffer {
  return Buffer.from(source.buffer, source.byteOffset + start, end - start);
}
