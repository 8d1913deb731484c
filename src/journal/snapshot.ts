/**
 * A snapshot of the chosen keys as of one moment, taken while others write: `begin` is that
 * moment, and `step` writes some of it as an RDB file has it, until all is written.
 *
 * Keys that others change meanwhile are kept for it as they were (see keyspace/kept-values.ts). It
 * walks over one shard after another and holds that shard's lock alone, for a few keys at a time; a
 * shard that is locked is left for later. Large values are written step by step.
 */

import type { ViewedRange } from "../base/byte-range.ts";
import { bigStart, pin, unpin } from "../keyspace/big-string.ts";
import { type Database, SAVED } from "../keyspace/database.ts";
import type { ShardLocks } from "../keyspace/flush.ts";
import {
  KEEPING,
  NOT_BEGUN,
  SNAPSHOT_FLUSHED,
  SNAPSHOT_NONE,
  SNAPSHOT_RUNS,
} from "../keyspace/kept-values.ts";
import { ALL_KEYS, type KeyChoice } from "../keyspace/key-choice.ts";
import { saveKey, saveKeyHead } from "../keyspace/save-key.ts";
import type { Store } from "../keyspace/store.ts";
import {
  CHUNK_SHIFT,
  H_KEPT_MAX,
  H_SNAPSHOT,
  S_INTEREST,
  S_KEPT,
  S_SAVED_DATABASE,
  S_SAVED_HASH,
  S_SAVED_SLOT,
  shardRow,
  UNIT_MASK,
} from "../memory/layout.ts";
import { writeDatabase, writeKey, writeSelect } from "../rdb/file.ts";
import type { RdbWriter } from "../rdb/writer.ts";
import { isLarge, STRING_BIG } from "../structures/record.ts";
import { dismantle, HASH_END, scanTable } from "../structures/table-walks.ts";

export const FLUSHED = "the data was flushed";
export const KEEPS_TOO_MUCH = "there is no memory for changed keys";

const RDB_STRING = 0;
/** Keys that are written under one lock, and slots that are looked at. */
const KEYS_PER_LOCK = 64;
const SLOTS_PER_LOCK = 1024;

/** A large value that is written step by step. */
type Part = { readonly db: Database; readonly slot: number; readonly key: ViewedRange };

/** A big string, which is pinned so that it is written while no lock is held. */
type Big = {
  readonly database: number;
  readonly expiryMs: number;
  readonly key: Uint8Array;
  readonly block: number;
  readonly bytes: number;
};

export class Snapshot {
  isBegun = false;
  /** Keys written so far. */
  keys = 0;
  private readonly store: Store;
  private readonly locks: ShardLocks;
  private readonly choice: KeyChoice;
  private readonly left: number[] = [];
  /** Large values of the shard under way that wait for their turn. */
  private readonly parts: Part[] = [];
  private readonly bigs: Big[] = [];
  /** Something of the first of them is written. */
  private isPartBegun = false;
  private database = -1;
  /** Databases that the file has the sizes of. */
  private readonly sized: Set<number> = new Set();

  constructor(store: Store, locks: ShardLocks, choice: KeyChoice = ALL_KEYS) {
    this.choice = choice;
    this.store = store;
    this.locks = locks;
  }

  /** All shards are locked, and no other snapshot is under way. `keptMax` bytes may be kept. */
  begin(keptMax: number): void {
    this.isBegun = true;
    const { control, shards } = this.store;
    control[H_KEPT_MAX] = Math.min(Math.floor(keptMax / 8), 2 ** 32 - 1) | 0;
    for (let shard = 0; shard < shards; shard++) {
      const row = shardRow(shard);
      const end = this.store.firstSlot(shard + 1);
      const first = this.chosenFrom(this.store.firstSlot(shard), end);
      if (first === end) continue;
      control[row + S_SAVED_SLOT] = first;
      control[row + S_SAVED_DATABASE] = 0;
      control[row + S_SAVED_HASH] = 0;
      control[row + S_INTEREST] = control[row + S_INTEREST]! | KEEPING;
      this.left.push(shard);
    }
    if (!this.isDone) Atomics.store(control, H_SNAPSHOT, SNAPSHOT_RUNS);
  }

  /** The first chosen slot in `first..end`, else `end`. */
  private chosenFrom(first: number, end: number): number {
    let slot = first;
    while (slot < end && !this.choice.hasSlot(slot)) slot++;
    return slot;
  }

  get shardsLeft(): number {
    return this.left.length;
  }

  get isDone(): boolean {
    return this.isBegun && this.left.length === 0;
  }

  /** Why it can never be whole; "" while it can. */
  get problem(): string {
    const state = Atomics.load(this.store.control, H_SNAPSHOT);
    if (state === SNAPSHOT_RUNS || this.left.length === 0) return "";
    return state === SNAPSHOT_FLUSHED ? FLUSHED : KEEPS_TOO_MUCH;
  }

  /** Writes some keys of one shard. False if that is locked: another one comes next. */
  step(to: RdbWriter): boolean {
    const { control } = this.store;
    const shard = this.left[0]!;
    let isOver = false;
    const got = this.locks.tryShard(shard, () => {
      // Writers make it fail under a lock, and keep nothing for it from then on.
      isOver = this.problem === "" && this.stepLocked(shard, to);
    });
    this.writeBigs(to);
    if (!got && this.parts.length === 0) this.left.push(this.left.shift()!);
    if (isOver) this.left.shift();
    if (this.isDone) Atomics.store(control, H_SNAPSHOT, SNAPSHOT_NONE);
    return got;
  }

  /** True if nothing of the shard is left. */
  private stepLocked(shard: number, to: RdbWriter): boolean {
    const { control } = this.store;
    const part = this.parts[0];
    if (part !== undefined) {
      if (this.stepPart(shard, part, to)) this.parts.shift();
      return false;
    }
    const row = shardRow(shard);
    const at = row + S_INTEREST;
    if ((control[at]! & KEEPING) !== 0) {
      if (this.walk(shard, row, to)) control[at] = control[at]! & ~KEEPING;
      return false;
    }
    return this.writeKept(shard, row, to) < KEYS_PER_LOCK;
  }

  /** Goes on in the order of slots, databases and hashes. True at the end of the shard. */
  private walk(shard: number, row: number, to: RdbWriter): boolean {
    const { control, databases, table } = this.store;
    const end = this.store.firstSlot(shard + 1);
    let slot = control[row + S_SAVED_SLOT]!;
    let index = control[row + S_SAVED_DATABASE]!;
    let hash = control[row + S_SAVED_HASH]! >>> 0;
    let left = KEYS_PER_LOCK;
    for (let looks = 0; slot < end && looks < SLOTS_PER_LOCK; looks++) {
      const db = databases[index]!;
      if (left <= 0 || this.parts.length > 0 || this.bigs.length > 0) break;
      hash = scanTable(table, db.rootOf(slot), hash, left, (pointer) => {
        left--;
        this.meet(shard, db, slot, pointer, to);
      });
      if (hash < HASH_END) continue;
      hash = 0;
      index = this.nextDatabase(index);
      if (index === 0) slot = this.chosenFrom(slot + 1, end);
    }
    control[row + S_SAVED_SLOT] = slot;
    control[row + S_SAVED_DATABASE] = index;
    control[row + S_SAVED_HASH] = hash | 0;
    // Until a large value is written whoever changes it must keep the rest.
    return slot === end && this.parts.length === 0;
  }

  /** The next database that has keys at all, or 0 behind the last one. */
  private nextDatabase(index: number): number {
    const { databases } = this.store;
    let next = index + 1;
    while (next < databases.length && !databases[next]!.isMade()) next++;
    return next === databases.length ? 0 : next;
  }

  /** Writes a key that the walk meets, unless it was changed since the beginning. */
  private meet(shard: number, db: Database, slot: number, p: number, to: RdbWriter): void {
    const { control, kept } = this.store;
    const source = db.bytesOf(p);
    const start = db.keyAt(p);
    const end = start + db.keyLength(p);
    if (!this.choice.hasName(source, start, end)) return;
    const key = { source, view: db.viewOf(p), start, end };
    if (control[shardRow(shard) + S_KEPT] !== 0 && kept.find(shard, db.index, key) !== 0) return;
    const kind = db.kindOf(p);
    if (kind === STRING_BIG) {
      this.keys++;
      this.pinBig(db, p, source.slice(start, end));
      return;
    }
    if (isLarge(kind)) {
      const own = source.slice(start, end);
      const view = new DataView(own.buffer);
      kept.find(shard, db.index, key);
      kept.add(shard, NOT_BEGUN);
      this.parts.push({ db, slot, key: { source: own, view, start: 0, end: own.length } });
      return;
    }
    this.select(db.index, to);
    saveKey(db, p, to);
    this.keys++;
  }

  private pinBig(db: Database, p: number, key: Uint8Array): void {
    const block = db.blockOf(p);
    pin(this.store.heap, block);
    const bytes = db.valueLength(p);
    this.bigs.push({ database: db.index, expiryMs: db.expiryOf(p), key, block, bytes });
  }

  /** No lock is held. */
  private writeBigs(to: RdbWriter): void {
    const { heap } = this.store;
    for (const { block, bytes, database, expiryMs, key } of this.bigs.splice(0)) {
      this.select(database, to);
      writeKey(to, expiryMs, RDB_STRING, key, 0, key.length);
      const start = bigStart(block);
      to.string(heap.u8[block >>> CHUNK_SHIFT]!, start, start + bytes);
      unpin(heap, block);
    }
  }

  /** Writes a step of a large value. True at its end. */
  private stepPart(shard: number, { db, key, slot }: Part, to: RdbWriter): boolean {
    const { heap, kept, table } = this.store;
    const row = kept.find(shard, db.index, key);
    // Memory was out, and the snapshot has failed.
    if (row === 0) return true;
    const cursor = kept.cursorOf(row);
    const isBegun = cursor !== NOT_BEGUN;
    if (!isBegun || (cursor === SAVED && !this.isPartBegun)) {
      this.select(db.index, to);
      this.keys++;
    }
    if (cursor === SAVED) {
      // Somebody was about to change it, and has kept what was missing.
      this.isPartBegun = false;
      this.writeBlock(row, to);
      kept.remove(shard, row);
      return true;
    }
    const hash = table.hash(key.view, key.start, key.end);
    const p = table.find(db.rootOf(slot), hash, key.view, key.start, key.end);
    if (!isBegun) saveKeyHead(db, p, to);
    const next = db.typeOf(p).save!(db, p, to, isBegun ? cursor : 0);
    this.isPartBegun = next !== SAVED;
    heap.work.visited(KEYS_PER_LOCK);
    kept.setCursor(row, next);
    if (next === SAVED) kept.remove(shard, row);
    return next === SAVED;
  }

  /** Writes and frees some keys that were kept. Returns how many. */
  private writeKept(shard: number, row: number, to: RdbWriter): number {
    const { control, heap, kept } = this.store;
    return dismantle(kept.rows.table, shard, control, row + S_KEPT, KEYS_PER_LOCK, (p) => {
      if (kept.blockOf(p) !== 0 && kept.isChosen(p, this.choice)) {
        this.select(kept.databaseOf(p), to);
        this.writeBlock(p, to);
        this.keys++;
      }
      kept.dropBlock(shard, p);
      heap.free(shard, p);
    });
  }

  private writeBlock(row: number, to: RdbWriter): void {
    const { heap, kept } = this.store;
    const block = kept.blockOf(row);
    if (block === 0) return;
    const start = (block & UNIT_MASK) << 3;
    to.raw(heap.u8[block >>> CHUNK_SHIFT]!, start, start + kept.bytesOf(row));
  }

  private select(index: number, to: RdbWriter): void {
    if (index === this.database) return;
    this.database = index;
    if (this.sized.has(index)) {
      writeSelect(to, index);
      return;
    }
    this.sized.add(index);
    const db = this.store.databases[index]!;
    let keys = 0;
    let expires = 0;
    for (let shard = 0; shard < this.store.shards; shard++) {
      keys += db.shardKeys(shard);
      expires += db.shardExpires(shard);
    }
    writeDatabase(to, index, keys, expires);
  }

  /** Frees what was kept for it, a little at a time. False until all is gone. */
  giveUp(): boolean {
    const { control, heap, kept } = this.store;
    const shard = this.left[0];
    if (shard === undefined) return true;
    const row = shardRow(shard);
    let isOver = false;
    const got = this.locks.tryShard(shard, () => {
      control[row + S_INTEREST] = control[row + S_INTEREST]! & ~KEEPING;
      const gone = dismantle(kept.rows.table, shard, control, row + S_KEPT, 512, (p) => {
        kept.dropBlock(shard, p);
        heap.free(shard, p);
      });
      isOver = gone < 512;
    });
    if (!got) this.left.push(this.left.shift()!);
    if (isOver) this.left.shift();
    if (this.isDone) Atomics.store(control, H_SNAPSHOT, SNAPSHOT_NONE);
    return this.isDone;
  }
}
