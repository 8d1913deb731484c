/**
 * The value of a list, whatever its encoding:
 *
 *   LIST_PACK   a few hundred bytes of entries in the record itself
 *   LIST        blocks of entries, see blocks.ts
 *
 * Elements are stored in runs: one block, or a whole small list. `openRun` and `seek` open the run
 * that holds an element; any change closes it. An operation that runs out of memory reports it and
 * changes no element.
 */
import { copyBytes } from "../../base/bytes.ts";
import type { Database } from "../../keyspace/database.ts";
import { V_COUNT, valueWord } from "../../keyspace/values/large-value.ts";
import { Entry } from "../../structures/entry.ts";
import { LIST, LIST_PACK } from "../../structures/record.ts";
import { openAt, positionInRun, run } from "./blocks.ts";

/** Size of the element count that precedes a small list's entries. */
export const COUNT_BYTES = 2;

/** Scratch buffer for one or more entries being inserted. */
export const entry: Entry = new Entry();

export function isList(db: Database, p: number): boolean {
  const kind = db.kindOf(p);
  return kind === LIST_PACK || kind === LIST;
}

export function listLength(db: Database, p: number): number {
  return db.kindOf(p) === LIST_PACK
    ? db.viewOf(p).getUint16(db.valueAt(p), true)
    : valueWord(db.store.heap, db.blockOf(p), V_COUNT);
}

/** Opens the run that holds element `index`, which must exist. */
export function openRun(db: Database, p: number, index: number): void {
  if (db.kindOf(p) === LIST) {
    openAt(db, db.blockOf(p), index);
    return;
  }
  const start = db.valueAt(p);
  run.head = 0;
  run.block = 0;
  run.first = 0;
  run.source = db.bytesOf(p);
  run.view = db.viewOf(p);
  run.count = run.view.getUint16(start, true);
  run.start = start + COUNT_BYTES;
  run.end = start + db.valueLength(p);
}

/** Like `openRun`; returns the position of the element. */
export function seek(db: Database, p: number, index: number): number {
  openRun(db, p, index);
  return positionInRun(index - run.first);
}

/** Concatenates all entries of a listpack-encoded list into `entry`. */
export function gatherElements(db: Database, p: number): void {
  const length = listLength(db, p);
  entry.length = 0;
  for (let index = 0; index < length; index += run.count) {
    openRun(db, p, index);
    const { end, source, start, view } = run;
    copyBytes(entry.bytes, entry.view, entry.length, source, view, start, end - start);
    entry.length += end - start;
  }
}

/** Writes `entry` at `offset` in a small list, and sets its length to `count`. */
export function writeToPack(db: Database, p: number, offset: number, count: number): void {
  const start = db.valueAt(p);
  db.viewOf(p).setUint16(start, count, true);
  entry.write(db.bytesOf(p), db.viewOf(p), start + offset);
}
