/**
 * What follows the values in a document's block: its columns, its terms and their order.
 *
 *   columns   for each: u16 field, u16 length or NOT_KEPT, bytes; then END
 *   entries   from the next whole word on: a pointer to each of its terms
 *   tokens    for each: twice the number of its entry, plus 1 if it shares the position of the
 *             token before it; or -1 for a gap. One, two or four bytes, by the number of entries
 *
 * With positions and sortable values here, a query reads no key until it replies.
 */
import { latin1, writeLatin1 } from "../../base/bytes.ts";
import type { Analysis } from "../text/analysis.ts";
import { GAP, GAP_POSITIONS, kindOf, WORD } from "../text/terms.ts";
import { D_ENTRIES, D_ENTRIES_AT, D_TOKENS, type IndexMemory } from "./index-memory.ts";
import { positionBit } from "./postings.ts";

const END = 0xffff;
const NOT_KEPT = 0xffff;

function tokenBytes(entries: number): number {
  return entries < 0x80 ? 1 : entries < 0x8000 ? 2 : 4;
}

function tokenAt(view: DataView, at: number, width: number): number {
  if (width === 1) return view.getUint8(at);
  return width === 2 ? view.getUint16(at, true) : view.getUint32(at, true);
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
    const token = tokenAt(view, at, width);
    if (token === gap) position += GAP_POSITIONS;
    else {
      position += ~token & 1;
      if (token >> 1 === entry) to.push(position);
    }
  }
  return count;
}

/** The terms of the words that share a position with a stem or sound which the document has. */
export function wordsOfTerm(
  memory: IndexMemory,
  document: number,
  header: number,
  term: number,
): Set<number> {
  const cells = memory.cells(document);
  const first = cells[header + D_ENTRIES_AT]!;
  const entries = cells[header + D_ENTRIES]!;
  const sought = 2 * cells.subarray(first, first + entries).indexOf(term) + 1;
  const Tokens = { 1: Uint8Array, 2: Uint16Array, 4: Uint32Array }[tokenBytes(entries)]!;
  const start = cells.byteOffset + 4 * (first + entries);
  const tokens = new Tokens(cells.buffer as ArrayBuffer, start, cells[header + D_TOKENS]!);
  const words = new Set<number>();
  for (let at = tokens.indexOf(sought); at >= 0; at = tokens.indexOf(sought, at + 1)) {
    // A word's stem comes first, and then its sound.
    const word = tokens[at - 1]! & 1 ? tokens[at - 2]! : tokens[at - 1]!;
    words.add(cells[first + (word >> 1)]!);
  }
  return words;
}

/** Where the length of a field's column is; 0 if it has none. */
function findColumn(memory: IndexMemory, document: number, header: number, field: number): number {
  const view = memory.rows.viewOf(document);
  for (let at = 4 * memory.columnsOf(document, header); ;) {
    const found = view.getUint16(at, true);
    if (found >= field) return found === field ? at + 2 : 0;
    const length = view.getUint16(at + 2, true);
    at += length === NOT_KEPT ? 4 : 4 + length;
  }
}

/** Short columns that were read lately. The same string again is quicker to find in a map. */
const recent: string[] = new Array<string>(256).fill("");
const RECENT_BYTES = 24;

function recentText(bytes: Uint8Array, start: number, end: number): string {
  let hash = 0;
  for (let at = start; at < end; at++) hash = (31 * hash + bytes[at]!) & (recent.length - 1);
  const text = recent[hash]!;
  let same = 0;
  while (same < text.length && text.charCodeAt(same) === bytes[start + same]) same++;
  const isSame = same === text.length && same === end - start;
  return isSame ? text : (recent[hash] = latin1(bytes, start, end));
}

/** As `Document.column`. */
export function readColumn(
  memory: IndexMemory,
  document: number,
  header: number,
  field: number,
): string | null | undefined {
  const at = findColumn(memory, document, header, field);
  if (at === 0) return undefined;
  const length = memory.rows.viewOf(document).getUint16(at, true);
  if (length === NOT_KEPT) return null;
  const bytes = memory.rows.bytesOf(document);
  return (length > RECENT_BYTES ? latin1 : recentText)(bytes, at + 2, at + 2 + length);
}

/** As `Document.compareColumn`. It gives up where folding needs more than ASCII. */
export function compareColumn(
  memory: IndexMemory,
  document: number,
  header: number,
  field: number,
  text: string,
  isFolded: boolean,
): number {
  const at = findColumn(memory, document, header, field);
  const length = at === 0 ? NOT_KEPT : memory.rows.viewOf(document).getUint16(at, true);
  if (length === NOT_KEPT) return 0;
  const bytes = memory.rows.bytesOf(document);
  for (let i = 0; i < length && i < text.length; i++) {
    let byte = bytes[at + 2 + i]!;
    if (isFolded && byte >= 0x80) return 0;
    if (isFolded && byte >= 0x41 && byte <= 0x5a) byte |= 0x20;
    if (byte !== text.charCodeAt(i)) return byte - text.charCodeAt(i);
  }
  return length - text.length;
}
