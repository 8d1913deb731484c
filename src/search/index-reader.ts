/** One query's view of a shard's index. It stands for one document at a time. */
import { S_INDEX_STAMP, shardRow } from "../memory/layout.ts";
import type { Content } from "./analysis.ts";
import type { Definition, Field } from "./definition.ts";
import { byNumber, type Document, fitsPattern, isInFields, type Rank } from "./document.ts";
import { addEntryPositions, readColumn } from "./document-tail.ts";
import {
  D_DUE,
  D_ENTRIES,
  D_LENGTH,
  D_MAX_FREQUENCY,
  D_SCORE,
  D_STAMP,
  D_VALUES,
  D_WORDS,
  D_WRITE,
  E_POSTING,
  type IndexMemory,
  ITEM_WORDS,
  V_NUMBER,
  X_TERMS,
} from "./index-memory.ts";
import type { Indexes } from "./indexes.ts";
import type { Pattern, Probe, Query, Term } from "./query-tree.ts";
import { ShardTerms, TermNames } from "./shard-terms.ts";
import { prefetchOf, type TermPrefetch } from "./term-prefetch.ts";
import { vectorDistance } from "./vectors.ts";

const PREFETCHED_MAX = 16;
/** A search among a document's entries costs as much as reading so many of them. */
const SEARCH_COST = 4;

export class IndexReader implements Document {
  readonly memory: IndexMemory;
  head = 0;
  /** Of the open shard, unless that is stale. */
  terms!: ShardTerms;
  private readonly indexes: Indexes;
  private readonly definition: Definition;
  private readonly query: Query;
  private readonly names: TermNames;
  /** By the number of the term; 0 if no document of the shard has it. */
  private readonly rows: Int32Array;
  private readonly byShard: (ShardTerms | undefined)[] = [];
  private readonly prefetch: TermPrefetch;
  private document = 0;
  private header = 0;
  private ownTerms: Term[] | null = null;

  constructor(indexes: Indexes, definition: Definition, query: Query) {
    this.memory = indexes.memory;
    this.indexes = indexes;
    this.definition = definition;
    this.query = query;
    this.names = new TermNames(this.memory, query);
    this.rows = new Int32Array(query.terms.length);
    this.prefetch = prefetchOf(definition, indexes.store.shards);
    if (definition.slot < 0)
      for (const { hash } of this.names.places.slice(0, PREFETCHED_MAX))
        this.prefetch.warm(this.memory.rows.table, hash);
  }

  /** A lock was taken, so pointers may be void. `head` is 0 for a stale shard. */
  open(shard: number, head: number): void {
    const { memory, rows } = this;
    this.head = head;
    if (head === 0) return;
    const stamp = memory.heap.control[shardRow(shard) + S_INDEX_STAMP]!;
    let terms = this.byShard[shard];
    if (terms?.head !== head || terms.stamp !== stamp) {
      terms = this.byShard[shard] = new ShardTerms(memory, head, stamp);
      terms.lookUp(this.query, this.names);
      this.prefetch.roots[shard] = memory.word(head, X_TERMS);
    }
    if (terms === this.terms) return;
    for (const { number } of this.terms?.terms ?? []) rows[number] = 0;
    for (let n = 0; n < terms.rows.length; n++) rows[terms.terms[n]!.number] = terms.rows[n]!;
    this.terms = terms;
  }

  /** 0 if no document of the shard has the term. */
  rowOf({ number }: Term): number {
    return this.rows[number]!;
  }

  moveTo(document: number): void {
    this.document = document;
    this.header = this.memory.headerOf(document);
    this.ownTerms = null;
  }

  private word(word: number): number {
    return this.memory.cells(this.document)[this.header + word]!;
  }

  get key(): string {
    return this.memory.nameOf(this.document);
  }

  get rank(): Rank {
    return this.memory.double(this.document, this.header + D_WRITE) || this.key;
  }

  get content(): Content {
    return this.indexes.contentOf(this.definition, this.indexes.recordOf(this.key), 0)!;
  }

  get stamp(): number {
    return this.word(D_STAMP);
  }

  get dueMs(): number {
    return this.memory.double(this.document, this.header + D_DUE);
  }

  get length(): number {
    return this.word(D_LENGTH);
  }

  get maxFrequency(): number {
    return this.word(D_MAX_FREQUENCY);
  }

  get score(): number {
    return this.memory.double(this.document, this.header + D_SCORE);
  }

  private entryOf(term: Term): number {
    const row = this.rowOf(term);
    return row === 0 ? 0 : this.memory.entryOf(this.document, row, this.header);
  }

  private postingAt(entry: number): number {
    return entry === 0 ? 0 : this.memory.cells(this.document)[entry + E_POSTING]!;
  }

  posting(term: Term): number {
    return this.postingAt(this.entryOf(term));
  }

  /** Visits the entries for some rows, by the cheaper way. */
  private eachEntry<T>(rows: ReadonlyMap<number, T>, visit: (of: T, entry: number) => void): void {
    const { document, header, memory } = this;
    const cells = memory.cells(document);
    const entries = cells[header + D_ENTRIES]!;
    this.indexes.work += Math.min(SEARCH_COST * rows.size, entries) >> 3;
    if (SEARCH_COST * rows.size < entries) {
      for (const row of rows.keys()) {
        const entry = memory.entryOf(document, row, header);
        if (entry !== 0) visit(rows.get(row)!, entry);
      }
      return;
    }
    for (let n = 0, entry = header + D_WORDS; n < entries; n++, entry += ITEM_WORDS) {
      const of = rows.get(cells[entry]!);
      if (of !== undefined) visit(of, entry);
    }
  }

  queryTerms(): readonly Term[] {
    if (this.ownTerms !== null) return this.ownTerms;
    const own: Term[] = [];
    this.eachEntry(this.terms.byRow, (terms) => {
      for (const term of terms) own.push(term);
    });
    return (this.ownTerms = own.length > 1 ? own.sort(byNumber) : own);
  }

  private eachFittingEntry(pattern: Pattern, visit: (name: string, entry: number) => void): void {
    const expansion = this.terms.expansionOf(pattern);
    if (expansion !== null) {
      this.eachEntry(expansion, visit);
      return;
    }
    const { document, header, memory } = this;
    const cells = memory.cells(document);
    const end = memory.valuesOf(document, header);
    for (let entry = header + D_WORDS; entry < end; entry += ITEM_WORDS) {
      const name = memory.nameOf(cells[entry]!);
      if (fitsPattern(pattern, name)) visit(name, entry);
    }
    this.indexes.work += cells[header + D_ENTRIES]!;
  }

  eachFitting(pattern: Pattern, visit: (name: string, posting: number) => void): void {
    this.eachFittingEntry(pattern, (name, entry) => visit(name, this.postingAt(entry)));
  }

  addPositions(leaf: Term | Pattern, to: number[]): void {
    if (leaf.kind === "term") this.addPositionsAt(this.entryOf(leaf), leaf, to);
    else this.eachFittingEntry(leaf, (_, entry) => this.addPositionsAt(entry, leaf, to));
  }

  private addPositionsAt(entry: number, leaf: Term | Pattern, to: number[]): void {
    const { document, header, memory } = this;
    if (!isInFields(this.postingAt(entry), leaf)) return;
    const number = (entry - header - D_WORDS) / ITEM_WORDS;
    this.indexes.work += addEntryPositions(memory, document, header, number, to) >> 6;
  }

  column({ number }: Field): string | null | undefined {
    return readColumn(this.memory, this.document, this.header, number);
  }

  /** Of a vector field: the byte offsets of the vectors. */
  numbers(field: Field): readonly number[] {
    const { document, header, memory } = this;
    const cells = memory.cells(document);
    let numbers: number[] | null = null;
    let value = memory.valuesOf(document, header);
    for (let n = cells[header + D_VALUES]!; n > 0; n--, value += ITEM_WORDS) {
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
