/**
 * Lets a snapshot see a large collection as it was, without a copy of it. The first write gives the
 * value a *delta*: the rest of its RDB bytes, as a list of sections (delta-sections.ts) that refer
 * to the live value for the elements. From then on, the type reports each element or block before
 * it changes, and the delta keeps the old state of just that. A value that is removed belongs to
 * its delta, and is freed once it is written.
 *
 * V_DELTA of the value's head points to the delta, which has these words:
 *
 *   0  first section               3  the value's kind          6  1 if it pads listpacks
 *   1  table of sections by owner  4  the key's row             7  its state
 *   2  the value's head            5  the key's shard
 *
 * A delta begins ATTACHED to a live value, and leaves that state at most once. It is OWNING if the
 * value is removed, and RELEASED if it needs the value no more. It is freed only in those two.
 *
 * Deltas and the values that they own count toward H_KEPT_UNITS. Once the heap is short of memory,
 * a write replaces the delta by plain bytes, which can go to the spill file.
 *
 * Types call in the middle of a command. So nothing here changes a cursor or scratch value that
 * commands use, or `heap.balance`. Everything runs under the lock of the value's shard.
 */
import { assert } from "../../base/assert.ts";
import { int64 } from "../../base/int64.ts";
import { using } from "../../base/working-memory.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, H_KEPT_UNITS } from "../../memory/layout.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { Elements } from "../../structures/element.ts";
import { GROUP, POINTER_BYTES } from "../../structures/record.ts";
import { eachTableBlock } from "../../structures/table-walks.ts";
import type { Database, Defer, ValueType } from "../database.ts";
import type { KeepingElements } from "../hooks.ts";
import {
  headAt,
  settleValue,
  setValueWord,
  unitsOfValue,
  V_DELTA,
  valueWord,
} from "../values/large-value.ts";
import { DeltaSections, NEXT, OWNER } from "./delta-sections.ts";
import {
  countAsKept,
  freeKeptBlock,
  type KeptBlocks,
  LIST_FIRST,
  writeKeptBlock,
} from "./kept-blocks.ts";
import { shouldSpill } from "./kept-limit.ts";
import { STEP_ELEMENTS } from "./save-table.ts";
import type { SpillFile } from "./spill-file.ts";

const SECTIONS = 0;
const BY_OWNER = 1;
const HEAD = 2;
const KIND = 3;
const ROW = 4;
const SHARD = 5;
const PADS = 6;
const STATE = 7;
const DELTA_UNITS = 4;

const ATTACHED = 1;
const OWNING = 2;
const RELEASED = 3;

export type DeltasHost = {
  readonly spillFile: SpillFile | null;
  /** False once the snapshot has failed. */
  readonly isRunning: boolean;
  /** Calls `KeptBlocks.begin`. */
  beginBytes(shard: number): RdbWriter;
  /** Fails the snapshot. */
  ranOutOfMemory(): void;
  /** The row's delta is gone. A list of kept blocks, or 0, is all that is left to write. */
  setBytes(row: number, first: number): void;
};

/** Changes a section. False if out of memory. */
type Change = (shard: number, type: ValueType, section: number, to: RdbWriter) => boolean;

export class Deltas implements KeepingElements {
  private readonly db: Database;
  private readonly heap: Heap;
  private readonly host: DeltasHost;
  private readonly blocks: KeptBlocks;
  private readonly names: Elements;
  private readonly sections: DeltaSections;
  private readonly owner: Uint8Array = new Uint8Array(POINTER_BYTES);
  private readonly ownerView: DataView = new DataView(this.owner.buffer);

  /** Any database will do as `db`. */
  constructor(db: Database, host: DeltasHost, blocks: KeptBlocks) {
    this.db = db;
    this.heap = db.store.heap;
    this.host = host;
    this.blocks = blocks;
    this.names = new Elements(this.heap, db.store.table.segments);
    this.sections = new DeltaSections(db, this.names, blocks);
  }

  forgetViews(): void {
    this.names.forgetViews();
  }

  /**
   * Makes the delta of a value, from what `save` writes to `to` and defers. `to` is the writer of
   * the kept blocks. Returns the delta, which may be 0 or incomplete if the snapshot has failed.
   */
  make(shard: number, row: number, p: number, to: RdbWriter, save: (defer: Defer) => void): number {
    const { blocks, db, heap, host, sections } = this;
    const before = heap.balance;
    const head = db.blockOf(p);
    assert(this.word(head, V_DELTA) === 0, "a value gets a second delta");
    const delta = heap.alloc(shard, DELTA_UNITS);
    let section = delta === 0 ? 0 : sections.make(shard);
    if (delta !== 0) {
      const words = [section, 0, head, db.kindOf(p), row, shard, 0, ATTACHED];
      heap.i32[delta >>> CHUNK_SHIFT]!.set(words, headAt(delta));
      setValueWord(heap, head, V_DELTA, delta);
    }
    if (section !== 0) {
      save((...deferred) => {
        const next = sections.make(shard);
        blocks.moveTo(section);
        setValueWord(heap, section, NEXT, next);
        const isAdded = next !== 0 && this.addOwner(delta, deferred[0], section);
        if (!isAdded || !sections.defer(shard, db.typeOf(p), section, deferred))
          host.ranOutOfMemory();
        section = next || section;
      });
      blocks.moveTo(section);
      setValueWord(heap, delta, PADS, Number(to.padsListpacks));
    } else {
      host.ranOutOfMemory();
    }
    countAsKept(heap, before);
    return delta;
  }

  keepElement(head: number, element: number): void {
    this.change(head, head, (shard, type, section, to) =>
      this.sections.keepElement(shard, type, section, element, false, to),
    );
  }

  removingElement(head: number, element: number): void {
    // `keepElement` may write the rest of the table, and needs the element's name until then.
    this.keepElement(head, element);
    const section = this.sectionOf(head, head);
    if (section === 0) return;
    const before = this.heap.balance;
    this.sections.forgetElement(this.word(this.word(head, V_DELTA), SHARD), section, element);
    countAsKept(this.heap, before);
  }

  addedElement(head: number, element: number): void {
    this.change(head, head, (shard, type, section, to) =>
      this.sections.keepElement(shard, type, section, element, true, to),
    );
  }

  keepRange(head: number, owner: number, position: number, count: number): void {
    const found = this.sectionOf(head, owner);
    if (found === 0 || this.sections.ranges.nextOld(found, position) >= position + count) return;
    this.change(head, owner, (shard, type, section, to) =>
      this.sections.keepRange(shard, type, section, position, count, to),
    );
  }

  keepStructure(head: number, owner: number): void {
    this.keepRange(head, owner, 0, Number.POSITIVE_INFINITY);
  }

  inserted(head: number, owner: number, position: number): void {
    this.change(head, owner, (shard, _, section) =>
      this.sections.ranges.inserted(shard, section, position),
    );
  }

  removed(head: number, owner: number, position: number, count: number): void {
    const section = this.sectionOf(head, owner);
    if (section !== 0) this.sections.ranges.removed(section, position, count);
  }

  keepRest(head: number): void {
    const { blocks, host } = this;
    const delta = this.attachedTo(head);
    if (delta === 0) return;
    if (!host.isRunning) {
      this.release(delta);
      return;
    }
    const { hi, lo } = int64;
    const row = this.rowOf(delta);
    const to = host.beginBytes(this.word(delta, SHARD));
    using(null, () => {
      while (!this.step(delta, to)) blocks.flush();
    });
    host.setBytes(row, blocks.take());
    if (!blocks.end()) host.ranOutOfMemory();
    Object.assign(int64, { hi, lo });
  }

  /**
   * Keeps a step of what the snapshot still reads from a live value. False if nothing was left, and
   * the value has no delta any more.
   */
  keepStep(head: number): boolean {
    const delta = this.attachedTo(head);
    if (delta === 0) return false;
    const { sections } = this;
    let next = this.word(delta, SECTIONS);
    while (next !== 0 && !sections.readsValue(this.typeOf(delta), next))
      next = this.word(next, NEXT);
    if (next === 0 || !this.host.isRunning) {
      this.release(delta);
      return false;
    }
    this.change(head, this.word(next, OWNER), (shard, type, section, to) => {
      sections.keepStep(shard, type, section, to);
      return true;
    });
    return true;
  }

  adopt(head: number): void {
    const { heap } = this;
    this.detach(this.attachedTo(head), OWNING);
    Atomics.add(heap.control, H_KEPT_UNITS, unitsOfValue(heap, head));
  }

  rowOf(delta: number): number {
    return this.word(delta, ROW);
  }

  /**
   * Writes and frees a part of the old value, or only frees it if `to` is null. True at the end,
   * when the delta is gone.
   */
  step(delta: number, to: RdbWriter | null): boolean {
    const before = this.heap.balance;
    if (to === null) this.release(delta);
    else to.padsListpacks = this.word(delta, PADS) === 1;
    const stop = (to?.length ?? 0) + STEP_BYTES;
    let left = STEP_ELEMENTS;
    while (left > 0 && (to?.length ?? 0) < stop && this.word(delta, SECTIONS) !== 0)
      left -= this.stepSection(delta, to);
    const isGone = this.word(delta, SECTIONS) === 0 && this.free(delta);
    countAsKept(this.heap, before);
    return isGone;
  }

  /** For checks: calls `visit` with a delta's blocks. Returns the value that it owns, or 0. */
  eachBlock(delta: number, visit: (block: number) => void): number {
    visit(delta);
    eachTableBlock(this.names.table, this.word(delta, BY_OWNER), visit);
    for (let s = this.word(delta, SECTIONS); s !== 0; s = this.word(s, NEXT))
      this.sections.eachBlock(this.typeOf(delta), s, visit);
    return this.word(delta, STATE) === OWNING ? this.word(delta, HEAD) : 0;
  }

  private word(block: number, word: number): number {
    return valueWord(this.heap, block, word);
  }

  private typeOf(delta: number): ValueType {
    return this.db.types[this.word(delta, KIND)]!;
  }

  private change(head: number, owner: number, change: Change): void {
    const { blocks, heap, host } = this;
    const section = this.sectionOf(head, owner);
    if (section === 0) return;
    const { hi, lo } = int64;
    const before = heap.balance;
    const delta = this.word(head, V_DELTA);
    const shard = this.word(delta, SHARD);
    const to = host.beginBytes(shard);
    to.padsListpacks = this.word(delta, PADS) === 1;
    const isChanged = using(null, () => change(shard, this.typeOf(delta), section, to));
    if (!blocks.end() || !isChanged) host.ranOutOfMemory();
    countAsKept(heap, before);
    int64.hi = hi;
    int64.lo = lo;
    if (shouldSpill(heap.control)) this.keepRest(head);
  }

  /** The section that reads from the structure of `owner`; 0 if the snapshot does not need it. */
  private sectionOf(head: number, owner: number): number {
    const delta = this.attachedTo(head);
    const entry = delta !== 0 && this.host.isRunning ? this.findOwner(delta, owner) : 0;
    return entry === 0 ? 0 : this.names.pointerOf(entry);
  }

  private findOwner(delta: number, owner: number): number {
    this.ownerView.setInt32(0, owner, true);
    const root = this.word(delta, BY_OWNER);
    return this.names.find(root, this.owner, this.ownerView, 0, POINTER_BYTES);
  }

  private addOwner(delta: number, owner: number, section: number): boolean {
    const { heap, names } = this;
    this.findOwner(delta, owner);
    const cells = heap.i32[delta >>> CHUNK_SHIFT]!;
    const cell = headAt(delta) + BY_OWNER;
    const entry = names.add(this.word(delta, SHARD), cells, cell, GROUP, POINTER_BYTES);
    if (entry !== 0) names.setPointer(entry, section);
    return entry !== 0;
  }

  /** Takes a step in the first section. Returns about how many elements that took. */
  private stepSection(delta: number, to: RdbWriter | null): number {
    const { heap, names } = this;
    const shard = this.word(delta, SHARD);
    const section = this.word(delta, SECTIONS);
    const block = this.word(section, LIST_FIRST);
    if (block !== 0) {
      if (to !== null) writeKeptBlock(heap, block, this.host.spillFile, to);
      setValueWord(heap, section, LIST_FIRST, freeKeptBlock(heap, shard, block));
      return 1;
    }
    const type = this.typeOf(delta);
    if (to !== null && this.word(delta, STATE) === RELEASED)
      assert(!this.sections.readsValue(type, section), "a released delta reads its value");
    const elements = this.sections.step(shard, type, section, to);
    if (elements > 0) return elements;
    if (to !== null) this.sections.written(section);
    const entry = this.findOwner(delta, this.word(section, OWNER));
    const cells = heap.i32[delta >>> CHUNK_SHIFT]!;
    if (entry !== 0) names.remove(shard, cells, headAt(delta) + BY_OWNER, entry);
    setValueWord(heap, delta, SECTIONS, this.word(section, NEXT));
    heap.free(shard, section);
    return 1;
  }

  /** The delta of a live value, or 0. */
  private attachedTo(head: number): number {
    const delta = this.word(head, V_DELTA);
    if (delta === 0) return 0;
    assert(this.word(delta, STATE) === ATTACHED, "a live value has a delta that is not attached");
    assert(this.word(delta, HEAD) === head, "a value has the delta of another");
    return delta;
  }

  private detach(delta: number, state: typeof OWNING | typeof RELEASED): void {
    assert(this.word(delta, STATE) === ATTACHED, "a delta is detached twice");
    setValueWord(this.heap, delta, STATE, state);
  }

  /** Parts a delta from its value, if that is live. */
  private release(delta: number): void {
    if (this.word(delta, STATE) !== ATTACHED) return;
    this.detach(delta, RELEASED);
    setValueWord(this.heap, this.word(delta, HEAD), V_DELTA, 0);
  }

  /** Frees a part of the value that a written delta owns, and then the delta. True at the end. */
  private free(delta: number): boolean {
    const { db, heap } = this;
    const shard = this.word(delta, SHARD);
    this.release(delta);
    if (this.word(delta, STATE) === OWNING) {
      const head = this.word(delta, HEAD);
      const before = heap.balance;
      const freed = this.typeOf(delta).free!(db, shard, head, STEP_ELEMENTS);
      settleValue(heap, head, before);
      if (freed === STEP_ELEMENTS) return false;
      heap.free(shard, head);
    }
    this.host.setBytes(this.rowOf(delta), 0);
    heap.free(shard, delta);
    return true;
  }
}
