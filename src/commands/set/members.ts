/** Iterates over the members of sets, in the order in which clients see them. */
import { onForgetScratch } from "../../base/byte-range.ts";
import { int64 } from "../../base/int64.ts";
import type { Database } from "../../keyspace/database.ts";
import { V_TABLE, valueWord } from "../../keyspace/values/large-value.ts";
import {
  entryEnd,
  entryInteger,
  isIntegerEntry,
  textLength,
  textStart,
} from "../../structures/entry.ts";
import { readInt } from "../../structures/intset.ts";
import { SET, SET_INTS } from "../../structures/record.ts";
import { TableCursor } from "../../structures/table-cursor.ts";
import type { Member } from "./member.ts";

/** Bytes before the members of each small encoding. */
export const INTS_AT = 1;
export const PACK_AT = 2;

/** An iterator over members. */
export type Members = {
  /** How many there are, if that is known. */
  readonly count?: number;
  /** False after the last one. */
  next(member: Member): boolean;
};

/** The members of one set, which must not change meanwhile. */
export class SetMembers implements Members {
  private db: Database | null = null;
  private cursor: TableCursor = new TableCursor();
  /** The small set's record; 0 for a large set. */
  private set = 0;
  /** For a small set: the start of its value area, the cursor, and the end. */
  private start = 0;
  private at = 0;
  private end = 0;
  /** Integer width in an intset; 0 for a listpack. */
  private width = 0;

  constructor() {
    onForgetScratch(() => {
      this.db = null;
      this.cursor = new TableCursor();
    });
  }

  begin(db: Database, p: number): void {
    const kind = db.kindOf(p);
    if (kind === SET) {
      this.beginLarge(db, db.blockOf(p));
      return;
    }
    const start = db.valueAt(p);
    this.db = db;
    this.set = p;
    this.start = start;
    this.width = kind === SET_INTS ? db.bytesOf(p)[start]! : 0;
    this.at = start + (kind === SET_INTS ? INTS_AT : PACK_AT);
    this.end = start + db.valueLength(p);
  }

  /** Like `begin`, for the header of a large set. */
  beginLarge(db: Database, head: number): void {
    const { elements, heap } = db.store;
    this.db = db;
    this.set = 0;
    this.cursor.begin(elements.table, valueWord(heap, head, V_TABLE));
  }

  next(member: Member): boolean {
    const { db, set, at, width } = this;
    if (db === null) return false;
    if (set === 0) {
      const element = this.cursor.step();
      if (element !== 0) member.takeElement(db.store.elements, element);
      return element !== 0;
    }
    if (at === this.end) return false;
    member.owner = set;
    member.place = at - this.start;
    if (width > 0) {
      readInt(db.viewOf(set), at, width, 0);
      member.takeInteger(int64.hi, int64.lo);
      this.at = at + width;
    } else {
      const u8 = db.bytesOf(set);
      loadEntry(u8, db.viewOf(set), at, member);
      this.at = entryEnd(u8, at);
    }
    return true;
  }
}

/** Loads the member at offset `place` of a small set. If `set` is 0, `place` is an element. */
export function loadMember(db: Database, set: number, place: number, member: Member): void {
  if (set === 0) {
    member.takeElement(db.store.elements, place);
    return;
  }
  member.owner = set;
  member.place = place;
  const u8 = db.bytesOf(set);
  const start = db.valueAt(set);
  const at = start + place;
  if (db.kindOf(set) === SET_INTS) {
    readInt(db.viewOf(set), at, u8[start]!, 0);
    member.takeInteger(int64.hi, int64.lo);
  } else {
    loadEntry(u8, db.viewOf(set), at, member);
  }
}

/** Loads a member from an entry. */
export function loadEntry(u8: Uint8Array, view: DataView, at: number, member: Member): void {
  if (isIntegerEntry(u8, at)) {
    entryInteger(u8, at);
    member.takeInteger(int64.hi, int64.lo);
  } else {
    const text = textStart(u8, at);
    member.takeText(u8, view, text, text + textLength(u8, at));
  }
}
