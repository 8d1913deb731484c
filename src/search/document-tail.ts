/**
 * What follows the vectors in a document's block: the order of its words, and its columns.
 *
 *   tokens    for each: twice the number of its entry, plus 1 if it shares the position of the
 *             token before it; or all ones for a gap. u16, or u32 if there are many entries
 *   columns   for each: u16 field, u16 length or NOT_KEPT, bytes; then END
 */
import { latin1, writeLatin1 } from "../base/bytes.ts";
import type { Analysis } from "./analysis.ts";
import { D_ENTRIES, D_TAIL, D_TOKENS, type IndexMemory } from "./index-memory.ts";
import { GAP, GAP_POSITIONS, kindOf, WORD } from "./terms.ts";

const NARROW_ENTRIES_MAX = 0x7ffe;
const END = 0xffff;
const NOT_KEPT = 0xffff;

function tokenBytes(entries: number): number {
  return entries <= NARROW_ENTRIES_MAX ? 2 : 4;
}

export function tailBytes({ columns, terms, tokens }: Analysis): number {
  let bytes = tokens.length * tokenBytes(terms.size) + 2;
  for (const text of columns.values()) bytes += 4 + (text?.length ?? 0);
  return bytes;
}

/** `entries` has the number of each term's entry. */
export function writeTail(
  memory: IndexMemory,
  document: number,
  { columns, tokens }: Analysis,
  entries: ReadonlyMap<string, number>,
): void {
  const view = memory.rows.viewOf(document);
  const header = memory.headerOf(document);
  const width = tokenBytes(entries.size);
  let at = 4 * header + memory.cells(document)[header + D_TAIL]!;
  for (const name of tokens) {
    const token = name === GAP ? -1 : 2 * entries.get(name)! + Number(kindOf(name) !== WORD);
    if (width === 2) view.setInt16(at, token, true);
    else view.setInt32(at, token, true);
    at += width;
  }
  for (const [field, text] of columns) {
    view.setUint16(at, field, true);
    view.setUint16(at + 2, text?.length ?? NOT_KEPT, true);
    at = writeLatin1(memory.rows.bytesOf(document), at + 4, text ?? "");
  }
  view.setUint16(at, END, true);
}

/** Adds the positions of the entry with this number. Returns how many tokens it has read. */
export function addEntryPositions(
  memory: IndexMemory,
  document: number,
  header: number,
  entry: number,
  to: number[],
): number {
  const cells = memory.cells(document);
  const view = memory.rows.viewOf(document);
  const width = tokenBytes(cells[header + D_ENTRIES]!);
  const gap = width === 2 ? 0xffff : -1;
  const count = cells[header + D_TOKENS]!;
  let at = 4 * header + cells[header + D_TAIL]!;
  for (let n = 0, position = 0; n < count; n++, at += width) {
    const token = width === 2 ? view.getUint16(at, true) : view.getInt32(at, true);
    position += token === gap ? GAP_POSITIONS : ~token & 1;
    if (token >> 1 === entry) to.push(position);
  }
  return count;
}

/** As `Document.column`. */
export function readColumn(
  memory: IndexMemory,
  document: number,
  header: number,
  field: number,
): string | null | undefined {
  const cells = memory.cells(document);
  const view = memory.rows.viewOf(document);
  const tokens = cells[header + D_TOKENS]! * tokenBytes(cells[header + D_ENTRIES]!);
  for (let at = 4 * header + cells[header + D_TAIL]! + tokens; ; ) {
    const found = view.getUint16(at, true);
    if (found > field) return undefined;
    const length = view.getUint16(at + 2, true);
    at += 4;
    if (found === field)
      return length === NOT_KEPT ? null : latin1(memory.rows.bytesOf(document), at, at + length);
    if (length !== NOT_KEPT) at += length;
  }
}
