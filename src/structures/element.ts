/**
 * Elements of large values: members, fields, groups. Each is a record of its own (see record.ts)
 * in the table of its value, found by its name.
 *
 * `find` and `seek` set the current name, which `add` and `remove` use, so it is hashed only once.
 * A table remembers only the last element found: finish with it before the next lookup. Keys use a
 * separate table object, whose cursor is unaffected.
 *
 * Nothing here frees what an element's value points to.
 */
import type { ViewedRange } from "../base/byte-range.ts";
import { copyBytes } from "../base/bytes.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import { blockSize, SLAB_BLOCK_MAX } from "../memory/size-classes.ts";
import {
  ELEMENT_HEADER_BYTES,
  EXPIRY_BYTES,
  FLAG_EXPIRY,
  FLAG_LONG,
  isLong,
  keyOffset,
  LONG_BYTES,
  PENDING,
  recordUnits,
  SCORE_BYTES,
  TYPE_MASK,
} from "./record.ts";
import { NO_EXPIRY, type Segments } from "./segment.ts";
import { Table } from "./table.ts";

/** Words of a PENDING element, which has no name. Its ID is at word 4, see stream-id.ts. */
export const PENDING_CONSUMER = 1;
/** Unix milliseconds of the last delivery, a double. */
export const PENDING_TIME = 2;
/** How often it was delivered, a double. */
export const PENDING_DELIVERIES = 8;
const PENDING_UNITS = 5;

/** A PENDING element whose other words are not written yet; 0 if out of memory. */
export function makePending(heap: Heap, shard: number): number {
  const p = heap.alloc(shard, PENDING_UNITS);
  if (p !== 0) heap.i32[p >>> CHUNK_SHIFT]![(p & UNIT_MASK) << 1] = PENDING;
  return p;
}

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(new ArrayBuffer(0));

export class Elements {
  readonly table: Table;
  /** The current name and its hash. */
  private readonly name: ViewedRange = { source: NO_BYTES, view: NO_VIEW, start: 0, end: 0 };
  private hash = 0;
  private readonly heap: Heap;
  private readonly i32: Int32Array[];
  private readonly u8: Uint8Array[];
  private readonly view: DataView[];

  constructor(heap: Heap, segments: Segments) {
    this.table = new Table(heap, segments);
    this.heap = heap;
    this.i32 = heap.i32;
    this.u8 = heap.u8;
    this.view = heap.view;
  }

  /** Drops the views that are kept between calls, so that a dropped chunk can be collected. */
  forgetViews(): void {
    this.name.source = NO_BYTES;
    this.name.view = NO_VIEW;
    this.table.forgetViews();
  }

  /** Sets the current name for `add`. The element must be absent. */
  seek(source: Uint8Array, view: DataView, start: number, end: number): void {
    this.seekHashed(source, view, start, end, this.table.hash(view, start, end));
  }

  /** Like `seek`, for a name whose hash is known. */
  seekHashed(source: Uint8Array, view: DataView, start: number, end: number, hash: number): void {
    const { name } = this;
    name.source = source;
    name.view = view;
    name.start = start;
    name.end = end;
    this.hash = hash;
  }

  /** The element with this name in the table with this root; 0 if there is none. */
  find(root: number, source: Uint8Array, view: DataView, start: number, end: number): number {
    this.seek(source, view, start, end);
    return this.table.find(root, this.hash, view, start, end);
  }

  /** Looks up an element from an iteration, making it the last one found. */
  findAgain(root: number, p: number): void {
    const start = this.nameAt(p);
    this.find(root, this.bytesOf(p), this.viewOf(p), start, start + this.nameLength(p));
  }

  /**
   * Adds an element with the current name, which must be absent; `cells[cell]` is the table's root.
   * Its value, or its score, is not written yet. Returns it; 0 if out of memory, and nothing has
   * changed. `expirySeconds` is `expiryMs` in the table's units.
   */
  add(
    shard: number,
    cells: Int32Array,
    cell: number,
    kind: number,
    valueLength: number,
    expiryMs = 0,
    expirySeconds: number = NO_EXPIRY,
  ): number {
    const { source, view, start, end } = this.name;
    const length = end - start;
    const whole = kind | flagsFor(length, valueLength, expiryMs);
    const units = recordUnits(whole, length, valueLength);
    const staged =
      units > SLAB_BLOCK_MAX
        ? this.heap.staged.takeCounted(this.name, keyOffset(whole), units * 8)
        : 0;
    const p = staged || this.heap.alloc(shard, units);
    if (p === 0) return 0;
    this.writeHeader(p, whole, length, valueLength, expiryMs);
    if (staged !== 0) this.readName(p, this.name);
    else copyBytes(this.bytesOf(p), this.viewOf(p), this.nameAt(p), source, view, start, length);
    if (this.table.insert(shard, cells, cell, this.hash, p, expirySeconds)) return p;
    this.heap.free(shard, p);
    return 0;
  }

  /** Removes and frees the element that was found or added last. */
  remove(shard: number, cells: Int32Array, cell: number, p: number): void {
    this.table.removeFound(shard, cells, cell, this.hash, (this.head(p) & FLAG_EXPIRY) !== 0);
    this.heap.free(shard, p);
  }

  /**
   * Changes the kind, value length or expiry (0: none) of the last element found or added. It keeps
   * the value up to the shorter length, and does not update the table's expiry data. Returns the
   * element, which may have moved, or 0 if out of memory, with nothing changed. Only growth can
   * fail.
   */
  change(shard: number, p: number, kind: number, valueLength: number, expiryMs: number): number {
    const length = this.nameLength(p);
    const whole = kind | flagsFor(length, valueLength, expiryMs);
    const kept = length + Math.min(valueLength, this.valueLength(p));
    const units = recordUnits(whole, length, valueLength);
    const from = this.nameAt(p);
    const room = this.heap.blockUnits(p);
    const isHeld = room > SLAB_BLOCK_MAX && this.heap.held.has(p);
    const staysInPlace = blockSize(units) === room && !isHeld;
    const q = staysInPlace ? 0 : this.heap.alloc(shard, units);
    if (q === 0) {
      if (units > room) return 0;
      const to = ((p & UNIT_MASK) << 3) + keyOffset(whole);
      if (to !== from && isHeld) this.heap.held.willChange(p);
      if (to !== from) this.bytesOf(p).copyWithin(to, from, from + kept);
      this.writeHeader(p, whole, length, valueLength, expiryMs);
      return p;
    }
    this.writeHeader(q, whole, length, valueLength, expiryMs);
    const to = this.nameAt(q);
    copyBytes(this.bytesOf(q), this.viewOf(q), to, this.bytesOf(p), this.viewOf(p), from, kept);
    this.table.replaceFound(q);
    this.heap.free(shard, p);
    return q;
  }

  private writeHeader(
    p: number,
    kind: number,
    nameLength: number,
    valueLength: number,
    expiryMs: number,
  ): void {
    const view = this.viewOf(p);
    let at = (p & UNIT_MASK) << 3;
    if ((kind & FLAG_LONG) === 0) {
      view.setInt32(at, kind | (nameLength << 8) | (valueLength << 16), true);
      at += ELEMENT_HEADER_BYTES;
    } else {
      view.setInt32(at, kind, true);
      view.setUint32(at + ELEMENT_HEADER_BYTES, nameLength, true);
      view.setUint32(at + ELEMENT_HEADER_BYTES + 4, valueLength, true);
      at += ELEMENT_HEADER_BYTES + LONG_BYTES;
    }
    if (kind & FLAG_EXPIRY) view.setFloat64(at, expiryMs, true);
  }

  private head(p: number): number {
    return this.i32[p >>> CHUNK_SHIFT]![(p & UNIT_MASK) << 1]!;
  }

  kindOf(p: number): number {
    return this.head(p) & TYPE_MASK;
  }

  bytesOf(p: number): Uint8Array {
    return this.u8[p >>> CHUNK_SHIFT]!;
  }

  viewOf(p: number): DataView {
    return this.view[p >>> CHUNK_SHIFT]!;
  }

  nameAt(p: number): number {
    return ((p & UNIT_MASK) << 3) + keyOffset(this.head(p));
  }

  nameLength(p: number): number {
    const head = this.head(p);
    return head & FLAG_LONG ? this.longLength(p, 0) : (head >>> 8) & 0xff;
  }

  /** Points a range at the name of an element. */
  readName(p: number, into: ViewedRange): void {
    const chunk = p >>> CHUNK_SHIFT;
    const unit = p & UNIT_MASK;
    const head = this.i32[chunk]![unit << 1]!;
    const start = (unit << 3) + keyOffset(head);
    into.source = this.u8[chunk]!;
    into.view = this.view[chunk]!;
    into.start = start;
    into.end = start + (head & FLAG_LONG ? this.longLength(p, 0) : (head >>> 8) & 0xff);
  }

  valueAt(p: number): number {
    return this.nameAt(p) + this.nameLength(p);
  }

  valueLength(p: number): number {
    const head = this.head(p);
    return head & FLAG_LONG ? this.longLength(p, 4) : head >>> 16;
  }

  private longLength(p: number, offset: number): number {
    const at = ((p & UNIT_MASK) << 3) + ELEMENT_HEADER_BYTES + offset;
    return this.viewOf(p).getUint32(at, true);
  }

  /** Unix milliseconds at which the element expires, 0 if never. */
  expiryOf(p: number): number {
    if ((this.head(p) & FLAG_EXPIRY) === 0) return 0;
    return this.viewOf(p).getFloat64(this.nameAt(p) - EXPIRY_BYTES, true);
  }

  /** Score of a SCORED element. */
  scoreOf(p: number): number {
    return this.viewOf(p).getFloat64(this.nameAt(p) - SCORE_BYTES, true);
  }

  setScore(p: number, score: number): void {
    this.viewOf(p).setFloat64(this.nameAt(p) - SCORE_BYTES, score, true);
  }

  /** What a GROUP points to. */
  pointerOf(p: number): number {
    return this.viewOf(p).getInt32(this.valueAt(p), true);
  }

  setPointer(p: number, pointer: number): void {
    this.viewOf(p).setInt32(this.valueAt(p), pointer, true);
  }

  /** Order of two elements by the bytes of their names: negative, 0 or positive. */
  compareNames(p: number, q: number): number {
    return this.compareName(this.viewOf(p), this.nameAt(p), this.nameLength(p), q);
  }

  /** Compares the current name with an element's. */
  compareMeant(q: number): number {
    const { view, start, end } = this.name;
    return this.compareName(view, start, end - start, q);
  }

  /** Compares a name with an element's. */
  compareName(view: DataView, start: number, length: number, q: number): number {
    const other = this.viewOf(q);
    const at = this.nameAt(q);
    const difference = length - this.nameLength(q);
    const common = difference < 0 ? length : length - difference;
    let i = 0;
    // Big-endian words compare in the same order as their bytes.
    for (const words = common - 3; i < words; i += 4) {
      const a = view.getUint32(start + i);
      const b = other.getUint32(at + i);
      if (a !== b) return a < b ? -1 : 1;
    }
    for (; i < common; i++) {
      const order = view.getUint8(start + i) - other.getUint8(at + i);
      if (order !== 0) return order;
    }
    return difference;
  }
}

function flagsFor(nameLength: number, valueLength: number, expiryMs: number): number {
  return (isLong(nameLength, valueLength) ? FLAG_LONG : 0) | (expiryMs > 0 ? FLAG_EXPIRY : 0);
}
