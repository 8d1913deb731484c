/**
 * A point-in-time snapshot of the chosen keys, taken while the store is being written. `begin`
 * fixes the point in time, and each `step` writes some more keys in RDB format.
 *
 * Writers keep the old state of what they change (see keyspace/snapshot/kept-values.ts). The walk
 * locks one shard at a time, for a few keys each time, and leaves contended shards for later.
 * Large values are written in steps. Values that writers wait for, and kept values, go first.
 *
 * The walk's progress is stored in the shards, so other threads can take steps too: see `handOver`.
 */

import type { ViewedRange } from "../../base/byte-range.ts";
import { keySlot } from "../../base/crc16.ts";
import { SAVED } from "../../keyspace/database.ts";
import { addGarbage, type ShardLocks } from "../../keyspace/flush.ts";
import { ALL_KEYS, type KeyChoice } from "../../keyspace/key-choice.ts";
import {
  keptHeapLimit,
  keptLimit,
  keptUnits,
  setKeptCeiling,
} from "../../keyspace/snapshot/kept-limit.ts";
import {
  IN_DELTA,
  KEEPING,
  NOT_BEGUN,
  SNAPSHOT_NONE,
  SNAPSHOT_REPLACED,
  SNAPSHOT_RUNS,
} from "../../keyspace/snapshot/kept-values.ts";
import { beginValue, saveKey, saveKeyHead } from "../../keyspace/snapshot/save-key.ts";
import type { Store } from "../../keyspace/store.ts";
import { holdForCopies, holdForSnapshot } from "../../keyspace/watch/migrating-keys.ts";
import {
  H_KEPT_WAITING,
  H_SNAPSHOT,
  S_INTEREST,
  S_KEPT,
  S_KEPT_UNWRITTEN,
  S_KEPT_WANTED,
  S_SAVED_CLAIM,
  S_SAVED_DATABASE,
  S_SAVED_HASH,
  S_SAVED_SLOT,
  shardRow,
} from "../../memory/layout.ts";
import { isAwaited } from "../../memory/lock.ts";
import { writeDatabase, writeKey, writeSelect } from "../../rdb/file.ts";
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { isBig, isLarge, STRING_BYTES } from "../../structures/record.ts";
import { HASH_END, scanUnordered } from "../../structures/table-walks.ts";
import { BorrowedStrings } from "./borrowed-strings.ts";
import { PinnedValues } from "./pinned-values.ts";

export const REPLACED = "the dataset was replaced by a load";
export const KEEPS_TOO_MUCH = "there is no memory for changed keys";

const RDB_STRING = 0;
/** Keys written, and slots scanned, each time a lock is held. */
const KEYS_PER_LOCK = 64;
const SLOTS_PER_LOCK = 1024;
/** A segment with more record bytes than this is written in several steps. */
const BYTES_PER_SCAN = 32768;
const ROWS_PER_LOCK = 512;
/** The walk pauses to write the kept values once they exceed this many units, or half the limit. */
const KEPT_UNITS_HIGH: number = 1 << 20;

/**
 * A large value that is written step by step. `database` is the number that its database had when
 * the snapshot began.
 */
type Part = { readonly database: number; readonly slot: number; readonly key: ViewedRange };

/** A snapshot's state between two steps; enough for another thread to continue it. */
export type Progress = {
  readonly left: number[];
  readonly parts: Part[];
  readonly isPartBegun: boolean;
  readonly sized: Set<number>;
};

/** Takes strings straight from their records, for a receiver that does not want them as RDB. */
export type StringSink = {
  /** Bytes that wait for the next flush. */
  readonly pendingBytes: number;
  /** The value follows the key in its buffer, up to `end`. False if the sink declines it. */
  takeString(
    database: number,
    slot: number,
    key: ViewedRange,
    end: number,
    expiryMs: number,
  ): boolean;
};

export class Snapshot {
  isBegun = false;
  strings: StringSink | null = null;
  /** Keys written so far. */
  keys = 0;
  private readonly store: Store;
  private readonly locks: ShardLocks;
  private readonly choice: KeyChoice;
  private left: number[] = [];
  /** The current shard's large values that are waiting to be written. */
  private parts: Part[] = [];
  private readonly pinned: PinnedValues;
  private readonly borrowed: BorrowedStrings;
  /** True if there is no room to copy a long string. The walk then stays on this thread. */
  isShortOfMemory = false;
  /** The first of `parts` is partly written. */
  isPartBegun = false;
  /** Another thread has begun the snapshot, and will end it. */
  private isHelping = false;
  private database = -1;
  /** Databases whose sizes are already in the file. */
  private sized: Set<number> = new Set();

  constructor(store: Store, locks: ShardLocks, choice: KeyChoice = ALL_KEYS) {
    this.choice = choice;
    this.store = store;
    this.locks = locks;
    this.borrowed = new BorrowedStrings(store.heap);
    this.pinned = new PinnedValues(store.heap, (database, to) => this.select(database, to));
  }

  /**
   * Fixes the point in time. All shards must be locked, and no other snapshot may be running.
   * Writers may keep up to `keptMax` bytes of old values.
   */
  begin(keptMax: number): void {
    this.isBegun = true;
    const { control, shards } = this.store;
    for (let shard = 0; shard < shards; shard++) {
      const row = shardRow(shard);
      const end = this.store.firstSlot(shard + 1);
      const first = this.chosenFrom(this.store.firstSlot(shard), end);
      if (first === end) continue;
      control[row + S_SAVED_SLOT] = first;
      control[row + S_SAVED_DATABASE] = 0;
      control[row + S_SAVED_HASH] = 0;
      control[row + S_SAVED_CLAIM] = 0;
      control[row + S_INTEREST] = control[row + S_INTEREST]! | KEEPING;
      this.left.push(shard);
    }
    if (this.isDone) return;
    this.store.kept.tables.begin();
    holdForCopies(this.store, true);
    this.setCeiling(keptMax);
    Atomics.store(control, H_SNAPSHOT, SNAPSHOT_RUNS);
  }

  /** Sets the limit on kept bytes. A heap with its own limit may allow fewer. */
  setCeiling(bytes: number): void {
    const { store } = this;
    setKeptCeiling(store.control, bytes);
    holdForSnapshot(store, Number.isFinite(Math.min(bytes, keptHeapLimit(store.control))));
  }

  /**
   * Returns the state for a new helper thread, which takes over the pending large values. Once all
   * helpers are done, further steps here find nothing to write and end the snapshot.
   */
  handOver(): Progress {
    const { isPartBegun, left, parts, sized } = this;
    this.parts = [];
    this.isPartBegun = false;
    return { isPartBegun, left, parts, sized };
  }

  help(progress: Progress): void {
    Object.assign(this, progress);
    this.isBegun = true;
    this.isHelping = true;
  }

  /** Forces a database selector, since another thread's keys may precede the next key. */
  forgetDatabase(): void {
    this.database = -1;
  }

  get hasParts(): boolean {
    return this.parts.length > 0;
  }

  /** Leaves the current shard for later, if possible. */
  turnToNextShard(): void {
    if (!this.hasParts && this.left.length > 1) this.left.push(this.left.shift()!);
  }

  /** The first chosen slot in `first..end`, else `end`. */
  private chosenFrom(first: number, end: number): number {
    const { bounds, hasSlot } = this.choice;
    const stop = Math.min(end, bounds?.end ?? end);
    for (let slot = Math.max(first, bounds?.first ?? 0); slot < stop; slot++)
      if (hasSlot(slot)) return slot;
    return end;
  }

  get shardsLeft(): number {
    return this.left.length;
  }

  get isDone(): boolean {
    return this.isBegun && this.left.length === 0;
  }

  /** Why the snapshot cannot complete, or "". */
  get problem(): string {
    const state = Atomics.load(this.store.control, H_SNAPSHOT);
    if (state === SNAPSHOT_RUNS || this.left.length === 0) return "";
    return state === SNAPSHOT_REPLACED ? REPLACED : KEEPS_TOO_MUCH;
  }

  /**
   * Writes some keys of one shard. If the shard is busy, returns false and moves on to another
   * shard if possible.
   */
  step(to: RdbWriter): boolean {
    const unlocked = this.borrowed.isEmpty ? this.pinned : this.borrowed;
    if (!unlocked.isEmpty) {
      unlocked.step(to);
      return true;
    }
    if (!this.hasParts) this.putUrgentFirst();
    const { control } = this.store;
    const shard = this.left[0]!;
    const row = shardRow(shard);
    let isContended = true;
    let hasStepped = false;
    this.locks.tryShard(shard, () => {
      if (control[row + S_SAVED_CLAIM] !== 0 && !this.hasParts) return;
      hasStepped = true;
      // Check for failure under the lock: once a writer has failed the snapshot, writers stop
      // keeping old values.
      const isFinished = this.problem === "" && this.stepLocked(shard, to);
      control[row + S_SAVED_CLAIM] = this.hasParts ? 1 : 0;
      if (isFinished) this.leaveShard();
      // Leave the shard if a thread waits for it: the next step would retake the lock before that
      // thread wakes up.
      isContended = !isFinished && isAwaited(control, row);
    });
    if (!this.isShortOfMemory) this.pinned.writeAll(to);
    if (isContended) this.turnToNextShard();
    return hasStepped;
  }

  /**
   * Moves the most urgent shard to the front: first a shard with a value that a writer waits for,
   * then, if many bytes are kept, a shard with kept keys.
   */
  private putUrgentFirst(): void {
    const { control } = this.store;
    const high = Math.min(KEPT_UNITS_HIGH, keptLimit(control) / 2);
    let at = control[H_KEPT_WAITING] === 0 ? -1 : this.findShard(S_KEPT_WANTED);
    if (at < 0 && keptUnits(control) > high) at = this.findShard(S_KEPT_UNWRITTEN);
    if (at > 0) this.left.unshift(...this.left.splice(at, 1));
  }

  private findShard(word: number): number {
    return this.left.findIndex((shard) => this.store.control[shardRow(shard) + word] !== 0);
  }

  /**
   * Removes the current shard from `left`, and ends the snapshot after the last one. Call while the
   * finished shard is still locked.
   */
  private leaveShard(): void {
    this.left.shift();
    if (!this.isDone || this.isHelping) return;
    this.store.kept.tables.end((block, keys) => addGarbage(this.store, block, keys));
    holdForCopies(this.store, false);
    this.store.kept.spillFile?.close();
    Atomics.store(this.store.control, H_SNAPSHOT, SNAPSHOT_NONE);
  }

  /** Returns true when the shard is finished. */
  private stepLocked(shard: number, to: RdbWriter): boolean {
    const { control } = this.store;
    const row = shardRow(shard);
    const part = this.parts[0];
    if (part !== undefined) {
      if (this.stepPart(shard, part, to)) this.parts.shift();
    } else if (control[row + S_KEPT_WANTED] !== 0) {
      this.takeWanted(row);
    } else if ((control[row + S_INTEREST]! & KEEPING) === 0) {
      return this.writeKept(shard, to) && this.store.kept.freeRows(shard, ROWS_PER_LOCK);
    } else if (this.writeKept(shard, to) && this.walk(shard, row, to)) {
      control[row + S_INTEREST] = control[row + S_INTEREST]! & ~KEEPING;
    }
    return false;
  }

  private takeWanted(at: number): void {
    const { control, kept } = this.store;
    const row = control[at + S_KEPT_WANTED]!;
    control[at + S_KEPT_WANTED] = 0;
    // A delta may have been written while the writer waited.
    if (kept.cursorOf(row) === SAVED && kept.blockOf(row) === 0) return;
    if (kept.isChosen(row, this.choice)) this.addPart(kept.databaseOf(row), kept.keyOf(row));
    else if (kept.cursorOf(row) === NOT_BEGUN) kept.setCursor(row, SAVED);
  }

  private addPart(database: number, name: Uint8Array): void {
    const source = name.slice();
    const key = { source, view: new DataView(source.buffer), start: 0, end: source.length };
    this.parts.push({ database, slot: keySlot(source, 0, source.length), key });
  }

  /** Continues in slot, database and hash order. Returns true at the end of the shard. */
  private walk(shard: number, row: number, to: RdbWriter): boolean {
    const { control, databases, kept, table } = this.store;
    const end = this.store.firstSlot(shard + 1);
    const last = databases.findLastIndex((db) => kept.tables.hasTables(db.index));
    let slot = control[row + S_SAVED_SLOT]!;
    let index = control[row + S_SAVED_DATABASE]!;
    let left = KEYS_PER_LOCK;
    const visit = (pointer: number): void => {
      left--;
      this.meet(shard, index, slot, pointer, to);
    };
    for (let looks = 0; slot < end && looks < SLOTS_PER_LOCK; looks++) {
      if (left <= 0 || this.parts.length > 0 || !this.pinned.isEmpty) break;
      const root = kept.tables.rootOf(index, slot);
      const from = control[row + S_SAVED_HASH]! >>> 0;
      const next = scanUnordered(table, root, from, BYTES_PER_SCAN, visit, true);
      // HASH_END wraps to 0, where the next table begins.
      control[row + S_SAVED_HASH] = next;
      if (next < HASH_END) continue;
      index = index < last ? this.nextDatabase(index) : 0;
      if (index === 0) slot = this.chosenFrom(slot + 1, end);
    }
    control[row + S_SAVED_SLOT] = slot;
    control[row + S_SAVED_DATABASE] = index;
    // The shard is not done while large values are pending, since writers must go on preserving
    // their unwritten parts.
    return slot === end && this.parts.length === 0;
  }

  /** The next database that has any keys, or 0 after the last one. */
  private nextDatabase(index: number): number {
    const { databases, kept } = this.store;
    let next = index + 1;
    while (next < databases.length && !kept.tables.hasTables(next)) next++;
    return next === databases.length ? 0 : next;
  }

  /**
   * Writes a key that the walk has reached, unless the key has changed since the snapshot began.
   */
  private meet(shard: number, database: number, slot: number, p: number, to: RdbWriter): void {
    const { control, kept } = this.store;
    const db = kept.tables.databaseOf(database);
    const source = db.bytesOf(p);
    const start = db.keyAt(p);
    const end = start + db.keyLength(p);
    if (!this.choice.hasName(source, start, end)) return;
    const kind = db.kindOf(p);
    const view = db.viewOf(p);
    const hasRows = control[shardRow(shard) + S_KEPT] !== 0;
    if (isLarge(kind) || (hasRows && kept.filter.mayHave(shard, view, start, end))) {
      if (kept.find(shard, database, { source, view, start, end }) !== 0) return;
    }
    if (isLarge(kind)) {
      kept.add(shard, NOT_BEGUN);
      this.addPart(database, source.subarray(start, end));
      return;
    }
    this.keys++;
    if (isBig(kind)) {
      this.pinned.add(db, database, p, source.slice(start, end));
      return;
    }
    if (kind !== STRING_BYTES) {
      this.select(database, to);
      saveKey(db, p, to);
      return;
    }
    // Strings bypass `saveKey`, which is costly for V8 to optimize in each new snapshot thread.
    const expiryMs = db.expiryOf(p);
    const valueEnd = end + db.valueLength(p);
    if (this.strings?.takeString(database, slot, { source, view, start, end }, valueEnd, expiryMs))
      return;
    this.select(database, to);
    writeKey(to, expiryMs, RDB_STRING, source, start, end);
    to.string(source, end, valueEnd, view);
  }

  /** Writes a step of a large value. True at its end. */
  private stepPart(shard: number, { database, key, slot }: Part, to: RdbWriter): boolean {
    const { heap, kept, table } = this.store;
    const row = kept.find(shard, database, key);
    // Memory ran out, so the snapshot has failed.
    if (row === 0) return true;
    const cursor = kept.cursorOf(row);
    if (!this.isPartBegun) {
      this.select(database, to);
      this.keys++;
    }
    if (cursor === SAVED || kept.blockOf(row) !== 0) {
      // A writer has kept the unwritten rest of the value, or the next part of it.
      this.isPartBegun = !this.borrowing(to, () => kept.writeStep(shard, row, to));
      return !this.isPartBegun;
    }
    const db = kept.tables.databaseOf(database);
    const hash = table.hash(key.view, key.start, key.end);
    const p = table.find(kept.tables.rootOf(database, slot), hash, key.view, key.start, key.end);
    let next = SAVED;
    if (isBig(db.kindOf(p))) {
      this.pinned.add(db, database, p, key.source);
    } else {
      // Another thread, with its own writer, may have begun the value.
      if (this.isPartBegun) beginValue(db, p, to);
      else saveKeyHead(db, p, to);
      next = this.borrowing(to, () => db.typeOf(p).save!(db, p, to, this.isPartBegun ? cursor : 0));
    }
    this.isPartBegun = next !== SAVED;
    heap.work.visited(KEYS_PER_LOCK);
    kept.setCursor(row, next);
    return next === SAVED;
  }

  /** Runs `write`. If there is no room to copy its long strings, later steps write them. */
  private borrowing<T>(to: RdbWriter, write: () => T): T {
    return this.isShortOfMemory ? this.borrowed.collect(to, write) : write();
  }

  /** Writes and frees some keys that were kept. True if none are left. */
  private writeKept(shard: number, to: RdbWriter): boolean {
    const { kept } = this.store;
    const stop = to.length + STEP_BYTES;
    for (let n = 0; n < KEYS_PER_LOCK && to.length < stop; n++) {
      const row = kept.firstUnwritten(shard);
      if (row === 0) return true;
      if (!kept.isChosen(row, this.choice)) {
        if (kept.writeStep(shard, row, null)) continue;
        break;
      }
      if (kept.cursorOf(row) !== IN_DELTA) {
        this.select(kept.databaseOf(row), to);
        this.keys++;
        if (kept.writeStep(shard, row, to)) continue;
        this.isPartBegun = true;
      }
      this.addPart(kept.databaseOf(row), kept.keyOf(row));
      break;
    }
    return false;
  }

  private select(index: number, to: RdbWriter): void {
    if (index === this.database) return;
    this.database = index;
    if (this.sized.has(index)) {
      writeSelect(to, index);
      return;
    }
    this.sized.add(index);
    const db = this.store.kept.tables.databaseOf(index);
    let keys = 0;
    let expires = 0;
    for (let shard = 0; shard < this.store.shards; shard++) {
      keys += db.tables.shardKeys(shard);
      expires += db.tables.shardExpires(shard);
    }
    writeDatabase(to, index, keys, expires);
  }

  /** Frees the kept values, a few per call. Returns true once all are gone. */
  giveUp(): boolean {
    const { control } = this.store;
    this.borrowed.release();
    this.pinned.release();
    const shard = this.left[0];
    if (shard === undefined) return true;
    const row = shardRow(shard);
    const got = this.locks.tryShard(shard, () => {
      control[row + S_INTEREST] = control[row + S_INTEREST]! & ~KEEPING;
      control[row + S_KEPT_WANTED] = 0;
      if (this.store.kept.freeRows(shard, ROWS_PER_LOCK)) this.leaveShard();
    });
    if (!got) this.left.push(this.left.shift()!);
    return this.isDone;
  }
}
