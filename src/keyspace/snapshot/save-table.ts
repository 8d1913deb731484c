/** The steps in which large hashes and sets are saved. */
import { type RdbWriter, STEP_BYTES } from "../../rdb/writer.ts";
import { HASH_END, scanTable } from "../../structures/table-walks.ts";
import { type Database, SAVED } from "../database.ts";

/** The elements of a large value that one step writes. */
export const STEP_ELEMENTS = 512;
/**
 * A step hashes every name in a segment, which is costly for long names. So even beyond STEP_BYTES,
 * a step continues until it has written about this many names' worth of bytes.
 */
const STEP_NAMES_MIN = 32;

/** Calls `save` for the next elements of a table. See `ValueAsRdb.save`. */
export function saveTableStep(
  db: Database,
  root: number,
  to: RdbWriter,
  from: number,
  save: (element: number, hash: number) => void,
): number {
  const { elements } = db.store;
  const began = to.length;
  const isEnough = (last: number): boolean =>
    to.length - began >= STEP_BYTES &&
    to.length - began >= STEP_NAMES_MIN * (elements.valueAt(last) - elements.nameAt(last));
  const next = scanTable(elements.table, root, from, STEP_ELEMENTS, save, isEnough);
  return next >= HASH_END ? SAVED : next;
}
