/**
 * Finds values in a document in pieces, for the length of one command. A value is named by its
 * offset in the text. An entry is an element of an array, or a member of an object from its name
 * on.
 *
 * The budget is charged by the length of the text alone: a replica may have cut it differently.
 */
import type { ByteRange } from "../../base/byte-range.ts";
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { COLON, COMMA, closes, OPEN_OBJECT, opens, QUOTE } from "../characters.ts";
import { NONE, stringEnd } from "../read.ts";
import type { WorkBudget } from "../work-budget.ts";
import { nameHash } from "./cut.ts";
import type { PieceTable } from "./piece-table.ts";

/** So many lookups are always worth it. */
const FEW_LOOKUPS = 16;
/** More commas than any document has. */
const ALL = 2 ** 30 - 1;
/** Copying is 16 times as fast as scanning. */
const COPY_COST_SHIFT = 4;

export class Outline {
  readonly table: PieceTable;
  readonly budget: WorkBudget;
  /** In steps of the budget, which are scanned bytes. */
  readonly lookupCost: number;
  /** Of the current walk: the commas still to pass, the name it seeks, and its relative depth. */
  readonly #commas = { left: 0 };
  #name: Uint8Array | null = null;
  #level = 0;
  /** The container that was measured last. */
  #measured = NONE;
  #end = 0;
  #count = 0;

  constructor(table: PieceTable, budget: WorkBudget) {
    this.table = table;
    this.budget = budget;
    this.lookupCost = Math.ceil(Math.sqrt(table.length));
  }

  /** True if so many lookups cost less than a scan of these values. */
  isWorthLookups(lookups: number, values: readonly number[]): boolean {
    if (lookups <= FEW_LOOKUPS) return true;
    let bytes = 0;
    for (const at of values) bytes += this.endOf(at) - at;
    return lookups * this.lookupCost <= bytes;
  }

  byteAt(offset: number): number {
    return this.table.byteAt(offset);
  }

  /** A value as a document of its own. */
  valueAt(at: number): ByteRange {
    const end = this.endOf(at);
    // The end of a container comes from the summaries, that of any other value from a scan.
    this.budget.spend((end - at) >> (opens(this.byteAt(at)) ? COPY_COST_SHIFT : 0));
    return this.table.slice(at, end);
  }

  endOf(at: number): number {
    const { table } = this;
    if (at === 0) return table.length;
    const piece = table.pieceAt(at);
    const shift = table.shiftOf(piece);
    const { source } = table;
    let i = at + shift;
    if (source[i] === QUOTE) return stringEnd(source, i) - shift;
    if (opens(source[i]!)) {
      this.#measure(at);
      return this.#end;
    }
    const end = table.offsetOf(piece + 1) + shift;
    while (i < end && source[i] !== COMMA && !closes(source[i]!)) i++;
    return i - shift;
  }

  countOf(container: number): number {
    this.#measure(container);
    return this.#count;
  }

  /** NONE if the container has no such entry. */
  entryAt(container: number, index: number): number {
    if (closes(this.byteAt(container + 1))) return NONE;
    this.budget.spend(this.lookupCost);
    return index === 0 ? container + 1 : this.entryAfter(container + 1, index);
  }

  /** The entry so many places after another, or NONE. */
  entryAfter(entry: number, places: number): number {
    return Math.max(this.#walk(entry, Math.min(places, ALL), null), NONE);
  }

  /** The entry of the member whose name has the JSON text `quoted`, or NONE. */
  entryNamed(object: number, quoted: string): number {
    if (this.byteAt(object) !== OPEN_OBJECT) return NONE;
    this.budget.spend(this.lookupCost);
    return Math.max(this.#walk(object + 1, ALL, latin1Bytes(quoted)), NONE);
  }

  /** The JSON text of a member's name. The value follows it after a colon. */
  nameAt(entry: number): string {
    const { table } = this;
    const start = entry + table.shiftOf(table.pieceAt(entry));
    return latin1(table.source, start, stringEnd(table.source, start));
  }

  #measure(container: number): void {
    if (this.#measured === container) return;
    const close = ~this.#walk(container + 1, ALL, null);
    this.#measured = container;
    this.#end = close + 1;
    this.#count = close === container + 1 ? 0 : ALL - this.#commas.left + 1;
  }

  /**
   * From an entry on, returns the entry after so many commas of its container, or the one with that
   * name. If the container ends first, returns the complement of its closing bracket's offset.
   */
  #walk(from: number, commas: number, name: Uint8Array | null): number {
    const { table } = this;
    this.#commas.left = commas;
    this.#name = name;
    this.#level = 0;
    let piece = table.pieceAt(from);
    if (from > table.offsetOf(piece)) {
      const found = this.#scan(piece++, from);
      if (found !== 0) return found;
    }
    const depth = table.depthOf(piece) - this.#level;
    const hash = name === null ? 0 : nameHash(name, 0, name.length);
    for (; ; piece++) {
      piece =
        name === null
          ? table.pieceWithComma(piece, depth, this.#commas)
          : table.pieceWithName(piece, depth, hash);
      this.#level = table.depthOf(piece) - depth;
      const found = this.#scan(piece, table.offsetOf(piece));
      if (found !== 0) return found;
    }
  }

  /** Walks to the end of a piece. Returns the result of the walk, or 0 if it must go on. */
  #scan(piece: number, from: number): number {
    const { table } = this;
    const { source } = table;
    const shift = table.shiftOf(piece);
    const end = table.offsetOf(piece + 1) + shift;
    const name = this.#name;
    let level = this.#level;
    for (let i = from + shift; i < end;) {
      const byte = source[i++]!;
      if (byte === QUOTE) {
        const start = i - 1;
        i = stringEnd(source, start);
        if (level !== 0 || name === null || i - start !== name.length) continue;
        if (i < end && source[i] === COLON && isAt(name, source, start)) return start - shift;
      } else if (byte === COMMA) {
        if (level === 0 && --this.#commas.left === 0) return i - shift;
      } else if (opens(byte)) {
        level++;
      } else if (closes(byte) && --level < 0) {
        return ~(i - 1 - shift);
      }
    }
    this.#level = level;
    return 0;
  }
}

function isAt(name: Uint8Array, source: Uint8Array, at: number): boolean {
  for (let i = name.length - 2; i > 0; i--) if (source[at + i] !== name[i]) return false;
  return true;
}
