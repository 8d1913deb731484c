/** One query's view of a shard's index. It stands for one document at a time. */
import { S_INDEX_STAMP, shardRow } from "../../memory/layout.ts";
import type { Definition, Field } from "../definitions/definition.ts";
import { byNumber, type Document, fitsPattern, isInFields, type Rank } from "../index/document.ts";
import {
  DOCUMENT_ROWS,
  FAILED,
  R_DOCUMENT,
  R_DUE,
  R_LENGTH,
  R_SCORE,
  R_WRITE,
  ROW_WORDS,
} from "../index/document-rows.ts";
import {
  addTermPositions,
  compareColumn,
  readColumn,
  wordsOfTerm,
} from "../index/document-tail.ts";
import {
  D_ENTRIES,
  D_ENTRIES_AT,
  D_MAX_FREQUENCY,
  D_STAMP,
  D_VALUES,
  D_WORDS,
  firstWord,
  type IndexMemory,
  V_NUMBER,
  VALUE_WORDS,
} from "../index/index-memory.ts";
import type { Indexes } from "../index/indexes.ts";
import { PostingCursor } from "../index/postings.ts";
import type { Content } from "../text/analysis.ts";
import { vectorDistance } from "../vectors/vectors.ts";
import type { Pattern, Probe, Query, Term } from "./query-tree.ts";
import { ShardTerms, TermNames } from "./shard-terms.ts";

/** Further terms of a query share one cursor. */
const CURSORS_MAX = 64;
/** A search among a term's postings costs as much as reading so many entries of a document. */
const SEARCH_COST = 4;
/** So few terms are sought without a look at the document. */
const FEW_TERMS = 4;

export class IndexReader implements Document {
  readonly memory: IndexMemory;
  head = 0;
  /** Of the open shard, unless that is stale. */
  terms!: ShardTerms;
  readonly indexes: Indexes;
  readonly definition: Definition;
  private readonly query: Query;
  readonly names: TermNames;
  /** By the number of the term; 0 if no document of the shard has it. */
  private readonly rows: number[];
  private readonly byShard: (ShardTerms | undefined)[] = [];
  /** By the number of the term. Each is open for the term's row in `cursorRows`. */
  private readonly cursors: (PostingCursor | undefined)[] = [];
  private readonly cursorRows: number[];
  private readonly anyCursor: PostingCursor;
  /** The chunk with the rows of the shard's documents, and the cell of the first row. */
  private rowCells: Int32Array;
  private rowView: DataView;
  private firstRow = 0;
  private number = 0;
  private row = 0;
  /** 0 until the document itself is read. */
  private header = 0;
  /** How many documents it has read since `warm`. */
  private reads = 0;
  private ownTerms: Term[] | null = null;

  constructor(indexes: Indexes, definition: Definition, query: Query) {
    this.memory = indexes.memory;
    this.indexes = indexes;
    this.definition = definition;
    this.query = query;
    this.names = new TermNames(this.memory, query);
    this.rows = query.terms.map(() => 0);
    this.cursorRows = query.terms.map(() => 0);
    this.anyCursor = new PostingCursor(this.memory);
    this.rowCells = this.memory.cells(0);
    this.rowView = this.memory.rows.viewOf(0);
  }

  /** A lock was taken, so pointers may be void. `head` is 0 for a stale shard. */
  open(shard: number, head: number): void {
    const { memory, rows } = this;
    this.head = head;
    if (head === 0) return;
    const block = DOCUMENT_ROWS.block(memory, head);
    this.rowCells = memory.cells(block);
    this.rowView = memory.rows.viewOf(block);
    this.firstRow = DOCUMENT_ROWS.cellOf(block, 0);
    // Without terms and patterns, all shards have the same answers.
    if (this.terms !== undefined && rows.length + this.query.patterns.length === 0) return;
    const stamp = memory.heap.control[shardRow(shard) + S_INDEX_STAMP]!;
    let terms = this.byShard[shard];
    if (terms?.head !== head || terms.stamp !== stamp) {
      terms = this.byShard[shard] = new ShardTerms(memory, head, stamp);
      terms.lookUp(this.query, this.names);
    }
    if (terms === this.terms) return;
    for (const { number } of this.terms?.terms ?? []) rows[number] = this.cursorRows[number] = 0;
    for (let n = 0; n < terms.rows.length; n++) rows[terms.terms[n]!.number] = terms.rows[n]!;
    this.terms = terms;
  }

  /** 0 if no document of the shard has the term. */
  rowOf({ number }: Term): number {
    return this.rows[number]!;
  }

  /** The shard must have the term. */
  cursorOf({ number }: Term): PostingCursor {
    const cursor = (this.cursors[number] ??= new PostingCursor(this.memory));
    const row = this.rows[number]!;
    if (this.cursorRows[number] !== row) cursor.open((this.cursorRows[number] = row));
    return cursor;
  }

  /** False if the number is free, or its key could not be indexed. */
  moveTo(number: number): boolean {
    const row = this.firstRow + ROW_WORDS * number;
    this.number = number;
    this.row = row;
    this.header = 0;
    this.ownTerms = null;
    return this.rowCells[row + R_DOCUMENT] !== 0 && this.rowCells[row + R_LENGTH] !== FAILED;
  }

  /** The first document from `number` on with a lower rank; `end` if there is none. */
  nextBefore(rank: Rank | undefined, number: number, end: number): number {
    const { memory } = this;
    if (typeof rank === "string") memory.find(0, rank);
    for (let next = number; next < end; next++) {
      if (!this.moveTo(next)) continue;
      if (rank === undefined) return next;
      const write = this.double(R_WRITE);
      if (typeof rank === "number") {
        if (write < rank) return next;
      } else if (write === 0 && memory.rows.compareMeant(this.document) > 0) return next;
    }
    return end;
  }

  /** Makes the cache misses of some rows overlap; of their documents too, if it reads those. */
  warm(numbers: Int32Array, start: number, end: number): void {
    const { firstRow, memory, rowCells } = this;
    const isReading = 2 * this.reads >= end - start;
    this.reads = 0;
    let seen = 0;
    for (let n = start; n < end; n++) {
      const document = rowCells[firstRow + ROW_WORDS * numbers[n]! + R_DOCUMENT]!;
      seen ^= document;
      if (!isReading) continue;
      const cells = memory.cells(document);
      seen ^= cells[firstWord(document)]! ^ cells[firstWord(document) + 16]!;
    }
    memory.rows.table.seen = seen;
  }

  lengthOf(number: number): number {
    return this.rowCells[this.firstRow + ROW_WORDS * number + R_LENGTH]!;
  }

  private get document(): number {
    return this.rowCells[this.row + R_DOCUMENT]!;
  }

  private needHeader(): number {
    if (this.header !== 0) return this.header;
    this.reads++;
    return (this.header = this.memory.headerOf(this.document));
  }

  private word(word: number): number {
    return this.memory.cells(this.document)[this.needHeader() + word]!;
  }

  private double(word: number): number {
    return this.rowView.getFloat64(4 * (this.row + word), true);
  }

  get key(): string {
    this.reads++;
    return this.memory.nameOf(this.document);
  }

  get rank(): Rank {
    return this.double(R_WRITE) || this.key;
  }

  get content(): Content {
    return this.indexes.contentOf(this.definition, this.indexes.recordOf(this.key), 0)!;
  }

  get stamp(): number {
    return this.word(D_STAMP);
  }

  get dueMs(): number {
    return this.double(R_DUE);
  }

  get length(): number {
    return this.rowCells[this.row + R_LENGTH]!;
  }

  get maxFrequency(): number {
    return this.word(D_MAX_FREQUENCY);
  }

  get score(): number {
    return this.double(R_SCORE);
  }

  posting(term: Term): number {
    const row = this.rowOf(term);
    if (row === 0) return 0;
    return term.number < CURSORS_MAX
      ? this.cursorOf(term).find(this.number)
      : this.postingOfRow(row);
  }

  postingOfRow(row: number): number {
    return this.anyCursor.open(row).find(this.number);
  }

  /** Visits the rows of the document's terms. */
  eachEntry(visit: (row: number) => void): void {
    const cells = this.memory.cells(this.document);
    const first = this.word(D_ENTRIES_AT);
    const end = first + this.word(D_ENTRIES);
    for (let entry = first; entry < end; entry++) visit(cells[entry]!);
    this.indexes.work += (end - first) >> 3;
  }

  /** Visits those of some rows that the document has, by the cheaper way. */
  private eachOwn<T>(rows: ReadonlyMap<number, T>, visit: (of: T, row: number) => void): void {
    if (rows.size <= FEW_TERMS || SEARCH_COST * rows.size < this.word(D_ENTRIES)) {
      for (const row of rows.keys()) if (this.postingOfRow(row) !== 0) visit(rows.get(row)!, row);
      this.indexes.work += (SEARCH_COST * rows.size) >> 3;
      return;
    }
    this.eachEntry((row) => {
      const of = rows.get(row);
      if (of !== undefined) visit(of, row);
    });
  }

  queryTerms(): readonly Term[] {
    if (this.ownTerms !== null) return this.ownTerms;
    const { byDocument } = this.terms;
    if (byDocument !== null) return byDocument.get(this.number) ?? [];
    const own: Term[] = [];
    this.eachOwn(this.terms.byRow, (terms) => {
      for (const term of terms) own.push(term);
    });
    return (this.ownTerms = own.length > 1 ? own.sort(byNumber) : own);
  }

  private eachFittingRow(pattern: Pattern, visit: (name: string, row: number) => void): void {
    const expansion = this.terms.expansionOf(pattern);
    if (expansion !== null) {
      this.eachOwn(expansion, visit);
      return;
    }
    this.eachEntry((row) => {
      const name = this.memory.nameOf(row);
      if (fitsPattern(pattern, name)) visit(name, row);
      this.indexes.work++;
    });
  }

  eachFitting(pattern: Pattern, visit: (name: string, posting: number) => void): void {
    this.eachFittingRow(pattern, (name, row) => visit(name, this.postingOfRow(row)));
  }

  addPositions(leaf: Term | Pattern, to: number[]): void {
    if (leaf.kind === "term") {
      if (isInFields(this.posting(leaf), leaf)) this.addPositionsOf(this.rowOf(leaf), to);
      return;
    }
    this.eachFittingRow(leaf, (_, row) => {
      if (isInFields(this.postingOfRow(row), leaf)) this.addPositionsOf(row, to);
    });
  }

  addPositionsOf(row: number, to: number[]): void {
    const tokens = addTermPositions(this.memory, this.document, this.needHeader(), row, to);
    this.indexes.work += tokens >> 6;
  }

  addWordsOf(term: Term, to: Set<string>): void {
    const { document, memory } = this;
    for (const row of wordsOfTerm(memory, document, this.needHeader(), this.rowOf(term)))
      to.add(memory.nameOf(row));
  }

  column({ number }: Field): string | null | undefined {
    return readColumn(this.memory, this.document, this.needHeader(), number);
  }

  compareColumn({ number }: Field, text: string, isFolded: boolean): number {
    return compareColumn(this.memory, this.document, this.needHeader(), number, text, isFolded);
  }

  /** Of a vector field: the byte offsets of the vectors. */
  numbers(field: Field): readonly number[] {
    const { document, memory } = this;
    const header = this.needHeader();
    const cells = memory.cells(document);
    let numbers: number[] | null = null;
    let value = header + D_WORDS;
    for (let n = cells[header + D_VALUES]!; n > 0; n--, value += VALUE_WORDS) {
      if (cells[value] !== field.number) continue;
      const number = memory.double(document, value + V_NUMBER);
      if (numbers === null) numbers = [number];
      else numbers.push(number);
    }
    return numbers ?? [];
  }

  distance({ field, vector }: Probe): number {
    const source = this.memory.rows.bytesOf(this.document);
    let least = Number.NaN;
    for (const at of this.numbers(field)) {
      const distance = vectorDistance(field.shape!, vector, source, at);
      if (!(least <= distance)) least = distance;
      this.indexes.work += vector.length >> 9;
    }
    return least;
  }
}
