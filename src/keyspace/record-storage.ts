/**
 * How one database stores its records: reading a record by its pointer, the table of each slot with
 * its counts, and making and changing records. The byte layout is in structures/record.ts. The
 * caller holds the lock of the shard. A change works on what the table found last.
 *
 * Out of memory is a return value, and everything is then as it was: a record is allocated before
 * anything is changed.
 */

import type { Args } from "../base/args.ts";
import { assert } from "../base/assert.ts";
import { copyBytes, copyLong, moveBytes } from "../base/bytes.ts";
import { SLOTS } from "../limits.ts";
import type { Heap } from "../memory/heap.ts";
import {
  CHUNK_SHIFT,
  DATABASE_ROW_WORDS,
  DATABASES_AT,
  DB_ROOTS,
  UNIT_MASK,
} from "../memory/layout.ts";
import { blockSize } from "../memory/size-classes.ts";
import {
  EXPIRY_BYTES,
  FLAG_EXPIRY,
  FLAG_LONG,
  HEADER_BYTES,
  hasBlock,
  isBig,
  isLarge,
  isLong,
  keyOffset,
  LONG_BYTES,
  POINTER_BYTES,
  recordUnits,
  STRING_BYTES,
  STRING_LAST,
  TYPE_MASK,
} from "../structures/record.ts";
import { NO_EXPIRY } from "../structures/segment.ts";
import { BIG_BLOCK_LOOSE, releaseBig } from "./big-string.ts";
import type { StoreContext } from "./context.ts";
import { ACCESS_MASK } from "./eviction/last-use.ts";
import { settleValue, unitsOfValue, V_KIND, valueWord } from "./large-value.ts";
import {
  C_ELEMENTS,
  C_EXPIRES,
  C_KEYS,
  COUNTER_WORDS,
  freeRoots,
  makeRoots,
  ROOT_COUNTERS_AT,
  ROOT_UNITS_AT,
} from "./roots.ts";

const NO_CELLS = new Int32Array(0);

/** Longest value of a short record. */
const SHORT_VALUE_MAX = 0xffff;
/** A small value that shrinks keeps its block until an eighth of it is free. */
const ROOM_SHIFT = 3;

/** Expiry argument of `write`: leave the record's expiry as it is. */
export const KEEP_EXPIRY = -1;
/** Expiry argument of `write`: the record has none afterwards. */
export const NO_EXPIRY_MS = 0;

export abstract class RecordStorage {
  /** The heap's views, by chunk. */
  protected readonly i32: Int32Array[];
  protected readonly u8: Uint8Array[];
  protected readonly view: DataView[];
  protected readonly heap: Heap;
  readonly store: StoreContext;
  readonly index: number;
  /** Slots that the running session's port stands for in CLUSTER: its owner's, or all, or none. */
  ownFirst = 0;
  ownLast = -1;
  /** Slots that keyspace commands of the running session may see: all, or its owner's. */
  scopeFirst = 0;
  scopeLast: number = SLOTS - 1;
  private rootsPointer = 0;
  /** View and first word of the roots block; meaningless while the pointer is 0. */
  protected cells: Int32Array = NO_CELLS;
  protected base = 0;
  /** The word of the control memory that points to the roots. */
  row: number;

  constructor(store: StoreContext, index: number) {
    const { heap } = store;
    this.heap = heap;
    this.i32 = heap.i32;
    this.u8 = heap.u8;
    this.view = heap.view;
    this.store = store;
    this.index = index;
    this.row = DATABASES_AT + index * DATABASE_ROW_WORDS + DB_ROOTS;
  }

  /** Kind (with flags), key length and value length of a short record, as one word. */
  head(p: number): number {
    return this.i32[p >>> CHUNK_SHIFT]![(p & UNIT_MASK) << 1]!;
  }

  /** Type and encoding of a record. */
  kindOf(p: number): number {
    return this.head(p) & TYPE_MASK;
  }

  /** What the record remembers of its use: 24 bits, see access.ts. */
  accessOf(p: number): number {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    return m[((p & UNIT_MASK) << 1) + 1]! & ACCESS_MASK;
  }

  setAccess(p: number, access: number): void {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const at = ((p & UNIT_MASK) << 1) + 1;
    m[at] = (m[at]! & ~ACCESS_MASK) | access;
  }

  /** Unix milliseconds at which the record expires, 0 if never. */
  expiryOf(p: number): number {
    const kind = this.head(p);
    if ((kind & FLAG_EXPIRY) === 0) return 0;
    const at = ((p & UNIT_MASK) << 3) + HEADER_BYTES + (kind & FLAG_LONG ? LONG_BYTES : 0);
    return this.view[p >>> CHUNK_SHIFT]!.getFloat64(at, true);
  }

  keyLength(p: number): number {
    const head = this.head(p);
    if ((head & FLAG_LONG) === 0) return (head >>> 8) & 0xff;
    const at = ((p & UNIT_MASK) << 3) + HEADER_BYTES;
    return this.view[p >>> CHUNK_SHIFT]!.getUint32(at, true);
  }

  /** Byte of the chunk at which the key starts. */
  keyAt(p: number): number {
    return ((p & UNIT_MASK) << 3) + keyOffset(this.head(p));
  }

  valueLength(p: number): number {
    const head = this.head(p);
    if ((head & FLAG_LONG) === 0) return head >>> 16;
    const at = ((p & UNIT_MASK) << 3) + HEADER_BYTES + 4;
    return this.view[p >>> CHUNK_SHIFT]!.getUint32(at, true);
  }

  /** Byte of the chunk at which the value area starts. */
  valueAt(p: number): number {
    return this.keyAt(p) + this.keyLength(p);
  }

  /** The chunk's bytes that the record lies in. */
  bytesOf(p: number): Uint8Array {
    return this.u8[p >>> CHUNK_SHIFT]!;
  }

  viewOf(p: number): DataView {
    return this.view[p >>> CHUNK_SHIFT]!;
  }

  /** Block of a big string, or head of a large value. */
  blockOf(p: number): number {
    return this.viewOf(p).getInt32(this.valueAt(p), true);
  }

  /** Bytes of the value area: of the string itself, or of the pointer to its block. */
  protected areaBytes(p: number): number {
    return isBig(this.kindOf(p)) ? POINTER_BYTES : this.valueLength(p);
  }

  /** Units of the record's own block. Small values may have room to spare in theirs. */
  protected unitsOf(p: number): number {
    if (this.kindOf(p) > STRING_LAST) return this.heap.blockUnits(p);
    return recordUnits(this.head(p) & 0xff, this.keyLength(p), this.areaBytes(p));
  }

  /** Bytes that a record costs, its blocks at class size. */
  bytesUsed(p: number): number {
    const { heap } = this;
    return (heap.blockUnits(p) + this.unitsAfter(p)) * 8;
  }

  /** Units of what hangs on a record. */
  unitsAfter(p: number): number {
    const kind = this.kindOf(p);
    if (isBig(kind)) return this.heap.blockUnits(this.blockOf(p));
    return isLarge(kind) ? unitsOfValue(this.heap, this.blockOf(p)) : 0;
  }

  /** True if the database has roots; sets `cells` and `base` to them. */
  protected attach(): boolean {
    const pointer = this.store.control[this.row]!;
    // The view is compared too: roots may come again at the same place of a chunk made anew.
    const cells = this.i32[pointer >>> CHUNK_SHIFT]!;
    if (pointer !== this.rootsPointer || cells !== this.cells) this.attachTo(pointer);
    return pointer !== 0;
  }

  private attachTo(pointer: number): void {
    const { heap } = this.store;
    // Another thread may have made the roots, and their chunk, since this one took its lock.
    heap.pool.sync();
    this.rootsPointer = pointer;
    this.cells = heap.i32[pointer >>> CHUNK_SHIFT]!;
    this.base = (pointer & UNIT_MASK) << 1;
  }

  /** Lets go of the view of the roots; it is taken again when needed. */
  forgetViews(): void {
    this.rootsPointer = 0;
    this.cells = NO_CELLS;
  }

  protected addRoots(): boolean {
    const { heap, control, shards } = this.store;
    const block = makeRoots(heap, shards);
    if (block === 0) return false;
    // Another thread may make the first key of another shard at this moment.
    if (Atomics.compareExchange(control, this.row, 0, block) !== 0) freeRoots(heap, block);
    return this.attach();
  }

  /** True once the database had a key since it was last flushed. */
  isMade(): boolean {
    return this.attach();
  }

  /** Root of a slot's table. */
  rootOf(slot: number): number {
    return this.attach() ? this.cells[this.base + slot]! : 0;
  }

  /** The first slot from `first` to `last` that has a table, else `last + 1`. */
  nextSlot(first: number, last: number): number {
    if (!this.attach()) return last + 1;
    const { base, cells } = this;
    const end = base + last;
    let at = base + first;
    if (at <= end && cells[at] !== 0) return first;
    while (at + 3 <= end && (cells[at]! | cells[at + 1]! | cells[at + 2]! | cells[at + 3]!) === 0)
      at += 4;
    while (at <= end && cells[at] === 0) at++;
    return at - base;
  }

  /** As `rootOf` for several slots; a slot of -1 has none. */
  rootsOf(slots: Int32Array, roots: Int32Array, count: number): void {
    const isMade = this.attach();
    const { base, cells } = this;
    for (let i = 0; i < count; i++) {
      const slot = slots[i]!;
      roots[i] = isMade && slot >= 0 ? cells[base + slot]! : 0;
    }
  }

  protected count(shard: number, keys: number, expires: number): void {
    const at = this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS;
    this.cells[at + C_KEYS] = this.cells[at + C_KEYS]! + keys;
    this.cells[at + C_EXPIRES] = this.cells[at + C_EXPIRES]! + expires;
  }

  /** The slot holds so many units more. */
  addUnits(slot: number, units: number): void {
    if (units === 0) return;
    const at = this.base + ROOT_UNITS_AT + slot;
    this.cells[at] = this.cells[at]! + units;
  }

  /** Keys of a shard, expired ones that nobody met included. */
  shardKeys(shard: number): number {
    if (!this.attach()) return 0;
    return this.cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_KEYS]!;
  }

  hasKeys(): boolean {
    if (!this.attach()) return false;
    for (let shard = 0; shard < this.store.shards; shard++) {
      if (this.shardKeys(shard) > 0) return true;
    }
    return false;
  }

  shardExpires(shard: number): number {
    if (!this.attach()) return 0;
    return this.cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_EXPIRES]!;
  }

  /** Whether elements of values in a shard expire: see roots.ts. */
  elementExpiry(shard: number): number {
    if (!this.attach()) return 0;
    return this.cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_ELEMENTS]!;
  }

  setElementExpiry(shard: number, state: number): void {
    this.cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_ELEMENTS] = state;
  }

  /** Bytes of all records of a slot. */
  slotBytes(slot: number): number {
    if (!this.attach()) return 0;
    return (this.cells[this.base + ROOT_UNITS_AT + slot]! >>> 0) * 8;
  }

  /** Bytes of the records in slots `first` to `last`, both included. */
  slotRangeBytes(first: number, last: number): number {
    if (!this.attach()) return 0;
    const { cells, store } = this;
    const at = this.base + ROOT_UNITS_AT;
    let units = 0;
    for (let shard = store.shardOf(first); shard <= store.shardOf(last); shard++) {
      if (cells[this.base + ROOT_COUNTERS_AT + shard * COUNTER_WORDS + C_KEYS] === 0) continue;
      const end = Math.min(last + 1, store.firstSlot(shard + 1));
      for (let slot = Math.max(first, store.firstSlot(shard)); slot < end; slot++)
        units += cells[at + slot]! >>> 0;
    }
    return units * 8;
  }

  /** Takes all keys out of the database. All shards are locked. Returns the block of roots. */
  detachRoots(): number {
    return Atomics.exchange(this.store.control, this.row, 0);
  }

  /** Exchanges the keys of two databases. All shards are locked. */
  swapWith(other: RecordStorage): void {
    const { control } = this.store;
    const roots = control[this.row]!;
    control[this.row] = control[other.row]!;
    control[other.row] = roots;
  }

  /** View and index of a slot's root, for walks that change tables. The database has roots. */
  cell(slot: number): { cells: Int32Array; cell: number } {
    this.attach();
    return { cells: this.cells, cell: this.base + slot };
  }

  /** Makes room for so many keys in a slot that has some, as far as memory allows. */
  reserveKeys(slot: number, keys: number): void {
    if (!this.attach()) return;
    this.store.table.reserve(this.store.shardOf(slot), this.cells, this.base + slot, keys);
  }

  /** Empties one slot's table into the hands of the caller: returns its root. */
  detachSlot(slot: number): number {
    if (!this.attach()) return 0;
    const root = this.cells[this.base + slot]!;
    if (root === 0) return 0;
    const { table } = this.store;
    this.count(this.store.shardOf(slot), -table.count(root), -table.expires(root));
    this.cells[this.base + slot] = 0;
    this.cells[this.base + ROOT_UNITS_AT + slot] = 0;
    return root;
  }

  /**
   * Makes the record of key `i` hold `valueLength` bytes of `kind`, in place where it fits, and
   * returns it with the value area not yet written; 0 when memory is out, with nothing changed.
   * `old` is what `find` just returned. The value area of `old` may be overwritten: what is still
   * needed of it must be copied before. A big string of `old` is let go.
   */
  write(
    args: Args,
    i: number,
    old: number,
    kind: number,
    valueLength: number,
    expiryMs: number,
  ): number {
    if (
      old !== 0 &&
      expiryMs <= 0 &&
      valueLength <= SHORT_VALUE_MAX &&
      this.head(old) === (kind | (args.length(i) << 8) | (valueLength << 16))
    ) {
      // The commonest case: a short record without expiry gives way to one of the same shape.
      return old;
    }
    const keyLength = args.length(i);
    const area = isBig(kind) ? POINTER_BYTES : valueLength;
    const expiry = expiryMs === KEEP_EXPIRY && old !== 0 ? this.expiryOf(old) : expiryMs;
    const flags =
      (expiry > 0 ? FLAG_EXPIRY : 0) |
      (isBig(kind) || isLong(keyLength, valueLength) ? FLAG_LONG : 0);
    const units = recordUnits(flags, keyLength, area);
    const oldUnits = old === 0 ? 0 : this.unitsOf(old);
    if (old !== 0 && blockSize(oldUnits) === blockSize(units)) {
      const oldKind = this.head(old) & 0xff;
      if (oldKind === (flags | kind) && (flags & FLAG_LONG) === 0) {
        // Only length, value and time of expiry differ.
        const m = this.i32[old >>> CHUNK_SHIFT]!;
        m[(old & UNIT_MASK) << 1] = flags | kind | (keyLength << 8) | (valueLength << 16);
        if (expiry > 0) this.writeExpiry(args, i, old, expiry, true);
        return old;
      }
      if (hasBlock(oldKind)) this.dropValue(old, args.slot[i]!);
      this.fill(old, args, i, flags | kind, valueLength, expiry, oldKind);
      return old;
    }
    return this.writeNew(args, i, old, oldUnits, flags | kind, units, valueLength, expiry);
  }

  /** An event that is no change. */
  protected tellOf(event: string, args: Args, i: number): void {
    const { listener } = this.store;
    if (listener === null) return;
    listener.changed(this.index, event, args.source(i), args.start[i]!, args.end[i]!, "");
  }

  private writeNew(
    args: Args,
    i: number,
    old: number,
    oldUnits: number,
    kind: number,
    units: number,
    valueLength: number,
    expiry: number,
  ): number {
    const { heap, table } = this.store;
    const slot = args.slot[i]!;
    const shard = this.store.shardOf(slot);
    if (old === 0 && !this.attach() && !this.addRoots()) return 0;
    if (old === 0 && heap.isChecked) this.assertAbsent(args, i);
    const p = heap.alloc(shard, units);
    if (p === 0) return 0;
    if (old !== 0) {
      const oldKind = this.head(old) & 0xff;
      if (hasBlock(oldKind)) this.dropValue(old, slot);
      this.setAccess(p, this.accessOf(old));
      this.fill(p, args, i, kind, valueLength, expiry, oldKind);
      table.replaceFound(p);
      heap.free(shard, old);
      this.addUnits(slot, blockSize(units) - blockSize(oldUnits));
      return p;
    }
    this.setAccess(p, this.store.newAccess);
    this.fillRecord(p, args.source(i), args.start[i]!, args.end[i]!, kind, valueLength, expiry);
    const seconds = expiry > 0 ? this.store.expirySeconds(expiry) : NO_EXPIRY;
    if (!table.insert(shard, this.cells, this.base + slot, args.hash[i]!, p, seconds)) {
      heap.free(shard, p);
      return 0;
    }
    this.tellOf("new", args, i);
    this.count(shard, 1, expiry > 0 ? 1 : 0);
    if (expiry > 0) this.store.expiresAt(shard, expiry, this.shardExpires(shard));
    this.addUnits(slot, blockSize(units));
    return p;
  }

  /** A key that is only hidden must not get a second record. */
  private assertAbsent(args: Args, i: number): void {
    const root = this.rootOf(args.slot[i]!);
    const { table } = this.store;
    const found = table.find(root, args.hash[i]!, args.viewOf(i), args.start[i]!, args.end[i]!);
    assert(found === 0, "a key is inserted twice");
  }

  /** Header, expiry and key of a record that replaces one of `oldKind`, and the expiry's counts. */
  private fill(
    p: number,
    args: Args,
    i: number,
    kind: number,
    valueLength: number,
    expiry: number,
    oldKind: number,
  ): void {
    this.fillRecord(p, args.source(i), args.start[i]!, args.end[i]!, kind, valueLength, expiry);
    this.expiryChanged(args.slot[i]!, (oldKind & FLAG_EXPIRY) !== 0, expiry);
  }

  private expiryChanged(slot: number, wasExpiring: boolean, expiry: number): void {
    if (!wasExpiring && expiry === 0) return;
    const seconds = expiry > 0 ? this.store.expirySeconds(expiry) : NO_EXPIRY;
    this.store.table.expiryChanged(this.cells, this.base + slot, wasExpiring, seconds);
    const shard = this.store.shardOf(slot);
    if (wasExpiring !== expiry > 0) this.count(shard, 0, expiry > 0 ? 1 : -1);
    if (expiry > 0) this.store.expiresAt(shard, expiry, this.shardExpires(shard));
  }

  private fillRecord(
    p: number,
    source: Uint8Array,
    start: number,
    end: number,
    kind: number,
    valueLength: number,
    expiry: number,
  ): void {
    const u8 = this.bytesOf(p);
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const word = (p & UNIT_MASK) << 1;
    let at = ((p & UNIT_MASK) << 3) + HEADER_BYTES;
    if (kind & FLAG_LONG) {
      const view = this.viewOf(p);
      m[word] = kind;
      view.setUint32(at, end - start, true);
      view.setUint32(at + 4, valueLength, true);
      at += LONG_BYTES;
      this.store.heap.work.copied(end - start);
    } else {
      m[word] = kind | ((end - start) << 8) | (valueLength << 16);
    }
    if (kind & FLAG_EXPIRY) {
      this.viewOf(p).setFloat64(at, expiry, true);
      at += EXPIRY_BYTES;
    }
    for (let k = start; k < end; k++) u8[at++] = source[k]!;
  }

  private writeExpiry(args: Args, i: number, p: number, expiry: number, was: boolean): void {
    const kind = this.head(p);
    const at = ((p & UNIT_MASK) << 3) + HEADER_BYTES + (kind & FLAG_LONG ? LONG_BYTES : 0);
    this.viewOf(p).setFloat64(at, expiry, true);
    this.expiryChanged(args.slot[i]!, was, expiry);
  }

  /**
   * Gives the record that `find` just returned another expiry, or none (0). Returns the record,
   * which may have moved; 0 when memory is out.
   */
  setExpiry(args: Args, i: number, p: number, expiry: number): number {
    const head = this.head(p);
    const was = (head & FLAG_EXPIRY) !== 0;
    if (was && expiry > 0) {
      this.writeExpiry(args, i, p, expiry, true);
      return p;
    }
    if (!was && expiry === 0) return p;
    const kind = (head & 0xff & ~FLAG_EXPIRY) | (expiry > 0 ? FLAG_EXPIRY : 0);
    return this.reshape(args, i, p, kind, this.valueLength(p), this.areaBytes(p), expiry);
  }

  /**
   * Gives the string that `find` just returned, which is bytes and no big one, another kind and a
   * greater length, up to the longest that is no big one. Its bytes stay in front, its expiry too.
   * Returns the record, which may have moved; 0 when memory is out.
   */
  lengthen(args: Args, i: number, p: number, type: number, valueLength: number): number {
    const form = isLong(this.keyLength(p), valueLength) ? FLAG_LONG : 0;
    const kind = type | (this.head(p) & FLAG_EXPIRY) | form;
    return this.reshape(args, i, p, kind, valueLength, valueLength, this.expiryOf(p));
  }

  /** Moves a record to a header of another kind and a value area of `area` bytes, no less. */
  private reshape(
    args: Args,
    i: number,
    p: number,
    kind: number,
    valueLength: number,
    area: number,
    expiry: number,
  ): number {
    const { heap, table } = this.store;
    const slot = args.slot[i]!;
    const shard = this.store.shardOf(slot);
    const oldKind = this.head(p) & 0xff;
    const kept = this.areaBytes(p);
    const units = recordUnits(kind, this.keyLength(p), area);
    const before = this.unitsOf(p);
    const from = this.valueAt(p);
    heap.work.copied(kept);
    if (blockSize(before) === blockSize(units)) {
      // Key and value move by what the header grows or shrinks, within the block.
      const to = ((p & UNIT_MASK) << 3) + keyOffset(kind) + this.keyLength(p);
      const u8 = this.bytesOf(p);
      if (to > from) u8.copyWithin(to, from, from + kept);
      this.fill(p, args, i, kind, valueLength, expiry, oldKind);
      if (to < from) u8.copyWithin(to, from, from + kept);
      return p;
    }
    const q = heap.alloc(shard, units);
    if (q === 0) return 0;
    this.setAccess(q, this.accessOf(p));
    this.fill(q, args, i, kind, valueLength, expiry, oldKind);
    const to = this.valueAt(q);
    copyLong(this.bytesOf(q), to, this.bytesOf(p), from, kept);
    table.replaceFound(q);
    heap.free(shard, p);
    this.addUnits(slot, blockSize(units) - blockSize(before));
    return q;
  }

  /**
   * Gives a string that `find` just returned another kind and length in its own block, with its
   * bytes, key and expiry where they are. False if its block or the form of its header cannot hold
   * them. Neither the old nor the new string may be a big one.
   */
  resizeInPlace(p: number, kind: number, valueLength: number): boolean {
    const head = this.head(p);
    const keyLength = this.keyLength(p);
    const flags = head & 0xff & ~TYPE_MASK;
    if (isLong(keyLength, valueLength) !== ((flags & FLAG_LONG) !== 0)) return false;
    const units = recordUnits(flags, keyLength, valueLength);
    if (blockSize(units) !== blockSize(this.unitsOf(p))) return false;
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    if (flags & FLAG_LONG) {
      m[(p & UNIT_MASK) << 1] = flags | kind;
      this.setLongLength(p, valueLength);
    } else {
      m[(p & UNIT_MASK) << 1] = flags | kind | (keyLength << 8) | (valueLength << 16);
    }
    return true;
  }

  /** Says how long the string in a record's big block is now. */
  setBigLength(p: number, bytes: number): void {
    this.setLongLength(p, bytes);
  }

  private setLongLength(p: number, bytes: number): void {
    this.viewOf(p).setUint32(((p & UNIT_MASK) << 3) + HEADER_BYTES + 4, bytes, true);
  }

  /**
   * Puts `inserted` bytes in place of `removed` ones at offset `at` of the small value that `find`
   * just returned. The new bytes are not written yet; the others keep their order. Returns the
   * record, which may have moved; 0 when memory is out, with nothing changed. What does not grow
   * always fits.
   */
  splice(args: Args, i: number, p: number, at: number, removed: number, inserted: number): number {
    const { heap } = this;
    const before = this.valueLength(p);
    const after = before + inserted - removed;
    assert(after <= SHORT_VALUE_MAX, "a small value has become too long");
    const tail = before - at - removed;
    const gap = this.valueAt(p) + at;
    const units = recordUnits(this.head(p) & 0xff, this.keyLength(p), after);
    const room = heap.blockUnits(p);
    const slot = args.slot[i]!;
    const shard = this.store.shardOf(slot);
    const stays = units <= room && units >= room - (room >>> ROOM_SHIFT);
    const q = stays ? 0 : heap.alloc(shard, units);
    heap.work.copied(tail);
    const u8 = this.bytesOf(p);
    const view = this.viewOf(p);
    if (q === 0) {
      if (units > room) return 0;
      moveBytes(u8, view, gap + inserted, gap + removed, tail);
      this.setValueLength(p, after);
      return p;
    }
    const old = (p & UNIT_MASK) << 3;
    const to = (q & UNIT_MASK) << 3;
    copyBytes(this.bytesOf(q), this.viewOf(q), to, u8, view, old, gap - old);
    const tailAt = to + gap - old + inserted;
    copyBytes(this.bytesOf(q), this.viewOf(q), tailAt, u8, view, gap + removed, tail);
    this.setValueLength(q, after);
    this.store.table.replaceFound(q);
    heap.free(shard, p);
    this.addUnits(slot, heap.blockUnits(q) - room);
    return q;
  }

  private setValueLength(p: number, length: number): void {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const word = (p & UNIT_MASK) << 1;
    if (m[word]! & FLAG_LONG) this.setLongLength(p, length);
    else m[word] = (m[word]! & 0xffff) | (length << 16);
  }

  /** Makes the big string of a record that was just written point to a block. */
  adoptBig(args: Args, i: number, p: number, block: number): void {
    const m = this.heap.i32[block >>> CHUNK_SHIFT]!;
    m[((block & UNIT_MASK) << 1) + BIG_BLOCK_LOOSE] = 0;
    this.viewOf(p).setInt32(this.valueAt(p), block, true);
    this.addUnits(args.slot[i]!, this.heap.blockUnits(block));
  }

  /**
   * Makes the large value with this head that of key `i`; `old` is what `find` just returned, whose
   * value is dropped. Returns the record; 0 when memory is out, with nothing changed.
   */
  writeValue(args: Args, i: number, old: number, head: number, expiryMs: number): number {
    const kind = valueWord(this.heap, head, V_KIND);
    let p = old;
    if (old !== 0 && this.kindOf(old) === kind) {
      // `write` would take the record for one whose value area may be overwritten as it is.
      if (expiryMs !== KEEP_EXPIRY) p = this.setExpiry(args, i, old, expiryMs);
      if (p === 0) return 0;
      this.dropValue(p, args.slot[i]!);
    } else {
      p = this.write(args, i, old, kind, POINTER_BYTES, expiryMs);
      if (p === 0) return 0;
    }
    this.viewOf(p).setInt32(this.valueAt(p), head, true);
    this.addUnits(args.slot[i]!, unitsOfValue(this.heap, head));
    return p;
  }

  /** Counts what the large value in a slot has grown since `heap.balance` was `before`. */
  settle(slot: number, head: number, before: number): void {
    this.addUnits(slot, settleValue(this.heap, head, before));
  }

  /**
   * Takes the block or large value away from the record that `find` just returned, for another one.
   * What is left is a short string as long as the pointer was, and must be removed.
   */
  takeBlock(args: Args, i: number, p: number): number {
    const block = this.blockOf(p);
    this.addUnits(args.slot[i]!, -this.unitsAfter(p));
    const m = this.heap.i32[p >>> CHUNK_SHIFT]!;
    const word = (p & UNIT_MASK) << 1;
    if (isBig(this.kindOf(p))) this.setLongLength(p, POINTER_BYTES);
    m[word] = (m[word]! & ~TYPE_MASK) | STRING_BYTES;
    return block;
  }

  /** Takes what hangs on a record off its slot's count and drops it. Returns its units. */
  protected dropValue(p: number, slot: number): number {
    const units = this.unitsAfter(p);
    this.addUnits(slot, -units);
    this.release(p, this.store.shardOf(slot));
    return units;
  }

  /** Drops what hangs on a record, whose slot does not count it any more. */
  protected release(p: number, shard: number): void {
    const kind = this.kindOf(p);
    if (isBig(kind)) releaseBig(this.heap, this.blockOf(p));
    else if (isLarge(kind)) this.releaseLarge(shard, this.blockOf(p));
  }

  /** Frees a large value, or puts it onto the list of those that are freed later. */
  protected abstract releaseLarge(shard: number, head: number): void;
}
