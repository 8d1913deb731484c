import { keepScratch, onForgetScratch, type ViewedRange } from "../../base/byte-range.ts";
import { int64 } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT } from "../../memory/layout.ts";
import type { Reply } from "../../protocol/reply.ts";
import { DELETED, SAME_NAMES } from "../../rdb/stream-flags.ts";
import { entryBefore, entryEnd, entryInteger } from "../../structures/entry.ts";
import { ID_CHARS_MAX, StreamId } from "../../structures/stream-id.ts";
import { replyEntry } from "../core/entry-reply.ts";
import {
  addToBlockWord,
  B_DELETED,
  B_LIVE,
  blockEnd,
  blockStart,
  blockWord,
  entriesStart,
} from "./block.ts";
import {
  addLength,
  blockAfter,
  blockBefore,
  blockWith,
  firstBlock,
  keepBlock,
  removeBlock,
  V_FIRST_ID,
  writeId,
} from "./value.ts";

const idText = new Uint8Array(ID_CHARS_MAX);
const blockId = new StreamId();

export function replyId(id: StreamId, reply: Reply): void {
  reply.bulk(idText, 0, id.format(idText, 0));
}

/** Offset of the entry that ends at `end`. */
function positionBefore(source: Uint8Array, end: number): number {
  let at = entryBefore(source, end);
  entryInteger(source, at);
  for (let n = int64.lo; n > 0; n--) at = entryBefore(source, at);
  return at;
}

/**
 * Reads the ID of the entry at a position; `base` is the block's. Returns the position after it.
 */
function readEntryId(source: Uint8Array, start: number, base: StreamId, id: StreamId): number {
  let at = entryEnd(source, start);
  entryInteger(source, at);
  let lo = (base.msLo >>> 0) + int64.lo;
  id.msLo = lo | 0;
  id.msHi = (base.msHi + int64.hi + (lo > 0xffffffff ? 1 : 0)) | 0;
  at = entryEnd(source, at);
  entryInteger(source, at);
  lo = (base.seqLo >>> 0) + int64.lo;
  id.seqLo = lo | 0;
  id.seqHi = (base.seqHi + int64.hi + (lo > 0xffffffff ? 1 : 0)) | 0;
  return entryEnd(source, at);
}

/** Reads the ID of a block's last entry, which may be deleted. */
export function lastIdOf(heap: Heap, block: number, id: StreamId): void {
  const source = heap.u8[block >>> CHUNK_SHIFT]!;
  blockId.readItem(heap, block);
  readEntryId(source, positionBefore(source, blockEnd(heap, block)), blockId, id);
}

/**
 * Deletes the iterator's current entry. False if that emptied its block, which ends the iteration.
 */
export function deleteEntry(db: Database, shard: number, head: number, at: StreamEntries): boolean {
  const { heap } = db.store;
  const { block } = at;
  addLength(heap, head, -1);
  if (blockWord(heap, block, B_LIVE) === 1) {
    removeBlock(db, shard, head, block);
    return false;
  }
  keepBlock(db, head, block);
  at.source[at.at]! |= DELETED;
  addToBlockWord(heap, block, B_LIVE, -1);
  addToBlockWord(heap, block, B_DELETED, 1);
  return true;
}

/**
 * Walks over the entries of a stream from one ID to another, up or down, and passes over deleted
 * ones. No entry may be added or removed meanwhile; other trees by ID may change.
 */
export class StreamEntries implements ViewedRange {
  /** The current block's entries. */
  source: Uint8Array = new Uint8Array(0);
  view: DataView = new DataView(new ArrayBuffer(0));
  start = 0;
  end = 0;
  block = 0;
  /** The current entry: the offset of its flags, its ID and its field count. */
  at = 0;
  readonly id: StreamId = new StreamId();
  fields = 0;
  /**
   * Strings left for `nextText` (-1: no entry), and the offset of the next one stored in the entry.
   */
  private texts = -1;
  private own = 0;
  /** Offset of the next field name if the entry shares the block's names; otherwise 0. */
  private name = 0;
  /** ID of the block. */
  private readonly base: StreamId = new StreamId();
  private readonly from: StreamId = new StreamId();
  private readonly to: StreamId = new StreamId();
  private isDown = false;
  private db: Database | null = null;
  private head = 0;

  constructor() {
    keepScratch(this);
    onForgetScratch(() => {
      this.db = null;
    });
  }

  /** Begins before the first entry from `from` to `to`, or after the last one if `isDown`. */
  begin(db: Database, head: number, from: StreamId, to: StreamId, isDown = false): void {
    this.db = db;
    this.head = head;
    this.from.copy(from);
    this.to.copy(to);
    this.isDown = isDown;
    this.block = 0;
    let block = blockWith(db, head, isDown ? to : from);
    if (block === 0 && !isDown) block = firstBlock(db, head);
    this.enter(block);
  }

  /** Begins before the first entry of a block. */
  beginAt(db: Database, head: number, block: number): void {
    this.db = db;
    this.head = head;
    this.from.toFirst();
    this.to.toLast();
    this.isDown = false;
    this.enter(block);
  }

  private enter(block: number): boolean {
    this.block = block;
    if (block === 0) return false;
    const { heap } = this.db!.store;
    this.source = heap.u8[block >>> CHUNK_SHIFT]!;
    this.view = heap.view[block >>> CHUNK_SHIFT]!;
    this.start = entriesStart(heap, block);
    this.end = blockEnd(heap, block);
    this.base.readItem(heap, block);
    this.at = this.isDown ? this.end : this.start;
    this.texts = -1;
    return true;
  }

  /** Goes to the next entry; false if there is none. */
  next(): boolean {
    while (this.block !== 0) {
      if (this.isDown ? this.at === this.start : this.passEntry() === this.end) {
        const step = this.isDown ? blockBefore : blockAfter;
        if (!this.enter(step(this.db!, this.head, this.block))) return false;
        continue;
      }
      if (this.isDown) this.at = positionBefore(this.source, this.at);
      const isDeleted = this.read();
      if (this.isDown ? this.id.compare(this.from) < 0 : this.id.compare(this.to) > 0) {
        this.block = 0;
        return false;
      }
      if (isDeleted) continue;
      if (this.isDown ? this.id.compare(this.to) <= 0 : this.id.compare(this.from) >= 0)
        return true;
    }
    return false;
  }

  /** Skips the current entry, if any, and returns the offset after it. */
  private passEntry(): number {
    if (this.texts < 0) return this.at;
    const { source } = this;
    const own = this.name === 0 ? this.texts : (this.texts + 1) >> 1;
    let at = this.own;
    // An entry ends with the count of its other elements.
    for (let n = own; n >= 0; n--) at = entryEnd(source, at);
    this.at = at;
    return at;
  }

  /** Reads an entry's header. True if the entry is deleted. */
  private read(): boolean {
    const { source } = this;
    const flags = source[this.at]!;
    const at = readEntryId(source, this.at, this.base, this.id);
    const hasNames = (flags & SAME_NAMES) === 0;
    const counted = hasNames ? at : blockStart(this.block);
    entryInteger(source, counted);
    this.fields = int64.lo;
    const after = entryEnd(source, counted);
    this.texts = 2 * this.fields;
    this.name = hasNames ? 0 : after;
    this.own = hasNames ? after : at;
    return (flags & DELETED) !== 0;
  }

  /** Offset of the entry's next string. Names and values alternate. */
  nextText(): number {
    const { source } = this;
    this.texts--;
    if (this.name !== 0 && this.texts % 2 === 1) {
      const at = this.name;
      this.name = entryEnd(source, at);
      return at;
    }
    const at = this.own;
    this.own = entryEnd(source, at);
    return at;
  }

  /** Replies with the entry's ID, names and values. Call only once per entry. */
  reply(reply: Reply, more = 0): void {
    const { source, view } = this;
    const { heap } = this.db!.store;
    const texts = 2 * this.fields;
    reply.array(2 + more);
    replyId(this.id, reply);
    reply.array(texts);
    for (let n = texts; n > 0; n--) replyEntry(heap, source, view, this.nextText(), reply);
  }
}

const first = new StreamId();
const last = new StreamId();
last.toLast();
const entries = new StreamEntries();

/** Notes the ID of the first entry, after others were removed. */
export function renewFirstId(db: Database, head: number): void {
  first.toFirst();
  entries.begin(db, head, first, last);
  if (entries.next()) first.copy(entries.id);
  writeId(db.store.heap, head, V_FIRST_ID, first);
}
