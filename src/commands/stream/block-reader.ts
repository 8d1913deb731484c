/** Reads stream blocks from the untrusted listpacks of RDB files and DUMP payloads. */

import type { ViewedRange } from "../../base/byte-range.ts";
import { int64 } from "../../base/int64.ts";
import { linkEntry, takeText } from "../../keyspace/values/big-entry.ts";
import { BIG_STRING_BYTES } from "../../limits.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import type { RdbReader } from "../../rdb/reader.ts";
import { DELETED, SAME_NAMES } from "../../rdb/stream-flags.ts";
import {
  Entry,
  EntryText,
  entryEnd,
  entryInteger,
  isIntegerEntry,
  REFERENCE_BYTES,
  textLength,
  writeIntegerEntry,
} from "../../structures/entry.ts";
import { countEntries } from "../../structures/entry-check.ts";
import type { StreamId } from "../../structures/stream-id.ts";
import {
  addToBlockWord,
  B_DELETED,
  B_ENTRIES,
  B_LIVE,
  B_LONG,
  blockEnd,
  blockStart,
  freeBlock,
  HEADER_BYTES,
  newBlock,
  setBlockWord,
  setEnd,
} from "./block.ts";

/** Returned by `readBlock` for a listpack that is not a valid block. */
export const BAD_BLOCK = -1;

/** The listpack starts with two counters, which our blocks keep in their header. */
const COUNTERS = 2;

const text = new EntryText();
const element = new Entry();

/**
 * Builds a block with base ID `id` from the last listpack read. Returns it, BAD_BLOCK, or 0 if out
 * of memory.
 */
export function readBlock(heap: Heap, shard: number, id: StreamId, from: RdbReader): number {
  const { elements, end, source, start } = from;
  const count = countEntries(source, start, end);
  if (count <= COUNTERS || (elements >= 0 && elements !== count)) return BAD_BLOCK;
  const first = entryEnd(source, entryEnd(source, start));
  let bytes = HEADER_BYTES;
  for (let at = first; at < end;) {
    const next = entryEnd(source, at);
    bytes += isLong(source, at) ? REFERENCE_BYTES : next - at;
    at = next;
  }
  const block = newBlock(heap, shard, id, bytes);
  if (block === 0) return 0;
  const isWhole = copyElements(heap, block, from, first);
  if (isWhole && isSound(heap, block)) return block;
  freeBlock(heap, shard, block);
  return isWhole ? BAD_BLOCK : 0;
}

function isLong(source: Uint8Array, at: number): boolean {
  return !isIntegerEntry(source, at) && textLength(source, at) > BIG_STRING_BYTES;
}

/** Writes elements as we encode them. False when there is no memory for a long one. */
function copyElements(heap: Heap, block: number, from: RdbReader, first: number): boolean {
  const { end, source, view } = from;
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  const to = heap.view[block >>> CHUNK_SHIFT]!;
  const longTexts: LongText[] = [];
  let target = blockStart(block);
  for (let at = first; at < end; at = entryEnd(source, at)) {
    if (isIntegerEntry(source, at)) {
      entryInteger(source, at);
      target = writeIntegerEntry(u8, target, int64.hi, int64.lo);
      continue;
    }
    text.read(source, view, at);
    if (isLong(source, at)) {
      longTexts.push({ source, view, start: text.start, end: text.end, target });
      element.encodeReference(0, 0);
    } else element.encode(text.source, text.view, text.start, text.end);
    target = element.write(u8, to, target);
  }
  setEnd(heap, block, target);
  return longTexts.length === 0 || linkLongTexts(heap, block, longTexts);
}

/** `target` is the offset of its reference in the block. */
type LongText = ViewedRange & { readonly target: number };

/**
 * Moves long strings to their own blocks. A staged listpack shrinks as they are copied, and the
 * longest string reuses its block.
 */
function linkLongTexts(heap: Heap, block: number, texts: readonly LongText[]): boolean {
  const u8 = heap.u8[block >>> CHUNK_SHIFT]!;
  // Among strings of similar length prefer the first, since a block shrinks only at its end.
  const longest = texts.reduce((a, b) => (b.end - b.start > 2 * (a.end - a.start) ? b : a));
  const staged = heap.staged.around(longest);
  for (const long of [...texts.filter((other) => other !== longest).reverse(), longest]) {
    if (staged !== undefined) {
      const { start } = long === longest ? long : staged;
      heap.staged.narrow(staged, start, Math.max(long.end, longest.end));
    }
    if (!takeText(heap, long, element)) return false;
    element.write(u8, heap.view[block >>> CHUNK_SHIFT]!, long.target);
    linkEntry(heap, u8, long.target);
    addToBlockWord(heap, block, B_LONG, long.end - long.start);
  }
  return true;
}

/** A bounds-checked iterator over a block's elements. */
class Elements {
  at: number;
  private readonly source: Uint8Array;
  private readonly end: number;

  constructor(heap: Heap, block: number) {
    this.source = heap.u8[block >>> CHUNK_SHIFT]!;
    this.at = blockStart(block);
    this.end = blockEnd(heap, block);
  }

  get isOver(): boolean {
    return this.at === this.end;
  }

  /** The next element if it is a whole number of up to 32 bits, else -1. */
  count(): number {
    if (!this.integer()) return -1;
    return int64.hi === 0 ? int64.lo : -1;
  }

  /** Reads the next element into `int64`. False if it is not an integer. */
  integer(): boolean {
    if (this.isOver || !isIntegerEntry(this.source, this.at)) return false;
    entryInteger(this.source, this.at);
    this.at = entryEnd(this.source, this.at);
    return true;
  }

  /** Skips elements. False if too few remain. */
  pass(elements: number): boolean {
    for (let n = elements; n > 0; n--) {
      if (this.isOver) return false;
      this.at = entryEnd(this.source, this.at);
    }
    return true;
  }
}

/** Validates the entries against the layout in block.ts, and stores their counts in the header. */
function isSound(heap: Heap, block: number): boolean {
  const elements = new Elements(heap, block);
  const names = elements.count();
  if (names < 0 || !elements.pass(names) || elements.count() !== 0) return false;
  setBlockWord(heap, block, B_ENTRIES, elements.at - ((block & UNIT_MASK) << 3));
  while (!elements.isOver) {
    const flags = elements.count();
    if (flags < 0 || flags > (DELETED | SAME_NAMES)) return false;
    if (!elements.integer() || !elements.integer()) return false;
    const hasNames = (flags & SAME_NAMES) === 0;
    const fields = hasNames ? elements.count() : names;
    const own = hasNames ? 2 * fields + 1 : fields;
    if (fields < 0 || !elements.pass(hasNames ? 2 * fields : fields)) return false;
    if (elements.count() !== 3 + own) return false;
    addToBlockWord(heap, block, (flags & DELETED) === 0 ? B_LIVE : B_DELETED, 1);
  }
  return true;
}
