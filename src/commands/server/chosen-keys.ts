/**
 * A flush or a swap of only the keys that a filtered replica follows. All shards are locked. The
 * journal gets one transaction of DEL, MOVE and RENAME, so a crash leaves all of it or none.
 */
import { Args } from "../../base/args.ts";
import { writeLatin1 } from "../../base/bytes.ts";
import { keySlot } from "../../base/crc16.ts";
import type { Database } from "../../keyspace/database.ts";
import { KeyArgs } from "../../keyspace/key-args.ts";
import type { KeyChoice } from "../../keyspace/key-choice.ts";
import { SLOTS } from "../../limits.ts";
import { NO_INDEXES } from "../../rdb/indexes-aux.ts";
import { moveRecord } from "../generic/rename-copy.ts";
import { propagateDeletions, propagateSelect, recordsOf } from "./propagate-databases.ts";

const KEY = 1;
/** A key's temporary name while it is swapped with the same key in the other database. */
const SPARE = 2;
const SUFFIX_BYTES_MAX = 32;

function chosenRecords(db: Database, slot: number, choice: KeyChoice): number[] {
  return recordsOf(db, slot).filter((p) =>
    choice.hasName(db.bytesOf(p), db.keyAt(p), db.keyAt(p) + db.keyLength(p)),
  );
}

export function flushChosen(
  selected: Database,
  databases: readonly Database[],
  choice: KeyChoice,
): void {
  const { kept, table } = selected.store;
  const args = new KeyArgs();
  for (const db of databases.filter((one) => one.tables.attach())) {
    propagateSelect(db);
    for (let slot = 0; slot < SLOTS; slot++) {
      if (!choice.hasSlot(slot) || db.tables.rootOf(slot) === 0) continue;
      const records = chosenRecords(db, slot, choice);
      propagateDeletions(db, records);
      for (const p of records) {
        args.setKey(db, p, slot, table.hashOf(p));
        kept.keep(db.index, args, KEY);
        db.remove(args, KEY, db.find(args, KEY));
        db.changes.key("", args, KEY);
      }
    }
  }
  propagateSelect(selected);
  // Indexes belong with the unscoped keys. The empty name is always unscoped, so test that.
  const hasIndexes = databases[0]!.index === 0 && choice.hasName(args.buffer, 0, 0);
  if (hasIndexes && selected.store.indexes?.dropAll()) {
    selected.store.effects?.command("FT._RESTORE", 2).text(NO_INDEXES);
    selected.changes.withoutKey();
  }
}

/**
 * False if memory ran out, with only some keys exchanged. The choice must depend only on key names.
 */
export function swapChosen(
  selected: Database,
  a: Database,
  b: Database,
  choice: KeyChoice,
): boolean {
  const swap = new Swap(a, b, choice);
  let hasRoom = true;
  for (let slot = 0; slot < SLOTS && hasRoom && a !== b; slot++) {
    if (choice.hasSlot(slot) && (a.tables.rootOf(slot) !== 0 || b.tables.rootOf(slot) !== 0))
      hasRoom = swap.swapSlot(slot);
  }
  propagateSelect(selected);
  return hasRoom;
}

class Swap {
  private readonly a: Database;
  private readonly b: Database;
  private readonly choice: KeyChoice;
  private readonly args: Args = new Args(SPARE + 1);
  /** The database of the last SELECT in the journal. */
  private told: Database | null = null;

  constructor(a: Database, b: Database, choice: KeyChoice) {
    this.a = a;
    this.b = b;
    this.choice = choice;
    this.args.count = SPARE + 1;
  }

  swapSlot(slot: number): boolean {
    const { a, args, b, choice } = this;
    const onlyInB = new Set(chosenRecords(b, slot, choice));
    for (const p of chosenRecords(a, slot, choice)) {
      this.setKey(a, p);
      const isInBoth = onlyInB.delete(b.find(args, KEY));
      if (!(isInBoth ? this.exchange() : this.move(a, KEY, b, KEY))) return false;
    }
    for (const p of onlyInB) {
      this.setKey(b, p);
      if (!this.move(b, KEY, a, KEY)) return false;
    }
    return true;
  }

  /** Swaps through a temporary name, so that the journal needs neither value. */
  private exchange(): boolean {
    const { a, b } = this;
    this.findSpare();
    return (
      this.move(a, KEY, a, SPARE) &&
      this.move(a, SPARE, b, SPARE) &&
      this.move(b, KEY, a, KEY) &&
      this.move(b, SPARE, b, KEY)
    );
  }

  private setKey(db: Database, p: number): void {
    const { args } = this;
    const length = db.keyLength(p);
    if (args.buffer.length < length + SUFFIX_BYTES_MAX) {
      args.buffer = new Uint8Array(length + SUFFIX_BYTES_MAX);
      args.view = new DataView(args.buffer.buffer);
    }
    args.buffer.set(db.bytesOf(p).subarray(db.keyAt(p), db.keyAt(p) + length));
    this.place(KEY, length);
  }

  /**
   * The temporary name must match the filter too, or another scope's followers would receive it.
   */
  private findSpare(): void {
    const { a, args, b, choice } = this;
    for (let n = 0; ; n++) {
      const end = writeLatin1(args.buffer, args.end[KEY]!, `${String.fromCharCode(n & 255)}~${n}`);
      this.place(SPARE, end);
      const isFree = a.find(args, SPARE) === 0 && b.find(args, SPARE) === 0;
      if (isFree && choice.hasName(args.buffer, 0, end)) return;
    }
  }

  /** Both names begin at the start of the buffer. */
  private place(i: number, end: number): void {
    const { args } = this;
    args.end[i] = end;
    args.slot[i] = keySlot(args.buffer, 0, end);
    args.hash[i] = this.a.store.table.hash(args.view, 0, end);
  }

  /** Either the databases or the names are the same. */
  private move(from: Database, i: number, to: Database, j: number): boolean {
    const { args } = this;
    const { effects, kept } = from.store;
    kept.keep(from.index, args, i);
    kept.keep(to.index, args, j);
    if (!moveRecord(args, from, i, from.find(args, i), to, j, to.find(args, j))) return false;
    if (i === KEY) from.changes.key("", args, KEY);
    if (j === KEY) to.changes.secondKey("", args, KEY);
    if (effects === null) return true;
    if (this.told !== from) propagateSelect(from);
    this.told = from;
    const words = effects.command(from === to ? "RENAME" : "MOVE", 3);
    words.word(args.buffer, 0, args.end[i]!);
    if (from === to) words.word(args.buffer, 0, args.end[j]!);
    else words.integer(to.index);
    return true;
  }
}
