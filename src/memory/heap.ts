/**
 * The heap: chunks of shared memory, cut into spans of 64 KiB. Spans are cut into slabs, each of
 * one size class and 1 to 8 adjacent pages of 8 KiB; a wide slab has whole spans (size-classes.ts).
 * A slab is named by its first page. Blocks up to a span come from slabs; larger ones belong to no
 * shard (large-blocks.ts). When memory runs out, an allocation returns 0 and changes nothing.
 *
 * Every thread has a Heap object with its own views of the same chunks. A shard's lock guards its
 * slabs and counters. The pool of spans has its own lock, the last in the lock order. Freeing a
 * block of another shard pushes it onto that shard's stack of remote frees, which the owner drains
 * before it asks the pool for more.
 *
 * A large flush marks a shard's slabs as old. Their blocks are freed gradually, and new blocks come
 * from new slabs meanwhile. Otherwise a few new blocks would keep nearly every old slab, and its
 * span, in use. Old slabs are reused once the flush is complete, or when memory runs out.
 * Compaction marks the slabs that it is emptying in the same way.
 *
 * In checked mode, freed small blocks stay in quarantine for a while, to detect writes to them.
 *
 * See layout.ts for pointers and offsets.
 */

import { assert } from "../base/assert.ts";
import { CHUNK_BYTES_MAX, UNIT_BYTES } from "../limits.ts";
import { BlockMap } from "./checked.ts";
import { HeldBlocks } from "./held-blocks.ts";
import { LargeBlocks } from "./large-blocks.ts";
import {
  CHUNK_SHIFT,
  FLUSH_MASK,
  H_GARBAGE,
  H_LARGE_UNITS,
  H_SHARDS,
  H_SPANS_USED,
  KIND_LARGE,
  KIND_SLAB,
  KIND_SLAB_BODY,
  P_BUMP,
  P_FREE_HEAD,
  P_KIND,
  P_NEXT,
  P_PREVIOUS,
  P_USED,
  PAGE_IN_CHUNK,
  PAGE_UNIT_SHIFT,
  PAGES_PER_SPAN,
  pageRow,
  S_CLASS_LISTS,
  S_FLUSHES,
  S_OLD_LISTS,
  S_QUARANTINE_COUNT,
  S_QUARANTINE_FIRST,
  S_QUARANTINE_LAST,
  S_REMOTE_FREE,
  S_REMOTE_REST,
  S_UNITS_USED,
  shardRow,
  UNIT_MASK,
  USED_MASK,
  USED_SHIFT,
} from "./layout.ts";
import { PAGE_CHUNK_SHIFT, Pages, pagesOfSlab } from "./pages.ts";
import { ChunkPool, type PoolHost } from "./pool.ts";
import {
  CLASS_COUNT,
  CLASS_OF_UNITS,
  CLASS_UNITS,
  SLAB_BLOCK_MAX,
  SLAB_PAGES,
  SLAB_UNITS,
  WIDE_SLAB_PAGES,
} from "./size-classes.ts";
import { StagedStrings } from "./staged-strings.ts";
import { Work } from "./work.ts";

/** The most remote frees that one allocation drains. */
const DRAIN_MAX = 512;
/** One `trim` makes at most this many old slabs current again. */
const RENEWED_MAX = 512;
/** The size of a shard's quarantine in checked mode. */
const QUARANTINE_BLOCKS = 64;

export class Heap {
  readonly pool: ChunkPool;
  readonly pages: Pages;
  readonly large: LargeBlocks;
  readonly control: Int32Array;
  /** The thread that owns these views. */
  readonly thread: number;
  /** Views by chunk number. The arrays keep their identity; a dropped chunk's view is empty. */
  readonly i32: Int32Array[];
  readonly u8: Uint8Array[];
  readonly view: DataView[];
  readonly held: HeldBlocks = new HeldBlocks(this);
  readonly staged: StagedStrings = new StagedStrings(this);
  readonly work: Work = new Work();
  /**
   * This thread's pinned blocks, which another thread unpins if this thread dies. Null if threads
   * can only end together.
   */
  pinned: Int32Array | null = null;
  /** Units that this thread has ever allocated, as an int32 that wraps: only differences count. */
  allocatedUnits = 0;
  /**
   * Units that this thread has allocated minus those it has freed, as an int32 that wraps. The
   * difference across a write is the growth of the value.
   */
  balance = 0;
  /**
   * The size of the last large allocation that failed (or 0), and the spans in use at that time.
   * `MemoryGate.afterMiss` uses them to make room for a retry, and resets the size.
   */
  missedBytes = 0;
  missedAtSpans = 0;
  /** Null unless checked mode is on. */
  readonly blocks: BlockMap | null;
  readonly isChecked: boolean;

  constructor(control: Int32Array, host: PoolHost, checked: boolean) {
    this.control = control;
    this.thread = host.thread;
    this.pool = new ChunkPool(control, host, checked);
    this.pages = new Pages(control, this.pool);
    this.large = new LargeBlocks(control, this.pool, this.pages);
    this.i32 = this.pool.i32;
    this.u8 = this.pool.u8;
    this.view = this.pool.view;
    this.isChecked = checked;
    this.blocks = checked ? new BlockMap(this) : null;
  }

  /**
   * Allocates at least `units` units for `shard`, whose lock is held. Returns 0 when memory runs
   * out. The block is not cleared.
   */
  alloc(shard: number, units: number): number {
    if (units > SLAB_BLOCK_MAX) return this.allocRun(units);
    const row = shardRow(shard);
    const cls = CLASS_OF_UNITS[units]!;
    const slab = this.control[row + S_CLASS_LISTS + cls]!;
    const p = slab !== 0 ? this.takeFromSlab(row, slab, cls) : this.allocFromNewSlab(shard, cls);
    if (p !== 0) this.balance = (this.balance + CLASS_UNITS[cls]!) | 0;
    if (this.blocks !== null && p !== 0) this.blocks.allocated(p);
    return p;
  }

  private allocRun(units: number): number {
    const p = this.allocLarge(units);
    if (p !== 0) this.balance = (this.balance + this.blockUnits(p)) | 0;
    return p;
  }

  /** First page of a large block, or of the slab that holds a small one. */
  firstPage(p: number): number {
    const page = p >>> PAGE_UNIT_SHIFT;
    const kind = this.i32[p >>> CHUNK_SHIFT]![pageRow(page) + P_KIND]!;
    return (kind & 0xff) === KIND_SLAB_BODY ? page - ((kind >>> 8) & 0xff) : page;
  }

  /** The real size of a block, in units: its size class or its pages. */
  blockUnits(p: number): number {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const row = pageRow(this.firstPage(p));
    const kind = m[row + P_KIND]!;
    if ((kind & 0xff) === KIND_SLAB) return CLASS_UNITS[(kind >>> 8) & 0xff]!;
    assert((kind & 0xff) === KIND_LARGE, "blockUnits: not a block");
    return m[row + P_USED]! << PAGE_UNIT_SHIFT;
  }

  /** Frees a block under the lock of `shard`, whichever shard allocated it. */
  free(shard: number, p: number): void {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const slab = this.firstPage(p);
    const kind = m[pageRow(slab) + P_KIND]!;
    if ((kind & 0xff) === KIND_LARGE) {
      this.balance = (this.balance - this.blockUnits(p)) | 0;
      this.freeLarge(p);
      return;
    }
    if (this.blocks !== null) this.blocks.freed(p);
    assert((kind & 0xff) === KIND_SLAB, "free: not a block");
    this.balance = (this.balance - CLASS_UNITS[(kind >>> 8) & 0xff]!) | 0;
    if (kind >>> 16 === shard) this.freeLocal(shard, slab, p);
    else this.freeRemote(kind >>> 16, shard, p);
  }

  /**
   * Allocates a block over 64 KiB, without a shard's lock. Its first two words
   * are set to 0 and `mark` before another thread can find it.
   */
  allocLarge(units: number, mark = 0): number {
    if (units > CHUNK_BYTES_MAX / UNIT_BYTES) return 0;
    const p = this.large.take(units, mark);
    if (p === 0) {
      this.missedBytes = units * UNIT_BYTES;
      this.missedAtSpans = this.control[H_SPANS_USED]!;
      return 0;
    }
    this.allocatedUnits = (this.allocatedUnits + this.blockUnits(p)) | 0;
    if (this.blocks !== null) this.blocks.allocated(p);
    return p;
  }

  /** The units of all blocks, rounded up to their classes. The counters wrap at 2^32 units. */
  usedUnits(): number {
    const { control } = this;
    let units = control[H_LARGE_UNITS]!;
    const shards = control[H_SHARDS]!;
    for (let s = 0; s <= shards; s++) units += control[shardRow(s) + S_UNITS_USED]!;
    return units >>> 0;
  }

  freeLarge(p: number): void {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const row = pageRow(p >>> PAGE_UNIT_SHIFT);
    assert(m[row + P_KIND]! === KIND_LARGE, "freeLarge: not a large block");
    if (this.held.defersFree(p)) return;
    if (this.blocks !== null) this.blocks.freed(p);
    this.large.give(p);
  }

  private takeFromSlab(row: number, slab: number, cls: number): number {
    const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
    const at = pageRow(slab);
    const units = CLASS_UNITS[cls]!;
    const head = m[at + P_FREE_HEAD]!;
    let unit: number;
    if (head !== 0) {
      unit = head - 1;
      m[at + P_FREE_HEAD] = m[(((slab & PAGE_IN_CHUNK) << PAGE_UNIT_SHIFT) + unit) << 1]!;
    } else {
      unit = m[at + P_BUMP]!;
      m[at + P_BUMP] = unit + units;
    }
    m[at + P_USED] = m[at + P_USED]! + 1;
    if (this.isFull(m, slab, cls)) this.pages.unlinkSlab(row + S_CLASS_LISTS + cls, slab);
    const control = this.control;
    control[row + S_UNITS_USED] = (control[row + S_UNITS_USED]! + units) | 0;
    this.allocatedUnits = (this.allocatedUnits + units) | 0;
    return ((slab << PAGE_UNIT_SHIFT) + unit) | 0;
  }

  /** True if the slab has no free block. A full slab is in no list. */
  private isFull(m: Int32Array, slab: number, cls: number): boolean {
    const at = pageRow(slab);
    const after = m[at + P_BUMP]! + CLASS_UNITS[cls]!;
    if (m[at + P_FREE_HEAD] !== 0 || after <= SLAB_UNITS[cls]!) return false;
    return after > pagesOfSlab(m, slab, cls) << PAGE_UNIT_SHIFT;
  }

  private allocFromNewSlab(shard: number, cls: number): number {
    const row = shardRow(shard);
    if (this.drainRemoteFrees(shard, DRAIN_MAX) && this.control[row + S_CLASS_LISTS + cls] !== 0) {
      return this.takeFromSlab(row, this.control[row + S_CLASS_LISTS + cls]!, cls);
    }
    const slab =
      this.control[H_GARBAGE] === 0 && this.renewSlabs(row, cls, 1) !== 0
        ? this.control[row + S_CLASS_LISTS + cls]!
        : this.newSlab(shard, cls);
    return slab === 0 ? 0 : this.takeFromSlab(row, slab, cls);
  }

  /** Creates a slab, or renews an old one if memory has run out. Returns 0 if both fail. */
  private newSlab(shard: number, cls: number): number {
    const row = shardRow(shard);
    const pages = SLAB_PAGES[cls]!;
    if (this.pages.needsWideSlab(shard, cls) && this.pages.spanWith(row, pages) === 0) {
      const wide = this.pages.takeWide(shard, WIDE_SLAB_PAGES[cls]!);
      if (wide !== 0) return this.openSlab(shard, cls, wide, WIDE_SLAB_PAGES[cls]!);
    }
    const slab = this.takePagesAtAnyCost(shard, pages);
    if (slab === 0) {
      this.renewSlabs(row, cls, 1);
      return this.control[row + S_CLASS_LISTS + cls]!;
    }
    return this.openSlab(shard, cls, slab, pages);
  }

  /** Creates a slab in the shard's span at page `first`. Returns false if the span has no room. */
  addSlabIn(shard: number, cls: number, first: number): boolean {
    const pages = SLAB_PAGES[cls]!;
    if (!this.pages.hasRun(first, pages)) return false;
    this.openSlab(shard, cls, this.pages.takeFromSpan(shardRow(shard), first, pages), pages);
    return true;
  }

  private openSlab(shard: number, cls: number, slab: number, pages: number): number {
    const row = shardRow(shard);
    const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
    const at = pageRow(slab);
    m[at + P_KIND] = KIND_SLAB | (cls << 8) | (shard << 16);
    for (let back = 1; back < pages; back++) {
      m[pageRow(slab + back) + P_KIND] = KIND_SLAB_BODY | (back << 8) | (shard << 16);
    }
    m[at + P_FREE_HEAD] = 0;
    m[at + P_USED] = this.control[row + S_FLUSHES]! << USED_SHIFT;
    m[at + P_BUMP] = 0;
    this.pages.linkSlab(row + S_CLASS_LISTS + cls, slab);
    return slab;
  }

  /**
   * Marks all slabs of a locked shard as old, since much of its data is about to be freed. If old
   * slabs of an earlier flush remain, only releases the empty slabs.
   */
  age(shard: number): void {
    const { control } = this;
    const row = shardRow(shard);
    this.giveEmptySlabs(shard);
    for (let cls = 0; cls < CLASS_COUNT; cls++) {
      if (control[row + S_OLD_LISTS + cls] !== 0) return;
    }
    control[row + S_FLUSHES] = (control[row + S_FLUSHES]! + 1) & FLUSH_MASK;
    for (let cls = 0; cls < CLASS_COUNT; cls++) {
      control[row + S_OLD_LISTS + cls] = control[row + S_CLASS_LISTS + cls]!;
      control[row + S_CLASS_LISTS + cls] = 0;
    }
  }

  /** Makes up to `limit` old slabs of a class current again. Returns how many. */
  private renewSlabs(row: number, cls: number, limit: number): number {
    const { control } = this;
    let renewed = 0;
    for (; renewed < limit; renewed++) {
      const slab = control[row + S_OLD_LISTS + cls]!;
      if (slab === 0) break;
      this.setOld(row, slab, cls, false);
    }
    return renewed;
  }

  /**
   * Marks the slabs at the front of a class's list as old, until `matches` rejects one. Returns
   * true if the list still has a slab to allocate from.
   */
  ageSlabs(shard: number, cls: number, matches: (slab: number) => boolean): boolean {
    const { control } = this;
    const row = shardRow(shard);
    const list = row + S_CLASS_LISTS + cls;
    for (let slab = control[list]!; slab !== 0 && matches(slab); slab = control[list]!) {
      this.giveIfEmpty(shard, list, slab, cls);
      if (control[list] === slab) this.setOld(row, slab, cls, true);
    }
    return control[list] !== 0;
  }

  /** Makes the slabs in the shard's span at page `first` the next to be filled. */
  renewSpan(shard: number, first: number): void {
    const m = this.i32[first >>> PAGE_CHUNK_SHIFT]!;
    for (let slab = first; slab < first + PAGES_PER_SPAN; slab++) {
      const kind = m[pageRow(slab) + P_KIND]!;
      const cls = (kind >>> 8) & 0xff;
      if ((kind & 0xff) !== KIND_SLAB || this.isFull(m, slab, cls)) continue;
      const list = shardRow(shard) + S_CLASS_LISTS + cls;
      const head = this.control[list]!;
      this.setOld(shardRow(shard), slab, cls, false);
      if (head !== 0 && head !== slab) this.giveIfEmpty(shard, list, head, cls);
    }
  }

  /**
   * Moves a slab with free blocks to the head of the old list if `isOld`, else the current list.
   */
  private setOld(row: number, slab: number, cls: number, isOld: boolean): void {
    const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
    const at = pageRow(slab) + P_USED;
    this.pages.unlinkSlab(this.listOf(row, m[at]!, cls), slab);
    const flushes = (this.control[row + S_FLUSHES]! - Number(isOld)) & FLUSH_MASK;
    m[at] = (m[at]! & USED_MASK) | (flushes << USED_SHIFT);
    this.pages.linkSlab(this.listOf(row, m[at], cls), slab);
  }

  /** The index in `control` of a slab's list, old or current. `usedWord` is the slab's P_USED. */
  private listOf(row: number, usedWord: number, cls: number): number {
    const isOld = usedWord >> USED_SHIFT !== this.control[row + S_FLUSHES];
    return row + (isOld ? S_OLD_LISTS : S_CLASS_LISTS) + cls;
  }

  private freeLocal(shard: number, slab: number, p: number): void {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const cls = (m[pageRow(slab) + P_KIND]! >>> 8) & 0xff;
    this.count(shard, -CLASS_UNITS[cls]!);
    if (this.blocks === null) this.freeBlock(shard, slab, p);
    else this.freeLater(shard, p);
  }

  /** Returns a block to its slab. The caller has already subtracted it from S_UNITS_USED. */
  private freeBlock(shard: number, slab: number, p: number): void {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const at = pageRow(slab);
    const cls = (m[at + P_KIND]! >>> 8) & 0xff;
    const wasFull = this.isFull(m, slab, cls);
    m[(p & UNIT_MASK) << 1] = m[at + P_FREE_HEAD]!;
    m[at + P_FREE_HEAD] = p - (slab << PAGE_UNIT_SHIFT) + 1;
    const used = m[at + P_USED]! - 1;
    m[at + P_USED] = used;
    const isEmpty = (used & USED_MASK) === 0;
    if (wasFull || isEmpty) this.moveSlab(shard, slab, cls, wasFull, isEmpty);
  }

  /** After a free: links a slab that was full, and releases one that is now empty. */
  private moveSlab(
    shard: number,
    slab: number,
    cls: number,
    wasFull: boolean,
    isEmpty: boolean,
  ): void {
    const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
    const at = pageRow(slab);
    const row = shardRow(shard);
    const list = this.listOf(row, m[at + P_USED]!, cls);
    if (wasFull) {
      const head = this.control[list]!;
      this.pages.linkSlab(list, slab);
      if (head !== 0) this.giveIfEmpty(shard, list, head, cls);
    }
    if (!isEmpty) return;
    // Keep the last slab of a class, so that freeing and allocating one block does not release and
    // recreate a slab each time. Old slabs are not kept, and neither are slabs of several pages,
    // whose memory would add up across shards.
    const isLast = m[at + P_NEXT] === 0 && m[at + P_PREVIOUS] === 0;
    const isKept = isLast && SLAB_PAGES[cls] === 1 && list === row + S_CLASS_LISTS + cls;
    if (!isKept) this.giveIfEmpty(shard, list, slab, cls);
  }

  /** Unlinks and releases a slab that has no block in use. */
  private giveIfEmpty(shard: number, list: number, slab: number, cls: number): void {
    const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
    if ((m[pageRow(slab) + P_USED]! & USED_MASK) !== 0) return;
    this.pages.unlinkSlab(list, slab);
    this.pages.givePages(shard, slab, pagesOfSlab(m, slab, cls));
  }

  /** Checked mode: puts a freed block at the end of the quarantine. */
  private freeLater(shard: number, p: number): void {
    const { control } = this;
    const row = shardRow(shard);
    const last = control[row + S_QUARANTINE_LAST]!;
    this.setLink(p, 0);
    if (last === 0) control[row + S_QUARANTINE_FIRST] = p;
    else this.setLink(last, p);
    control[row + S_QUARANTINE_LAST] = p;
    control[row + S_QUARANTINE_COUNT] = control[row + S_QUARANTINE_COUNT]! + 1;
    this.emptyQuarantine(shard, QUARANTINE_BLOCKS);
  }

  /** Frees the oldest blocks of the quarantine until `limit` are left. */
  private emptyQuarantine(shard: number, limit: number): void {
    const { control } = this;
    const row = shardRow(shard);
    while (control[row + S_QUARANTINE_COUNT]! > limit) {
      const p = control[row + S_QUARANTINE_FIRST]!;
      const next = this.linkOf(p);
      control[row + S_QUARANTINE_FIRST] = next;
      if (next === 0) control[row + S_QUARANTINE_LAST] = 0;
      control[row + S_QUARANTINE_COUNT] = control[row + S_QUARANTINE_COUNT]! - 1;
      this.blocks?.checkPoison(p);
      this.freeBlock(shard, this.firstPage(p), p);
    }
  }

  /** The first word of a free block, which links it to another. */
  private linkOf(p: number): number {
    return this.i32[p >>> CHUNK_SHIFT]![(p & UNIT_MASK) << 1]!;
  }

  private setLink(p: number, next: number): void {
    this.i32[p >>> CHUNK_SHIFT]![(p & UNIT_MASK) << 1] = next;
  }

  private freeRemote(owner: number, shard: number, p: number): void {
    const units = this.blockUnits(p);
    const stack = shardRow(owner) + S_REMOTE_FREE;
    for (;;) {
      const head = Atomics.load(this.control, stack);
      this.setLink(p, head);
      if (Atomics.compareExchange(this.control, stack, head, p) === head) break;
    }
    // Subtract the units now. The owner adds them back just before it frees the block, so they are
    // not subtracted twice.
    this.count(shard, -units);
  }

  /** Frees up to `limit` blocks that other shards left for `shard`. True if there were any. */
  drainRemoteFrees(shard: number, limit: number = Number.POSITIVE_INFINITY): boolean {
    const { control } = this;
    const row = shardRow(shard);
    let p = control[row + S_REMOTE_REST]!;
    if (p === 0 && Atomics.load(control, row + S_REMOTE_FREE) === 0) return false;
    let freed = 0;
    for (; freed < limit; freed++) {
      if (p === 0) p = Atomics.exchange(control, row + S_REMOTE_FREE, 0);
      if (p === 0) break;
      const next = this.linkOf(p);
      this.count(shard, this.blockUnits(p));
      this.freeLocal(shard, this.firstPage(p), p);
      p = next;
    }
    control[row + S_REMOTE_REST] = p;
    this.work.visited(freed);
    return true;
  }

  /**
   * Drains up to `mostFrees` remote frees, then releases the empty slabs. The lock of `shard` is
   * held. True if remote frees remain.
   */
  trim(shard: number, mostFrees: number = Number.POSITIVE_INFINITY): boolean {
    this.drainRemoteFrees(shard, mostFrees);
    if (this.blocks !== null) this.emptyQuarantine(shard, 0);
    this.giveEmptySlabs(shard);
    if (this.control[H_GARBAGE] === 0) this.renewAll(shard, RENEWED_MAX);
    return this.control[shardRow(shard) + S_REMOTE_REST] !== 0;
  }

  private giveEmptySlabs(shard: number): void {
    const lists = shardRow(shard) + S_CLASS_LISTS;
    // Check only the head of each current list: an empty slab is always alone in its list, and is
    // never old.
    for (let cls = 0; cls < CLASS_COUNT; cls++) {
      const slab = this.control[lists + cls]!;
      if (slab !== 0) this.giveIfEmpty(shard, lists + cls, slab, cls);
    }
  }

  private renewAll(shard: number, limit: number): void {
    const row = shardRow(shard);
    let left = limit;
    for (let cls = 0; cls < CLASS_COUNT && left > 0; cls++) left -= this.renewSlabs(row, cls, left);
  }

  private count(shard: number, units: number): void {
    const at = shardRow(shard) + S_UNITS_USED;
    this.control[at] = (this.control[at]! + units) | 0;
  }

  /** Takes `pages` adjacent pages of the shard. Returns the first, or 0 when memory runs out. */
  private takePages(shard: number, pages: number): number {
    const row = shardRow(shard);
    let first = this.pages.spanWith(row, pages);
    if (first === 0) {
      this.giveEmptySlabs(shard);
      first = this.pages.spanWith(row, pages);
    }
    if (first === 0) first = this.pages.takeSpan(shard);
    if (first === 0) return 0;
    return this.pages.takeFromSpan(row, first, pages);
  }

  /** Like `takePages`, but drains all remote frees before it fails. */
  private takePagesAtAnyCost(shard: number, pages: number): number {
    const page = this.takePages(shard, pages);
    if (page !== 0) return page;
    this.trim(shard);
    return this.takePages(shard, pages);
  }
}
