/**
 * What follows the values in a document's block: its columns, its terms and their order.
 *
 *   columns   for each: u16 field, u16 length or NOT_KEPT, bytes; then END
 *   entries   from the next whole word on: a pointer to each of its terms
 *   tokens    for each: twice the number of its entry, plus 1 if it shares the position of the
 *             token before it; or -1 for a gap. One, two or four bytes, by the number of entries
 */
import { latin1, writeLatin1 } from "../base/bytes.ts";
import type { Analysis } from "./analysis.ts";
import { D_ENTRIES, D_ENTRIES_AT, D_TOKENS, type IndexMemory } from "./index-memory.ts";
import { positionBit } from "./postings.ts";
import { GAP, GAP_POSITIONS, kindOf, WORD } from "./terms.ts";

const END = 0xffff;
const NOT_KEPT = 0xffff;

function tokenBytes(entries: number): number {
  return entries < 0x80 ? 1 : entries < 0x8000 ? 2 : 4;
}

export function tailWords({ columns, terms, tokens }: Analysis): number {
  let bytes = 2;
  for (const text of columns.values()) bytes += 4 + (text?.length ?? 0);
  return ((bytes + 3) >> 2) + terms.size + ((tokens.length * tokenBytes(terms.size) + 3) >> 2);
}

/** Writes all except the entries. Returns the position bits of each entry: see postings.ts. */
export function writeTail(
  memory: IndexMemory,
  document: number,
  { columns, terms, tokens }: Analysis,
): number[] {
  const view = memory.rows.viewOf(document);
  const cells = memory.cells(document);
  const header = memory.headerOf(document);
  let at = 4 * memory.columnsOf(document, header);
  for (const [field, text] of columns) {
    view.setUint16(at, field, true);
    view.setUint16(at + 2, text?.length ?? NOT_KEPT, true);
    at = writeLatin1(memory.rows.bytesOf(document), at + 4, text ?? "");
  }
  view.setUint16(at, END, true);
  const first = (at + 5) >> 2;
  cells[header + D_ENTRIES] = terms.size;
  cells[header + D_ENTRIES_AT] = first;
  cells[header + D_TOKENS] = tokens.length;
  const entries = new Map<string, number>();
  const bits: number[] = [];
  for (const name of terms.keys()) entries.set(name, bits.push(0) - 1);
  const width = tokenBytes(terms.size);
  let position = 0;
  at = 4 * (first + terms.size);
  for (const name of tokens) {
    const token = name === GAP ? -1 : 2 * entries.get(name)! + Number(kindOf(name) !== WORD);
    position += token < 0 ? GAP_POSITIONS : ~token & 1;
    if (token >= 0) bits[token >> 1]! |= positionBit(position);
    if (width === 1) view.setInt8(at, token);
    else if (width === 2) view.setInt16(at, token, true);
    else view.setInt32(at, token, true);
    at += width;
  }
  return bits;
}

/** Adds the positions of a term that the document has. Returns how many tokens it has read. */
export function addTermPositions(
  memory: IndexMemory,
  document: number,
  header: number,
  term: number,
  to: number[],
): number {
  const cells = memory.cells(document);
  const view = memory.rows.viewOf(document);
  const first = cells[header + D_ENTRIES_AT]!;
  const entries = cells[header + D_ENTRIES]!;
  let entry = 0;
  while (entry < entries && cells[first + entry] !== term) entry++;
  const width = tokenBytes(entries);
  const gap = -1 >>> (32 - 8 * width);
  const count = cells[header + D_TOKENS]!;
  let at = 4 * (first + entries);
  for (let n = 0, position = 0; n < count; n++, at += width) {
    let token = view.getUint8(at);
    if (width > 1) token = width === 2 ? view.getUint16(at, true) : view.getUint32(at, true);
    if (token === gap) position += GAP_POSITIONS;
    else {
      position += ~token & 1;
      if (token >> 1 === entry) to.push(position);
    }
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
  const view = memory.rows.viewOf(document);
  for (let at = 4 * memory.columnsOf(document, header); ; ) {
    const found = view.getUint16(at, true);
    if (found > field) return undefined;
    const length = view.getUint16(at + 2, true);
    at += 4;
    if (found === field)
      return length === NOT_KEPT ? null : latin1(memory.rows.bytesOf(document), at, at + length);
    if (length !== NOT_KEPT) at += length;
  }
}
