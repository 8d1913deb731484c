/**
 * The heap: chunks of shared memory, cut into spans of 64 KiB, cut into slabs of one size class:
 * 1..8 neighbouring pages of 8 KiB.
 *
 * Every thread has a Heap object with its own views of the same chunks. A shard's allocator state
 * (its slabs, its counters) is only touched under that shard's lock; the pool of spans has a lock
 * of its own, the last in the order. A block of another shard goes onto that shard's stack of
 * remote frees, which its owner empties before it asks the pool for more.
 *
 * A slab that was there when many keys were flushed is old. Their blocks are freed little by little
 * while others are made; those come from slabs of their own, or nearly every old one would keep a
 * few of them, and its span with it. Old slabs are used again when all is freed, or nothing else is
 * left.
 *
 * In checked mode small blocks that were freed stay in quarantine for a while, where a write into
 * one of them shows.
 *
 * Blocks up to a span come from slabs, larger ones are runs of spans that belong to no shard.
 * Running out returns 0 and changes nothing. Slabs are named by the number of their first page.
 *
 * See layout.ts for pointers and for where everything is.
 */

import { assert } from "../base/assert.ts";
import { CHUNK_BYTES_MAX, UNIT_BYTES } from "../limits.ts";
import { BlockMap } from "./checked.ts";
import {
  CHUNK_SHIFT,
  FLUSH_MASK,
  H_GARBAGE,
  H_LARGE_UNITS,
  H_SHARDS,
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
  SPAN_UNIT_SHIFT,
  shardRow,
  UNIT_MASK,
  USED_MASK,
  USED_SHIFT,
} from "./layout.ts";
import { PAGE_CHUNK_SHIFT, Pages } from "./pages.ts";
import { ChunkPool, type PoolHost } from "./pool.ts";
import {
  CLASS_COUNT,
  CLASS_OF_UNITS,
  CLASS_UNITS,
  SLAB_BLOCK_MAX,
  SLAB_PAGES,
  SLAB_UNITS,
} from "./size-classes.ts";
import { Work } from "./work.ts";

const SPAN_UNITS = 1 << SPAN_UNIT_SHIFT;
/** Most remote frees that one allocation makes good. */
const DRAIN_MAX = 512;
/** Most old slabs that one `trim` makes like new. */
const RENEWED_MAX = 512;
/** Small blocks of a shard that nobody gets again soon, in checked mode. */
const QUARANTINE_BLOCKS = 64;

export class Heap {
  readonly pool: ChunkPool;
  readonly pages: Pages;
  readonly control: Int32Array;
  /** The thread whose views these are. */
  readonly thread: number;
  /** Views by chunk number. The arrays keep their identity; a dropped chunk's view is empty. */
  readonly i32: Int32Array[];
  readonly u8: Uint8Array[];
  readonly view: DataView[];
  readonly work: Work = new Work();
  /** Words for the blocks that this thread has pinned; null where no thread ends alone. */
  pinned: Int32Array | null = null;
  /** Units that this thread has ever allocated, as an int32 that wraps: only differences count. */
  allocatedUnits = 0;
  /**
   * Units that this thread got from `alloc` less those it gave to `free`, as an int32 that wraps:
   * the difference over a change is what the changed value has grown.
   */
  balance = 0;
  /** Null unless checked mode is on. */
  readonly blocks: BlockMap | null;
  readonly isChecked: boolean;

  constructor(control: Int32Array, host: PoolHost, checked: boolean) {
    this.control = control;
    this.thread = host.thread;
    this.pool = new ChunkPool(control, host, checked);
    this.pages = new Pages(control, this.pool);
    this.i32 = this.pool.i32;
    this.u8 = this.pool.u8;
    this.view = this.pool.view;
    this.isChecked = checked;
    this.blocks = checked ? new BlockMap(this) : null;
  }

  /**
   * A block of at least `units` units for `shard`, whose lock is held; 0 when memory is out. Its
   * content is whatever was there before.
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

  /** First page of the slab or run of spans that holds the block. */
  private firstPage(p: number): number {
    const page = p >>> PAGE_UNIT_SHIFT;
    const kind = this.i32[p >>> CHUNK_SHIFT]![pageRow(page) + P_KIND]!;
    return (kind & 0xff) === KIND_SLAB_BODY ? page - ((kind >>> 8) & 0xff) : page;
  }

  /** Units of the class or run that holds the block: what the block costs. */
  blockUnits(p: number): number {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const row = pageRow(this.firstPage(p));
    const kind = m[row + P_KIND]!;
    if ((kind & 0xff) === KIND_SLAB) return CLASS_UNITS[(kind >>> 8) & 0xff]!;
    assert((kind & 0xff) === KIND_LARGE, "blockUnits: not a block");
    return m[row + P_USED]! << SPAN_UNIT_SHIFT;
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
   * A block over 64 KiB: a run of spans of the pool. Needs no shard's lock. Its first word is 0
   * and its second `mark` before anybody else can find it.
   */
  allocLarge(units: number, mark = 0): number {
    if (units > CHUNK_BYTES_MAX / UNIT_BYTES) return 0;
    const spans = (units + SPAN_UNITS - 1) >>> SPAN_UNIT_SHIFT;
    const p = this.pool.takeLarge(spans, mark);
    if (p === 0) return 0;
    this.allocatedUnits = (this.allocatedUnits + (spans << SPAN_UNIT_SHIFT)) | 0;
    if (this.blocks !== null) this.blocks.allocated(p);
    return p;
  }

  /** Units of all blocks, at class size. Counters wrap at 2^32, which is all the heap can have. */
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
    if (this.blocks !== null) this.blocks.freed(p);
    this.pool.giveLarge(p);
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
    if (this.isFull(m, at, cls)) this.pages.unlinkSlab(row + S_CLASS_LISTS + cls, slab);
    const control = this.control;
    control[row + S_UNITS_USED] = (control[row + S_UNITS_USED]! + units) | 0;
    this.allocatedUnits = (this.allocatedUnits + units) | 0;
    return ((slab << PAGE_UNIT_SHIFT) + unit) | 0;
  }

  /** A slab without a free block is in no list. */
  private isFull(m: Int32Array, at: number, cls: number): boolean {
    const after = m[at + P_BUMP]! + CLASS_UNITS[cls]!;
    return m[at + P_FREE_HEAD] === 0 && after > SLAB_UNITS[cls]!;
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

  /** Makes a slab, or an old one like new if memory is out; 0 if there is none either. */
  private newSlab(shard: number, cls: number): number {
    const row = shardRow(shard);
    const pages = SLAB_PAGES[cls]!;
    const slab = this.takePagesAtAnyCost(shard, pages);
    if (slab === 0) {
      this.renewSlabs(row, cls, 1);
      return this.control[row + S_CLASS_LISTS + cls]!;
    }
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
   * Says that much of what the shard has is about to be freed, under its lock: all its slabs are
   * old from now on. While there are some of an earlier time, these only join when they are used.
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

  /** Makes up to `most` old slabs of a class like new. Returns how many. */
  private renewSlabs(row: number, cls: number, most: number): number {
    const { control } = this;
    let renewed = 0;
    for (; renewed < most; renewed++) {
      const slab = control[row + S_OLD_LISTS + cls]!;
      if (slab === 0) break;
      this.pages.unlinkSlab(row + S_OLD_LISTS + cls, slab);
      const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
      const at = pageRow(slab);
      const used = m[at + P_USED]! & USED_MASK;
      m[at + P_USED] = used | (control[row + S_FLUSHES]! << USED_SHIFT);
      this.pages.linkSlab(row + S_CLASS_LISTS + cls, slab);
    }
    return renewed;
  }

  /** Word of the list that a slab of a class is in as long as it has free blocks. */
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

  /** Makes a block free whose units were counted already. */
  private freeBlock(shard: number, slab: number, p: number): void {
    const m = this.i32[p >>> CHUNK_SHIFT]!;
    const at = pageRow(slab);
    const cls = (m[at + P_KIND]! >>> 8) & 0xff;
    const wasFull = this.isFull(m, at, cls);
    m[(p & UNIT_MASK) << 1] = m[at + P_FREE_HEAD]!;
    m[at + P_FREE_HEAD] = p - (slab << PAGE_UNIT_SHIFT) + 1;
    const used = m[at + P_USED]! - 1;
    m[at + P_USED] = used;
    const isEmpty = (used & USED_MASK) === 0;
    if (wasFull || isEmpty) this.moveSlab(shard, slab, cls, wasFull, isEmpty);
  }

  /** Links a slab that was full and gives one back that is empty, after a block of it was freed. */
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
    // The last slab of a class is kept, so that a block freed and made again costs no slab; but not
    // an old one, nor a large one, beside whose few blocks that is little, and of which each shard
    // would keep many.
    const isLast = m[at + P_NEXT] === 0 && m[at + P_PREVIOUS] === 0;
    const isKept = isLast && SLAB_PAGES[cls] === 1 && list === row + S_CLASS_LISTS + cls;
    if (!isKept) this.giveIfEmpty(shard, list, slab, cls);
  }

  /** Gives a slab back that is in this list of its class if no block of it is in use. */
  private giveIfEmpty(shard: number, list: number, slab: number, cls: number): void {
    const m = this.i32[slab >>> PAGE_CHUNK_SHIFT]!;
    if ((m[pageRow(slab) + P_USED]! & USED_MASK) !== 0) return;
    this.pages.unlinkSlab(list, slab);
    this.pages.givePages(shard, slab, SLAB_PAGES[cls]!);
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

  /** Makes blocks free that have been in quarantine longest, until `most` are left. */
  private emptyQuarantine(shard: number, most: number): void {
    const { control } = this;
    const row = shardRow(shard);
    while (control[row + S_QUARANTINE_COUNT]! > most) {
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
    // Counted here, and counted back by the owner when it really frees it.
    this.count(shard, -units);
  }

  /**
   * Frees what other shards left on the stack of `shard`, at most so many blocks. True if there was
   * anything.
   */
  drainRemoteFrees(shard: number, most: number = Number.POSITIVE_INFINITY): boolean {
    const { control } = this;
    const row = shardRow(shard);
    let p = control[row + S_REMOTE_REST]!;
    if (p === 0 && Atomics.load(control, row + S_REMOTE_FREE) === 0) return false;
    let freed = 0;
    for (; freed < most; freed++) {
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
   * Gives back the empty slabs that freeing kept, once at most so many remote frees are made good.
   * The lock of `shard` is held. True if there are more of those.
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
    // An empty slab is never but alone in its list, and no old one is empty.
    for (let cls = 0; cls < CLASS_COUNT; cls++) {
      const slab = this.control[lists + cls]!;
      if (slab !== 0) this.giveIfEmpty(shard, lists + cls, slab, cls);
    }
  }

  private renewAll(shard: number, most: number): void {
    const row = shardRow(shard);
    let left = most;
    for (let cls = 0; cls < CLASS_COUNT && left > 0; cls++) left -= this.renewSlabs(row, cls, left);
  }

  private count(shard: number, units: number): void {
    const at = shardRow(shard) + S_UNITS_USED;
    this.control[at] = (this.control[at]! + units) | 0;
  }

  /** First page of `pages` free neighbours in a span of the shard, 0 when memory is out. */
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

  /** As `takePages`, but makes good all remote frees before it fails. */
  private takePagesAtAnyCost(shard: number, pages: number): number {
    const page = this.takePages(shard, pages);
    if (page !== 0) return page;
    this.trim(shard);
    return this.takePages(shard, pages);
  }
}
