/**
 * An iterator over a table's records, for callers that stop early or traverse several tables at
 * once. The table must not change meanwhile.
 */
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import { DIRECTORY_HEADER_WORDS, depthIn } from "./directory.ts";
import { OVERFLOW, type Segments } from "./segment.ts";
import type { Table } from "./table.ts";

/** Entries that a segment may have. */
const LISTED_MAX = 512;

export class TableCursor {
  private segments: Segments | null = null;
  private root = 0;
  /** The segment that comes next, 0 after the last one. */
  private segment = 0;
  /** The next directory index that does not point to `segment` or its chain. */
  private place = 0;
  /** The last listed segment's records, and how many remain to be returned. */
  private readonly records: Int32Array = new Int32Array(LISTED_MAX);
  private left = 0;

  begin(table: Table, root: number): void {
    const { segments } = table;
    this.segments = segments;
    this.root = root;
    this.segment = root;
    this.place = 0;
    this.left = 0;
    if (root !== 0 && segments.headOf(root) < 0) this.toNextPlace(segments);
  }

  /** The next record, 0 at the end. */
  step(): number {
    while (this.left === 0) if (!this.listNext()) return 0;
    return this.records[--this.left]!;
  }

  private listNext(): boolean {
    const { segments, segment } = this;
    if (segments === null || segment === 0) return false;
    this.left = segments.list(segment, this.records);
    if ((segments.headOf(segment) & OVERFLOW) !== 0) this.segment = segments.nextOf(segment);
    else this.toNextPlace(segments);
    return true;
  }

  private toNextPlace(segments: Segments): void {
    const { root } = this;
    const m = segments.heap.i32[root >>> CHUNK_SHIFT]!;
    const at = (root & UNIT_MASK) << 1;
    const head = m[at]!;
    this.segment = 0;
    if (head >= 0 || this.place === 1 << depthIn(head)) return;
    this.segment = m[at + DIRECTORY_HEADER_WORDS + this.place]!;
    this.place += 1 << (depthIn(head) - depthIn(segments.headOf(this.segment)));
  }
}
