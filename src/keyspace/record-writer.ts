/**
 * Creates and changes the records of one database. The byte layout is in structures/record.ts. The
 * caller holds the shard's lock, and a change applies to the record that the table found last.
 *
 * Running out of memory is a return value, and changes nothing: a record is allocated before any
 * change.
 */

import type { Args } from "../base/args.ts";
import { assert } from "../base/assert.ts";
import { copyBytes, copyLong, moveBytes } from "../base/bytes.ts";
import type { Heap } from "../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../memory/layout.ts";
import { blockSize } from "../memory/size-classes.ts";
import {
  EXPIRY_BYTES,
  FLAG_EXPIRY,
  FLAG_LONG,
  HEADER_BYTES,
  hasBlock,
  isBig,
  isLong,
  keyOffset,
  LONG_BYTES,
  POINTER_BYTES,
  recordUnits,
  STRING_BYTES,
  TYPE_MASK,
} from "../structures/record.ts";
import { NO_EXPIRY } from "../structures/segment.ts";
import type { Changes } from "./changes.ts";
import type { StoreContext } from "./context.ts";
import { expirySeconds } from "./expiry/schedule.ts";
import type { Records } from "./records.ts";
import type { SlotTables } from "./tables/slot-tables.ts";
import { BIG_BLOCK_LOOSE } from "./values/big-string.ts";
import { settleValue, unitsOfValue, V_KIND, valueWord } from "./values/large-value.ts";

/** Longest value of a short record. */
const SHORT_VALUE_MAX = 0xffff;
/** A small value that shrinks keeps its block until an eighth of the block is free. */
const ROOM_SHIFT = 3;

/** Expiry argument of `write`: leave the record's expiry as it is. */
export const KEEP_EXPIRY = -1;
/** Expiry argument of `write`: remove the record's expiry. */
export const NO_EXPIRY_MS = 0;

type Database = Records & {
  readonly changes: Changes;
  head(p: number): number;
  kindOf(p: number): number;
  accessOf(p: number): number;
  valueAt(p: number): number;
  valueLength(p: number): number;
  areaBytes(p: number): number;
  blockOf(p: number): number;
  unitsOf(p: number): number;
  unitsAfter(p: number): number;
  setAccess(p: number, access: number): void;
  dropValue(p: number, slot: number): number;
  readonly types: readonly { readonly store?: unknown }[];
  storeValue(args: Args, i: number, old: number, head: number, expiryMs: number): number;
};

export class RecordWriter {
  private readonly db: Database;
  private readonly tables: SlotTables;
  private readonly store: StoreContext;
  private readonly heap: Heap;
  private readonly i32: Int32Array[];

  constructor(db: Database) {
    this.db = db;
    this.tables = db.tables;
    this.store = db.store;
    this.heap = db.store.heap;
    this.i32 = this.heap.i32;
  }

  /**
   * Makes the record of key `i` hold `valueLength` bytes of `kind`, in place if they fit. Returns
   * the record, whose value the caller writes, or 0 when memory runs out. `old` is the record that
   * `find` just returned. The old value may be overwritten and its big string is released, so copy
   * any needed bytes first.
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
      this.db.head(old) === (kind | (args.length(i) << 8) | (valueLength << 16))
    ) {
      // The commonest case: a short record without an expiry is replaced by one of the same shape.
      return old;
    }
    const keyLength = args.length(i);
    const area = isBig(kind) ? POINTER_BYTES : valueLength;
    const expiry = expiryMs === KEEP_EXPIRY && old !== 0 ? this.db.expiryOf(old) : expiryMs;
    const flags =
      (expiry > 0 ? FLAG_EXPIRY : 0) |
      (isBig(kind) || isLong(keyLength, valueLength) ? FLAG_LONG : 0);
    const units = recordUnits(flags, keyLength, area);
    const oldUnits = old === 0 ? 0 : this.db.unitsOf(old);
    if (old !== 0 && blockSize(oldUnits) === blockSize(units)) {
      const oldKind = this.db.head(old) & 0xff;
      if (oldKind === (flags | kind) && (flags & FLAG_LONG) === 0) {
        // The record can be updated in place: only its length, value and expiry time change.
        const m = this.i32[old >>> CHUNK_SHIFT]!;
        m[(old & UNIT_MASK) << 1] = flags | kind | (keyLength << 8) | (valueLength << 16);
        if (expiry > 0) this.writeExpiry(args, i, old, expiry, true);
        return old;
      }
      if (hasBlock(oldKind)) this.db.dropValue(old, args.slot[i]!);
      this.fill(old, args, i, flags | kind, valueLength, expiry, oldKind);
      return old;
    }
    return this.writeNew(args, i, old, oldUnits, flags | kind, units, valueLength, expiry);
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
    if (old === 0 && !this.tables.attach() && !this.tables.addRoots()) return 0;
    if (old === 0 && heap.isChecked) this.assertAbsent(args, i);
    const p = heap.alloc(shard, units);
    if (p === 0) return 0;
    if (old !== 0) {
      const oldKind = this.db.head(old) & 0xff;
      if (hasBlock(oldKind)) this.db.dropValue(old, slot);
      this.db.setAccess(p, this.db.accessOf(old));
      this.fill(p, args, i, kind, valueLength, expiry, oldKind);
      table.replaceFound(p);
      heap.free(shard, old);
      this.tables.addUnits(slot, blockSize(units) - blockSize(oldUnits));
      return p;
    }
    this.db.setAccess(p, this.store.access.newAccess);
    this.fillRecord(p, args.source(i), args.start[i]!, args.end[i]!, kind, valueLength, expiry);
    const seconds = expiry > 0 ? expirySeconds(expiry) : NO_EXPIRY;
    if (
      !table.insert(shard, this.tables.cells, this.tables.base + slot, args.hash[i]!, p, seconds)
    ) {
      heap.free(shard, p);
      return 0;
    }
    this.db.changes.notifyOf("new", args, i);
    this.tables.mark(slot);
    this.tables.count(shard, 1, expiry > 0 ? 1 : 0);
    if (expiry > 0) this.noteExpiry(shard, slot, expiry);
    this.tables.addUnits(slot, blockSize(units));
    return p;
  }

  /** Guards against a second record for a key that exists but is hidden from `find`. */
  private assertAbsent(args: Args, i: number): void {
    const root = this.tables.rootOf(args.slot[i]!);
    const { table } = this.store;
    const found = table.find(root, args.hash[i]!, args.viewOf(i), args.start[i]!, args.end[i]!);
    assert(found === 0, "a key is inserted twice");
  }

  /**
   * Writes the header, expiry and key of a record that replaces one of `oldKind`, and updates the
   * expiry counts.
   */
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
    const seconds = expiry > 0 ? expirySeconds(expiry) : NO_EXPIRY;
    this.store.table.expiryChanged(
      this.tables.cells,
      this.tables.base + slot,
      wasExpiring,
      seconds,
    );
    const shard = this.store.shardOf(slot);
    if (wasExpiring !== expiry > 0) this.tables.count(shard, 0, expiry > 0 ? 1 : -1);
    if (expiry > 0) this.noteExpiry(shard, slot, expiry);
  }

  /** Lets eviction and the expiry walk find a key that got an expiry. */
  private noteExpiry(shard: number, slot: number, expiry: number): void {
    this.tables.markExpiring(slot);
    this.store.expirySchedule.add(shard, expiry, this.tables.shardExpires(shard));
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
    const u8 = this.db.bytesOf(p);
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const word = (p & UNIT_MASK) << 1;
    let at = ((p & UNIT_MASK) << 3) + HEADER_BYTES;
    if (kind & FLAG_LONG) {
      const view = this.db.viewOf(p);
      m[word] = kind;
      view.setUint32(at, end - start, true);
      view.setUint32(at + 4, valueLength, true);
      at += LONG_BYTES;
      this.store.heap.work.copied(end - start);
    } else {
      m[word] = kind | ((end - start) << 8) | (valueLength << 16);
    }
    if (kind & FLAG_EXPIRY) {
      this.db.viewOf(p).setFloat64(at, expiry, true);
      at += EXPIRY_BYTES;
    }
    for (let k = start; k < end; k++) u8[at++] = source[k]!;
  }

  private writeExpiry(args: Args, i: number, p: number, expiry: number, was: boolean): void {
    const kind = this.db.head(p);
    const at = ((p & UNIT_MASK) << 3) + HEADER_BYTES + (kind & FLAG_LONG ? LONG_BYTES : 0);
    this.db.viewOf(p).setFloat64(at, expiry, true);
    this.expiryChanged(args.slot[i]!, was, expiry);
  }

  /**
   * Gives the record that `find` just returned another expiry, or none (0). Returns the record,
   * which may have moved; 0 when memory is out.
   */
  setExpiry(args: Args, i: number, p: number, expiry: number): number {
    const head = this.db.head(p);
    const was = (head & FLAG_EXPIRY) !== 0;
    if (was && expiry > 0) {
      this.writeExpiry(args, i, p, expiry, true);
      return p;
    }
    if (!was && expiry === 0) return p;
    const kind = (head & 0xff & ~FLAG_EXPIRY) | (expiry > 0 ? FLAG_EXPIRY : 0);
    return this.reshape(args, i, p, kind, this.db.valueLength(p), this.db.areaBytes(p), expiry);
  }

  /**
   * Changes the kind of the string that `find` just returned, and lengthens it. Neither the old nor
   * the new string is an integer or a big one. Its bytes and expiry stay. Returns the record, which
   * may have moved; 0 when memory runs out.
   */
  lengthen(args: Args, i: number, p: number, type: number, valueLength: number): number {
    const form = isLong(this.db.keyLength(p), valueLength) ? FLAG_LONG : 0;
    const kind = type | (this.db.head(p) & FLAG_EXPIRY) | form;
    return this.reshape(args, i, p, kind, valueLength, valueLength, this.db.expiryOf(p));
  }

  /**
   * Changes a record's kind, and resizes its value area to `area` bytes. The area must not shrink.
   */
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
    const oldKind = this.db.head(p) & 0xff;
    const kept = this.db.areaBytes(p);
    const units = recordUnits(kind, this.db.keyLength(p), area);
    const before = this.db.unitsOf(p);
    const from = this.db.valueAt(p);
    heap.work.copied(kept);
    if (blockSize(before) === blockSize(units)) {
      // The header changes its size, so the key and the value shift within the block.
      const to = ((p & UNIT_MASK) << 3) + keyOffset(kind) + this.db.keyLength(p);
      const u8 = this.db.bytesOf(p);
      if (to > from) u8.copyWithin(to, from, from + kept);
      this.fill(p, args, i, kind, valueLength, expiry, oldKind);
      if (to < from) u8.copyWithin(to, from, from + kept);
      return p;
    }
    const q = heap.alloc(shard, units);
    if (q === 0) return 0;
    this.db.setAccess(q, this.db.accessOf(p));
    this.fill(q, args, i, kind, valueLength, expiry, oldKind);
    const to = this.db.valueAt(q);
    copyLong(this.db.bytesOf(q), to, this.db.bytesOf(p), from, kept);
    table.replaceFound(q);
    heap.free(shard, p);
    this.tables.addUnits(slot, blockSize(units) - blockSize(before));
    return q;
  }

  /**
   * Changes the kind and length of the string that `find` just returned, without moving its bytes,
   * key or expiry. False if its block or header cannot hold the new length. Neither the old nor the
   * new string may be a big one.
   */
  resizeInPlace(p: number, kind: number, valueLength: number): boolean {
    const head = this.db.head(p);
    const keyLength = this.db.keyLength(p);
    const flags = head & 0xff & ~TYPE_MASK;
    if (isLong(keyLength, valueLength) !== ((flags & FLAG_LONG) !== 0)) return false;
    const units = recordUnits(flags, keyLength, valueLength);
    if (blockSize(units) !== blockSize(this.db.unitsOf(p))) return false;
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    if (flags & FLAG_LONG) {
      m[(p & UNIT_MASK) << 1] = flags | kind;
      this.setLongLength(p, valueLength);
    } else {
      m[(p & UNIT_MASK) << 1] = flags | kind | (keyLength << 8) | (valueLength << 16);
    }
    return true;
  }

  /** Sets the length of the string in a record's big block. */
  setBigLength(p: number, bytes: number): void {
    this.setLongLength(p, bytes);
  }

  private setLongLength(p: number, bytes: number): void {
    this.db.viewOf(p).setUint32(((p & UNIT_MASK) << 3) + HEADER_BYTES + 4, bytes, true);
  }

  /**
   * Replaces `removed` bytes at offset `at` of the small value that `find` just returned by a gap
   * of `inserted` bytes, which the caller fills. Returns the record, which may have moved, or 0
   * when memory runs out. It cannot fail unless the value grows.
   */
  splice(args: Args, i: number, p: number, at: number, removed: number, inserted: number): number {
    const { heap } = this;
    const before = this.db.valueLength(p);
    const after = before + inserted - removed;
    assert(after <= SHORT_VALUE_MAX, "a small value has become too long");
    const tail = before - at - removed;
    const gap = this.db.valueAt(p) + at;
    const units = recordUnits(this.db.head(p) & 0xff, this.db.keyLength(p), after);
    const room = heap.blockUnits(p);
    const slot = args.slot[i]!;
    const shard = this.store.shardOf(slot);
    const stays = units <= room && units >= room - (room >>> ROOM_SHIFT);
    const q = stays ? 0 : heap.alloc(shard, units);
    heap.work.copied(tail);
    const u8 = this.db.bytesOf(p);
    const view = this.db.viewOf(p);
    if (q === 0) {
      if (units > room) return 0;
      moveBytes(u8, view, gap + inserted, gap + removed, tail);
      this.setValueLength(p, after);
      return p;
    }
    const old = (p & UNIT_MASK) << 3;
    const to = (q & UNIT_MASK) << 3;
    copyBytes(this.db.bytesOf(q), this.db.viewOf(q), to, u8, view, old, gap - old);
    const tailAt = to + gap - old + inserted;
    copyBytes(this.db.bytesOf(q), this.db.viewOf(q), tailAt, u8, view, gap + removed, tail);
    this.setValueLength(q, after);
    this.store.table.replaceFound(q);
    heap.free(shard, p);
    this.tables.addUnits(slot, heap.blockUnits(q) - room);
    return q;
  }

  private setValueLength(p: number, length: number): void {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const word = (p & UNIT_MASK) << 1;
    if (m[word]! & FLAG_LONG) this.setLongLength(p, length);
    else m[word] = (m[word]! & 0xffff) | (length << 16);
  }

  /** Gives `block` to record `p`, which `write` has just created for a big string. */
  adoptBig(args: Args, i: number, p: number, block: number): void {
    const m = this.heap.i32[block >>> CHUNK_SHIFT]!;
    m[((block & UNIT_MASK) << 1) + BIG_BLOCK_LOOSE] = 0;
    this.db.viewOf(p).setInt32(this.db.valueAt(p), block, true);
    this.tables.addUnits(args.slot[i]!, this.heap.blockUnits(block));
  }

  /**
   * Stores the large value with this head under key `i`, and drops the value of `old`, the record
   * that `find` just returned. Returns the record, or 0 when memory runs out.
   */
  writeValue(args: Args, i: number, old: number, head: number, expiryMs: number): number {
    return this.db.types[valueWord(this.heap, head, V_KIND)]?.store === undefined
      ? this.linkValue(args, i, old, head, expiryMs)
      : this.db.storeValue(args, i, old, head, expiryMs);
  }

  /** Like `writeValue`, but bypasses the `store` hook of the value's type. */
  linkValue(args: Args, i: number, old: number, head: number, expiryMs: number): number {
    const kind = valueWord(this.heap, head, V_KIND);
    let p = old;
    if (old !== 0 && this.db.kindOf(old) === kind) {
      // Avoid `write` here: it would overwrite the pointer without freeing the old value.
      if (expiryMs !== KEEP_EXPIRY) p = this.setExpiry(args, i, old, expiryMs);
      if (p === 0) return 0;
      this.db.dropValue(p, args.slot[i]!);
    } else {
      p = this.write(args, i, old, kind, POINTER_BYTES, expiryMs);
      if (p === 0) return 0;
    }
    this.db.viewOf(p).setInt32(this.db.valueAt(p), head, true);
    this.tables.addUnits(args.slot[i]!, unitsOfValue(this.heap, head));
    return p;
  }

  /**
   * Adds a large value's growth to its slot's count. `before` is `heap.balance` before the change.
   */
  settle(slot: number, head: number, before: number): void {
    this.tables.addUnits(slot, settleValue(this.heap, head, before));
  }

  /**
   * Detaches and returns the block or large value of the record that `find` just returned, so that
   * another record can own it. The old record becomes a short string, which the caller must remove.
   */
  takeBlock(args: Args, i: number, p: number): number {
    const block = this.db.blockOf(p);
    this.tables.addUnits(args.slot[i]!, -this.db.unitsAfter(p));
    const m = this.heap.i32[p >>> CHUNK_SHIFT]!;
    const word = (p & UNIT_MASK) << 1;
    if (isBig(this.db.kindOf(p))) this.setLongLength(p, POINTER_BYTES);
    m[word] = (m[word]! & ~TYPE_MASK) | STRING_BYTES;
    return block;
  }
}
