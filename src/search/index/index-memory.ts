/**
 * The layout of a shard's indexes, in that shard's allocator and under its lock.
 *
 * S_INDEXES starts a list of *heads*, one for each index. A head has a table of documents by key
 * and their rows by number (document-rows.ts); a table and a tree of terms by name, and their
 * signatures (term-signatures.ts); and for each field a tree of numbers or a block of sketches.
 *
 * A *document* is an element whose value, from the next whole word on, is
 *
 *   header     the D_ words
 *   values     field, link, f64: a number, or the byte offset of a vector in the chunk
 *   tail       its columns, its terms and their order: see document-tail.ts
 *   vectors    float32
 *
 * A *term* is an element with the T_ words, which lead to its postings (postings.ts).
 */
import type { ViewedRange } from "../../base/byte-range.ts";
import { latin1, writeLatin1 } from "../../base/bytes.ts";
import type { StoreContext } from "../../keyspace/context.ts";
import { rangeOf } from "../../keyspace/tables/side-table.ts";
import type { Heap } from "../../memory/heap.ts";
import { CHUNK_SHIFT, UNIT_MASK } from "../../memory/layout.ts";
import { Elements } from "../../structures/element.ts";
import { OrderTree, PROBE } from "../../structures/order-tree.ts";

export const X_NEXT = 0;
/** Of the index; 0 once the head is garbage. */
export const X_ID = 1;
/** S_INDEX_EPOCH when it was made. */
export const X_EPOCH = 2;
/** The slot, or BUILT, and the hash at which the first pass over the keys goes on. */
export const X_SLOT = 3;
export const X_HASH = 4;
export const BUILT = -1;
export const X_DOCUMENTS = 5;
export const X_TERMS = 6;
export const X_TERM_TREE = 7;
/** f64: the sum of the documents' lengths. */
export const X_LENGTH = 8;
export const X_FAILURES = 10;
export const X_UNITS = 11;
export const X_FIELD_COUNT = 12;
/** The document of the last key that could not be indexed, while it is there. */
export const X_LAST_FAILURE = 13;
export const X_ROWS = 14;
export const X_SIGNATURES = 15;
/** How many documents have an expiry. */
export const X_EXPIRING = 16;
/** For FT.INFO: the count of postings, numbers and points, and as f64 the bytes of all vectors. */
export const X_RECORDS = 17;
export const X_VECTOR_BYTES = 18;
const X_FIELDS = 20;

export function treeWord(field: number): number {
  return X_FIELDS + 2 * field;
}

export function sketchWord(field: number): number {
  return treeWord(field) + 1;
}

export const D_NUMBER = 0;
export const D_VALUES = 1;
/** Odd, and new with each write of the key. */
export const D_STAMP = 2;
/** How many entries it has, the cell of the first, and how many tokens follow them. */
export const D_ENTRIES = 3;
export const D_ENTRIES_AT = 4;
export const D_TOKENS = 5;
export const D_MAX_FREQUENCY = 6;
/** Two words: see source-digest.ts. */
export const D_DIGEST = 7;
export const D_WORDS = 9;

export const VALUE_WORDS = 4;
/** UNLINKED, or the row of a vector's sketch, or 0 for a number that is in the tree. */
export const V_LINK = 1;
export const V_NUMBER = 2;
export const UNLINKED = -1;

export const T_COUNT = 0;
export const T_LIST = 4;
/** Of its signature. */
export const T_PLACE = 8;
export const TERM_BYTES = 12;

const SCRATCH_BYTES = 1024;

export function firstWord(block: number): number {
  return (block & UNIT_MASK) << 1;
}

/** The key of a term in the tree: its first six bytes. */
export function orderOf(name: string): number {
  let order = 0;
  for (let i = 0; i < 6; i++) order = order * 256 + (i < name.length ? name.charCodeAt(i) : 0);
  return order;
}

export class IndexMemory {
  readonly heap: Heap;
  /** With a table of their own, so that the place which a command has found stays. */
  readonly rows: Elements;
  readonly termTree: OrderTree;
  readonly numberTree: OrderTree;
  private readonly scratch: ViewedRange = rangeOf(new Uint8Array(SCRATCH_BYTES));

  constructor({ heap, table }: StoreContext) {
    const rows = new Elements(heap, table.segments);
    this.heap = heap;
    this.rows = rows;
    this.termTree = new OrderTree(heap, (a, b) =>
      a === PROBE ? rows.compareMeant(b) : rows.compareNames(a, b),
    );
    this.numberTree = new OrderTree(heap, (a, b) => a - b);
  }

  /** The words of the block's chunk. */
  cells(block: number): Int32Array {
    return this.heap.i32[block >>> CHUNK_SHIFT]!;
  }

  word(block: number, word: number): number {
    return this.cells(block)[firstWord(block) + word]!;
  }

  setWord(block: number, word: number, value: number): void {
    this.cells(block)[firstWord(block) + word] = value;
  }

  addToWord(block: number, word: number, change: number): void {
    this.cells(block)[firstWord(block) + word]! += change;
  }

  /** `cell` counts from the start of the block's chunk. */
  double(block: number, cell: number): number {
    return this.rows.viewOf(block).getFloat64(4 * cell, true);
  }

  setDouble(block: number, cell: number, value: number): void {
    this.rows.viewOf(block).setFloat64(4 * cell, value, true);
  }

  /** Valid until the next call. */
  bytesOf(name: string): ViewedRange {
    const range = name.length > SCRATCH_BYTES ? rangeOf(new Uint8Array(name.length)) : this.scratch;
    range.end = writeLatin1(range.source, 0, name);
    return range;
  }

  /** Looks a name up in any table, and makes it the one that `rows` means. */
  find(root: number, name: string): number {
    const { end, source, view } = this.bytesOf(name);
    return this.rows.find(root, source, view, 0, end);
  }

  /** Moves `termTree` to the first term that is not before the name, and returns it, or 0. */
  seekTerm(head: number, name: string): number {
    this.find(0, name);
    const term = this.termTree.find(this.word(head, X_TERM_TREE), orderOf(name), PROBE);
    return term !== 0 && this.nameOf(term) === name ? term : this.termTree.next();
  }

  nameOf(row: number): string {
    const { rows } = this;
    const start = rows.nameAt(row);
    return latin1(rows.bytesOf(row), start, start + rows.nameLength(row));
  }

  termWord(term: number, offset: number): number {
    return this.rows.viewOf(term).getInt32(this.rows.valueAt(term) + offset, true);
  }

  setTermWord(term: number, offset: number, value: number): void {
    this.rows.viewOf(term).setInt32(this.rows.valueAt(term) + offset, value, true);
  }

  /** The cell of a document's header. */
  headerOf(document: number): number {
    return (this.rows.valueAt(document) + 3) >> 2;
  }

  numberOf(document: number): number {
    return this.cells(document)[this.headerOf(document) + D_NUMBER]!;
  }

  /** The cell after a document's values. */
  columnsOf(document: number, header: number): number {
    return header + D_WORDS + VALUE_WORDS * this.cells(document)[header + D_VALUES]!;
  }

  totalLength(head: number): number {
    return this.double(head, firstWord(head) + X_LENGTH);
  }

  indexedCount(head: number): number {
    return this.documentCount(head) - this.word(head, X_FAILURES);
  }

  /** Includes the keys that could not be indexed. */
  documentCount(head: number): number {
    return this.rows.table.count(this.word(head, X_DOCUMENTS));
  }
}
