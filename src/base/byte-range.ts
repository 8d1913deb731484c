/**
 * Ranges of bytes that a module keeps for the next call instead of making new ones. The last one
 * that was put into it may be in shared memory that is given back to the system: whoever lets go of
 * memory lets all of them go.
 */

/** Bytes `start..end` of `source`. */
export type ByteRange = { source: Uint8Array; start: number; end: number };

/** The same with a view of `source` that has the same indices. */
export type ViewedRange = ByteRange & { view: DataView };

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(new ArrayBuffer(0));
const ranges: ByteRange[] = [];
const viewedRanges: ViewedRange[] = [];
const resets: (() => void)[] = [];

/** A range for good; at module level only. */
export function scratchRange(): ByteRange {
  const range = { source: NO_BYTES, start: 0, end: 0 };
  ranges.push(range);
  return range;
}

/** As `scratchRange`, with a view. */
export function scratchViewedRange(): ViewedRange {
  const range = { source: NO_BYTES, view: NO_VIEW, start: 0, end: 0 };
  keepScratch(range);
  return range;
}

/** Makes a module's own object such a range; at module level only. */
export function keepScratch(range: ViewedRange): void {
  viewedRanges.push(range);
}

/** For other state at module level that would keep a closed store alive, such as a cursor. */
export function onForgetScratch(reset: () => void): void {
  resets.push(reset);
}

export function forgetScratchRanges(): void {
  for (const reset of resets) reset();
  for (const range of ranges) range.source = NO_BYTES;
  for (const range of viewedRanges) {
    range.source = NO_BYTES;
    range.view = NO_VIEW;
  }
}

/** Nothing is ever unregistered, so a count that grows after the modules have loaded is a leak. */
export function scratchCount(): number {
  return ranges.length + viewedRanges.length + resets.length;
}
