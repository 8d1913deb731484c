/** Pages of a table for SCAN, which needs ranges of hashes but no order within them. */
import { depthIn, segmentOf } from "./directory.ts";
import { COUNT_MASK, OVERFLOW, type Segments } from "./segment.ts";
import type { Table } from "./table.ts";
import { HASH_END, SCAN_PARTS, SPANS, scanTable, WHOLE_MAX } from "./table-walks.ts";

const partCounts = new Int32Array(SCAN_PARTS);

/**
 * Visits the same records as `scanTable`, and returns the same hash. It sorts nothing, and hashes
 * only the segments in which the page begins or ends.
 */
export function scanPage(
  table: Table,
  root: number,
  from: number,
  count: number,
  visit: (p: number) => void,
): number {
  const { segments } = table;
  const { hashes, records } = segments;
  let next = from;
  for (let left = count; left > 0 && next < HASH_END;) {
    const segment = segmentOf(segments.heap.i32, root, next | 0);
    const header = segments.headOf(segment);
    if ((header & OVERFLOW) !== 0) return scanTable(table, root, next, left, visit);
    const span = SPANS[depthIn(header)]!;
    const size = header & COUNT_MASK;
    const isWhole = (next & (span - 1)) === 0 && (size < left || size <= WHOLE_MAX);
    if (isWhole) segments.warm(records, segments.list(segment, records));
    else segments.collect(segment);
    const end = isWhole ? next + span : pageEnd(segments, size, span, next, left);
    for (let k = 0; k < size; k++) {
      const hash = isWhole ? next : hashes[k]! >>> 0;
      if (hash < next || hash >= end) continue;
      visit(records[k]!);
      left--;
    }
    segments.work.visited(1 + size);
    next = end;
  }
  return next;
}

/**
 * The hash at which the page ends: the first range boundary at least `count` records past `from`.
 */
function pageEnd(
  { hashes }: Segments,
  size: number,
  span: number,
  from: number,
  count: number,
): number {
  const first = Math.floor(from / span) * span;
  const step = span / SCAN_PARTS;
  let found = 0;
  for (let part = 0; part < SCAN_PARTS; part++) partCounts[part] = 0;
  for (let k = 0; k < size; k++) {
    const hash = hashes[k]! >>> 0;
    if (hash < from) continue;
    partCounts[((hash - first) / step) | 0]!++;
    found++;
  }
  if (found <= WHOLE_MAX) return first + span;
  let parts = 0;
  for (let left = count; left > 0 && parts < SCAN_PARTS;) left -= partCounts[parts++]!;
  return first + parts * step;
}
